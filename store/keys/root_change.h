/* root_change.h: rotates the root key, in three steps.
 *
 *   1. The new key is sent to every server that has root keys. Nothing is
 *      wrapped by it yet. So all servers must be up.
 *   2. One command (COMMAND_ROOT_KEY) wraps all master keys with the new key.
 *      It is refused if a server has joined or another rotation has happened
 *      meanwhile.
 *   3. Each server removes the old key from DATA/master.key once it has applied
 *      that command. It also overwrites the old wrapped keys in its catalogue,
 *      as after an erasure (meta/meta_wipe.c).
 *
 * A server may crash between any two steps: it has both keys, and the catalogue
 * says which is current. A rotation that stopped before step 2 restarts with
 * the same new key. Each wrapped key names its root key, so the catalogue
 * refuses a master key from a server that missed the rotation.
 *
 * The procedure is the same for every key source (store/keys/root_source.h),
 * but the operator must add and remove keys outside DATA/master.key. An extra
 * key that encrypts that file would not help, because replacing it would not
 * replace the root key itself. The keys for sessions, receipts and the audit
 * log change too, so that whoever had the old key can no longer sign.
 *
 * Threads: any; functions that block say so.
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
