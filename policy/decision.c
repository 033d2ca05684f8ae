#include "policy/decision.h"

#include <stdio.h>
#include <string.h>
#include <strings.h>

#include "base/check.h"
#include "base/text.h"
#include "policy/acl.h"
#include "policy/store_policy.h"

#define ACTION_MAX 64 /* the longest has 45 bytes */

struct question {
    const struct decision_principal *who;
    const struct decision_resource *what;
    const struct iam_request *context;
    const char *action;
    struct iam_verdict identity, resource; /* what these policies say */
};

static struct decision allow(enum decision_rule rule, const char *statement)
{
    return (struct decision){
        .allow = true, .rule = rule, .statement = statement};
}

static struct decision refuse(enum decision_rule rule, const char *statement)
{
    return (struct decision){.rule = rule, .statement = statement};
}

/* ---- actions ---- */

static bool is_action(const struct question *q, const char *name)
{
    return strcmp(q->action, name) == 0;
}

/* What an action needs of the bucket's ACL, or else of the object's. */
static const struct needs {
    const char *action;
    unsigned of_bucket, of_object;
    const char *besides; /* an action that must be allowed as well */
} needs[] = {
    {"s3:GetObject", 0, ACL_READ, NULL},
    {"s3:PutObject", ACL_WRITE, 0, NULL},
    {"s3:DeleteObject", ACL_WRITE, 0, NULL},
    {"s3:ListBucket", ACL_READ, 0, NULL},
    {"s3:GetObjectVersion", 0, ACL_READ, NULL},
    {"s3:GetObjectAttributes", 0, ACL_READ, "s3:GetObject"},
    {"s3:GetObjectVersionAttributes", 0, ACL_READ, "s3:GetObjectVersion"},
    {"s3:GetObjectAcl", 0, ACL_READ_ACP, NULL},
    {"s3:GetObjectVersionAcl", 0, ACL_READ_ACP, NULL},
    {"s3:PutObjectAcl", 0, ACL_WRITE_ACP, NULL},
    {"s3:PutObjectVersionAcl", 0, ACL_WRITE_ACP, NULL},
    {"s3:ListBucketVersions", ACL_READ, 0, NULL},
    {"s3:ListBucketMultipartUploads", ACL_READ, 0, NULL},
    {"s3:AbortMultipartUpload", ACL_WRITE, 0, NULL},
    {"s3:ListMultipartUploadParts", ACL_WRITE, 0, NULL},
    {"s3:GetBucketAcl", ACL_READ_ACP, 0, NULL},
    {"s3:PutBucketAcl", ACL_WRITE_ACP, 0, NULL},
};

static struct needs needs_of(const char *action)
{
    for (size_t i = 0; i < sizeof needs / sizeof needs[0]; i++) {
        if (strcmp(needs[i].action, action) == 0) {
            return needs[i];
        }
    }
    return (struct needs){.action = action};
}

static bool is_about_policy(const struct question *q)
{
    return is_action(q, "s3:GetBucketPolicy") ||
           is_action(q, "s3:PutBucketPolicy") ||
           is_action(q, "s3:DeleteBucketPolicy");
}

/* Returns what follows @prefix in @action, whatever their case, or NULL. */
static const char *after(const char *action, const char *prefix)
{
    size_t len = strlen(prefix);

    return strncasecmp(action, prefix, len) == 0 ? action + len : NULL;
}

/* A site learns every secret key and can change every policy. `godwit apply`
 * does what would otherwise take many rights. */
static bool is_only_for_root(const char *action)
{
    const char *rest = after(action, "godwit:AdminSite");

    return (rest != NULL && rest[0] != '\0') ||
           text_ieq(action, "godwit:AdminApply");
}

bool decision_gives_rights(const char *action)
{
    /* Every operation on these counts, except for their listings. A server that
     * joins with a token gets a copy of the catalogue. */
    static const char *const nouns[] = {"User",     "Key",    "Group",
                                        "Provider", "Device", "Token"};
    const char *op = after(action, "godwit:Admin");

    if (op == NULL) {
        return after(action, "iam:") != NULL &&
               after(action, "iam:Get") == NULL &&
               after(action, "iam:List") == NULL;
    }
    for (size_t i = 0; i < sizeof nouns / sizeof nouns[0]; i++) {
        const char *verb = after(op, nouns[i]);
        if (verb != NULL) {
            return !text_ieq(verb, "s") && !text_ieq(verb, "Groups") &&
                   !text_ieq(verb, "Updates") && !text_ieq(verb, "Parcels") &&
                   !text_ieq(verb, "Metrics") && !text_ieq(verb, "Rollouts");
        }
    }
    return text_ieq(op, "Catalogue") || is_only_for_root(action);
}

