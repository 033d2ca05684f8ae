/* open.h: the folder, the drives, the catalogue and the objects of a store,
 * opened and closed.
 *
 * A server of a cluster opens them in this order. Each step needs those before
 * it, and none before the last needs another server, except a first start that
 * joins a cluster:
 *
 *     folder       locked
 *     cluster      who this server is; the cluster port listens
 *     drives       with the ids that the cluster gave them
 *     catalogue    waits for nobody
 *     HTTP         S3 and /-/ready answer 503; /-/live and /-/status work
 *     cluster      the port is served; keeper and mover begin
 *     objects      when the catalogue answers and there is a layout: ready
 *
 * Threads: start and stop.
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
