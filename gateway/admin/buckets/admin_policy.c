/* Policies of the store's own (policy/store_policy.h) below /-/: /-/policy.
 *
 *     GET ?bucket=B          {"bucket":B,"policy":{...}}, null when it has none
 *     GET ?bucket=B&key=K    what it means for each version of a key, and why
 *     GET ?bucket=B&removal  also has the notices that DELETE would give
 *     POST                   the body is the policy of the bucket that it names
 *     POST ?copied           the body is a policy in its stored form
 *     POST ?dry-run          what it would mean for what is there, changing
 *                            nothing; with &after=K, the "next" of the answer
 *                            before, only more of what it lists; with
 *                            &slice=N, only of about N versions
 *     DELETE ?bucket=B
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/units.h"
#include "gateway/access/s3_access.h"
#include "gateway/admin/admin.h"
#include "gateway/admin/buckets/policy_notices.h"
#include "gateway/admin/buckets/redact_names.h"
#include "gateway/admin/buckets/rule_slips.h"
#include "gateway/edge/device_policy.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/notices.h"
#include "gateway/http/request.h"
#include "meta/command/revision.h"
#include "meta/meta.h"
#include "meta/tables/buckets/command_bucket.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/buckets/meta_record.h"
#include "meta/tables/registry/meta_cluster.h"
#include "policy/kept_locks.h"
#include "policy/object_facts.h"
#include "policy/policy_text.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/s3_replication.h"
#include "store/documents/version_id.h"
#include "store/expiry/version_end.h"
#include "store/jobs/key_slice.h"
#include "store/jobs/policy_walk.h"
#include "store/keys/master_keys.h"
#include "store/objects/bucket_rules.h"
#include "store/open/layout.h"
#include "store/open/open.h"
#include "store/remotes/links/link_locks.h"
#include "store/remotes/sites/site_group.h"
#include "store/rewrite/recode.h"
#include "store/store.h"
#include "store/tasks/residency.h"

/* Versions that an answer names, and the others of the last one's key. */
#define LISTED_MAX 100

static const char *name_of(const struct store_rule *rule)
{
    return rule != NULL ? rule->name : "";
}

/* ---- what it means ---- */

struct report {
    struct request *request;
    const char *key;   /* NULL: of all, what is about to change */
    const char *after; /* of those after this key, and no counts; NULL */
    struct key_slice slice;
    uint64_t now_ms, versions, held, retained, due, due_bytes, unsealed,
        elsewhere, recoded;
    uint64_t due_in_day, due_later, without_purpose;
    const struct store_policy *policy;
    size_t listed;
    char *last; /* key of the last that was listed */
    bool full;  /* and more are to be */
    const char *bucket;
    struct s3_lifecycle lifecycle; /* read only if there is a @key */
    bool is_versioned;
};

/* Says what a lifecycle rule does to the version before the policy ends it. */
static void lifecycle_json(const struct report *p,
                           const struct policy_seen *seen,
                           const struct version_end *end)
{
    struct json_writer *w = p->request->json;
    bool hides =
        seen->entry->is_latest && !seen->entry->is_marker && p->is_versioned;

    if (end->by_rule_ms >= end->by_policy_ms) {
        return;
    }
    json_write_object(w, "lifecycle");
    json_write_text(w, "rule", end->rule->id);
    json_write_u64(w, "ends_ms", end->by_rule_ms);
    json_write_text(w, "at_end", hides ? "hide" : "delete");
    json_write_end(w);
}

