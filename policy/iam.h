/* iam.h: access policies in the JSON language of AWS IAM.
 *
 * A policy is compiled once and then evaluated for any number of requests. A
 * request consists of a principal, an action, a resource, and a context of keys
 * with values. One policy yields ALLOW, DENY or nothing; the caller combines
 * several policies and ACLs. An explicit deny overrides every allow.
 *
 * Policies are interpreted as on AWS:
 *   - names of elements, Effect and operators are case-sensitive; actions and
 *     condition keys are not; resources and values are, unless the operator
 *     says otherwise;
 *   - in actions and resources, '*' and '?' also match '/' and ':'; Arn*
 *     operators match the six parts of an ARN separately;
 *   - a condition on a missing key is false, except with a negated operator
 *     (StringNot..., NumericNotEquals, DateNotEquals, NotIpAddress, ArnNot...),
 *     ...IfExists or ForAllValues;
 *   - with Version 2012-10-17, Resource and the values of String* and Arn* may
 *     contain ${key}, ${key, 'default'}, ${*}, ${?} and ${$}. A variable's
 *     value never acts as a wildcard. A variable without a value matches
 *     nothing; if it is negated, an Allow does not apply but a Deny does.
 *
 * Source: AWS IAM User Guide, "IAM JSON policy elements reference" and "Policy
 * evaluation logic"; S3 User Guide, "The meaning of public".
 * Threads: any may evaluate a policy, which is immutable.
 */
#ifndef GODWIT_POLICY_IAM_H
#define GODWIT_POLICY_IAM_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct iam_policy;

/* S3's limit of 20 KB for a bucket policy. */
#define IAM_RESOURCE_BYTES_MAX 20480
#define IAM_IDENTITY_BYTES_MAX (1 << 20) /* more than IAM's 6,144 */
#define IAM_PATTERN_MAX 2048             /* bytes of one pattern */

enum iam_kind {
    IAM_IDENTITY, /* user or group policy: no Principal */
    IAM_RESOURCE, /* bucket policy: Principal in each statement */
    IAM_TRUST,    /* role trust policy: Principal but no Resource */
};

enum iam_effect { IAM_NOTHING, IAM_ALLOW, IAM_DENY };

/* A key of the request's context. Its values are text, as in a policy. */
struct iam_key {
    const char *name; /* in lower case */
    const char *const *values;
    size_t count;
};

struct iam_request {
    /* The caller. If these are all "" or NULL, the request is anonymous. */
    const char *principal; /* arn:aws:iam::<account>:user/<name> */
    const char *account;   /* 12 digits */
    const char *canonical; /* canonical user id, 64 hex digits */
    /* What the caller asks for. */
    const char *action;   /* in lower case: s3:getobject */
    const char *resource; /* arn:aws:s3:::bucket/key */
    const struct iam_key *keys;
    size_t key_count;
    /* Another ARN that also matches the principal, or NULL. It is either the
     * form without an account (arn:aws:iam:::user/<name>), or the ARN of the
     * principal's session. */
    const char *other_principal;
    /* If the caller is root, its ARN as a user,
     * arn:aws:iam::<account>:user/<name>. This also matches in Principal and
     * aws:PrincipalArn. NULL for other callers. */
    const char *root_as_user;
    /* For an unsigned request with an identity token, the ARN of the provider;
     * an Allow must name it. NULL for other requests. */
    const char *federated;
    /* True if the caller belongs to an account, but the caller's own policies
     * do not allow the request. Then an Allow for the whole account does not
     * apply to the caller, but a Deny does. */
    bool unbacked;
};

/* Compiles a policy. For an IAM_RESOURCE policy, @bucket is its bucket, and
 * other resources are refused; otherwise it is NULL. On ERR_BAD_INPUT, the
 * message names the element and the reason, as in "Statement[2]: Effect: ...".
 * Returns ERR_LIMIT if a limit is exceeded. */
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
 * Unlike iam_read, it refuses misspelt actions and unknown kinds of principal,
 * which would match nothing. That check is skipped if @text equals @there. */
int iam_read_new(const char *bucket, struct iam_text there,
                 struct iam_text text, struct iam_policy **out,
                 struct err *err);
void iam_free(struct iam_policy *p);

enum iam_effect iam_judge(const struct iam_policy *p,
                          const struct iam_request *q);

/* Returns true if any condition or variable uses s3:ExistingObjectTag/KEY. @p
 * may be NULL. */
bool iam_asks_for_tags(const struct iam_policy *p);

/* Returns true if a statement allows everyone, without a condition that limits
 * access to fixed networks, accounts or VPCs. */
bool iam_is_public(const struct iam_policy *p);

#endif
