/* Reads all shards of a drive once per interval, in the order of their keys.
 * The file "scrub" keeps its place over a restart.
 *
 *   offset  size  field
 *        0     4  magic "GWSC" (0x43535747)
 *        4     4  version, 1
 *        8    20  the last shard that was read: u64 hi, u64 lo, u32 slot
 *       28     8  bytes read in this pass
 *       36 3 x 8  when the last round, this pass and the last whole pass began;
 *                 ms since 1970
 *       60     4  CRC32C of bytes 0..59
 *
 * If it has changed, it is rewritten without a sync: at a stop, and at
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
#define SAVE_EVERY_MS_MAX ((uint64_t)3600 * 1000)

#define MAGIC 0x43535747u /* "GWSC" */
#define FORMAT_VERSION 1
#define RECORD_BYTES 64
#define CRC_AT (RECORD_BYTES - 4)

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

static void encode(const struct scrub *c, struct buf *out)
{
    put_u32(out, MAGIC);
    put_u32(out, FORMAT_VERSION);
    put_u64(out, c->at.hi);
    put_u64(out, c->at.lo);
    put_u32(out, c->at.slot);
    put_u64(out, c->pass_bytes);
    put_time(out, c->round_ms);
    put_time(out, c->pass_ms);
    put_time(out, c->passed_ms);
    CHECK(out->len == CRC_AT);
    put_u32(out, crc32c(0, out->data, CRC_AT));
}

static bool decode(const uint8_t record[RECORD_BYTES], struct scrub *c)
{
    struct wire_reader in;

    wire_init(&in, record, CRC_AT);
    if (load_u32(record + CRC_AT) != crc32c(0, record, CRC_AT) ||
        get_u32(&in) != MAGIC || get_u32(&in) != FORMAT_VERSION) {
        return false;
    }
    c->at.hi = get_u64(&in);
    c->at.lo = get_u64(&in);
    c->at.slot = (uint8_t)get_u32(&in);
    c->pass_bytes = get_u64(&in);
    c->round_ms = get_time(&in);
    c->pass_ms = get_time(&in);
    c->passed_ms = get_time(&in);
    return true;
}

void scrub_load(struct shard_store *s)
{
    const struct drive_ops *ops = s->ops;
    uint64_t now = clock_mono_ms();
    struct scrub c = {.round_ms = now,
                      .pass_ms = now,
                      .passed_ms = now,
                      .loaded_ms = now,
                      .saved_ms = now};
    uint8_t record[RECORD_BYTES] = {0};
    struct iovec iov = {record, sizeof record};
    struct drive_file *file;
    size_t got;

    if (s->scrub_interval_ms == 0) {
        return;
    }
    if (ops->open(ops->data, s->path, DRIVE_SCRUB_NAME, 0, &file, NULL) == 0) {
        ops->read(ops->data, file, &iov, 1, 0, &got, NULL);
        ops->close(ops->data, file);
    }
    c.unsaved = !decode(record, &c);
    pthread_mutex_lock(&s->mutex);
    s->scrub = c;
    pthread_mutex_unlock(&s->mutex);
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
    if (drive_identity_check(ops, s->path, s->drive, s->cluster, NULL) != 0 ||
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

/* Bytes that are due since the last round; 0 until it is worth a round. The
 * time before the start counts, or short runs would never reach a round. But it
 * counts for only one part, so that a long stop causes no burst. */
static uint64_t due_bytes(struct shard_store *s)
{
    uint64_t now = clock_mono_ms(), live = live_bytes(s);
    double per_ms = (double)live / (double)s->scrub_interval_ms;
    double since_round = per_ms * (double)(now - s->scrub.round_ms);
    double since_start = per_ms * (double)(now - s->scrub.loaded_ms);
    uint64_t due = (uint64_t)MIN(since_round, since_start + (double)PART_BYTES);

    if (due < PART_BYTES && due < live) {
        return 0;
    }
    s->scrub.round_ms = now;
    return due;
}

/* @span bytes more were read. A pass has gone over all shards when it has read
 * as many bytes as the drive has. */
static void count_read(struct shard_store *s, uint64_t span)
{
    pthread_mutex_lock(&s->mutex);
    s->count_scrubbed += span;
    s->scrub.pass_bytes += span;
    if (s->volume != NULL && s->scrub.pass_bytes >= s->volume->live_bytes) {
        s->scrub.passed_ms = s->scrub.pass_ms;
        s->scrub.pass_ms = clock_mono_ms();
        s->scrub.pass_bytes = 0;
    }
    pthread_mutex_unlock(&s->mutex);
}

void scrub_round(struct shard_store *s)
{
    struct shard_info info;
    uint64_t due;
    uint64_t done = 0;
    bool wrapped = false;

    if (s->scrub_interval_ms == 0) {
        return;
    }
    count_read(s, 0); /* an empty drive is read at once */
    save_if_due(s);
    for (due = due_bytes(s); done < due;) {
        struct err err;
        uint32_t span;
        if (shard_store_list(s, &s->scrub.at, &info, 1) == 0) {
            if (wrapped || shard_store_list(s, NULL, &info, 1) == 0) {
                return; /* all of it was read in this round */
            }
            wrapped = true;
        }
        s->scrub.at = info.key;
        record_verify(s, &info.key, true, &span, &err);
        done += span + 1;
        count_read(s, span);
        s->scrub.unsaved = true;
        save_if_due(s);
        if (!keeper_pause(s, 0)) {
            return;
        }
    }
}

uint8_t scrub_percent(const struct shard_store *s)
{
    /* Deletes can leave less than was read, but the pass has not ended. */
    uint64_t all = MAX(s->volume->live_bytes, s->scrub.pass_bytes + 1);

    return (uint8_t)(s->scrub.pass_bytes * 100 / all);
}
