#include "object/repair/object_rebuild.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "crypto/digest.h"
#include "erasure/codec.h"
#include "erasure/summary.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_internal.h"

/* Where all drives have long queues, asking one more only adds to them. So a
 * read is given up only if it takes this many times as long as the others. */
#define SLOW_TIMES 4

/* The bytes of one shard, padded to a piece, or only its digest, and the
 * request that a drive holds for them. It lives until the drive has answered,
 * however late. */
struct shard {
    struct object_store *store;
    atomic_uint refs;
    uint8_t *data; /* NULL if the shard is examined */
    size_t data_bytes;
    uint32_t crc32c; /* of a shard that is to be written */
    union {
        struct shard_get get;
        struct shard_put put;
        struct shard_examine examine;
    };
    struct pulse_ask pulse;
    uint16_t drive;
    atomic_bool answered; /* then status and err stand */
    int status;
    struct err err;
};

enum stage { PROBING, READING, WRITING, ENDED };

/* Masks are of the codec's shards, not of slots. */
struct rebuild {
    struct object_store *store;
    struct chunk_ref chunk;
    enum stage stage;
    uint64_t asked_ms; /* the requests that are open */
    uint64_t took_ms;  /* until the last of them that was answered */
    bool stalled;      /* all their drives hang */
    uint32_t missing;
    uint32_t open; /* asked, and not answered */
    uint32_t have;
    uint32_t examined;  /* pieces of which only the digest is at hand */
    bool lacks_digests; /* a drive has failed to give one */
    bool has_compared;
    uint32_t shunned; /* not to be read again */
    struct shard *shards[GEOMETRY_SLOTS_MAX];
    struct rebuild_result result;
};

static uint32_t all_shards(const struct rebuild *b)
{
    return shape_all_shards(&b->chunk.shape);
}

static uint32_t all_pieces(const struct rebuild *b)
{
    return shape_all_pieces(&b->chunk.shape);
}

static uint32_t slot_bit(const struct rebuild *b, unsigned i)
{
    return 1u << shard_slot(&b->chunk.shape, i);
}

static uint32_t bytes_of_shard(const struct rebuild *b, unsigned i)
{
    return shape_shard_bytes(&b->chunk.shape, i);
}

static uint16_t drive_of(const struct rebuild *b, unsigned i)
{
    return object_drive(b->store, &b->chunk, shard_slot(&b->chunk.shape, i));
}

/* ---- requests ---- */

static void shard_unref(struct shard *x)
{
    if (atomic_fetch_sub(&x->refs, 1) == 1) {
        mem_pages_free(x->data, x->data_bytes);
        free(x);
    }
}

static void answered(struct shard *x, int status, const struct err *err)
{
    struct object_store *s = x->store;

    pulse_answered(&x->pulse);
    x->status = status;
    if (status != 0 && err != NULL) {
        x->err = *err;
    }
    atomic_store(&x->answered, true);
    shard_unref(x);
    pthread_mutex_lock(&s->mutex);
    s->answers++;
    pthread_cond_broadcast(&s->cond);
    pthread_mutex_unlock(&s->mutex);
    atomic_fetch_sub(&s->pending, 1);
}

static void on_got(struct shard_get *get, int status, const struct err *err)
{
    answered(LIST_OF(get, struct shard, get), status, err);
}

static void on_put(struct shard_put *put, int status, const struct err *err)
{
    answered(LIST_OF(put, struct shard, put), status, err);
}

static void on_examined(struct shard_examine *e, int status,
                        const struct err *err)
{
    answered(LIST_OF(e, struct shard, examine), status, err);
}

/* Lets go of the shards in @mask; their drives may still answer. */
static void drop(struct rebuild *b, uint32_t mask)
{
    EACH_BIT (i, mask & all_shards(b)) {
        if (b->open >> i & 1) {
            pulse_abandon(&b->shards[i]->pulse);
        }
        if (b->shards[i] != NULL) {
            shard_unref(b->shards[i]);
        }
        b->shards[i] = NULL;
    }
    b->open &= ~mask;
    b->have &= ~mask;
    b->examined &= ~mask;
}

static void end(struct rebuild *b)
{
    drop(b, all_shards(b));
    b->stage = ENDED;
}

