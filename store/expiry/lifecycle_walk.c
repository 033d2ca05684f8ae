#include "store/expiry/lifecycle_walk.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/deletion.h"
#include "base/monitor/metrics.h"
#include "base/rng.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/propose.h"
#include "meta/tables/expiry/command_expiry.h"
#include "meta/tables/expiry/meta_due.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/usage/meta_usage.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/expiry/version_end.h"
#include "store/jobs/job.h"
#include "store/jobs/policy_walk.h"
#include "store/jobs/walk_keys.h"
#include "store/objects/link_status.h"
#include "store/objects/tiering/class_plan.h"
#include "store/objects/upload_end.h"
#include "store/store.h"

#define PAGE 1000
/* All writes go through one thread, so a walk rests after each proposal, so
 * many times as long as that took. What is due must keep up with the clients,
 * and takes up to half of that thread. As it commits a thousand keys at once,
 * that is worth more than their half. A new rule's walk only has to end some
 * time, and takes a tenth. */
#define RESTS_IF_DUE 1
#define RESTS_IF_NEW_RULE 9
#define REST_MAX_MS 2000
#define REST_STEP_MS 100 /* between two looks at whether to stop */
/* Another number when the same rules are understood in another way: then all
 * keys are looked at once more. */
#define MEANING 1

/* While the index of a partition is built, its id of the rules (meta_due.h)
 * names that build. So a place belongs to one build, and is void if another
 * has begun since. The id has the high half of the rules' id, random bits, and
 * in its lowest bits these: */
#define ID_KIND 3
#define ID_BUILDING 1
#define ID_COMPLETE 2
#define ID_FRESH 4 /* no key had a time when the build began */
#define ID_NOT_FILLING 8
#define ID_RULES (~(uint64_t)UINT32_MAX)

enum expiry_stage { STAGE_CHANGES, STAGE_TIMES };

/* What a walk remembers between its steps. */
struct lifecycle_memory {
    bool has_asked, may_expire; /* the gate, in the round @round */
    uint64_t round;
    uint64_t total; /* versions that a walk for new rules is about */
};

struct bucket_expiry {
    struct s3_lifecycle rules;   /* may be empty */
    struct store_policy *policy; /* NULL: none */
    uint64_t id;                 /* of those two, or META_DUE_NONE */
};

struct due_list {
    struct command_expiry items[META_DELETE_MAX];
    size_t count;
};

/* One step in one partition of the bucket. */
struct round {
    struct lifecycle_walks *w;
    struct walk_step *step;
    const struct meta_bucket *bucket;
    struct bucket_expiry by;
    struct s3_replication links;
    bool has_links;
    struct meta *part;
    struct policy_walk walk;
    uint64_t pauses; /* job_pauses when it began */
    uint64_t now_ms; /* its own time, by which it judges what is due */
    bool fresh;      /* no key has a time by other rules */
    bool may_keep;   /* versions may be on hold, or retained */
    bool moves;      /* a version is due for the transition job */
    struct due_list due, due_with_replicas;
    struct command_due times[META_DELETE_MAX];
    size_t time_count;
    uint64_t position; /* where the step began */
    /* The key at hand, and when the next of its versions is due. */
    char *key;
    uint64_t next_ms;
    bool goes;   /* some of it is proposed to go */
    bool failed; /* some of it could not be judged */
};

/* A pause waits in the callback. Meanwhile tags and newer versions may change,
 * which the catalogue does not check again, so the step must be repeated. */
static bool is_to_stop(void *arg)
{
    const struct round *r = arg;

    return r->w->stopping(r->w->arg, r->bucket) ||
           job_pauses(r->step->job) != r->pauses;
}

static bool may_expire(const struct round *r)
{
    struct lifecycle_memory *m = r->step->state;

    if (!m->has_asked || m->round != r->w->round) {
        m->has_asked = true;
        m->round = r->w->round;
        m->may_expire = r->w->may_expire(r->w->arg, r->bucket);
    }
    return m->may_expire;
}

