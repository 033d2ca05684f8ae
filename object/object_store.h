/* object_store.h: erasure-coded runs of chunks over many drives.
 *
 * This holds the state that object_put, object_get and object_gc share: the
 * drives (peers), the placement map, the buffer pool, and the puts in flight.
 * It knows nothing of HTTP or SQL.
 *
 * Threads: open and close from one thread; any may call the rest.
 */
#ifndef GODWIT_OBJECT_OBJECT_STORE_H
#define GODWIT_OBJECT_OBJECT_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/placement.h"

struct err;
struct object_store;
struct peers;
struct pool;

struct object_store_options {
    struct peers *peers;     /* must stay valid */
    struct pool *pool;       /* source of chunk buffers; must stay valid */
    struct ec_policy policy; /* the default erasure code */
    /* The placement groups. The array is copied. Their ids are
     * 0..group_count-1. Groups with the same code must be adjacent, and those
     * of @policy come first. */
    const struct placement_group *groups;
    uint32_t group_count;
    /* How long a drive may take to make a shard durable. */
    uint64_t put_timeout_ms;
    /* How long a read may take, including its retries. */
    uint64_t get_timeout_ms;
    uint64_t hedge_ms;      /* delay before asking for a further shard */
    uint64_t orphan_age_ms; /* minimum age of an orphan to delete */
    /* Limit for rebuilding and moving, in bytes per second; 0: none. */
    uint64_t repair_rate;
    /* After this long a rebuild ignores @repair_rate; 0 means never. */
    uint64_t repair_within_ms;
    /* Delay before a failed repair is retried; 0 means 1 s. It doubles each
     * time, up to a minute. */
    uint64_t retry_ms;
    /* Returns true if the run with this id is still needed. It is called when a
     * chunk is unreadable, so that a deleted run is neither rebuilt nor
     * reported as lost. If NULL, chunks are rebuilt where possible and never
     * reported as lost. */
    bool (*is_wanted)(void *arg, uint64_t hi, uint64_t lo);
    void *arg;
    /* If true, object_verify skips unknown drives, because they belong to other
     * servers. */
    bool only_own;
};

/* Opens the store. Returns ERR_BAD_INPUT if the placement groups in @options
 * are missing or not in the required order. */
int object_store_open(const struct object_store_options *options,
                      struct object_store **out, struct err *err);
/* Waits for shards that are still being written, and closes the store. No put
 * or get may be open. */
void object_store_close(struct object_store *s);

/* Replaces the placement groups. Existing groups must keep their ids and codes,
 * but may have other drives, and new groups may follow; anything else gives
 * ERR_BAD_INPUT. Running puts and reads may still use the old groups. Any
 * thread may call it, one at a time. */
int object_store_set_groups(struct object_store *s,
                            const struct placement_group *groups,
                            uint32_t count, struct err *err);

/* Returns true if there are placement groups for the code @policy in @realm. */
bool object_store_knows(struct object_store *s, struct ec_policy policy,
                        uint32_t realm);
/* Returns the realm of a group, or 0 if the group is unknown. */
uint32_t object_store_realm(const struct object_store *s, uint32_t group);

/* Returns the size of the pool buffer for a chunk of @chunk_bytes: the padded
 * data plus the parity of the store's default code. Adding groups does not
 * change it. */
size_t object_buffer_bytes(const struct object_store *s, uint32_t chunk_bytes);

/* Prepares for closing: ends all walks over shards, and stops waiting for
 * drives that do not answer. Call it once no requests are being served. @s may
 * be NULL. */
void object_store_leave(struct object_store *s);

struct object_store_stats {
    uint64_t chunks_written;
    /* Shards that were not yet stored when their chunk reached its quorum. */
    uint64_t shards_missed;
    uint64_t reads_degraded; /* chunks that had to be decoded */
    uint64_t reads_hedged;
    uint64_t shards_repaired; /* shards rewritten after a bad read */
    uint64_t orphans_collected;
    /* Queued repairs, including the one in progress. */
    uint64_t repairs_waiting;
    uint64_t repairs_dropped; /* repairs dropped because the queue was full */
    /* Unreadable chunks that are still needed and lack a shard on a local
     * drive. At most LOST_MAX (20,000) are counted. */
    uint64_t chunks_lost;
};

void object_store_stats(struct object_store *s, struct object_store_stats *out);

#endif
