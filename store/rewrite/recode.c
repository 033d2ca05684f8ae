#include "store/rewrite/recode.h"

#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/monitor/metrics.h"
#include "base/units.h"
#include "crypto/digest.h"
#include "meta/meta.h"
#include "meta/tables/buckets/meta_residency.h"
#include "meta/tables/usage/meta_usage.h"
#include "object/object_space.h"
#include "object/object_store.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/jobs/jobs.h"
#include "store/jobs/walk_keys.h"
#include "store/objects/bucket_rules.h"
#include "store/objects/recode_note.h"
#include "store/rewrite/recode_ages.h"
#include "store/rewrite/recode_version.h"
#include "store/rewrite/small_shards.h"
#include "store/store.h"

#define ROUND_MS 1000
#define PAGE 1000
/* Puts by the rules of before must have begun: no server keeps them longer. */
#define SETTLE_MS (2 * RULES_KEEP_MS)
/* Between counts of small shards: this long, and so many times a count. */
#define COUNT_REST_MS ((uint64_t)600000)
#define COUNT_REST_TIMES 1000
/* Before what failed is tried again; each time twice as long. */
#define FAILED_WAIT_MS ((uint64_t)10000)
#define FAILED_WAIT_MAX_MS (64 * FAILED_WAIT_MS)

/* A run for which a walk has found no space. */
struct shortage {
    char bucket[META_BUCKET_MAX + 1]; /* "": there is none */
    struct bucket_rule rule;          /* of that bucket */
    struct object_put_how put;
    struct err reason;
};

struct recode {
    struct store *store;
    struct job *job;
    pthread_mutex_t mutex; /* guards the next three */
    struct recode_progress progress;
    uint64_t began_ms;
    struct shortage shortage; /* only the job's thread changes it */
    struct walker *walker;    /* the thread's, as are the next */
    uint64_t
        ages_day;    /* of the cluster's time, when ages were last looked at */
    bool wants_ages; /* an operator has asked for that look */
    uint64_t count_at_ms; /* when to count the small shards: job_clock_ms */
    struct metric *runs;
};

/* What a walk remembers between its steps. */
struct recode_memory {
    uint64_t objects, bytes; /* that the bucket had when the walk began */
    bool is_short;           /* it has found a run that does not fit */
};

/* One step of a walk. */
struct pass {
    struct recode *r;
    struct walk_step *step;
    struct recoder recoder;
    struct bucket_rule rule;
    /* It may want another code from an age on. NULL: none. */
    struct store_policy *demands;
    uint64_t now_ms; /* the cluster's time */
    bool ages;       /* only what has reached such an age is looked at */
    size_t newer;    /* versions that have come since the walk began */
};

/* ---- the wait for space ---- */

/* Since a step began, the rule may have changed, or another bucket may have
 * taken the name. */
static bool is_rule_current(const struct recode *r, const char *bucket,
                            const struct bucket_rule *rule)
{
    struct bucket_rule now;

    return bucket_rules_get(r->store, bucket, &now, NULL) == 0 &&
           ec_policy_same(now.policy, rule->policy) &&
           now.compress == rule->compress && now.realm == rule->realm &&
           now.recodes == rule->recodes;
}

static void set_shortage(struct recode *r, const struct shortage *shortage)
{
    pthread_mutex_lock(&r->mutex);
    r->shortage = *shortage;
    pthread_mutex_unlock(&r->mutex);
}

static bool has_space_for(const struct recode *r, unsigned times,
                          const struct object_put_how *put)
{
    return object_space_fits(r->store->objects, put->policy, put->realm,
                             times * put->background_bytes);
}

static void note_shortage(struct pass *p, const struct err *reason)
{
    struct recode_memory *memory = p->step->state;
    struct shortage found = {
        .rule = p->rule, .put = p->recoder.last_put, .reason = *reason};

    snprintf(found.bucket, sizeof found.bucket, "%s", p->step->bucket->name);
    set_shortage(p->r, &found);
    memory->is_short = p->recoder.is_short = true;
}

/* Ends the wait for space, if the run fits now or its bucket has another rule.
 * Returns true if it has ended. A run that only just fits may fail again near
 * its end, so it waits for the next walk after a failure. */
