#include "gateway/access/s3_access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/device_rights.h"
#include "gateway/access/s3_actions.h"
#include "gateway/access/s3_auth.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_effect.h"
#include "gateway/access/s3_etag.h"
#include "gateway/access/s3_grants.h"
#include "gateway/access/s3_version.h"
#include "gateway/access/users/own_keys.h"
#include "gateway/http/admin_input.h"
#include "gateway/http/dialect.h"
#include "gateway/http/pace.h"
#include "gateway/http/request.h"
#include "store/documents/owner_id.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"
#include "store/identity/access.h"
#include "store/identity/session.h"
#include "store/store.h"

#define EXPECTED_OWNER "x-amz-expected-bucket-owner"
#define PAYER "x-amz-request-payer"
#define SOURCE_OWNER "x-amz-source-expected-bucket-owner"

/* ---- questions ---- */

static struct access_question about(const struct access_bucket *b,
                                    const char *action, const char *bucket,
                                    const char *key)
{
    return (struct access_question){.action = {.name = action},
                                    .kind = DECISION_S3,
                                    .bucket = b,
                                    .bucket_name = bucket,
                                    .key = key};
}

static struct decision judge_arn(struct request *r, enum decision_kind kind,
                                 const char *action, const char *arn)
{
    struct access_question q = {
        .action = {.name = action}, .kind = kind, .arn = arn};

    return s3_judge(r, &q);
}

/* Returns true if the request has an ACL that grants nothing to anybody but the
 * owners of the object and the bucket. */
static bool has_private_acl(const struct request *r)
{
    const char *canned = request_header(r, "x-amz-acl");

    return canned != NULL && (strcmp(canned, "private") == 0 ||
                              text_starts(canned, "bucket-owner-"));
}

/* The operation's effect on its own bucket or object. */
static struct s3_effect own_effect(struct request *r, const char *action)
{
    return (struct s3_effect){action, r->bucket, r->key, &r->values};
}

/* May the upload or the new bucket @e carry @action along? */
static bool may_with_upload(struct request *r, const struct access_bucket *b,
                            const char *action, struct s3_effect e)
{
    struct access_question q = about(b, action, e.bucket, e.key);
    enum audit_rule rule = r->rule; /* that of the operation itself */
    bool good;

    q.action.with_upload = true;
    q.action.shares = strcmp(action, "s3:PutObjectAcl") == 0 &&
                      s3_grants_share(r, s3_target_owner(r));
    q.incidental =
        strcmp(action, "s3:PutObjectTagging") == 0 ||
        (strcmp(action, "s3:PutObjectAcl") == 0 && has_private_acl(r));
    good = s3_judge_effect(r, &q, e.values).allow;
    r->rule = good ? rule : r->rule;
    return good;
}

/* Decides about an object that has not been read yet. */
static struct s3_permit permit_of(struct request *r, struct access_question *q,
                                  const struct buf *values, bool reads_row)
{
    struct decision d = s3_judge_effect(r, q, values);

    return (struct s3_permit){.opens = q->action.opens,
                              .allow = d.allow,
                              .by_acl = d.provisional,
                              .by_tags = reads_row && access_needs_tags(q)};
}

static bool goes_ahead(struct s3_permit p)
{
    return p.allow || p.by_acl || p.by_tags;
}

static bool is_root(const struct request *r)
{
    return r->user != NULL && r->user->root;
}

/* Refuses without saying who may do what. */
static bool refuse(struct request *r)
{
    if (r->lacked_address) {
        return reply_refuse(
            r, S3_AccessDenied,
            "Access Denied. A policy tests the client's address, which is not "
            "known behind a proxy unless that proxy sends X-Forwarded-For and "
            "the server names it in --trusted-proxy");
    }
    return reply_refuse(r, S3_AccessDenied, NULL);
}

static bool deny(struct request *r, const char *action, const char *resource)
{
    if (r->user == NULL || r->lacked_address) {
        return refuse(r);
    }
    return reply_refuse(r, S3_AccessDenied,
                        "User %.128s is not authorized to perform %s on %.256s",
                        r->user->arn, action, resource);
}

