/* object_handoff.h: where a shard goes when its own drive cannot take it.
 *
 * A write that would miss its quorum puts shards on other drives, which keep
 * them as strays: their servers hand them on when the drives are back
 * (object_move.h), and a read that finds too few shards looks for them there.
 *
 * Threads: any.
 */
#ifndef GODWIT_OBJECT_OBJECT_HANDOFF_H
#define GODWIT_OBJECT_OBJECT_HANDOFF_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/spread.h"

struct object_store;
struct shard_key;

struct substitute_wish {
    uint32_t group;
    const struct chunk_spread *held; /* the chunk's other copies */
    unsigned shards_max;             /* of the chunk, on the substitute */
    uint16_t avoided;                /* a drive, or PLACEMENT_NO_DRIVE */
    /* Drives that have refused a shard of the chunk, or are late with one. */
    uint16_t failing[SPREAD_COPIES_MAX];
    unsigned failing_count;
};

/* Returns a drive for one more shard of a chunk, or PLACEMENT_NO_DRIVE. It is
 * up, and in the group's zones. Of those, it has the fewest of the chunk's
 * shards, and then its server has. */
uint16_t object_substitute(struct object_store *s,
                           const struct substitute_wish *wish);

/* The drive other than @own that has the shard; PLACEMENT_NO_DRIVE. Asks all
 * that are up, one after the other. */
uint16_t object_find_stray(struct object_store *s, const struct shard_key *key,
                           uint16_t own);

#endif
