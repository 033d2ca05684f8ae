/* Checks all shards of a drive once per interval, in the order of their keys.
 *
 * A pass covers the shards that existed when it began, and ends at the last of
 * their keys. It leaves out what is put meanwhile, even below that key, so no
 * upload or repair can hold it up. It is complete only when it has come by all
 * its shards.
 *
 * The pass does not read a shard that an examination (shard_store_examine) has
 * found intact since the previous pass came by. It still takes the time for
 * that shard, or else it would overtake the examinations. So each shard is
 * checked between two visits, either by an examination or by the scrub.
 *
 * The file "scrub" keeps the pass over a restart.
 *
 *   offset  size  field
 *        0     4  magic "GWSC" (0x43535747)
 *        4     4  version, 2
 *        8    20  the last key that the pass has come by: u64 hi, u64 lo, u32
 *                 slot; it is ignored if the next field is 0
 *       28     8  bytes that this pass has covered
 *       36 3 x 8  when the last round, this pass and the last whole pass began;
 *                 ms since 1970
 *       60    20  the key at which this pass ends
 *       80     4  CRC32C of bytes 0..79
 *
 * Version 1 has no last key, and its CRC32C is at 60. Its passes began at any
 * key. So such a pass is finished, but is not reported as a whole one.
 *
 * If the record has changed, it is rewritten without a sync: at a stop, and at
 * intervals that double from the start up to an hour. Without a valid record,
 * the scrub begins with the first shard.
 */
#include "node/shard_store_private.h"

#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "node/drive_identity.h"

/* What is due is read in parts of this size, or all at once when all is less:
 * a nearly empty drive is left in peace between its rounds. */
#define PART_BYTES ((uint64_t)1 << 20)
/* So many entries are passed over at a time, because clients wait for the
 * lock. */
#define SKIPS_MAX 4096
/* A disk may be too slow for the interval, and footers, compaction and wipes
 * wait during a round. So a round lasts only as long as the time since the last
 * one, within these bounds. */
#define ROUND_MS_MIN 100
#define ROUND_MS_MAX 10000
#define SAVE_EVERY_MS_MAX ((uint64_t)3600 * 1000)

#define MAGIC 0x43535747u /* "GWSC" */
#define FORMAT_VERSION 2
#define RECORD_BYTES 84
#define CRC_AT (RECORD_BYTES - 4)
#define CRC_AT_IN_VERSION_1 60

/* ---- a pass; the lock is held, unless the volume is not in use yet ---- */

static struct shard_key last_key(struct volume *v)
{
    const struct index_entry *x = shard_index_last(v->index);

    return x != NULL ? index_entry_key(x) : (struct shard_key){0};
}

static void begin_pass(struct scrub *c, struct volume *v)
{
    v->scrub_parity = !v->scrub_parity;
    c->has_begun = false;
    c->end = last_key(v);
    c->pass_ms = clock_mono_ms();
    c->pass_bytes = 0;
    c->total_bytes = v->live_bytes;
    c->unsaved = true;
}

static bool is_ahead(const struct scrub *c, const struct shard_key *key)
{
    return (!c->has_begun || shard_key_compare(key, &c->at) > 0) &&
           shard_key_compare(key, &c->end) <= 0;
}

struct pass {
    struct scrub *c;
    bool parity;
    struct index_entry *next; /* the next shard to check, or NULL */
    unsigned skipped;         /* entries on the way to it */
};

static bool resume_entry(void *arg, struct index_entry *x)
{
    struct pass *p = arg;
    struct shard_key key = index_entry_key(x);
    bool owed = x->state == INDEX_LIVE && is_ahead(p->c, &key);

    x->scrub_parity = owed ? !p->parity : p->parity;
    p->c->total_bytes += owed ? record_span(x->length) : 0;
    return true;
}

/* A start has forgotten which shards were put during the pass, so the pass
 * takes all that are ahead of it. */
static void resume_pass(struct scrub *c, struct volume *v)
{
    struct pass p = {.c = c, .parity = v->scrub_parity};

    c->total_bytes = c->pass_bytes;
    shard_index_walk(v->index, NULL, resume_entry, &p);
}

static bool find_next(void *arg, struct index_entry *x)
{
    struct pass *p = arg;
    struct shard_key key = index_entry_key(x);

    if (!is_ahead(p->c, &key)) {
        return false;
    }
    if (x->state == INDEX_LIVE && x->scrub_parity != p->parity) {
        p->next = x;
        return false;
    }
    p->c->at = key;
    p->c->has_begun = true;
    return ++p->skipped < SKIPS_MAX;
}

/* ---- the file ---- */

static void put_time(struct buf *out, uint64_t mono_ms)
{
    put_u64(out, clock_real_ms() - (clock_mono_ms() - mono_ms));
}

/* A time that a wrong clock has put into the future counts as now. */
static uint64_t get_time(struct wire_reader *in)
{
    uint64_t then_ms = get_u64(in), now_ms = clock_real_ms();

    return clock_mono_ms() - (now_ms - MIN(then_ms, now_ms));
}

