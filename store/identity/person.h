/* person.h: people who sign in through an identity provider.
 *
 * Such a "person" has no user in the catalogue. Instead, the session token says
 * who the person is and which of the provider's rules matched at sign-in
 * (struct session_grant). Those rules and their policies are looked up for each
 * request. A person acts in root's account under the name
 * /person:PROVIDER:LOGIN. person_keys.h describes a person's record, whose
 * rules can replace the token's, and the person's access keys.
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
/* A server's copy of the catalogue may lag behind, and so may not show a recent
 * sign-in yet. The server still accepts the new session for this long after the
 * sign-in. */
#define PERSON_UNCONFIRMED_MS ((uint64_t)10 * 60 * 1000)

/* A person who has signed in through an LDAP directory has a row in the
 * catalogue. The following macros name the entries of that row. */
/* This entry identifies the LDAP directory through which the person signed in.
 * It holds the id from that provider's record (provider.h). */
#define PERSON_DIRECTORY "directory"
#define PERSON_DN "dn" /* in canonical form */
/* The login name that the person typed at the last sign-in. */
#define PERSON_LOGIN "login"
/* This entry of a person's row says which of the provider's rules give the
 * person's sessions their policies. It is a comma-separated list of rule ids
 * (provider.h). The entry is removed when the sessions are ended. */
#define PERSON_GRANT "grant"
#define PERSON_GENERATION "generation"
/* This entry of a person's row holds a time by which all of the person's
 * sessions will have expired. */
#define PERSON_UNTIL "until_ms"

/* Returns true if @u represents a person who has signed in. It does not matter
 * whether the request was signed with the person's session or with one of the
 * person's access keys. */
bool person_is(const struct access_user *u);

/* Sets *@out to the document of the policy @name. The caller frees the
 * document. The function searches first the managed policies of root's account,
 * then the AWS managed policies, and then the built-in policies
 * (ready_policies.h). Returns ERR_NOT_FOUND if there is no such policy. */
int person_policy(const struct store *store, const char *name, char **out,
                  struct err *err);
/* Finds out whether one of the policies in the list @names has a Deny. */
[[nodiscard]] int person_policies_deny(const struct store *store,
                                       const char *names, bool *out,
                                       struct err *err);

/* Fills in @out->user and @out->grant for the new session of a person who has
 * signed in. @subject identifies the person at the provider @p, and @login is
 * the name shown in logs. @grant lists the provider's rules that match the
 * person, and the policies that the person's token names (provider.h). Returns
 * ERR_DENIED if that list is empty or too long. */
int person_claims(const struct record_row *p, const char *subject,
                  const char *login, const char *grant,
                  struct session_claims *out, struct err *err);
/* Builds a struct access_user for the person who holds the session @c. Release
 * it with access_user_free. Its policies come from the current rules of the
 * identity provider @p. Returns ERR_NOT_FOUND if those rules give the session
 * no policy, or if the rules name a policy that no longer exists. */
int person_user(const struct store *store, const struct record_row *p,
                const struct session_claims *c, struct access_user **out,
                struct err *err);
/* Like person_user, but the rules are those of the person's record if that
 * decides for sessions (person_keys.h). */
[[nodiscard]] int person_by_record(const struct store *store,
                                   const struct record_row *p,
                                   const struct session_claims *c,
                                   struct access_user **out, struct err *err);
/* Like person_user, but with @policy, which the result owns. */
struct access_user *person_with_policy(const struct store *store,
                                       const struct record_row *p,
                                       const struct session_claims *c,
                                       struct iam_policy *policy);
/* Like person_by_record, but reads the provider from the local copy of the
 * catalogue. It also returns ERR_NOT_FOUND if the provider was removed, or if
 * the LDAP directory no longer confirms the person's access. Sets *@lasting to
 * true if the caller may cache the result until the catalogue changes. */
int person_of_session(const struct store *store, const struct session_claims *c,
                      uint64_t now_ms, struct access_user **out, bool *lasting,
                      struct err *err);

/* ---- people of a directory ---- */

/* Records the new session @c in the catalogue row of the person who signed in,
 * and copies the row's generation number to @c. It waits for the catalogue. */
int person_record(struct store *store, const struct record_row *p,
                  const char *dn, const char *login, struct session_claims *c,
                  struct err *err);
/* Ends all sessions of a person who has lost rights. A person has lost rights
 * if a rule that gave policies to one of the sessions no longer matches the
 * person. @grant lists the rules of the provider @p that match now. Returns
 * true if the sessions were ended. The function changes the person's row
 * @person only in memory, so the caller must then store the row. */
bool person_revise(const struct record_row *p, struct record_row *person,
                   const char *grant);

/* Returns the LOGIN in @name if that is /person:PROVIDER:LOGIN for the provider
 * @p, and otherwise @name. */
const char *person_login_in(const struct record_row *p, const char *name);

#endif
