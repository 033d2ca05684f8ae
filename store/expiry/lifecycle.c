#include "store/expiry/lifecycle.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "meta/meta.h"
#include "store/erase/eraser.h"
#include "store/expiry/lifecycle_walk.h"
#include "store/jobs/jobs.h"
#include "store/jobs/walker.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"

#define AGAIN_MS 60000 /* the rest of a walk that has failed */
/* While a bucket waits for another store, the next round follows after this
 * time, or after so many times as long as the last one took. */
#define WAIT_MS 2000
#define WAIT_TIMES 5

struct lifecycle {
    struct store *store;
    struct job *job;
    pthread_mutex_t mutex;  /* guards changes of job */
    struct walker *walker;  /* the thread's */
    uint64_t began_ms;      /* of the round; the thread's */
    struct classes classes; /* as the walks were found; the thread's */
    struct lifecycle_walks walks;
};

struct lifecycle *lifecycle_new(struct store *store)
{
    struct lifecycle *l = mem_alloc(sizeof *l);

    l->store = store;
    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0);
    l->walks.looked = metric_counter("godwit_lifecycle_looked_total", NULL,
                                     "Versions checked against expiry rules.");
    l->walks.expired = metric_counter(
        "godwit_lifecycle_due_total", NULL,
        "Object versions that lifecycle rules selected for deletion.");
    l->walks.aborted = metric_counter("godwit_lifecycle_uploads_total", NULL,
                                      "Unfinished uploads aborted by rules.");
    return l;
}

void lifecycle_free(struct lifecycle *l)
{
    if (l == NULL) {
        return;
    }
    pthread_mutex_destroy(&l->mutex);
    free(l);
}

void lifecycle_wake(struct lifecycle *l)
{
    pthread_mutex_lock(&l->mutex);
    job_wake(l->job);
    pthread_mutex_unlock(&l->mutex);
}

bool lifecycle_take_moves(struct lifecycle *l)
{
    return atomic_exchange(&l->walks.moves, false);
}

/* ---- the round ---- */

static bool may_walk(void *walks)
{
    struct store *store = ((struct lifecycle_walks *)walks)->store;

    return store_leads(store) && store_may_delete(store, NULL);
}

/* A step also ends when the rules are others. */
static bool walk_stops(void *arg, const struct meta_bucket *bucket)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY,
                                                  META_CONFIG_REPLICATION};
    struct lifecycle *l = arg;

    return !job_goes_on(l->job) || !may_walk(&l->walks) ||
           !bucket_still_has(l->store, bucket, kinds, 3);
}

static bool walk_may_expire(void *arg, const struct meta_bucket *bucket)
{
    struct lifecycle *l = arg;

    return store_may_expire(l->store, l->job, bucket, l->began_ms);
}

static int erase_ended(void *arg, const char *bucket, struct err *err)
{
    const struct lifecycle *l = arg;

    return eraser_ask_ended(l->store, bucket, err);
}

/* After a failure the classes of before stay, because a walk by no classes
 * would remove the buckets' indexes. */
static int find_walks(void *walks, struct walker *walker, struct err *err)
{
    struct lifecycle *l = ((struct lifecycle_walks *)walks)->arg;
    struct classes now = {0};
    int rc = classes_read(l->store, false, &now, err);

    if (rc != 0) {
        classes_free(&now);
        return rc;
    }
    classes_free(&l->classes);
    l->classes = now;
    l->walks.round++;
    return walker_each_bucket(walker, lifecycle_walks_add, err);
}

static uint64_t lifecycle_round(void *state)
{
    struct lifecycle *l = state;
    uint64_t rest_ms;

    l->began_ms = clock_mono_ms();
    rest_ms = walker_round(l->walker, l->store->options->lifecycle_interval_ms);
    if (store_report_expiry(l->store, l->began_ms)) {
        uint64_t spent_ms = clock_mono_ms() - l->began_ms;
        rest_ms = smaller_u64(
            rest_ms, smaller_u64(WAIT_MS + WAIT_TIMES * spent_ms, AGAIN_MS));
    }
    return rest_ms;
}

static void set_job(struct lifecycle *l, struct job *job)
{
    pthread_mutex_lock(&l->mutex);
    l->job = job;
    pthread_mutex_unlock(&l->mutex);
}

static void *lifecycle_open(void *arg, struct job *job)
{
    struct store *store = arg;
    struct lifecycle *l = store->lifecycle;
    uint64_t again_ms =
        smaller_u64(store->options->lifecycle_interval_ms, AGAIN_MS);

    l->walks.store = store;
    l->walks.classes = &l->classes;
    l->walks.stopping = walk_stops;
    l->walks.may_expire = walk_may_expire;
    l->walks.erase_ended = erase_ended;
    l->walks.arg = l;
    l->walker = walker_new(&(struct walker_options){.store = store,
                                                    .job = job,
                                                    .arg = &l->walks,
                                                    .find = find_walks,
                                                    .may_walk = may_walk,
                                                    .retry_first_ms = again_ms,
                                                    .retry_most_ms = again_ms});
    set_job(l, job);
    return l;
}

/* It can be woken for as long as there are requests. */
static void lifecycle_close(void *state)
{
    struct lifecycle *l = state;

    set_job(l, NULL);
    walker_free(l->walker);
    classes_free(&l->classes);
}

const struct job_kind lifecycle_job = {
    JOB_NAME("lifecycle"),
    .purpose =
        "removes objects that have expired under a lifecycle rule or a policy",
    .place = JOB_EVERY_SERVER, /* only the leader finds work */
    .open = lifecycle_open,
    .round = lifecycle_round,
    .close = lifecycle_close,
};
