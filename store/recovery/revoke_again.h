/* revoke_again.h: repeats the removals of users and keys that only a rejoining
 * server knew (meta/restore/lost_revocations.h).
 *
 * Threads: the thread that starts the server.
 */
#ifndef GODWIT_STORE_REVOKE_AGAIN_H
#define GODWIT_STORE_REVOKE_AGAIN_H

struct err;
struct store;

/* Hands the revocations that wait in DATA to the catalogue. After an error or a
 * crash it may be called again. */
int revoke_again(struct store *store, struct err *err);

#endif