static bool end_shortage(struct recode *r)
{
    const struct shortage *s = &r->shortage;

    if (s->bucket[0] == '\0' || (is_rule_current(r, s->bucket, &s->rule) &&
                                 !has_space_for(r, 2, &s->put))) {
        return false;
    }
    set_shortage(r, &(struct shortage){0});
    return true;
}

/* ---- progress ---- */

static void show_walk(struct recode *r, const struct walk_step *s)
{
    const struct recode_memory *memory = s->state;

    pthread_mutex_lock(&r->mutex);
    r->progress = (struct recode_progress){.objects_done = s->counts.items,
                                           .objects = memory->objects,
                                           .bytes_done = s->counts.bytes,
                                           .bytes = memory->bytes,
                                           .runs_recoded = s->counts.found,
                                           .runs_failed = s->counts.failed};
    snprintf(r->progress.bucket, sizeof r->progress.bucket, "%s",
             s->bucket->name);
    r->began_ms = clock_mono_ms() - s->counts.spent_ms;
    pthread_mutex_unlock(&r->mutex);
    job_begin(r->job, memory->bytes, "rewriting %s", s->bucket->name);
    job_continue(r->job, s->counts.bytes, s->counts.spent_ms);
}

static void show_version(struct recode *r, const struct walk_item *item,
                         uint64_t runs, bool failed)
{
    uint64_t bytes = item->is_newer ? 0 : item->entry->size_bytes;

    pthread_mutex_lock(&r->mutex);
    r->progress.objects_done += !item->is_newer;
    r->progress.bytes_done += bytes;
    r->progress.runs_recoded += runs;
    r->progress.runs_failed += failed;
    pthread_mutex_unlock(&r->mutex);
    job_did(r->job, bytes);
}

static void show_nothing(struct recode *r)
{
    pthread_mutex_lock(&r->mutex);
    r->progress = (struct recode_progress){0};
    pthread_mutex_unlock(&r->mutex);
}

/* ---- one step ---- */

/* By which rule is it to be stored? False: it need not be looked at. */
static bool rule_of(const struct pass *p, const struct meta_list_entry *e,
                    struct bucket_rule *out)
{
    uint64_t age_ms =
        p->now_ms > e->modified_ms ? p->now_ms - e->modified_ms : 0;
    const struct store_rule *by =
        store_policy_recode(p->demands, e->name, strlen(e->name), age_ms);
    bool aged = by != NULL && by->recode_ms <= age_ms;

    *out = p->rule;
    if (aged) {
        out->policy = by->recode;
    }
    return !e->is_marker && (aged || !p->ages);
}

static int check_goes_on(const struct pass *p, struct err *err)
{
    if (!job_goes_on(p->r->job) || !store_leads(p->r->store)) {
        return err_set(err, ERR_CLOSED, "stopping");
    }
    return is_rule_current(p->r, p->step->bucket->name, &p->rule)
               ? 0
               : err_set(err, ERR_BUSY, "the bucket's settings have changed");
}

/* A run that does not fit holds up no smaller one. But while no new shard gets
 * to all drives, each further object would only be read for nothing. */
static void note_failure(struct pass *p, int rc, const struct err *why)
{
    walk_set_aside(p->step, why);
    if (!p->recoder.stuck) {
        return;
    }
    if (rc == ERR_FULL && !has_space_for(p->r, 1, &p->recoder.last_put)) {
        note_shortage(p, why);
    } else {
        p->step->rests = true;
    }
}

static int see_version(void *pass, const struct walk_item *item,
                       struct err *err)
{
    struct pass *p = pass;
    struct bucket_rule rule;
    struct err why = {{0}};
    int rc, status = 0;

    /* A newer version can have old runs: those of a copy, or of a slow upload.
     * So a step looks at as many of them as of the others. */
    if (item->is_newer && p->newer++ >= WALK_STEP_ITEMS) {
        return 0;
    }
    if (!rule_of(p, item->entry, &rule)) {
        show_version(p->r, item, 0, false);
        return 0;
    }
    if (p->step->rests) { /* another version of the key that has failed */
        p->step->place.counts.failed++;
        return 0;
    }
    p->recoder.stuck = false;
    p->recoder.runs_recoded = 0;
    rc = check_goes_on(p, err);
    for (bool again = rc == 0; again;) {
        status = recode_version(&p->recoder, p->step->bucket->name, item->entry,
                                &rule, &why);
        rc = check_goes_on(p, err);
        again = rc == 0 && status == ERR_PRECONDITION;
    }
    if (rc == 0 && status != 0) {
        note_failure(p, status, &why);
    }
    p->step->place.counts.found += p->recoder.runs_recoded;
    show_version(p->r, item, p->recoder.runs_recoded, status != 0);
    return rc;
}

