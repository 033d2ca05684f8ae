#include "gateway/access/s3_access.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/mem.h"
#include "base/text.h"
#include "gateway/access/audit_request.h"
#include "gateway/access/own_keys.h"
#include "gateway/access/s3_actions.h"
#include "gateway/access/s3_context.h"
#include "gateway/access/s3_version.h"
#include "gateway/http/request.h"
#include "policy/store_policy.h"
#include "store/documents/s3_attrs.h"
#include "store/documents/s3_tags.h"
#include "store/identity/access.h"
#include "store/identity/session.h"
#include "store/store.h"

#define EXPECTED_OWNER "x-amz-expected-bucket-owner"
#define PAYER "x-amz-request-payer"
#define SOURCE_OWNER "x-amz-source-expected-bucket-owner"
#define ARN_MAX (sizeof "arn:aws:s3:::/" + META_BUCKET_MAX + META_KEY_MAX)

/* ---- judging ---- */

/* What the own policy of who asks and that of the bucket say. */
struct said {
    enum iam_effect own, of_bucket;
    bool narrowed;  /* the policy of its session or key does not allow it */
    bool forbidden; /* its own policy or one of those denies it */
};

/* NULL: nothing narrows what its user may. */
static const struct iam_policy *session_policy(const struct request *r)
{
    return r->session != NULL ? r->session->policy : NULL;
}

/* NULL: the key that signed, or that asked for the session, has none. */
static const struct iam_policy *key_policy(const struct request *r)
{
    return r->user != NULL ? r->user->key_policy : NULL;
}

static struct said judge(const struct request *r, const struct access_bucket *b,
                         const char *action, const char *resource)
{
    const struct iam_policy *policies[] = {
        r->user != NULL ? r->user->policy : NULL,
        b != NULL ? b->policy : NULL,
        session_policy(r),
        key_policy(r),
    };
    enum iam_effect effects[4];

    s3_judge(r, action, resource, policies, 4, effects);
    return (struct said){
        .own = effects[0],
        .of_bucket = effects[1],
        .narrowed = (policies[2] != NULL && effects[2] != IAM_ALLOW) ||
                    (policies[3] != NULL && effects[3] != IAM_ALLOW),
        .forbidden = effects[0] == IAM_DENY || effects[2] == IAM_DENY ||
                     effects[3] == IAM_DENY};
}

/* Does one of them ask for the tags of an object that is there? */
static bool asks_for_tags(const struct request *r,
                          const struct access_bucket *b)
{
    return (r->user != NULL && iam_asks_for_tags(r->user->policy)) ||
           (b != NULL && iam_asks_for_tags(b->policy)) ||
           iam_asks_for_tags(session_policy(r)) ||
           iam_asks_for_tags(key_policy(r));
}

static bool is_about_policy(const char *action)
{
    return strcmp(action, "s3:GetBucketPolicy") == 0 ||
           strcmp(action, "s3:PutBucketPolicy") == 0 ||
           strcmp(action, "s3:DeleteBucketPolicy") == 0;
}

/* Does the list give @permission to who asks? */
static bool acl_gives(const struct request *r, const struct access_bucket *b,
                      const struct acl *acl, unsigned permission)
{
    const struct access_user *u = r->user;
    const char *name = u == NULL ? NULL : u->confined ? u->owner : u->name;

    return permission != 0 && b->ownership != ACCESS_OWNER_ENFORCED &&
           (acl_permissions(acl, name, (b->block & ACCESS_IGNORE_ACLS) != 0) &
            permission) != 0;
}

/* Who lets it be done, of enum s3_consent; 0: nobody, or somebody forbids it.
 * @permission: what it needs of the bucket's ACL. @of_object: an object's ACL
 * may. @b NULL, of root only: this copy of the catalogue has no such bucket
 * (yet). */