static void version_json(const struct report *p, const struct policy_seen *seen,
                         const struct version_end *end)
{
    struct json_writer *w = p->request->json;
    static const char *const kept[] = {"", "hold", "retention"};
    const struct meta_list_entry *e = seen->entry;
    const struct store_verdict *v = &seen->verdict;
    char version[VERSION_ID_TEXT], code[EC_POLICY_TEXT_MAX] = "";

    if (v->recoded_by != NULL) {
        ec_policy_text(v->recoded_by->recode, code);
    }
    json_write_object(w, NULL);
    json_write_text(w, "key", e->name);
    json_write_text(w, "version", version_id_shown(e->version, e->id, version));
    json_write_bool(w, "latest", e->is_latest);
    json_write_bool(w, "marker", e->is_marker);
    json_write_u64(w, "modified_ms", e->modified_ms);
    json_write_u64(w, "bytes", e->size_bytes);
    json_write_text(w, "kept", kept[v->kept]);
    json_write_text(w, "mode", store_mode_text(v->mode));
    json_write_u64(w, "until_ms", v->until_ms);
    json_write_text(w, "kept_by", name_of(v->kept_by));
    json_write_u64(w, "ends_ms", v->ends_ms);
    json_write_text(w, "at_end", store_end_text(v->at_end));
    json_write_text(w, "ended_by", name_of(v->ended_by));
    json_write_bool(w, "due", policy_is_due(seen, p->now_ms));
    json_write_bool(w, "elsewhere", seen->elsewhere);
    json_write_text(w, "recode", code);
    json_write_u64(w, "recode_ms", v->recode_ms);
    json_write_text(w, "recoded_by", name_of(v->recoded_by));
    json_write_text(w, "unsealed_by", name_of(seen->unsealed_by));
    json_write_object(w, "own_lock");
    json_write_bool(w, "hold", seen->version->own.hold);
    json_write_u64(w, "compliance_ms", seen->version->own.compliance_ms);
    json_write_u64(w, "governance_ms", seen->version->own.governance_ms);
    json_write_end(w);
    lifecycle_json(p, seen, end);
    json_write_end(w);
}

static bool lacks_purpose(const struct store_policy *policy,
                          const struct meta_list_entry *e)
{
    struct object_facts facts;

    if (e->is_marker) {
        return false;
    }
    object_facts_read(e->attrs, e->attrs_len, &facts);
    return store_policy_aimless(policy, e->name, strlen(e->name), &facts) !=
           NULL;
}

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct report *p = arg;
    const struct store_verdict *v = &seen->verdict;
    bool due = policy_is_due(seen, p->now_ms);
    bool told =
        p->key != NULL || due || seen->unsealed_by != NULL || seen->elsewhere;

    if (!key_slice_takes(&p->slice, seen->entry->name)) {
        return err_set(err, ERR_BUSY, "the slice has ended");
    }
    /* Only between two keys: the next answer begins with a whole one. */
    p->full = p->full || (told && p->listed >= LISTED_MAX &&
                          strcmp(seen->entry->name, p->last) != 0);
    p->versions++;
    p->held += seen->verdict.kept == STORE_KEPT_HOLD;
    p->retained += seen->verdict.kept == STORE_KEPT_RETENTION;
    p->due += due;
    p->due_bytes += due ? seen->entry->size_bytes : 0;
    if (!due && v->ends_ms > 0 && v->kept != STORE_KEPT_HOLD) {
        uint64_t end_ms = v->ends_ms > v->until_ms ? v->ends_ms : v->until_ms;
        ++*(end_ms <= p->now_ms + DAY_MS ? &p->due_in_day : &p->due_later);
    }
    p->unsealed += seen->unsealed_by != NULL;
    p->without_purpose += lacks_purpose(p->policy, seen->entry);
    p->elsewhere += seen->elsewhere;
    p->recoded += seen->verdict.recoded_by != NULL &&
                  seen->verdict.recode_ms <= p->now_ms;
    if (told && !p->full) {
        struct version_end end;
        int rc = version_end(p->request->store, p->bucket, &p->lifecycle,
                             p->is_versioned, seen, &end, err);

        if (rc != 0) {
            return rc;
        }
        p->listed++;
        version_json(p, seen, &end);
        free(p->last);
        p->last = mem_strdup(seen->entry->name);
    }
    return 0;
}

static bool has_enough(void *arg)
{
    const struct report *p = arg;

    return p->after != NULL && p->full;
}

/* The members "listed" and, when it is of all, where more is and the counts. */
static int report_json(struct report *p, const struct store_policy *policy,
                       struct err *err)
{
    struct json_writer *w = p->request->json;
    const char *after = p->after != NULL ? p->after : p->slice.after, *cut;
    struct policy_place place = {.key =
                                     after != NULL ? mem_strdup(after) : NULL};
    int rc;

