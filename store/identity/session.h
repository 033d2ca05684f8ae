/* session.h: sessions, that is, the temporary credentials that a request can be
 * signed with.
 *
 * A session may do only what its user may do. If the session has a policy of
 * its own, that policy must allow the request too. A session ends when it
 * expires, or as soon as its user or the access key that requested it is
 * removed. A session from AssumeRoleWithWebIdentity acts as its role, and ends
 * when the role is removed. person.h says when a person's session is valid. Any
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

/* The two identifiers of a session. @arn is
 * "arn:aws:sts::ACCOUNT:assumed-role/ROLE/NAME". @id is "ID:NAME", where ID is
 * the role's id. */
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
    /* For the logs: "assumed_by=WHO session=NAME", or "" without a role. WHO is
     * a user's name, or the issuer and subject of a web identity token. */
    char assumed_by[META_SESSION_MAX + 1];
    /* The two fields below cache the result of the last check that the session
     * is still valid. The mutex of the session cache guards them. */
    /* The revision of the catalogue's access data (meta_access_revision) at
     * which the session was last found valid, plus 1. When that revision
     * changes, the session is checked again. */
    uint64_t valid_at;
    /* For the session of a person who signed in through an identity provider
     * (person.h), this field caches that person's struct access_user. The
     * struct dates from the last time that the session was found valid. For
     * other sessions the field is NULL. */
    struct access_user *person;
};

struct sessions *sessions_new(void);
void sessions_free(struct sessions *s); /* wipes; accepts NULL */

/* Returns the session of @token; release it with session_free. Returns
 * ERR_BAD_INPUT if this store did not issue the token, and ERR_UNAVAILABLE if
 * this server has no root key. */
int session_find(struct store *store, const char *token, struct session **out,
                 struct err *err);
void session_free(struct session *s); /* accepts NULL */
/* Returns true if the user @u requested the session @s, and @u's secret key has
 * not changed since then. */
bool session_is_of(const struct store *store, const struct session *s,
                   const struct access_user *u);

/* Appends @text, which may have any bytes, as one word of a log. */
void session_log_word(struct buf *out, const char *text);

/* Adds the condition keys of @c to @out, or returns ERR_BAD_INPUT. */
int session_read_context(const struct session_claims *c, struct iam_list *out,
                         struct err *err);

/* Compiles the policy in the claims of @s, which must have one, into its field
 * @policy. Under the name minio, it has MinIO's meaning. */
[[nodiscard]] int session_read_policy(const struct store *store,
                                      struct session *s, struct err *err);

/* Computes the ARN and the id of the session @c. @u is the role or the user
 * that the session acts as. */
void session_names(const struct access_user *u, const struct session_claims *c,
                   struct session_names *out);

/* Sets *@out to the user or person who requested the session. For a session
 * from a web identity token, the function sets *@out to the assumed role.
 * Returns ERR_NOT_FOUND if that user, person or role no longer exists, or if
 * the session was ended. */
int session_asker(struct store *store, struct session *s,
                  struct access_user **out, struct err *err);

/* Creates a session for @u, who requested it with @access_key, and appends its
 * token to @token. The caller puts the requested settings in @claims, and this
 * function fills in @claims->user, @claims->mark and @claims->access_key.
 * Returns ERR_UNAVAILABLE if this server has no root key. */
int session_make(const struct store *store, const struct access_user *u,
                 const char *access_key, struct session_claims *claims,
                 struct session_keys *keys, struct buf *token, struct err *err);

#endif
