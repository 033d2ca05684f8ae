/* map_space.h: plans only the moves that fit, and says what space is lacking.
 *
 * Moves fill a drive to at most MAP_FILL_PERCENT of what it can hold, so that
 * clients can still write. The size of a slot is estimated from what the drives
 * of its map store.
 *
 * A slot that is copied moves if it fits. A lost slot is different, because its
 * shards arrive long after the move. In between, the drives would make slots
 * look smaller than they are, and one partial rebuild would follow another
 * until all was full. So a drive takes all of its part of a rebuild, or leaves
 * it to the others. Only a drive without slots, on which no write depends,
 * takes as much as fits.
 *
 * Copies that go up to the limit would overshoot it by the error of the
 * estimate. So half of them are deferred, until the drives have been measured
 * again.
 *
 * The slots of a drive that is gone stay on it if the other drives are so few
 * that the map would survive no further loss. Leave the drive out of the list
 * to have them rebuilt all the same.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_MAP_SPACE_H
#define GODWIT_ERASURE_MAP_SPACE_H

#include "erasure/map_list.h"
#include "erasure/map_plan.h"

#define MAP_FILL_PERCENT 95
/* Each trial takes a plan, so only the servers with the most data are tried. */
#define MAP_LOSSES_TRIED_MAX 8

/* Returns how many bytes background work may add to @d before it is at that
 * limit, or UINT64_MAX if the drive is not measured. */
uint64_t map_space_room(const struct map_drive *d);

/* Like map_plan for map @index of @maps, but within the drives' free space. */
int map_space_plan(const struct map_list *maps, unsigned index,
                   const struct map_drive *drives, size_t count,
                   struct map_plan *out, struct err *err);

struct map_space {
    /* The bytes to add, so that every slot that must move has a place. Moves
     * that would only even out the load do not count. */
    uint64_t lacking_bytes;
    /* The server (@node of its drives) after whose loss the most bytes would be
     * lacking, and those bytes. Both are 0 if there is none, or if bytes are
     * lacking already. A loss that leaves data unreadable does not count. */
    uint32_t unabsorbed_server;
    uint64_t unabsorbed_bytes;
};

struct map_space map_space_judge(const struct map_list *maps,
                                 const struct map_drive *drives, size_t count);

#endif