static struct shard *shard_new(struct rebuild *b, unsigned i)
{
    struct shard *x = mem_alloc(sizeof *x);

    CHECK(b->shards[i] == NULL);
    x->store = b->store;
    atomic_store(&x->refs, 1);
    b->shards[i] = x;
    return x;
}

static int make_room(struct rebuild *b, uint32_t mask, struct err *err)
{
    drop(b, mask & b->examined);
    EACH_BIT (i, mask) {
        struct shard *x = shard_new(b, i);
        uint32_t bytes = bytes_of_shard(b, i);
        x->data_bytes = b->chunk.shape.piece_bytes;
        x->data = mem_pages_present(x->data_bytes);
        if (x->data == NULL) {
            return err_set(err, ERR_NOMEM, "no memory for a repair");
        }
        memset(x->data + bytes, 0, x->data_bytes - bytes);
    }
    return 0;
}

static enum pulse_verb verb_of(const struct rebuild *b)
{
    return b->stage == WRITING ? PULSE_WRITE : PULSE_READ;
}

/* Reads, examines or writes the shards in @mask. */
static void ask(struct rebuild *b, uint32_t mask)
{
    struct object_store *s = b->store;

    b->open |= mask;
    b->asked_ms = clock_mono_ms();
    b->took_ms = 0;
    EACH_BIT (i, mask) {
        struct shard *x = b->shards[i];
        struct shard_key key =
            chunk_key(&b->chunk, shard_slot(&b->chunk.shape, i));
        x->drive = drive_of(b, i);
        atomic_fetch_add(&x->refs, 1);
        atomic_fetch_add(&s->pending, 1);
        pulse_begin(s->pulse, &x->pulse, x->drive, verb_of(b));
        if (b->stage == WRITING) {
            x->put = (struct shard_put){.key = key,
                                        .group = b->chunk.group,
                                        .data = x->data,
                                        .length = bytes_of_shard(b, i),
                                        .checksum = {true, x->crc32c},
                                        .background = true,
                                        .done = on_put};
            peers_put(s->options.peers, x->drive, &x->put);
        } else if (x->data == NULL) {
            x->examine =
                (struct shard_examine){.key = key, .done = on_examined};
            peers_examine(s->options.peers, x->drive, &x->examine);
        } else {
            x->get = (struct shard_get){.key = key,
                                        .length = bytes_of_shard(b, i),
                                        .out = x->data,
                                        .background = true,
                                        .done = on_got};
            peers_get(s->options.peers, x->drive, &x->get);
        }
    }
}

/* What a rebuild needs of the shards. */
struct needs {
    uint32_t bytes;
    uint32_t digests; /* of the other pieces, for the chunk's checksum */
};

/* Asks for what is not at hand yet. */
static int read_shards(struct rebuild *b, struct needs needs, struct err *err)
{
    uint32_t read = needs.bytes & ~b->have;
    uint32_t examine = needs.digests & ~b->have & ~b->examined;
    int rc = make_room(b, read, err);

    CHECK((read & examine) == 0);
    if (rc != 0) {
        return rc;
    }
    EACH_BIT (i, examine) {
        shard_new(b, i);
    }
    ask(b, read | examine);
    return 0;
}

/* ---- answers ---- */

/* The drive answers, and does not have the shard. ERR_RANGE: it has one of
 * another length, which is not ours. */
static bool is_missing(int status)
{
    return status == ERR_NOT_FOUND || status == ERR_CORRUPT ||
           status == ERR_RANGE;
}

/* Whatever has kept a drive from giving a digest, a read will tell more. */
static void take_digest(struct rebuild *b, unsigned i, int status)
{
    if (status == 0 &&
        b->shards[i]->examine.digest.length == bytes_of_shard(b, i)) {
        b->open &= ~(1u << i);
        b->examined |= 1u << i;
        return;
    }
    b->lacks_digests = true;
    drop(b, 1u << i);
}

