/* The job that starts the checks of links when they are due, and takes each
 * through its stages (link_check.h).
 *
 * Links take turns in steps of some seconds. The first partition keeps the key
 * that a comparison has reached (store/jobs/walk_place.h), so that a new leader
 * goes on from there. It may give back an earlier key, and the few versions in
 * between are then counted twice.
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "cluster/survey.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/replication/meta_link.h"
#include "policy/store_policy.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/replica_name.h"
#include "store/documents/s3_replication.h"
#include "store/jobs/jobs.h"
#include "store/jobs/timekeeper.h"
#include "store/jobs/walk_place.h"
#include "store/keys/remote.h"
#include "store/keys/remote_abilities.h"
#include "store/remotes/links/link_backlog.h"
#include "store/remotes/links/link_compare.h"
#include "store/remotes/links/link_erasure.h"
#include "store/remotes/links/link_result.h"
#include "store/remotes/links/link_retry.h"
#include "store/store.h"
#include "store/tasks/task.h"

#define LOOK_MS 2000    /* another server may have started a check */
#define WAIT_MIN_MS 100 /* between looks at a queue; it doubles */
#define WAIT_MAX_MS 5000
#define AGAIN_MIN_MS 1000 /* after a failure; it doubles */
#define AGAIN_MAX_MS 60000
/* A link whose remote takes nothing tries only one change in that time. */
#define RETRY_WAIT_MS (2 * LINK_OUTAGE_AGAIN_MAX_MS)
#define STALL_MS 60000
#define REST_PER_WORK 20 /* without a check, the job takes 5% of a core */
#define REST_PER_CHECK 4 /* before erasures may start the next one */

/* What this server remembers of a running check. */
struct place {
    struct place *next;
    char bucket[META_BUCKET_MAX + 1];
    uint64_t since_ms, step; /* of the record that the rest belongs to */
    char *after;
    bool is_loaded, is_stored; /* @after, from and in the catalogue */
    struct link_failure failure;
    uint64_t next_ms;
    uint64_t retry_until_ms; /* 0: failed changes were not retried yet */
    uint64_t scanned_ms;     /* when the scan was first seen to be done, or 0 */
    unsigned fails, waits;   /* turns in a row */
    bool saw_failures;       /* the backlog had some during the check */
    bool seen;               /* by the round at hand */

    /* Frequent erasures must not keep a large bucket under comparison. So a
     * check that they have started is followed by a rest, in proportion to its
     * work. Its waits and failures do not count. */
    bool is_for_erasure;
    uint64_t worked_ms, rests_until_ms;
};

struct checker {
    struct store *store;
    struct job *job;
    struct place *places;
    uint64_t rest_ms; /* after the round at hand */
    bool awaits_scan; /* a required check does, in that round */
};

/* One step of one check. */
struct turn {
    struct checker *checker;
    const struct link_backlog *link;
    struct place *place;
    struct link_check state;
    struct link_shared shared;
    struct link_comparison comparison;
    bool waits; /* nothing has changed */
};

/* ---- the remote ---- */

/* Replaces the client, so that a stop can end its requests. */
static void use_client(struct turn *t, struct s3_client *client)
{
    job_use_client(t->checker->job, client);
    s3_client_free(t->comparison.transfer.client);
    t->comparison.transfer.client = client;
}

static int connect_to(struct turn *t, const char *name, struct err *err)
{
    struct s3_client *client = NULL;
    int rc = remote_connect(t->checker->store, name, STALL_MS, &client, err);

    use_client(t, client);
    return rc;
}

static int open_link(struct turn *t, struct err *err)
{
    const struct s3_replication *rules = t->link->rules;
    struct link_comparison *c = &t->comparison;
    struct store *store = t->checker->store;
    struct meta_bucket bucket = {0};
    int rc = rules->disabled
                 ? err_set(err, ERR_PRECONDITION, LINK_CHECK_DISABLED)
                 : task_check_link(store, t->link->bucket, NULL, err);

    if (rc == 0) {
        rc = meta_bucket_get(store->meta, t->link->bucket, &bucket, err);
    }
    if (rc == 0) {
        t->shared.own_site = replica_site(store->cluster_id, &bucket);
        snprintf(t->shared.header, sizeof t->shared.header, "%s",
                 link_header_value(store, &bucket, rules));
        rc = connect_to(t, rules->remote, err);
    }
    if (rc == 0) {
        rc = remote_ask_bucket(c->transfer.client, rules->bucket, &c->remote,
                               err);
    }
    c->remote.kind = rules->ordered ? c->remote.naming : REMOTE_PLAIN;
    c->lacks = remote_lacks(store, rules->remote, rules->bucket);
    meta_bucket_free(&bucket);
    return rc;
}

