/* The job that moves versions between storage classes, and restores them.
 *
 * The lifecycle job records when each key needs a move (lifecycle_walk.h), and
 * this job walks through the keys whose time has come (store/jobs/walker.h). It
 * is a job of its own so that a slow remote delays no expiry.
 *
 * A version that fails stays due, and is set aside for a pause that grows. Many
 * failures in a row do not show whether the versions or their class are to
 * blame. So the job then asks the remote, and leaves the class alone for the
 * rest of the pass only if that fails, too.
 */
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/metrics.h"
#include "base/number.h"
#include "base/threads/latch.h"
#include "base/threads/workers.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/expiry/lifecycle.h"
#include "store/expiry/version_end.h"
#include "store/jobs/jobs.h"
#include "store/jobs/policy_walk.h"
#include "store/jobs/set_aside.h"
#include "store/jobs/walker.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/link_status.h"
#include "store/objects/tiering/away.h"
#include "store/objects/tiering/away_put.h"
#include "store/objects/tiering/class_move.h"
#include "store/open/labels.h"
#include "store/remotes/classes/away_sweep.h"
#include "store/remotes/classes/class_tidy.h"
#include "store/store.h"

#define MOVERS 4 /* transfers at once; they hide the remote's latency */
#define ROUND_MS 1000
#define TICK_MS 60000 /* between looks for new work, and the first pause */
#define PAUSE_TICKS_MAX 60
#define STEP_VERSIONS 64 /* then the next bucket has its turn */
/* After this many failures in a row, the remote is asked, and further failures
 * are not logged one by one. */
#define FAILS_MAX 8

/* What a class's remote was found to do when it was last asked. */
enum remote_state {
    REMOTE_WORKS,
    REMOTE_TAKES_NOTHING, /* but what it has may still be fetched */
    REMOTE_IS_DOWN,
};

/* How a class has fared in this pass. */
struct outcome {
    unsigned fails; /* in a row */
    unsigned asked; /* the value of @fails when the remote last answered */
    enum remote_state remote;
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
    struct walker *walker;
    /* A pass walks all buckets, and may take many rounds. */
    bool wants_pass, is_passing;
    bool has_overlooked; /* the pass could not look at some bucket */

    /* Of the round: */
    struct classes classes;
    struct workers *movers;
    struct latch done;
    uint64_t started; /* moves; @done counts those that have ended */

    pthread_mutex_t mutex; /* guards all below */
    uint64_t free_us;      /* when the rate allows the next bytes */
    struct outcome outcomes[META_CLASSES_MAX];
    struct set_aside aside;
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
static int check_destination(struct store *store,
                             const struct storage_class *to, struct err *err)
{
    return to != NULL && class_is_remote(to) &&
                   away_check_rules(store, to, TICK_MS, err) != 0
               ? ERR_DENIED
               : 0;
}

static const struct storage_class *destination_of(const struct task *k)
{
    return k->plan.action == CLASS_MOVE ? k->plan.to : NULL;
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
    int rc = meta_version_get_whole(move.store->meta, k->bucket, k->key,
                                    k->version, true, &o, err);

    if (rc == ERR_NO_KEY || rc == ERR_NO_VERSION || rc == ERR_NO_BUCKET ||
        (rc == 0 && !is_as_planned(k, &o))) {
        rc = ERR_PRECONDITION;
    } else if (rc == 0) {
        rc = check_destination(move.store, destination_of(k), err);
        rc = rc == 0 ? class_move(&move, err) : rc;
    }
    meta_object_free(&o);
    return rc;
}

static void note_result(const struct task *k, int rc, const struct err *err)
{
    struct transition *t = k->t;
    struct outcome *o = k->outcome;
    bool failed = rc != 0 && rc != ERR_PRECONDITION && rc != ERR_LOCKED;
    bool is_news;

    metric_add(t->moved, rc == 0);
    metric_add(t->failed, failed);
    pthread_mutex_lock(&t->mutex);
    is_news = failed && (o == NULL || o->fails < FAILS_MAX);
    if (rc != 0) {
        set_aside_add(&t->aside, k->digest, job_clock_ms());
    }
    if (o != NULL && failed) {
        o->fails++;
        o->unfinished = true;
        o->trouble = *err;
    } else if (o != NULL) {
        o->fails = o->asked = 0;
    }
    pthread_mutex_unlock(&t->mutex);
    if (is_news) {
        log_errf(LOG_WARN, "could not move an object to its storage class",
                 "%s: %s", k->bucket, err->text);
    }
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

/* ---- one step ---- */

struct walking {
    struct transition *t;
    struct walk_step *step;
    const struct meta_bucket *bucket;
    struct s3_lifecycle rules;
    struct policy_walk walk;
    bool has_stopped;
};

static bool has_same_classes(const struct transition *t)
{
    struct classes now = {0};
    bool same = classes_read(t->store, true, &now, NULL) == 0 &&
                classes_digest(&now) == t->digest;

    classes_free(&now);
    return same;
}

static bool stops(void *arg)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY};
    const struct walking *w = arg;
    struct store *store = w->t->store;

