#include "store/expiry/lifecycle_walk.h"

#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/monitor/deletion.h"
#include "base/monitor/metrics.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/propose.h"
#include "meta/tables/expiry/command_expiry.h"
#include "meta/tables/expiry/meta_due.h"
#include "meta/tables/objects/command_object.h"
#include "meta/tables/objects/meta_cursor.h"
#include "meta/tables/usage/meta_usage.h"
#include "store/expiry/version_end.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/link_status.h"
#include "store/objects/tiering/class_plan.h"
#include "store/objects/upload_end.h"
#include "store/store.h"

#define PAGE 1000
/* After a proposal it rests so many times as long as that took: all writes go
 * through one thread, which has the other nine tenths for requests. */
#define RESTS 9
#define REST_MAX_MS 2000
#define REST_STEP_MS 100 /* between two looks at whether to stop */
/* Another number when the same rules are understood in another way: then all
 * keys are looked at once more. */
#define MEANING 1

/* One partition of the bucket. */
struct round {
    struct lifecycle_walk *w;
    struct meta *part;
    struct policy_walk walk;
    uint64_t now_ms; /* its own time, by which it judges what is due */
    bool fresh;      /* no key has a time yet */
    bool may_keep;   /* versions may be on hold, or retained */
    struct command_expiry due[META_DELETE_MAX];
    size_t due_count;
    struct command_due times[META_DELETE_MAX];
    size_t time_count;
    uint64_t position; /* where the walk began */
    bool counted; /* all versions are gone through, and their number was told */
    /* The key at hand, and when the next of its versions is due. */
    char *key;
    uint64_t next_ms;
    bool goes; /* some of it is proposed to go */
};

static void rest(const struct round *r, uint64_t ms)
{
    uint64_t end_ms = clock_mono_ms() + ms, now_ms;

    while ((now_ms = clock_mono_ms()) < end_ms && !r->w->stopping(r->w->arg)) {
        clock_sleep_ms(end_ms - now_ms < REST_STEP_MS ? end_ms - now_ms
                                                      : REST_STEP_MS);
    }
}

static int propose(struct round *r, struct buf *command,
                   struct meta_proposal *p, struct err *err)
{
    uint64_t start_ms = clock_mono_ms(), spent_ms;
    int rc = r->w->stopping(r->w->arg)
                 ? ERR_BUSY
                 : meta_propose_wait(r->part, command, p, err);

    buf_free(command);
    spent_ms = RESTS * (clock_mono_ms() - start_ms);
    rest(r, spent_ms < REST_MAX_MS ? spent_ms : REST_MAX_MS);
    return rc;
}

/* ---- versions that are due ---- */

/* That the bucket still has these rules, and that deletion is not paused, is
 * asked by propose. */
static int check_due(const struct round *r, struct err *err)
{
    bool ends =
        s3_lifecycle_ends(r->w->rules) || store_policy_ends(r->w->policy);

    for (size_t i = 0; i < r->due_count; i++) {
        if (!ends || r->due[i].due_ms > r->now_ms) {
            deletion_refuse(DELETER_EXPIRY, 0,
                            "no rule of the bucket %s has ended a version that "
                            "was chosen",
                            r->w->bucket->name);
            return err_set(err, ERR_CORRUPT, "a version is not due");
        }
    }
    return 0;
}

static int flush_due(struct round *r, struct err *err)
{
    struct buf command = {0};
    int rc = check_due(r, err);

    if (rc == 0 && r->due_count > 0) {
        COMMAND(&command, EXPIRE, .bucket = bytes_of(r->w->bucket->name),
                .items = COMMAND_LIST(r->due, r->due_count),
                .time_ms = store_date_ms(r->w->store));
        rc = propose(r, &command, NULL, err);
        metric_add(r->w->expired, rc == 0 ? r->due_count : 0);
    }
    for (size_t i = 0; i < r->due_count; i++) {
        free((char *)r->due[i].key.p);
    }
    r->due_count = 0;
    return rc;
}