static void rest(struct round *r, uint64_t ms)
{
    uint64_t end_ms = clock_mono_ms() + ms, now_ms;

    while ((now_ms = clock_mono_ms()) < end_ms && !is_to_stop(r)) {
        clock_sleep_ms(end_ms - now_ms < REST_STEP_MS ? end_ms - now_ms
                                                      : REST_STEP_MS);
    }
}

static int propose(struct round *r, struct buf *command,
                   struct meta_proposal *p, struct err *err)
{
    uint64_t start_ms = clock_mono_ms(), spent_ms;
    int rc =
        is_to_stop(r) ? ERR_BUSY : meta_propose_wait(r->part, command, p, err);

    buf_free(command);
    spent_ms = (r->walk.due ? RESTS_IF_DUE : RESTS_IF_NEW_RULE) *
               (clock_mono_ms() - start_ms);
    rest(r, spent_ms < REST_MAX_MS ? spent_ms : REST_MAX_MS);
    return rc;
}

/* ---- versions that are due ---- */

/* That the bucket still has these rules, and that deletion is not paused, is
 * asked by propose. */
static int check_due(const struct round *r, const struct due_list *due,
                     struct err *err)
{
    bool ends =
        s3_lifecycle_ends(&r->by.rules) || store_policy_ends(r->by.policy);

    for (size_t i = 0; i < due->count; i++) {
        if (!ends || due->items[i].due_ms > r->now_ms) {
            deletion_refuse(DELETER_EXPIRY, 0,
                            "no rule of the bucket %s has ended a version that "
                            "was chosen",
                            r->bucket->name);
            return err_set(err, ERR_CORRUPT, "a version is not due");
        }
    }
    return 0;
}

static void clear_due(struct due_list *due)
{
    for (size_t i = 0; i < due->count; i++) {
        free((char *)due->items[i].key.p);
    }
    due->count = 0;
}

static int flush_due(struct round *r, struct due_list *due, struct err *err)
{
    struct buf command = {0};
    int rc = check_due(r, due, err);

    if (rc == 0 && due->count > 0) {
        COMMAND(&command, EXPIRE, .bucket = bytes_of(r->bucket->name),
                .items = COMMAND_LIST(due->items, due->count),
                .time_ms = store_date_ms(r->w->store));
        if (due == &r->due_with_replicas) {
            command_add_more(&command, 0,
                             &(struct command_more){.with_replicas = true});
        }
        rc = propose(r, &command, NULL, err);
        metric_add(r->w->expired, rc == 0 ? due->count : 0);
    }
    clear_due(due);
    return rc;
}

static int add_due(struct round *r, struct due_list *due,
                   const struct meta_list_entry *e, uint64_t version,
                   uint64_t due_ms, struct err *err)
{
    due->items[due->count++] =
        (struct command_expiry){bytes_of(mem_strdup(e->name)), version,
                                e->modified_ms, e->size_bytes, due_ms};
    return due->count == META_DELETE_MAX ? flush_due(r, due, err) : 0;
}

/* ---- when to look at a key again ---- */

/* @changes: up to which number they are seen with that; 0: none. */
static int flush_times(struct round *r, uint64_t changes, struct err *err)
{
    struct buf command = {0};
    int rc = 0;

    if (r->time_count > 0 || changes > 0) {
        COMMAND(&command, DUE_TIMES, .bucket = bytes_of(r->bucket->name),
                .position = r->position, .changes = changes,
                .items = COMMAND_LIST(r->times, r->time_count));
        rc = propose(r, &command, NULL, err);
    }
    for (size_t i = 0; i < r->time_count; i++) {
        free((char *)r->times[i].key.p);
    }
    r->time_count = 0;
    return rc;
}

/* All versions of the key were seen. What goes changes the key, so it is looked
 * at again; if something may keep it, it is so by its time. */
