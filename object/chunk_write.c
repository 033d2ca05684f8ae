/* No shard is sent unless the parity has passed its check, and each carries its
 * checksum to its drive (chunk_code.h).
 *
 * Each shard is sent to its home, and the chunk is durable when the write
 * quorum is stored. If drives fail, hang or are late, their shards go to
 * substitutes, in two steps:
 *
 *     1. each goes to one substitute, if the quorum needs that;
 *     2. they go to further ones, until the chunk survives the loss of any one
 *        drive (erasure/spread.h).
 *
 * Where the drives are too few for step 1, step 2 alone makes the chunk
 * durable. It is taken only while the homes that have not failed yet can give
 * the whole chunk. So a store that has lost more than its code tolerates
 * refuses most such writes, and those that it takes survive one more drive.
 *
 * A drained or removed drive is to stay empty. So both steps are planned
 * without such drives, and again with them only if that plan falls short.
 */
#include "object/chunk_write.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/threads/latch.h"
#include "base/threads/pool.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "object/chunk_code.h"
#include "object/drive_pulse.h"
#include "object/object_handoff.h"

/* How long stragglers are waited for once the chunk is safe. */
#define GRACE_MS 2000
/* How long drives may take, when the chunk is not safe without them, before
 * their shards are written elsewhere too. */
#define HANDOFF_MS 1000

enum write_state {
    WRITE_STORED,
    WRITE_PENDING,
    WRITE_OVERDUE, /* pending, but its drive is late or hangs */
    WRITE_FAILED,
};

struct shard_write {
    struct shard_put put;
    struct pulse_ask pulse;
    struct chunk_write *chunk;
    struct spread_copy copy;
    enum write_state state;
    char *why; /* of a failure */
};

/* It lives until the last drive has answered, so a drive that hangs keeps the
 * buffer, but not the put. */
struct chunk_write {
    struct object_store *store;
    struct chunk_ref ref;
    bool background;
    uint8_t *buffer; /* until all have answered */
    size_t buffer_bytes;
    struct object_bytes wide; /* instead of a buffer that is too small */
    atomic_size_t turn_bytes; /* what it counts for in store->turns */

    pthread_mutex_t mutex; /* guards all below */
    pthread_cond_t cond;
    unsigned refs; /* drives that have not answered, and the put */
    unsigned sent, answered, failed, full;
    uint32_t stored;        /* slots that are on stable media, wherever */
    bool lacks_substitutes; /* so that step 2 must do without the quorum */
    bool takes_retiring;    /* as substitutes, in the plan that is being made */
    struct shard_write shards[SPREAD_COPIES_MAX]; /* the homes come first */
};

/* All drives have answered, or the put waits for them no longer. */
static void end_turn(struct chunk_write *w)
{
    turns_give(w->store, atomic_exchange(&w->turn_bytes, 0));
}

static void chunk_write_unref(struct chunk_write *w)
{
    bool last;

    pthread_mutex_lock(&w->mutex);
    CHECK(w->refs > 0);
    last = --w->refs == 0;
    pthread_mutex_unlock(&w->mutex);
    if (!last) {
        return;
    }
    CHECK(w->answered == w->sent);
    for (unsigned i = 0; i < w->sent; i++) {
        free(w->shards[i].why);
    }
    pthread_cond_destroy(&w->cond);
    pthread_mutex_destroy(&w->mutex);
    free(w);
}

/* ---- how the chunk stands; lock held ---- */

static bool is_open(const struct shard_write *shard)
{
    return shard->state == WRITE_PENDING || shard->state == WRITE_OVERDUE;
}

/* Returns the copies whose state is @worst or better. */
static struct chunk_spread spread_of(const struct chunk_write *w,
                                     enum write_state worst)
{
    struct chunk_spread spread = {.shape = w->ref.shape};

    for (unsigned i = 0; i < w->sent; i++) {
        if (w->shards[i].state <= worst) {
            spread.copies[spread.count++] = w->shards[i].copy;
        }
    }
    return spread;
}

/* Returns true if the copies whose state is @worst or better are enough for an
 * acknowledgement. */