/* ---- policies ---- */

/* @spelt_len is as in struct iam_request. */
static struct iam_verdict ask_spelt(const struct question *q,
                                    const struct iam_policy *policy,
                                    size_t spelt_len)
{
    struct iam_request request;
    char action[ACTION_MAX];

    if (policy == NULL) {
        return (struct iam_verdict){.effect = IAM_NOTHING};
    }
    snprintf(action, sizeof action, "%s", q->action);
    text_lower(action);
    request = *q->context;
    request.action = action;
    request.member = q->who->member;
    request.unbacked = q->who->member && q->identity.effect != IAM_ALLOW;
    request.spelt_len = spelt_len;
    return iam_explain(policy, &request);
}

static struct iam_verdict ask(const struct question *q,
                              const struct iam_policy *policy)
{
    return ask_spelt(q, policy, 0);
}

/* Asks all policies, and leaves in @q what can grant. Returns true, and sets
 * @out, if one of the principal's own policies refuses. */
static bool is_restricted(struct question *q, struct decision *out)
{
    const struct decision_principal *who = q->who;
    const struct {
        const struct iam_policy *policy;
        enum decision_rule rule;
    } limits[] = {{who->account, DECISION_BY_ACCOUNT_POLICY},
                  {who->key, DECISION_BY_KEY_POLICY},
                  {who->session, DECISION_BY_SESSION_POLICY}};

    q->identity = ask(q, who->identity);
    if (q->identity.effect == IAM_DENY) {
        *out = refuse(DECISION_BY_IDENTITY_POLICY, q->identity.statement);
        return true;
    }
    for (size_t i = 0; i < sizeof limits / sizeof limits[0]; i++) {
        struct iam_verdict v = ask(q, limits[i].policy);
        if (v.effect == IAM_DENY ||
            (v.effect == IAM_NOTHING && limits[i].policy != NULL &&
             q->what->kind != DECISION_SELF)) {
            *out = refuse(limits[i].rule, v.statement);
            return true;
        }
    }
    q->resource = ask(q, q->what->policy);
    return false;
}

static bool belongs_to(const struct decision_principal *who, const char *owner)
{
    return who->owner != NULL && owner != NULL &&
           strcmp(who->owner, owner) == 0;
}

static struct decision by_identity(const struct question *q)
{
    return q->identity.effect == IAM_ALLOW
               ? allow(DECISION_BY_IDENTITY_POLICY, q->identity.statement)
               : refuse(DECISION_BY_NOTHING, NULL);
}

/* What the principal may do with things of its own account. */
static struct decision as_owner(const struct question *q)
{
    return q->who->identity != NULL ? by_identity(q)
           : q->who->root           ? allow(DECISION_BY_ROOT, NULL)
                                    : allow(DECISION_BY_OWNER, NULL);
}

/* ---- buckets and objects ---- */

/* A member of root's account can be a grantee itself. It gets a grant to its
 * account only if its own policy allows the request. */
static bool acl_gives(const struct question *q, const struct acl *acl,
                      unsigned permission)
{
    const struct decision_principal *who = q->who;
    const bool is_grantee = who->member && !who->confined;
    const bool ignores_public = (q->what->block & ACCESS_IGNORE_ACLS) != 0;
    unsigned given = 0;

    if (permission == 0 || q->what->acl == nullptr) {
        return false;
    }
    if (is_grantee) {
        given |= acl_permissions(acl, who->name, ignores_public);
    }
    if (!is_grantee || q->identity.effect == IAM_ALLOW) {
        given |= acl_permissions(acl, who->owner, ignores_public);
    }
    return (given & permission) != 0;
}