static unsigned consent_of(struct request *r, const struct access_bucket *b,
                           const char *action, const char *resource,
                           unsigned permission, bool of_object)
{
    const struct access_user *u = r->user;
    bool owner = u != NULL && (u->root || strcmp(b->owner, u->owner) == 0);
    bool confined = u != NULL && u->confined;
    struct said said = judge(r, b, action, resource);
    enum iam_effect own = said.own, of_bucket = said.of_bucket;
    unsigned set = 0;
    bool by_acl;

    r->rule = AUDIT_BY_NOBODY;
    if (own == IAM_DENY) {
        r->rule = AUDIT_BY_USER_POLICY;
        return 0;
    }
    if (said.narrowed) {
        r->rule = AUDIT_BY_SESSION_POLICY;
        return 0;
    }
    if (owner && is_about_policy(action)) {
        r->rule = u->policy == NULL ? AUDIT_BY_OWNER : AUDIT_BY_USER_POLICY;
        return u->policy == NULL || own == IAM_ALLOW ? S3_BY_BUCKET : 0;
    }
    if (of_bucket == IAM_DENY || (b != NULL && b->unreadable)) {
        r->rule = AUDIT_BY_BUCKET_POLICY;
        return 0;
    }
    if (of_bucket == IAM_ALLOW && !owner && b->policy_public &&
        (b->block & ACCESS_RESTRICT) != 0) {
        of_bucket = IAM_NOTHING;
        r->rule = AUDIT_BY_BLOCK;
    }
    if ((own == IAM_ALLOW && !confined) ||
        (u != NULL && u->root && u->policy == NULL)) {
        set |= S3_BY_ASKER;
    }
    by_acl = b != NULL && acl_gives(r, b, &b->acl, permission) &&
             (!owner || u->policy == NULL);
    if (of_bucket == IAM_ALLOW || (owner && u->policy == NULL) || by_acl ||
        (confined && owner && own == IAM_ALLOW)) {
        set |= S3_BY_BUCKET;
    }
    if (confined && own != IAM_ALLOW && !(owner && of_bucket == IAM_ALLOW)) {
        return 0; /* what its account is granted, it is not */
    }
    if (set == 0 && of_object && b != NULL &&
        b->ownership != ACCESS_OWNER_ENFORCED) {
        set |= S3_BY_OBJECT;
    }
    if (set != 0) {
        r->rule = (set & S3_BY_OBJECT) != 0  ? AUDIT_BY_OBJECT_ACL
                  : own == IAM_ALLOW         ? AUDIT_BY_USER_POLICY
                  : (set & S3_BY_ASKER) != 0 ? AUDIT_BY_ROOT
                  : of_bucket == IAM_ALLOW   ? AUDIT_BY_BUCKET_POLICY
                  : by_acl && !owner         ? AUDIT_BY_BUCKET_ACL
                                             : AUDIT_BY_OWNER;
    }
    return set;
}

/* As consent_of, to an action and what it needs besides: by the weaker of both
 * consents. */
static unsigned consent_to_all(struct request *r, const struct access_bucket *b,
                               const char *action, const char *resource,
                               bool of_object)
{
    const char *besides = s3_action_besides(action);
    unsigned one = consent_of(r, b, action, resource,
                              s3_bucket_permission(action), of_object);
    unsigned other;

    if (besides == NULL || one == 0) {
        return one;
    }
    other = consent_of(r, b, besides, resource, 0, of_object);
    one &= -one; /* the strongest of each */
    other &= -other;
    return other == 0 || other > one ? other : one;
}

/* Every request comes here, and snprintf would cost five times as much. */
static void resource_of(char out[ARN_MAX], const char *bucket, const char *key)
{
    const char *const parts[] = {"arn:aws:s3:::", bucket, "/", key};
    size_t len = 0;

    for (size_t i = 0; i < (key != NULL ? 4 : 2); i++) {
        size_t n = strnlen(parts[i], ARN_MAX - 1 - len);
        memcpy(out + len, parts[i], n);
        len += n;
    }
    out[len] = '\0';
}

static bool is_root(const struct request *r)
{
    return r->user != NULL && r->user->root;
}