static void put_key(struct buf *out, const struct shard_key *key)
{
    put_u64(out, key->hi);
    put_u64(out, key->lo);
    put_u32(out, key->slot);
}

static struct shard_key get_key(struct wire_reader *in)
{
    struct shard_key key;

    key.hi = get_u64(in);
    key.lo = get_u64(in);
    key.slot = (uint8_t)get_u32(in);
    return key;
}

static void encode(const struct scrub *c, struct buf *out)
{
    put_u32(out, MAGIC);
    put_u32(out, FORMAT_VERSION);
    put_key(out, &c->at);
    put_u64(out, c->pass_bytes);
    put_time(out, c->round_ms);
    put_time(out, c->pass_ms);
    put_time(out, c->passed_ms);
    put_key(out, &c->end);
    CHECK(out->len == CRC_AT);
    put_u32(out, crc32c(0, out->data, CRC_AT));
}

/* @c->end stays as it is if the record has none. */
static bool decode(const uint8_t record[RECORD_BYTES], struct scrub *c)
{
    uint32_t version = load_u32(record + 4);
    size_t crc_at = version == 1 ? CRC_AT_IN_VERSION_1 : CRC_AT;
    struct wire_reader in;

    if (load_u32(record) != MAGIC || version < 1 || version > FORMAT_VERSION ||
        load_u32(record + crc_at) != crc32c(0, record, crc_at)) {
        return false;
    }
    wire_init(&in, record + 8, crc_at - 8);
    c->at = get_key(&in);
    c->pass_bytes = get_u64(&in);
    c->pass_bytes = MIN(c->pass_bytes, UINT64_MAX / 256); /* so none wraps */
    c->has_begun = c->pass_bytes > 0;
    c->round_ms = get_time(&in);
    c->pass_ms = get_time(&in);
    c->passed_ms = get_time(&in);
    if (version == 1) {
        c->pass_ms = c->passed_ms;
    } else {
        c->end = get_key(&in);
    }
    return true;
}

int scrub_load(struct shard_store *s, struct volume *v, struct err *err)
{
    uint64_t now = clock_mono_ms();
    struct scrub c = {.end = last_key(v),
                      .round_ms = now,
                      .pass_ms = now,
                      .passed_ms = now,
                      .loaded_ms = now,
                      .saved_ms = now,
                      .rested_ms = now};
    uint8_t record[RECORD_BYTES] = {0};
    struct iovec iov = {record, sizeof record};
    int status;

    if (s->scrub_interval_ms == 0) {
        return 0;
    }
    status = store_read_small_file(s, DRIVE_SCRUB_NAME, iov, err);
    if (status != 0) {
        return status;
    }
    c.unsaved = !decode(record, &c);
    resume_pass(&c, v);
    pthread_mutex_lock(&s->mutex);
    s->scrub = c;
    pthread_mutex_unlock(&s->mutex);
    return 0;
}

static uint64_t live_bytes(struct shard_store *s)
{
    uint64_t bytes;

    pthread_mutex_lock(&s->mutex);
    bytes = s->volume->live_bytes;
    pthread_mutex_unlock(&s->mutex);
    return bytes;
}

/* The record is rewritten in place, so that a full disk takes it. Another disk
 * may have been mounted in the folder's place, and must stay empty. */
void scrub_save(struct shard_store *s)
{
    const struct drive_ops *ops = s->ops;
    struct buf record = {0};
    struct drive_file *file;
    struct iovec iov;

    if (!s->scrub.unsaved || live_bytes(s) == 0) {
        return;
    }
    s->scrub.saved_ms = clock_mono_ms();
    if (store_check_folder(s, NULL) != 0 ||
        ops->open(ops->data, s->path, DRIVE_SCRUB_NAME, DRIVE_CREATE, &file,
                  NULL) != 0) {
        return;
    }
    encode(&s->scrub, &record);
    iov = (struct iovec){record.data, record.len};
    s->scrub.unsaved = ops->write(ops->data, file, &iov, 1, 0, NULL) != 0;
    ops->close(ops->data, file);
    buf_free(&record);
}

/* The pauses double. So a kill costs at most half of a run's progress, however
 * short the run was, and a server that stays up seldom writes. */
static void save_if_due(struct shard_store *s)
{
    const struct scrub *c = &s->scrub;

    if (clock_mono_ms() - c->saved_ms >=
        MIN(c->saved_ms - c->loaded_ms, SAVE_EVERY_MS_MAX)) {
        scrub_save(s);
    }
}

/* ---- reading ---- */

/* Lock held. The pace is that of the pass, or of the drive if it has grown. */
static uint64_t bytes_per_interval(const struct shard_store *s)
{
    return MAX(s->scrub.total_bytes, s->volume->live_bytes);
}

/* Lock held. Returns the bytes that are due since the last round, or 0 until it
 * is worth a round. The time before the start counts, or short runs would never
 * reach a round. But it counts for only one part, so that a long stop causes no
 * burst. */
