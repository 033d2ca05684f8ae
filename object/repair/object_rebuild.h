/* object_rebuild.h: rebuilds shards of one chunk, without waiting for drives.
 *
 * A rebuild asks the drives whether they have the shards that are in doubt.
 * Then it reads as few other shards as the codec needs, computes the missing
 * ones, and writes them. All its requests are background work
 * (node/shard_store.h). One thread can drive hundreds of rebuilds, so that the
 * drives can order their reads and share their syncs.
 *
 * Nothing is written until the data shards match the chunk's checksum, and the
 * new shards agree with them (erasure/summary.h). A rebuild from a local group
 * reads only that group. For the other data shards it asks their drives for the
 * CRC64NVME, or reads them too if a drive cannot tell it. After a mismatch, the
 * rebuild compares all shards (object_compare.h), and also replaces the wrong
 * ones.
 *
 * Each answer of a drive increments s->answers and wakes s->cond. Call
 * rebuild_step after that, and at least every REBUILD_LOOK_MS.
 *
 * Threads: a rebuild belongs to one thread, which must not hold s->mutex.
 */
#ifndef GODWIT_OBJECT_REPAIR_OBJECT_REBUILD_H
#define GODWIT_OBJECT_REPAIR_OBJECT_REBUILD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/err.h"

struct chunk_ref;
struct object_store;
struct rebuild;

#define REBUILD_LOOK_MS 100

/* Masks are of slots. */
struct rebuild_result {
    uint32_t good; /* were in doubt, and are on their drives */
    uint32_t written;
    uint32_t wrong; /* as a comparison has found; they may be written by now */
    /* The shards disagree, and it is not known which of them are wrong. */
    bool is_undecided;
    /* Why a missing shard was not written; 0 if all were. ERR_UNAVAILABLE and
     * ERR_CORRUPT mean that the chunk cannot be read. */
    int status;
    struct err err;
};

/* The memory of rebuilds, in bytes. */
struct rebuild_load {
    size_t bytes;
    size_t write_bytes; /* of them: shards that drives have to write */
    unsigned count;
};

/* Begins to rebuild the slots in @missing, and those in @doubted whose shards
 * turn out to be missing or damaged. If the chunk @is_disputed, all its shards
 * are compared in any case. */
struct rebuild *rebuild_start(struct object_store *s,
                              const struct chunk_ref *chunk, uint32_t missing,
                              uint32_t doubted, bool is_disputed);

/* Does what the answers so far allow, and returns true once the rebuild has
 * ended. Unless it is still @wanted, it only waits for the writes that it has
 * begun. Other shards that it finds missing are queued for repair. The call
 * blocks only if the chunk's own drives have too few shards, so that it looks
 * for strays, or if it compares the shards. */
bool rebuild_step(struct rebuild *b, bool wanted);

/* Adds @b to @load, unless it only waits for drives that hang. Those get no
 * further requests, and must not keep the others from being repaired. */
void rebuild_add_load(const struct rebuild *b, struct rebuild_load *load);

/* Frees a rebuild that has ended. */
void rebuild_end(struct rebuild *b, struct rebuild_result *out);

#endif
