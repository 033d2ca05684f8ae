/* object_handoff.h: where a shard goes when its own drive cannot take it.
 *
 * A write that would miss its quorum puts shards on other drives, which keep
 * them as strays: their servers hand them on when the drives are back
 * (object_move.h), and a read that finds too few shards looks for them there.
 *
 * Nothing records where those shards went. Instead, each run has an order of
 * all drives, which follows from its id. Of the drives that suit equally well,
 * a write takes the first in that order, so a deletion need only go to the
 * first few. A shard that it misses is an orphan (object_gc.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_OBJECT_OBJECT_HANDOFF_H
#define GODWIT_OBJECT_OBJECT_HANDOFF_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/spread.h"

struct chunk_ref;
struct object_store;
struct shard_key;

/* A deletion goes to this many possible substitutes. They are all drives of a
 * small store. In a large one, they nearly always include a drive of each
 * server that a write would prefer. */
#define SUBSTITUTES_MAX 32

/* Returns true if the drive may hold shards of @realm. That is so if one of the
 * realm's groups has a slot there. Realm 0 may also use a drive without any
 * slot, but not one that only other realms use: a class has reserved that. */
bool object_realm_has(const struct object_store *s, uint32_t realm,
                      uint16_t drive);

struct substitute_wish {
    const struct chunk_ref *chunk;
    const struct chunk_spread *held; /* the chunk's other copies */
    unsigned shards_max;             /* of the chunk, on the substitute */
    uint16_t avoided;                /* a drive, or PLACEMENT_NO_DRIVE */
    bool takes_retiring;             /* a drained or removed drive will do */
    bool background;                 /* the limit of object_space.h applies */
    /* Drives that have refused a shard of the chunk, or are late with one. */
    uint16_t failing[SPREAD_COPIES_MAX];
    unsigned failing_count;
};

/* Returns a drive for one more shard of a chunk, or PLACEMENT_NO_DRIVE. It is
 * up, and in the group's zones. Of those, it has the fewest of the chunk's
 * shards, and then its server has. */
uint16_t object_substitute(struct object_store *s,
                           const struct substitute_wish *wish);

/* Gives the drives that answer, and may have been substitutes for the run of
 * @chunk. Returns their number. */
size_t object_possible_substitutes(struct object_store *s,
                                   const struct chunk_ref *chunk,
                                   uint16_t out[SUBSTITUTES_MAX]);

/* The drive other than @own that has the shard; PLACEMENT_NO_DRIVE. Asks all
 * that are up, one after the other. */
uint16_t object_find_stray(struct object_store *s, const struct shard_key *key,
                           uint16_t own);

#endif
