#include "node/shard_store_private.h"

#include <sys/param.h>

#include "base/clock.h"
#include "base/rng.h"

/* What is due is read in parts of this size, or all at once when all is less:
 * a nearly empty drive is left in peace between its rounds. */
#define PART_BYTES ((uint64_t)1 << 20)

/* Bytes that are due since the last round; 0 until it is worth a round. */
static uint64_t due_bytes(struct shard_store *s)
{
    uint64_t now = clock_mono_ms();
    double passed = (double)(now - s->scrub_ms);
    uint64_t live;
    uint64_t due;

    pthread_mutex_lock(&s->mutex);
    live = s->volume->live_bytes;
    pthread_mutex_unlock(&s->mutex);
    due = (uint64_t)((double)live * passed / (double)s->scrub_interval_ms);
    if (due < PART_BYTES && due < live) {
        return 0;
    }
    s->scrub_ms = now;
    return due;
}

/* @span bytes more were read. A pass has gone over all shards when it has read
 * as many bytes as the drive has. */
static void count_read(struct shard_store *s, uint64_t span)
{
    pthread_mutex_lock(&s->mutex);
    s->count_scrubbed += span;
    s->pass_bytes += span;
    if (s->volume != NULL && s->pass_bytes >= s->volume->live_bytes) {
        s->passed_ms = s->pass_ms;
        s->pass_ms = clock_mono_ms();
        s->pass_bytes = 0;
    }
    pthread_mutex_unlock(&s->mutex);
}

/* Where a start begins is left to chance: a server that is restarted often
 * still reads all in time. */
static void begin(struct shard_store *s)
{
    s->scrub_at = (struct shard_key){rng_u64(), rng_u64(), 0};
    s->scrub_ms = clock_mono_ms();
    s->scrub_started = true;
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
    if (!s->scrub_started) {
        begin(s);
    }
    count_read(s, 0); /* an empty drive is read at once */
    for (due = due_bytes(s); done < due;) {
        struct err err;
        uint32_t span;
        if (shard_store_list(s, &s->scrub_at, &info, 1) == 0) {
            if (wrapped || shard_store_list(s, NULL, &info, 1) == 0) {
                return; /* all of it was read in this round */
            }
            wrapped = true;
        }
        s->scrub_at = info.key;
        reader_verify(s, &info.key, true, &span, &err);
        done += span + 1;
        count_read(s, span);
        if (!keeper_pause(s, 0)) {
            return;
        }
    }
}

uint8_t scrub_percent(const struct shard_store *s)
{
    /* Deletes can leave less than was read, but the pass has not ended. */
    uint64_t all = MAX(s->volume->live_bytes, s->pass_bytes + 1);

    return (uint8_t)(s->pass_bytes * 100 / all);
}