/* ---- the place of a comparison ---- */

static struct walk_site site_of(const struct turn *t)
{
    return (struct walk_site){meta_partition(t->checker->store->meta, 0),
                              t->place->bucket, WALK_LINK_CHECK};
}

/* A place is true only for the record that has the counts up to it. */
static uint64_t tag_of(const struct link_check *s)
{
    return s->since_ms << 20 ^ s->step;
}

static int load_place(struct turn *t, struct err *err)
{
    const struct walk_site site = site_of(t);
    struct place *p = t->place;
    struct walk_place saved;
    int rc;

    if (p->is_loaded) {
        return 0;
    }
    rc = walk_place_open(&site, tag_of(&t->state), &saved, err);
    p->is_loaded = rc == 0;
    p->is_stored = saved.is_stored;
    if (rc == 0 && saved.key[0] != '\0') {
        p->after = mem_strdup(saved.key);
        p->saw_failures |= saved.counts.failed > 0;
    }
    walk_place_free(&saved);
    return rc;
}

/* After a failure, a new leader only begins the comparison again. */
static void save_place(const struct turn *t)
{
    const struct walk_site site = site_of(t);
    struct place *p = t->place;
    struct walk_place now = {.tag = tag_of(&t->state),
                             .key = p->after,
                             .counts.failed = p->saw_failures,
                             .is_stored = p->is_stored};

    if (p->after != NULL) {
        walk_place_save(&site, &now, NULL);
    } else {
        walk_place_remove(&site, &now, NULL);
    }
    p->is_stored = now.is_stored;
}

/* ---- the stages ---- */

static void finish(struct turn *t)
{
    struct link_check *s = &t->state;

    CHECK(s->stage != LINK_IDLE);
    CHECK(t->place->after == NULL);
    /* What has failed in the backlog may be a scanned version. */
    if (s->number >= s->required &&
        !(t->place->saw_failures && s->counts[LINK_PENDING] > 0)) {
        s->required = 0;
    }
    s->stage = LINK_IDLE;
    s->ended_ms = clock_real_ms();
    s->kind = (uint8_t)t->comparison.remote.kind;
    memcpy(s->found, s->counts, sizeof s->found);
    if (s->found[LINK_DIFFERENT] == 0) {
        s->resolved_ms = s->began_ms;
    }
    if (s->found[LINK_WITHHELD] == 0) {
        s->settled_era = s->era;
    }
}

/* On a new link, a difference may be a later change that the other side has yet
 * to send. */
static bool asks_back(const struct turn *t)
{
    const struct link_check *s = &t->state;

    return t->link->rules->options.both &&
           (s->and_back || (s->required != 0 && s->counts[LINK_SENT] > 0));
}

static bool is_open(const struct link_backlog *b)
{
    return s3_link_is_open(&b->rules->options, clock_real_ms());
}

/* Has the failed changes tried again before the comparison, and waits a while
 * for that. Their reasons may be gone. */
static int retry_failed(struct turn *t, struct err *err)
{
    struct checker *k = t->checker;
    struct place *p = t->place;
    int rc = 0;

    if (t->link->failed == 0 || t->state.stage != LINK_COMPARING ||
        p->after != NULL || !is_open(t->link)) {
        return 0;
    }
    if (p->retry_until_ms == 0) {
        rc = link_retry(k->store->meta, k->job, p->bucket, err);
        p->retry_until_ms = rc == 0 ? clock_mono_ms() + RETRY_WAIT_MS : 0;
    }
    return rc == 0 && clock_mono_ms() < p->retry_until_ms
               ? link_retry_waits(k->store->meta, p->bucket, &t->waits, err)
               : rc;
}