    p->policy = policy;
    json_write_array(w, "listed");
    rc = policy_walk(
        &(struct policy_walk){.store = p->request->store,
                              .bucket = p->bucket,
                              .prefix = p->key != NULL ? p->key : "",
                              .exact = p->key != NULL,
                              .policy = policy,
                              .now_ms = p->now_ms,
                              .place = &place,
                              .stopping = has_enough,
                              .see = see,
                              .arg = p},
        err);
    cut = key_slice_next(&p->slice);
    rc = has_enough(p) || cut[0] != '\0' ? 0 : rc;
    json_write_end(w);
    if (p->key == NULL) {
        json_write_text(w, "next", p->full ? p->last : cut);
    }
    json_write_u64(w, "now_ms", p->now_ms);
    if (p->key == NULL && p->after == NULL) {
        json_write_u64(w, "versions", p->versions);
        json_write_u64(w, "held", p->held);
        json_write_u64(w, "retained", p->retained);
        json_write_u64(w, "due", p->due);
        json_write_u64(w, "due_bytes", p->due_bytes);
        json_write_u64(w, "due_in_day", p->due_in_day);
        json_write_u64(w, "due_later", p->due_later);
        json_write_u64(w, "elsewhere", p->elsewhere);
        json_write_u64(w, "recoded", p->recoded);
        json_write_u64(w, "unsealed", p->unsealed);
        json_write_u64(w, "without_purpose", p->without_purpose);
        admin_write_slice(p->request, &p->slice);
    }
    free(place.key);
    free(p->last);
    return rc;
}

/* ---- GET ---- */

static void put_needs(struct json_writer *w, const struct store_policy *policy,
                      const char *key)
{
    json_write_array(w, "rules");
    for (size_t i = 0; policy != NULL && i < policy->count; i++) {
        const struct store_rule *rule = &policy->rules[i];
        if (key_scope_has(rule->keys, key)) {
            json_write_object(w, NULL);
            json_write_text(w, "name", rule->name);
            json_write_text(w, key_scope_kind(rule->keys), rule->keys.text);
            json_write_text(w, "sealing", store_sealing_text(rule->sealing));
            json_write_end(w);
        }
    }
    json_write_end(w);
}

/* Whoever may only read policies must be able to list the bucket. Even counts
 * would reveal its keys, since the caller chooses the prefixes of the rules. */
static bool may_see_versions(struct request *r, const struct meta_bucket *b)
{
    enum audit_rule rule = r->rule; /* that of the operation itself */
    bool may = s3_may_administer(r, "godwit:AdminPolicyPut") ||
               s3_may(r, "s3:ListBucketVersions", b->name, NULL) ||
               (b->config[META_CONFIG_VERSIONING].len == 0 &&
                s3_may(r, "s3:ListBucket", b->name, NULL));

    r->rule = rule;
    return may;
}

static bool may_see_key(struct request *r, const struct meta_bucket *b,
                        const char *key)
{
    enum audit_rule rule = r->rule; /* that of the operation itself */
    bool may = may_see_versions(r, b) || s3_may_list_key(r, b->name, key) ||
               s3_may(r, "s3:GetObject", b->name, key);

    r->rule = rule;
    return may;
}

static void put_hidden(const struct report *p)
{
    struct request *r = p->request;

    json_write_raw(r->json, "listed", "[]");
    json_write_bool(r->json, "versions_hidden", true);
    json_write_u64(r->json, "now_ms", p->now_ms);
    notices_add(r,
                "the object's versions are not shown, because that needs the "
                "right to list or read it");
}

static int explain(struct request *r, const struct meta_bucket *bucket,
                   const char *key, struct err *err)
{
    struct store_policy *policy = policy_of_bucket(bucket);
    const struct meta_config *rules = &bucket->config[META_CONFIG_LIFECYCLE];
    struct report p = {
        .request = r,
        .key = key,
        .now_ms = meta_clock_ms(r->store->meta),
        .bucket = bucket->name,
        .is_versioned = bucket->config[META_CONFIG_VERSIONING].len > 0};
    int rc = 0;

    if (rules->value != NULL) {
        s3_lifecycle_read(rules->value, rules->len, &p.lifecycle, NULL);
    }
    json_write_text(r->json, "key", key);
    put_needs(r->json, policy, key);
    if (may_see_key(r, bucket, key)) {
        rc = report_json(&p, policy, err);
    } else {
        put_hidden(&p);
    }
    s3_lifecycle_free(&p.lifecycle);
    store_policy_free(policy);
    return rc;
}