static bool deny_s3(struct request *r, const char *action, const char *bucket,
                    const char *key)
{
    char *arn = mem_printf("arn:aws:s3:::%s%s%s", bucket,
                           key != NULL ? "/" : "", key != NULL ? key : "");

    deny(r, action, arn);
    free(arn);
    return false;
}

/* ---- whose bucket it is to be ---- */

/* Is the bucket of whom the request expects? False: a reply was made. */
static bool owner_expected(struct request *r, const char *header,
                           const struct access_bucket *b)
{
    const char *expected = request_header(r, header);

    if (expected == NULL) {
        return true;
    }
    if (strlen(expected) != 12 || strspn(expected, "0123456789") != 12) {
        return reply_refuse(r, S3_InvalidBucketOwnerAWSAccountID, NULL);
    }
    if (strcmp(b->account, expected) != 0) {
        r->rule = AUDIT_BY_OTHER;
        return reply_refuse(r, S3_AccessDenied, NULL);
    }
    return true;
}

/* Where who asks pays, others than the owner must say that they know it. False:
 * a reply was made. */
static bool payer_agrees(struct request *r, const struct access_bucket *b)
{
    const char *payer = request_header(r, PAYER);

    if (!b->requester_pays || s3_is_owner(r, b->owner)) {
        return true;
    }
    if (payer == NULL) {
        payer = request_param(r, PAYER);
    }
    if (r->user == NULL || payer == NULL || !text_ieq(payer, "requester")) {
        r->rule = AUDIT_BY_OTHER;
        return reply_refuse(
            r, S3_AccessDenied,
            "the bucket is Requester Pays: sign the request and send " PAYER
            ": requester");
    }
    return true;
}

/* ---- other buckets and objects ---- */

/* Root needs no bucket to be let in, so *@out may be NULL. */
static int find_bucket(struct request *r, const char *bucket,
                       struct access_bucket **out, struct err *err)
{
    int rc = access_bucket(r->store, bucket, out, err);

    return rc == ERR_NO_BUCKET && is_root(r) ? 0 : rc;
}

/* Returns 0, ERR_DENIED, or why the bucket cannot be read. */
static int judge_other(struct request *r, const struct s3_effect *e,
                       struct err *err)
{
    struct access_bucket *b = NULL;
    int rc = find_bucket(r, e->bucket, &b, err);
    struct access_question q = about(b, e->action, e->bucket, e->key);

    if (rc == 0 && !s3_judge_effect(r, &q, e->values).allow) {
        rc = ERR_DENIED;
    }
    access_bucket_free(b);
    return rc;
}

bool s3_may_cause(struct request *r, const struct s3_effect *e)
{
    return judge_other(r, e, NULL) == 0;
}

bool s3_may(struct request *r, const char *action, const char *bucket,
            const char *key)
{
    return s3_may_cause(r, &(struct s3_effect){action, bucket, key, NULL});
}

/* Refuses a read, and names may_open if that was the reason. */
static bool refuse_read(struct request *r)
{
    if (r->rule == AUDIT_BY_STORE_POLICY) {
        reply_error(r, S3_AccessDenied,
                    "the may_open setting of the bucket's policy does not "
                    "allow this user to decrypt the object");
    } else {
        refuse(r);
    }
    return false;
}

/* Reply, when judge_other did not give 0. */
static bool answer(struct request *r, int rc, const struct err *err)
{
    return rc == ERR_DENIED ? refuse(r) : request_ok(r, rc, err);
}

bool s3_require(struct request *r, const char *action, const char *bucket,
                const char *key)
{
    const struct s3_effect e = {action, bucket, key, &r->values};
    struct err err = {{0}};

    return answer(r, judge_other(r, &e, &err), &err);
}

