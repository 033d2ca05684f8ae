#include "gateway/admin/console_rights.h"

#include <stdio.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/json/json_write.h"
#include "base/s3/key_scope.h"
#include "gateway/access/device_rights.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/users/own_keys.h"
#include "gateway/admin/admin.h"
#include "gateway/gateway_internal.h"
#include "gateway/http/request.h"
#include "meta/meta.h"
#include "meta/tables/users/meta_user.h"
#include "store/documents/s3_replication.h"
#include "store/identity/access.h"
#include "store/identity/access_review.h"
#include "store/options.h"
#include "store/store.h"

/* What the state of a bucket must be for an action to succeed. */
enum need : uint8_t { ANY_STATE, VERSIONING, LOCK, NO_LOCK_OR_LINK };

/* The S3 actions behind the console's buttons. */
static const struct action {
    const char *name;
    bool is_on_objects;
    enum need need;
} actions[] = {
    {"s3:GetObject", true, ANY_STATE},
    {"s3:GetObjectVersion", true, ANY_STATE},
    {"s3:PutObject", true, ANY_STATE},
    {"s3:DeleteObject", true, ANY_STATE},
    {"s3:DeleteObjectVersion", true, ANY_STATE},
    {"s3:PutObjectTagging", true, ANY_STATE},
    {"s3:PutObjectVersionTagging", true, ANY_STATE},
    {"s3:PutObjectRetention", true, LOCK},
    {"s3:PutObjectLegalHold", true, LOCK},
    {"s3:BypassGovernanceRetention", true, LOCK},
    {"s3:ListBucketVersions", false, ANY_STATE},
    {"s3:DeleteBucket", false, ANY_STATE},
    {"s3:PutBucketVersioning", false, NO_LOCK_OR_LINK},
    {"s3:PutBucketObjectLockConfiguration", false, VERSIONING},
    {"s3:PutEncryptionConfiguration", false, ANY_STATE},
    {"s3:PutBucketAcl", false, ANY_STATE},
    {"s3:PutBucketPolicy", false, ANY_STATE},
    {"s3:PutLifecycleConfiguration", false, ANY_STATE},
    {"s3:PutBucketCORS", false, ANY_STATE},
    {"s3:PutBucketNotification", false, ANY_STATE},
    {"s3:PutBucketTagging", false, ANY_STATE},
};

/* A condition on what a later request will carry counts in the user's favour,
 * and so does an ACL that an object may have. */
static bool is_possible(struct request *r, struct access_question q)
{
    const enum audit_rule rule = r->rule;

    q.open_keys = access_review_request_keys;
    q.hopeful = true;
    const struct decision d = s3_judge(r, &q);

    r->rule = rule;
    return d.allow || d.provisional;
}

/* ---- in the whole store ---- */

static bool may_administer(struct request *r, const char *operation)
{
    enum audit_rule rule = r->rule;
    char action[64];
    bool may;

    snprintf(action, sizeof action, "godwit:%s", operation);
    may = device_rights_admit(r, action);
    r->rule = rule;
    return may;
}

static void put_if_for_some_bucket(struct request *r, struct json_writer *w,
                                   const char *action)
{
    if (is_possible(r, (struct access_question){.action = {.name = action},
                                                .kind = DECISION_ACCOUNT,
                                                .arn = "arn:aws:s3:::",
                                                .any_key = true})) {
        json_write_text(w, nullptr, action);
    }
}

static void reply_for_store(struct request *r)
{
    struct json_writer w = json_write_start(&r->reply_body);

    json_write_array(&w, "operations");
    for (int op = S3_OP_NONE + 1; op < S3_OPS_COUNT; op++) {
        const struct s3_operation *o = s3_operation((enum s3_op)op);
        if (o->admin != nullptr && may_administer(r, o->name)) {
            json_write_text(&w, nullptr, o->name);
        }
    }
    if (own_keys_check(r, nullptr) == 0) {
        json_write_text(&w, nullptr, "OwnKeys");
    }
    json_write_end(&w);
    if (r->store->options->admin_listen != nullptr) {
        json_write_text(&w, "s3_endpoint", r->gateway->endpoint);
    }
    json_write_array(&w, "actions");
    put_if_for_some_bucket(r, &w, "s3:CreateBucket");
    put_if_for_some_bucket(r, &w, "s3:PutReplicationConfiguration");
    reply_json_finish(r, 200, &w);
}

