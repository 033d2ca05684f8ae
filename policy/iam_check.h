/* iam_check.h: extra checks for new policies given to the IAM API or STS.
 *
 * New documents must meet stricter rules than stored ones. iam_read accepts
 * both, so a policy that was once accepted stays valid.
 *
 * Each non-empty Sid must be unique. A role that trusts a public issuer, such
 * as GitHub, must have a condition on the subject.
 *
 * Source: AWS "IAM JSON policy elements: Sid". Bucket policies are exempt,
 * because S3 accepts duplicate Sids.
 * Threads: any.
 */
#ifndef GODWIT_POLICY_IAM_CHECK_H
#define GODWIT_POLICY_IAM_CHECK_H

#include "policy/iam.h"

/* Validates a policy as iam_read does, and also checks the rules above. */
int iam_check(enum iam_kind kind, const void *p, size_t len, struct err *err);

#endif
