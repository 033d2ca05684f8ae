/* spread.h: judges how the shards of one chunk lie on drives.
 *
 * Each shard has a home, the drive of its slot. While that drive is away, a
 * write may store the shard on substitutes: on one to reach the write quorum,
 * or on several if the drives are too few for that. Three servers with one
 * drive each and the code 4+2 need the latter. Without the third server, whose
 * shards are E and F, the others get A B E F and C D E F, so each can give the
 * whole chunk.
 *
 * That needs no new format, because the copies are strays like any other.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_SPREAD_H
#define GODWIT_ERASURE_SPREAD_H

#include <stdbool.h>
#include <stdint.h>

#include "erasure/placement.h"

/* Each shard at its home, and as many again on substitutes. */
#define SPREAD_COPIES_MAX (2 * GEOMETRY_SLOTS_MAX)

struct spread_copy {
    uint16_t drive;
    uint8_t slot;
    bool at_home;
};

struct chunk_spread {
    struct chunk_shape shape;
    unsigned count;
    struct spread_copy copies[SPREAD_COPIES_MAX];
};

/* Returns true if the shards in the mask @slots yield the whole chunk. */
bool spread_decodes(const struct chunk_shape *shape, uint32_t slots);

/* These return masks of slots: those with a copy on a drive other than @without
 * (which may be PLACEMENT_NO_DRIVE), and those with a copy at home. */
uint32_t spread_slots(const struct chunk_spread *s, uint16_t without);
uint32_t spread_slots_at_home(const struct chunk_spread *s);

/* Returns how many shards a substitute may hold towards the write quorum. */
unsigned spread_substitute_max(const struct chunk_shape *shape);

/* Returns true if @s has the write quorum (geometry.h). Shards on substitutes
 * count only if the chunk then survives as many lost drives as the quorum
 * promises. */
bool spread_has_quorum(const struct chunk_spread *s);

/* Returns a drive without which the chunk cannot be read, or
 * PLACEMENT_NO_DRIVE. @s must have a copy. */
uint16_t spread_vital_drive(const struct chunk_spread *s);
/* Returns true if the chunk can be read after the loss of any one drive. */
bool spread_survives_a_drive(const struct chunk_spread *s);

#endif
