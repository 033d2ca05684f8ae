/* The scrubber of the catalogue: reads every page after a start, and then once
 * per --scrub-interval. In a cluster it then compares the rows with the other
 * servers' (copy_scrub.h). Each drive scrubs its own shards (node/scrub.c).
 *
 * A large catalogue takes longer than some servers stay up. So a start first
 * finishes the pass that DATA/scrubbing records. A partition that cannot be
 * opened holds up no other, but the pass is soon made again. */

#include <stdlib.h>
#include <unistd.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "meta/damage/meta_damage.h"
#include "meta/meta.h"
#include "store/jobs/jobs.h"
#include "store/repair/copy_scrub.h"
#include "store/store.h"

/* 20 MiB/s, which leaves most of a rotating disk to the Raft log. */
#define BYTES_PER_MS 20972
#define NEVER_MS ((uint64_t)24 * 3600 * 1000) /* between two idle rounds */
/* The place is saved after so many bytes, and whenever they have doubled. */
#define FIRST_SAVE_BYTES ((uint64_t)4 << 20)
#define PLACE_BYTES 8
#define AGAIN_MS 60000 /* after a pass that has failed; it doubles */

struct scrubber {
    struct store *store;
    struct job *job;
    struct copy_scrub *copies;
    uint64_t due_ms; /* of the next pass, by job_clock_ms */
    unsigned fails;  /* passes in a row */
};

/* A wrong place does no harm, because a whole pass follows. */
static struct meta_scrub load_place(const char *path)
{
    struct meta_scrub at = {0};
    struct buf bytes = {0};

    if (fs_read(path, PLACE_BYTES, &bytes, NULL) == 0 &&
        bytes.len == PLACE_BYTES) {
        at.partition = load_u32(bytes.data);
        at.pages = load_u32(bytes.data + 4);
    }
    buf_free(&bytes);
    return at;
}

static void save_place(const char *path, struct meta_scrub at)
{
    uint8_t bytes[PLACE_BYTES];

    store_u32(bytes, at.partition);
    store_u32(bytes + 4, at.pages);
    fs_write(path, bytes, sizeof bytes, 0600, NULL); /* or more is read again */
}

/* Returns false if it has had to leave out some pages. */
static bool read_from(struct scrubber *s, const char *path,
                      struct meta_scrub at)
{
    uint64_t done = 0, save_at = FIRST_SAVE_BYTES;

    while (job_goes_on(s->job)) {
        uint64_t bytes = meta_scrub(s->store->meta, &at);
        if (bytes == 0) {
            unlink(path);
            return !at.has_failed;
        }
        done += bytes;
        if (done >= save_at) {
            save_place(path, at);
            save_at *= 2;
        }
        job_did(s->job, bytes);
        job_rest(s->job, bytes / BYTES_PER_MS);
    }
    return false;
}

static void read_pages(struct scrubber *s)
{
    char *path = mem_printf("%s/scrubbing", s->store->options->data);
    struct meta_scrub interrupted = load_place(path);
    struct meta_stats stats;

    if (interrupted.pages > 0) {
        job_begin(s->job, 0, "reading the rest of the catalogue");
        read_from(s, path, interrupted);
    }
    meta_stats(s->store->meta, &stats);
    job_begin(s->job, stats.database_bytes, "reading the catalogue");
    if (read_from(s, path, (struct meta_scrub){0})) {
        s->fails = 0;
    } else if (job_goes_on(s->job)) {
        uint64_t again_ms = backoff_ms(s->fails++, AGAIN_MS, NEVER_MS);
        log_errf(LOG_WARN, "scrubber",
                 "a part of the catalogue could not be opened, so the scrub "
                 "will be repeated");
        s->due_ms = smaller_u64(s->due_ms, job_clock_ms() + again_ms);
    }
    free(path);
}

/* Returns when a pass is due that would follow after @ms. With an interval of
 * 0, only an operator's request begins one. */
static uint64_t due_after(const struct scrubber *s, uint64_t ms)
{
    return s->store->options->scrub_interval_ms == 0 ? UINT64_MAX
                                                     : job_clock_ms() + ms;
}

static uint64_t scrubber_round(void *state)
{
    struct scrubber *s = state;
    uint64_t now_ms, rest_ms;

    if (job_is_due(s->job, s->due_ms)) {
        s->due_ms = due_after(s, s->store->options->scrub_interval_ms);
        read_pages(s);
        copy_scrub_run(s->copies);
    } else {
        copy_scrub_resume(s->copies);
    }
    now_ms = job_clock_ms();
    rest_ms =
        smaller_u64(s->due_ms > now_ms ? s->due_ms - now_ms : 0, NEVER_MS);
    return smaller_u64(rest_ms, copy_scrub_rest_ms(s->copies));
}

static void scrubber_begin(void *state)
{
    struct scrubber *s = state;

    s->due_ms = due_after(s, 0);
    s->copies = copy_scrub_new(s->store, s->job, BYTES_PER_MS);
}

static void scrubber_close(void *state)
{
    struct scrubber *s = state;

    copy_scrub_free(s->copies);
}

const struct job_kind scrubber_job = {
    JOB_NAME("scrubber"),
    .purpose = "reads this server's copy of the catalogue, to find damage",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct scrubber),
    .begin = scrubber_begin,
    .round = scrubber_round,
    .close = scrubber_close,
};
