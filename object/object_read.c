/* Reads part of one chunk, by any means.
 *
 * All pieces that the range touches are asked of their drives at once. When
 * some are missing, bad, or slower than hedge_ms, a rescue gets them from other
 * shards (rescue.c). A whole chunk is compared with its checksum, and if that
 * differs, all its shards are read to find the wrong ones (object_compare.h).
 */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "crypto/digest.h"
#include "node/peers.h"
#include "object/chunk_read.h"
#include "object/drive_pulse.h"
#include "object/object_compare.h"

/* A read that may not hedge (object/hedge.h) asks again this often. */
#define HEDGE_AGAIN_MS 10

static void read_unref(struct chunk_read *r)
{
    bool last;

    pthread_mutex_lock(&r->mutex);
    last = --r->refs == 0;
    pthread_mutex_unlock(&r->mutex);
    if (!last) {
        return;
    }
    for (unsigned i = 0; r->rescue != NULL && i < GEOMETRY_SLOTS_MAX; i++) {
        object_bytes_free(r->store, &r->rescue->spans[i]);
    }
    free(r->rescue);
    object_bytes_free(r->store, &r->window);
    pthread_cond_destroy(&r->cond);
    pthread_mutex_destroy(&r->mutex);
    free(r);
}

/* ---- asking ---- */

static void on_fetched(struct shard_get *get, int status, const struct err *err)
{
    struct fetch *f = LIST_OF(get, struct fetch, get);
    struct chunk_read *r = f->read;
    struct object_store *s = r->store;

    pulse_answered(&f->pulse);
    pthread_mutex_lock(&r->mutex);
    CHECK(!f->done);
    f->done = true;
    f->status = status;
    if (status != 0 && err != NULL) {
        r->err = *err;
    }
    pthread_cond_signal(&r->cond);
    pthread_mutex_unlock(&r->mutex);
    read_unref(r);
    atomic_fetch_sub(&s->pending, 1);
}

uint16_t chunk_read_drive(const struct chunk_read *r, unsigned shard)
{
    return object_drive(r->store, &r->chunk,
                        shard_slot(&r->chunk.shape, shard));
}

bool chunk_read_is_hung(const struct chunk_read *r, unsigned shard)
{
    return drive_is_hung(r->store->pulse, chunk_read_drive(r, shard),
                         PULSE_READ);
}

void fetch_settle(struct chunk_read *r, struct fetch *f, int status,
                  const struct err *err)
{
    pthread_mutex_lock(&r->mutex);
    f->asked = true;
    f->done = true;
    f->status = status;
    if (status != 0) {
        r->err = *err;
    }
    pthread_mutex_unlock(&r->mutex);
}

void fetch_ask(struct chunk_read *r, struct fetch *f, unsigned shard)
{
    f->asked = true;
    f->read = r;
    f->get = (struct shard_get){
        .key = chunk_key(&r->chunk, shard_slot(&r->chunk.shape, shard)),
        .offset = f->begin,
        .length = f->end - f->begin,
        .out = f->data,
        .done = on_fetched,
    };
    pthread_mutex_lock(&r->mutex);
    r->refs++;
    pthread_mutex_unlock(&r->mutex);
    atomic_fetch_add(&r->store->pending, 1);
    pulse_begin(r->store->pulse, &f->pulse, f->drive, PULSE_READ);
    peers_get(r->store->options.peers, f->drive, &f->get);
}

static void ask_pieces(struct chunk_read *r)
{
    uint32_t s = r->chunk.shape.piece_bytes;
    uint8_t *data = r->window.p;

    for (unsigned i = r->first; i <= r->last; i++) {
        struct fetch *f = &r->pieces[i];
        uint32_t end = r->offset + r->length - i * s;
        f->begin = i == r->first ? r->offset - i * s : 0;
        f->end = end < s ? end : s;
        f->data = data;
        f->drive = chunk_read_drive(r, i);
        data += f->end - f->begin;
        if (drive_is_hung(r->store->pulse, f->drive, PULSE_READ)) {
            struct err err;
            err_set(&err, ERR_TIMEOUT, "drive %u does not answer",
                    (unsigned)f->drive);
            fetch_settle(r, f, ERR_TIMEOUT, &err);
        } else {
            fetch_ask(r, f, i);
        }
    }
}

struct chunk_read *chunk_read_new(struct object_store *s,
                                  const struct chunk_ref *chunk,
                                  uint32_t window_bytes, bool only_pool)
{
    struct chunk_read *r;
    struct object_bytes window = {0};

    if (window_bytes > 0 &&
        !object_bytes_new(s, window_bytes, only_pool, &window)) {
        return NULL;
    }
    r = mem_alloc(sizeof *r);
    r->store = s;
    r->chunk = *chunk;
    r->window = window;
    r->refs = 1;
    CHECK(pthread_mutex_init(&r->mutex, NULL) == 0);
    latch_cond_init(&r->cond);
    return r;
}

