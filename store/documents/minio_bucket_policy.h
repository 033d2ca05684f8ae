/* minio_bucket_policy.h: writes a bucket policy that only MinIO accepts in the
 * form that AWS accepts.
 *
 * MinIO ignores the case of names, null members and remarks. It takes wildcards
 * in the bucket's name, and actions and principals that no request has.
 * Whatever could be meant to restrict access is copied as it is, so that the
 * reader of policies still refuses it. Unlike store/identity/minio_policy.h,
 * this changes only the form: the result has AWS's meaning, like the policies
 * beside it.
 *
 * Source: the answers of MinIO 2025-01-20.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_BUCKET_POLICY_H
#define GODWIT_STORE_MINIO_BUCKET_POLICY_H

#include <stdbool.h>

struct buf;

/* Writes the policy @given of @bucket to the empty @out, which the caller must
 * still validate. @out stays empty if no statement has an effect. Returns false
 * if @given is no policy at all. */
bool minio_bucket_policy_normalize(const struct buf *given, const char *bucket,
                                   struct buf *out);

#endif
