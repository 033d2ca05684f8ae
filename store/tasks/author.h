/* author.h: the principal who configured a task, and what it may do now.
 *
 * An author is stored with its configuration (config_author in
 * store/documents/config_judge.h). It has the present rights of its user, role,
 * account or person. The policy of its session, and the address and protocol of
 * its request, still count.
 *
 * From format 9 on, it follows the configuration's document and a NUL:
 *
 *   u8 kind: 1 anonymous, 2 root, 3 account, user or role, 4 access key,
 *      5 person, 6 device
 *   text name, text id, text access key or device number
 *   u64 when that key was created; for a person, 1 if the person's record is
 *      kept for the task (store/identity/person_keys.h); or 0
 *   u8 1 if a link's remote led back to this store
 *   blob claims of the session, whose mark is zero; empty if there is none
 *   the name and the value of each condition key, as texts
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_AUTHOR_H
#define GODWIT_STORE_AUTHOR_H

#include <stdbool.h>

#include "meta/command/command.h"
#include "policy/iam_record.h"

struct access_user;
struct err;
struct meta_object;
struct session;
struct store;

enum author_flag : unsigned {
    AUTHOR_LOOPS = 1, /* as in struct author */
    AUTHOR_KEPT = 2,  /* person_keys_keep_for_tasks was called for @session */
};

/* Appends the stored form of a request's caller to @out. @user is NULL for an
 * anonymous caller. @keys has the names and values of the request's condition
 * keys, and ends with NULL; a value may be NULL. @flags are of enum
 * author_flag. */
void author_put(struct buf *out, const struct access_user *user,
                const struct session *session, const char *access_key,
                const char *const *keys, unsigned flags);

struct author {
    struct access_user *user; /* NULL: anonymous */
    struct session *session;  /* or NULL */
    struct iam_list keys;
    /* No request of @user is known. Conditions are decided in its favour. */
    bool supposed;
    /* The task is a link, and its remote led back to this store when the rules
     * were put. */
    bool loops;
    uint64_t expires_ms; /* of the access key that must stay valid; 0: never */
};

/* Returns ERR_DENIED if the author was removed or disabled, has expired, or
 * cannot be read. Call author_free in any case. */
int author_load(struct store *store, struct command_bytes stored,
                struct author *out, struct err *err);
void author_free(struct author *a);
const char *author_name(const struct author *a);

struct author_deed {
    const char *action, *bucket;
    const char *key; /* NULL for the bucket */
    /* With @all_keys, @key is a prefix. What depends on single objects is then
     * left to a later question with @object. */
    bool all_keys;
    const struct meta_object *object; /* or NULL */
    const char *const *keys;          /* as for author_put; or NULL */
};
/* Returns ERR_DENIED, with a message that names author and deed, or
 * ERR_NO_BUCKET. */
int author_may(struct store *store, const struct author *a,
               const struct author_deed *deed, struct err *err);
/* @action is one of the admin API, such as "godwit:AdminRemotePut". */
bool author_may_administer(struct store *store, const struct author *a,
                           const char *action);

#endif