/* What the bucket's owner grants, by ownership, its policy or its ACL. */
static struct decision by_bucket(const struct question *q, unsigned permission)
{
    const struct decision_principal *who = q->who;
    const struct decision_resource *what = q->what;
    bool own = belongs_to(who, what->owner);
    bool granted = q->resource.effect == IAM_ALLOW;
    bool blocked = granted && !own && what->policy_public &&
                   (what->block & ACCESS_RESTRICT) != 0;

    if (own && q->identity.effect == IAM_ALLOW) {
        return by_identity(q);
    }
    if (granted && !blocked) {
        return allow(DECISION_BY_BUCKET_POLICY, q->resource.statement);
    }
    if (own) {
        return as_owner(q);
    }
    return acl_gives(q, what->acl, permission)
               ? allow(DECISION_BY_BUCKET_ACL, NULL)
               : refuse(
                     blocked ? DECISION_BY_PUBLIC_BLOCK : DECISION_BY_NOTHING,
                     NULL);
}

/* The bucket's owner can grant only the objects that it owns, unless its policy
 * says that it is for any owner. */
static struct decision by_object(const struct question *q, struct decision d,
                                 unsigned permission)
{
    const struct acl *acl = q->what->object_acl;

    if (acl == NULL) {
        d.provisional = true;
        return d;
    }
    if (d.allow && strcmp(acl->owner, q->what->owner) == 0) {
        return d;
    }
    if (d.allow && q->resource.any_owner && permission == ACL_READ) {
        return allow(DECISION_BY_BUCKET_POLICY, q->resource.statement);
    }
    if (belongs_to(q->who, acl->owner)) {
        return as_owner(q);
    }
    return acl_gives(q, acl, permission)
               ? allow(DECISION_BY_OBJECT_ACL, NULL)
               : refuse(d.allow ? DECISION_BY_OBJECT_ACL : d.rule, NULL);
}

static bool is_denied_by_bucket(const struct question *q)
{
    return q->resource.effect == IAM_DENY || q->what->unreadable;
}

/* Returns the statement by which the principal needs no grant from the bucket.
 * A wildcard for the bucket's name does not reach into a tenant's account. */
static struct iam_verdict overriding(const struct question *q)
{
    const char *bucket = q->what->tenants_bucket;

    if (q->who->confined) {
        return (struct iam_verdict){.effect = IAM_NOTHING};
    }
    if (bucket == nullptr || q->identity.effect != IAM_ALLOW) {
        return q->identity;
    }
    CHECK(bucket[0] != '\0');
    return ask_spelt(q, q->who->identity,
                     strlen("arn:aws:s3:::") + strlen(bucket));
}

static struct decision on_s3(struct question *q, struct needs need)
{
    const struct decision_principal *who = q->who;
    bool own = belongs_to(who, q->what->owner);
    struct iam_verdict v;
    struct decision d;

    if (is_restricted(q, &d)) {
        return d;
    }
    if (is_denied_by_bucket(q)) { /* but an account cannot lock itself out */
        return (own || who->root) && !who->member && is_about_policy(q)
                   ? as_owner(q)
                   : refuse(DECISION_BY_BUCKET_POLICY, q->resource.statement);
    }
    if (who->root) {
        return as_owner(q);
    }
    v = overriding(q);
    if (v.effect == IAM_ALLOW) {
        return allow(DECISION_BY_IDENTITY_POLICY, v.statement);
    }
    d = by_bucket(q, need.of_bucket);
    if (who->member && who->confined && q->identity.effect != IAM_ALLOW &&
        !(own && d.allow)) { /* its account has not passed the grant on */
        return refuse(DECISION_BY_NOTHING, NULL);
    }
    if (d.allow && !own && is_about_policy(q)) {
        return refuse(DECISION_BY_OTHER_ACCOUNT, NULL);
    }
    return need.of_object != 0 && q->what->acl != NULL
               ? by_object(q, d, need.of_object)
               : d;
}

/* Whoever lets a bucket or an unshared object be made may be silent about its
 * ACL. */
static struct decision on_new_acl(struct question *q)
{
    struct decision d;

    if (is_restricted(q, &d)) {
        return d;
    }
    if (q->resource.effect == IAM_DENY) {
        return refuse(DECISION_BY_BUCKET_POLICY, q->resource.statement);
    }
    d = as_owner(q);
    if (!d.allow && !q->who->confined && q->what->key != NULL) {
        q->action = "s3:PutObject";
        if (!is_restricted(q, &d)) {
            q->identity.effect = IAM_NOTHING;
            d = by_bucket(q, ACL_WRITE);
        }
    }
    return d;
}