static bool deny(struct request *r, const char *action, const char *resource)
{
    if (r->user == NULL) {
        reply_error(r, S3_AccessDenied, NULL);
    } else {
        reply_error(r, S3_AccessDenied,
                    "User %.128s is not authorized to perform %s on %.256s",
                    r->user->arn, action, resource);
    }
    return false;
}

/* ---- whose bucket it is to be ---- */

/* Is the bucket of whom the request expects? False: a reply was made. */
static bool owner_expected(struct request *r, const char *header,
                           const struct access_bucket *b)
{
    const char *expected = request_header(r, header);
    char account[13];

    if (expected == NULL) {
        return true;
    }
    if (strlen(expected) != 12 || strspn(expected, "0123456789") != 12) {
        reply_error(r, S3_InvalidBucketOwnerAWSAccountID, NULL);
        return false;
    }
    access_account(b->owner, account);
    if (strcmp(account, expected) != 0) {
        r->rule = AUDIT_BY_OTHER;
        reply_error(r, S3_AccessDenied, NULL);
        return false;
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
        reply_error(
            r, S3_AccessDenied,
            "the bucket is Requester Pays: sign the request and send " PAYER
            ": requester");
        return false;
    }
    return true;
}

/* ---- other buckets and objects ---- */

/* 0: it may, by *@consent; ERR_DENIED; ERR_NO_BUCKET, which is not for root; or
 * it cannot be told. Gives the bucket (NULL: of root). */
static int judge_other(struct request *r, const char *action,
                       const char *bucket, const char *key, bool of_object,
                       struct access_bucket **out, unsigned *consent,
                       struct err *err)
{
    char resource[ARN_MAX];
    struct access_bucket *b;
    int rc = access_bucket(r->store, bucket, &b, err);

    if (rc == ERR_NO_BUCKET && is_root(r)) {
        rc = 0;
    }
    if (rc != 0) {
        return rc;
    }
    resource_of(resource, bucket, key);
    *consent = of_object && asks_for_tags(r, b)
                   ? S3_BY_TAGS
                   : consent_of(r, b, action, resource,
                                s3_bucket_permission(action), of_object);
    if (*consent == 0) {
        access_bucket_free(b);
        return ERR_DENIED;
    }
    *out = b;
    return 0;
}

/* The bucket's own policy has the store open the object for others alone. */
static bool is_closed(struct request *r, const struct access_bucket *b,
                      const char *key)
{
    const char *user = r->user != NULL ? r->user->name : NULL;

    if (b == NULL || store_policy_closed(b->demands, key, user) == NULL) {
        return false;
    }
    r->rule = AUDIT_BY_STORE_POLICY;
    return true;
}

bool s3_may(struct request *r, const char *action, const char *bucket,
            const char *key)
{
    struct access_bucket *b = NULL;
    unsigned consent;
    struct err err;
    int rc = judge_other(r, action, bucket, key, false, &b, &consent, &err);

    access_bucket_free(b);
    return rc == 0;
}

/* Reply, when judge_other did not give 0. */
static bool answer(struct request *r, int rc, const struct err *err)
{
    if (rc == ERR_DENIED) {
        reply_error(r, S3_AccessDenied, NULL);
    } else if (rc != 0) {
        reply_err(r, rc, err);
    }
    return rc == 0;
}

bool s3_require(struct request *r, const char *action, const char *bucket,
                const char *key)
{
    struct access_bucket *b = NULL;
    struct err err = {{0}};
    unsigned consent;
    int rc = judge_other(r, action, bucket, key, false, &b, &consent, &err);

    access_bucket_free(b);
    return answer(r, rc, &err);
}

bool s3_require_read(struct request *r, bool version, struct s3_reading *a)
{
    struct err err = {{0}};
    int rc;

    a->action = version ? "s3:GetObjectVersion" : "s3:GetObject";
    a->permission = ACL_READ;
    rc = judge_other(r, a->action, a->bucket, a->key, true, &a->from,
                     &a->consent, &err);
    if (rc == 0 && is_closed(r, a->from, a->key)) {
        rc = ERR_DENIED;
    }
    if (rc == 0 || rc == ERR_DENIED) {
        audit_key(r, "GetObject", a->bucket, a->key, 0, rc != 0);
    }
    return answer(r, rc, &err) &&
           (a->from == NULL || (owner_expected(r, SOURCE_OWNER, a->from) &&
                                payer_agrees(r, a->from)));
}

