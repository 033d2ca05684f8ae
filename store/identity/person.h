/* person.h: people who sign in through an identity provider.
 *
 * A person is not a user: the session's token says who it is and which of the
 * provider's rules matched (struct session_grant), and the rules and their
 * policies are looked up for each request. A person acts in root's account
 * under the name /person:PROVIDER:LOGIN. person_keys.h describes access keys.
 *
 * While a person from an LDAP directory has sessions, the row
 * /provider:person:ID lets the leader check that person in the directory again.
 * Raising the row's generation ends all earlier sessions of that person.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_PERSON_H
#define GODWIT_STORE_PERSON_H

#include <stdbool.h>
#include <stdint.h>

#include "store/identity/provider.h"
#include "store/identity/session_token.h"

struct access_user;
struct err;
struct store;

#define PERSON_ROWS PROVIDER_ROWS "person:"
/* How long a server accepts a new session before the person's row reaches
 * it. */
#define PERSON_UNCONFIRMED_MS ((uint64_t)10 * 60 * 1000)

/* The entries of a person's row. */
#define PERSON_DIRECTORY "directory" /* the id of the provider's record */
#define PERSON_DN "dn"               /* in canonical form */
#define PERSON_LOGIN "login"         /* as typed at the last sign-in */
/* The combined grant of all the person's sessions; absent once they are
 * ended. */
#define PERSON_GRANT "grant"
#define PERSON_GENERATION "generation"
#define PERSON_UNTIL "until_ms" /* no session expires after this time */

/* Returns true if @u is a person, whether the request was signed with a session
 * or with an access key. */
bool person_is(const struct access_user *u);

/* Returns the document of a policy, which the caller frees. @name is that of a
 * managed policy of root's account or of AWS, or of a ready-made policy. Can
 * return ERR_NOT_FOUND. */
int person_policy(const struct store *store, const char *name, char **out,
                  struct err *err);

/* Fills in the user and the grant of a new session. @subject identifies the
 * person at the provider @p, and @login is shown in logs. Returns ERR_DENIED if
 * @grant is empty or too long. */
int person_claims(const struct record_row *p, const char *subject,
                  const char *login, const char *grant,
                  struct session_claims *out, struct err *err);
/* Creates the user that a session acts as; release it with access_user_free.
 * Returns ERR_NOT_FOUND if the provider's current rules give the session no
 * policy, or a policy that no longer exists. */
int person_user(const struct store *store, const struct record_row *p,
                const struct session_claims *c, struct access_user **out,
                struct err *err);
/* Like person_user, with the provider from the local copy of the catalogue.
 * It also returns ERR_NOT_FOUND if the provider was removed or the directory
 * has dropped the person. *@lasting tells whether the result holds until the
 * catalogue changes. */
int person_of_session(const struct store *store, const struct session_claims *c,
                      uint64_t now_ms, struct access_user **out, bool *lasting,
                      struct err *err);

/* ---- people of a directory ---- */

/* Records the new session @c in its person's row, and sets the generation in
 * @c. It waits for the catalogue. */
int person_record(struct store *store, const struct record_row *p,
                  const char *dn, const char *login, struct session_claims *c,
                  struct err *err);
/* @grant lists the rules of @p that the person matches now. Ends the person's
 * sessions if they rely on any other rule. Returns true if it did; the caller
 * must then store the row @person. */
bool person_revise(const struct record_row *p, struct record_row *person,
                   const char *grant);

#endif
