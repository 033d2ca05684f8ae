/* The job that moves versions between storage classes, and restores them.
 *
 * The lifecycle job records when each key needs a move (lifecycle_walk.h), and
 * this job reads the keys whose time has come. It is a job of its own so that a
 * slow remote delays no expiry. A version that fails stays due, and is tried
 * again after a pause that grows; nothing is kept only in memory but that
 * pause.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "base/threads/latch.h"
#include "base/threads/workers.h"
#include "crypto/digest.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/documents/bucket_policy.h"
#include "store/expiry/lifecycle.h"
#include "store/expiry/version_end.h"
#include "store/jobs/jobs.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/tiering/away.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/class_move.h"
#include "store/open/labels.h"
#include "store/remotes/classes/class_tidy.h"
#include "store/store.h"

#define MOVERS 4 /* transfers at once; they hide the remote's latency */
#define ROUND_MS 1000
#define TICK_MS 60000 /* between looks for new work, and the first pause */
#define PAUSE_TICKS_MAX 60
#define PAUSES 4096 /* more failures than these are tried again sooner */
/* After this many failures in a row a class is left alone for the pass. */
#define FAILS_MAX 8

struct pause {
    uint64_t version; /* a digest of its name */
    uint64_t until_ms;
    unsigned fails;
};

/* How a class fared in this pass. */
struct outcome {
    unsigned fails;  /* in a row */
    bool unfinished; /* some of its versions failed or were left out */
    struct err trouble;
};

struct transition {
    struct store *store;
    struct job *job;
    uint64_t digest;        /* of the classes that the last round read */
    bool reserved;          /* the reserved drives match those classes */
    uint64_t reserve_at_ms; /* after a failure: when to try again */
    uint64_t tick_at_ms;
    struct metric *moved, *failed;

    /* Of the pass: */
    struct classes classes;
    struct workers *movers;
    struct latch done;
    uint64_t started; /* moves; @done counts those that have ended */

    pthread_mutex_t mutex; /* guards all below */
    uint64_t free_us;      /* when the rate allows the next bytes */
    struct outcome outcomes[META_CLASSES_MAX];
    struct pause pauses[PAUSES];
};

struct task {
    struct work work;
    struct transition *t;
    char bucket[META_BUCKET_MAX + 1];
    char *key;
    uint64_t version, modified_ms, digest;
    struct class_marks marks; /* that the plan was made for */
    struct class_plan plan;
    struct outcome
        *outcome; /* of the class that it leaves or enters, or NULL */
};

static uint64_t tick_ms(const struct transition *t)
{
    uint64_t interval = t->store->options->lifecycle_interval_ms;

    return interval < TICK_MS ? interval : TICK_MS;
}

/* ---- one version, on a mover ---- */

/* All movers together keep to --recode-rate. */
static bool on_moved(void *arg, uint64_t bytes)
{
    struct transition *t = arg;
    uint64_t now_us = clock_mono_us(), wait_us;

    if (!store_leads(t->store)) {
        return false; /* the new leader will abandon this upload */
    }
    if (bytes == 0) {
        return job_goes_on(t->job);
    }
    pthread_mutex_lock(&t->mutex);
    wait_us = t->free_us > now_us ? t->free_us - now_us : 0;
    t->free_us = now_us + wait_us +
                 bytes * 1000000 / (t->store->options->recode_rate_mib << 20);
    pthread_mutex_unlock(&t->mutex);
    job_did(t->job, bytes);
    return wait_us >= 1000 ? job_rest(t->job, wait_us / 1000)
                           : job_goes_on(t->job);
}

static bool is_as_planned(const struct task *k, const struct meta_object *o)
{
    struct class_marks is;

    class_marks_read(o->attrs, o->attrs_len, &is);
    return !o->is_marker && o->modified_ms == k->modified_ms &&
           strcmp(is.shown, k->marks.shown) == 0 &&
           strcmp(is.placed, k->marks.placed) == 0 &&
           is.restore_days == k->marks.restore_days &&
           is.restored_ms == k->marks.restored_ms;
}