/* Are there groups for each code that it may need? */
static bool knows_codes(const struct pass *p)
{
    struct object_store *objects = p->r->store->objects;
    uint32_t realm = p->rule.realm;
    bool known = object_store_knows(objects, p->rule.policy, realm);

    for (size_t i = 0; known && p->demands != NULL && i < p->demands->count;
         i++) {
        const struct store_rule *rule = &p->demands->rules[i];
        known = rule->recode_ms == 0 ||
                object_store_knows(objects, rule->recode, realm);
    }
    return known;
}

static int take_step(struct walk_step *s, bool ages, struct err *err)
{
    const struct recode_memory *memory = s->state;
    struct recode *r = s->arg;
    struct pass p = {.r = r,
                     .step = s,
                     .recoder = {.store = r->store,
                                 .job = r->job,
                                 .runs = r->runs,
                                 .is_short = memory->is_short},
                     .demands = policy_of_bucket(s->bucket),
                     .now_ms = meta_clock_ms(r->store->meta),
                     .ages = ages};
    int rc;

    bucket_rule_of(r->store, s->bucket, &p.rule);
    p.recoder.compress_known =
        recode_note_has_compression(r->store, s->bucket, &p.rule);
    show_walk(r, s);
    rc = knows_codes(&p)
             ? walk_versions(s, see_version, &p, err)
             : err_set(err, ERR_UNAVAILABLE,
                       "this server has not received the new data layout yet");
    store_policy_free(p.demands);
    return rc;
}

/* ---- what both walks have ---- */

static uint64_t tag_of(const struct bucket_rule *rule)
{
    char text[RECODE_NOTE_MAX];

    recode_note_of(rule, text);
    return crc64nvme(0, text, strlen(text)) | 1;
}

/* The note changes whenever a new walk is asked for. */
static uint64_t request_of(void *arg, const struct meta_bucket *b)
{
    const struct recode *r = arg;
    char text[RECODE_NOTE_MAX];
    const char *note = recode_note_at(r->store, b, text);

    return crc64nvme(0, note, strlen(note));
}

static int begin_walk(struct walk_step *s, struct err *err)
{
    struct recode_memory *memory = s->state;
    struct recode *r = s->arg;
    struct meta_usage *all = NULL;
    size_t count = 0;
    int rc = meta_usage(r->store->meta, false, &all, &count, err);

    for (size_t i = 0; rc == 0 && i < count; i++) {
        const uint64_t *n = all[i].count;
        if (strcmp(all[i].bucket, s->bucket->name) == 0) {
            memory->objects = n[META_COUNT_VERSIONS] + n[META_COUNT_MARKERS];
            memory->bytes = n[META_COUNT_BYTES] - n[META_COUNT_UPLOAD_BYTES];
        }
    }
    free(all);
    return rc == 0 ? recode_ages_note(r->store, s->bucket, false, err) : rc;
}

/* Records what a walk into the bucket's zones has left outside them. A bucket
 * that is empty now may have had small objects, too. */
static int mark_traces(struct recode *r, const struct walk_step *s,
                       struct err *err)
{
    struct bucket_rule rule;
    char text[RECODE_NOTE_MAX];

    bucket_rule_of(r->store, s->bucket, &rule);
    if (!meta_residency_is_due(recode_note_at(r->store, s->bucket, text),
                               rule.realm) ||
        (s->counts.failed > 0 && s->counts.found == 0)) {
        return 0;
    }
    return meta_residency_moved(r->store->meta, s->counts.items > 0, err);
}