static int end_key(struct round *r, struct err *err)
{
    bool never = r->next_ms == S3_LIFECYCLE_NEVER;
    bool has_time = r->walk.due && r->walk.by == META_DUE_BY_TIME;
    bool changes = r->goes && (has_time || !r->may_keep);
    bool needs_time = r->failed ? !has_time : !changes && !(never && r->fresh);
    char *key = r->key;

    r->key = NULL;
    if (key == NULL || !needs_time) {
        free(key);
        return 0;
    }
    r->times[r->time_count++] =
        (struct command_due){bytes_of(key), never ? 0 : r->next_ms};
    return r->time_count == META_DELETE_MAX ? flush_times(r, 0, err) : 0;
}

static void begin_key(struct round *r, const char *key)
{
    r->key = mem_strdup(key);
    r->next_ms = S3_LIFECYCLE_NEVER;
    r->goes = r->failed = false;
}

static void look_again_at(struct round *r, uint64_t at_ms)
{
    at_ms = at_ms > 0 ? at_ms : 1; /* 0 is no time */
    r->next_ms = at_ms < r->next_ms ? at_ms : r->next_ms;
}

/* The key becomes due, or keeps the time at which it became due. */
static int set_aside(struct round *r, int rc, const struct err *why)
{
    if (rc == ERR_NO_BUCKET) {
        return rc;
    }
    walk_set_aside(r->step, why);
    r->failed = true;
    look_again_at(r, r->now_ms);
    return 0;
}

/* ---- one version ---- */

static bool keeps_versions(const struct round *r)
{
    return r->bucket->config[META_CONFIG_VERSIONING].len > 0;
}

/* *@first_ms: by whichever is first. */
static int end_of(const struct round *r, const struct policy_seen *seen,
                  struct version_end *end, uint64_t *first_ms, struct err *err)
{
    int rc = version_end(r->w->store, r->bucket->name, &r->by.rules,
                         keeps_versions(r), seen, end, err);

    if (rc == 0) {
        *first_ms = end->by_rule_ms < end->by_policy_ms ? end->by_rule_ms
                                                        : end->by_policy_ms;
    }
    return rc;
}

/* Let go of it, as the rule or the policy has it. */
static int let_go(struct round *r, const struct policy_seen *seen,
                  const struct version_end *end, struct err *err)
{
    const struct meta_list_entry *e = seen->entry;
    bool by_policy = end->by_policy_ms <= r->now_ms;
    bool names = e->is_latest && !e->is_marker; /* the key names it */
    uint64_t due_ms = by_policy ? end->by_policy_ms : end->by_rule_ms;
    bool is_sent = by_policy && (r->links.flags & LINK_DELETES_EXPIRED) != 0;
    struct due_list *due = is_sent ? &r->due_with_replicas : &r->due;
    bool needed = false;
    int rc = 0;

    if (!may_expire(r)) {
        return 0;
    }
    if (by_policy && seen->verdict.at_end == STORE_END_ERASE) {
        r->step->place.counts.found++; /* The eraser goes by their times. */
        return 0;
    }
    if (r->has_links) {
        rc = link_needs(r->w->store, &r->links, r->bucket->name, e, &needed,
                        err);
    }
    if (rc != 0) {
        return set_aside(r, rc, err);
    }
    if (needed) {
        return 0; /* the key stays due */
    }
    r->goes = true;
    /* It becomes history first, if the bucket has one. */
    if (names) {
        rc = add_due(r, due, e, META_VERSION_CURRENT, due_ms, err);
    }
    return rc == 0 && (by_policy || !names)
               ? add_due(r, due, e, e->version, due_ms, err)
               : rc;
}

/* Makes the key due when its version has to be moved. */
static int see_class(struct round *r, const struct policy_seen *seen,
                     struct err *err)
{
    struct class_plan plan;
    int rc = version_plan(&r->walk, r->bucket, &r->by.rules, r->w->classes,
                          seen, &plan, err);