/* ---- when the object was read ---- */

/* May who asks do it, by the list of the object? */
static bool list_allows(const struct request *r, const struct access_bucket *b,
                        unsigned consent, unsigned permission,
                        const struct acl *acl)
{
    const struct access_user *u = r->user;

    if (strcmp(acl->owner, b->owner) == 0 && (consent & S3_BY_BUCKET) != 0) {
        return true;
    }
    if (u != NULL && strcmp(acl->owner, u->owner) == 0) {
        /* else it has said what it allows */
        return u->policy == NULL || u->confined;
    }
    return acl_gives(r, b, acl, permission);
}

/* What the policies say of an object with these tags; as consent_of. */
static unsigned consent_by_tags(struct request *r, const struct s3_reading *a,
                                const struct meta_object *o)
{
    char *text =
        mem_strndup(o->tags != NULL ? (const char *)o->tags : "", o->tags_len);
    char resource[ARN_MAX];
    struct s3_tags tags = {0};
    unsigned consent = 0;

    resource_of(resource, a->bucket, a->key);
    if (s3_tags_query(text, S3_TAGS_OBJECT_MAX, &tags, NULL) == S3_OK) {
        r->existing = &tags;
        consent =
            consent_to_all(r, a->from, a->action, resource, a->permission != 0);
        r->existing = NULL;
    }
    s3_tags_free(&tags);
    free(text);
    return consent;
}

static bool object_allowed(struct request *r, const struct s3_reading *a,
                           const struct meta_object *o)
{
    const struct access_bucket *b = a->from;
    struct acl acl = {.count = 0};
    bool plain = b == NULL || b->ownership == ACCESS_OWNER_ENFORCED ||
                 !s3_attrs_has_acl(o->attrs, o->attrs_len);
    unsigned consent = a->consent;
    bool good;

    if (consent == S3_BY_TAGS) {
        consent = consent_by_tags(r, a, o);
    }
    if ((consent & S3_BY_ASKER) != 0 || (consent != 0 && a->permission == 0) ||
        (plain && (consent & S3_BY_BUCKET) != 0)) {
        return true;
    }
    good = consent != 0 && !plain &&
           s3_attrs_acl(o->attrs, o->attrs_len, &acl) &&
           list_allows(r, b, consent, a->permission, &acl);
    acl_free(&acl);
    return good;
}

bool s3_object_allowed(struct request *r, const struct s3_reading *a,
                       const struct meta_object *o)
{
    bool good = object_allowed(r, a, o);

    if (!good) {
        reply_error(r, S3_AccessDenied, NULL);
    }
    return good;
}

bool s3_listed_allowed(struct request *r, const char *action,
                       unsigned permission, const char *key,
                       const struct meta_object *o)
{
    struct s3_reading a = {.action = action,
                           .bucket = r->bucket,
                           .key = key,
                           .permission = permission};
    enum audit_rule rule = r->rule; /* that of the operation itself */
    struct err err;
    bool good = judge_other(r, action, r->bucket, key, true, &a.from,
                            &a.consent, &err) == 0 &&
                (permission != 0 || a.consent != S3_BY_OBJECT) &&
                object_allowed(r, &a, o);

    access_bucket_free(a.from);
    r->rule = rule;
    return good;
}

bool s3_tags_allowed(struct request *r, const struct s3_reading *source,
                     const struct meta_object *o)
{
    static const char put[] = "s3:PutObjectTagging";
    struct s3_reading a = {.from = source->from,
                           .action = strcmp(source->action, "s3:GetObject") == 0
                                         ? "s3:GetObjectTagging"
                                         : "s3:GetObjectVersionTagging",
                           .bucket = source->bucket,
                           .key = source->key,
                           .consent = S3_BY_TAGS};
    enum audit_rule rule = r->rule; /* that of the operation itself */
    char resource[ARN_MAX];

    resource_of(resource, a.bucket, a.key);
    if (!object_allowed(r, &a, o)) {
        return deny(r, a.action, resource);
    }
    resource_of(resource, r->bucket, r->key);
    if (consent_of(r, r->target, put, resource, ACL_WRITE, false) == 0) {
        return deny(r, put, resource);
    }
    r->rule = rule;
    return true;
}

