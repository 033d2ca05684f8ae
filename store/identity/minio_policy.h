/* minio_policy.h: rewrites MinIO's policies so that they have the same meaning
 * in Godwit.
 *
 * MinIO uses the policy language of AWS IAM, but interprets some of it
 * differently:
 *
 *   - s3:GetObject, s3:DeleteObject and s3:ListBucket also cover versions.
 *   - "*" means all S3 actions, but no administrative actions.
 *   - Actions that begin with admin:, kms: or sts: are MinIO's own. They are
 *     left out, except as minio_policy_rewrite says.
 *   - The condition keys aws:groups and aws:userid have different values.
 *
 * A policy that uses aws:groups, aws:userid or NotAction is refused, because it
 * might allow more in Godwit than in MinIO.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_POLICY_H
#define GODWIT_STORE_MINIO_POLICY_H

#include <stdbool.h>

struct buf;
struct err;
struct json_node;

/* Rewrites the policies named in the comma-separated list @names, merges them
 * into one document, and appends that document to @out. @policies maps names to
 * policies. An empty list gives a document that allows nothing. Lists within a
 * policy are sorted, so their original order does not affect the result. Sets
 * *@dropped if an allowed action was left out. Returns ERR_BAD_INPUT, with the
 * policy's name and the reason, if a policy cannot be rewritten. */
int minio_policy_join(const struct json_node *policies, const char *names,
                      struct buf *out, bool *dropped, struct err *err);
/* Rewrites one MinIO @policy and appends it to @out. It fails like
 * minio_policy_join. Unlike that function, it keeps "admin:" actions, because
 * they control access to Godwit's implementation of MinIO's admin API. */
int minio_policy_rewrite(const struct json_node *policy, struct buf *out,
                         struct err *err);

#endif
