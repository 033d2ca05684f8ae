/* iam.h: access policies in the JSON language of AWS IAM.
 *
 * A policy is compiled once and then evaluated for any number of requests. A
 * request consists of a principal, an action, a resource, and a context of keys
 * with values. One policy yields ALLOW, DENY or nothing; the caller combines
 * several policies and ACLs. An explicit deny overrides every allow.
 *
 * Read as AWS does:
 *   - names of elements, Effect and operators are case-sensitive; actions and
 *     condition keys are not; resources and values are, unless the operator
 *     says otherwise;
 *   - '*' and '?' cross '/' and ':' in actions and resources; the six parts of
 *     an ARN are matched one by one in Arn* operators;
 *   - a key that is absent fails a condition, but holds under a negated
 *     operator (StringNot..., NumericNotEquals, DateNotEquals, NotIpAddress,
 *     ArnNot...), under ...IfExists and under ForAllValues;
 *   - ${key}, ${key, 'default'}, ${*}, ${?} and ${$} stand in Resource and in
 *     values of String* and Arn* when Version is 2012-10-17; what a variable
 *     gives never acts as a wildcard. A variable without value matches
 *     nothing; in a negated place its statement fails closed: an allow does
 *     not apply, a deny does.
 *
 * Source: AWS IAM User Guide, "IAM JSON policy elements reference" and "Policy
 * evaluation logic"; S3 User Guide, "The meaning of public".
 * Threads: a policy is never changed once read; any may judge by it.
 */
#ifndef GODWIT_POLICY_IAM_H
#define GODWIT_POLICY_IAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct iam_policy;

#define IAM_RESOURCE_BYTES_MAX                    \
    20480 /* a bucket policy: S3's limit of 20 KB \
           */
#define IAM_IDENTITY_BYTES_MAX (1 << 20) /* ours; IAM allows 6,144 */
#define IAM_PATTERN_MAX 2048             /* bytes of one pattern */

enum iam_kind {
    IAM_IDENTITY, /* of a user or group: no Principal */
    IAM_RESOURCE, /* of a bucket: Principal in each statement */
    IAM_TRUST,    /* of a role, who may be it: Principal and no Resource */
};

enum iam_effect { IAM_NOTHING, IAM_ALLOW, IAM_DENY };

/* A key of the context. Values are text, as in a policy. */
struct iam_key {
    const char *name; /* in lower case */
    const char *const *values;
    size_t count;
};

struct iam_request {
    /* Who. All "" or NULL: anonymous. */
    const char *principal; /* arn:aws:iam::<account>:user/<name> */
    const char *account;   /* 12 digits */
    const char *canonical; /* canonical user id, 64 hex digits */
    /* What. */
    const char *action;   /* in lower case: s3:getobject */
    const char *resource; /* arn:aws:s3:::bucket/key */
    const struct iam_key *keys;
    size_t key_count;
    /* What the principal is called, too: without its account, as some write it,
     * arn:aws:iam:::user/<name>, or by its session. May be NULL. */
    const char *other_principal;
    /* Root as a user of its account, arn:aws:iam::<account>:user/<name>:
     * policies may call it so in a Principal and in aws:PrincipalArn, too.
     * NULL: who asks is not root. */
    const char *root_as_user;
    /* The ARN of the identity provider that vouches for who asks, by no
     * signature: an Allow must name it. NULL: none does. */
    const char *federated;
    /* Who asks is only of the account, and no policy of its own allows it: what
     * is allowed to the account is not for it. What is denied is. */
    bool unbacked;
};

/* Compiles a policy. For an IAM_RESOURCE policy, @bucket is its bucket, and
 * other resources are refused; otherwise it is NULL. ERR_BAD_INPUT names the
 * element and the reason, as in "Statement[2]: Effect: ...". Returns ERR_LIMIT
 * if a limit is exceeded. */
int iam_read(enum iam_kind kind, const char *bucket, const void *p, size_t len,
             struct iam_policy **out, struct err *err);
/* iam_read_all compiles several documents into one policy. With no document,
 * the policy allows nothing. */
struct iam_text {
    const void *p;
    size_t len;
};
int iam_read_all(enum iam_kind kind, const char *bucket,
                 const struct iam_text *texts, size_t count,
                 struct iam_policy **out, struct err *err);
/* Compiles @text as a replacement for the bucket's current policy @there.
 * Unlike iam_read, it refuses actions without wildcards and kinds of principal
 * that S3 does not know, unless @text equals @there. Where these are accepted,
 * they match nothing. */
int iam_read_new(const char *bucket, struct iam_text there,
                 struct iam_text text, struct iam_policy **out,
                 struct err *err);
void iam_free(struct iam_policy *p);

enum iam_effect iam_judge(const struct iam_policy *p,
                          const struct iam_request *q);

/* Does any statement name s3:ExistingObjectTag/KEY, in a condition or as a
 * variable? @p may be NULL. */
bool iam_asks_for_tags(const struct iam_policy *p);

/* Returns true if a statement allows everyone, without a condition that limits
 * access to fixed networks, accounts or VPCs. */
bool iam_is_public(const struct iam_policy *p);

#endif
