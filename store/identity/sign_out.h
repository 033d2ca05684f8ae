/* sign_out.h: the sessions that were ended before they expired.
 *
 * The row /provider:ended:HOUR:HASH lists one user's ended sessions that would
 * have expired during HOUR, which counts hours since 1970. So a user can fill
 * only a bounded number of rows, and nobody adds to a row once its hour has
 * passed.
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

#define SIGN_OUT_ROWS PROVIDER_ROWS "ended:"

/* Appends the command that ends @s; see record_row_command for its conflicts.
 * Returns ERR_BUSY if the row is full. It waits for the catalogue. */
int sign_out_command(const struct store *store, const struct session *s,
                     uint64_t now_ms, struct buf *out, struct err *err);
/* Returns ERR_NOT_FOUND if the local copy of the catalogue says that @s was
 * ended. Any other error means that the lookup failed. */
int sign_out_check(const struct store *store, const struct session *s,
                   struct err *err);
/* Returns true if @row_name names such a row, and all sessions in it have
 * expired. */
bool sign_out_is_over(const char *row_name, uint64_t now_ms);

#endif
