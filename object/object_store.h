/* object_store.h: erasure-coded runs of chunks over many drives.
 *
 * This holds the state that object_put, object_get and object_gc share: the
 * drives (peers), the placement map, the buffer pool, and the puts in flight.
 * It knows nothing of HTTP or SQL.
 *
 * Threads: open and close at start and end; the rest any.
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
    struct peers *peers;     /* kept */
    struct pool *pool;       /* kept; chunk buffers come from here */
    struct ec_policy policy; /* for puts that name no other */
    /* Copied; ids 0..group_count-1; those of a policy stand together, the ones
     * of @policy first. */
    const struct placement_group *groups;
    uint32_t group_count;
    uint64_t put_timeout_ms; /* for a drive to make a shard durable */
    uint64_t get_timeout_ms; /* for a read to succeed by any means */
    uint64_t hedge_ms;       /* before one more shard is asked for */
    uint64_t orphan_age_ms;  /* before an unknown shard is collected */
    uint64_t repair_rate; /* bytes of shards a second that this server rebuilds
                             and moves; 0: unbounded */
    uint64_t repair_within_ms; /* rebuilding that lasts longer goes unbounded;
                                  0: never */
    uint64_t retry_ms; /* before what could not be rebuilt is tried again; twice
                          as long each time, up to a minute; 0: 1 s */
    /* Does anybody still want the run of these ids (the low 24 bits of @lo are
     * clear)? Asked when a chunk of it cannot be read: one that was deleted is
     * neither rebuilt nor lost. NULL: it is rebuilt if it can be, and is not
     * called lost. */
    bool (*is_wanted)(void *arg, uint64_t hi, uint64_t lo);
    void *arg;
    /* For object_verify: a drive that is not known here is another server's,
     * and is not looked at. */
    bool only_own;
};

/* Returns ERR_BAD_INPUT if there are no groups, or they break the rules above.
 */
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
    uint64_t shards_missed;  /* of chunks written with a quorum, not all */
    uint64_t reads_degraded; /* chunks that had to be decoded */
    uint64_t reads_hedged;
    uint64_t shards_repaired; /* written again after a bad read */
    uint64_t orphans_collected;
    uint64_t repairs_waiting; /* and the one that is worked on */
    uint64_t repairs_dropped; /* for want of room in the queue */
    uint64_t chunks_lost; /* that drives here miss a shard of, that cannot be
                             read, as too much is gone or silent, and that
                             somebody wants; at most LOST_MAX */
};

void object_store_stats(struct object_store *s, struct object_store_stats *out);

#endif