/* Keeps the version here if the remote would let its only copy expire. */
static int check_destination(const struct task *k, struct err *err)
{
    const struct storage_class *to = k->plan.to;

    return k->plan.action == CLASS_MOVE && to != NULL && class_is_remote(to) &&
                   away_check_rules(k->t->store, to, TICK_MS, err) != 0
               ? ERR_DENIED
               : 0;
}

static int carry_out(const struct task *k, struct err *err)
{
    const struct away_pace pace = {on_moved, k->t};
    struct meta_object o = {0};
    const struct class_move move = {.store = k->t->store,
                                    .classes = &k->t->classes,
                                    .bucket = k->bucket,
                                    .key = k->key,
                                    .object = &o,
                                    .plan = &k->plan,
                                    .pace = &pace};
    int rc = meta_version_get(move.store->meta, k->bucket, k->key, k->version,
                              true, &o, err);

    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION || rc == ERR_NO_BUCKET ||
        (rc == 0 && !is_as_planned(k, &o))) {
        rc = ERR_PRECONDITION;
    } else if (rc == 0) {
        rc = check_destination(k, err);
        rc = rc == 0 ? class_move(&move, err) : rc;
    }
    meta_object_free(&o);
    return rc;
}

static void note_result(const struct task *k, int rc, const struct err *err)
{
    struct transition *t = k->t;
    struct pause *p = &t->pauses[k->digest % PAUSES];
    bool failed = rc != 0 && rc != ERR_PRECONDITION && rc != ERR_LOCKED;

    metric_add(t->moved, rc == 0);
    metric_add(t->failed, failed);
    if (failed) {
        log_errf(LOG_WARN, "could not move an object to its storage class",
                 "%s: %s", k->bucket, err->text);
    }
    pthread_mutex_lock(&t->mutex);
    if (rc != 0) {
        p->fails = p->version == k->digest ? p->fails + 1 : 0;
        p->version = k->digest;
        p->until_ms =
            job_clock_ms() +
            rng_pause_ms(p->fails, tick_ms(t), tick_ms(t) * PAUSE_TICKS_MAX);
    }
    if (k->outcome != NULL && failed) {
        k->outcome->fails++;
        k->outcome->unfinished = true;
        k->outcome->trouble = *err;
    } else if (k->outcome != NULL) {
        k->outcome->fails = 0;
    }
    pthread_mutex_unlock(&t->mutex);
}

static void move_in_worker(struct work *w)
{
    struct task *k = LIST_OF(w, struct task, work);
    struct transition *t = k->t;
    struct err err = {{0}};
    int rc = carry_out(k, &err);

    if (job_goes_on(t->job) && store_leads(t->store)) {
        note_result(k, rc, &err);
    }
    free(k->key);
    free(k);
    latch_signal(&t->done);
}

/* ---- one bucket ---- */

struct walking {
    struct transition *t;
    struct meta_bucket bucket;
    struct s3_lifecycle rules;
    struct policy_walk walk;
};

static bool stops(void *arg)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY};
    const struct walking *w = arg;
    struct store *store = w->t->store;
    struct classes now = {0};
    bool same = classes_read(store, true, &now, NULL) == 0 &&
                classes_digest(&now) == w->t->digest;

    classes_free(&now);
    return !same || !job_goes_on(w->t->job) || !store_leads(store) ||
           !bucket_still_has(store, &w->bucket, kinds, 2);
}

/* Returns false if the version is paused, or its class has failed too often. */
static bool may_start(const struct task *k)
{
    struct transition *t = k->t;
    const struct pause *p = &t->pauses[k->digest % PAUSES];
    bool may;

    pthread_mutex_lock(&t->mutex);
    may = (p->version != k->digest || job_is_due(t->job, p->until_ms)) &&
          (k->outcome == NULL || k->outcome->fails < FAILS_MAX);
    if (!may && k->outcome != NULL) {
        k->outcome->unfinished = true;
    }
    pthread_mutex_unlock(&t->mutex);
    return may;
}

