/* session.h: the temporary credentials that a request comes with.
 *
 * A session may do only what both its user and its own policy, if it has one,
 * allow. It ends when it expires, or as soon as its user or the access key that
 * requested it is removed. A web identity's session acts as its role, and ends
 * when that is removed. person.h says when a person's session is valid. Any
 * session can be ended early (sign_out.h).
 *
 * Decrypted tokens are cached with their compiled policies, because every
 * request repeats its token. Tokens are immutable, so the cache cannot become
 * stale.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_SESSION_H
#define GODWIT_STORE_SESSION_H

#include "store/identity/access.h"
#include "store/identity/session_token.h"

struct sessions;

/* The names of a session: the ARN
 * "arn:aws:sts::ACCOUNT:assumed-role/ROLE/NAME", and "ID:NAME" with the role's
 * id. */
struct session_names {
    char arn[192];
    char id[sizeof((struct access_user *)0)->id + 1 + SESSION_NAME_MAX];
};

struct session {
    struct counted counted;
    struct session_claims claims;
    struct session_keys keys;
    struct iam_policy *policy; /* NULL: no session policy */
    struct iam_list context;   /* condition keys and their values */
    uint8_t id[SESSION_ID];
    /* The cached result of the last validity check. The cache's mutex guards
     * it. */
    uint64_t valid_at;          /* meta_access_revision + 1 at that check */
    struct access_user *person; /* the person found by that check, or NULL */
};

struct sessions *sessions_new(void);
void sessions_free(struct sessions *s); /* wipes; accepts NULL */

/* Returns the session of @token; release it with session_free. Returns
 * ERR_BAD_INPUT if this store did not issue the token, and ERR_UNAVAILABLE if
 * this server has no root key. */
int session_find(struct store *store, const char *token, struct session **out,
                 struct err *err);
void session_free(struct session *s); /* accepts NULL */
/* Returns true if the session was requested by @u with its current secret. */
bool session_is_of(const struct store *store, const struct session *s,
                   const struct access_user *u);

/* Adds the condition keys of @c to @out, or returns ERR_BAD_INPUT. */
int session_read_context(const struct session_claims *c, struct iam_list *out,
                         struct err *err);

/* Computes a session's ARN and id. @u is the role or user that it acts as. */
void session_names(const struct access_user *u, const struct session_claims *c,
                   struct session_names *out);

/* Looks up who requested the session: its user, its person or, for a web
 * identity, its role. Returns ERR_NOT_FOUND if that is gone or the session was
 * ended. */
int session_asker(struct store *store, struct session *s,
                  struct access_user **out, struct err *err);

/* Creates a session for @u, requested with @access_key, and appends its token.
 * @claims has the requested settings; this function fills in its fields user,
 * mark and access_key. Can return ERR_UNAVAILABLE. */
int session_make(const struct store *store, const struct access_user *u,
                 const char *access_key, struct session_claims *claims,
                 struct session_keys *keys, struct buf *token, struct err *err);

#endif
