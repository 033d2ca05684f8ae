/* object_explain.h: lists the shards of a run (the chunks of one upload) with
 * their drives, and checks whether enough shards remain to read the run.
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
    OBJECT_SHARD_LOST,   /* the drive answers, but has no good copy */
    OBJECT_SHARD_SILENT, /* the drive does not answer */
};

struct object_shard {
    uint32_t chunk; /* index within the run */
    uint32_t chunks;
    uint32_t chunk_bytes; /* size of the chunk as stored */
    uint32_t plain_bytes; /* uncompressed size; 0 if not compressed */
    /* If the object shares the chunk with other objects, these are the offset
     * and length of its part. Otherwise they are 0. */
    uint32_t slice_at, slice_bytes;
    uint32_t group;
    struct ec_policy policy;
    uint64_t id_hi, id_lo;
    uint8_t slot;
    bool parity;
    uint16_t drive; /* according to the layout */
    uint32_t bytes;
    enum object_shard_state state;
};

/* Calls @fn with the location and state of each shard in @manifest. It covers
 * up to @max chunks, starting with the chunk at index @first. Returns
 * ERR_CORRUPT for an invalid manifest. */
int object_explain(struct object_store *s, const void *manifest, size_t len,
                   uint32_t first, uint32_t max,
                   void (*fn)(void *arg, const struct object_shard *shard),
                   void *arg, struct err *err);

/* Checks the chunks in @manifest. With @reads, it reads each of them, and
 * checks its checksum. Otherwise it only asks the drives whether they have the
 * shards, and reads a chunk if they have too few, because the missing ones may
 * be on other drives.
 *
 * Returns ERR_UNAVAILABLE if a chunk is unreadable. In that case *@silent is
 * true if the missing shards may still exist, on a drive that is unreachable or
 * gives read errors. Returns ERR_CORRUPT for an invalid manifest. */
int object_check(struct object_store *s, const void *manifest, size_t len,
                 bool reads, bool *silent, struct err *err);

#endif