int admin_policy(struct request *r, struct err *err)
{
    const char *key = admin_param(r, "key");
    struct meta_bucket bucket = {.owner = NULL};
    const struct meta_config *c = &bucket.config[META_CONFIG_STORE_POLICY];
    int rc =
        meta_bucket_get(r->store->meta, admin_param(r, "bucket"), &bucket, err);

    if (rc != 0) {
        return rc;
    }
    json_write_text(r->json, "bucket", bucket.name);
    if (admin_boolean(r, "removal")) {
        policy_notices(r, &bucket, NULL);
    }
    if (key != NULL) {
        rc = explain(r, &bucket, key, err);
    } else if (c->value != NULL) {
        buf_append(json_write_value(r->json, "policy"), c->value, c->len);
    } else {
        json_write_raw(r->json, "policy", "null");
    }
    meta_bucket_free(&bucket);
    return rc;
}

/* ---- servers that stand where the policy wants none ---- */

/* Lists them in *@out, which the caller frees, and returns how many. */
static size_t find_outside(struct request *r, const struct store_policy *policy,
                           struct meta_server **out)
{
    size_t count = 0, n = 0;

    *out = NULL;
    if (policy->servers.count == 0 || r->store->cluster == NULL ||
        meta_servers(r->store->meta, out, &count, NULL) != 0) {
        return 0; /* and the catalogue judges, too */
    }
    for (size_t i = 0; i < count; i++) {
        const struct meta_server *s = &(*out)[i];
        if (s->state != META_SERVER_REMOVED &&
            !store_policy_admits(policy, s->zone, strlen(s->zone))) {
            (*out)[n++] = *s;
        }
    }
    return n;
}

static void put_outside(struct request *r, const struct store_policy *policy)
{
    struct meta_server *s;
    size_t n = find_outside(r, policy, &s);

    json_write_array(r->json, "outside");
    for (size_t i = 0; i < n; i++) {
        json_write_object(r->json, NULL);
        json_write_u64(r->json, "server", s[i].id);
        json_write_text(r->json, "name", s[i].name);
        json_write_text(r->json, "zone", s[i].zone);
        json_write_end(r->json);
    }
    json_write_end(r->json);
    free(s);
}

/* False: some do, and a reply was made. */
static bool is_inside(struct request *r, const struct store_policy *policy)
{
    struct buf names = {0};
    struct meta_server *s;
    size_t n = find_outside(r, policy, &s);

    for (size_t i = 0; i < n; i++) {
        buf_printf(&names, "%s %u (%s in %s)", i > 0 ? "," : "", s[i].id,
                   s[i].name, s[i].zone);
    }
    free(s);
    if (n > 0) {
        reply_error(r, S3_PreconditionFailed,
                    "residency: to restrict \"catalogue\", \"keys\" or "
                    "\"repair\", all servers must be in the listed zones. This "
                    "is not true of server%s%s. Drain and remove those "
                    "servers, or restrict only \"data\"",
                    n > 1 ? "s" : "", (const char *)names.data);
    }
    buf_free(&names);
    return n == 0;
}

/* ---- what the store must have for it ---- */

/* Let the layout have groups of @code in the policy's zones, if the drives
 * there can hold it. */
static int need_code(struct store *store, struct ec_policy code,
                     const struct store_policy *policy, bool look_only,
                     struct err *err)
{
    int rc = store_check_segments(store, code, err);

    return rc == 0 ? layout_add_policy(store, code, policy, look_only, err)
                   : rc;
}

/* One that is disabled was meant to be. */
static int need_key(struct store *store, const char *name, struct err *err)
{
    int rc = master_keys_check(store, name, true, err);

    return rc != ERR_NOT_FOUND
               ? 0
               : err_set(err, rc,
                         "there is no key %s; create it with godwit kms add %s",
                         name, name);
}

/* A policy that has locks already can be changed, whatever its link loses. */
static int need_locks_at_link(struct store *store,
                              const struct meta_bucket *bucket,
                              const struct store_policy *policy,
                              struct err *err)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication rules = {};
    const struct meta_config *c = &bucket->config[META_CONFIG_REPLICATION];
    struct store_policy *old = policy_of_bucket(bucket);
    bool begins = store_policy_locks(policy) && !store_policy_locks(old);

    store_policy_free(old);
    if (!begins || !s3_replication_read(c->value, c->len, &rules)) {
        return 0;
    }
    return link_locks_validate(store, &rules, err);
}

static size_t count_needs(const struct store_policy *policy)
{
    return 1 + 2 * policy->count;
}

/* See to the need @n of count_needs, or with @look_only whether that could be.
 * An error names the field. */