    return !has_same_classes(w->t) || !job_goes_on(w->t->job) ||
           !store_leads(store) || !bucket_still_has(store, w->bucket, kinds, 2);
}

static enum remote_state ask_remote(const struct task *k)
{
    const struct transition *t = k->t;
    const struct storage_class *c = &t->classes.items[k->outcome - t->outcomes];
    struct err err = {{0}};

    if (!class_is_remote(c)) {
        return REMOTE_WORKS;
    }
    if (away_try_listing(t->store, c, &err) != 0) {
        return REMOTE_IS_DOWN;
    }
    return check_destination(t->store, c, &err) == 0 ? REMOTE_WORKS
                                                     : REMOTE_TAKES_NOTHING;
}

static bool remote_allows(enum remote_state state, const struct task *k)
{
    return state == REMOTE_WORKS ||
           (state == REMOTE_TAKES_NOTHING && destination_of(k) == NULL);
}

/* Returns false if the version is set aside, or its remote is of no use. */
static bool may_start(const struct task *k)
{
    struct transition *t = k->t;
    struct outcome *o = k->outcome;
    bool may, asks = false;

    pthread_mutex_lock(&t->mutex);
    may = job_is_requested(t->job) ||
          !set_aside_rests(&t->aside, k->digest, job_clock_ms());
    if (o != NULL) {
        may = may && remote_allows(o->remote, k);
        asks = may && o->fails >= o->asked + FAILS_MAX;
        o->asked = asks ? o->fails : o->asked;
        o->unfinished = o->unfinished || !may;
    }
    pthread_mutex_unlock(&t->mutex);
    if (asks) {
        o->remote = ask_remote(k); /* No mover uses that field. */
        return remote_allows(o->remote, k);
    }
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
    memcpy(k->bucket, w->bucket->name, sizeof k->bucket);
    k->digest = crc64nvme(e->order, k->key, strlen(k->key)) ^ plan->action;
    class_marks_read(e->attrs, e->attrs_len, &k->marks);
    c = c != NULL ? c : classes_find(&t->classes, k->marks.shown);
    k->outcome = c != NULL ? &t->outcomes[c - t->classes.items] : NULL;
    return k;
}

static int is_unreplicated(const struct walking *w,
                           const struct meta_list_entry *e, bool *is,
                           struct err *err)
{
    const struct meta_config *c = &w->bucket->config[META_CONFIG_REPLICATION];
    struct s3_replication rules = {.count = 0};
    int rc = 0;

    *is = false;
    if (s3_replication_read(c->value, c->len, &rules)) {
        rc = link_needs(w->t->store, &rules, w->bucket->name, e, is, err);
    }
    s3_replication_free(&rules);
    return rc;
}

/* Sets *@goes if the lifecycle job is about to remove the version. That job
 * leaves a version for as long as a link needs it. */
