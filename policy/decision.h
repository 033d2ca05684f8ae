/* decision.h: decides whether a principal may do an action on a resource.
 *
 * Every permission in Godwit comes from `decide`. docs/reference/ACCESS.md
 * states the rules, and how they differ from AWS's.
 *
 * Source: AWS IAM User Guide, "Policy evaluation logic"; S3 User Guide, "How
 * Amazon S3 authorizes a request". Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_DECISION_H
#define GODWIT_POLICY_DECISION_H

#include <stdbool.h>

#include "policy/iam.h"

struct acl;
struct store_policy;

/* The four settings of a public access block, as bits. */
enum access_block {
    ACCESS_BLOCK_ACLS = 1,
    ACCESS_IGNORE_ACLS = 2,
    ACCESS_BLOCK_POLICY = 4,
    ACCESS_RESTRICT = 8,
};

/* A principal that is all zeros is anonymous. */
struct decision_principal {
    const char *name;
    const char *alias; /* another name for may_open, or NULL */
    const char *owner; /* its account, as the owner of buckets and objects */
    bool root;
    bool member; /* a user, role or person within an account */
    /* Its identity policy grants nothing outside its account. */
    bool confined;
    /* NULL if there is none. An account without one has an owner's rights. */
    const struct iam_policy *identity;
    /* These only restrict: each that is not NULL must allow the request. */
    const struct iam_policy *account, *key, *session;
};

enum decision_kind {
    DECISION_S3,      /* a bucket or its objects */
    DECISION_ACCOUNT, /* the principal's own account: IAM, new buckets */
    DECISION_CLUSTER, /* the admin API */
    DECISION_ROLE,    /* a role that is to be assumed */
    DECISION_SELF,    /* what needs no permission, but can be denied */
};

struct decision_resource {
    enum decision_kind kind;
    /* The owner of the bucket or role. NULL if the bucket is not known. */
    const char *owner;
    /* The bucket's name if a tenant owns it, or else NULL. */
    const char *tenants_bucket;
    const struct iam_policy *policy; /* bucket or trust policy, or NULL */
    bool unreadable;                 /* there is one that cannot be parsed */
    bool policy_public;
    unsigned block;        /* of enum access_block */
    const struct acl *acl; /* the bucket's; NULL if ACLs are disabled */
    const struct store_policy *rules;
    const char *key; /* or prefix (iam_request); NULL for the bucket */
    /* NULL if the object has no ACL of its own, or has not been read. */
    const struct acl *object_acl;
};

struct decision_action {
    const char *name; /* such as "s3:GetObject" */
    /* It comes with an upload or a new bucket, as a header. */
    bool with_upload;
    /* The ACL that comes with an upload grants something to others than the
     * owners of the object and the bucket. */
    bool shares;
    /* The principal gets the object's bytes, and not only its metadata. */
    bool opens;
};

/* Each row has the rule's name in C, and its name for people and programs. */
#define DECISION_RULES(X)                  \
    X(NOTHING, "no rule allows")           \
    X(ROOT, "root")                        \
    X(OWNER, "owner")                      \
    X(IDENTITY_POLICY, "user policy")      \
    X(ACCOUNT_POLICY, "account policy")    \
    X(KEY_POLICY, "key policy")            \
    X(SESSION_POLICY, "session policy")    \
    X(BUCKET_POLICY, "bucket policy")      \
    X(TRUST_POLICY, "trust policy")        \
    X(BUCKET_ACL, "bucket acl")            \
    X(OBJECT_ACL, "object acl")            \
    X(PUBLIC_BLOCK, "public access block") \
    X(MAY_OPEN, "store policy")            \
    X(OTHER_ACCOUNT, "account boundary")

enum decision_rule {
#define X(name, text) DECISION_BY_##name,
    DECISION_RULES(X)
#undef X
};

struct decision {
    bool allow;
    /* The answer holds for an object that has no ACL of its own. For any other
     * object, decide again with its ACL. */
    bool provisional;
    enum decision_rule rule;
    /* The statement that decided, or NULL. It belongs to its policy. */
    const char *statement;
};

/* @context names the principal and the resource by their ARNs, and has the
 * condition keys. Its action is ignored. It may be NULL unless
 * decision_needs_context is true. */
struct decision decide(const struct decision_principal *who,
                       const struct decision_action *action,
                       const struct decision_resource *what,
                       const struct iam_request *context);

/* Returns true if @action, of IAM or the admin API, gives out credentials or
 * permissions. An access key with its own policy may never do it. */
bool decision_gives_rights(const char *action);

/* Returns true if any policy takes part in the decision. */
bool decision_needs_context(const struct decision_principal *who,
                            const struct decision_resource *what);
/* Returns the set of keys (action_keys.h) that any of these policies uses. */
uint64_t decision_asks(const struct decision_principal *who,
                       const struct decision_resource *what);

const char *decision_rule_name(enum decision_rule rule);

#endif
