/* Usage: counts a catalogue that an older program wrote, then keeps every limit
 * divided evenly among the partitions (meta/tables/usage/meta_limit.h). */
#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "meta/meta.h"
#include "meta/tables/usage/meta_limit.h"
#include "meta/tables/usage/meta_usage.h"
#include "store/jobs/jobs.h"
#include "store/store.h"

#define LOOK_MS 500
/* The job rests this many times as long as it worked, so that requests keep
 * most of the apply thread. */
#define REST_COUNTING 3
#define REST_TENDING 20

struct usage {
    struct store *store;
    struct job *job;
    bool counted;
    uint64_t tended; /* commands that were applied when all was last in order */
    int logged;      /* the failure of the last round */
};

static int count_all(struct usage *u, struct err *err)
{
    struct meta_stats stats;
    int rc = 0;

    meta_stats(u->store->meta, &stats);
    job_begin(u->job, stats.objects, "counting what each bucket holds");
    while (rc == 0 && !u->counted && job_goes_on(u->job)) {
        uint64_t began_ms = clock_mono_ms();
        bool all = false;
        rc = meta_count_usage(u->store->meta, META_COUNT_ROWS_MAX, &all, err);
        u->counted = rc == 0 && all;
        if (rc == 0 && !all) {
            job_did(u->job, (uint64_t)META_COUNT_ROWS_MAX *
                                meta_partitions(u->store->meta));
            job_rest(u->job, (clock_mono_ms() - began_ms) * REST_COUNTING);
        }
    }
    return rc;
}

static int tend_limits(struct usage *u, struct err *err)
{
    struct meta_limit *limits = NULL;
    struct meta_stats stats;
    size_t count = 0;
    int rc, first = 0;

    meta_stats(u->store->meta, &stats);
    if (stats.commands == u->tended) {
        return 0;
    }
    rc = meta_limits(u->store->meta, true, &limits, &count, err);
    for (size_t i = 0; i < count && job_goes_on(u->job); i++) {
        first = rc != 0 ? rc : first;
        rc = meta_limit_tend(u->store->meta, &limits[i], err);
    }
    free(limits);
    rc = rc != 0 ? rc : first;
    if (rc == 0) {
        rc = meta_limit_sweep(u->store->meta, err);
    }
    if (rc == 0) {
        u->tended = stats.commands;
    }
    return rc;
}

static uint64_t usage_round(void *state)
{
    struct usage *u = state;
    struct err err = {{0}};
    int rc = u->counted ? 0 : count_all(u, &err);
    uint64_t began_ms = clock_mono_ms();

    if (u->counted) {
        rc = tend_limits(u, &err);
    }
    if (rc != 0 && rc != u->logged) {
        /* The rest passes by itself, or others report it: an election, a full
         * disk, a bucket that is being deleted. */
        log_errf(rc == ERR_IO || rc == ERR_CORRUPT ? LOG_WARN : LOG_DEBUG,
                 "usage", "%s", err.text);
    }
    u->logged = rc;
    return LOOK_MS +
           (rc == 0 ? (clock_mono_ms() - began_ms) * REST_TENDING : 0);
}

static void usage_begin(void *state)
{
    struct usage *u = state;

    u->tended = UINT64_MAX;
}

const struct job_kind usage_job = {
    JOB_NAME("usage"),
    .purpose =
        "counts the usage of buckets, and divides their quotas among the "
        "catalogue's partitions",
    .place = JOB_LEADER,
    JOB_STATE(struct usage),
    .begin = usage_begin,
    .round = usage_round,
};
