/* Policies of the store's own (policy/store_policy.h) below /-/: /-/policy.
 *
 *     GET ?bucket=B          {"bucket":B,"policy":{...}}, null when it has none
 *     GET ?bucket=B&key=K    what it means for each version of a key, and why
 *     POST                   the body is the policy of the bucket that it names
 *     POST ?dry-run          what it would mean for what is there, changing
 *                            nothing; with &after=K, the "next" of the answer
 *                            before, only more of what it lists
 *     DELETE ?bucket=B
 */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/json.h"
#include "base/mem.h"
#include "gateway/admin/admin.h"
#include "gateway/edge/device_policy.h"
#include "gateway/http/request.h"
#include "meta/command/command_bucket.h"
#include "meta/meta.h"
#include "meta/read/meta_cluster.h"
#include "store/documents/bucket_policy.h"
#include "store/documents/version_id.h"
#include "store/jobs/policy_walk.h"
#include "store/keys/master_keys.h"
#include "store/objects/bucket_rules.h"
#include "store/open/layout.h"
#include "store/open/open.h"
#include "store/store.h"

/* Versions that an answer names, and the others of the last one's key. */
#define LISTED_MAX 100

static bool get_bucket(struct request *r, const char *name,
                       struct meta_bucket *out)
{
    struct err err = {{0}};
    int rc;

    if (name == NULL) {
        reply_error(r, S3_InvalidArgument, "bucket: which one?");
        return false;
    }
    rc = meta_bucket_get(r->store->meta, name, out, &err);
    if (rc != 0) {
        reply_err(r, rc, &err);
    }
    return rc == 0;
}

static uint64_t cluster_ms(struct request *r)
{
    struct meta_stats stats;

    meta_stats(r->store->meta, &stats);
    return stats.clock_ms;
}

static const char *name_of(const struct store_rule *rule)
{
    return rule != NULL ? rule->name : "";
}

/* ---- what it means ---- */

struct report {
    struct request *request;
    const char *key;   /* NULL: of all, what is about to change */
    const char *after; /* of those after this key, and no counts; NULL */
    uint64_t now_ms, versions, held, retained, due, due_bytes, unsealed,
        elsewhere, recoded;
    size_t listed;
    char *last; /* key of the last that was listed */
    bool full;  /* and more are to be */
};

static void version_json(struct buf *b, const struct policy_seen *seen,
                         uint64_t now_ms)
{
    static const char *const kept[] = {"", "hold", "retention"};
    const struct meta_list_entry *e = seen->entry;
    const struct store_verdict *v = &seen->verdict;
    char version[VERSION_ID_TEXT], code[EC_POLICY_TEXT_MAX] = "";

    if (v->recoded_by != NULL) {
        ec_policy_text(v->recoded_by->recode, code);
    }
    buf_char(b, '{');
    put_json_member(b, "key", e->name, false);
    put_json_member(b, "version", version_id_shown(e->version, e->id, version),
                    false);
    put_json_bool(b, "latest", e->is_latest, false);
    put_json_bool(b, "marker", e->is_marker, false);
    put_json_u64(b, "modified_ms", e->modified_ms, false);
    put_json_u64(b, "bytes", e->size_bytes, false);
    put_json_member(b, "kept", kept[v->kept], false);
    put_json_member(b, "mode", store_mode_text(v->mode), false);
    put_json_u64(b, "until_ms", v->until_ms, false);
    put_json_member(b, "kept_by", name_of(v->kept_by), false);
    put_json_u64(b, "ends_ms", v->ends_ms, false);
    put_json_member(b, "at_end", store_end_text(v->at_end), false);
    put_json_member(b, "ended_by", name_of(v->ended_by), false);
    put_json_bool(b, "due", policy_is_due(seen, now_ms), false);
    put_json_bool(b, "elsewhere", seen->elsewhere, false);
    put_json_member(b, "recode", code, false);
    put_json_u64(b, "recode_ms", v->recode_ms, false);
    put_json_member(b, "recoded_by", name_of(v->recoded_by), false);
    put_json_member(b, "unsealed_by", name_of(seen->unsealed_by), true);
    buf_char(b, '}');
}