bool s3_target_allowed(struct request *r, const struct meta_object *o)
{
    return s3_object_allowed(r,
                             &(struct s3_reading){
                                 .from = r->target,
                                 .action = s3_action_of(r),
                                 .bucket = r->bucket,
                                 .key = r->key,
                                 .consent = r->consent,
                                 .permission = s3_object_permission(r),
                             },
                             o);
}

/* A device lists nothing, but of what it may read it knows whether it is there:
 * below its prefix nobody else is to be hidden. */
static bool is_devices_own(struct request *r, const char *bucket)
{
    return r->user != NULL && r->user->device != 0 && r->key != NULL &&
           strcmp(bucket, r->bucket) == 0 &&
           s3_may(r, "s3:GetObject", bucket, r->key);
}

bool s3_may_be_told(struct request *r, const char *bucket)
{
    bool good =
        s3_may(r, "s3:ListBucket", bucket, NULL) || is_devices_own(r, bucket);

    if (!good) {
        reply_error(r, S3_AccessDenied, NULL);
    }
    return good;
}

bool s3_require_tagging(struct request *r, uint64_t which,
                        const struct s3_tags *tags)
{
    struct meta_object o = {.attrs = NULL};
    bool good;

    r->tags = tags;
    if (asks_for_tags(r, r->target)) {
        r->consent = S3_BY_TAGS;
        good = s3_version_get(r, which, false, &o);
        meta_object_free(&o);
    } else {
        good = s3_require(r, s3_action_of(r), r->bucket, r->key);
    }
    r->tags = NULL;
    return good;
}

/* What concerns no bucket: does the own policy of who asks allow it? @silent:
 * who has no such policy may, by @rule. */
static bool own_policy_allows(struct request *r, const char *action,
                              const char *resource, bool silent,
                              enum audit_rule rule)
{
    struct said said = judge(r, NULL, action, resource);
    bool good = silent || said.own == IAM_ALLOW;

    r->rule = silent                    ? rule
              : said.own == IAM_NOTHING ? AUDIT_BY_NOBODY
                                        : AUDIT_BY_USER_POLICY;
    if (good && said.narrowed) {
        r->rule = AUDIT_BY_SESSION_POLICY;
        good = false;
    }
    return good;
}

bool s3_require_full_key(struct request *r)
{
    if (key_policy(r) == NULL) {
        return true;
    }
    r->rule = AUDIT_BY_SESSION_POLICY;
    reply_error(r, S3_AccessDenied,
                "an access key that has its own policy cannot change users, "
                "keys or their permissions, or obtain other credentials");
    return false;
}

/* Does this request below /-/ give out credentials or permissions? A copy of
 * the catalogue holds all secret keys, and a server that joins gets one. */
static bool gives_rights(const struct request *r)
{
    static const char *const paths[] = {"/-/users",   "/-/keys",
                                        "/-/groups",  "/-/providers",
                                        "/-/devices", "/-/tokens"};
    bool reads =
        strcmp(r->method, "GET") == 0 || strcmp(r->method, "HEAD") == 0;

    for (size_t i = 0; i < sizeof paths / sizeof paths[0] && !reads; i++) {
        if (text_starts(r->path, paths[i])) {
            return true;
        }
    }
    return r->op == S3_OP_AdminCatalogue;
}

bool s3_is_forbidden(const struct request *r, const char *action)
{
    return judge(r, NULL, action, "*").forbidden;
}