    if (rc == 0) {
        look_again_at(r, plan.action != CLASS_STAY ? 0 : plan.again_ms);
        r->moves = r->moves || plan.action != CLASS_STAY;
    }
    return rc;
}

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct round *r = arg;
    struct policy_seen locked = *seen;
    struct version_end end;
    uint64_t first;
    int rc = 0;

    metric_add(r->w->looked, 1);
    if (seen->entry->is_latest) {
        rc = end_key(r, err);
        begin_key(r, seen->entry->name);
    }
    if (rc != 0) {
        return rc;
    }
    rc = see_class(r, seen, err);
    if (rc == 0) {
        rc = end_of(r, seen, &end, &first, err);
    }
    if (rc == 0 && first <= r->now_ms && r->may_keep &&
        !seen->entry->is_marker) {
        rc = policy_see_lock(&r->walk, seen, &locked.verdict, err);
        if (rc == 0) {
            rc = end_of(r, &locked, &end, &first, err);
        }
    }
    if (rc != 0) {
        return set_aside(r, rc, err);
    }
    look_again_at(r, first);
    return first <= r->now_ms ? let_go(r, &locked, &end, err) : 0;
}

/* Proposes what is left of a listing's results. @changes as for flush_times. */
static int flush_all(struct round *r, uint64_t changes, struct err *err)
{
    int rc = end_key(r, err);

    if (rc == 0) {
        rc = flush_due(r, &r->due, err);
    }
    if (rc == 0) {
        rc = flush_due(r, &r->due_with_replicas, err);
    }
    if (rc == 0) {
        rc = flush_times(r, changes, err);
    }
    if (rc == 0 && r->moves) {
        atomic_store(&r->w->moves, true);
    }
    return rc;
}

/* ---- the rules, and the state of the index ---- */

/* What the times of keys are by: META_DUE_NONE, or a hash. */
static uint64_t id_of(const struct lifecycle_walks *w,
                      const struct meta_bucket *bucket,
                      const struct bucket_expiry *by)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY};
    uint64_t classes = classes_digest(w->classes);
    uint8_t hash[DIGEST_MAX];
    struct buf b = {0};

    if (!s3_lifecycle_ends(&by->rules) && !store_policy_ends(by->policy) &&
        classes == 0) {
        return META_DUE_NONE;
    }
    put_u8(&b, MEANING);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct meta_config *c = &bucket->config[kinds[i]];
        put_blob(&b, c->value, c->len);
    }
    if (classes != 0) {
        put_u64(&b, classes);
    }
    digest_of(DIGEST_SHA256, b.data, b.len, hash);
    buf_free(&b);
    return load_u64(hash) | ID_COMPLETE;
}

static struct bucket_expiry expiry_of(const struct lifecycle_walks *w,
                                      const struct meta_bucket *bucket)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_LIFECYCLE];
    struct bucket_expiry by = {.policy = policy_of_bucket(bucket)};

    if (c->value != NULL) {
        s3_lifecycle_read(c->value, c->len, &by.rules, NULL);
    }
    by.id = id_of(w, bucket, &by);
    return by;
}

static void expiry_free(struct bucket_expiry *by)
{
    s3_lifecycle_free(&by->rules);
    store_policy_free(by->policy);
}

static bool is_build_for(uint64_t index, uint64_t rules)
{
    return (index & ID_KIND) == ID_BUILDING && index != META_DUE_FILLING &&
           (index & ID_RULES) == (rules & ID_RULES);
}

static int read_index(struct meta *part, const char *bucket, uint64_t *index,
                      struct err *err)
{
    struct meta_bucket is = {.owner = NULL};
    int rc = meta_bucket_get(part, bucket, &is, err);

    *index = is.due;
    meta_bucket_free(&is);
    return rc;
}

static int say_rules(struct round *r, uint64_t rules, bool *more,
                     struct err *err)
{
    struct meta_proposal p = {0};
    struct buf command = {0};
    int rc;

    COMMAND(&command, DUE_RULES, .bucket = bytes_of(r->bucket->name),
            .rules = rules, .position = r->position);
    rc = propose(r, &command, &p, err);
    *more = rc == 0 && p.body != 0;
    return rc;
}

/* If no key has a time, the build need not take any away. Otherwise it writes
 * an item to the log for every key. */