static int meet_need(struct store *store, const struct meta_bucket *bucket,
                     const struct store_policy *policy, size_t n,
                     bool look_only, struct err *err)
{
    const struct store_rule *rule;
    struct bucket_rule now;
    size_t i = (n - 1) / 2;

    if (n == 0) {
        int rc = residency_check_policy(store, bucket, policy, err);
        if (rc == 0 && look_only) {
            rc = need_locks_at_link(store, bucket, policy, err);
        }
        if (rc != 0) {
            return rc == ERR_DENIED ? ERR_PRECONDITION : rc;
        }
        bucket_rule_of(store, bucket, &now);
        return policy->realm == 0 ? 0
                                  : err_wrap(err,
                                             need_code(store, now.policy,
                                                       policy, look_only, err),
                                             "residency.data");
    }
    rule = &policy->rules[i];
    if (n % 2 == 1 && rule->recode_ms > 0) {
        return err_wrap(err,
                        need_code(store, rule->recode, policy, look_only, err),
                        "rules[%zu].recode.ec", i);
    }
    if (n % 2 == 0 && rule->key != NULL) {
        return err_wrap(err, need_key(store, rule->key, err),
                        "rules[%zu].privacy.key", i);
    }
    return 0;
}

/* Refuses the request if the store cannot keep the policy. */
static int meet_needs(struct request *r, const struct meta_bucket *bucket,
                      const struct store_policy *policy, struct err *err)
{
    size_t count = count_needs(policy);
    int rc = 0;

    /* All are looked at before any is met: a refusal has changed nothing. */
    for (size_t n = 0; rc == 0 && n < 2 * count; n++) {
        rc = meet_need(r->store, bucket, policy, n % count, n < count, err);
    }
    return rc == ERR_NOT_FOUND || rc == ERR_PRECONDITION || rc == ERR_BAD_INPUT
               ? admin_refuse(r, S3_PreconditionFailed, "%s", err->text)
               : rc;
}

/* A copy of another store's policy is no new one, and keeps its meaning. */
static int refuse_slips(struct request *r, const struct meta_bucket *bucket,
                        struct err *err)
{
    if (admin_boolean(r, "copied")) {
        return 0;
    }
    struct store_policy *present = policy_of_bucket(bucket);
    int rc =
        rule_slips_refuse(r->store, bucket->name, &r->document, present, err);

    store_policy_free(present);
    return rc;
}

/* The member "refused": why it could not be kept as things are. */
static void put_refused(struct request *r, const struct meta_bucket *bucket,
                        const struct store_policy *policy)
{
    struct json_writer *w = r->json;
    struct err slip = {};

    json_write_array(w, "refused");
    /* The answer would tell whether keys begin with a prefix. */
    if (may_see_versions(r, bucket) && refuse_slips(r, bucket, &slip) != 0) {
        json_write_text(w, NULL, slip.text);
    }
    for (size_t n = 0; n < count_needs(policy); n++) {
        struct err err = {{0}};
        if (meet_need(r->store, bucket, policy, n, true, &err) != 0) {
            json_write_text(w, NULL, err.text);
        }
    }
    json_write_end(w);
}

/* ---- POST ---- */

static void put_no_versions(const struct report *p)
{
    struct request *r = p->request;

    json_write_raw(r->json, "listed", "[]");
    json_write_text(r->json, "next", "");
    json_write_u64(r->json, "now_ms", p->now_ms);
    notices_add(r,
                "the effect on existing objects is not shown, because that "
                "needs s3:ListBucketVersions on the whole bucket");
}

static int dry_run(struct request *r, const struct meta_bucket *bucket,
                   const struct store_policy *policy, struct err *err)
{
    const struct meta_config *lock = &bucket->config[META_CONFIG_OBJECT_LOCK];
    struct store_policy *old;
    struct report p = {.request = r,
                       .bucket = bucket->name,
                       .after = admin_param(r, "after"),
                       .slice = admin_read_slice(r),
                       .now_ms = meta_clock_ms(r->store->meta)};

    old = policy_of_bucket(bucket);
    json_write_text(r->json, "bucket", bucket->name);
    json_write_bool(r->json, "locks",
                    lock->value == NULL && store_policy_locks(policy));
    json_write_text(r->json, "weakens",
                    name_of(store_policy_weakens(old, policy)));
    store_policy_free(old);
    if (p.after == NULL && p.slice.after == NULL) {
        policy_notices(r, bucket, policy);
    }
    put_outside(r, policy);
    put_refused(r, bucket, policy);
    if (!may_see_versions(r, bucket)) {
        put_no_versions(&p);
        return 0;
    }
    return report_json(&p, policy, err);
}

