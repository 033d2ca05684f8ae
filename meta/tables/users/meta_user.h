/* meta_user.h: reads users, access keys and other data for access control.
 *
 * A user is identified by name. A bucket's owner is the name of a user or of
 * the root account. A secret key is read in its stored form, which is usually
 * encrypted (meta/tables/keys/command_secret.h). Deleted rows are overwritten
 * (secure_delete).
 *
 * Threads: any. The *_local functions read the local, possibly stale copy and
 * do not wait for other servers.
 */
#ifndef GODWIT_META_META_USER_H
#define GODWIT_META_META_USER_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "meta/command/values.h"
#include "meta/meta.h"
#include "meta/tables/keys/command_secret.h"
#include "meta/tables/users/command_user.h"

struct err;
struct meta;

struct meta_user {
    char name[META_USER_MAX + 1];
    uint64_t created_ms;
    char *policy; /* NULL: none */
    size_t policy_len;
};
struct meta_key {
    char access_key[META_ACCESS_KEY_MAX + 1];
    char stored_secret[META_STORED_SECRET_MAX + 1];
    char user[META_USER_MAX + 1]; /* or META_ROOT_USER */
    uint64_t created_ms;
    char *terms;      /* NULL: none */
    uint64_t used_ms; /* time of the last use; 0 if none is recorded */
    /* The service for which the key was last used. */
    char service[META_SERVICE_MAX + 1];
};

/* The part of a list of users or groups that is wanted. */
struct meta_span {
    const char *prefix; /* of the names */
    const char *after;  /* the name that it follows, or "" */
    uint64_t limit;     /* 0: none */
};

/* Lists the users of @span in name order. It reads no others. */
int meta_users_in(struct meta *m, struct meta_span span, struct meta_user **out,
                  size_t *count, struct err *err);
/* Lists all users in name order. Free each element, then the array. */
int meta_users(struct meta *m, struct meta_user **out, size_t *count,
               struct err *err);
/* Gets a user by name. Returns ERR_NOT_FOUND if there is no such user. */
int meta_user_get(struct meta *m, const char *name, struct meta_user *out,
                  struct err *err);
/* Replaces @name, which is ACCOUNT/NAME, by the name of the user or @group
 * whose NAME differs from it at most in case. @name stays as it is if there is
 * none, or if there are several, as release 0.1.0 allowed. */
int meta_user_spelling(struct meta *m, bool group, char name[META_USER_MAX + 1],
                       struct err *err);
void meta_user_free(struct meta_user *u);
/* Lists all keys of a user. Free them with meta_keys_free. */
int meta_keys(struct meta *m, const char *user, struct meta_key **out,
              size_t *count, struct err *err);
void meta_keys_free(struct meta_key *keys, size_t count);
/* Gets the record of an access key. Returns ERR_NOT_FOUND if there is no such
 * key. */
int meta_key_get(struct meta *m, const char *access_key, struct meta_key *out,
                 struct err *err);
void meta_key_free(struct meta_key *k); /* wipes it */
/* Like meta_user_get, but reads the local copy. */
int meta_user_local(struct meta *m, const char *name, struct meta_user *out,
                    struct err *err);
/* Gets an access key and its user from the local copy, or returns
 * ERR_NOT_FOUND. If the key belongs to the root account, @user is left
 * unchanged. */
int meta_key_local(struct meta *m, const char *access_key, struct meta_key *key,
                   struct meta_user *user, struct err *err);
/* Gets the name of the root account, or returns ERR_NOT_FOUND if no name has
 * been set yet. */
int meta_root_account_local(struct meta *m, char name[META_USER_MAX + 1],
                            struct err *err);
/* Like meta_bucket_get, but reads the local copy. */
int meta_bucket_local(struct meta *m, const char *bucket,
                      struct meta_bucket *out, struct err *err);

/* Lists all versions of all master keys, ordered by name and version number. If
 * @local is set, the function reads this server's copy of the catalogue. Free
 * the array with free(). */
int meta_master_keys(struct meta *m, bool local, struct meta_master_key **out,
                     size_t *count, struct err *err);

/* Describes the current root key, which encrypts the master keys. @changed_ms
 * is when this root key replaced the previous one, and @entry is the log index
 * of that change. meta_root_key returns ERR_NOT_FOUND if the root key was never
 * replaced. */
struct meta_root_key {
    uint8_t mark[META_ROOT_MARK];
    uint64_t changed_ms, entry;
};
int meta_root_key(struct meta *m, struct meta_root_key *out, struct err *err);

/* Returns a revision number for access control. The number changes whenever a
 * user, an access key or a master key changes, and whenever a bucket's owner or
 * configuration changes. */
uint64_t meta_access_revision(struct meta *m);

#endif
