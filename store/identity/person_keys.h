/* person_keys.h: the access keys of people who sign in (person.h).
 *
 * A person's keys belong to the row /provider:keys:ID, the person's key row. It
 * holds the person's rights as the provider last confirmed them: at a sign-in
 * or, for a directory, at a recheck. The keys act with these rights under the
 * provider's current rules. They work only while the provider has the setting
 * "keys", and only for a limited time after that confirmation. Removing the row
 * removes the keys.
 *
 * The row has the entries PERSON_DIRECTORY (for either kind of provider) and
 * PERSON_GRANT, which is absent while no rule matches the person. For a
 * directory it also has PERSON_DN and PERSON_LOGIN. Its further entries are:
 *
 *     provider       the name of the provider's row
 *     user           the person's name, /person:PROVIDER:LOGIN
 *     person         the hash of provider and subject
 *     context        a session's condition keys (session_token.h), in hex
 *     confirmed_ms   the time of the confirmation, up to an hour too early
 *     issued_ms      when the newest token that confirmed it was issued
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
/* The cluster format that key rows need, because an older leader would not ask
 * the directory about them. */
#define PERSON_KEYS_FORMAT 8

bool person_keys_is_row(const char *row_name);
/* Gets the name of the key row of the person @u. */
void person_keys_row_of(const struct access_user *u,
                        char out[META_USER_MAX + 1]);

/* Returns ERR_DENIED unless the provider of the person's session @c allows
 * keys. It reads the local copy of the catalogue. */
int person_keys_check(const struct store *store, const struct session_claims *c,
                      struct err *err);
/* Creates the key row of the session's person, unless it exists. An existing
 * row stays as it is, because it may be newer than the session. It waits for
 * the catalogue. */
int person_keys_begin(struct store *store, const struct session_claims *c,
                      struct err *err);

/* Notes in @row that the person has the rights of @c at @now_ms, or none if @c
 * is NULL. Returns true if the caller must store the row. */
bool person_keys_revise(struct record_row *row, const struct session_claims *c,
                        uint64_t now_ms);
/* Applies person_keys_revise to the stored key row of @subject at the provider
 * @p, if there is one. @issued_ms is when the token that gave these rights was
 * issued, or 0; a token that is older than the last one changes nothing. It
 * waits for the catalogue. */
int person_keys_confirm(struct store *store, const struct record_row *p,
                        const char *subject, const struct session_claims *c,
                        uint64_t issued_ms, uint64_t now_ms, struct err *err);
/* Returns true if the row has not been confirmed for so long that it should be
 * removed. */
bool person_keys_are_abandoned(const struct record_row *row, uint64_t now_ms);

/* Creates the user that the keys of @row_name act as, from the local copy of
 * the catalogue; release it with access_user_free. The user's key_expires_ms is
 * when the provider's confirmation expires. Returns ERR_NOT_FOUND if the keys
 * have no rights. */
int person_keys_user(const struct store *store, const char *row_name,
                     struct access_user **out, struct err *err);

#endif