static int is_expired(const struct walking *w, const struct policy_seen *seen,
                      bool *goes, struct err *err)
{
    bool versioned = w->bucket->config[META_CONFIG_VERSIONING].len > 0;
    struct policy_seen locked = *seen;
    struct version_end end = {.rule = NULL};
    bool stays = false;
    int rc = policy_see_lock(&w->walk, seen, &locked.verdict, err);

    if (rc == 0) {
        rc = version_end(w->t->store, w->bucket->name, &w->rules, versioned,
                         &locked, &end, err);
    }
    *goes = false;
    if (rc != 0 ||
        smaller_u64(end.by_policy_ms, end.by_rule_ms) > w->walk.now_ms) {
        return rc;
    }
    rc = is_unreplicated(w, seen->entry, &stays, err);
    *goes = !stays;
    return rc;
}

static int start_move(struct walking *w, const struct policy_seen *seen,
                      struct err *err)
{
    struct transition *t = w->t;
    struct class_plan plan;
    struct task *k;
    bool goes = false;
    int rc = version_plan(&w->walk, w->bucket, &w->rules, &t->classes, seen,
                          &plan, err);

    if (rc != 0 || plan.action == CLASS_STAY ||
        (plan.action == CLASS_MOVE && plan.to != NULL &&
         class_is_remote(plan.to) && !store_may_send(t->store, NULL))) {
        return rc;
    }
    k = task_new(w, seen->entry, &plan);
    wait_for_movers(t, MOVERS - 1);
    if (may_start(k)) {
        w->has_stopped = stops(w);
        rc = w->has_stopped ? ERR_BUSY : is_expired(w, seen, &goes, err);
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

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct walking *w = arg;
    int rc = start_move(w, seen, err);

    if (rc == 0 || rc == ERR_NO_BUCKET || w->has_stopped) {
        return rc;
    }
    walk_set_aside(w->step, err);
    return 0;
}

/* The place may pass a move that is under way, because its key stays due. */
static int take_step(struct walk_step *s, struct err *err)
{
    const struct meta_config *c = &s->bucket->config[META_CONFIG_LIFECYCLE];
    struct walking w = {.t = s->arg, .step = s, .bucket = s->bucket};
    struct store_policy *policy = policy_of_bucket(s->bucket);
    int rc;

    if (c->value != NULL) {
        s3_lifecycle_read(c->value, c->len, &w.rules, NULL);
    }
    w.walk = (struct policy_walk){.store = w.t->store,
                                  .bucket = s->bucket->name,
                                  .policy = policy,
                                  .now_ms = meta_clock_ms(s->part),
                                  .part = s->part,
                                  .stopping = stops,
                                  .see = see,
                                  .arg = &w};
    rc = policy_walk_due(&w.walk, s, STEP_VERSIONS, err);
    s3_lifecycle_free(&w.rules);
    store_policy_free(policy);
    return rc;
}

static int plan_walk(void *arg, const struct meta_bucket *bucket, uint64_t *tag,
                     struct err *err)
{
    const struct transition *t = arg;
    const struct meta_config *rules = &bucket->config[META_CONFIG_LIFECYCLE];
    const struct meta_config *policy =
        &bucket->config[META_CONFIG_STORE_POLICY];

