#include "store/expiry/version_end.h"

#include "base/err.h"
#include "meta/meta.h"
#include "meta/tables/objects/meta_cursor.h"
#include "store/jobs/policy_walk.h"
#include "store/objects/tiering/class_plan.h"
#include "store/store.h"

#define NEVER S3_LIFECYCLE_NEVER

/* The tags of a version, which its row alone has. */
static int read_tags(struct store *store, const char *bucket,
                     const struct meta_list_entry *e, struct s3_tags *out,
                     struct err *err)
{
    struct meta_object o = {0};
    int rc = meta_listed_get_whole(store->meta, bucket, e, false, &o, err);

    if (rc == 0 && o.tags_len > 0) {
        s3_tags_stored(o.tags, o.tags_len, out, NULL);
    }
    meta_object_free(&o);
    /* Gone since it was listed. */
    return rc == ERR_NO_KEY || rc == ERR_NO_VERSION ? 0 : rc;
}

static int by_rules(struct store *store, const char *bucket,
                    const struct s3_lifecycle *rules,
                    const struct policy_seen *seen, struct version_end *out,
                    struct err *err)
{
    const struct s3_lifecycle_rule **rule = &out->rule;
    const struct meta_list_entry *e = seen->entry;
    struct s3_tags tags = {0};
    struct s3_lifecycle_object o = {e->name, e->size_bytes, e->modified_ms,
                                    &tags};
    int rc = 0;

    if (e->is_marker && e->is_latest) {
        if (seen->alone) {
            out->by_rule_ms =
                s3_lifecycle_marker(rules, e->name, e->modified_ms, rule);
        }
        return 0;
    }
    if (!e->is_marker && s3_lifecycle_needs_tags(rules)) {
        rc = read_tags(store, bucket, e, &tags, err);
    }
    if (rc != 0) {
        return rc;
    }
    /* A marker that another version hides counts as one of those: AWS lets it
     * go as it does them. */
    out->by_rule_ms = e->is_latest ? s3_lifecycle_current(rules, &o, rule)
                                   : s3_lifecycle_noncurrent(
                                         rules, &o, seen->version->since_ms,
                                         seen->version->newer, rule);
    s3_tags_free(&tags);
    return 0;
}

static uint64_t by_policy(const struct policy_seen *seen)
{
    const struct store_verdict *v = &seen->verdict;

    if (v->ends_ms == 0) {
        return NEVER;
    }
    if (seen->entry->is_marker && seen->entry->is_latest) {
        return seen->alone ? 0 : NEVER; /* it only tells that there was more */
    }
    return v->ends_ms;
}

/* What would remove it waits for what keeps it. */
static uint64_t when_kept(uint64_t end_ms, const struct store_verdict *v)
{
    return v->kept == STORE_KEPT_HOLD ? NEVER
           : end_ms < v->until_ms     ? v->until_ms
                                      : end_ms;
}

int version_end(struct store *store, const char *bucket,
                const struct s3_lifecycle *rules, bool keeps,
                const struct policy_seen *seen, struct version_end *out,
                struct err *err)
{
    struct version_end end = {NEVER, NEVER, NULL};
    int rc = by_rules(store, bucket, rules, seen, &end, err);

    if (rc != 0) {
        return rc;
    }
    end.by_policy_ms = when_kept(by_policy(seen), &seen->verdict);
    if (!(seen->entry->is_latest && keeps)) {
        end.by_rule_ms = when_kept(end.by_rule_ms, &seen->verdict);
    }
    *out = end;
    return 0;
}

static uint64_t kept_ms(const struct store_verdict *v)
{
    return v->kept == STORE_KEPT_HOLD        ? NEVER
           : v->kept == STORE_KEPT_RETENTION ? v->until_ms
                                             : 0;
}

int version_plan(const struct policy_walk *walk,
                 const struct meta_bucket *bucket,
                 const struct s3_lifecycle *rules,
                 const struct classes *classes, const struct policy_seen *seen,
                 struct class_plan *out, struct err *err)
{
    const struct meta_list_entry *e = seen->entry;
    struct s3_tags tags = {0};
    struct class_facts f = {
        .object = {e->name, e->size_bytes, e->modified_ms, &tags},
        .is_latest = e->is_latest,
        .since_ms = seen->version->since_ms,
        .newer = seen->version->newer,
        .resident = walk->policy != NULL && walk->policy->realm != 0,
        .kept_ms = kept_ms(&seen->verdict)};
    struct store_verdict locked;
    int rc = 0;

    *out = (struct class_plan){.action = CLASS_STAY, .again_ms = NEVER};
    if (e->is_marker || classes == NULL || classes->count == 0) {
        return 0;
    }
    class_marks_read(e->attrs, e->attrs_len, &f.marks);
    if (e->size_bytes >= CLASS_BYTES_MIN && s3_lifecycle_needs_tags(rules)) {
        rc = read_tags(walk->store, walk->bucket, e, &tags, err);
    }
    if (rc == 0) {
        class_plan(classes, rules, &f, walk->now_ms, out);
    }
    if (rc == 0 && out->to != NULL && class_is_remote(out->to) &&
        bucket->config[META_CONFIG_OBJECT_LOCK].len > 0) {
        rc = policy_see_lock(walk, seen, &locked, err);
        if (rc == 0) {
            f.kept_ms = kept_ms(&locked);
            class_plan(classes, rules, &f, walk->now_ms, out);
        }
    }
    s3_tags_free(&tags);
    return rc;
}
