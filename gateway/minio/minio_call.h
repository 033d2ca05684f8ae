/* minio_call.h: one call of MinIO's admin API, and the functions that answer
 * it.
 *
 * An answering function writes one value to c->json and returns 0, or returns
 * an error of identities.h. minio.c has the table of calls and sends the reply.
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_MINIO_CALL_H
#define GODWIT_GATEWAY_MINIO_CALL_H

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "gateway/access/users/identities.h"

struct minio_call {
    struct request *r;
    const struct json_node *body; /* NULL if the call has none */
    const char *text;             /* the body as it was sent or decrypted */
    bool only_own;                /* the caller may manage only its own keys */
    struct json_writer json;
    const char *code; /* MinIO's name for the error; NULL: that of S3 */
    int status;       /* MinIO's status for it; 0: that of S3 */
    /* MinIO's wording of the error, or NULL. Terraform's provider knows only by
     * that wording that something is gone. */
    const char *message;
};

/* The names of the policies that mc sees on a user or group. */
struct minio_held {
    size_t count;
    char **names;
};

/* The users, groups or roles of root's account. */
struct minio_entities {
    size_t count;
    struct minio_entity {
        const char *name; /* within @row */
        struct meta_user row;
        struct iam_record record;
        struct minio_held held;
    } * items;
};

/* ---- minio_call.c ---- */

/* Returns a member of the body, or NULL if it is missing or null. As in MinIO,
 * the case of its name does not matter. */
const struct json_node *minio_member(const struct minio_call *c,
                                     const char *name);
/* Returns ERR_BAD_INPUT if a member has a type that would be mistaken for
 * another value, such as the empty text. */
int minio_check_types(const struct minio_call *c, struct err *err);
/* Returns the text of a member of the body, or "" if there is none. */
const char *minio_text(const struct minio_call *c, const char *name);
/* Returns @rc. If that is ERR_NOT_FOUND, sets the error code for a @kind. */
int minio_found(struct minio_call *c, const struct iam_sort *kind, int rc);

#define MINIO_IS_ACCOUNT                                                     \
    "is an account, which MinIO's API does not manage; use godwit user and " \
    "godwit key"
/* Gives the row of the @kind called @name in root's account. For a user that
 * does not exist, it returns ERR_NOT_FOUND. */
int minio_row(struct minio_call *c, const struct iam_sort *kind,
              const char *name, char row[META_USER_MAX + 1], struct err *err);

void minio_put_time(struct json_writer *w, const char *name, uint64_t time_ms);

/* Reads all of a @kind. Call minio_entities_free even after a failure. */
int minio_entities_read(struct minio_call *c, const struct iam_sort *kind,
                        struct minio_entities *out, struct err *err);
void minio_entities_free(struct minio_entities *e);
/* Returns the name of the policy that is attached to @record at place @i. */
const char *minio_attached(const struct iam_record *record, size_t i);
/* Adds a copy of @name, unless it is there. */
void minio_hold(struct minio_held *held, const char *name);
/* Returns the attached policies, and then those that an import has joined into
 * the inline policy (minio_parts.h). Free the result with names_free. */
struct minio_held minio_held_by(const struct iam_record *record);

/* ---- minio_users.c ---- */

int minio_add_user(struct minio_call *c, struct err *err);
int minio_remove_user(struct minio_call *c, struct err *err);
int minio_list_users(struct minio_call *c, struct err *err);
int minio_user_info(struct minio_call *c, struct err *err);
int minio_set_user_status(struct minio_call *c, struct err *err);
int minio_update_group(struct minio_call *c, struct err *err);
int minio_list_groups(struct minio_call *c, struct err *err);
int minio_group_info(struct minio_call *c, struct err *err);
int minio_set_group_status(struct minio_call *c, struct err *err);

/* ---- minio_policies.c ---- */

int minio_add_policy(struct minio_call *c, struct err *err);
int minio_remove_policy(struct minio_call *c, struct err *err);
int minio_list_policies(struct minio_call *c, struct err *err);
int minio_policy_info(struct minio_call *c, struct err *err);
int minio_attach(struct minio_call *c, struct err *err);
int minio_detach(struct minio_call *c, struct err *err);
int minio_set_policies(struct minio_call *c, struct err *err);
int minio_policy_entities(struct minio_call *c, struct err *err);

/* ---- minio_keys.c ---- */

int minio_add_key(struct minio_call *c, struct err *err);
int minio_update_key(struct minio_call *c, struct err *err);
int minio_delete_key(struct minio_call *c, struct err *err);
int minio_key_info(struct minio_call *c, struct err *err);
int minio_list_keys(struct minio_call *c, struct err *err);
int minio_list_keys_bulk(struct minio_call *c, struct err *err);

/* ---- minio_info.c ---- */

int minio_info(struct minio_call *c, struct err *err);
int minio_storage_info(struct minio_call *c, struct err *err);
int minio_heal_status(struct minio_call *c, struct err *err);
int minio_usage_info(struct minio_call *c, struct err *err);
int minio_get_quota(struct minio_call *c, struct err *err);
int minio_set_quota(struct minio_call *c, struct err *err);

#endif
