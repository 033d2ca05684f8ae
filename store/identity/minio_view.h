/* minio_view.h: shows mc a migrated bucket policy as MinIO had it, and takes
 * mc's edits back.
 *
 * `mc anonymous` reads a policy, edits the statements that it recognizes, and
 * writes all of it back. It recognizes nothing in a translation
 * (minio_policy.h), so it would leave the bucket public.
 *
 * The original is not stored. A *view* is derived from a stored statement, and
 * counts only if its translation has all of that statement and nothing that the
 * policy lacks. Statements that the views' translations cover are hidden, and
 * all others are shown as they are. So a policy that is written back unchanged
 * keeps its meaning.
 *
 * mc merges and splits statements. So policies are compared by their *grants*:
 * one action on one resource, with the rest of its statement. A grant that was
 * shown in a view is translated again, and any other has AWS's meaning.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_MINIO_VIEW_H
#define GODWIT_STORE_MINIO_VIEW_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct err;

/* Appends what mc is to see of the policy @stored of @bucket. Returns false,
 * and appends nothing, if that has no translated statement. */
bool minio_view_show(const char *bucket, const void *stored, size_t len,
                     struct buf *out);

/* Writes what is to be stored when mc replaces @stored, which may be NULL, by
 * the valid policy @sent. Writes nothing if that is @sent itself. The caller
 * must validate the result. Errors are those of minio_policy_of_bucket. */
int minio_view_merge(const char *bucket, const void *stored, size_t len,
                     const struct buf *sent, struct buf *out, struct err *err);

#endif
