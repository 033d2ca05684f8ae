/* iam_check.h: extra checks for new policies of users, groups and roles.
 *
 * New policies must meet stricter rules than stored ones. Stored policies are
 * loaded with iam_read, which does not apply these rules, so a policy that was
 * once accepted stays valid.
 *
 * There are three rules:
 *
 *   1. Each non-empty Sid (statement id) must be unique. Bucket policies are
 *      exempt, because S3 accepts duplicate Sids.
 *   2. If a role trusts an identity provider that issues tokens to anyone, such
 *      as GitHub, the role's trust policy must have a condition on the token's
 *      subject. As on AWS, no value of it may consist of wildcards alone.
 *   3. Each resource must be a well-formed ARN.
 *
 * Source: AWS "IAM JSON policy elements: Sid".
 * Threads: any.
 */
#ifndef GODWIT_POLICY_IAM_CHECK_H
#define GODWIT_POLICY_IAM_CHECK_H

#include "policy/iam.h"

/* Validates a policy as iam_read does, and also applies the stricter rules for
 * new policies. The comment at the top of this file lists those rules. */
int iam_check(enum iam_kind kind, const void *p, size_t len, struct err *err);
/* The same with rule 3 alone, for an identity policy of the admin API. */
int iam_check_arns(const void *p, size_t len, struct err *err);
/* Returns true if @arn, which begins with "arn:", is well-formed. */
bool iam_check_is_arn(const char *arn);

#endif
