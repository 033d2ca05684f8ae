/* map_hold.h: keeps rebalancing from spreading bytes that are leaving for some
 * zones.
 *
 * A slot moves with all its shards, whichever bucket they belong to. So while a
 * bucket with a residency rule has bytes in other maps, a plan that would take
 * slots to a drive outside its zones keeps only the moves that empty a drive.
 * The other moves wait together, because some only make up for each other.
 *
 * No move waits while a drive is short of space, since the bucket's own move
 * may need that space.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_MAP_HOLD_H
#define GODWIT_ERASURE_MAP_HOLD_H

#include "erasure/map_list.h"
#include "erasure/map_plan.h"

/* Drops the moves of @plan that must wait, and returns their number. Bit i of
 * @pending says that bytes are leaving for the zones of map i of @maps. */
size_t map_hold(const struct map_list *maps, uint32_t pending,
                const struct map_drive *drives, size_t count,
                struct map_plan *plan);

#endif