static int begin_build(struct round *r, uint64_t *index, struct err *err)
{
    struct meta_due_place place = {0};
    struct meta_list first = {0};
    bool more;
    int rc = say_rules(r, META_DUE_FILLING, &more, err);

    if (rc == 0) {
        rc = meta_position(r->part, &r->position, err);
    }
    if (rc == 0) {
        rc = meta_due_list(r->part, r->bucket->name, META_DUE_BY_TIME,
                           INT64_MAX, 1, &place, &first, err);
    }
    *index = (r->by.id & ID_RULES) |
             (rng_u64() & ~(ID_RULES | ID_FRESH | ID_KIND)) | ID_NOT_FILLING |
             (first.count == 0 ? ID_FRESH : 0) | ID_BUILDING;
    meta_list_free(&first);
    return rc == 0 ? say_rules(r, *index, &more, err) : rc;
}

/* Makes sure that the index of @part is complete for the bucket's rules, or is
 * being built for them. The position comes first, so that the catalogue refuses
 * this step's commands if another build begins after the look. */
static int open_index_in(struct round *r, struct meta *part, uint64_t *index,
                         struct err *err)
{
    int rc = meta_position(part, &r->position, err);

    r->part = part;
    if (rc == 0) {
        rc = read_index(part, r->bucket->name, index, err);
    }
    if (rc != 0 || *index == r->by.id || is_build_for(*index, r->by.id)) {
        return rc;
    }
    return begin_build(r, index, err);
}

/* The first partition is the first to have an index, and the last. */
static int open_index(struct round *r, uint64_t *index, struct err *err)
{
    int rc = 0;

    if (r->bucket->due == META_DUE_NONE) {
        rc = open_index_in(r, meta_partition(r->w->store->meta, 0), index, err);
    }
    return rc == 0 ? open_index_in(r, r->step->part, index, err) : rc;
}

/* ---- steps ---- */

static int take_step(struct walk_step *s,
                     int (*work)(struct round *r, struct err *err),
                     struct err *err)
{
    const struct meta_config *config = s->bucket->config;
    const struct meta_config *link = &config[META_CONFIG_REPLICATION];
    struct round *r = mem_alloc(sizeof *r);
    int rc;

    r->w = s->arg;
    r->step = s;
    r->pauses = job_pauses(s->job);
    r->bucket = s->bucket;
    r->by = expiry_of(r->w, s->bucket);
    r->has_links = s3_replication_read(link->value, link->len, &r->links);
    r->part = s->part;
    r->now_ms = meta_clock_ms(s->part);
    r->may_keep = config[META_CONFIG_OBJECT_LOCK].len > 0 ||
                  store_policy_locks(r->by.policy);
    r->walk = (struct policy_walk){.store = r->w->store,
                                   .bucket = s->bucket->name,
                                   .prefix = "",
                                   .policy = r->by.policy,
                                   .now_ms = r->now_ms,
                                   .part = s->part,
                                   .stopping = is_to_stop,
                                   .see = see,
                                   .arg = r};
    rc = work(r, err);
    expiry_free(&r->by);
    s3_replication_free(&r->links);
    free(r->key);
    clear_due(&r->due);
    clear_due(&r->due_with_replicas);
    for (size_t i = 0; i < r->time_count; i++) {
        free((char *)r->times[i].key.p);
    }
    free(r);
    return rc;
}

static int erase_ended(struct walk_step *s, struct err *err)
{
    const struct lifecycle_walks *w = s->arg;

    return s->counts.found > 0 ? w->erase_ended(w->arg, s->bucket->name, err)
                               : 0;
}

/* ---- the walk through what has changed, and what is due ---- */

static int plan_expiry(void *arg, const struct meta_bucket *bucket,
                       uint64_t *tag, struct err *err)
{
    struct bucket_expiry by = expiry_of(arg, bucket);

    (void)err;
    *tag = by.id;
    expiry_free(&by);
    return 0;
}

