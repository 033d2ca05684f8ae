/* The scrubber of the catalogue: reads every page after a start, and then once
 * per --scrub-interval. Each drive scrubs its own shards (node/scrub.c). */

#include "base/clock.h"
#include "meta/meta.h"
#include "meta/meta_damage.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

/* 20 MiB/s, which leaves most of a rotating disk to the Raft log. */
#define BYTES_PER_MS 20972
#define NEVER_MS ((uint64_t)24 * 3600 * 1000) /* between two idle rounds */

struct scrubber {
    struct store *store;
    struct job *job;
};

static uint64_t scrubber_round(void *state)
{
    struct scrubber *s = state;
    uint64_t interval_ms = s->store->options->scrub_interval_ms;
    uint64_t began_ms = clock_mono_ms(), took_ms, bytes;
    struct meta_scrub at = {0};
    struct meta_stats stats;

    if (interval_ms == 0) {
        return NEVER_MS;
    }
    meta_stats(s->store->meta, &stats);
    job_begin(s->job, stats.database_bytes, "reading the catalogue");
    while (job_goes_on(s->job) &&
           (bytes = meta_scrub(s->store->meta, &at)) > 0) {
        job_did(s->job, bytes);
        job_rest(s->job, bytes / BYTES_PER_MS);
    }
    took_ms = clock_mono_ms() - began_ms;
    return interval_ms > took_ms ? interval_ms - took_ms : 0;
}

const struct job_kind scrubber_job = {
    JOB_NAME("scrubber"),
    .purpose = "reads this server's copy of the catalogue, to find damage",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct scrubber),
    .round = scrubber_round,
};