static bool suffice(const struct chunk_write *w, enum write_state worst)
{
    const struct chunk_spread copies = spread_of(w, worst);

    return spread_has_quorum(&copies) ||
           (w->lacks_substitutes && spread_survives_a_drive(&copies));
}

/* Returns true if the chunk may be acknowledged. */
static bool is_durable(const struct chunk_write *w)
{
    return suffice(w, WRITE_STORED);
}

/* Returns true if the chunk is durable, and survives the loss of a drive unless
 * the pending writes cannot achieve that either. */
static bool is_safe(const struct chunk_write *w)
{
    struct chunk_spread stored, expected;

    if (!is_durable(w)) {
        return false;
    }
    stored = spread_of(w, WRITE_STORED);
    expected = spread_of(w, WRITE_PENDING);
    return spread_survives_a_drive(&stored) ||
           !spread_survives_a_drive(&expected);
}

/* Returns true if an answer may still make the chunk safer. That of a slow
 * drive does not, once a substitute has its shard. */
static bool awaits_answer(const struct chunk_write *w)
{
    struct chunk_spread possible;

    if (w->answered == w->sent) {
        return false;
    }
    possible = spread_of(w, WRITE_OVERDUE);
    return spread_slots(&possible, PLACEMENT_NO_DRIVE) != w->stored ||
           !is_safe(w);
}

static void answer(struct shard_write *shard, int status, const char *why)
{
    struct chunk_write *w = shard->chunk;

    CHECK(is_open(shard));
    CHECK(w->answered < w->sent);
    CHECK(shape_slots(&w->ref.shape) >> shard->copy.slot & 1);
    w->answered++;
    if (status == 0) {
        shard->state = WRITE_STORED;
        w->stored |= 1u << shard->copy.slot;
        return;
    }
    shard->state = WRITE_FAILED;
    shard->why = mem_strdup(why);
    w->failed++;
    w->full += status == ERR_FULL;
}

/* ---- substitutes; lock held ---- */

static void on_stored(struct shard_put *put, int status, const struct err *err);

/* Adds a write of @slot for a substitute that holds fewer than @max of the
 * chunk's shards, and is not @avoided. Returns false if there is none. */
static bool add_copy(struct chunk_write *w, unsigned slot, unsigned max,
                     uint16_t avoided)
{
    const struct chunk_spread expected = spread_of(w, WRITE_PENDING);
    const struct shard_put *home =
        &w->shards[slot_shard(&w->ref.shape, slot)].put;
    struct substitute_wish wish = {.chunk = &w->ref,
                                   .takes_retiring = w->takes_retiring,
                                   .background = w->background,
                                   .held = &expected,
                                   .shards_max = max,
                                   .avoided = avoided};
    uint16_t drive;

    CHECK(home->key.slot == slot);
    CHECK(w->buffer != NULL);
    for (unsigned i = 0; i < w->sent; i++) {
        if (w->shards[i].state > WRITE_PENDING) {
            wish.failing[wish.failing_count++] = w->shards[i].copy.drive;
        }
    }
    drive = object_substitute(w->store, &wish);
    if (drive == PLACEMENT_NO_DRIVE || w->sent == SPREAD_COPIES_MAX) {
        return false;
    }
    w->shards[w->sent++] =
        (struct shard_write){.chunk = w,
                             .copy = {.drive = drive, .slot = (uint8_t)slot},
                             .state = WRITE_PENDING,
                             .put = {.key = home->key,
                                     .group = home->group,
                                     .data = home->data,
                                     .length = home->length,
                                     .checksum = home->checksum,
                                     .frees = home->frees,
                                     .done = on_stored}};
    w->refs++;
    return true;
}

static void restore_quorum(struct chunk_write *w)
{
    const struct chunk_spread expected = spread_of(w, WRITE_PENDING);
    uint32_t missing = shape_slots(&w->ref.shape) &
                       ~spread_slots(&expected, PLACEMENT_NO_DRIVE);

    if (spread_has_quorum(&expected)) {
        return;
    }
    for (; missing != 0; missing &= missing - 1) {
        add_copy(w, (unsigned)__builtin_ctz(missing),
                 spread_substitute_max(&w->ref.shape), PLACEMENT_NO_DRIVE);
    }
}

