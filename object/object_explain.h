/* object_explain.h: where the shards of a run are, and whether they suffice.
 *
 * Threads: any; calls block, with deadlines.
 */
#ifndef GODWIT_OBJECT_OBJECT_EXPLAIN_H
#define GODWIT_OBJECT_OBJECT_EXPLAIN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;
struct object_store;

enum object_shard_state {
    OBJECT_SHARD_HERE,
    OBJECT_SHARD_LOST,   /* the drive answers but lacks the shard */
    OBJECT_SHARD_SILENT, /* the drive does not answer */
};

struct object_shard {
    uint32_t chunk; /* index within the run */
    uint32_t chunks;
    uint32_t chunk_bytes; /* size of the chunk as stored */
    uint32_t plain_bytes; /* uncompressed size; 0 if not compressed */
    uint32_t slice_at,
        slice_bytes; /* the object's part of a shared chunk, or 0 */
    uint32_t group;
    struct ec_policy policy;
    uint64_t id_hi, id_lo;
    uint8_t slot;
    bool parity;
    uint16_t drive; /* according to the layout */
    uint32_t bytes;
    enum object_shard_state state;
};

/* Calls @fn for each shard of up to @max chunks, starting at @first. Returns
 * ERR_CORRUPT for an invalid manifest. */
int object_explain(struct object_store *s, const void *manifest, size_t len,
                   uint32_t first, uint32_t max,
                   void (*fn)(void *arg, const struct object_shard *shard),
                   void *arg, struct err *err);

/* Checks that a run is readable. Returns ERR_UNAVAILABLE if a chunk is
 * unreadable; *@silent then tells whether an unreachable drive may have the
 * missing shards. The check makes one request per shard. If too many shards of
 * a chunk are missing from their assigned drives, it tries to read the chunk,
 * because they may be on other drives. Returns ERR_CORRUPT for an invalid
 * manifest. */
int object_check(struct object_store *s, const void *manifest, size_t len,
                 bool *silent, struct err *err);

#endif
