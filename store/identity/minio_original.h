/* minio_original.h: keeps a bucket policy beside its translation.
 *
 * Applications read a policy, edit it by its statements and their Sids, and
 * write it back. A translation (minio_policy.h) merges and splits statements,
 * so the original is kept as a text in the translation's Id, which has no
 * meaning. It is shown only if it gives exactly the stored document again.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_ORIGINAL_H
#define GODWIT_STORE_MINIO_ORIGINAL_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct err;
struct json_node;

/* Marks an answer of GetBucketPolicy that has an original. */
#define MINIO_ORIGINAL_HEADER "x-godwit-minio-policy"

/* Like minio_policy_of_bucket, for a valid @policy, which the result includes.
 * It also returns ERR_BAD_INPUT if the two together are too large. */
int minio_original_keep(const struct json_node *policy, const char *bucket,
                        struct buf *out, struct err *err);

/* Appends the original of the policy @stored of @bucket. Returns false, and
 * appends nothing, if it has none. */
bool minio_original_show(const char *bucket, const void *stored, size_t len,
                         struct buf *out);

/* Returns true if the valid policy @text is a translation already, as a
 * migration sends it. No policy that can be translated looks like one. */
bool minio_original_is_translation(const void *text, size_t len);

/* Returns true if the policy @stored denies users something, or names any. A
 * translation would drop that, since it concerns only anonymous requests. */
[[nodiscard]] bool minio_original_concerns_users(const void *stored,
                                                 size_t len);

#endif