/* ---- in a bucket ---- */

static bool has_state(const struct meta_bucket *b, enum need need)
{
    const struct meta_config *versioning = &b->config[META_CONFIG_VERSIONING];
    const bool has_lock = b->config[META_CONFIG_OBJECT_LOCK].len > 0;

    switch (need) {
        case VERSIONING:
            return versioning->len > 0 &&
                   versioning->value[0] == META_VERSIONING_ENABLED;
        case LOCK:
            return has_lock;
        case NO_LOCK_OR_LINK:
            return !has_lock && b->config[META_CONFIG_REPLICATION].len == 0;
        default:
            CHECK(need == ANY_STATE);
            return true;
    }
}

/* A one-way link sends the removal of a marker only to some kinds of store, and
 * only if its rule says so. */
static bool link_keeps_markers(const struct meta_bucket *b, const char *place)
{
    [[gnu::cleanup(s3_replication_free)]] struct s3_replication link = {};
    const struct meta_config *c = &b->config[META_CONFIG_REPLICATION];

    if (!s3_replication_read(c->value, c->len, &link) || link.options.both ||
        link.options.group) {
        return false;
    }
    for (size_t i = 0; i < link.count; i++) {
        const struct s3_replication_rule *rule = &link.rules[i];

        if (rule->enabled && rule->markers &&
            key_scope_overlaps(key_prefix(rule->prefix), key_prefix(place))) {
            return true;
        }
    }
    return false;
}

static int put_actions(struct request *r, const char *name,
                       struct json_writer *w, bool *keeps_markers,
                       struct err *err)
{
    [[gnu::cleanup(meta_bucket_free)]] struct meta_bucket state = {};
    const char *key = request_param(r, "key");
    const char *place = key != nullptr ? key : request_param_text(r, "prefix");
    struct access_bucket *bucket = nullptr;
    bool may_remove = false;

    if (strlen(name) > META_BUCKET_MAX || strlen(place) > META_KEY_MAX) {
        return 0;
    }
    int rc = meta_bucket_local(r->store->meta, name, &state, err);

    if (rc == 0) {
        rc = access_bucket(r->store, name, &bucket, err);
    }
    if (rc != 0) { /* A missing bucket looks like a forbidden one. */
        return rc == ERR_NO_BUCKET ? 0 : rc;
    }
    for (size_t i = 0; i < sizeof actions / sizeof actions[0]; i++) {
        const struct action *a = &actions[i];
        const struct access_question q = {
            .action = {.name = a->name},
            .kind = DECISION_S3,
            .bucket = bucket,
            .bucket_name = name,
            .key = a->is_on_objects ? place : nullptr,
            .any_key = a->is_on_objects && key == nullptr};

        if (has_state(&state, a->need) && is_possible(r, q)) {
            json_write_text(w, nullptr, a->name);
            may_remove |= strcmp(a->name, "s3:DeleteObjectVersion") == 0;
        }
    }
    *keeps_markers = may_remove && link_keeps_markers(&state, place);
    access_bucket_free(bucket);
    return 0;
}

static void reply_for_bucket(struct request *r, const char *name)
{
    struct json_writer w = json_write_start(&r->reply_body);
    struct err err = {};
    bool keeps_markers = false;

    json_write_array(&w, "actions");
    if (!request_ok(r, put_actions(r, name, &w, &keeps_markers, &err), &err)) {
        return;
    }
    json_write_end(&w);
    if (keeps_markers) {
        json_write_bool(&w, "link_keeps_markers", true);
    }
    reply_json_finish(r, 200, &w);
}

void console_show_permissions(struct request *r)
{
    const char *bucket = request_param(r, "bucket");

    if (bucket == nullptr) {
        reply_for_store(r);
    } else if (admin_is_ready(r)) {
        reply_for_bucket(r, bucket);
    }
    request_done(r);
}