/* Only shards that miss their homes are copied, because a second copy of any
 * other would soon be deleted as a stray. */
static void restore_redundancy(struct chunk_write *w)
{
    struct chunk_spread expected = spread_of(w, WRITE_PENDING);
    uint32_t at_home = spread_slots_at_home(&expected);
    uint16_t vital;

    if (!spread_decodes(&w->ref.shape, at_home)) {
        return;
    }
    w->lacks_substitutes |= !spread_has_quorum(&expected);
    while ((vital = spread_vital_drive(&expected)) != PLACEMENT_NO_DRIVE) {
        uint32_t useful = shape_slots(&w->ref.shape) & ~at_home &
                          ~spread_slots(&expected, vital);
        if (useful == 0 || !add_copy(w, (unsigned)__builtin_ctz(useful),
                                     GEOMETRY_SLOTS_MAX, vital)) {
            return;
        }
        expected = spread_of(w, WRITE_PENDING);
    }
}

/* Adds writes in place of those that have failed or are overdue. The caller
 * sends them, without the lock. */
static void hand_off(struct chunk_write *w)
{
    const unsigned sent = w->sent;
    const bool lacked_substitutes = w->lacks_substitutes;

    w->takes_retiring = false;
    restore_quorum(w);
    restore_redundancy(w);
    w->takes_retiring = true;
    if (!suffice(w, WRITE_PENDING)) { /* nothing of that plan was sent yet */
        w->refs -= w->sent - sent;
        w->sent = sent;
        w->lacks_substitutes = lacked_substitutes;
        restore_quorum(w);
    }
    restore_redundancy(w);
}

/* ---- sending ---- */

static void send(struct shard_write *shard)
{
    struct object_store *s = shard->chunk->store;

    atomic_fetch_add(&s->pending, 1);
    pulse_begin(s->pulse, &shard->pulse, shard->copy.drive, PULSE_WRITE);
    peers_put(s->options.peers, shard->copy.drive, &shard->put);
}

/* Releases the lock, and sends the writes that were added from @first on. */
static void unlock_and_send(struct chunk_write *w, unsigned first)
{
    unsigned end = w->sent;

    pthread_mutex_unlock(&w->mutex);
    for (unsigned i = first; i < end; i++) {
        send(&w->shards[i]);
    }
}

static void give_buffer_back(struct chunk_write *w)
{
    CHECK(w->answered == w->sent);
    CHECK(w->buffer != NULL);
    if (w->wide.p != NULL) {
        object_bytes_free(w->store, &w->wide);
    } else {
        pool_put(w->store->options.pool, w->buffer, w->buffer_bytes);
    }
    w->buffer = NULL;
}

static void on_stored(struct shard_put *put, int status, const struct err *err)
{
    struct shard_write *shard = LIST_OF(put, struct shard_write, put);
    struct chunk_write *w = shard->chunk;
    struct object_store *s = w->store;
    unsigned first_added;
    bool all;

    pulse_answered(&shard->pulse);
    pthread_mutex_lock(&w->mutex);
    answer(shard, status, err != NULL ? err->text : err_text(status));
    first_added = w->sent;
    if (status != 0) {
        hand_off(w);
    }
    all = w->answered == w->sent;
    if (all) { /* before the put knows: its end gives all memory back */
        give_buffer_back(w);
    }
    if (all || is_safe(w)) {
        pthread_cond_signal(&w->cond);
    }
    unlock_and_send(w, first_added);
    if (all) {
        end_turn(w);
    }
    chunk_write_unref(w);
    atomic_fetch_sub(&s->pending, 1);
}

/* Hung drives get no shard, as far as the quorum can do without them, because
 * they would hold the buffer and the pool would run dry. Returns true if a
 * drive hangs. */
