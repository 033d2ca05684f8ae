/* map_plan.h: creates a first map, and plans the moves to a better one.
 *
 * A plan leads to a map in which
 * 1. no slot is on a drive that is draining, gone or unknown;
 * 2. every group keeps to the caps of map_shares.h, so its failure domains are
 *    as distinct as they can be;
 * 3. the load of each drive is near its share: within MAP_SLACK_PERCENT of it,
 *    at least one slot, after rounding.
 *
 * It moves only what is necessary. The caps of zones, nodes and drives are
 * nested, so they form a laminar matroid: all maximal sets of a group's slots
 * that obey the caps have the same size, and can be completed. That gives the
 * fewest moves for 1 and 2. For 3, a slot moves directly from a drive above its
 * share to one below it, or through a third drive if the caps forbid that.
 *
 * A plan is divided into numbered rounds, called waves. Each group makes at
 * most one move per wave, and the mover must finish a group's moves in wave
 * order. Then at most one slot of a group is in transit. Slots on lost drives
 * move first, then those on draining drives, then the rest.
 *
 * The same map and drives, in any order, give the same plan.
 *
 * Source of the matroid's properties: J. Oxley, Matroid Theory, 1.1-1.2.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_MAP_PLAN_H
#define GODWIT_ERASURE_MAP_PLAN_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/map.h"

struct err;

#define MAP_SLACK_PERCENT 2

struct map_plan {
    struct map_move *moves; /* sorted by wave, urgency, group and slot */
    size_t count;
    uint32_t waves;
    size_t evacuated; /* moves off draining, lost or unknown drives */
    /* @homeless counts slots that must move but cannot, because all other
     * drives are full. @uneven counts the slots that drives still have above or
     * below their share, beyond the tolerance of MAP_SLACK_PERCENT. */
    size_t homeless, uneven;
};

/* Creates a map of @groups groups (1..PLACEMENT_GROUPS_MAX), at epoch 1, on the
 * drives that are up. Returns ERR_UNAVAILABLE if no drive is up, or an error of
 * map_shares_new. */
int map_make(struct ec_policy policy, uint32_t groups,
             const struct map_drive *drives, size_t count,
             struct placement_map *out, struct err *err);

/* Plans the moves that adapt @map to @drives. Returns the errors of
 * map_shares_new. */
int map_plan(const struct placement_map *map, const struct map_drive *drives,
             size_t count, struct map_plan *out, struct err *err);
void map_plan_free(struct map_plan *plan);

#endif