/* Sets *@busy if a change from before @before_ms has not been tried yet. */
static int is_sending(struct meta *part, const char *bucket, uint64_t before_ms,
                      bool *busy, struct err *err)
{
    uint64_t now_ms = clock_real_ms(), cluster_ms = meta_clock_ms(part);
    struct meta_link *links = NULL;
    size_t count = 0, i = 0;
    int rc = meta_links(part, &links, &count, err);

    while (i < count && strcmp(links[i].bucket, bucket) != 0) {
        i++;
    }
    if (i < count) {
        struct meta_owed *first = NULL;
        size_t rows = 0;
        rc = meta_owed(part, links[i].id,
                       now_ms > cluster_ms ? now_ms : cluster_ms, 1, &first,
                       &rows, err);
        if (rows > 0) {
            *busy = first->fails == 0 && first->since_ms <= before_ms;
            free(first->key);
        }
        free(first);
    }
    meta_links_free(links, count);
    return rc;
}

/* Lets the check wait until the changes from before @before_ms have been tried.
 */
static int await_attempts(struct turn *t, uint64_t before_ms, struct err *err)
{
    struct meta *m = t->checker->store->meta;
    int rc = 0;

    for (unsigned i = 0;
         i < meta_partitions(m) && rc == 0 && !t->waits && is_open(t->link);
         i++) {
        rc = is_sending(meta_partition(m, i), t->link->bucket, before_ms,
                        &t->waits, err);
    }
    return rc;
}

/* A comparison leaves out what is queued, and the remote passes over a scanned
 * version that it has seen once. So the first check of a link waits until what
 * the scan has queued is sent. */
static int await_scan(struct turn *t, struct err *err)
{
    struct place *p = t->place;

    if (t->link->walking) {
        t->waits = true;
        return t->link->failed == 0 && is_open(t->link)
                   ? 0
                   : err_set(err, ERR_BUSY,
                             "the scan of existing objects must end first");
    }
    if (t->link->rules->walk == 0 || t->state.stage > LINK_COMPARING ||
        (t->state.ended_ms != 0 && t->state.required == 0)) {
        return 0;
    }
    p->scanned_ms = p->scanned_ms != 0 ? p->scanned_ms : clock_real_ms();
    return t->link->owed > 0 ? await_attempts(t, p->scanned_ms, err) : 0;
}

static int compare_by_policy(struct turn *t, bool *end, struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket bucket = {};
    struct link_comparison *c = &t->comparison;
    struct store *store = t->checker->store;
    struct store_policy *policy = nullptr;
    int rc = meta_bucket_get(store->meta, t->link->bucket, &bucket, err);

    if (rc != 0) {
        return rc;
    }
    /* Each site of a group has the rules itself. */
    if (c->mends && (t->link->rules->flags & LINK_DELETES_EXPIRED) != 0 &&
        !t->link->rules->options.group) {
        policy = policy_of_bucket(&bucket);
    }
    const bool expires =
        store_policy_ends(policy) && store_may_delete(store, nullptr) &&
        store_may_expire(store, c->job, &bucket, clock_mono_ms());

    c->ruled = &bucket;
    c->policy = expires ? policy : nullptr;
    rc = link_compare(c, &t->place->after, end, err);
    c->ruled = nullptr;
    c->policy = nullptr;
    store_policy_free(policy);
    return rc;
}