bool s3_require_read(struct request *r, bool version, struct s3_reading *a)
{
    struct err err = {{0}};
    int rc = find_bucket(r, a->bucket, &a->from, &err);

    a->action = version ? "s3:GetObjectVersion" : "s3:GetObject";
    if (rc == 0) {
        struct access_question q = about(a->from, a->action, a->bucket, a->key);
        q.action.opens = true;
        a->permit = permit_of(r, &q, a->values, true);
        rc = goes_ahead(a->permit) ? 0 : ERR_DENIED;
    }
    return (rc == ERR_DENIED ? refuse_read(r) : answer(r, rc, &err)) &&
           (a->from == NULL || (owner_expected(r, SOURCE_OWNER, a->from) &&
                                payer_agrees(r, a->from)));
}

/* ---- when the object was read ---- */

/* An ACL or tags that cannot be read, or were erased, allow nothing. */
static bool judge_object(struct request *r, const struct s3_reading *a,
                         const struct meta_object *o, bool incidental)
{
    struct access_question q = about(a->from, a->action, a->bucket, a->key);
    struct s3_tags tags = {0};
    struct acl acl = {.count = 0};
    bool good = !o->is_erased &&
                s3_tags_stored(o->tags, o->tags_len, &tags, NULL) == S3_OK;

    q.action.opens = a->permit.opens;
    q.incidental = incidental;
    s3_caller(r, &q);
    good = good || !access_needs_tags(&q);
    if (s3_attrs_has_acl(o->attrs, o->attrs_len)) {
        q.object_acl = &acl;
        s3_attrs_acl(o->attrs, o->attrs_len, &acl);
    }
    r->existing = &tags;
    good = good && s3_judge_effect(r, &q, a->values).allow;
    r->existing = NULL;
    acl_free(&acl);
    s3_tags_free(&tags);
    return good;
}

/* Returns true if @op needs nothing of an erased version but its name and its
 * lock, which somebody may have to lift. */
static bool reads_nothing(enum s3_op op)
{
    switch (op) {
        case S3_OP_HeadObject:
        case S3_OP_GetObjectRetention:
        case S3_OP_PutObjectRetention:
        case S3_OP_GetObjectLegalHold:
        case S3_OP_PutObjectLegalHold:
        case S3_OP_PutObjectTagging:
        case S3_OP_DeleteObjectTagging:
            return true;
        default:
            return false;
    }
}

bool s3_object_allowed(struct request *r, const struct s3_reading *a,
                       const struct meta_object *o)
{
    bool good = a->permit.by_tags || (a->permit.by_acl &&
                                      s3_attrs_has_acl(o->attrs, o->attrs_len))
                    ? judge_object(r, a, o, false)
                    : a->permit.allow;

    if (!good) {
        return refuse_read(r);
    }
    return !o->is_erased || reads_nothing(r->op) ||
           reply_refuse(r, S3_AccessDenied,
                        "this version was erased; a restore has brought it "
                        "back, and it is kept only until its lock ends");
}

bool s3_listed_allowed(struct request *r, const char *action, const char *key,
                       const struct meta_object *o)
{
    return s3_listed_allowed_with(r, action, key, o, NULL);
}

bool s3_listed_allowed_with(struct request *r, const char *action,
                            const char *key, const struct meta_object *o,
                            const struct buf *values)
{
    struct s3_reading a = {
        .action = action, .bucket = r->bucket, .key = key, .values = values};
    enum audit_rule rule = r->rule; /* that of the operation itself */
    bool good = find_bucket(r, r->bucket, &a.from, NULL) == 0 &&
                judge_object(r, &a, o, false);

    access_bucket_free(a.from);
    r->rule = rule;
    return good;
}

bool s3_tags_allowed(struct request *r, const struct s3_reading *source,
                     const struct meta_object *o)
{
    static const char put[] = "s3:PutObjectTagging";
    struct s3_reading a = *source;
    enum audit_rule rule = r->rule; /* that of the operation itself */

    a.action = strcmp(source->action, "s3:GetObject") == 0
                   ? "s3:GetObjectTagging"
                   : "s3:GetObjectVersionTagging";
    if (!judge_object(r, &a, o, true)) {
        return deny_s3(r, a.action, a.bucket, a.key);
    }
    r->rule = rule;
    return may_with_upload(r, r->target, put, own_effect(r, put)) ||
           deny_s3(r, put, r->bucket, r->key);
}

