/* erase_again.h: merges the erasures of abandoned catalogues into this one
 * (meta/restore/lost_erasures.h), before the server answers requests.
 *
 * A version goes if the other ledger has it, whatever locks it has here. A
 * selector decides only about versions that the other catalogue no longer had,
 * and so could not judge. Receipts are copied, and not made again.
 *
 * A version whose lock may still hold stays, but is recorded as returned
 * (meta/tables/erasures/ledger_id.h), so that nobody can read it.
 *
 * Threads: the thread that starts the server.
 */
#ifndef GODWIT_STORE_ERASE_AGAIN_H
#define GODWIT_STORE_ERASE_AGAIN_H

#include <stdbool.h>

struct err;
struct store;

/* Hands the erasures that wait in DATA to the catalogue. After an error or a
 * crash it may be called again. */
int erase_again(struct store *store, struct err *err);
/* Returns true while deletion is paused, and an erasure from before the
 * restore has not had its pass. The store must not serve requests then. */
bool erase_again_lasts(struct store *store);

#endif
