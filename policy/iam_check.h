/* iam_check.h: extra checks for new policies given to the IAM API or STS.
 *
 * New policies must meet stricter rules than stored ones. Stored policies are
 * loaded with iam_read, which does not apply these rules, so a policy that was
 * once accepted stays valid.
 *
 * There are two rules:
 *
 *   1. Each non-empty Sid (statement id) must be unique. Bucket policies are
 *      exempt, because S3 accepts duplicate Sids.
 *   2. If a role trusts an identity provider that issues tokens to anyone, such
 *      as GitHub, the role's trust policy must have a condition on the token's
 *      subject.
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

#endif