static struct decision on_bucket(struct question *q,
                                 const struct decision_action *action)
{
    const char *alias = q->who->root ? "root" : q->who->alias;
    const struct decision_resource *what = q->what;
    struct needs need = needs_of(q->action);
    bool below = q->context != NULL && q->context->all_keys;
    struct decision d;

    if (action->with_upload && !action->shares &&
        (is_action(q, "s3:PutObjectAcl") || is_action(q, "s3:PutBucketAcl"))) {
        return on_new_acl(q);
    }
    if (action->with_upload) { /* whoever uploads owns the object */
        need.of_bucket = ACL_WRITE;
    }
    d = on_s3(q, need);
    if (action->opens && what->rules != NULL && (d.allow || d.provisional) &&
        store_policy_closed(what->rules, what->key, below, q->who->name) !=
            NULL &&
        (alias == NULL ||
         store_policy_closed(what->rules, what->key, below, alias) != NULL)) {
        return refuse(DECISION_BY_MAY_OPEN, NULL);
    }
    if (need.besides != NULL && (d.allow || d.provisional)) {
        struct decision other;
        q->action = need.besides;
        other = on_s3(q, need);
        if (!other.allow && (d.allow || !other.provisional)) {
            return other;
        }
        d.provisional = d.provisional || other.provisional;
    }
    return d;
}

/* ---- everything else ---- */

/* Within one account, it is enough that the trust policy names a user. */
static struct decision on_role(const struct question *q)
{
    const struct decision_principal *who = q->who;

    if (who->key != NULL) { /* which would not bind the role */
        return refuse(DECISION_BY_KEY_POLICY, NULL);
    }
    if (q->resource.effect != IAM_ALLOW) {
        return refuse(DECISION_BY_TRUST_POLICY, q->resource.statement);
    }
    return as_owner(q).allow || (who->member && belongs_to(who, q->what->owner))
               ? allow(DECISION_BY_TRUST_POLICY, q->resource.statement)
               : refuse(DECISION_BY_NOTHING, NULL);
}

struct decision decide(const struct decision_principal *who,
                       const struct decision_action *action,
                       const struct decision_resource *what,
                       const struct iam_request *context)
{
    struct question q = {
        .who = who, .what = what, .context = context, .action = action->name};
    struct decision d;

    if (what->kind == DECISION_S3) {
        return on_bucket(&q, action);
    }
    if (is_restricted(&q, &d)) {
        return d;
    }
    if (what->kind == DECISION_ROLE) {
        return on_role(&q);
    }
    if (q.resource.effect == IAM_DENY) { /* of a bucket, with DECISION_SELF */
        return refuse(DECISION_BY_BUCKET_POLICY, q.resource.statement);
    }
    if (who->name == NULL) {
        return refuse(DECISION_BY_NOTHING, NULL);
    }
    if (what->kind == DECISION_SELF) {
        return allow(who->root ? DECISION_BY_ROOT : DECISION_BY_OWNER, NULL);
    }
    if (who->key != NULL && decision_gives_rights(q.action)) {
        return refuse(DECISION_BY_KEY_POLICY, NULL);
    }
    if (what->kind == DECISION_ACCOUNT || who->root) {
        return as_owner(&q);
    }
    if (who->confined) {
        return refuse(DECISION_BY_OTHER_ACCOUNT, NULL);
    }
    return is_only_for_root(q.action) ? refuse(DECISION_BY_NOTHING, NULL)
                                      : by_identity(&q);
}

bool decision_needs_context(const struct decision_principal *who,
                            const struct decision_resource *what)
{
    return who->identity != NULL || who->account != NULL || who->key != NULL ||
           who->session != NULL || what->policy != NULL;
}

uint64_t decision_asks(const struct decision_principal *who,
                       const struct decision_resource *what)
{
    return iam_asks(who->identity) | iam_asks(who->account) |
           iam_asks(who->key) | iam_asks(who->session) | iam_asks(what->policy);
}

const char *decision_rule_name(enum decision_rule rule)
{
    static const char *const names[] = {
#define X(name, text) text,
        DECISION_RULES(X)
#undef X
    };

    return names[rule];
}