bool s3_target_allowed(struct request *r, const struct meta_object *o)
{
    const struct s3_reading a = {.from = r->target,
                                 .action = s3_action_of(r),
                                 .bucket = r->bucket,
                                 .key = r->key,
                                 .values = &r->values,
                                 .permit = r->permit};

    return s3_object_allowed(r, &a, o) && pace_request(r);
}

/* A device lists nothing, but it may know which of the objects that it can read
 * exist. A policy can give the same right to others. */
static bool sees_missing(struct request *r, const char *bucket)
{
    struct access_question q = about(NULL, "s3:ListBucket", bucket, NULL);
    struct access_bucket *b = NULL;
    bool good = r->user != NULL && r->user->device != 0;

    if (!good && find_bucket(r, bucket, &b, NULL) == 0) {
        q.bucket = b;
        q.incidental = true;
        good = s3_judge(r, &q).allow;
    }
    access_bucket_free(b);
    return good;
}

static bool may_list_with(struct request *r, struct access_question *q,
                          const char *prefix, const char *delimiter)
{
    struct buf values = {0};
    enum audit_rule rule = r->rule;
    bool good;

    s3_values_add(&values, KEY_PREFIX, prefix);
    s3_values_add(&values, KEY_DELIMITER, delimiter);
    good = s3_judge_effect(r, q, &values).allow;
    r->rule = good ? r->rule : rule;
    buf_free(&values);
    return good;
}

/* Each of these listings would show @key, so a caller who may make one of them
 * can find out anyway whether it exists. */
static bool may_list_by_prefix(struct request *r, struct access_question *q,
                               const char *key)
{
    const uint64_t of_listing =
        action_key_bit(KEY_PREFIX) | action_key_bit(KEY_DELIMITER);
    const char *slash = strrchr(key, '/');
    char *folder;
    bool good;

    s3_caller(r, q);
    if ((access_asks(q) & of_listing) == 0) {
        return false;
    }
    folder = mem_strndup(key, slash != NULL ? (size_t)(slash - key) + 1 : 0);
    good = may_list_with(r, q, key, NULL) || may_list_with(r, q, key, "/") ||
           may_list_with(r, q, folder, NULL) ||
           may_list_with(r, q, folder, "/");
    free(folder);
    return good;
}

bool s3_may_list_key(struct request *r, const char *bucket, const char *key)
{
    struct access_bucket *b = NULL;
    struct access_question q;
    bool good;

    CHECK(key != NULL);
    if (find_bucket(r, bucket, &b, NULL) != 0) {
        return false;
    }
    q = about(b, "s3:ListBucket", bucket, NULL);
    good = s3_judge(r, &q).allow || may_list_by_prefix(r, &q, key);
    access_bucket_free(b);
    return good;
}

bool s3_may_be_told(struct request *r, const char *bucket, const char *key)
{
    bool good = s3_may_list_key(r, bucket, key);
    enum audit_rule rule = r->rule;

    if (!good) {
        good =
            sees_missing(r, bucket) && s3_may(r, "s3:GetObject", bucket, key);
        r->rule = good ? r->rule : rule;
    }
    return good ? pace_request(r) : refuse(r);
}

bool s3_require_tagging(struct request *r, uint64_t which)
{
    struct access_question q = about(r->target, NULL, r->bucket, r->key);
    struct meta_object o = {.attrs = NULL};
    bool good;

    s3_caller(r, &q);
    if (access_needs_tags(&q)) {
        r->permit = (struct s3_permit){.by_tags = true};
        good = s3_version_get(r, which, false, &o);
        meta_object_free(&o);
    } else {
        good = s3_require(r, s3_action_of(r), r->bucket, r->key) &&
               pace_request(r);
        r->permit = (struct s3_permit){.allow = good};
    }
    return good;
}

/* ---- what concerns no bucket ---- */

bool s3_require_full_key(struct request *r)
{
    if (r->user == NULL || r->user->key_policy == NULL) {
        return true;
    }
    r->rule = AUDIT_BY_SESSION_POLICY;
    return reply_refuse(
        r, S3_AccessDenied,
        "an access key that has its own policy cannot change users, "
        "keys or their permissions, or obtain other credentials");
}

