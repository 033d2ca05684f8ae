/* user_keys.h: creates, changes and removes access keys for all APIs.
 *
 * These functions send no reply, and the caller must have authorized the
 * request. They return ERR_DENIED for what no policy can allow: only root
 * manages root's keys, only a person creates its keys (own_keys.h), and a key
 * that expires cannot give its own user a key that lasts longer. A @user is a
 * row of the catalogue, or META_ROOT_USER.
 *
 * Threads: as request.h; on a worker.
 */
#ifndef GODWIT_GATEWAY_USER_KEYS_H
#define GODWIT_GATEWAY_USER_KEYS_H

#include "meta/tables/users/meta_user.h"
#include "store/identity/key_terms.h"

struct request;

/* With an access key after it, an entry of the list "about" in a user's record
 * (iam_record.h): the key was named after the user, who was then renamed. */
#define USER_KEYS_FORMER "former-key:"

/* A key with its parsed terms. */
struct user_key {
    struct meta_key row;
    /* Only a key that is being created has its secret here. */
    char secret_key[META_SECRET_KEY_MAX + 1];
    struct key_terms terms;
    /* What to call row.user: itself, or the name of a person. */
    char shown[META_USER_MAX + 1];
    /* By its terms, by the IAM API's UpdateAccessKey, or because its person has
     * no rights. */
    bool inactive;
    bool user_disabled; /* so that the key does not work either */
    bool unreadable;    /* this server cannot decrypt its secret */
    bool unstored;      /* see user_keys_get_any */
};

/* Gets the user that the caller's keys belong to, and returns @out. */
const char *user_keys_caller(const struct request *r,
                             char out[META_USER_MAX + 1]);
bool user_keys_is_caller(const struct request *r, const char *user);

/* Checks a pair that a client chose; "" stands for a part that it left out.
 * Returns ERR_BAD_INPUT, or ERR_EXISTS if the access key is taken. */
int user_keys_check(struct request *r, const char *access_key,
                    const char *secret_key, struct err *err);
/* Returns ERR_LIMIT if @user has as many keys as it may give itself, so that no
 * user can fill the catalogue. */
int user_keys_check_room(struct request *r, const char *user, struct err *err);
/* Creates a key for @user with the terms in @key. If @access_key is "", it
 * draws a pair. It stores the pair in @key. Can return ERR_NOT_FOUND, and the
 * errors of user_keys_check. */
int user_keys_add(struct request *r, const char *user, const char *access_key,
                  const char *secret_key, struct user_key *key,
                  struct err *err);

/* Reads a key, or returns ERR_NOT_FOUND. Call user_key_free even after a
 * failure. */
int user_keys_get(struct request *r, const char *access_key,
                  struct user_key *out, struct err *err);
void user_key_free(struct user_key *key); /* wipes it */
/* Lists the keys of @user; free them with user_keys_free. */
int user_keys_list(struct request *r, const char *user, struct user_key **out,
                   size_t *count, struct err *err);
void user_keys_free(struct user_key *keys, size_t count);

/* Stores the edited terms of a @key that was read, and a new secret unless
 * @secret_key is "". Returns ERR_PRECONDITION if it changed meanwhile. */
int user_keys_change(struct request *r, const struct user_key *key,
                     const char *secret_key, struct err *err);
/* Like user_keys_get, but also finds a key of root that is only in this
 * server's configuration. user_keys_change then creates a row for it. */
int user_keys_get_any(struct request *r, const char *access_key,
                      struct user_key *out, struct err *err);
/* Undoes the IAM API's UpdateAccessKey, which is noted in the user's record. */
int user_keys_activate(struct request *r, const struct user_key *key,
                       struct err *err);
/* Returns ERR_PRECONDITION for a key that this server also has in its
 * configuration, because it would stay valid, and without its terms. */
int user_keys_remove(struct request *r, const struct user_key *key,
                     struct err *err);

#endif
