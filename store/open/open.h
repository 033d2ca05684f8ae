/* open.h: opens and closes a store's folder, drives, catalogue and objects.
 *
 * A server of a cluster starts in the order below. Each step depends on the
 * earlier ones. Only the last step needs other servers, except at a first start
 * that joins a cluster.
 *
 *   1. Lock the data folder.
 *   2. Load the server's identity, and listen on the cluster port.
 *   3. Open the drives, with the ids that the cluster gave them.
 *   4. Open the catalogue, without waiting for a leader.
 *   5. Start HTTP. /-/live and /-/status work; S3 and /-/ready answer 503.
 *   6. Serve the cluster port, and start the keeper and mover threads.
 *   7. Once the catalogue answers and has a layout, open the objects. The
 *      server is then ready.
 *
 * Threads: only the one that starts and stops the server.
 */
#ifndef GODWIT_STORE_OPEN_H
#define GODWIT_STORE_OPEN_H

#include <stdbool.h>

#include "erasure/geometry.h"

struct err;
struct server_options;
struct store;

/* Creates DATA if needed and locks it. Returns ERR_LOCKED if another process
 * has the lock. */
int store_lock(struct store *store, struct err *err);
/* Read and write DATA/cluster, whose two lines are "godwit 1" and the id in
 * hex. ERR_NOT_FOUND means that the folder is new. */
int store_read_cluster(struct store *store, struct err *err);
int store_write_cluster(const struct store *store, struct err *err);
/* Returns true if DATA belongs to a server of a cluster. */
bool store_is_member(const struct server_options *o);
/* Opens a standalone store. After a failure, call store_close to clean up. */
int store_open_alone(struct store *store, struct err *err);
/* Opens those parts of a cluster member that need no other server, and joins if
 * requested. */
int store_open_member(struct store *store, struct err *err);
/* Opens a stopped cluster member's local drives and catalogue, for
 * verification. */
int store_open_stopped(struct store *store, struct err *err);
/* Starts serving the cluster port, sets the credentials, and announces that S3
 * is served at @endpoint. */
void store_start_member(struct store *store, const char *endpoint);
/* Open the objects as soon as the catalogue answers. Returns false if the store
 * is stopping. */
bool store_wait_member(struct store *store);
void store_close(struct store *store);

/* Returns ERR_BAD_INPUT if a shard of a full chunk with the code @policy does
 * not fit into a segment. */
int store_check_segments(const struct store *store, struct ec_policy policy,
                         struct err *err);

#endif