static int see_changes(struct round *r, struct err *err)
{
    struct walk_place *place = &r->step->place;
    uint64_t later = 0, index;
    int rc =
        meta_due_changes(r->part, r->bucket->name, PAGE, &r->walk.until, err);

    r->walk.by = META_DUE_BY_CHANGE;
    r->walk.horizon = place->position;
    if (rc == 0 && r->walk.until > 0) {
        rc = policy_walk(&r->walk, err);
        rc = rc == 0 ? flush_all(r, r->walk.until, err) : rc;
    }
    if (rc == 0 && r->walk.until > 0) {
        rc = meta_due_changes(r->part, r->bucket->name, 1, &later, err);
        /* The catalogue refuses a position from before those changes. */
        rc = rc == 0 ? open_index(r, &index, err) : rc;
    }
    place->began_ms = r->now_ms; /* as set_aside has dated its keys */
    if (later == 0 || later >= place->position) {
        place->stage = STAGE_TIMES;
        place->at = 0;
        walk_place_move(place, "");
    }
    return rc;
}

/* While changes are left, a step takes a page of them and a page of what is due
 * by now. So neither list waits for the other's backlog. */
static int expire_some(struct round *r, struct err *err)
{
    struct walk_place *place = &r->step->place;
    uint64_t index;
    int rc = open_index(r, &index, err);

    r->walk.due = true;
    if (rc == 0 && place->stage == STAGE_CHANGES) {
        rc = see_changes(r, err);
    }
    if (rc != 0) {
        return rc;
    }
    r->walk.by = META_DUE_BY_TIME;
    rc = policy_walk_due(&r->walk, r->step, PAGE, err);
    place->has_ended = place->has_ended && place->stage == STAGE_TIMES;
    return rc == 0 ? flush_all(r, 0, err) : rc;
}

static int step_expiry(struct walk_step *s, struct err *err)
{
    return take_step(s, expire_some, err);
}

static const struct walk_kind expiry_walk = {
    .name = WALK_EXPIRY,
    .state_size = sizeof(struct lifecycle_memory),
    .plan = plan_expiry,
    .step = step_expiry,
    .end = erase_ended,
};

/* ---- the walk for new rules ---- */

static int plan_rules(void *arg, const struct meta_bucket *bucket,
                      uint64_t *tag, struct err *err)
{
    const struct lifecycle_walks *w = arg;
    struct meta *m = w->store->meta;
    uint64_t rules, index = bucket->due;
    int rc = plan_expiry(arg, bucket, &rules, err);

    for (unsigned i = 1; i < meta_partitions(m) && rc == 0 && index == rules &&
                         rules != META_DUE_NONE;
         i++) {
        rc = read_index(meta_partition(m, i), bucket->name, &index, err);
        if (rc == ERR_NO_BUCKET) { /* That partition has no key of it yet. */
            index = rules;
            rc = 0;
        }
    }
    *tag = index != rules ? rules | 1 : 0;
    return rc;
}

int lifecycle_scan_is_due(struct store *store, const struct classes *classes,
                          const struct meta_bucket *bucket, bool *is_due,
                          struct err *err)
{
    struct lifecycle_walks w = {.store = store, .classes = classes};
    uint64_t tag;
    int rc = plan_rules(&w, bucket, &tag, err);

    *is_due = rc == 0 && tag != 0;
    return rc;
}

/* Such a walk can take hours, so its progress is shown. */
static int count_versions(struct walk_step *s, struct err *err)
{
    const struct lifecycle_walks *w = s->arg;
    struct lifecycle_memory *memory = s->state;
    struct meta *m = w->store->meta;
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(m) && rc == 0; i++) {
        uint64_t count = 0;
        rc = meta_usage_versions(meta_partition(m, i), s->bucket->name, &count,
                                 err);
        memory->total += count;
    }
    return rc;
}

/* The first partition's steps remove all indexes, and its own last. */
static int remove_some(struct round *r, struct err *err)
{
    struct meta *m = r->w->store->meta;
    unsigned left = r->part == meta_partition(m, 0) ? meta_partitions(m) : 0;
    uint64_t index = META_DUE_NONE;
    bool more = false;
    int rc = 0;

    while (rc == 0 && left > 0 && index == META_DUE_NONE) {
        r->part = meta_partition(m, --left);
        rc = read_index(r->part, r->bucket->name, &index, err);
        rc = rc == ERR_NO_BUCKET && left > 0 ? 0 : rc;
    }
    if (rc == 0 && index != META_DUE_NONE) {
        rc = say_rules(r, META_DUE_NONE, &more, err);
    }
    r->step->place.has_ended = left == 0 && !more;
    return rc;
}

