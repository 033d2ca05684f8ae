#include "store/expiry/lifecycle.h"

#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "meta/tables/objects/meta_cursor.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_lifecycle.h"
#include "store/documents/s3_replication.h"
#include "store/erase/eraser.h"
#include "store/expiry/lifecycle_walk.h"
#include "store/jobs/jobs.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/tiering/storage_class.h"
#include "store/store.h"

#define AGAIN_MS 60000 /* until the next round, when some of one failed */
/* While a bucket waits for another store, the next round follows after this
 * time, or after so many times as long as the last one took. */
#define WAIT_MS 2000
#define WAIT_TIMES 5

struct lifecycle {
    struct store *store;
    struct job *job;
    pthread_mutex_t mutex;  /* guards changes of job */
    bool failed;            /* some of the round; the thread's */
    uint64_t began_ms;      /* of the round; the thread's */
    struct classes classes; /* as the round began; the thread's */
    atomic_bool moves;
    struct metric *looked, *expired, *aborted;
};

struct lifecycle *lifecycle_new(struct store *store)
{
    struct lifecycle *l = mem_alloc(sizeof *l);

    l->store = store;
    CHECK(pthread_mutex_init(&l->mutex, NULL) == 0);
    l->looked = metric_counter("godwit_lifecycle_looked_total", NULL,
                               "Versions checked against expiry rules.");
    l->expired = metric_counter(
        "godwit_lifecycle_due_total", NULL,
        "Object versions that lifecycle rules selected for deletion.");
    l->aborted = metric_counter("godwit_lifecycle_uploads_total", NULL,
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
    return atomic_exchange(&l->moves, false);
}

/* ---- the round ---- */

/* A walk of one bucket: it also ends when the rules are others, or another
 * server leads. */
struct walking {
    struct lifecycle *lifecycle;
    const struct meta_bucket *bucket;
    enum { WALK_UNASKED, WALK_EXPIRES, WALK_WAITS } gate;
};

static bool walk_may_expire(void *arg)
{
    struct walking *w = arg;
    struct lifecycle *l = w->lifecycle;

    if (w->gate == WALK_UNASKED) {
        w->gate = store_may_expire(l->store, l->job, w->bucket, l->began_ms)
                      ? WALK_EXPIRES
                      : WALK_WAITS;
    }
    return w->gate == WALK_EXPIRES;
}

static bool walk_stops(void *arg)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY,
                                                  META_CONFIG_REPLICATION};
    const struct walking *w = arg;
    struct store *store = w->lifecycle->store;

    return !job_goes_on(w->lifecycle->job) || !store_leads(store) ||
           !bucket_still_has(store, w->bucket, kinds, 3) ||
           !store_may_delete(store, NULL);
}

static void walk_begins(void *arg, uint64_t total)
{
    const struct walking *w = arg;

    job_begin(w->lifecycle->job, total, "applying new expiry rules to %s",
              w->bucket->name);
}

static void walk_did(void *arg)
{
    const struct walking *w = arg;

    job_did(w->lifecycle->job, 1);
}

static void walk_bucket(struct lifecycle *l, const struct meta_bucket *bucket)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_LIFECYCLE];
    const struct meta_config *link = &bucket->config[META_CONFIG_REPLICATION];
    struct store_policy *policy = policy_of_bucket(bucket);
    struct s3_replication links;
    struct walking walking = {l, bucket, WALK_UNASKED};
    struct s3_lifecycle rules = {0};
    struct lifecycle_walk w = {.store = l->store,
                               .bucket = bucket,
                               .rules = &rules,
                               .policy = policy,
                               .classes = &l->classes,
                               .now_ms = meta_clock_ms(l->store->meta),
                               .looked = l->looked,
                               .expired = l->expired,
                               .aborted = l->aborted,
                               .stopping = walk_stops,
                               .may_expire = walk_may_expire,
                               .begins = walk_begins,
                               .did = walk_did,
                               .arg = &walking};
    struct err err = {{0}};
    int rc;

    if (c->value != NULL) {
        s3_lifecycle_read(c->value, c->len, &rules, NULL);
    }
    if (s3_replication_read(link->value, link->len, &links)) {
        w.links = &links;
    }
    rc = lifecycle_walk(&w, &err);
    if (w.moves) {
        atomic_store(&l->moves, true);
    }
    if (rc == 0 && w.erases) {
        rc = eraser_ask_ended(l->store, bucket->name, &err);
    }
    /* PRECONDITION: another server leads by now, and goes by the rules. */
    if (rc != 0 && rc != ERR_BUSY && rc != ERR_NO_BUCKET &&
        rc != ERR_PRECONDITION && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "lifecycle", "%s: %s", bucket->name, err.text);
        l->failed = true;
    }
    s3_lifecycle_free(&rules);
    s3_replication_free(&links);
    store_policy_free(policy);
}

static int see_bucket(void *arg, const char *name, struct err *err)
{
    struct lifecycle *l = arg;
    struct meta_bucket bucket = {0};

    if (job_goes_on(l->job) &&
        meta_bucket_get(l->store->meta, name, &bucket, err) == 0) {
        walk_bucket(l, &bucket);
        meta_bucket_free(&bucket);
    }
    return job_goes_on(l->job) ? 0 : ERR_CLOSED;
}

static uint64_t lifecycle_round(void *state)
{
    struct lifecycle *l = state;
    uint64_t interval = l->store->options->lifecycle_interval_ms;

    l->began_ms = clock_mono_ms();
    l->failed = classes_read(l->store, false, &l->classes, NULL) != 0;
    if (!l->failed && store_leads(l->store) &&
        store_may_delete(l->store, NULL)) {
        meta_each_bucket(l->store->meta, see_bucket, l, NULL);
    }
    classes_free(&l->classes);
    if (store_report_expiry(l->store, l->began_ms)) {
        uint64_t spent_ms = clock_mono_ms() - l->began_ms;
        uint64_t rest_ms =
            smaller_u64(WAIT_MS + WAIT_TIMES * spent_ms, AGAIN_MS);
        return smaller_u64(interval, rest_ms);
    }
    return l->failed && interval > AGAIN_MS ? AGAIN_MS : interval;
}

static void set_job(struct lifecycle *l, struct job *job)
{
    pthread_mutex_lock(&l->mutex);
    l->job = job;
    pthread_mutex_unlock(&l->mutex);
}

static void *lifecycle_open(void *arg, struct job *job)
{
    const struct store *store = arg;

    set_job(store->lifecycle, job);
    return store->lifecycle;
}

/* It can be woken for as long as there are requests. */
static void lifecycle_close(void *state)
{
    set_job(state, NULL);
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