/* One attempt to replace a policy. */
struct attempt {
    struct buf read; /* the present policy, on which the stored form depends */
    bool has_read, is_outdated;
};

static int propose(struct request *r, const char *bucket,
                   struct command_bytes value, struct attempt *a,
                   struct err *err)
{
    struct meta_proposal p = {.done = NULL};
    int rc = recode_keep_wanted(r->store, bucket, err);

    if (rc != 0) {
        return rc;
    }
    buf_clear(&r->command);
    COMMAND(&r->command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_STORE_POLICY, .value = value);
    command_add_more(&r->command, 0,
                     &(struct command_more){.keeps_link = true});
    if (a->has_read) {
        command_config_replaces(&r->command, bytes_of_buf(&a->read));
    }
    rc = request_propose_wait(r, &p, err);
    a->is_outdated = rc == ERR_PRECONDITION;
    bucket_rules_forget(r->store, bucket);
    if (rc == 0) {
        site_record_setting(r->store, bucket, META_CONFIG_STORE_POLICY);
    }
    if (rc == 0 && device_policy_renew_all(r, bucket, err) != 0) {
        return err_wrap(err, ERR_UNAVAILABLE,
                        "the policy is in effect, but its redact settings were "
                        "not updated for all devices: apply the policy again");
    }
    if (rc == ERR_POLICY && p.body == COMMAND_REFUSED_WEAKER) {
        r->rule = AUDIT_BY_LOCK; /* the audit log has it as denied */
        snprintf(r->bucket, sizeof r->bucket, "%s", bucket);
    }
    return rc == ERR_POLICY ? admin_refuse(r, S3_PreconditionFailed, "%s",
                                           command_refusal_text(p.body))
                            : rc;
}

static int put(struct request *r, const struct meta_bucket *bucket,
               const struct store_policy *policy, struct attempt *a,
               struct err *err)
{
    int rc = refuse_slips(r, bucket, err);

    if (rc != 0) {
        return err_wrap(err, rc, "policy");
    }
    if (!is_inside(r, policy)) {
        return ADMIN_REPLIED;
    }
    rc = meet_needs(r, bucket, policy, err);
    if (rc != 0) {
        return rc;
    }
    rc = propose(r, bucket->name, bytes_of_buf(&r->document), a, err);
    if (rc == 0) {
        policy_notices(r, bucket, policy);
    }
    return rc;
}

/* The caller reports an invalid policy, and a bucket that does not exist. */
static int convert_to_stored(struct request *r, const struct buf *written,
                             struct buf *read, struct err *err)
{
    struct json_tree *tree = json_tree_of((const char *)written->data);
    const char *name = json_text_or(json_tree_root(tree), "bucket", "");
    int rc = meta_record_get(r->store->meta, name,
                             (enum meta_record_kind)META_CONFIG_STORE_POLICY,
                             read, err);

    buf_free(&r->document);
    policy_text_replace(written->data, written->len, (const char *)read->data,
                        &r->document);
    json_tree_free(tree);
    return rc == ERR_NO_BUCKET ? 0 : rc;
}

static int put_once(struct request *r, const struct buf *written,
                    struct attempt *a, struct err *err)
{
    const struct buf *text = &r->document;
    struct meta_bucket bucket = {.owner = NULL};
    struct store_policy *policy = NULL;
    int rc = a->has_read ? convert_to_stored(r, written, &a->read, err) : 0;

    if (rc != 0) {
        return rc;
    }
    if (store_policy_read(text->data, text->len, &policy, err) != 0) {
        return err_wrap(err, ERR_BAD_INPUT, "policy");
    }
    if (!admin_boolean(r, "copied") &&
        redact_names_validate_bucket(policy, err) != 0) {
        store_policy_free(policy);
        return err_wrap(err, ERR_BAD_INPUT, "policy");
    }
    rc = meta_bucket_get(r->store->meta, policy->bucket, &bucket, err);
    if (rc == 0 && admin_boolean(r, "dry-run")) {
        rc = dry_run(r, &bucket, policy, err);
    } else if (rc == 0) {
        rc = put(r, &bucket, policy, a, err);
    }
    meta_bucket_free(&bucket);
    store_policy_free(policy);
    return rc;
}