    (void)err;
    *tag = crc64nvme(t->digest, rules->value, rules->len);
    *tag = crc64nvme(*tag, policy->value, policy->len) | 1;
    return 0;
}

static const struct walk_kind moves_walk = {
    .name = WALK_TRANSITIONS, .plan = plan_walk, .step = take_step};

/* ---- the round ---- */

static void add_walk(struct walker *walker, const struct meta_bucket *bucket)
{
    walker_add(walker, &moves_walk, bucket);
}

/* A class that was down gets another chance, also while a long walk goes on. */
static int find_walks(void *arg, struct walker *walker, struct err *err)
{
    struct transition *t = arg;
    int rc;

    if (!t->wants_pass) {
        return 0;
    }
    for (size_t i = 0; i < META_CLASSES_MAX; i++) {
        t->outcomes[i].remote = REMOTE_WORKS;
    }
    rc = walker_each_bucket(walker, add_walk, err);
    t->wants_pass = false;
    t->has_overlooked = rc != 0;
    return rc;
}

/* The classes of a round are fixed, so it ends when they change. */
static bool may_walk(void *arg)
{
    struct transition *t = arg;

    return store_leads(t->store) && store_may_delete(t->store, NULL) &&
           has_same_classes(t);
}

/* A trouble is shown at once, but only a whole pass shows that it is over. */
static void note_outcomes(struct transition *t, bool is_whole)
{
    for (size_t i = 0; i < t->classes.count; i++) {
        const struct outcome *o = &t->outcomes[i];
        if (o->trouble.text[0] != '\0' || (is_whole && !o->unfinished)) {
            class_note_trouble(t->store, &t->classes.items[i], o->trouble.text);
        }
    }
}

/* Returns the time until the pass can go on. */
static uint64_t go_on(struct transition *t)
{
    uint64_t rest_ms;

    if (!t->is_passing) {
        memset(t->outcomes, 0, sizeof t->outcomes);
    }
    job_begin(t->job, 0, "moving objects between storage classes");
    t->movers = workers_new("transition", MOVERS, MOVERS);
    rest_ms = walker_round(t->walker, tick_ms(t));
    wait_for_movers(t, 0);
    workers_free(t->movers);
    t->is_passing = walker_has_walks(t->walker);
    if (job_goes_on(t->job) && may_walk(t)) {
        note_outcomes(t, !t->is_passing && !t->has_overlooked);
    } else {
        t->wants_pass = true;
    }
    t->wants_pass = t->wants_pass || t->has_overlooked;
    return rest_ms;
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
    uint64_t rest_ms = smaller_u64(tick_ms(t), ROUND_MS);
    struct err err = {{0}};
    int rc = classes_read(t->store, true, &t->classes, &err);

    if (job_fails(t->job, "list the classes", rc, &err)) {
        classes_free(&t->classes);
        return tick_ms(t);
    }
    t->digest = classes_digest(&t->classes);
    reserve_drives(t, t->digest != before);
    if (t->classes.count > 0) {
        bool ticks = job_is_due(t->job, t->tick_at_ms) || t->digest != before;
        bool moves = lifecycle_take_moves(t->store->lifecycle);
        if (ticks) {
            t->tick_at_ms = now_ms + tick_ms(t);
            lifecycle_wake(t->store->lifecycle);
        }
        /* The versions that failed may be gone; a pass finds that out. */
        if (moves || job_is_requested(t->job) ||
            (ticks && has_trouble(&t->classes))) {
            t->wants_pass = true;
        }
        /* The outcomes are kept by the places of the classes in the list. */
        if (t->digest != before) {
            memset(t->outcomes, 0, sizeof t->outcomes);
        }
        if (t->wants_pass || t->is_passing) {
            rest_ms = smaller_u64(rest_ms, go_on(t));
        }
        if (ticks || moves) {
            class_tidy(t->store, t->job, &t->classes);
        }
    }
    classes_free(&t->classes);
    return rest_ms;
}

static void transition_begin(void *state)
{
    struct transition *t = state;

    t->moved =
        metric_counter("godwit_transitions_total", NULL,
                       "Versions moved to a storage class, or restored.");
    t->failed = metric_counter("godwit_transition_failures_total", NULL,
                               "Failed attempts to move or restore a version.");
    t->aside.first_ms = tick_ms(t);
    t->aside.most_ms = tick_ms(t) * PAUSE_TICKS_MAX;
    t->walker =
        walker_new(&(struct walker_options){.store = t->store,
                                            .job = t->job,
                                            .arg = t,
                                            .find = find_walks,
                                            .may_walk = may_walk,
                                            .retry_first_ms = tick_ms(t),
                                            .retry_most_ms = tick_ms(t)});
    latch_init(&t->done);
    CHECK(pthread_mutex_init(&t->mutex, NULL) == 0);
}

static void transition_close(void *state)
{
    struct transition *t = state;

    walker_free(t->walker);
    set_aside_free(&t->aside);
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