static bool pass_over_hung(struct chunk_write *w)
{
    unsigned spare = w->sent - geometry_write_quorum(&w->ref.shape);
    bool any = false;

    for (unsigned i = 0; i < w->sent; i++) {
        struct shard_write *shard = &w->shards[i];
        if (!drive_is_hung(w->store->pulse, shard->copy.drive, PULSE_WRITE)) {
            continue;
        }
        any = true;
        shard->state = WRITE_OVERDUE;
        if (spare > 0) {
            answer(shard, ERR_TIMEOUT, "does not answer");
            w->refs--;
            spare--;
        }
    }
    return any;
}

static void send_shards(struct chunk_write *w, const struct coded_chunk *coded,
                        bool frees)
{
    unsigned count = shape_shards(&w->ref.shape);
    bool open[SPREAD_COPIES_MAX];

    CHECK(w->sent == 0);
    CHECK(count >= geometry_write_quorum(&w->ref.shape));
    w->sent = count;
    w->refs += count;
    for (unsigned i = 0; i < count; i++) {
        unsigned slot = shard_slot(&w->ref.shape, i);
        w->shards[i] = (struct shard_write){
            .chunk = w,
            .copy = {.drive = object_drive(w->store, &w->ref, slot),
                     .slot = (uint8_t)slot,
                     .at_home = true},
            .state = WRITE_PENDING,
            .put = {.key = chunk_key(&w->ref, slot),
                    .group = w->ref.group,
                    .data = coded->shards[i],
                    .length = geometry_shard_bytes(&w->ref.shape, slot),
                    .checksum = {true, coded->crc32c[i]},
                    .frees = frees,
                    .done = on_stored}};
    }
    if (pass_over_hung(w)) {
        hand_off(w);
    }
    count = w->sent; /* what is added from here on is sent by who adds it */
    for (unsigned i = 0; i < count; i++) {
        open[i] = is_open(&w->shards[i]);
    }
    for (unsigned i = 0; i < count; i++) {
        if (open[i]) {
            send(&w->shards[i]);
        }
    }
}

struct chunk_write *chunk_write_start(struct object_store *s,
                                      const struct chunk_write_input *in)
{
    struct chunk_write *w = mem_alloc(sizeof *w);
    struct coded_chunk coded;

    CHECK(in->ref.bytes == in->ref.shape.chunk_bytes);
    CHECK(in->wide.p == NULL || in->wide.p == in->buffer);
    CHECK(chunk_code_bytes(&in->ref.shape) <=
          (in->wide.p != NULL ? in->wide.room : in->buffer_bytes));
    CHECK(pthread_mutex_init(&w->mutex, NULL) == 0);
    latch_cond_init(&w->cond);
    w->store = s;
    w->ref = in->ref;
    w->background = in->background;
    w->buffer = in->buffer;
    w->buffer_bytes = in->buffer_bytes;
    w->wide = in->wide;
    w->turn_bytes = in->turn_bytes;
    w->refs = 1;
    if (chunk_encode(&w->ref.shape, w->buffer, &coded)) {
        send_shards(w, &coded, in->frees);
    } else {
        give_buffer_back(w);
    }
    return w;
}

const struct chunk_ref *chunk_write_at_rest(struct chunk_write *w)
{
    bool rests;

    pthread_mutex_lock(&w->mutex);
    rests = w->answered == w->sent && is_durable(w);
    pthread_mutex_unlock(&w->mutex);
    return rests ? &w->ref : NULL;
}

/* ---- the end; lock held ---- */

static void hand_off_late(struct chunk_write *w)
{
    unsigned first_added = w->sent;

    CHECK(w->answered < w->sent);
    for (unsigned i = 0; i < w->sent; i++) {
        if (is_open(&w->shards[i])) {
            w->shards[i].state = WRITE_OVERDUE;
        }
    }
    hand_off(w);
    unlock_and_send(w, first_added);
    pthread_mutex_lock(&w->mutex);
}

