/* object_store.h: stores erasure-coded chunks across many drives.
 *
 * A struct object_store holds the state shared by object_put, object_get and
 * object_gc: the drives (peers), the placement map, the buffer pool, and the
 * puts in flight. It knows nothing of HTTP or SQL.
 *
 * Threads: open and close from one thread; any thread may call the rest.
 */
#ifndef GODWIT_OBJECT_OBJECT_STORE_H
#define GODWIT_OBJECT_OBJECT_STORE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/placement.h"
#include "object/run_need.h"

struct err;
struct object_store;
struct peers;
struct pool;

struct object_store_options {
    struct peers *peers;     /* must stay valid */
    struct pool *pool;       /* source of chunk buffers; must stay valid */
    struct ec_policy policy; /* the default erasure code */
    /* The placement groups, with the ids 0..group_count-1. The store copies
     * this array. Groups with the same erasure code must be adjacent, and the
     * groups with the default code (@policy) must come first. */
    const struct placement_group *groups;
    uint32_t group_count;
    /* How long a drive may take to make a shard durable. */
    uint64_t put_timeout_ms;
    /* How long a read may take, including its retries. */
    uint64_t get_timeout_ms;
    /* If a shard has not arrived after this long, a read also requests other
     * shards of the chunk (a hedged read). */
    uint64_t hedge_ms;
    /* A shard that no manifest refers to is deleted only once it is this
     * old. */
    uint64_t orphan_age_ms;
    /* The rate limit for rebuilding and moving shards, in bytes per second. 0
     * means no limit. */
    uint64_t repair_rate;
    /* Once rebuilding has gone on for this long without a break, it is no
     * longer limited by @repair_rate. 0 means that the limit always applies. */
    uint64_t repair_within_ms;
    /* Delay before a failed repair is retried; 0 means 1 s. It doubles each
     * time, up to a minute. */
    uint64_t retry_ms;
    /* A callback that returns true if the run (the chunks of one upload) with
     * the id @hi, @lo is still needed. When the store cannot read a chunk, it
     * uses this callback to find out whether the object has simply been
     * deleted. Chunks that are no longer needed are neither rebuilt nor
     * reported as lost. If the callback is NULL, chunks are rebuilt where
     * possible and never reported as lost. */
    bool (*is_wanted)(void *arg, uint64_t hi, uint64_t lo);
    /* A callback that is asked before shards of a run are rebuilt or moved
     * (object_copy.h). If it is NULL, every run is live. */
    int (*find_need)(void *arg, uint64_t hi, uint64_t lo, enum run_need *out,
                     struct err *err);
    void *arg;
    /* If true, object_verify skips shards on drives that this store does not
     * know, and assumes that those drives belong to other servers. */
    bool only_own;
};

/* Opens the store. Returns ERR_BAD_INPUT if the placement groups in @options
 * are missing or not in the required order. */
int object_store_open(const struct object_store_options *options,
                      struct object_store **out, struct err *err);
/* Waits for shards that are still being written, and closes the store. No put
 * or get may be open. */
void object_store_close(struct object_store *s);

/* Replaces the store's placement groups with @groups. The new list must start
 * with the existing groups, with the same ids and erasure codes, though their
 * drives may differ. New groups may follow them. Any other change gives
 * ERR_BAD_INPUT. Puts and reads that are already running may still use the old
 * groups. Any thread may call this function, but only one at a time. */
int object_store_set_groups(struct object_store *s,
                            const struct placement_group *groups,
                            uint32_t count, struct err *err);

/* Returns true if the store has placement groups with the erasure code @policy
 * and the realm @realm. A realm is a hash that identifies the drives that a
 * group may use (erasure/map.h). */
bool object_store_knows(struct object_store *s, struct ec_policy policy,
                        uint32_t realm);
/* Returns the realm of placement group @group. The realm is a hash that
 * identifies the drives that the group may use (erasure/map.h). Returns 0 if
 * the group is unknown. */
uint32_t object_store_realm(const struct object_store *s, uint32_t group);

/* Returns how large a pool buffer must be for a chunk of @chunk_bytes bytes.
 * The buffer has room for the padded data, and for the parity shards of the
 * store's default erasure code. The result stays the same when placement groups
 * are added later, even if they use another code. */
size_t object_buffer_bytes(const struct object_store *s, uint32_t chunk_bytes);

/* Returns how much memory the repairs may have in flight, and how much the
 * moves may: half of the pool's budget, but at most OBJECT_BACKGROUND_MAX. It
 * does not come from the pool, and is given back shard by shard. */
size_t object_background_bytes(const struct object_store *s);
/* It keeps a dozen rotating drives busy, and fits the queue of one connection.
 */
#define OBJECT_BACKGROUND_MAX ((size_t)192 << 20)

/* Prepares the store for closing: it ends all background scans of shards, and
 * stops waiting for drives that do not answer. Call it after the last request
 * has been served. @s may be NULL. */
void object_store_leave(struct object_store *s);

struct object_store_stats {
    uint64_t chunks_written;
    /* The number of shards that did not reach their assigned drives, although
     * the write of their chunk succeeded. Each such shard was queued for
     * repair. */
    uint64_t shards_missed;
    /* Chunk reads that had to reconstruct data from parity. */
    uint64_t reads_degraded;
    uint64_t reads_hedged;
    uint64_t shards_repaired; /* shards that were rebuilt and stored */
    /* Shards that had good checksums of their own, but were found not to be
     * those of their chunk (object_compare.h). */
    uint64_t shards_wrong;
    uint64_t orphans_collected;
    /* Queued repairs, including those in progress. */
    uint64_t repairs_waiting;
    uint64_t repairs_dropped; /* repairs dropped because the queue was full */
    /* The number of chunks that are still needed but cannot be read. A chunk is
     * counted only if one of its missing shards belongs on a local drive. The
     * count stops at LOST_MAX (20,000). */
    uint64_t chunks_lost;
};

void object_store_stats(struct object_store *s, struct object_store_stats *out);

#endif