bool s3_may_administer(struct request *r, const char *action)
{
    if (r->user != NULL && r->user->confined) { /* whatever its policies say */
        r->rule = AUDIT_BY_NOBODY;
        return false;
    }
    return own_policy_allows(r, action, "*", is_root(r), AUDIT_BY_ROOT);
}

/* Below /-/: root, and whose policy allows "godwit:" and the operation. */
static bool authorize_admin(struct request *r)
{
    char action[64];

    snprintf(action, sizeof action, "godwit:%s", s3_operation(r->op)->name);
    if (own_keys_are_asked(r)) {
        return own_keys_authorize(r, action);
    }
    return (s3_may_administer(r, action) || deny(r, action, "this cluster")) &&
           (!gives_rights(r) || s3_require_full_key(r));
}

bool s3_require_service(struct request *r, const char *action,
                        const char *resource)
{
    if (r->user == NULL) {
        r->rule = AUDIT_BY_NOBODY;
        return deny(r, action, resource);
    }
    return own_policy_allows(
               r, action, resource, r->user->policy == NULL,
               is_root(r) ? AUDIT_BY_ROOT : AUDIT_BY_OWNER /* of its own */) ||
           deny(r, action, resource);
}

bool s3_require_new(struct request *r, const char *action)
{
    char resource[ARN_MAX];

    resource_of(resource, r->bucket[0] != '\0' ? r->bucket : "*", NULL);
    return s3_require_service(r, action, resource);
}

/* This server's copy of the catalogue has no such bucket. In a cluster it may
 * have been made through another server a moment ago: what runs on a worker
 * asks again there; a body that comes now cannot wait for that. Root needs no
 * bucket to be let in. */
static bool judge_missing(struct request *r)
{
    if (is_root(r) && session_policy(r) == NULL && key_policy(r) == NULL &&
        request_header(r, EXPECTED_OWNER) == NULL) {
        r->consent = S3_BY_ASKER;
        r->rule = AUDIT_BY_ROOT;
        return true;
    }
    if (r->store->cluster != NULL && !r->recheck &&
        s3_operation(r->op)->body != S3_BODY_OBJECT) {
        r->recheck = true;
        return true;
    }
    reply_error(r, S3_NoSuchBucket, NULL);
    return false;
}

/* What a PUT says besides the bytes needs what saying it alone would. A list
 * that lets in to write lets in to say all of it: who writes owns the object.
 * So the object's own list is not among these: may_set_acl looks whether it is
 * denied. Gives the first action that is not allowed; NULL: all are. */
static const char *refused_header(struct request *r,
                                  const struct access_bucket *b,
                                  const char *resource)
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
        if (request_header(r, rows[i].header) != NULL &&
            consent_of(r, b, rows[i].action, resource, ACL_WRITE, false) == 0) {
            return rows[i].action;
        }
    }
    return NULL;
}

/* Whoever lets the bucket or object be made (@consent) may be silent on its
 * list; a policy of the asker's own must not. */
static bool may_set_acl(const struct request *r, const struct access_bucket *b,
                        const char *action, const char *resource,
                        unsigned consent)
{
    const struct access_user *u = r->user;
    struct said said = judge(r, b, action, resource);

    return said.own != IAM_DENY && said.of_bucket != IAM_DENY &&
           !said.narrowed &&
           (u == NULL || u->policy == NULL || said.own == IAM_ALLOW ||
            (!u->confined && (consent & S3_BY_BUCKET) != 0));
}

bool s3_may_put(struct request *r, const char *key, bool with_acl)
{
    struct access_bucket *b = NULL;
    char resource[ARN_MAX];
    unsigned consent;
    struct err err;
    bool good;

    resource_of(resource, r->bucket, key);
    good =
        judge_other(r, "s3:PutObject", r->bucket, key, false, &b, &consent,
                    &err) == 0 &&
        refused_header(r, b, resource) == NULL &&
        (!with_acl || may_set_acl(r, b, "s3:PutObjectAcl", resource, consent));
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
            return true;
        default:
            return false;
    }
}