bool s3_is_forbidden(struct request *r, const char *action)
{
    enum audit_rule rule = r->rule;
    bool denied = !judge_arn(r, DECISION_SELF, action, "*").allow;

    r->rule = rule;
    return denied;
}

bool s3_may_administer(struct request *r, const char *action)
{
    return judge_arn(r, DECISION_CLUSTER, action, "*").allow;
}

/* Whoever may fetch recordings may follow and cancel their own requests, unless
 * a policy denies it. The handlers keep them from those of others. */
static bool may_follow_own_fetches(struct request *r, const char *action)
{
    return (r->op == S3_OP_AdminFetches || r->op == S3_OP_AdminFetchCancel) &&
           !s3_is_forbidden(r, action) &&
           device_rights_admit(r, "godwit:AdminFetch");
}

/* A dry run changes nothing, so whoever may read policies may have one. Its
 * handler decides what it tells of the objects. */
static bool may_review_policy(struct request *r)
{
    return r->op == S3_OP_AdminPolicyPut && admin_boolean(r, "dry-run") &&
           s3_may_administer(r, "godwit:AdminPolicy");
}

/* Below /-/: root, and whose policy allows "godwit:" and the operation. */
static bool authorize_admin(struct request *r)
{
    char action[64];

    snprintf(action, sizeof action, "godwit:%s", s3_operation(r->op)->name);
    if (own_keys_are_asked(r)) {
        return own_keys_authorize(r, action);
    }
    return (!decision_gives_rights(action) || s3_require_full_key(r)) &&
           (device_rights_admit(r, action) ||
            may_follow_own_fetches(r, action) || may_review_policy(r) ||
            deny(r, action, "this cluster"));
}

static bool judge_new(struct request *r, const char *action,
                      const char *const *open_keys)
{
    char arn[sizeof "arn:aws:s3:::" + META_BUCKET_MAX];
    struct access_question q = {.action = {.name = action},
                                .kind = DECISION_ACCOUNT,
                                .arn = arn,
                                .open_keys = open_keys,
                                .hopeful = true};

    snprintf(arn, sizeof arn, "arn:aws:s3:::%s",
             r->bucket[0] != '\0' ? r->bucket : "*");
    return s3_judge_effect(r, &q, &r->values).allow || deny(r, action, arn);
}

bool s3_require_new(struct request *r, const char *action)
{
    return judge_new(r, action, NULL);
}

bool s3_sees_only_usable(struct request *r)
{
    static const char action[] = "s3:ListAllMyBuckets",
                      all[] = "arn:aws:s3:::*";
    bool is_denied;

    if (r->user == NULL || !(r->user->imported || dialect_is_minio(r))) {
        return false;
    }
    is_denied = !judge_arn(r, DECISION_SELF, action, all).allow;
    return !is_denied && !judge_arn(r, DECISION_ACCOUNT, action, all).allow;
}

bool s3_is_usable(struct request *r, const char *bucket)
{
    struct buf top = {0};
    const struct s3_effect list = {"s3:ListBucket", bucket, NULL, &top};
    enum audit_rule rule = r->rule;
    bool usable;

    s3_values_add(&top, KEY_PREFIX, "");
    s3_values_add(&top, KEY_DELIMITER, "/");
    usable = s3_may_cause(r, &list) ||
             s3_may(r, "s3:GetBucketLocation", bucket, NULL);
    r->rule = usable ? r->rule : rule;
    buf_free(&top);
    return usable;
}

/* ---- the request's own bucket ---- */

/* This server's copy of the catalogue has no such bucket. In a cluster it may
 * have been made through another server a moment ago: what runs on a worker
 * asks again there; a body that comes now cannot wait for that. Root needs no
 * bucket to be let in. */
