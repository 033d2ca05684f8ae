/* person_keys.h: the access keys of people who sign in (person.h).
 *
 * A person's keys belong to the row /provider:keys:ID, called the person's key
 * row. The row holds the rights that the provider last confirmed, either at a
 * sign-in or at the leader's periodic check of the person in an LDAP directory.
 * A request signed with one of the keys gets these rights, evaluated with the
 * provider's current rules. The keys work only while the provider has the
 * setting "keys", and only for a limited time after the last confirmation.
 * Removing the row removes the keys.
 *
 * The row has two entries that person.h defines: PERSON_DIRECTORY, even for an
 * OpenID Connect provider, and PERSON_GRANT, which is absent while no rule
 * matches the person. If the provider is an LDAP directory, the row also has
 * PERSON_DN and PERSON_LOGIN. The row's other entries are:
 *
 *     provider       the name of the provider's row
 *     user           the person's name, /person:PROVIDER:LOGIN
 *     person         a hash of the provider and the person's id there
 *     entry          the DN as the directory spells it; absent until a check
 *                    finds that to differ from PERSON_DN
 *     context        a session's condition keys (session_token.h), in hex
 *     confirmed_ms   the time of the last confirmation; to save writes, it may
 *                    lag by up to an hour
 *     issued_ms      when the provider issued the newest token that confirmed
 *                    the person's rights
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_PERSON_KEYS_H
#define GODWIT_STORE_PERSON_KEYS_H

#include <stdbool.h>
#include <stdint.h>

#include "store/identity/provider.h"

struct access_user;
struct session_claims;

#define PERSON_KEY_ROWS PROVIDER_ROWS "keys:"
#define PERSON_KEYS_USER "user"
#define PERSON_KEYS_ENTRY "entry"

bool person_keys_is_row(const char *row_name);
/* Gets the name of the catalogue row that owns the access keys of the person
 * @u. */
void person_keys_row_of(const struct access_user *u,
                        char out[META_USER_MAX + 1]);

/* Checks that the person with the session @c may have access keys. Returns
 * ERR_DENIED if the person's provider does not allow access keys. The function
 * reads the local copy of the catalogue. */
int person_keys_check(const struct store *store, const struct session_claims *c,
                      struct err *err);
/* Creates the row that owns the access keys of the person with the session @c.
 * An existing row is left unchanged, because it may hold newer rights than the
 * session. The call waits for the catalogue. */
int person_keys_begin(struct store *store, const struct session_claims *c,
                      struct err *err);

/* Updates @row, the catalogue row that owns a person's access keys, in memory
 * only. The row then says that the identity provider confirmed the rights in @c
 * at @now_ms. If @c is NULL, the person loses all rights. Returns true if the
 * row changed, in which case the caller must store it. */
bool person_keys_revise(struct record_row *row, const struct session_claims *c,
                        uint64_t now_ms);
/* Gives a person's access keys the rights that are listed in @c. The function
 * changes the catalogue row that owns the keys, as person_keys_revise does, and
 * waits until the row is stored. @subject identifies the person at the identity
 * provider @p. If the rights come from a token, @issued_ms is the time when the
 * provider issued that token; otherwise it is 0. Nothing changes if the person
 * has no such row, or if a newer token has already updated the row. */
int person_keys_confirm(struct store *store, const struct record_row *p,
                        const char *subject, const struct session_claims *c,
                        uint64_t issued_ms, uint64_t now_ms, struct err *err);
/* Returns true if @row, which owns a person's access keys, should be removed
 * because the identity provider has not confirmed the person's rights for too
 * long. */
bool person_keys_are_abandoned(const struct record_row *row, uint64_t now_ms);

/* Builds a struct access_user for a person who signs requests with an access
 * key. Release it with access_user_free. @row_name names the row that owns the
 * person's keys, and the function reads that row from the local copy of the
 * catalogue. Returns ERR_NOT_FOUND if the keys currently grant no rights.
 *
 * The keys work only for a limited time after the identity provider last
 * confirmed the person's rights. The result's field key_expires_ms says when
 * they stop working. */
int person_keys_user(const struct store *store, const char *row_name,
                     struct access_user **out, struct err *err);

#endif