static int compare(struct turn *t, struct err *err)
{
    struct link_comparison *c = &t->comparison;
    struct link_check *s = &t->state;
    struct survey v;
    bool end = false;
    int rc = await_scan(t, err);

    CHECK(s->stage == LINK_COMPARING || s->stage == LINK_CONFIRMING);
    if (rc != 0 || t->waits) {
        return rc;
    }
    if (t->place->after == NULL) {
        uint64_t sent = s->counts[LINK_SENT], healed = s->counts[LINK_HEALED];
        memset(s->counts, 0, sizeof s->counts);
        s->counts[LINK_SENT] = sent;
        s->counts[LINK_HEALED] = healed;
    }
    job_begin(c->job, 0, "checking %s", t->link->bucket);
    c->restored_ms = s->era > s->settled_era ? s->era : 0;
    c->force = s->force;
    /* Asking the drives for every version is costly, so it needs a reason. */
    cluster_survey(t->checker->store->cluster, t->checker->store->objects, &v);
    c->heals =
        s->force || v.chunks_lost + v.chunks_queued + v.unchecked.count > 0;
    c->mends = s->stage == LINK_COMPARING;
    c->counts = s->counts;
    c->newer_ms = s->began_ms + TIMEKEEPER_APART_MS;
    c->failure = &t->place->failure;
    rc = link_ask_lifecycle(c, err);
    if (rc == 0) {
        rc = link_erasure_bounds(t->checker->store, t->link->bucket,
                                 t->link->rules, &c->bounds, err);
    }
    if (rc == 0) {
        rc = meta_erase_of_bucket(t->checker->store->meta, t->link->bucket,
                                  s->resolved_ms, &c->erasures,
                                  &c->erasure_count, err);
    }
    if (rc == 0) {
        rc = compare_by_policy(t, &end, err);
    }
    meta_erase_free_all(c->erasures, c->erasure_count);
    if (c->doubts) {
        s->doubted_ms = clock_real_ms();
    }
    if (!end) {
        return rc;
    }
    free(t->place->after);
    t->place->after = NULL;
    s->compared_ms = clock_real_ms();
    if (c->mends && (s->counts[LINK_SENT] > 0 || asks_back(t))) {
        s->stage = LINK_SENDING;
    } else {
        finish(t);
    }
    return 0;
}

static void confirm_if(struct turn *t, bool needed)
{
    if (needed) {
        t->state.stage = LINK_CONFIRMING;
    } else {
        finish(t);
    }
}

static int await_queue(struct turn *t, struct err *err)
{
    int rc = await_attempts(t, t->state.compared_ms, err);

    CHECK(t->state.stage == LINK_SENDING);
    if (rc == 0 && !t->waits) {
        t->state.stage = asks_back(t) ? LINK_WAITING : LINK_CONFIRMING;
    }
    return rc;
}

/* In a ring of three sites, the previous one checks what this one has. */
static int await_other_side(struct turn *t, struct err *err)
{
    const struct s3_replication *rules = t->link->rules;
    const uint64_t *counts = t->state.counts;
    const struct command_replica name = {
        .site = t->shared.own_site, .origin = 1, .modified_ms = 1};
    char text[REPLICA_NAME_MAX];
    const struct http_header headers[] = {
        {REPLICA_HEADER, replica_name_text(&name, text)},
        {REPLICA_LINK_HEADER, t->shared.header}};
    const struct s3_put p = {.bucket = rules->bucket,
                             .key = "godwit-check",
                             .headers = headers,
                             .header_count = 2,
                             .body.data = ""};
    const char *const pairs[] = {REPLICA_SUBRESOURCE, "check", "token",
                                 DECIMAL(t->state.began_ms), NULL};
    struct buf answer = {0};
    int rc = rules->options.previous[0] != '\0'
                 ? connect_to(t, rules->options.previous, err)
                 : 0;

    if (rc == 0) {
        rc = s3_client_post(t->comparison.transfer.client, &p, pairs, &answer,
                            err);
    }
    t->waits = rc == 0 && (answer.len != strlen(REPLICA_KNOWN) ||
                           memcmp(answer.data, REPLICA_KNOWN, answer.len) != 0);
    buf_free(&answer);
    if (rc == 0 && !t->waits) {
        confirm_if(t, counts[LINK_SENT] + counts[LINK_ONLY_THERE] +
                              counts[LINK_HIDDEN] + counts[LINK_PENDING] >
                          0);
    }
    return rc;
}

/* ---- taking turns ---- */

/* A comparison that the remote refuses is no pending work, and an alarm reports
 * it. But a site refuses only until it has heard of the link. */
static bool is_refused(const struct turn *t, int rc)
{
    return !t->link->rules->options.group && !t->link->rules->disabled &&
           (s3_trial_is_refusal(rc) || rc == ERR_PRECONDITION);
}