struct chunk_read *object_read_start(struct object_store *s,
                                     const struct chunk_ref *chunk,
                                     uint32_t offset, uint32_t length,
                                     uint32_t trusted, bool only_pool)
{
    struct chunk_read *r = chunk_read_new(s, chunk, length, only_pool);

    CHECK(length > 0);
    CHECK(offset < chunk->bytes && length <= chunk->bytes - offset);
    if (r == NULL) {
        return NULL;
    }
    r->offset = offset;
    r->length = length;
    r->trusted = trusted;
    r->first = offset / chunk->shape.piece_bytes;
    r->last = (offset + length - 1) / chunk->shape.piece_bytes;
    ask_pieces(r);
    return r;
}

/* ---- the end ---- */

uint64_t chunk_read_hedge_ms(const struct object_store *s)
{
    return hedge_delay_ms(&s->hedges, s->options.hedge_ms,
                          s->options.get_timeout_ms / HEDGE_WAIT_PARTS,
                          clock_mono_ms());
}

uint32_t chunk_read_bad_pieces(const struct chunk_read *r)
{
    uint32_t bad = 0;

    for (unsigned i = r->first; i <= r->last; i++) {
        bad |= fetch_is_good(&r->pieces[i]) ? 0 : 1u << i;
    }
    return bad;
}

/* Lock held. Some pieces are late: may other shards be read for them? */
static bool may_hedge(struct chunk_read *r)
{
    for (unsigned i = r->first; i <= r->last; i++) {
        const struct fetch *f = &r->pieces[i];
        if (f->done ? f->status != 0 : chunk_read_is_hung(r, i)) {
            return true; /* it will not come, however long we wait */
        }
    }
    r->hedges = r->hedges || hedge_begin(&r->store->hedges);
    return r->hedges;
}

/* Wait until all pieces of the range are there, or after hedge_ms until other
 * shards may be read for them; gives the bad ones, and counts when some are
 * just slow. The time counts from now: a read that was asked for in advance
 * has stood behind others. */
static uint32_t wait_for_pieces(struct chunk_read *r)
{
    uint64_t wait_ms = r->store->options.get_timeout_ms / HEDGE_WAIT_PARTS;
    uint64_t now = clock_mono_ms();
    uint64_t hedge_at = now + chunk_read_hedge_ms(r->store);
    uint32_t bad;
    bool open;

    pthread_mutex_lock(&r->mutex);
    for (;;) {
        open = false;
        for (unsigned i = r->first; i <= r->last; i++) {
            open = open || !r->pieces[i].done;
        }
        if (!open || now >= hedge_at + wait_ms ||
            (now >= hedge_at && may_hedge(r))) {
            break;
        }
        object_wait(&r->cond, &r->mutex,
                    now < hedge_at ? hedge_at - now : HEDGE_AGAIN_MS);
        now = object_now_ms(r->store);
    }
    bad = chunk_read_bad_pieces(r);
    pthread_mutex_unlock(&r->mutex);
    if (open && !r->is_widened) {
        atomic_fetch_add(&r->store->reads_hedged, 1);
    }
    return bad;
}

void chunk_read_close(struct chunk_read *r)
{
    pthread_mutex_lock(&r->mutex);
    for (unsigned i = 0; i < shape_shards(&r->chunk.shape); i++) {
        if (i < r->chunk.shape.pieces && r->pieces[i].asked &&
            !r->pieces[i].done) {
            pulse_abandon(&r->pieces[i].pulse);
        }
        if (r->rescue != NULL && r->rescue->fetches[i].asked &&
            !r->rescue->fetches[i].done) {
            pulse_abandon(&r->rescue->fetches[i].pulse);
        }
    }
    pthread_mutex_unlock(&r->mutex);
    read_unref(r);
}

/* A drive that has the shard no more, or has it wrong, gets it again. One that
 * does not answer at all may still have it. Lock held. */
static uint32_t shards_to_repair(const struct chunk_read *r)
{
    uint32_t shards = 0;

    for (unsigned i = 0; i < shape_shards(&r->chunk.shape); i++) {
        if ((i < r->chunk.shape.pieces && fetch_is_missing(&r->pieces[i])) ||
            (r->rescue != NULL && fetch_is_missing(&r->rescue->fetches[i]))) {
            shards |= 1u << i;
        }
    }
    return shards;
}

/* Leaves with the result @rc. */
static void leave(struct chunk_read *r, int rc)
{
    uint32_t slots;

    pthread_mutex_lock(&r->mutex);
    slots = shards_to_slots(&r->chunk.shape, shards_to_repair(r));
    pthread_mutex_unlock(&r->mutex);
    if (slots != 0) {
        object_repair_after_read(r->store, &r->chunk, slots,
                                 rc == ERR_UNAVAILABLE);
    }
    if (r->hedges) {
        hedge_end(&r->store->hedges, r->decoded, clock_mono_ms());
    }
    chunk_read_close(r);
}

/* Makes sure that @out has the bytes of the chunk's checksum, if it is the
 * whole chunk. Its pieces in @made were not read but decoded. */