/* Waits until at most @running moves are under way. */
static void wait_for_movers(struct transition *t, uint64_t running)
{
    while (t->started > running &&
           !latch_wait(&t->done, t->started - running, ROUND_MS)) {
    }
}

static struct task *task_new(const struct walking *w,
                             const struct meta_list_entry *e,
                             const struct class_plan *plan)
{
    struct transition *t = w->t;
    struct task *k = mem_alloc(sizeof *k);
    const struct storage_class *c = plan->to;

    *k = (struct task){.work.fn = move_in_worker,
                       .t = t,
                       .key = mem_strdup(e->name),
                       .version = e->version,
                       .modified_ms = e->modified_ms,
                       .plan = *plan};
    memcpy(k->bucket, w->bucket.name, sizeof k->bucket);
    k->digest = crc64nvme(e->order, k->key, strlen(k->key)) ^ plan->action;
    class_marks_read(e->attrs, e->attrs_len, &k->marks);
    c = c != NULL ? c : classes_find(&t->classes, k->marks.shown);
    k->outcome = c != NULL ? &t->outcomes[c - t->classes.items] : NULL;
    return k;
}

/* Sets *@goes if the lifecycle job is about to remove the version. */
static int is_expired(const struct walking *w, const struct policy_seen *seen,
                      bool *goes, struct err *err)
{
    bool versioned = w->bucket.config[META_CONFIG_VERSIONING].len > 0;
    struct policy_seen locked = *seen;
    struct version_end end = {.rule = NULL};
    int rc = policy_see_lock(&w->walk, seen, &locked.verdict, err);

    if (rc == 0) {
        rc = version_end(w->t->store, w->bucket.name, &w->rules, versioned,
                         &locked, &end, err);
    }
    *goes = rc == 0 && (end.by_policy_ms <= w->walk.now_ms ||
                        end.by_rule_ms <= w->walk.now_ms);
    return rc;
}

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct walking *w = arg;
    struct transition *t = w->t;
    struct class_plan plan;
    struct task *k;
    bool goes = false;
    int rc = version_plan(&w->walk, &w->bucket, &w->rules, &t->classes, seen,
                          &plan, err);

    if (rc != 0 || plan.action == CLASS_STAY ||
        (plan.action == CLASS_MOVE && plan.to != NULL &&
         class_is_remote(plan.to) && !store_may_send(t->store, NULL))) {
        return rc;
    }
    k = task_new(w, seen->entry, &plan);
    wait_for_movers(t, MOVERS - 1);
    if (may_start(k)) {
        rc = stops(w) ? ERR_BUSY : is_expired(w, seen, &goes, err);
        if (rc == 0 && !goes) {
            t->started++;
            CHECK(workers_run(t->movers, &k->work));
            return 0;
        }
    }
    free(k->key);
    free(k);
    return rc;
}

static int walk_bucket(void *arg, const char *name, struct err *err)
{
    struct walking w = {.t = arg};
    struct meta *m = w.t->store->meta;
    const struct meta_config *c = &w.bucket.config[META_CONFIG_LIFECYCLE];
    struct store_policy *policy;
    int rc = meta_bucket_get(m, name, &w.bucket, err);

    if (rc != 0) {
        return rc;
    }
    policy = policy_of_bucket(&w.bucket);
    if (c->value != NULL) {
        s3_lifecycle_read(c->value, c->len, &w.rules, NULL);
    }
    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        uint64_t now_ms = meta_clock_ms(meta_partition(m, i));
        w.walk = (struct policy_walk){.store = w.t->store,
                                      .bucket = name,
                                      .policy = policy,
                                      .now_ms = now_ms,
                                      .part = meta_partition(m, i),
                                      .due = true,
                                      .by = META_DUE_BY_TIME,
                                      .until = now_ms,
                                      .stopping = stops,
                                      .see = see,
                                      .arg = &w};
        rc = policy_walk(&w.walk, err);
    }
    s3_lifecycle_free(&w.rules);
    store_policy_free(policy);
    meta_bucket_free(&w.bucket);
    /* New rules of one bucket do not hold up the others. */
    return rc == ERR_BUSY && job_goes_on(w.t->job) ? 0 : rc;
}

