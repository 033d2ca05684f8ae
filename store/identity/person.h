/* person.h: people who sign in through an identity provider.
 *
 * Such a "person" has no user in the catalogue. Instead, the session token says
 * who the person is and which of the provider's rules matched at sign-in
 * (struct session_grant). Those rules and their policies are looked up for each
 * request. A person acts in root's account under the name
 * /person:PROVIDER:LOGIN. person_keys.h describes a person's access keys.
 *
 * While a person from an LDAP directory has sessions, the catalogue has a row
 * /provider:person:ID, which the leader uses to check that person in the
 * directory again. The row has a generation number. Raising that number ends
 * all earlier sessions of the person.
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
/* A server's copy of the catalogue may not yet have the update of the person's
 * row that a sign-in made. The server still accepts the new session for this
 * long after the sign-in. */
#define PERSON_UNCONFIRMED_MS ((uint64_t)10 * 60 * 1000)

/* The entries of a person's row. */
#define PERSON_DIRECTORY "directory" /* the id of the provider's record */
#define PERSON_DN "dn"               /* in canonical form */
#define PERSON_LOGIN "login"         /* as typed at the last sign-in */
/* The sign-in rules that any of the person's sessions rely on, as a grant
 * (provider.h). The entry is removed when the sessions are ended. */
#define PERSON_GRANT "grant"
#define PERSON_GENERATION "generation"
#define PERSON_UNTIL "until_ms" /* no session expires after this time */

/* Returns true if @u is a person, whether the request was signed with a session
 * or with an access key. */
bool person_is(const struct access_user *u);

/* Sets *@out to the document of the policy @name; the caller frees it. It looks
 * among the managed policies of root's account, then those of AWS, then the
 * built-in policies (ready_policies.h). Returns ERR_NOT_FOUND if there is no
 * such policy. */
int person_policy(const struct store *store, const char *name, char **out,
                  struct err *err);

/* Fills in the fields @user and @grant of @out, the claims of a person's new
 * session. @subject identifies the person at the provider @p, and @login is the
 * name shown in logs. @grant lists the person's rules and policies
 * (provider.h). Returns ERR_DENIED if @grant is empty or too long. */
int person_claims(const struct record_row *p, const char *subject,
                  const char *login, const char *grant,
                  struct session_claims *out, struct err *err);
/* Creates the user that a session acts as; release it with access_user_free.
 * Returns ERR_NOT_FOUND if the provider's current rules give the session no
 * policy, or a policy that no longer exists. */
int person_user(const struct store *store, const struct record_row *p,
                const struct session_claims *c, struct access_user **out,
                struct err *err);
/* Like person_user, but reads the provider from the local copy of the
 * catalogue. It also returns ERR_NOT_FOUND if the provider was removed, or if
 * the LDAP directory no longer confirms the person's access. Sets *@lasting to
 * true if the caller may cache the result until the catalogue changes. */
int person_of_session(const struct store *store, const struct session_claims *c,
                      uint64_t now_ms, struct access_user **out, bool *lasting,
                      struct err *err);

/* ---- people of a directory ---- */

/* Records the new session @c in its person's row, and sets the generation in
 * @c. It waits for the catalogue. */
int person_record(struct store *store, const struct record_row *p,
                  const char *dn, const char *login, struct session_claims *c,
                  struct err *err);
/* Ends a person's sessions if they rely on a rule of the provider @p that no
 * longer matches the person. @grant lists the rules that match now. Returns
 * true if it ended the sessions; the caller must then store the changed row
 * @person. */
bool person_revise(const struct record_row *p, struct record_row *person,
                   const char *grant);

#endif