static void take_answer(struct rebuild *b, unsigned i, int status,
                        const struct err *err)
{
    if (b->shards[i]->data == NULL) {
        take_digest(b, i, status);
        return;
    }
    if (b->stage == WRITING && status == 0) {
        b->result.written |= slot_bit(b, i);
        atomic_fetch_add(&b->store->shards_repaired, 1);
    } else if (b->stage == WRITING) {
        b->result.status = status;
        b->result.err = *err;
    } else if (status == 0) {
        b->result.good |= b->stage == PROBING ? slot_bit(b, i) : 0;
        b->open &= ~(1u << i);
        b->have |= 1u << i;
        return;
    } else if (is_missing(status) && b->stage == PROBING) {
        b->missing |= 1u << i;
    } else if (is_missing(status)) {
        object_repair_queue(b->store, &b->chunk, slot_bit(b, i));
    }
    b->shunned |= 1u << i;
    drop(b, 1u << i);
}

static void take_answers(struct rebuild *b, uint64_t now_ms)
{
    const struct object_store_options *o = &b->store->options;
    static const struct err late = {"no answer in time"};
    uint64_t timeout_ms =
        b->stage == WRITING ? o->put_timeout_ms : o->get_timeout_ms;

    EACH_BIT (i, b->open) {
        const struct shard *x = b->shards[i];
        if (atomic_load(&x->answered)) {
            b->took_ms = now_ms - b->asked_ms;
            take_answer(b, i, x->status, &x->err);
        } else if (now_ms >= b->asked_ms + timeout_ms) {
            take_answer(b, i, ERR_TIMEOUT, &late);
        }
    }
}

/* Lets the drives that are late count as hung if they answer nothing at all,
 * and returns true if all do. */
static bool is_stalled(struct rebuild *b)
{
    bool all = true;

    EACH_BIT (i, b->open) {
        struct shard *x = b->shards[i];
        pulse_abandon(&x->pulse);
        all = all && drive_is_hung(b->store->pulse, x->drive, verb_of(b));
    }
    return all;
}

/* ---- what to read ---- */

/* The shards that may be read, by how their drives are. Each includes the one
 * before. */
struct sources {
    uint32_t prompt, answering, there;
};

static struct sources find_sources(const struct rebuild *b)
{
    struct object_store *s = b->store;
    struct sources all = {b->have, b->have, b->have};

    EACH_BIT (i, all_shards(b) & ~b->missing & ~b->shunned) {
        uint16_t drive = drive_of(b, i);
        if (peers_state(s->options.peers, drive) <= PEER_FULL) {
            all.there |= 1u << i;
            all.answering |= !drive_is_hung(s->pulse, drive, PULSE_READ) << i;
            all.prompt |= !drive_is_late(s->pulse, drive, PULSE_READ) << i;
        }
    }
    return all;
}

/* Can the missing shards be made and checked with those in @can? Then *@needs
 * says what that takes. */
static bool plan(const struct rebuild *b, uint32_t can, struct needs *needs)
{
    uint32_t make = b->missing | (all_pieces(b) & ~can);

    if (codec_plan(codec_of(&b->chunk.shape), can, make, &needs->bytes, NULL) !=
        0) {
        return false;
    }
    needs->digests = all_pieces(b) & can & ~needs->bytes;
    if (b->lacks_digests) {
        needs->bytes |= needs->digests;
        needs->digests = 0;
    }
    return true;
}

/* Reads other shards instead of those that are late, if there are enough. */
static int read_around(struct rebuild *b, struct err *err)
{
    struct needs needs;

    if (!plan(b, find_sources(b).prompt & ~b->open, &needs)) {
        return 0;
    }
    b->shunned |= b->open;
    b->stalled = false;
    drop(b, b->open);
    return read_shards(b, needs, err);
}

/* Takes the pieces from the whole @chunk, in place of all that is at hand. */
static int take_pieces(struct rebuild *b, const uint8_t *chunk, struct err *err)
{
    int rc;

    CHECK(b->have == 0 && b->open == 0);
    rc = make_room(b, all_pieces(b), err);
    if (rc != 0) {
        return rc;
    }
    EACH_BIT (i, all_pieces(b)) {
        memcpy(b->shards[i]->data,
               chunk + (size_t)i * b->chunk.shape.piece_bytes,
               bytes_of_shard(b, i));
    }
    b->have = all_pieces(b);
    return 0;
}

