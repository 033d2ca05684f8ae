/* iam_role.h: finds the role of an ARN, and lets a caller assume it.
 *
 * Source: AWS STS API Reference, AssumeRole. Threads: as request.h, a worker.
 */
#ifndef GODWIT_GATEWAY_IAM_ROLE_H
#define GODWIT_GATEWAY_IAM_ROLE_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "policy/iam_record.h"
#include "store/documents/owner_id.h"

struct err;
struct iam_policy;
struct request;
struct store;
struct sts_form;

struct iam_role {
    char row[META_USER_MAX + 1]; /* "" if there is no such role */
    char owner[OWNER_NAME_SIZE], account[13];
    struct iam_policy *trust; /* NULL if it cannot be read */
    struct iam_list about;    /* of its record, with its tags */
    uint64_t seconds_max;     /* of a session */
    /* If there is no such role: the ARN names an account of this store. */
    bool of_this_store;
};

/* Returns ERR_NOT_FOUND if there is no such role. Free @out in any case. */
int iam_role_find(struct store *store, const char *arn, struct iam_role *out,
                  struct err *err);
void iam_role_free(struct iam_role *role);

/* May the caller, or the token r->web, have the session that @f asks for? @row
 * becomes the role, or "" for a session of the caller's own. MinIO's clients
 * ask for that with a placeholder: an ARN that cannot be meant as a role of
 * this store. Returns false after an error reply. */
bool iam_role_take(struct request *r, const struct sts_form *f,
                   char row[META_USER_MAX + 1]);

#endif