static bool judge_missing(struct request *r)
{
    if (is_root(r) && r->user->key_policy == NULL &&
        (r->session == NULL || r->session->policy == NULL) &&
        request_header(r, EXPECTED_OWNER) == NULL) {
        r->permit = (struct s3_permit){.allow = true};
        r->rule = AUDIT_BY_ROOT;
        return true;
    }
    if (r->store->cluster != NULL && !r->recheck &&
        s3_operation(r->op)->body != S3_BODY_OBJECT) {
        r->recheck = true;
        return true;
    }
    return reply_refuse(r, S3_NoSuchBucket, NULL);
}

bool s3_drops_acl(struct request *r, const struct access_bucket *b,
                  const struct s3_effect *e)
{
    if (!dialect_is_minio(r) ||
        (b != NULL && (b->block & ACCESS_BLOCK_ACLS) != 0)) {
        return false;
    }
    /* In MinIO, only the bucket's policy opens an upload. */
    return s3_grants_public(r) || (r->user == NULL && e->key != NULL);
}

/* What an upload carries along needs the action that it would need alone.
 * Returns the first action that is not allowed, or NULL. */
static const char *refused_along(struct request *r,
                                 const struct access_bucket *b,
                                 struct s3_effect e, bool with_acl)
{
    static const struct {
        const char *header, *action;
    } rows[] = {
        {"x-amz-tagging", "s3:PutObjectTagging"},
        {"x-amz-object-lock-mode", "s3:PutObjectRetention"},
        {"x-amz-object-lock-retain-until-date", "s3:PutObjectRetention"},
        {"x-amz-object-lock-legal-hold", "s3:PutObjectLegalHold"},
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        if (s3_is_put(r->op) && request_header(r, rows[i].header) != NULL &&
            !may_with_upload(r, b, rows[i].action, e)) {
            return rows[i].action;
        }
    }
    if (with_acl && !s3_drops_acl(r, b, &e) &&
        !may_with_upload(r, b, "s3:PutObjectAcl", e)) {
        return "s3:PutObjectAcl";
    }
    return NULL;
}

bool s3_may_put(struct request *r, const struct s3_effect *e, bool with_acl)
{
    struct access_bucket *b = NULL;
    bool good = s3_may_cause(r, e) &&
                find_bucket(r, e->bucket, &b, NULL) == 0 &&
                refused_along(r, b, *e, with_acl) == NULL;

    access_bucket_free(b);
    return good;
}

/* Does it read the row of its object (s3_version_get) before all else? */
static bool reads_object(enum s3_op op)
{
    switch (op) {
        case S3_OP_GetObject:
        case S3_OP_HeadObject:
        case S3_OP_Website:
        case S3_OP_GetObjectAttributes:
        case S3_OP_GetObjectAcl:
        case S3_OP_PutObjectAcl:
        case S3_OP_GetObjectTagging:
        case S3_OP_ListObjectAnnotations:
            return true;
        default:
            return false;
    }
}

static bool refuse_target(struct request *r, const char *action)
{
    if (r->rule == AUDIT_BY_STORE_POLICY) {
        refuse_read(r);
    } else if (r->rule == AUDIT_BY_OTHER && r->user != NULL) {
        /* A bucket policy cannot give itself away to another account. */
        reply_error(r, S3_MethodNotAllowed, NULL);
    } else {
        deny_s3(r, action, r->bucket, r->key);
    }
    return false;
}

static bool judge_action(struct request *r, const char *action,
                         const char *const *open_keys)
{
    struct access_question q = about(r->target, action, r->bucket, r->key);

    q.action.opens = r->op == S3_OP_GetObject || r->op == S3_OP_Website;
    q.open_keys = open_keys;
    q.hopeful = true;
    r->permit = permit_of(r, &q, &r->values, reads_object(r->op));
    if (!goes_ahead(r->permit)) {
        return refuse_target(r, action);
    }
    action =
        open_keys == NULL && strcmp(action, "s3:PutObject") == 0
            ? refused_along(r, r->target, own_effect(r, action),
                            r->op == S3_OP_CopyObject && s3_grants_asked(r))
            : NULL;
    if (action != NULL) {
        return deny_s3(r, action, r->bucket, r->key);
    }
    return s3_etag_require(r) &&
           (!r->permit.allow || r->permit.by_tags || pace_request(r));
}

