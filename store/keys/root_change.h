/* root_change.h: rotates the root key, in three steps.
 *
 *     1  the new key goes to every server that has root keys, before the
 *        present one; nothing is wrapped by it yet
 *     2  one command wraps all master keys anew (COMMAND_ROOT_KEY): it is
 *        refused when a server came meanwhile, or another change did
 *     3  each server drops the old key from DATA/master.key once its own
 *        catalogue says so, and the catalogue's traces are overwritten, as they
 *        are after an erasure (meta/meta_wipe.c)
 *
 * A server may crash between any two steps: it has both keys, and the catalogue
 * says which is current. A rotation that stopped before step 2 restarts with
 * the same new key. Keys outside DATA/master.key must be added and removed by
 * the operator (store/keys/root_source.h).
 *
 * Threads: any; those that say so wait.
 */
#ifndef GODWIT_STORE_ROOT_CHANGE_H
#define GODWIT_STORE_ROOT_CHANGE_H

#include <stdint.h>

struct buf;
struct err;
struct store;

/* Performs steps 1 and 2, and blocks. Returns ERR_PRECONDITION if any server's
 * key source has no new key, and ERR_UNAVAILABLE if a server does not answer.
 */
int root_change(struct store *store, struct err *err);
/* Performs step 1 on this server. @keys are the new key and the current one.
 * Here and below, @arg is the struct store. */
int root_change_take(void *arg, const uint8_t *keys, struct err *err);
/* Appends all root keys, the newest first, for a server that joins. */
void root_change_give(void *arg, struct buf *out);
/* Performs step 3 if it is due. */
void root_change_end(struct store *store);

#endif
