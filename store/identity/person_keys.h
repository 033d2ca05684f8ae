/* person_keys.h: the record of a person who signs in (person.h), and the
 * person's access keys.
 *
 * The record is the row /provider:keys:ID, which the first sign-in creates. It
 * holds the names by which an operator knows the person. It also holds the
 * rules that the provider last confirmed, either at a sign-in or at the
 * leader's periodic check of the person in an LDAP directory. The person's keys
 * and sessions both take their rules from it.
 *
 * Only the sessions of an OpenID Connect provider without the setting "keys"
 * keep the rules of their own token. Programs sign in through such providers,
 * and many of them can share one subject while their other claims differ.
 *
 * The keys belong to the record, so removing it removes them. They work only
 * while the provider has the setting "keys", only for a limited time after the
 * last confirmation, and not after a sign-out (sign_out.h).
 *
 * The row has two entries that person.h defines: PERSON_DIRECTORY, even for an
 * OpenID Connect provider, and PERSON_GRANT, which is absent while no rule
 * matches the person. If the provider is an LDAP directory, the row also has
 * PERSON_DN and PERSON_LOGIN. Without keys, it can be removed after its
 * PERSON_UNTIL. The row's other entries are:
 *
 *     provider       the name of the provider's row
 *     user           the person's name, /person:PROVIDER:LOGIN
 *     person         a hash of the provider and the person's id there
 *     entry          the DN as the directory spells it; absent until a check
 *                    finds that to differ from PERSON_DN
 *     context        a session's condition keys (session_token.h), in hex
 *     confirmed_ms   the time of the last confirmation; to save writes, it may
 *                    lag by up to an hour; absent if the person has only
 *                    assumed roles
 *     clearance      that of the last sign-in (sign_out.h)
 *     has_tasks      present once the person has configured a task
 *                    (store/tasks/author.h); such a record is never idle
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
struct web_token;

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
/* Makes sure that the person with the session @c has a record, which a session
 * of release 0.8.0 may lack. An existing one is left unchanged, because it may
 * hold newer rights than the session. The call waits for the catalogue. */
int person_keys_begin(struct store *store, const struct session_claims *c,
                      struct err *err);

/* Like person_keys_begin, and keeps the record for as long as the provider
 * knows the person, whose tasks depend on it. */
[[nodiscard]] int person_keys_keep_for_tasks(struct store *store,
                                             const struct session_claims *c,
                                             struct err *err);
/* Returns ERR_NOT_FOUND if the local copy of the catalogue has no record that
 * is kept so, which means that the person has left the provider @p. */
[[nodiscard]] int person_keys_validate_kept(const struct store *store,
                                            const struct record_row *p,
                                            const struct session_claims *c,
                                            struct err *err);

/* Updates @row, the catalogue row that owns a person's access keys, in memory
 * only. The row then says that the identity provider confirmed the rights in @c
 * at @now_ms. If @c is NULL, the person loses all rights. Returns true if the
 * row changed, in which case the caller must store it. */
bool person_keys_revise(struct record_row *row, const struct session_claims *c,
                        uint64_t now_ms);

struct person_sign_in {
    const char *subject; /* identifies the person at the provider */
    const char *login;   /* as it was typed for a directory; otherwise "" */
    uint64_t issued_ms;  /* of the token, or 0 for a directory */
    uint64_t now_ms;
};

/* Records a sign-in at the provider @p, as person_keys_revise does, and waits
 * until the record is stored. The rights stay as they are if a newer token has
 * set them. If @c is NULL, no record is created. */
[[nodiscard]] int person_keys_confirm(struct store *store,
                                      const struct record_row *p,
                                      const struct person_sign_in *in,
                                      const struct session_claims *c,
                                      struct err *err);
/* Records only the names in the token @t, with which a role was assumed. It
 * waits for the catalogue once a day for each subject. */
[[nodiscard]] int person_keys_note_names(struct store *store,
                                         const struct record_row *p,
                                         const struct web_token *t,
                                         uint64_t now_ms, struct err *err);

/* Returns true if the sessions of @p take their rules from the record. */
bool person_keys_rule_sessions(const struct record_row *p);
/* If they do, this replaces the grant in @c by that of the local record. */
[[nodiscard]] int person_keys_take_grant(const struct store *store,
                                         const struct record_row *p,
                                         struct session_claims *c,
                                         struct err *err);
/* Finds the people of @p who have one of the @names, which end with NULL. It
 * adds the sign_out_hash of each to the list @hashes (provider.h). */
[[nodiscard]] int person_keys_find(const struct store *store,
                                   const struct record_row *p,
                                   const char *const *names, struct buf *hashes,
                                   struct err *err);

/* Returns true if the record @row is needed only if it has access keys. */
bool person_keys_is_idle(const struct record_row *row, uint64_t now_ms);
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