int admin_policy_put(struct request *r, struct err *err)
{
    [[gnu::cleanup(buf_free)]] struct buf written = {};
    struct attempt a = {.has_read = !admin_boolean(r, "copied")};
    int rc = 0;

    buf_append(&written, r->document.data, r->document.len);
    for (unsigned i = 0; revision_retry_if(i, a.is_outdated, &rc, err); i++) {
        a.is_outdated = false;
        rc = put_once(r, &written, &a, err);
        buf_free(&a.read);
    }
    return rc;
}

/* ---- for godwit apply ---- */

static int judge_new(struct request *r, const struct meta_bucket *b,
                     const struct store_policy *old,
                     const struct store_policy *policy, struct err *err)
{
    const struct store_rule *weakened = store_policy_weakens(old, policy);
    int rc = is_inside(r, policy) ? redact_names_validate_bucket(policy, err)
                                  : ADMIN_REPLIED;

    if (rc == 0 && weakened != NULL) {
        r->rule = AUDIT_BY_LOCK;
        rc = err_set(err, ERR_PRECONDITION,
                     "weakens rule %s, which has compliance retention",
                     weakened->name);
    } else if (rc == 0 && policy->realm != 0 &&
               b->config[META_CONFIG_REPLICATION].value != NULL) {
        rc = err_set(err, ERR_PRECONDITION,
                     "residency: the bucket is replicated");
    }
    for (size_t n = 0; rc == 0 && n < count_needs(policy); n++) {
        rc = meet_need(r->store, b, policy, n, true, err);
    }
    return rc;
}

/* godwit apply will add the locks that the @document lacks. */
static int judge_declared(struct request *r, const struct meta_bucket *b,
                          const struct store_policy *old,
                          const struct json_node *document, struct err *err)
{
    const struct meta_config *c = &b->config[META_CONFIG_STORE_POLICY];
    const char *present = c->value != NULL ? (const char *)c->value : "";
    struct store_policy *policy = NULL;
    struct buf declared = {0}, text = {0}, lines = {0};
    int rc;

    policy_text_replace(document->raw, document->raw_len, present, &declared);
    struct json_tree *tree = json_tree_of((const char *)declared.data);

    if (tree == nullptr) {
        buf_free(&declared);
        return err_set(err, ERR_LIMIT, "is too large");
    }
    (void)kept_locks_add_declared(present, json_tree_root(tree), &text, &lines);
    json_tree_free(tree);
    buf_free(&declared);
    rc = store_policy_read(text.data, text.len, &policy, err);
    if (rc == 0) {
        rc = rule_slips_refuse(r->store, policy->bucket, &text, old, err);
    }
    if (rc == 0 && strcmp(present, (const char *)text.data) != 0) {
        policy_notices_declared(r, b, policy);
        rc = judge_new(r, b, old, policy, err);
    }
    store_policy_free(policy);
    buf_free(&lines);
    buf_free(&text);
    return rc;
}

/* What stays as it is, is not judged, so that lost drives refuse no file. */
int admin_policy_judge(struct request *r, struct meta_bucket *b, const char *ec,
                       const struct json_node *document, struct err *err)
{
    struct meta_config *code = &b->config[META_CONFIG_ERASURE];
    struct store_policy *old = policy_of_bucket(b);
    struct ec_policy wanted = r->store->policy;
    int rc = 0;

    if (ec != NULL && strcmp(ec, code->value != NULL ? (char *)code->value
                                                     : "default") != 0) {
        rc = strcmp(ec, "default") == 0 ? 0 : ec_policy_parse(ec, &wanted, err);
        rc = rc == 0 ? need_code(r->store, wanted, old, true, err) : rc;
        err_wrap(err, rc, "ec");
        free(code->value);
        code->value = (uint8_t *)mem_strdup(ec);
    }
    if (rc == 0 && document != NULL) {
        rc = err_wrap(err, judge_declared(r, b, old, document, err), "policy");
    }
    store_policy_free(old);
    return rc;
}

/* ---- DELETE ---- */

int admin_policy_remove(struct request *r, struct err *err)
{
    struct meta_bucket bucket = {.owner = NULL};
    int rc =
        meta_bucket_get(r->store->meta, admin_param(r, "bucket"), &bucket, err);

    if (rc != 0) {
        return rc;
    }
    policy_notices(r, &bucket, NULL);
    rc = propose(r, bucket.name, bytes_of(nullptr), &(struct attempt){}, err);
    meta_bucket_free(&bucket);
    return rc;
}
