/* open.h: opens and closes a store's folder, drives, catalogue and object
 * layer.
 *
 * A server in a cluster starts in the order below. Each step depends on the
 * earlier ones. Only the last step needs other servers, unless the server is
 * starting for the first time and joins a cluster.
 *
 *   1. Lock the data folder.
 *   2. Load the server's identity, and listen on the cluster port.
 *   3. Open the drives, with the ids that the cluster gave them.
 *   4. Open the catalogue, without waiting for a leader.
 *   5. Start HTTP. /-/live and /-/status work; S3 and /-/ready answer 503.
 *   6. Serve the cluster port, and start the threads that track the servers
 *      (cluster/keeper.c) and move shards (cluster/mover.c).
 *   7. Once the catalogue answers and has a layout, compare it with the drives
 *      (store/witness/witness.h), and open the object layer (object/). The
 * server is then ready.
 *
 * Threads: only the thread that starts and stops the server.
 */
#ifndef GODWIT_STORE_OPEN_H
#define GODWIT_STORE_OPEN_H

#include <stdbool.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;
struct server_options;
struct store;

/* Creates DATA if needed and locks it. Returns ERR_LOCKED if another process
 * has the lock, and ERR_MISMATCH if the self-test fails. */
int store_lock(struct store *store, struct err *err);
/* These two functions read and write the file DATA/cluster. Its two lines are
 * "godwit 1" and the cluster id in hex. If the catalogue has several
 * partitions, the first line is "godwit 2", and a third line says "partitions
 * N". Reading returns ERR_NOT_FOUND if the data folder is new. */
int store_read_cluster(struct store *store, struct err *err);
int store_write_cluster(const struct store *store, struct err *err);
/* Returns true if DATA belongs to a server of a cluster. */
bool store_is_member(const struct server_options *o);
/* Opens a standalone store. After a failure, call store_close to clean up. */
int store_open_alone(struct store *store, struct err *err);
/* Opens the store of a server that belongs to a cluster. The function performs
 * only the startup steps that need no other server, except that it joins the
 * cluster if the options ask for that. */
int store_open_member(struct store *store, struct err *err);
/* Opens a stopped cluster member's local drives and catalogue, for
 * verification. */
int store_open_stopped(struct store *store, struct err *err);
/* Starts serving the cluster port, and tells the other servers that this one
 * serves S3 at @endpoint. */
void store_start_member(struct store *store, const char *endpoint);
/* Waits until the catalogue answers and @check succeeds, and then opens the
 * object layer (@store->objects). Returns false if the store is stopped before
 * that. */
bool store_wait_member(struct store *store,
                       int (*check)(struct store *store, struct err *err));
/* Call this if the root key is missing. Returns true, and raises an alarm, if
 * the server joined as one that gets none. It then goes on as it joined. */
bool store_keep_keyless(struct store *store);
/* Sleeps for @ms. Returns false, at once, if the store is being stopped. */
bool store_pause_opening(struct store *store, uint64_t ms);
void store_close(struct store *store);

/* Checks that the drives' segment files (--segment-bytes) can hold one shard of
 * a full chunk under the erasure code @policy. Returns ERR_BAD_INPUT if they
 * are too small. */
int store_check_segments(const struct store *store, struct ec_policy policy,
                         struct err *err);

#endif
