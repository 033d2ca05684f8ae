/* parts.h: the steps of opening a store that a single server (open.c) and a
 * member of a cluster (member.c) have in common.
 *
 * Threads: only the thread that starts the server.
 */
#ifndef GODWIT_STORE_PARTS_H
#define GODWIT_STORE_PARTS_H

#include <stdbool.h>
#include <stdint.h>

#include "object/drives.h"

struct err;
struct map_list;
struct store;

/* Reads DATA/cluster, or makes it with a new id. */
int parts_load_cluster(struct store *store, struct err *err);
/* Returns ERR_MISMATCH if --partitions differs from the catalogue's number. */
int parts_check_partitions(const struct store *store, struct err *err);
/* Sets @store->policy from --ec. */
int parts_choose_policy(struct store *store, struct err *err);
/* Creates the pool of buffers and the worker threads. */
void parts_start_workers(struct store *store);

/* Returns the options that all drives share. */
struct shard_store_options parts_drive_options(const struct store *store);
/* Opens the drives. @ids is NULL for a single server, whose layout says how
 * many there are. @ask is as for drives_open. */
int parts_open_drives(struct store *store, const uint16_t *ids, bool ask,
                      struct err *err);
/* Returns the statistics of each drive, which the caller frees. Call this
 * before other servers can reach the drives, because a new server's drives do
 * not all get their first shards at once. */
struct shard_store_stats *parts_look_at_drives(struct store *store);
/* Logs each drive that has no shards although other drives for the same objects
 * have some: it was replaced or is not mounted. @all is from
 * parts_look_at_drives. */
void parts_warn_of_empty_drives(struct store *store,
                                const struct shard_store_stats *all);

int parts_open_meta(struct store *store, struct err *err);
int parts_open_objects(struct store *store, const struct map_list *maps,
                       struct err *err);

#endif
