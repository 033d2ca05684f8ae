/* iam_role.h: finds the role of an ARN, and lets a caller assume it.
 *
 * Source: AWS STS API Reference, AssumeRole. Threads: as request.h, a worker.
 */
#ifndef GODWIT_GATEWAY_IAM_ROLE_H
#define GODWIT_GATEWAY_IAM_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "store/documents/owner_id.h"

struct err;
struct iam_policy;
struct request;
struct store;

struct iam_role {
    char row[META_USER_MAX + 1]; /* "" if there is no such role */
    char owner[OWNER_NAME_SIZE];
    struct iam_policy *trust; /* NULL if it cannot be read */
    uint64_t seconds_max;     /* of a session */
    /* If there is no such role: the ARN names an account of this store. */
    bool of_this_store;
};

/* Returns ERR_NOT_FOUND if there is no such role. Free @out in any case. */
int iam_role_find(struct store *store, const char *arn, struct iam_role *out,
                  struct err *err);
void iam_role_free(struct iam_role *role);

/* May the caller, or the token r->web, be the role of @arn for so long? MinIO's
 * clients send a placeholder, so @row becomes "" if a signed request names an
 * account that this store does not have. Returns false after an error reply. */
bool iam_role_take(struct request *r, const char *arn, uint64_t duration_s,
                   char row[META_USER_MAX + 1]);

#endif
