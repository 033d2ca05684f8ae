/* minio_api.h: the part of MinIO's admin API that manages users, groups,
 * policies, access keys and quotas.
 *
 * It is served only with --minio-admin. A MinIO user is a user of root's
 * account whose first access key is its name, and a service account is any
 * other key of a user. A caller needs MinIO's action, such as admin:CreateUser,
 * or that of the admin API, such as godwit:AdminUserPut, and no Deny for
 * either.
 *
 * The code is in gateway/minio/. This header is here, like the handlers in
 * s3_ops.h, because gateway/serve/ cannot include that room.
 *
 * Source: requests of mc 2025-08-13 and of the Python package minio 7.2, and
 * the answers of MinIO RELEASE.2025-01-20. Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_MINIO_API_H
#define GODWIT_GATEWAY_MINIO_API_H

#include <stdbool.h>
#include <stddef.h>

struct request;

/* Returns true if the request is for MinIO's admin API. The path alone could be
 * that of an object in a bucket called "minio". So while the API is off, or
 * such a bucket exists, only requests of MinIO's admin library count. */
bool minio_is(const struct request *r);
/* Authenticates and authorizes such a request. @here is false on an address
 * that serves no administration. Returns false if an error reply was sent.
 * Because mc sends empty bodies chunked, a call that reads no body may be
 * chunked. */
bool minio_judge(struct request *r, bool here);
/* Returns the action of the @i-th call without "admin:", or NULL after the
 * last. */
const char *minio_action_at(size_t i);

#endif