static uint64_t take_due_bytes(struct shard_store *s)
{
    struct scrub *c = &s->scrub;
    uint64_t now = clock_mono_ms(), all = bytes_per_interval(s);
    uint64_t left = c->total_bytes - MIN(c->pass_bytes, c->total_bytes);
    double per_ms = (double)all / (double)s->scrub_interval_ms;
    double since_round = per_ms * (double)(now - c->round_ms);
    double since_start = per_ms * (double)(now - c->loaded_ms);
    double earned = MIN(since_round, since_start + (double)PART_BYTES);
    double due = MIN(earned + (double)c->owed_bytes - (double)c->ahead_bytes,
                     (double)all);

    if (due < 1 || due < (double)MIN(left, PART_BYTES)) {
        return 0;
    }
    c->round_ms = now;
    c->ahead_bytes = c->owed_bytes = 0;
    return (uint64_t)due;
}

/* Lock held, and let go for the read. Returns true if the shard has been
 * checked, whether it is intact or not, or if it is gone. */
static bool check_shard(struct shard_store *s, const struct shard_key *key,
                        uint32_t span)
{
    struct err err;
    int status;

    pthread_mutex_unlock(&s->mutex);
    status = record_verify(s, key, true, &err);
    pthread_mutex_lock(&s->mutex);
    if (s->state == DRIVE_FAILED || (status != 0 && !store_is_fatal(status))) {
        return false;
    }
    s->count_scrubbed += status != ERR_NOT_FOUND ? span : 0;
    return true;
}

/* Lock held, and let go for the read. Takes the pass past @x and returns the
 * bytes of its record, or returns 0 if the pass must try again later. */
static uint32_t visit(struct shard_store *s, struct index_entry *x)
{
    const struct shard_key key = index_entry_key(x);
    uint32_t span = record_span(x->length);
    struct scrub *c = &s->scrub;

    CHECK(is_ahead(c, &key));
    if (!x->examined && !check_shard(s, &key, span)) {
        return 0;
    }
    x = shard_index_find(s->volume->index, &key); /* it may have moved */
    if (x != NULL) {
        x->scrub_parity = s->volume->scrub_parity;
        x->examined = false;
    }
    c->at = key;
    c->has_begun = c->unsaved = true;
    c->pass_bytes += span;
    return span;
}

struct round {
    uint64_t due, done; /* bytes */
    bool has_ended_pass;
};

/* Lock held, and let go for a read. Returns false when the round is over. */
static bool step(struct shard_store *s, struct round *r)
{
    struct scrub *c = &s->scrub;
    struct pass p = {.c = c, .parity = s->volume->scrub_parity};
    uint32_t span;

    shard_index_walk(s->volume->index, c->has_begun ? &c->at : NULL, find_next,
                     &p);
    if (p.skipped == SKIPS_MAX) {
        return true;
    }
    if (p.next != NULL) {
        span = r->done < r->due ? visit(s, p.next) : 0;
        r->done += span;
        return span > 0;
    }
    if (r->has_ended_pass) {
        return false; /* or the passes over an empty drive would never end */
    }
    r->has_ended_pass = true;
    c->passed_ms = c->pass_ms;
    begin_pass(c, s->volume);
    return true;
}

bool scrub_round(struct shard_store *s, bool asked)
{
    struct scrub *c = &s->scrub;
    uint64_t began_ms = clock_mono_ms();
    uint64_t turn_ms =
        MIN(MAX(began_ms - c->rested_ms, ROUND_MS_MIN), ROUND_MS_MAX);
    struct round r = {0};
    bool more = true, is_over = false;

    if (s->scrub_interval_ms == 0) {
        return false;
    }
    pthread_mutex_lock(&s->mutex);
    r.due = take_due_bytes(s);
    while (more && !is_over && s->state != DRIVE_FAILED && !s->keeper_stop) {
        more = step(s, &r);
        pthread_mutex_unlock(&s->mutex);
        save_if_due(s);
        is_over = more && !asked && clock_mono_ms() - began_ms >= turn_ms;
        pthread_mutex_lock(&s->mutex);
    }
    c->ahead_bytes += r.done - MIN(r.due, r.done);
    if (is_over) {
        c->owed_bytes += r.due - MIN(r.due, r.done);
    }
    c->rested_ms = clock_mono_ms();
    pthread_mutex_unlock(&s->mutex);
    return is_over;
}

/* A shard that was put during this pass, and ahead of it, is first visited by
 * the next pass. That is too late for this examination to count. */
void scrub_note_examined(struct shard_store *s, const struct found *f)
{
    const struct scrub *c = &s->scrub;
    struct volume *v = s->volume;
    bool is_behind = c->has_begun && shard_key_compare(&f->e.key, &c->at) <= 0;

    s->count_scrubbed += record_span(f->e.length);
    if (volume_is_current(v, f->g, &f->e)) {
        struct index_entry *x = shard_index_find(v->index, &f->e.key);
        x->examined = is_behind || x->scrub_parity != v->scrub_parity;
    }
}

uint8_t scrub_percent(const struct shard_store *s)
{
    uint64_t all = MAX(s->scrub.total_bytes, s->scrub.pass_bytes + 1);

    return (uint8_t)(s->scrub.pass_bytes * 100 / all);
}
