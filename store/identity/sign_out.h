/* sign_out.h: the sessions that were ended before they expired.
 *
 * Ended sessions are listed in catalogue rows called /provider:ended:HOUR:HASH.
 * Each row belongs to one user and one hour. It lists the user's ended sessions
 * that would have expired during that hour. HOUR is the number of hours since
 * 1970. Grouping by hour limits the number of rows that one user can fill, and
 * ensures that nothing is added to a row once its hour has passed.
 *
 * A row /provider:signed-out:HASH ends all sessions that one person got from an
 * identity provider up to some time, and the provider's tokens from before it.
 *
 * A token is dated by the provider's clock. So rows of the same form record the
 * provider's *lead* on each day: the most by which its tokens or its answers
 * were ahead of the store's clock. No token that the store has seen before a
 * sign-out is dated later than the sign-out plus that lead.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_SIGN_OUT_H
#define GODWIT_STORE_SIGN_OUT_H

#include <stdbool.h>
#include <stdint.h>

#include "store/identity/provider.h"

struct buf;
struct err;
struct session;
struct store;
struct web_token;

#define SIGN_OUT_ROWS PROVIDER_ROWS "ended:"
#define SIGN_OUT_PERSON_ROWS PROVIDER_ROWS "signed-out:"
#define SIGN_OUT_PERSON_FORMAT 12 /* older servers would ignore such a row */

/* Appends to @out the catalogue command that ends the session @s, by adding the
 * session to a row that lists ended sessions. The function first reads that
 * row, which means waiting for the catalogue, and returns ERR_BUSY if the row
 * is full. The command fails if the row changes before the command is applied
 * (record_row_command). */
int sign_out_command(const struct store *store, const struct session *s,
                     uint64_t now_ms, struct buf *out, struct err *err);
/* Returns ERR_NOT_FOUND if the local copy of the catalogue says that @s was
 * ended. Any other error means that the lookup failed. */
int sign_out_check(const struct store *store, const struct session *s,
                   struct err *err);
/* Returns true if @row_name is the name of a row of ended sessions, and all
 * those sessions would have expired by @now_ms. */
bool sign_out_is_over(const char *row_name, uint64_t now_ms);

/* Like sign_out_command, for all present sessions of a person of the provider
 * @p. @login is a token's subject, or a folded login name in a directory. The
 * row can be removed after its PERSON_UNTIL. */
int sign_out_person_command(const struct store *store,
                            const struct record_row *p, const char *login,
                            uint64_t now_ms, struct buf *out, struct err *err);
/* Returns ERR_NOT_FOUND if the verified token @t of the provider @p was issued
 * before its subject was signed out. It waits for the catalogue only if it has
 * a greater lead to record. */
int sign_out_check_token(struct store *store, const struct record_row *p,
                         const struct web_token *t, struct err *err);

#endif