/* Gets the pieces by any means, which include strays. Blocks. */
static int read_whole(struct rebuild *b, struct err *err)
{
    struct object_bytes chunk = {0};
    int rc;

    drop(b, all_shards(b));
    rc = object_read_chunk(b->store, &b->chunk, &chunk, err);
    if (rc == 0) {
        rc = take_pieces(b, chunk.p, err);
    }
    object_bytes_free(b->store, &chunk);
    return rc;
}

/* Gets the pieces by a comparison of all shards, and adds the wrong ones to
 * those that are missing. Blocks. */
static int compare(struct rebuild *b, struct err *err)
{
    struct shard_comparison found;
    struct object_bytes chunk;
    int rc;

    CHECK(b->result.is_undecided && !b->has_compared);
    b->has_compared = true;
    drop(b, all_shards(b));
    if (!object_bytes_new(b->store, b->chunk.bytes, false, &chunk)) {
        return err_set(err, ERR_NOMEM, "no memory for a repair");
    }
    rc = object_read_compared(b->store, &b->chunk, chunk.p, &found, err);
    if (rc == 0) {
        b->result.is_undecided = false;
        b->result.wrong = found.wrong;
        b->missing |=
            slots_to_shards(&b->chunk.shape, found.wrong | found.missing);
        rc = take_pieces(b, chunk.p, err);
    }
    object_bytes_free(b->store, &chunk);
    return rc;
}

/* ---- computing ---- */

/* Returns true if the pieces have the chunk's checksum, and all shards at hand
 * agree with them. */
static bool is_proved(const struct rebuild *b)
{
    struct summary summaries[GEOMETRY_SLOTS_MAX];
    uint64_t crc64 = 0;

    CHECK((all_pieces(b) & ~b->have & ~b->examined) == 0);
    EACH_BIT (i, b->have | b->examined) {
        const struct shard *x = b->shards[i];
        uint32_t bytes = bytes_of_shard(b, i);
        if (x->data == NULL) {
            summaries[i] = x->examine.digest.summary;
            crc64 = crc64nvme_combine(crc64, x->examine.digest.crc64, bytes);
            continue;
        }
        summaries[i] = summary_of(x->data, bytes);
        if (i < b->chunk.shape.pieces) {
            crc64 = crc64nvme(crc64, x->data, bytes);
        }
    }
    return crc64 == b->chunk.crc64 &&
           summaries_agree(&b->chunk.shape, b->have | b->examined, summaries);
}

/* Returns the shards that must be computed: the missing ones, and the pieces
 * that the chunk's checksum needs. */
static uint32_t shards_to_make(const struct rebuild *b)
{
    return (b->missing | (all_pieces(b) & ~b->examined)) & ~b->have;
}

/* Computes the missing shards from those at hand, and writes them if they pass
 * the check. Their own checksums are taken before it, so that a bit cannot flip
 * unnoticed in between. */
static int write_missing(struct rebuild *b, struct err *err)
{
    uint8_t *data[GEOMETRY_SLOTS_MAX] = {NULL};
    uint32_t make = shards_to_make(b);
    int rc = make_room(b, make, err);

    if (rc != 0) {
        return rc;
    }
    EACH_BIT (i, b->have | make) {
        data[i] = b->shards[i]->data;
    }
    CHECK(codec_rebuild(codec_of(&b->chunk.shape), b->chunk.shape.piece_bytes,
                        data, b->have, make, NULL) == 0);
    b->have |= make;
    EACH_BIT (i, b->missing) {
        b->shards[i]->crc32c = crc32c(0, data[i], bytes_of_shard(b, i));
    }
    if (is_proved(b)) {
        drop(b, ~b->missing);
        b->stage = WRITING;
        ask(b, b->missing);
        return 0;
    }
    if (b->has_compared) {
        return err_set(err, ERR_IO, "a rebuilt shard has failed its check");
    }
    b->result.is_undecided = true;
    return 0;
}

/* Asks for the shards that are still needed, if any are. */
static int read_more(struct rebuild *b, struct err *err)
{
    struct sources can = find_sources(b);
    struct needs needs;

    if (plan(b, can.prompt, &needs) || plan(b, can.answering, &needs)) {
        int rc = read_shards(b, needs, err);
        CHECK(rc != 0 || b->open != 0);
        return rc;
    }
    if (plan(b, can.there, &needs)) {
        return err_set(err, ERR_TIMEOUT, "a drive does not answer");
    }
    return read_whole(b, err);
}