static void note_outcome(struct turn *t, int rc, const struct err *err)
{
    struct place *p = t->place;
    struct link_check *s = &t->state;
    bool same = t->waits && rc == 0 && s->trouble[0] == '\0';

    snprintf(s->trouble, sizeof s->trouble, "%.*s", META_OWED_TROUBLE_MAX,
             rc == 0                ? ""
             : err->text[0] != '\0' ? err->text
                                    : err_text(rc));
    if (is_refused(t, rc)) {
        s->required = 0;
    }
    p->fails = rc != 0 ? p->fails + 1 : 0;
    p->waits = rc == 0 && t->waits ? p->waits + 1 : 0;
    p->next_ms =
        job_clock_ms() +
        (p->fails > 0   ? rng_pause_ms(p->fails - 1, AGAIN_MIN_MS, AGAIN_MAX_MS)
         : p->waits > 0 ? rng_pause_ms(p->waits - 1, WAIT_MIN_MS, WAIT_MAX_MS)
                        : 0);
    if (same || !job_goes_on(t->checker->job)) {
        return;
    }
    if (link_check_save(t->checker->store, p->bucket, s, NULL) == 0) {
        p->step = s->step;
        save_place(t);
    } else {
        p->step = 0;
        p->next_ms = job_clock_ms() + WAIT_MIN_MS;
    }
}

static void note_work(struct turn *t, uint64_t began_ms)
{
    struct place *p = t->place;
    uint64_t now_ms = clock_mono_ms();

    if (!p->is_for_erasure) {
        return;
    }
    p->worked_ms += now_ms - began_ms;
    if (t->state.stage == LINK_IDLE) {
        p->rests_until_ms = now_ms + REST_PER_CHECK * p->worked_ms;
        p->worked_ms = 0;
        p->is_for_erasure = false;
    }
}

static void take_turn(struct checker *k, const struct link_backlog *b,
                      struct place *p)
{
    struct turn t = {.checker = k,
                     .link = b,
                     .place = p,
                     .state = *b->check,
                     .comparison = {.transfer = {.store = k->store,
                                                 .rules = b->rules,
                                                 .bucket = b->bucket,
                                                 .shared = &t.shared},
                                    .job = k->job}};
    struct err err = {{0}};
    uint64_t began_ms = clock_mono_ms();
    int rc;

    CHECK(t.state.stage != LINK_IDLE);
    CHECK(p->step == t.state.step);
    p->saw_failures |= b->failed > 0;
    link_shared_init(&t.shared);
    rc = load_place(&t, &err);
    rc = rc == 0 ? open_link(&t, &err) : rc;
    rc = rc == 0 ? retry_failed(&t, &err) : rc;
    if (rc == 0 && !t.waits) {
        rc = t.state.stage == LINK_SENDING   ? await_queue(&t, &err)
             : t.state.stage == LINK_WAITING ? await_other_side(&t, &err)
                                             : compare(&t, &err);
    }
    note_outcome(&t, rc, &err);
    if (rc == 0 && !t.waits) {
        note_work(&t, began_ms);
    }
    use_client(&t, NULL);
    s3_lifecycle_free(&t.comparison.lifecycle);
    link_shared_close(&t.shared);
}

static struct place *place_of(struct checker *k, const struct link_backlog *b)
{
    struct place *p = k->places;

    while (p != NULL && strcmp(p->bucket, b->bucket) != 0) {
        p = p->next;
    }
    if (p == NULL) {
        p = mem_calloc(1, sizeof *p);
        snprintf(p->bucket, sizeof p->bucket, "%s", b->bucket);
        p->next = k->places;
        k->places = p;
    }
    if (p->since_ms != b->check->since_ms || p->step != b->check->step) {
        free(p->after);
        p->after = NULL;
        p->since_ms = b->check->since_ms;
        p->step = b->check->step;
        p->saw_failures = p->is_loaded = false;
        p->failure.steps = 0;
        p->next_ms = p->retry_until_ms = p->scanned_ms = p->fails = p->waits =
            0;
    }
    p->seen = true;
    return p;
}

static void forget_unseen(struct checker *k, uint64_t now_ms)
{
    struct place **at = &k->places;

    while (*at != NULL) {
        struct place *p = *at;
        if (p->seen || now_ms < p->rests_until_ms) {
            p->seen = false;
            at = &p->next;
        } else {
            *at = p->next;
            free(p->after);
            free(p);
        }
    }
}

static bool may_begin(const struct link_backlog *b)
{
    return b->check->stage == LINK_IDLE && is_open(b) && !b->walking &&
           !b->rules->disabled;
}