/* Of an operation on a bucket or in it. */
static bool judge_target(struct request *r, const char *action)
{
    char resource[ARN_MAX];
    struct err err = {{0}};
    int rc;

    access_bucket_free(r->target);
    rc = access_bucket(r->store, r->bucket, &r->target, &err);
    if (rc == ERR_NO_BUCKET) {
        return judge_missing(r);
    }
    if (rc != 0) {
        reply_err(r, rc, &err);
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
               acl_gives(r, r->target, &r->target->acl, ACL_WRITE) ||
               deny(r, "s3:DeleteObject", r->bucket);
    }
    if (reads_object(r->op) && asks_for_tags(r, r->target)) {
        r->consent = S3_BY_TAGS;
        return true;
    }
    resource_of(resource, r->bucket, r->key);
    r->consent = consent_to_all(r, r->target, action, resource,
                                s3_object_permission(r) != 0);
    if (r->consent == 0) {
        return deny(r, action, resource);
    }
    if (is_about_policy(action) && (r->consent & S3_BY_ASKER) == 0 &&
        !s3_is_owner(r, r->target->owner)) {
        /* A policy cannot give itself away to another account. */
        r->rule = AUDIT_BY_OTHER;
        reply_error(r, r->user != NULL ? S3_MethodNotAllowed : S3_AccessDenied,
                    NULL);
        return false;
    }
    action = s3_is_put(r->op) ? refused_header(r, r->target, resource) : NULL;
    return action == NULL || deny(r, action, resource);
}

bool s3_authorize(struct request *r)
{
    const char *action = s3_action_of(r);

    if (request_is_admin(r)) {
        return authorize_admin(r);
    }
    if (r->op == S3_OP_Preflight) {
        return true; /* CORS judges it */
    }
    if (r->op == S3_OP_CreateBucket && r->store->options->minio_admin &&
        strcmp(r->bucket, S3_MINIO_BUCKET) == 0) {
        reply_error(r, S3_InvalidBucketName,
                    "the name " S3_MINIO_BUCKET
                    " is reserved while the server runs with --minio-admin");
        return false;
    }
    if (r->bucket[0] == '\0' || r->op == S3_OP_CreateBucket) {
        return s3_require_new(r, action);
    }
    if (!judge_target(r, action)) {
        return false;
    }
    if ((r->op == S3_OP_GetObject || r->op == S3_OP_Website) &&
        is_closed(r, r->target, r->key)) {
        reply_error(r, S3_AccessDenied,
                    "the may_open setting of the bucket's policy does not "
                    "allow this user to decrypt the object");
        return false;
    }
    return true;
}

bool s3_authorize_session(struct request *r)
{
    const char *name = s3_operation(r->op)->name;
    char action[64];

    if (r->session != NULL) {
        r->rule = AUDIT_BY_OTHER;
        reply_error(r, S3_AccessDenied,
                    "Cannot call %s with session credentials", name);
        return false;
    }
    snprintf(action, sizeof action, "sts:%s", name);
    if (judge(r, NULL, action, r->user->arn).forbidden) {
        r->rule = AUDIT_BY_USER_POLICY;
        return deny(r, action, r->user->arn);
    }
    r->rule = is_root(r) ? AUDIT_BY_ROOT : AUDIT_BY_OWNER;
    return true;
}

bool s3_require_acl(struct request *r)
{
    const char *action = r->key != NULL ? "s3:PutObjectAcl" : "s3:PutBucketAcl";
    char resource[ARN_MAX];

    resource_of(resource, r->bucket, r->key);
    return may_set_acl(r, r->target, action, resource, r->consent) ||
           deny(r, action, resource);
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
    if (rc != 0) {
        reply_err(r, rc, &err);
    }
    return rc == 0;
}

bool s3_is_owner(struct request *r, const char *owner)
{
    return r->user != NULL &&
           (r->user->root || strcmp(r->user->owner, owner) == 0);
}

const char *s3_target_owner(const struct request *r)
{
    return r->target != NULL ? r->target->owner : access_root_name(r->store);
}

const char *s3_owner_name(const struct request *r)
{
    return r->user != NULL ? r->user->owner : "anonymous";
}
