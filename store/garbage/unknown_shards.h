/* unknown_shards.h: finds the shards on this server's drives whose run the
 * catalogue does not know. It changes nothing.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_UNKNOWN_SHARDS_H
#define GODWIT_STORE_UNKNOWN_SHARDS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/tables/objects/meta_runs.h"

struct err;
struct job;
struct meta;
struct shard_info;
struct shard_key;
struct store;

struct unknown_shards {
    struct store *store;
    struct job *job;
    /* Selects the shards to look up. NULL means all. */
    bool (*selects)(const struct shard_key *key);
    /* Called for each unknown shard of the drive with the id @drive. An error
     * ends the search. */
    int (*found)(void *arg, uint16_t drive, const struct shard_info *shard,
                 struct err *err);
    void *arg;
};

/* Returns the run that the shard @key belongs to. */
struct meta_run unknown_shards_run(const struct shard_key *key);
/* Compares two struct meta_run by their ids, for qsort and bsearch. */
int unknown_shards_order(const void *a, const void *b);
/* Sets *@written to whether any server is writing @run. If a server does not
 * answer, it fails, and *@written means nothing. */
int unknown_shards_ask_writers(struct store *store, const struct meta_run *run,
                               bool *written);
/* Commits a command that changes nothing in each partition. What had reached a
 * leader before it is then applied, or never will be. */
int unknown_shards_flush_proposals(struct meta *meta, struct err *err);

/* Searches this server's @i-th drive. Returns ERR_IO if the drive is down or
 * was opened again meanwhile, and ERR_CLOSED if the job is stopped. A drive
 * that is down and was removed from the cluster counts as empty. */
int unknown_shards_find(const struct unknown_shards *u, size_t i,
                        struct err *err);

#endif