static int see(void *arg, const struct policy_seen *seen, struct err *err)
{
    struct report *p = arg;
    bool due = policy_is_due(seen, p->now_ms);
    bool told = p->key != NULL
                    ? strcmp(seen->entry->name, p->key) == 0
                    : due || seen->unsealed_by != NULL || seen->elsewhere;

    (void)err;
    /* Only between two keys: the next answer begins with a whole one. */
    p->full = p->full || (told && p->listed >= LISTED_MAX &&
                          strcmp(seen->entry->name, p->last) != 0);
    p->versions++;
    p->held += seen->verdict.kept == STORE_KEPT_HOLD;
    p->retained += seen->verdict.kept == STORE_KEPT_RETENTION;
    p->due += due;
    p->due_bytes += due ? seen->entry->size_bytes : 0;
    p->unsealed += seen->unsealed_by != NULL;
    p->elsewhere += seen->elsewhere;
    p->recoded += seen->verdict.recoded_by != NULL &&
                  seen->verdict.recode_ms <= p->now_ms;
    if (told && !p->full) {
        buf_str(&p->request->reply_body, p->listed++ > 0 ? "," : "");
        version_json(&p->request->reply_body, seen, p->now_ms);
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
static int report_json(struct report *p, const char *bucket,
                       const struct store_policy *policy, struct err *err)
{
    struct buf *b = &p->request->reply_body;
    struct policy_place place = {.key = NULL};
    int rc;

    if (p->after != NULL) {
        place.key = mem_strdup(p->after);
    }
    buf_str(b, "\"listed\":[");
    rc = policy_walk(
        &(struct policy_walk){.store = p->request->store,
                              .bucket = bucket,
                              .prefix = p->key != NULL ? p->key : "",
                              .policy = policy,
                              .now_ms = p->now_ms,
                              .place = &place,
                              .stopping = has_enough,
                              .see = see,
                              .arg = p},
        err);
    rc = has_enough(p) ? 0 : rc;
    buf_str(b, "],");
    if (p->key == NULL) {
        put_json_member(b, "next", p->full ? p->last : "", false);
    }
    put_json_u64(b, "now_ms", p->now_ms, p->key != NULL || p->after != NULL);
    if (p->key == NULL && p->after == NULL) {
        put_json_u64(b, "versions", p->versions, false);
        put_json_u64(b, "held", p->held, false);
        put_json_u64(b, "retained", p->retained, false);
        put_json_u64(b, "due", p->due, false);
        put_json_u64(b, "due_bytes", p->due_bytes, false);
        put_json_u64(b, "elsewhere", p->elsewhere, false);
        put_json_u64(b, "recoded", p->recoded, false);
        put_json_u64(b, "unsealed", p->unsealed, true);
    }
    free(place.key);
    free(p->last);
    return rc;
}

/* A reply that was begun and cannot be ended. */
static void reply_instead(struct request *r, int rc, const struct err *err)
{
    buf_clear(&r->reply_body);
    reply_err(r, rc, err);
}

/* ---- GET ---- */

static void put_needs(struct buf *b, const struct store_policy *policy,
                      const char *key)
{
    const char *comma = "";

    buf_str(b, "\"rules\":[");
    for (size_t i = 0; policy != NULL && i < policy->count; i++) {
        const struct store_rule *rule = &policy->rules[i];
        if (strncmp(key, rule->prefix, strlen(rule->prefix)) == 0) {
            buf_printf(b, "%s{", comma);
            put_json_member(b, "name", rule->name, false);
            put_json_member(b, "prefix", rule->prefix, false);
            put_json_member(b, "sealing", store_sealing_text(rule->sealing),
                            true);
            buf_char(b, '}');
            comma = ",";
        }
    }
    buf_str(b, "],");
}

static void explain(struct request *r, const struct meta_bucket *bucket,
                    const char *key)
{
    struct store_policy *policy = policy_of_bucket(bucket);
    struct report p = {.request = r, .key = key, .now_ms = cluster_ms(r)};
    struct buf *b = &r->reply_body;
    struct err err = {{0}};
    int rc;

    reply_json(r);
    buf_char(b, '{');
    put_json_member(b, "bucket", bucket->name, false);
    put_json_member(b, "key", key, false);
    put_needs(b, policy, key);
    rc = report_json(&p, bucket->name, policy, &err);
    buf_str(b, "}\n");
    store_policy_free(policy);
    if (rc != 0) {
        reply_instead(r, rc, &err);
    }
}

void admin_policy(struct request *r)
{
    const char *key = request_param(r, "key");
    struct meta_bucket bucket = {.owner = NULL};
    const struct meta_config *c = &bucket.config[META_CONFIG_STORE_POLICY];
    struct buf *b = &r->reply_body;

    if (!admin_is_ready(r) ||
        !get_bucket(r, request_param(r, "bucket"), &bucket)) {
        return;
    }
    if (key != NULL) {
        explain(r, &bucket, key);
    } else {
        reply_json(r);
        buf_char(b, '{');
        put_json_member(b, "bucket", bucket.name, false);
        buf_str(b, "\"policy\":");
        buf_append(b, c->value != NULL ? (char *)c->value : "null",
                   c->value != NULL ? c->len : 4);
        buf_str(b, "}\n");
    }
    meta_bucket_free(&bucket);
}

/* ---- servers that stand where the policy wants none ---- */

/* Call @put for each; gives how many. */
static size_t each_outside(struct request *r, const struct store_policy *policy,
                           void (*put)(struct buf *b,
                                       const struct meta_server *s),
                           struct buf *b)
{
    struct meta_server *servers = NULL;
    size_t count = 0, n = 0;

    if (policy->servers.count == 0 || r->store->cluster == NULL ||
        meta_servers(r->store->meta, &servers, &count, NULL) != 0) {
        return 0; /* and the catalogue judges, too */
    }
    for (size_t i = 0; i < count; i++) {
        const struct meta_server *s = &servers[i];
        if (s->state != META_SERVER_REMOVED &&
            !store_policy_admits(policy, s->zone, strlen(s->zone))) {
            buf_str(b, n++ > 0 ? "," : "");
            put(b, s);
        }
    }
    free(servers);
    return n;
}

static void put_outside(struct buf *b, const struct meta_server *s)
{
    buf_char(b, '{');
    put_json_u64(b, "server", s->id, false);
    put_json_member(b, "name", s->name, false);
    put_json_member(b, "zone", s->zone, true);
    buf_char(b, '}');
}

static void say_outside(struct buf *b, const struct meta_server *s)
{
    buf_printf(b, " %u (%s in %s)", s->id, s->name, s->zone);
}

/* False: some do, and a reply was made. */
static bool is_inside(struct request *r, const struct store_policy *policy)
{
    struct buf names = {0};
    size_t n = each_outside(r, policy, say_outside, &names);

    buf_char(&names, '\0');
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
               : err_set(
                     err, rc,
                     "there is no key %s; create it with godwit kms create %s",
                     name, name);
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

/* False: the store cannot keep it, and a reply was made. */
static bool meet_needs(struct request *r, const struct meta_bucket *bucket,
                       const struct store_policy *policy)
{
    size_t count = count_needs(policy);
    struct err err = {{0}};
    int rc = 0;

    /* All are looked at before any is met: a refusal has changed nothing. */
    for (size_t n = 0; rc == 0 && n < 2 * count; n++) {
        rc = meet_need(r->store, bucket, policy, n % count, n < count, &err);
    }
    if (rc == ERR_NOT_FOUND || rc == ERR_PRECONDITION || rc == ERR_BAD_INPUT) {
        reply_error(r, S3_PreconditionFailed, "%s", err.text);
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    }
    return rc == 0;
}

/* The member "refused": why it could not be kept as things are. */
static void put_refused(struct request *r, const struct meta_bucket *bucket,
                        const struct store_policy *policy)
{
    struct buf *b = &r->reply_body;
    const char *comma = "";

    buf_str(b, "\"refused\":[");
    for (size_t n = 0; n < count_needs(policy); n++) {
        struct err err = {{0}};
        if (meet_need(r->store, bucket, policy, n, true, &err) != 0) {
            buf_str(b, comma);
            put_json_text(b, err.text);
            comma = ",";
        }
    }
    buf_str(b, "],");
}

/* ---- POST ---- */

static void dry_run(struct request *r, const struct meta_bucket *bucket,
                    const struct store_policy *policy)
{
    const struct meta_config *lock = &bucket->config[META_CONFIG_OBJECT_LOCK];
    struct store_policy *old = policy_of_bucket(bucket);
    const struct store_rule *weakened = store_policy_weakens(old, policy);
    struct report p = {.request = r,
                       .after = request_param(r, "after"),
                       .now_ms = cluster_ms(r)};
    struct buf *b = &r->reply_body;
    struct err err = {{0}};
    int rc;

    reply_json(r);
    buf_char(b, '{');
    put_json_member(b, "bucket", bucket->name, false);
    put_json_bool(b, "locks", lock->value == NULL && store_policy_locks(policy),
                  false);
    put_json_member(b, "weakens", name_of(weakened), false);
    buf_str(b, "\"outside\":[");
    each_outside(r, policy, put_outside, b);
    buf_str(b, "],");
    put_refused(r, bucket, policy);
    rc = report_json(&p, bucket->name, policy, &err);
    buf_str(b, "}\n");
    store_policy_free(old);
    if (rc != 0) {
        reply_instead(r, rc, &err);
    }
}

static void propose(struct request *r, const char *bucket, const void *value,
                    size_t len)
{
    struct err err = {{0}};
    struct meta_proposal p = {.done = NULL};
    int rc;

    COMMAND(&r->command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_at(value, len));
    rc = request_propose_wait(r, &p, &err);
    bucket_rules_forget(r->store, bucket);
    if (rc == 0) {
        rc = device_policy_renew_all(r, bucket, &err);
        if (rc != 0) {
            err_wrap(&err, ERR_UNAVAILABLE,
                     "the policy is in effect, but its redact settings were "
                     "not updated for all devices: apply the policy again");
            rc = ERR_UNAVAILABLE;
        }
    }
    if (rc == ERR_POLICY) {
        reply_error(r, S3_PreconditionFailed, "%s",
                    command_refusal_text(p.body));
    } else if (rc != 0) {
        reply_err(r, rc, &err);
    } else {
        reply_json(r);
        buf_str(&r->reply_body, "{}\n");
    }
}

void admin_policy_put(struct request *r)
{
    struct meta_bucket bucket = {.owner = NULL};
    struct store_policy *policy = NULL;
    struct err err = {{0}};

    if (!admin_is_ready(r)) {
        return;
    }
    if (store_policy_read(r->document.data, r->document.len, &policy, &err) !=
        0) {
        reply_error(r, S3_InvalidArgument, "policy: %s", err.text);
        return;
    }
    if (get_bucket(r, policy->bucket, &bucket)) {
        if (request_param(r, "dry-run") != NULL) {
            dry_run(r, &bucket, policy);
        } else if (is_inside(r, policy) && meet_needs(r, &bucket, policy)) {
            propose(r, bucket.name, r->document.data, r->document.len);
        }
    }
    meta_bucket_free(&bucket);
    store_policy_free(policy);
}

/* ---- DELETE ---- */

void admin_policy_remove(struct request *r)
{
    struct meta_bucket bucket = {.owner = NULL};

    if (admin_is_ready(r) &&
        get_bucket(r, request_param(r, "bucket"), &bucket)) {
        propose(r, bucket.name, NULL, 0);
    }
    meta_bucket_free(&bucket);
}