/* ---- the round ---- */

static void pass(struct transition *t)
{
    struct err err = {{0}};
    int rc;

    memset(t->outcomes, 0, sizeof t->outcomes);
    job_begin(t->job, 0, "moving objects between storage classes");
    t->movers = workers_new("transition", MOVERS, MOVERS);
    rc = meta_each_bucket(t->store->meta, walk_bucket, t, &err);
    wait_for_movers(t, 0);
    workers_free(t->movers);
    if (rc != 0 && rc != ERR_BUSY && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "transition", "%s", err.text);
    }
    for (size_t i = 0; i < t->classes.count && rc == 0; i++) {
        const struct outcome *o = &t->outcomes[i];
        if (!o->unfinished || o->trouble.text[0] != '\0') {
            class_note_trouble(t->store, &t->classes.items[i], o->trouble.text);
        }
    }
}

static bool has_trouble(const struct classes *all)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].trouble[0] != '\0') {
            return true;
        }
    }
    return false;
}

/* The request that adds or removes a class also changes the reserved drives,
 * but its server may stop between the two steps. */
static void reserve_drives(struct transition *t, bool changed)
{
    struct err err = {{0}};

    if (changed || (!t->reserved && job_is_due(t->job, t->reserve_at_ms))) {
        t->reserved = labels_follow_classes(t->store, &err) == 0;
        t->reserve_at_ms = job_clock_ms() + tick_ms(t);
        if (!t->reserved && job_goes_on(t->job)) {
            log_errf(LOG_WARN, "could not reserve drives for storage classes",
                     "%s", err.text);
        }
    }
}

static uint64_t transition_round(void *state)
{
    struct transition *t = state;
    uint64_t now_ms = job_clock_ms(), before = t->digest;

    if (classes_read(t->store, true, &t->classes, NULL) == 0) {
        t->digest = classes_digest(&t->classes);
        reserve_drives(t, t->digest != before);
    }
    if (t->classes.count > 0) {
        bool ticks = job_is_due(t->job, t->tick_at_ms) || t->digest != before;
        bool moves = lifecycle_take_moves(t->store->lifecycle);
        if (ticks) {
            t->tick_at_ms = now_ms + tick_ms(t);
            lifecycle_wake(t->store->lifecycle);
        }
        /* The versions that failed may be gone; a pass finds that out. */
        if (moves || (ticks && has_trouble(&t->classes))) {
            pass(t);
        }
        if (ticks || moves) {
            class_tidy(t->store, t->job, &t->classes);
        }
    }
    classes_free(&t->classes);
    return tick_ms(t) < ROUND_MS ? tick_ms(t) : ROUND_MS;
}

static void transition_begin(void *state)
{
    struct transition *t = state;

    t->moved =
        metric_counter("godwit_transitions_total", NULL,
                       "Versions moved to a storage class, or restored.");
    t->failed = metric_counter("godwit_transition_failures_total", NULL,
                               "Failed attempts to move or restore a version.");
    latch_init(&t->done);
    CHECK(pthread_mutex_init(&t->mutex, NULL) == 0);
}

static void transition_close(void *state)
{
    struct transition *t = state;

    latch_close(&t->done);
    pthread_mutex_destroy(&t->mutex);
}

const struct job_kind transition_job = {
    JOB_NAME("transition"),
    .purpose = "moves objects to their storage classes, and restores them",
    .place = JOB_LEADER,
    .may_run = jobs_may_delete,
    JOB_STATE(struct transition),
    .begin = transition_begin,
    .round = transition_round,
    .close = transition_close,
};