static int end_walk(struct walk_step *s, struct err *err)
{
    struct recode *r = s->arg;
    int rc;

    if (s->counts.failed == 0 &&
        strcmp(r->shortage.bucket, s->bucket->name) == 0) {
        set_shortage(r, &(struct shortage){0}); /* that run was deleted */
    }
    if (s->counts.found > 0 && atomic_load(&r->store->shards_small) > 0) {
        r->count_at_ms = 0;
    }
    show_nothing(r);
    rc = mark_traces(r, s, err);
    return rc == 0 && s->counts.failed == 0
               ? recode_ages_note(r->store, s->bucket, true, err)
               : rc;
}

/* ---- the walk for a new rule ---- */

static int plan_rule(void *arg, const struct meta_bucket *b, uint64_t *tag,
                     struct err *err)
{
    const struct recode *r = arg;
    struct bucket_rule rule;

    (void)err;
    bucket_rule_of(r->store, b, &rule);
    *tag = recode_wanted(r->store, b, &rule) ? tag_of(&rule) : 0;
    return 0;
}

static int begin_rule(struct walk_step *s, struct err *err)
{
    show_walk(s->arg, s);
    if (!job_rest(s->job, SETTLE_MS)) {
        return err_set(err, ERR_CLOSED, "stopping");
    }
    return begin_walk(s, err);
}

static int step_rule(struct walk_step *s, struct err *err)
{
    return take_step(s, false, err);
}

static int end_rule(struct walk_step *s, struct err *err)
{
    struct recode *r = s->arg;
    struct bucket_rule rule;
    char text[RECODE_NOTE_MAX];
    int rc = end_walk(s, err);

    bucket_rule_of(r->store, s->bucket, &rule);
    if (rc != 0 || s->counts.failed > 0 || s->is_outdated ||
        !is_rule_current(r, s->bucket->name, &rule)) {
        return rc;
    }
    rc = recode_note_set(r->store, s->bucket, recode_note_of(&rule, text), err);
    if (rc == 0) {
        log_errf(
            LOG_INFO, "recode",
            "the objects in bucket %s now match the bucket's storage settings",
            s->bucket->name);
    }
    return rc == ERR_PRECONDITION ? 0 : rc; /* another walk was ordered */
}

static const struct walk_kind rule_walk = {
    .name = WALK_RECODE_RULE,
    .is_for_new_rule = true,
    .state_size = sizeof(struct recode_memory),
    .plan = plan_rule,
    .request = request_of,
    .begin = begin_rule,
    .step = step_rule,
    .end = end_rule,
};

/* ---- the walk for ages ---- */

/* A walk for a new rule looks at the ages, too. */
static int plan_ages(void *arg, const struct meta_bucket *b, uint64_t *tag,
                     struct err *err)
{
    const struct recode *r = arg;
    struct bucket_rule rule;

    (void)err;
    bucket_rule_of(r->store, b, &rule);
    *tag = rule.recodes != 0 && !recode_wanted(r->store, b, &rule)
               ? tag_of(&rule)
               : 0;
    return 0;
}

static int step_ages(struct walk_step *s, struct err *err)
{
    return take_step(s, true, err);
}

static const struct walk_kind ages_walk = {
    .name = WALK_RECODE_AGES,
    .state_size = sizeof(struct recode_memory),
    .plan = plan_ages,
    .begin = begin_walk,
    .step = step_ages,
    .end = end_walk,
};

/* ---- rounds ---- */

static int add_walks(struct recode *r, const char *name, bool ages,
                     struct err *err)
{
    struct meta_bucket b = {0};
    int rc = meta_bucket_get(r->store->meta, name, &b, err);