/* No request is open, and shards are missing or disputed. */
static int go_on(struct rebuild *b, struct err *err)
{
    uint32_t use;

    b->stage = READING;
    if (b->result.is_undecided) {
        return compare(b, err);
    }
    if (codec_plan(codec_of(&b->chunk.shape), b->have, shards_to_make(b), &use,
                   NULL) == 0) {
        return write_missing(b, err);
    }
    return read_more(b, err);
}

/* ---- life ---- */

static void fail_unless_zero(struct rebuild *b, int rc)
{
    if (rc != 0) {
        b->result.status = rc;
        end(b);
    }
}

struct rebuild *rebuild_start(struct object_store *s,
                              const struct chunk_ref *chunk, uint32_t missing,
                              uint32_t doubted, bool is_disputed)
{
    struct rebuild *b = mem_alloc(sizeof *b);
    struct needs probes = {.bytes = slots_to_shards(&chunk->shape, doubted)};

    CHECK((missing & doubted) == 0);
    b->store = s;
    b->chunk = *chunk;
    b->missing = slots_to_shards(&chunk->shape, missing);
    b->result.is_undecided = is_disputed;
    fail_unless_zero(b, read_shards(b, probes, &b->result.err));
    return b;
}

bool rebuild_step(struct rebuild *b, bool wanted)
{
    uint64_t now_ms = object_now_ms(b->store);

    take_answers(b, now_ms);
    if ((!wanted || now_ms == UINT64_MAX) && b->stage != WRITING) {
        end(b);
    }
    b->stalled = false;
    if (b->open != 0 && now_ms >= b->asked_ms + PULSE_LOST_MS) {
        b->stalled = is_stalled(b);
        if (b->stage == READING &&
            (b->stalled || now_ms - b->asked_ms >= SLOW_TIMES * b->took_ms)) {
            fail_unless_zero(b, read_around(b, &b->result.err));
        }
    }
    while (b->open == 0 && b->stage != ENDED) {
        if (b->stage == WRITING ||
            (b->missing == 0 && !b->result.is_undecided)) {
            end(b);
        } else {
            fail_unless_zero(b, go_on(b, &b->result.err));
        }
    }
    return b->stage == ENDED;
}

void rebuild_add_load(const struct rebuild *b, struct rebuild_load *load)
{
    size_t piece = mem_round_up(b->chunk.shape.piece_bytes, MEM_PAGE);

    if (b->stalled) {
        return;
    }
    load->count++;
    if (b->stage == WRITING) {
        load->bytes += piece * (size_t)__builtin_popcount(b->open);
        load->write_bytes += piece * (size_t)__builtin_popcount(b->open);
    } else { /* what it will have read, and a shard that it makes */
        load->bytes += piece * (b->chunk.shape.pieces + 1u);
    }
}

void rebuild_end(struct rebuild *b, struct rebuild_result *out)
{
    CHECK(b->stage == ENDED);
    *out = b->result;
    free(b);
}

int object_repair_shard(struct object_store *s, const struct chunk_ref *chunk,
                        unsigned slot, struct err *err)
{
    return object_repair_shards(s, chunk, 1u << slot, 0, err);
}

int object_repair_shards(struct object_store *s, const struct chunk_ref *chunk,
                         uint32_t slots, uint32_t postponed, struct err *err)
{
    struct rebuild *b = rebuild_start(s, chunk, slots, 0, false);
    struct rebuild_result result;
    uint64_t seen = 0;

    CHECK((slots & postponed) == 0);
    b->shunned = slots_to_shards(&chunk->shape, postponed);
    while (!rebuild_step(b, true)) {
        pthread_mutex_lock(&s->mutex);
        if (s->answers == seen) {
            latch_cond_wait(&s->cond, &s->mutex, REBUILD_LOOK_MS);
        }
        seen = s->answers;
        pthread_mutex_unlock(&s->mutex);
    }
    rebuild_end(b, &result);
    atomic_fetch_add(&s->shards_wrong, count_bits(result.wrong));
    if ((slots & ~result.written) == 0) {
        return 0;
    }
    return result.status != 0
               ? err_set(err, result.status, "%s", result.err.text)
               : err_set(err, ERR_CLOSED, "the store is closing");
}