static int build_some(struct round *r, struct err *err)
{
    const struct lifecycle_memory *memory = r->step->state;
    struct walk_step *s = r->step;
    uint64_t index, items;
    bool more;
    int rc = open_index(r, &index, err);

    if (rc != 0 || index == r->by.id) {
        s->place.has_ended = true;
        return rc;
    }
    /* Only the changes since the build began are listed for the other walk. */
    if (s->place.stage != index) {
        rc = walk_place_begin(r->part, &s->place, err);
        s->place.stage = index;
    }
    items = s->place.counts.items;
    job_begin(s->job, memory->total, "applying new expiry rules to %s",
              r->bucket->name);
    job_continue(s->job, s->counts.items, s->counts.spent_ms);
    r->fresh = (index & ID_FRESH) != 0;
    if (rc == 0) {
        rc = policy_walk_keys(&r->walk, s, err);
    }
    if (rc == 0) {
        job_did(s->job, s->place.counts.items - items);
        rc = flush_all(r, 0, err);
    }
    return rc == 0 && s->place.has_ended ? say_rules(r, r->by.id, &more, err)
                                         : rc;
}

static int apply_rules(struct round *r, struct err *err)
{
    return r->by.id == META_DUE_NONE ? remove_some(r, err) : build_some(r, err);
}

static int step_rules(struct walk_step *s, struct err *err)
{
    return take_step(s, apply_rules, err);
}

static const struct walk_kind rules_walk = {
    .name = WALK_EXPIRY_RULES,
    .is_for_new_rule = true,
    .state_size = sizeof(struct lifecycle_memory),
    .plan = plan_rules,
    .begin = count_versions,
    .step = step_rules,
    .end = erase_ended,
};

/* ---- the walk through uploads ---- */

static int plan_uploads(void *arg, const struct meta_bucket *bucket,
                        uint64_t *tag, struct err *err)
{
    const struct meta_config *c = &bucket->config[META_CONFIG_LIFECYCLE];
    struct bucket_expiry by = expiry_of(arg, bucket);

    (void)err;
    *tag =
        upload_end_has_rule(&by.rules) ? crc64nvme(0, c->value, c->len) | 1 : 0;
    expiry_free(&by);
    return 0;
}

static int see_upload(void *arg, const struct walk_item *item, struct err *err)
{
    const struct meta_list_entry *e = item->entry;
    struct round *r = arg;
    struct store *store = r->w->store;
    const struct upload_end end =
        upload_end_of(&r->by.rules, e->name, e->modified_ms);
    int rc;

    if (end.rule == NULL || end.at_ms > r->now_ms || !may_expire(r)) {
        return 0;
    }
    if (is_to_stop(r)) {
        return ERR_BUSY;
    }
    rc = PROPOSE(store->meta, err, UPLOAD_ABORT,
                 .bucket = bytes_of(r->bucket->name), .key = bytes_of(e->name),
                 .upload = e->upload, .time_ms = clock_real_ms());
    metric_add(r->w->aborted, rc == 0);
    /* With ERR_NO_UPLOAD, its owner was faster. */
    return rc == 0 || rc == ERR_NO_UPLOAD ? 0 : set_aside(r, rc, err);
}

static int abort_some(struct round *r, struct err *err)
{
    return walk_uploads(r->step, see_upload, r, err);
}

static int step_uploads(struct walk_step *s, struct err *err)
{
    return take_step(s, abort_some, err);
}

static const struct walk_kind uploads_walk = {
    .name = WALK_UPLOADS,
    .state_size = sizeof(struct lifecycle_memory),
    .plan = plan_uploads,
    .step = step_uploads,
};

void lifecycle_walks_add(struct walker *walker,
                         const struct meta_bucket *bucket)
{
    walker_add(walker, &expiry_walk, bucket);
    walker_add(walker, &rules_walk, bucket);
    walker_add(walker, &uploads_walk, bucket);
}
