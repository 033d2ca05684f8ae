/* sign_out.h: the sessions that were ended before they expired.
 *
 * Ended sessions are listed in catalogue rows called /provider:ended:HOUR:HASH.
 * Each row belongs to one user and one hour. It lists the user's ended sessions
 * that would have expired during that hour. HOUR is the number of hours since
 * 1970. Grouping by hour limits the number of rows that one user can fill, and
 * ensures that nothing is added to a row once its hour has passed.
 *
 * A row /provider:signed-out:HASH ends all sessions that one person got from an
 * identity provider before it, and the provider's tokens from before it.
 *
 * Clocks cannot show which came first, because they differ between servers, and
 * a sign-out is dated before it is in force. So a session carries a
 * *clearance*, which is one more than the time of the sign-out that its sign-in
 * has seen. Each sign-out of a person has a greater time than the last, and
 * ends the sessions whose clearance does not exceed it. A session from before
 * release 0.8.0 has none, and its own time counts instead.
 *
 * A token is dated by the provider's clock, so that row also records the most
 * by which that clock can have been ahead, which is called its *lead*. Rows of
 * the same form record for each day the greatest lead that a token has shown.
 * A token shows only the least that the lead can be, so it can refute the
 * provider's answer, but cannot replace it:
 *
 *   the provider's answer  tokens of these days  the lead that counts
 *   none, or implausible   any                   the whole tolerance
 *   a time                 agree with it         that of the answer
 *   a time                 are further ahead     the whole tolerance
 *
 * A sign-out is first recorded with the whole tolerance, so it is in force
 * before anybody waits for the provider. The answer then shortens the lead.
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

/* Returns the lead that counts, from those that a sign-out and the days around
 * it have recorded. */
uint64_t sign_out_lead_ms(uint64_t answered_ms, uint64_t shown_ms);

/* What sign_out_shorten must know of a sign-out. */
struct sign_out_made {
    char hash[RECORD_ROW_HASH + 1]; /* of the person */
    uint64_t time_ms;
    uint64_t least_lead_ms; /* keeps what earlier sign-outs have ended */
};

/* Like sign_out_command, for all present sessions of a person of the provider
 * @p. @login is a token's subject, or a folded login name in a directory. The
 * row can be removed after its PERSON_UNTIL. */
int sign_out_person_command(const struct store *store,
                            const struct record_row *p, const char *login,
                            struct sign_out_made *made, struct buf *out,
                            struct err *err);
/* Asks the OpenID Connect provider @p for its time, and records its lead in the
 * sign-out @made, whose command has been applied. After an error, or if there
 * is a newer sign-out, the row stays as it is. */
int sign_out_shorten(struct store *store, const struct record_row *p,
                     const struct sign_out_made *made, struct err *err);
/* Returns ERR_NOT_FOUND if the verified token @t of the provider @p was issued
 * before its subject was signed out, or if it has no date and that sign-out is
 * less than a day old. It waits for the catalogue only if it has a greater lead
 * to record. It sets the clearance of @t. */
int sign_out_check_token(struct store *store, const struct record_row *p,
                         struct web_token *t, struct err *err);
/* Gets the clearance of a session that the person @login of the directory @p
 * begins now. */
int sign_out_clearance(const struct store *store, const struct record_row *p,
                       const char *login, uint64_t *out, struct err *err);

#endif
