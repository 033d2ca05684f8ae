/* command_user.h: commands on users, their groups and their access keys.
 *
 * Policies, and the restrictions ("terms") of an access key, are opaque to the
 * catalogue. store/identity/key_terms.h describes the terms.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_USER_H
#define GODWIT_META_COMMAND_USER_H

#include "meta/command/command.h"
#include "meta/tables/keys/command_secret.h"

/* The user name under which root's access keys are stored. No real user can
 * have this name. */
#define META_ROOT_USER "/"
/* The maximum size of an access key's restrictions ("terms"). It is enough for
 * a policy of 20 KiB, escaped as JSON. */
#define META_KEY_TERMS_MAX (48 << 10)
#define META_SERVICE_MAX 16 /* bytes of a service's name, such as "s3" */

enum command_put_mode {
    COMMAND_PUT_CHANGE, /* ERR_NOT_FOUND if there is none */
    COMMAND_PUT_CREATE, /* ERR_EXISTS if the name is taken */
    /* Like the first, but ERR_PRECONDITION if the policy is not @read. */
    COMMAND_PUT_REPLACE,
};
static inline enum command_put_mode command_put_mode(bool create)
{
    return create ? COMMAND_PUT_CREATE : COMMAND_PUT_CHANGE;
}

/* USER_PUT and GROUP_PUT add a user or a group, or replace its policy, which
 * may be empty. A group's policy applies to all its members. */
struct command_user_put {
    struct command_bytes name, policy, read;
    enum command_put_mode mode;
    uint64_t time_ms;
};
FIELD_LIST(user_put, FIELD_TEXT(name, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_U8(mode, 0, COMMAND_PUT_REPLACE),
           FIELD_BLOB(policy, 0, META_USER_POLICY_MAX, .role = AS_VALUE),
           FIELD_TIME(time_ms), FIELD_IF(mode, COMMAND_PUT_REPLACE),
           FIELD_BLOB(read, 0, META_USER_POLICY_MAX))

/* USER_RENAME renames a user, who keeps its keys, and GROUP_RENAME a group,
 * which keeps its members. Both fail with ERR_NOT_FOUND or ERR_EXISTS. */
struct command_user_rename {
    struct command_bytes name, to;
};
FIELD_LIST(user_rename, FIELD_TEXT(name, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_TEXT(to, 1, META_USER_MAX, .role = AS_OWNER))

/* Removes a user and its access keys. If the user is an account, the account's
 * groups (named NAME/...) are removed too. Fails with ERR_NOT_FOUND if there is
 * no such user. Fails with ERR_PRECONDITION if the user owns buckets, or if it
 * is an account that still contains other users. GROUP_REMOVE removes a
 * group. */
struct command_user_remove {
    struct command_bytes name;
};
FIELD_LIST(user_remove, FIELD_TEXT(name, 1, META_USER_MAX, .role = AS_NAME))

/* Adds a user to a group if @in is set, or else removes the user from it. Fails
 * with ERR_LIMIT if the user is in too many groups, and with ERR_NOT_FOUND if
 * the group, user or membership does not exist. */
struct command_group_member {
    struct command_bytes group, user;
    bool in;
};
FIELD_LIST(group_member, FIELD_TEXT(group, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_TEXT(user, 1, META_USER_MAX), FIELD_BOOL(in))

/* Adds an access key. Fails with ERR_NOT_FOUND if there is no such user, and
 * with ERR_EXISTS if the access key already exists. */
struct command_key_put {
    struct command_bytes user, access_key, secret;
    uint64_t time_ms;
};
static inline bool command_secret_key_fits(const void *secret)
{
    return command_secret_fits(secret, META_SECRET_KEY_MAX);
}
FIELD_LIST(key_put, FIELD_TEXT(user, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_TEXT(access_key, META_ACCESS_KEY_MIN, META_ACCESS_KEY_MAX,
                      .role = AS_ACCESS_KEY),
           FIELD_TEXT(secret, META_SECRET_KEY_MIN, META_STORED_SECRET_MAX,
                      .valid = command_secret_key_fits),
           FIELD_TIME(time_ms))

/* Removes an access key. Fails with ERR_NOT_FOUND. */
struct command_key_remove {
    struct command_bytes access_key;
};
FIELD_LIST(key_remove, FIELD_TEXT(access_key, META_ACCESS_KEY_MIN,
                                  META_ACCESS_KEY_MAX, .role = AS_ACCESS_KEY))

/* Sets the name of the root account to @name. The name is permanent, even if
 * root's access keys change later. A second such command fails with
 * ERR_EXISTS. */
struct command_root_account {
    struct command_bytes name;
    uint64_t time_ms;
};
FIELD_LIST(root_account, FIELD_TEXT(name, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_TIME(time_ms))

/* Like USER_REMOVE, but returns ERR_PRECONDITION if the user's policy
 * no longer equals @read. */
struct command_user_remove_if {
    struct command_bytes name, read;
};
FIELD_LIST(user_remove_if, FIELD_TEXT(name, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_BLOB(read, 0, META_USER_POLICY_MAX))

/* With @create, this is like KEY_PUT, but also stores the key's @terms, and
 * @user may be META_ROOT_USER.
 *
 * Otherwise it replaces the terms, and also the secret key unless @secret is
 * "". It then fails with ERR_NOT_FOUND if @user has no such access key, and
 * with ERR_PRECONDITION if the stored terms differ from @read. */
struct command_key_set {
    struct command_bytes access_key, user, secret, terms, read;
    uint64_t time_ms;
    bool create;
};
static inline bool command_key_set_is_valid(const void *p)
{
    const struct command_key_set *c = p;

    return c->secret.len >= META_SECRET_KEY_MIN ||
           (!c->create && c->secret.len == 0);
}
FIELD_LIST(key_set,
           FIELD_TEXT(access_key, META_ACCESS_KEY_MIN, META_ACCESS_KEY_MAX,
                      .role = AS_ACCESS_KEY),
           FIELD_TIME(time_ms),
           FIELD_TEXT(user, 1, META_USER_MAX, .role = AS_NAME),
           FIELD_BOOL(create),
           FIELD_TEXT(secret, 0, META_STORED_SECRET_MAX,
                      .valid = command_secret_key_fits),
           FIELD_WHOLE("secret", .valid = command_key_set_is_valid),
           FIELD_BLOB(terms, 0, META_KEY_TERMS_MAX, .role = AS_VALUE),
           FIELD_IF(create, false), FIELD_BLOB(read, 0, META_KEY_TERMS_MAX))

/* Records that the access key was used at @time_ms, unless a later use is
 * already recorded. Fails with ERR_NOT_FOUND. */
struct command_key_used {
    struct command_bytes access_key, service;
    uint64_t time_ms;
};
FIELD_LIST(key_used,
           FIELD_TEXT(access_key, META_ACCESS_KEY_MIN, META_ACCESS_KEY_MAX,
                      .role = AS_ACCESS_KEY),
           FIELD_TIME(time_ms), FIELD_TEXT(service, 1, META_SERVICE_MAX))

#endif
