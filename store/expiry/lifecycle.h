/* lifecycle.h: the job that applies the lifecycle rules of buckets.
 *
 * Every lifecycle_interval_ms the leader proposes commands, in batches, that
 * remove whatever has expired. meta/tables/expiry/apply_expire.c checks each
 * command again, against the cluster's time and the current state.
 *
 * Threads: any; struct lifecycle has its own lock.
 */
#ifndef GODWIT_STORE_LIFECYCLE_H
#define GODWIT_STORE_LIFECYCLE_H

#include <stdbool.h>

struct store;
struct lifecycle;

struct lifecycle *lifecycle_new(struct store *store);
void lifecycle_free(struct lifecycle *l);

/* Starts the job's next round at once, if the job is running. */
void lifecycle_wake(struct lifecycle *l);
/* Returns true if, since the last call, the job has found versions that are due
 * to move to another storage class. */
bool lifecycle_take_moves(struct lifecycle *l);

#endif