static int check_whole(const struct chunk_read *r, uint32_t made, uint8_t *out,
                       struct read_outcome *outcome, struct err *err)
{
    struct shard_comparison found;
    int rc;

    *outcome = (struct read_outcome){.was_widened = r->is_widened,
                                     .was_decoded = made != 0};
    if (r->length < r->chunk.bytes) {
        return 0;
    }
    if (crc64nvme(0, out, r->length) == r->chunk.crc64) {
        outcome->trusted =
            (shape_all_pieces(&r->chunk.shape) & ~made) | r->used;
        return 0;
    }
    rc = object_read_compared(r->store, &r->chunk, out, &found, err);
    object_repair_after_comparison(r->store, &r->chunk, rc, &found);
    return rc;
}

/* Puts all bytes into *@out. When every piece has come, no drive will write to
 * the window any more, so the window itself goes to the caller. */
static int collect(struct chunk_read *r, struct object_bytes *out,
                   uint32_t *made, struct err *err)
{
    uint64_t deadline = clock_mono_ms() + r->store->options.get_timeout_ms;
    uint32_t bad = wait_for_pieces(r);
    int rc;

    if (bad == 0) {
        *out = r->window;
        r->window = (struct object_bytes){0};
        return 0;
    }
    if (!object_bytes_new(r->store, r->length, false, out)) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    rc = rescue_pieces(r, bad, deadline, out->p, made, err);
    for (unsigned i = r->first; rc == 0 && i <= r->last; i++) {
        const struct fetch *f = &r->pieces[i];
        if (!(*made >> i & 1)) {
            memcpy(out->p + (f->data - r->window.p), f->data,
                   f->end - f->begin);
        }
    }
    return rc;
}

/* Ends the read of a range, and begins one of its whole chunk. A hedge goes on
 * counting as one, because it now costs even more. */
static struct chunk_read *widen(struct chunk_read *r)
{
    struct chunk_read *whole =
        object_read_start(r->store, &r->chunk, 0, r->chunk.bytes, 0, false);

    CHECK(r->length < r->chunk.bytes);
    if (whole != NULL) {
        whole->is_widened = true;
        whole->hedges = r->hedges;
        r->hedges = false;
    }
    leave(r, 0);
    return whole;
}

int object_read_take(struct chunk_read *r, struct object_bytes *out,
                     struct read_outcome *outcome, struct err *err)
{
    uint32_t made = 0;
    int rc;

    *out = (struct object_bytes){0};
    rc = collect(r, out, &made, err);
    if (rc == READ_UNCHECKED) {
        object_bytes_free(r->store, out);
        r = widen(r);
        if (r == NULL) {
            return err_set(err, ERR_NOMEM, "no memory for a read");
        }
        made = 0;
        rc = collect(r, out, &made, err);
    }
    CHECK(rc != READ_UNCHECKED);
    if (rc == 0) {
        out->len = r->length;
        rc = check_whole(r, made, out->p, outcome, err);
    }
    if (rc != 0) {
        object_bytes_free(r->store, out);
    }
    leave(r, rc);
    return rc;
}

void object_read_drop(struct chunk_read *r)
{
    if (r != NULL) {
        leave(r, 0);
    }
}

int object_read_chunk(struct object_store *s, const struct chunk_ref *chunk,
                      struct object_bytes *out, struct err *err)
{
    struct chunk_read *r =
        object_read_start(s, chunk, 0, chunk->bytes, 0, false);
    struct read_outcome outcome;

    if (r == NULL) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    return object_read_take(r, out, &outcome, err);
}

/* ---- one shard ---- */

int object_probe_shard(struct object_store *s, const struct chunk_ref *chunk,
                       unsigned slot, struct err *err)
{
    unsigned shard = slot_shard(&chunk->shape, slot);
    struct chunk_read *r =
        chunk_read_new(s, chunk, chunk->shape.piece_bytes, false);
    uint64_t now = clock_mono_ms();
    uint64_t deadline = now + s->options.get_timeout_ms;
    struct rescue *x;
    struct fetch *f;
    int rc;

    if (r == NULL) {
        return err_set(err, ERR_NOMEM, "no memory for a read");
    }
    r->rescue = x = mem_alloc(sizeof *x);
    f = &x->fetches[shard];
    f->end = shape_shard_bytes(&r->chunk.shape, shard);
    f->data = r->window.p;
    f->drive = chunk_read_drive(r, shard);
    fetch_ask(r, f, shard);
    pthread_mutex_lock(&r->mutex);
    while (!f->done && now < deadline) {
        object_wait(&r->cond, &r->mutex, deadline - now);
        now = object_now_ms(s);
    }
    rc = f->done ? f->status : ERR_TIMEOUT;
    if (!f->done) {
        err_set(err, rc, "drive %u does not answer", (unsigned)f->drive);
    } else if (rc != 0 && err != NULL) {
        *err = r->err;
    }
    pthread_mutex_unlock(&r->mutex);
    chunk_read_close(r);
    return rc;
}
