/* sign_out.h: the sessions that were ended before they expired.
 *
 * Ended sessions are listed in catalogue rows called /provider:ended:HOUR:HASH.
 * Each row belongs to one user and one hour. It lists the user's ended sessions
 * that would have expired during that hour. HOUR is the number of hours since
 * 1970. Grouping by hour limits the number of rows that one user can fill, and
 * ensures that nothing is added to a row once its hour has passed.
 *
 * A row /provider:signed-out:HASH ends all sessions that one person got from an
 * identity provider before it, and the provider's tokens from before it. It
 * also suspends the person's access keys until the next sign-in. The row stays,
 * because nothing limits how long a token lasts.
 *
 * Clocks cannot show which came first, because they differ between servers, and
 * a sign-out is dated before it is in force. So a session carries a
 * *clearance*, which is one more than the time of the sign-out that its sign-in
 * has seen. Each sign-out of a person has a greater time than the last, and
 * ends the sessions whose clearance does not exceed it. A session from before
 * release 0.8.0 has none, and its own time counts instead.
 *
 * A token is dated by the provider's clock, which may be ahead by the tolerance
 * WEB_TOKEN_SKEW_MS. So a token counts as later than a sign-out only if its
 * date is later by more than that.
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
struct session_claims;
struct store;
struct web_token;

#define SIGN_OUT_ROWS PROVIDER_ROWS "ended:"
#define SIGN_OUT_PERSON_ROWS PROVIDER_ROWS "signed-out:"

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

/* Computes the HASH of a person's sign-outs from the claims @c and the
 * condition keys @context of one of the person's sessions. */
void sign_out_hash(const struct session_claims *c,
                   const struct iam_list *context,
                   char out[RECORD_ROW_HASH + 1]);
/* Like sign_out_command, for the person @hash. That is the record_row_hash of
 * the provider's row and of a token's subject, or of a folded login name in a
 * directory. */
[[nodiscard]] int sign_out_person_command(const struct store *store,
                                          const char *hash, struct buf *out,
                                          struct err *err);
/* Returns ERR_NOT_FOUND if the person @hash was signed out after the sign-in
 * that had @clearance, so that the person's access keys are suspended. */
[[nodiscard]] int sign_out_check_keys(const struct store *store,
                                      const char *hash, uint64_t clearance,
                                      struct err *err);
/* Returns ERR_NOT_FOUND if the verified token @t of the provider @p may have
 * been issued before its subject was signed out, and ERR_MISMATCH if it has no
 * date. It sets the clearance of @t. */
[[nodiscard]] int sign_out_check_token(const struct store *store,
                                       const struct record_row *p,
                                       struct web_token *t, struct err *err);
/* Gets the clearance of a session that the person @login of the directory @p
 * begins now. */
int sign_out_clearance(const struct store *store, const struct record_row *p,
                       const char *login, uint64_t *out, struct err *err);

#endif