    if (rc == 0) {
        walker_add(r->walker, &rule_walk, &b);
    }
    if (rc == 0 && ages) {
        walker_add(r->walker, &ages_walk, &b);
    }
    meta_bucket_free(&b);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

/* Ages need a walk of the bucket, so they are looked at daily or on request. */
static int find_walks(void *arg, struct walker *walker, struct err *err)
{
    struct recode *r = arg;
    uint64_t day = meta_clock_ms(r->store->meta) / DAY_MS;
    bool ages = r->wants_ages || day != r->ages_day;
    char after[META_BUCKET_MAX + 1] = "";
    size_t count = PAGE;
    int rc = 0, failed = 0;

    (void)walker;
    while (rc == 0 && count == PAGE) {
        struct meta_bucket *told = NULL;
        count = 0;
        rc = meta_buckets_told(r->store->meta, after, PAGE, &told, &count, err);
        for (size_t i = 0; i < count; i++) {
            int one = add_walks(r, told[i].name, ages, err);
            failed = one != 0 ? one : failed;
            snprintf(after, sizeof after, "%s", told[i].name);
            meta_bucket_free(&told[i]);
        }
        free(told);
    }
    r->ages_day = day;
    r->wants_ages = ages && (rc != 0 || failed != 0);
    return rc != 0 ? rc : failed;
}

/* The walker then drops its walks, so those for ages must be added again. */
static bool may_walk(void *arg)
{
    struct recode *r = arg;
    bool may = store_leads(r->store) && store_may_delete(r->store, NULL);

    r->wants_ages = r->wants_ages || !may;
    return may;
}

static void count_small_shards(struct recode *r)
{
    uint64_t began_ms = clock_mono_ms(), rest_ms;
    struct small_shards found;

    if (small_shards_count(r->store, r->job, &found)) {
        /* Whoever sees the first count also sees its small shards. */
        atomic_store(&r->store->shards_small, found.small);
        atomic_store(&r->store->shards_counted, found.counted);
    }
    rest_ms = (clock_mono_ms() - began_ms) * COUNT_REST_TIMES;
    r->count_at_ms = job_clock_ms() + COUNT_REST_MS + rest_ms;
}

static uint64_t recode_round(void *state)
{
    struct recode *r = state;
    uint64_t rest_ms;

    if (end_shortage(r)) {
        walker_retry_now(r->walker);
    }
    r->wants_ages = r->wants_ages || job_is_requested(r->job);
    rest_ms = walker_round(r->walker, ROUND_MS);
    if (rest_ms > 0) {
        show_nothing(r);
    }
    if (job_is_due(r->job, r->count_at_ms)) {
        count_small_shards(r);
    }
    return rest_ms;
}

static void recode_begin(void *state)
{
    struct recode *r = state;

    r->runs = metric_counter("godwit_runs_recoded_total", NULL,
                             "Uploads whose chunks were rewritten to match "
                             "their bucket's settings.");
    CHECK(pthread_mutex_init(&r->mutex, NULL) == 0);
    r->walker = walker_new(
        &(struct walker_options){.store = r->store,
                                 .job = r->job,
                                 .arg = r,
                                 .find = find_walks,
                                 .may_walk = may_walk,
                                 .retry_first_ms = FAILED_WAIT_MS,
                                 .retry_most_ms = FAILED_WAIT_MAX_MS});
    r->store->recode = r;
}

static void recode_close(void *state)
{
    struct recode *r = state;

    r->store->recode = NULL;
    walker_free(r->walker);
    pthread_mutex_destroy(&r->mutex);
}

const struct job_kind recode_job = {
    JOB_NAME("recode"),
    .purpose = "rewrites objects when their bucket's erasure code changes",
    .place = JOB_LEADER,
    .may_run = jobs_may_delete,
    JOB_STATE(struct recode),
    .begin = recode_begin,
    .round = recode_round,
    .close = recode_close,
};

uint64_t recode_eta_s(const struct recode_progress *p, uint64_t spent_ms)
{
    if (p->bytes_done == 0 || p->bytes <= p->bytes_done) {
        return 0;
    }
    /* The product of hours and terabytes does not fit into 64 bits. */
    return (uint64_t)((double)spent_ms / 1000 / (double)p->bytes_done *
                      (double)(p->bytes - p->bytes_done));
}

void recode_look(struct recode *r, struct recode_progress *out)
{
    uint64_t spent;
    bool leads;

    *out = (struct recode_progress){0};
    if (r == NULL) {
        return;
    }
    leads = store_leads(r->store);
    pthread_mutex_lock(&r->mutex);
    *out = r->progress;
    if (leads) {
        memcpy(out->waiting_bucket, r->shortage.bucket,
               sizeof out->waiting_bucket);
        out->waiting_reason = r->shortage.reason;
    }
    spent = clock_mono_ms() - r->began_ms;
    pthread_mutex_unlock(&r->mutex);
    out->eta_s = recode_eta_s(out, spent);
}
