/* Bundles: chunks that several bodies share are emptied when half of their
 * bytes belong to no body any more, and at once when something of them was
 * erased. Chunks with old bytes of a recoded body are emptied each hour,
 * because those bytes may be outside the body's zones. At once would be too
 * often: the other bodies of the chunk are usually about to be recoded, too.
 *
 * An hourly sweep empties every chunk that has any dead space and is a week
 * old. Deleted bytes thus leave the chunks in use within a week, and the sweep
 * copies no body more than once a week. A chunk's id tells its age, so a
 * restart or a new leader loses nothing.
 *
 * A chunk that cannot be read is set aside, and the others go on.
 */
#include <stdlib.h>

#include "base/backoff.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "meta/meta.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/objects/meta_bundle.h"
#include "store/jobs/jobs.h"
#include "store/jobs/set_aside.h"
#include "store/jobs/timekeeper.h"
#include "store/objects/bundle_fill.h"
#include "store/rewrite/bundle_writer.h"
#include "store/store.h"

#define ROUND_MS 1000
#define PAGE 200 /* hollow chunks that a round looks at in each partition */
#define RECODED_EVERY_MS ((uint64_t)3600000)
#define SWEEP_AGE_MS ((uint64_t)7 * 86400000)
#define SWEEP_EVERY_MS ((uint64_t)3600000)
#define SWEEP_PAGE 16 /* chunks in each round, which paces the sweep */
/* Before what failed is tried again; each time twice as long. */
#define FAILED_WAIT_MS ((uint64_t)10000)
#define FAILED_WAIT_MAX_MS (64 * FAILED_WAIT_MS)

/* Where the sweep goes on. It passes over chunks that cannot be read. */
struct sweep {
    uint64_t at_ms;
    unsigned partition;
    uint64_t after_hi;
};

struct bundles {
    struct bundle_work work;
    uint64_t recoded_at_ms; /* when to take META_HOLLOW_RECODED, too */
    struct sweep sweep;
    struct set_aside unreadable;
    unsigned failures;
    bool more; /* this round did not list all that is to be emptied */
};

/* As bundle_empty, but logs what failed. */
static int empty_listed(struct bundles *b, unsigned partition,
                        const struct meta_hollow *list, size_t count,
                        int *failed, struct err *err)
{
    int rc = bundle_empty(&b->work, partition, list, count, failed, err);

    if ((rc != 0 || *failed != 0) && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "bundles", "%s", err->text);
    }
    return rc;
}

/* Keeps the first PAGE chunks that are not set aside. Returns their number. */
static size_t choose(struct bundles *b, struct meta_hollow *list, size_t count)
{
    bool takes_all = job_is_requested(b->work.job);
    uint64_t now_ms = job_clock_ms();
    size_t chosen = 0;

    for (size_t i = 0; i < count && chosen < PAGE; i++) {
        if (takes_all ||
            !set_aside_rests(&b->unreadable, bundle_id_of(&list[i]), now_ms)) {
            list[chosen++] = list[i];
        }
    }
    return chosen;
}

/* Chunks that are set aside stay at the head of the list, so it is longer by
 * their number. */
static int empty_all(struct bundles *b, unsigned partition, uint64_t share,
                     struct err *err)
{
    struct meta_hollow *list = NULL;
    size_t count = 0;
    int unread = 0;
    int rc =
        meta_hollow_list(meta_partition(b->work.store->meta, partition), share,
                         PAGE + b->unreadable.count, &list, &count, err);

    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "bundles", "%s", err->text);
    }
    count = rc == 0 ? choose(b, list, count) : 0;
    if (count > 0) {
        b->more = b->more || count == PAGE;
        rc = empty_listed(b, partition, list, count, &unread, err);
    }
    free(list);
    return rc;
}

/* Empties the next few old chunks. Those that fail are left to the next sweep,
 * and a page that cannot be listed is tried again. */
static void sweep_on(struct bundles *b)
{
    struct sweep *s = &b->sweep;
    struct meta *meta = b->work.store->meta;
    uint64_t now_ms = timekeeper_now_ms(b->work.store);
    struct meta_hollow *list = NULL;
    struct err err = {{0}};
    size_t count = 0;
    bool full = b->work.full;
    int failed = 0;
    int rc =
        meta_hollow_older(meta_partition(meta, s->partition), s->after_hi,
                          now_ms > SWEEP_AGE_MS ? now_ms - SWEEP_AGE_MS : 0,
                          SWEEP_PAGE, &list, &count, &err);

    if (rc != 0) {
        log_errf(LOG_WARN, "bundles", "%s", err.text);
        s->at_ms = job_clock_ms() + FAILED_WAIT_MS;
        return;
    }
    if (count > 0) {
        b->work.full =
            false; /* it frees too little to use the drives' reserve */
        rc = empty_listed(b, s->partition, list, count, &failed, &err);
        b->work.full = full;
    }
    if (rc == 0 && count == SWEEP_PAGE) {
        s->after_hi = list[count - 1].hi;
    } else if (s->partition + 1 < meta_partitions(meta)) {
        *s = (struct sweep){.partition = s->partition + 1};
    } else {
        *s = (struct sweep){.at_ms = job_clock_ms() + SWEEP_EVERY_MS};
    }
    free(list);
}

static uint64_t bundles_round(void *state)
{
    struct bundles *b = state;
    uint64_t now_ms = job_clock_ms();
    uint64_t share = job_is_due(b->work.job, b->recoded_at_ms)
                         ? META_HOLLOW_RECODED
                         : BUNDLE_HOLLOW;
    struct err err = {{0}};
    int rc = 0;

    if (clock_mono_ms() < b->work.rest_until_ms) {
        return ROUND_MS;
    }
    b->work.advanced = b->more = false;
    for (unsigned i = 0; i < meta_partitions(b->work.store->meta); i++) {
        int one = job_goes_on(b->work.job) ? empty_all(b, i, share, &err) : 0;
        rc = one != 0 ? one : rc;
    }
    if (share == META_HOLLOW_RECODED && rc == 0 && !b->more) {
        b->recoded_at_ms = now_ms + RECODED_EVERY_MS;
    }
    if (rc != ERR_FULL && job_is_due(b->work.job, b->sweep.at_ms) &&
        job_goes_on(b->work.job)) {
        sweep_on(b);
    }
    if (rc == ERR_FULL) {
        b->failures = 0; /* the next one may use the reserve, if it has to */
    } else if (rc != 0 && !b->work.advanced) {
        b->work.rest_until_ms =
            clock_mono_ms() +
            backoff_ms(b->failures++, FAILED_WAIT_MS, FAILED_WAIT_MAX_MS);
    } else {
        b->failures = 0;
    }
    return ROUND_MS;
}

static void *bundles_open(void *arg, struct job *job)
{
    struct bundles *b = mem_alloc(sizeof *b);

    bundle_work_begin(&b->work, arg, job);
    b->unreadable.first_ms = FAILED_WAIT_MS;
    b->unreadable.most_ms = FAILED_WAIT_MAX_MS;
    b->work.unreadable = &b->unreadable;
    return b;
}

static void bundles_close(void *state)
{
    struct bundles *b = state;

    set_aside_free(&b->unreadable);
    free(b);
}

const struct job_kind bundles_job = {
    JOB_NAME("bundles"),
    .purpose = "rewrites shared chunks that hold deleted or erased data",
    .place = JOB_LEADER,
    .may_run = jobs_may_delete,
    .open = bundles_open,
    .round = bundles_round,
    .close = bundles_close,
};