static bool is_owed_to_erasure(struct checker *k, const struct link_backlog *b)
{
    enum link_erasure_check need = ERASURE_NEEDS_NO_CHECK;

    return may_begin(b) &&
           link_erasure_needs_check(k->store, b->bucket, b->rules, b->check,
                                    &need, NULL) == 0 &&
           need == ERASURE_NEEDS_CHECK &&
           clock_mono_ms() >= place_of(k, b)->rests_until_ms;
}

/* A restore also ends a check that was running in the backup. */
static bool is_due(const struct checker *k, const struct link_backlog *b)
{
    const struct link_check *c = b->check;
    uint64_t last_ms = c->ended_ms != 0 ? c->ended_ms : c->since_ms;

    return meta_point_now(k->store->meta, 0).era > c->era ||
           (may_begin(b) && clock_real_ms() >= last_ms + LINK_CHECK_EVERY_MS);
}

/* A required check begins when the scan's versions have arrived. Before that,
 * another site may not even have the bucket. */
static bool is_required_now(struct checker *k, const struct link_backlog *b)
{
    struct turn t = {.checker = k, .link = b, .state = *b->check};
    struct err ignored = {{0}};

    if (b->check->stage != LINK_IDLE || !link_backlog_awaits_check(b) ||
        !is_open(b)) {
        return false;
    }
    t.place = place_of(k, b);
    k->awaits_scan = true;
    return await_scan(&t, &ignored) == 0 && !t.waits;
}

static void look_at(void *checker, const struct link_backlog *b)
{
    struct link_check_order order = {
        .bucket = b->bucket, .since_ms = b->rules->since_ms, .by_job = true};
    struct checker *k = checker;
    struct place *p;
    uint64_t now_ms, rest_ms;
    bool required;

    if (!job_goes_on(k->job)) {
        return;
    }
    if ((b->rules->flags & LINK_REPLACED) != 0 &&
        b->check->stage == LINK_IDLE && b->check->required == 0) {
        /* After a failure, the next round finds the flag again. */
        (void)link_check_set_replaced(k->store, b->bucket, order.since_ms,
                                      false, &(struct err){});
    }
    /* The other side of a two-way link erases what it has made itself. */
    order.and_back = is_owed_to_erasure(k, b);
    if (order.and_back) {
        place_of(k, b)->is_for_erasure = true;
    }
    /* In a group, each site requires its own check, and all wait for it. */
    required = is_required_now(k, b);
    order.and_back |= required && !b->rules->options.group;
    if (order.and_back || required || is_due(k, b)) {
        if (link_check_start(k->store, &order, NULL, NULL) == 0) {
            job_wake(k->job);
        }
        return;
    }
    if (b->check->stage == LINK_IDLE) {
        return;
    }
    p = place_of(k, b);
    if (job_is_due(k->job, p->next_ms)) {
        take_turn(k, b, p);
    }
    now_ms = job_clock_ms();
    rest_ms = p->next_ms > now_ms ? p->next_ms - now_ms : 1;
    k->rest_ms = rest_ms < k->rest_ms ? rest_ms : k->rest_ms;
}

static uint64_t checker_round(void *state)
{
    struct checker *k = state;
    uint64_t began_ms = clock_mono_ms(), rest_ms;

    k->rest_ms = LOOK_MS;
    k->awaits_scan = false;
    if (link_backlog_each(k->store, NULL, look_at, k, NULL) == 0) {
        forget_unseen(k, clock_mono_ms());
    }
    rest_ms = REST_PER_WORK * (clock_mono_ms() - began_ms);
    if (k->awaits_scan && WAIT_MIN_MS + rest_ms < k->rest_ms) {
        return WAIT_MIN_MS + rest_ms;
    }
    return k->places != NULL
               ? k->rest_ms
               : LOOK_MS + (rest_ms < AGAIN_MAX_MS ? rest_ms : AGAIN_MAX_MS);
}

static void checker_close(void *state)
{
    struct checker *k = state;

    while (k->places != NULL) {
        forget_unseen(k, UINT64_MAX);
    }
}

const struct job_kind link_checks_job = {
    JOB_NAME("link_checks"),
    .purpose = "compares linked buckets with their remotes",
    .place = JOB_LEADER,
    .may_run = jobs_may_send,
    JOB_STATE(struct checker),
    .round = checker_round,
    .close = checker_close,
};
