/* minio_policy.h: MinIO's policies, rewritten so that they mean the same here.
 *
 * The language is that of AWS IAM, but MinIO reads some of it differently:
 *
 *   - s3:GetObject, s3:DeleteObject and s3:ListBucket cover versions, too;
 *   - "*" means all actions of S3, and none of administration;
 *   - admin:, kms: and sts: name actions of its own, which are left out;
 *   - aws:groups and aws:userid have other values. A policy that depends on
 *     them, or that has NotAction, is refused, because it might allow more
 * here.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_POLICY_H
#define GODWIT_STORE_MINIO_POLICY_H

#include <stdbool.h>

struct buf;
struct err;
struct json_node;

/* Merges the policies in the comma-separated list @names into one document, and
 * appends it. @policies maps names to policies. An empty list gives a document
 * that allows nothing. Equal policies give equal text, whatever the order of
 * their lists. Sets *@dropped if an allowed action was left out. ERR_BAD_INPUT
 * names the policy and the reason. */
int minio_policy_join(const struct json_node *policies, const char *names,
                      struct buf *out, bool *dropped, struct err *err);
/* Rewrites one @policy and appends it, with the same errors. It keeps admin:
 * actions, because they apply to MinIO's admin API. */
int minio_policy_rewrite(const struct json_node *policy, struct buf *out,
                         struct err *err);

#endif
