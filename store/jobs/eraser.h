/* eraser.h: the job that carries out erasure requests.
 *
 * On the leader, it walks the versions of each open request and proposes to
 * erase them. A request that a hold or retention blocks is retried when that
 * may have ended. meta/apply/apply_erase.c decides what may be erased.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_ERASER_H
#define GODWIT_STORE_ERASER_H

struct eraser;
struct err;
struct store;

/* Wakes the job for a new request. @e may be NULL. */
void eraser_wake(struct eraser *e);
/* Requests the erasure of the versions that have expired under a policy rule
 * with "at_end": "erase". Does nothing if such a request already exists. */
int eraser_ask_ended(struct store *store, const char *bucket, struct err *err);

#endif