/* Of an operation on a bucket or in it. */
static bool judge_target(struct request *r, const char *action)
{
    struct err err = {{0}};
    int rc;

    access_bucket_free(r->target);
    rc = access_bucket(r->store, r->bucket, &r->target, &err);
    if (rc == ERR_NO_BUCKET) {
        return judge_missing(r);
    }
    if (!request_ok(r, rc, &err)) {
        return false;
    }
    if (r->op == S3_OP_HeadBucket) { /* strangers, too, ask where it is */
        reply_header(r, "x-amz-bucket-region", "%s", r->store->region);
    }
    if (!owner_expected(r, EXPECTED_OWNER, r->target) ||
        !payer_agrees(r, r->target)) {
        return false;
    }
    if (r->target->requester_pays && !s3_is_owner(r, r->target->owner)) {
        reply_header(r, "x-amz-request-charged", "requester");
    }
    if (r->op == S3_OP_PutObjectTagging ||
        r->op == S3_OP_DeleteObjectTagging) { /* s3_require_tagging */
        return r->user != NULL || r->target->policy != NULL ||
               deny(r, action, r->bucket);
    }
    if (action == NULL) { /* DeleteObjects is judged key by key */
        return r->user != NULL || r->target->policy != NULL ||
               s3_may(r, "s3:DeleteObject", r->bucket, "") ||
               deny(r, "s3:DeleteObject", r->bucket);
    }
    return judge_action(r, action, s3_effect_open_keys(r));
}

bool s3_require_effect(struct request *r)
{
    return r->op == S3_OP_CreateBucket ? s3_require_new(r, s3_action_of(r))
                                       : judge_action(r, s3_action_of(r), NULL);
}

bool s3_authorize(struct request *r)
{
    const char *action = s3_action_of(r);

    r->values_stated = false; /* the key or the bucket may have changed */
    if (request_is_admin(r)) {
        return authorize_admin(r);
    }
    if (r->op == S3_OP_Preflight) {
        return true; /* CORS judges it */
    }
    if (r->user == NULL && !s3_admit_others(r)) {
        return false;
    }
    if (r->op == S3_OP_CreateBucket && r->store->options->minio_admin &&
        strcmp(r->bucket, S3_MINIO_BUCKET) == 0) {
        return reply_refuse(
            r, dialect_error(r, S3_InvalidBucketName, S3_AllAccessDisabled),
            "the name " S3_MINIO_BUCKET
            " is reserved while the server runs with --minio-admin");
    }
    if (r->op == S3_OP_ListBuckets && s3_sees_only_usable(r)) {
        return true; /* it is judged bucket by bucket */
    }
    if (r->bucket[0] == '\0' || r->op == S3_OP_CreateBucket) {
        return judge_new(r, action, s3_effect_open_keys(r));
    }
    return judge_target(r, action);
}

bool s3_require_acl(struct request *r)
{
    const char *action = r->key != NULL ? "s3:PutObjectAcl" : "s3:PutBucketAcl";

    return may_with_upload(r, r->target, action, own_effect(r, action)) ||
           deny_s3(r, action, r->bucket, r->key);
}

bool s3_target_wait(struct request *r)
{
    struct err err = {{0}};
    int rc = 0;

    if (r->target == NULL) {
        rc = meta_barrier(r->store->meta, &err);
    }
    if (rc == 0 && r->target == NULL) {
        rc = access_bucket(r->store, r->bucket, &r->target, &err);
    }
    return request_ok(r, rc, &err);
}

bool s3_is_owner(struct request *r, const char *owner)
{
    return r->user != NULL &&
           (r->user->root || owner_same_account(r->user->owner, owner));
}

const char *s3_target_owner(const struct request *r)
{
    return r->target != NULL ? r->target->owner : access_root_name(r->store);
}

const char *s3_hidden_root(const struct request *r)
{
    return r->user != NULL && r->user->root ? NULL : access_root_name(r->store);
}

const char *s3_owner_name(const struct request *r)
{
    return r->user != NULL ? r->user->owner : "anonymous";
}
