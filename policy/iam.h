/* iam.h: access policies in the JSON language of AWS IAM.
 *
 * A policy is compiled once and then evaluated for any number of requests. A
 * request consists of a principal, an action, a resource, and a context of keys
 * with values. One policy yields ALLOW, DENY or nothing; the caller combines
 * several policies and ACLs. An explicit deny overrides every allow.
 *
 * Policies are interpreted as on AWS:
 *   - element names, the value of Effect, and operators are case-sensitive.
 *     So are resources and condition values, unless the operator ignores case.
 *     Actions and condition keys are not case-sensitive;
 *   - in actions and resources, '*' and '?' also match '/' and ':'; Arn*
 *     operators match the six parts of an ARN separately;
 *   - a condition on a missing key is false, except with a negated operator
 *     (StringNot..., NumericNotEquals, DateNotEquals, NotIpAddress, ArnNot...),
 *     ...IfExists or ForAllValues. With ForAnyValue it is always false;
 *   - with Version 2012-10-17, Resource and the values of String* and Arn* may
 *     contain ${key}, ${key, 'default'}, ${*}, ${?} and ${$}. A variable's
 *     value never acts as a wildcard. A variable without a value matches
 *     nothing, so a negated test holds against it.
 *
 * Source: AWS IAM User Guide, "IAM JSON policy elements reference" and "Policy
 * evaluation logic"; S3 User Guide, "The meaning of public".
 * Threads: any thread may evaluate a policy, which is immutable.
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

/* As on AWS, a bucket's policy grants no reading of objects that other accounts
 * own. An Allow with this Sid does. */
#define IAM_SID_ANY_OWNER "GodwitAnyOwner"

/* The value of aws:SourceIp for a client whose address is not known. A
 * condition on that key then fails in an Allow, and holds in a Deny. */
#define IAM_UNKNOWN_ADDRESS "unknown"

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
    /* The next three fields identify who sent the request. If they are all ""
     * or NULL, the request is anonymous. */
    const char *principal; /* arn:aws:iam::<account>:user/<name> */
    const char *account;   /* 12 digits */
    const char *canonical; /* canonical user id, 64 hex digits */
    /* The requested action, and the resource that it applies to. */
    const char *action;   /* in lower case: s3:getobject */
    const char *resource; /* arn:aws:s3:::bucket/key */
    const struct iam_key *keys;
    size_t key_count;
    /* A second ARN by which a policy may name the requester, or NULL. For an
     * assumed role, it is the ARN of the role's session. For a user, it is the
     * user's ARN without the account (arn:aws:iam:::user/<name>). */
    const char *other_principal;
    /* If the request comes from the root user, this field holds a second ARN
     * for root, in the form that ordinary users have:
     * arn:aws:iam::<account>:user/<name>. A policy can then also name root by
     * this ARN, in Principal and in aws:PrincipalArn. The field is NULL for all
     * other users. */
    const char *root_as_user;
    /* If the request is unsigned and carries an identity token, this is the ARN
     * of the identity provider. An Allow statement then applies only if it
     * names that provider as its principal. The field is NULL for all other
     * requests. */
    const char *federated;
    bool member; /* the requester is a user or role within its account */
    /* True if the requester belongs to an account, but the requester's own
     * identity policies do not allow the request. An Allow statement whose
     * Principal is the whole account then does not apply to the requester. A
     * Deny statement still does. */
    bool unbacked;
    /* If it is not 0, an Allow applies only through a Resource that spells out
     * this many of @resource's first bytes, with no wildcard or variable. */
    size_t spelt_len;
    /* With one of these, @resource stands for all that begins with it. A policy
     * allows @all_keys if it allows every such resource, and @any_key if it may
     * allow one of them. */
    bool all_keys, any_key;
    /* NULL, or a list that ends with NULL. A key that begins with one of these,
     * and is not among @keys, may have any value, also as a variable. An entry
     * that begins with ':' is the end of a key instead. What depends on such a
     * key is decided in favour of the request if it is @hopeful, and against it
     * otherwise. */
    const char *const *open_keys;
    /* NULL, or the beginning of the ARNs of which the requester may have any.
     * It needs @open_keys, and is decided in the same way. */
    const char *open_principal;
    bool hopeful;
};

/* Compiles a policy. For a bucket policy (IAM_RESOURCE), @bucket names the
 * bucket, and the policy is refused if it names a resource outside that bucket.
 * For other kinds, @bucket must be NULL. Returns ERR_BAD_INPUT for an invalid
 * policy, with a message that names the element and the reason, as in
 * "Statement[2]: Effect: ...". Returns ERR_LIMIT if a limit is exceeded. */
int iam_read(enum iam_kind kind, const char *bucket, const void *p, size_t len,
             struct iam_policy **out, struct err *err);
/* The text of one policy document. */
struct iam_text {
    const void *p;
    size_t len;
    const char *name; /* for iam_explain; may be NULL */
};
/* Compiles the @count documents in @texts into one policy. If @count is 0, the
 * policy allows nothing. */
int iam_read_all(enum iam_kind kind, const char *bucket,
                 const struct iam_text *texts, size_t count,
                 struct iam_policy **out, struct err *err);
/* Compiles @text as the new policy of @bucket. Unlike iam_read, this function
 * refuses misspelt actions and unknown kinds of principal, because they would
 * never match a request. It skips these extra checks if @text is identical to
 * the bucket's current policy, which the caller passes in the parameter
 * @there. */
int iam_read_new(const char *bucket, struct iam_text there,
                 struct iam_text text, struct iam_policy **out,
                 struct err *err);
void iam_free(struct iam_policy *p);

struct iam_verdict {
    enum iam_effect effect;
    /* Names the statement that decided, such as "readonly, statement 2". It
     * belongs to the policy, and is NULL for IAM_NOTHING. */
    const char *statement;
    bool any_owner; /* an Allow with IAM_SID_ANY_OWNER applies */
};
struct iam_verdict iam_explain(const struct iam_policy *p,
                               const struct iam_request *q);

/* Returns the set of keys (action_keys.h) that its conditions and variables
 * use. @p may be NULL. */
uint64_t iam_asks(const struct iam_policy *p);

/* Returns true if a statement allows everyone, without a condition that limits
 * access to fixed networks, accounts or VPCs. */
bool iam_is_public(const struct iam_policy *p);

#endif