static int add_due(struct round *r, const struct meta_list_entry *e,
                   uint64_t version, uint64_t due_ms, struct err *err)
{
    r->due[r->due_count++] =
        (struct command_expiry){bytes_of(mem_strdup(e->name)), version,
                                e->modified_ms, e->size_bytes, due_ms};
    return r->due_count == META_DELETE_MAX ? flush_due(r, err) : 0;
}

/* ---- when to look at a key again ---- */

/* @changes: up to which number they are seen with that; 0: none. */
static int flush_times(struct round *r, uint64_t changes, struct err *err)
{
    struct buf command = {0};
    int rc = 0;

    if (r->time_count > 0 || changes > 0) {
        COMMAND(&command, DUE_TIMES, .bucket = bytes_of(r->w->bucket->name),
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
    char *key = r->key;

    r->key = NULL;
    if (key == NULL || changes || (never && r->fresh)) {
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
    r->goes = false;
}

/* ---- one version ---- */

static bool keeps_versions(const struct round *r)
{
    return r->w->bucket->config[META_CONFIG_VERSIONING].len > 0;
}

/* *@first_ms: by whichever is first. */
static int end_of(const struct round *r, const struct policy_seen *seen,
                  struct version_end *end, uint64_t *first_ms, struct err *err)
{
    int rc = version_end(r->w->store, r->w->bucket->name, r->w->rules,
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
    bool needed = false;
    int rc = 0;

    if (!r->w->may_expire(r->w->arg)) {
        return 0;
    }
    if (by_policy && seen->verdict.at_end == STORE_END_ERASE) {
        r->w->erases = true; /* it finds them by their times */
        return 0;
    }
    if (r->w->links != NULL) {
        rc = link_needs(r->w->store, r->w->links, r->w->bucket->name, e,
                        &needed, err);
    }
    if (rc != 0 || needed) {
        return rc; /* the key stays due */
    }
    r->goes = true;
    /* It becomes history first, if the bucket has one. */
    if (names) {
        rc = add_due(r, e, META_VERSION_CURRENT, due_ms, err);
    }
    return rc == 0 && (by_policy || !names)
               ? add_due(r, e, e->version, due_ms, err)
               : rc;
}

/* Makes the key due when its version has to be moved. */
static int see_class(struct round *r, const struct policy_seen *seen,
                     struct err *err)
{
    struct class_plan plan;
    uint64_t at_ms;
    int rc = version_plan(&r->walk, r->w->bucket, r->w->rules, r->w->classes,
                          seen, &plan, err);

    if (rc == 0) {
        at_ms =
            plan.action != CLASS_STAY ? 1 : plan.again_ms; /* 0 is no time */
        r->next_ms = at_ms < r->next_ms ? at_ms : r->next_ms;
        r->w->moves = r->w->moves || plan.action != CLASS_STAY;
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
    if (r->counted) {
        r->w->did(r->w->arg);
    }
    if (seen->entry->is_latest) {
        rc = end_key(r, err);
        begin_key(r, seen->entry->name);
    }
    if (rc == 0) {
        rc = see_class(r, seen, err);
    }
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
        return rc;
    }
    first = first > 0 ? first : 1; /* 0 is no time */
    r->next_ms = first < r->next_ms ? first : r->next_ms;
    return first <= r->now_ms ? let_go(r, &locked, &end, err) : 0;
}

/* ---- one partition ---- */

static bool is_to_stop(void *arg)
{
    const struct round *r = arg;

    return r->w->stopping(r->w->arg);
}

/* All versions that @walk is about. */
static int go_through(struct round *r, const struct policy_walk *walk,
                      struct err *err)
{
    int rc = meta_position(r->part, &r->position, err);

    r->walk = *walk;
    r->walk.store = r->w->store;
    r->walk.bucket = r->w->bucket->name;
    r->walk.prefix = "";
    r->walk.policy = r->w->policy;
    r->walk.now_ms = r->now_ms;
    r->walk.part = r->part;
    r->walk.stopping = is_to_stop;
    r->walk.see = see;
    r->walk.arg = r;
    if (rc == 0) {
        rc = policy_walk(&r->walk, err);
    }
    if (rc == 0) {
        rc = end_key(r, err);
    }
    if (rc == 0) {
        rc = flush_due(r, err);
    }
    return rc == 0
               ? flush_times(
                     r, walk->by == META_DUE_BY_CHANGE ? walk->until : 0, err)
               : rc;
}

/* What has changed, some at a time, then what is due. */
static int go_on(struct round *r, struct err *err)
{
    struct policy_walk walk = {.due = true, .by = META_DUE_BY_CHANGE};
    uint64_t end = 0;
    int rc = meta_position(r->part, &end, err);

    do {
        rc = rc != 0 ? rc
                     : meta_due_changes(r->part, r->w->bucket->name, PAGE,
                                        &walk.until, err);
        if (rc == 0 && walk.until > 0) {
            rc = go_through(r, &walk, err);
        }
    } while (rc == 0 && walk.until > 0 && walk.until < end);
    walk.by = META_DUE_BY_TIME;
    walk.until = r->now_ms;
    return rc == 0 ? go_through(r, &walk, err) : rc;
}

static int say_rules(struct round *r, uint64_t rules, bool *more,
                     struct err *err)
{
    struct meta_proposal p = {0};
    struct buf command = {0};
    int rc;

    COMMAND(&command, DUE_RULES, .bucket = bytes_of(r->w->bucket->name),
            .rules = rules, .position = r->position);
    rc = propose(r, &command, &p, err);
    *more = rc == 0 && p.body != 0;
    return rc;
}

/* Say how many versions there are to go through: that can take hours. */
static int count_all(struct round *r, struct err *err)
{
    uint64_t count;
    int rc = meta_usage_versions(r->part, r->w->bucket->name, &count, err);

    if (rc == 0) {
        r->w->begins(r->w->arg, count);
        r->counted = true;
    }
    return rc;
}

/* If no key has a time, the walk need not take any away. Otherwise it writes an
 * item to the log for every key. */
static int see_if_fresh(struct round *r, struct err *err)
{
    struct meta_due_place place = {0};
    struct meta_list first = {0};
    int rc = meta_due_list(r->part, r->w->bucket->name, META_DUE_BY_TIME,
                           INT64_MAX, 1, &place, &first, err);

    r->fresh = first.count == 0;
    meta_list_free(&first);
    return rc;
}

/* All keys by other rules than before. */
static int begin_anew(struct round *r, uint64_t rules, struct err *err)
{
    bool more = true;
    int rc = 0;

    if (rules == META_DUE_NONE) {
        while (rc == 0 && more) {
            rc = say_rules(r, rules, &more, err);
        }
        return rc;
    }
    rc = count_all(r, err);
    if (rc == 0) {
        rc = say_rules(r, META_DUE_FILLING, &more, err);
    }
    if (rc == 0) {
        rc = see_if_fresh(r, err);
    }
    if (rc == 0) {
        rc = go_through(r, &(struct policy_walk){.due = false}, err);
        r->counted = false;
    }
    return rc == 0 ? say_rules(r, rules, &more, err) : rc;
}

static int walk_part(struct lifecycle_walk *w, struct meta *part,
                     uint64_t rules, struct err *err)
{
    struct round *r = mem_alloc(sizeof *r);
    struct meta_bucket is = {.owner = NULL};
    int rc = meta_bucket_get(part, w->bucket->name, &is, err);

    r->w = w;
    r->part = part;
    r->now_ms = meta_clock_ms(part);
    r->may_keep = w->bucket->config[META_CONFIG_OBJECT_LOCK].len > 0 ||
                  store_policy_locks(w->policy);
    if (rc == 0 && is.due != rules) {
        rc = begin_anew(r, rules, err);
    } else if (rc == 0 && rules != META_DUE_NONE) {
        rc = go_on(r, err);
    }
    meta_bucket_free(&is);
    free(r->key);
    for (size_t i = 0; i < r->due_count; i++) {
        free((char *)r->due[i].key.p);
    }
    for (size_t i = 0; i < r->time_count; i++) {
        free((char *)r->times[i].key.p);
    }
    free(r);
    return rc;
}

/* What the times of keys are by: META_DUE_NONE, or a hash that is neither that
 * nor META_DUE_FILLING. */
static uint64_t rules_of(const struct lifecycle_walk *w)
{
    static const enum meta_config_kind kinds[] = {META_CONFIG_LIFECYCLE,
                                                  META_CONFIG_STORE_POLICY};
    uint64_t classes = classes_digest(w->classes);
    uint8_t hash[DIGEST_MAX];
    struct buf b = {0};

    if (!s3_lifecycle_ends(w->rules) && !store_policy_ends(w->policy) &&
        classes == 0) {
        return META_DUE_NONE;
    }
    put_u8(&b, MEANING);
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        const struct meta_config *c = &w->bucket->config[kinds[i]];
        put_blob(&b, c->value, c->len);
    }
    if (classes != 0) {
        put_u64(&b, classes);
    }
    digest_of(DIGEST_SHA256, b.data, b.len, hash);
    buf_free(&b);
    return load_u64(hash) | 2;
}

static int walk_versions(struct lifecycle_walk *w, struct err *err)
{
    uint64_t rules = rules_of(w);
    unsigned count = meta_partitions(w->store->meta);
    int rc = 0;

    if (rules == META_DUE_NONE && w->bucket->due == META_DUE_NONE) {
        return 0;
    }
    for (unsigned i = 0; i < count && rc == 0; i++) {
        /* The first is the first to have times, and the last. */
        unsigned n = rules != META_DUE_NONE ? i : count - 1 - i;
        rc = walk_part(w, meta_partition(w->store->meta, n), rules, err);
    }
    return rc;
}

/* ---- uploads ---- */

static bool aborts(const struct s3_lifecycle *l)
{
    for (size_t i = 0; i < l->count; i++) {
        if (l->rules[i].enabled && l->rules[i].abort_days > 0) {
            return true;
        }
    }
    return false;
}

static int see_upload(struct lifecycle_walk *w, const struct meta_list_entry *e,
                      struct err *err)
{
    const struct upload_end end = upload_end_of(
        w->rules, w->store->options->upload_expiry_ms, e->name, e->modified_ms);
    int rc;

    if (end.rule == NULL || end.at_ms > w->now_ms || !w->may_expire(w->arg)) {
        return 0;
    }
    rc = PROPOSE(w->store->meta, err, UPLOAD_ABORT,
                 .bucket = bytes_of(w->bucket->name), .key = bytes_of(e->name),
                 .upload = e->upload, .time_ms = clock_real_ms());
    if (rc == ERR_NO_UPLOAD) {
        return 0; /* its owner was faster */
    }
    metric_add(w->aborted, rc == 0);
    return rc;
}

static int walk_uploads(struct lifecycle_walk *w, struct err *err)
{
    struct meta_cursor c =
        meta_cursor_uploads(w->store->meta, w->bucket->name, "");
    const struct meta_list_entry *e;
    int rc = 0;

    while (rc == 0 && !w->stopping(w->arg) &&
           (e = meta_cursor_next(&c)) != NULL) {
        rc = see_upload(w, e, err);
    }
    return meta_cursor_close(&c, rc, err);
}

int lifecycle_walk(struct lifecycle_walk *w, struct err *err)
{
    int rc = walk_versions(w, err);

    return rc == 0 && aborts(w->rules) ? walk_uploads(w, err) : rc;
}