/* Waits for put_timeout_ms, but for at most GRACE_MS once the chunk is safe. */
static void wait_for_drives(struct chunk_write *w)
{
    uint64_t now = clock_mono_ms();
    uint64_t deadline = now + w->store->options.put_timeout_ms;
    uint64_t handoff = now + HANDOFF_MS;

    while (awaits_answer(w) && now < deadline) {
        if (is_safe(w)) {
            deadline = MIN(deadline, now + GRACE_MS);
            handoff = UINT64_MAX;
        }
        if (now >= handoff) {
            handoff = UINT64_MAX;
            hand_off_late(w);
        } else {
            object_wait(&w->cond, &w->mutex, MIN(handoff, deadline) - now);
        }
        now = object_now_ms(w->store);
    }
    for (unsigned i = 0; i < w->sent; i++) {
        if (is_open(&w->shards[i])) {
            pulse_abandon(&w->shards[i].pulse);
        }
    }
}

/* Which drives did not store their shard, and why. */
static int explain(struct chunk_write *w, struct err *err)
{
    unsigned quorum = geometry_write_quorum(&w->ref.shape);
    struct buf why = {0};
    unsigned count = shape_shards(&w->ref.shape);
    int rc = w->full > 0 && w->full == w->failed ? ERR_FULL : ERR_UNAVAILABLE;

    for (unsigned i = 0; i < w->sent; i++) {
        const struct shard_write *shard = &w->shards[i];
        const char *text = is_open(shard) ? "no answer in time" : shard->why;
        char name[24];
        if (shard->state == WRITE_STORED) {
            continue;
        }
        snprintf(name, sizeof name, "drive %u: ", (unsigned)shard->copy.drive);
        buf_printf(&why, "%s%s%.*s", why.len > 0 ? "; " : "",
                   text_starts(text, "drive ") ? "" : name,
                   rc == ERR_FULL ? ERR_TEXT_SIZE : 60, text);
        if (rc == ERR_FULL) {
            break; /* whole, with the folder: the others say the same */
        }
    }
    if (count_bits(w->stored) < quorum) {
        err_set(err, rc,
                "only %u of %u shards were stored, but %u are needed: %s",
                count_bits(w->stored), count, quorum, (const char *)why.data);
    } else {
        err_set(err, rc, "the shards were stored on too few drives: %s",
                (const char *)why.data);
    }
    buf_free(&why);
    return rc;
}

static int refuse_wrong_parity(struct err *err)
{
    static const char why[] =
        "the parity of a chunk failed its check, so nothing was stored; test "
        "this server's memory and its isa-l library";

    log_errf(LOG_ERROR, "put", "%s", why);
    return err_set(err, ERR_IO, "%s", why);
}

/* Returns 0 if the chunk may be acknowledged. */
static int outcome_of(struct chunk_write *w, struct err *err)
{
    CHECK(w->full <= w->failed && w->failed <= w->answered);
    if (w->sent == 0) {
        return refuse_wrong_parity(err);
    }
    return is_durable(w) ? 0 : explain(w, err);
}

/* The run's deletion reaches only the substitutes of homes that are still away.
 */
static void delete_from_substitutes(struct chunk_write *w)
{
    for (unsigned i = 0; i < w->sent; i++) {
        const struct shard_write *shard = &w->shards[i];
        if (!shard->copy.at_home && shard->state == WRITE_STORED) {
            object_forget_shard(w->store, shard->copy.drive, &shard->put.key);
        }
    }
}

int chunk_write_end(struct chunk_write *w, bool unwanted, struct err *err)
{
    struct chunk_spread stored;
    uint32_t missed;
    int rc;

    pthread_mutex_lock(&w->mutex);
    wait_for_drives(w);
    rc = outcome_of(w, err);
    stored = spread_of(w, WRITE_STORED);
    CHECK(spread_slots(&stored, PLACEMENT_NO_DRIVE) == w->stored);
    CHECK(rc != 0 || spread_decodes(&w->ref.shape, w->stored));
    if (rc != 0 || unwanted) {
        delete_from_substitutes(w);
    }
    pthread_mutex_unlock(&w->mutex);
    end_turn(w);
    missed = shape_slots(&w->ref.shape) & ~spread_slots_at_home(&stored);
    if (rc == 0 && !unwanted) {
        atomic_fetch_add(&w->store->chunks_written, 1);
        if (missed != 0) {
            atomic_fetch_add(&w->store->shards_missed, count_bits(missed));
            object_repair_queue(w->store, &w->ref, missed);
        }
    }
    chunk_write_unref(w);
    return rc;
}
