/* map_plan.h: creates placement maps, and plans the moves that rebalance them.
 *
 * A plan is a list of moves, each of which takes one slot of a placement group
 * to another drive. Applying the moves gives a map that meets three goals:
 * 1. No slot is on a drive that is draining, gone or unknown.
 * 2. Each placement group spans as many failure domains as possible. To ensure
 *    this, there is a cap on how many of a group's slots one zone, node or
 *    drive may hold (map_shares.h).
 * 3. Each drive holds about its fair share of all slots. It may differ from the
 *    rounded share by MAP_SLACK_PERCENT percent or by one slot, whichever is
 *    more.
 *
 * A plan moves only the slots that have to move. For goals 1 and 2, it greedily
 * keeps as many slots in place as the caps allow. This greedy choice gives the
 * fewest moves. The reason is that zones, nodes and drives are nested, so their
 * caps form a laminar matroid. In such a matroid, all maximal sets of a group's
 * slots that obey the caps have the same size, and each can be extended to a
 * full group. For goal 3, a slot moves directly from a drive that has too many
 * slots to one that has too few. If the caps forbid that, the load is shifted
 * through a third drive.
 *
 * A plan is divided into numbered rounds, called waves. Slots on lost drives
 * move first, all in the first wave. Slots on draining drives follow, and then
 * the rest. Apart from the slots on lost drives, each group moves at most one
 * slot per wave. The mover (cluster/mover.c) must finish a group's moves in
 * wave order, so that at most one readable slot of the group is in transit.
 * Each slot gets that one of its group's new drives with which the group
 * survives most, so that no zone or node is crowded between the waves.
 *
 * With local groups, it also matters which slots share a zone or a node
 * (map_state.h). A plan may then leave a few moves to the next one. These rules
 * apply only once every server knows them. Each server reports the moves of its
 * own plan, and would wait for ever for those that the leader does not plan.
 *
 * The same map and the same drives always give the same plan, whatever the
 * order in which the drives are listed.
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
    /* The moves, sorted by wave (the round of the plan in which they are made).
     * Within a wave, moves off lost drives come first, then moves off draining
     * drives, then the rest. Ties are sorted by group and slot. */
    struct map_move *moves;
    size_t count;
    uint32_t waves;
    /* These two fields measure the problems that the plan could not fix.
     * @homeless is the number of slots that must move but cannot, because no
     * other drive can take them. @uneven measures the remaining imbalance. It
     * is the total number of slots by which drives are above or below their
     * fair share. Drives that are within the tolerance (MAP_SLACK_PERCENT) do
     * not count towards @uneven. */
    size_t homeless, uneven;
    bool awaits_space; /* map_space_plan has left moves out */
    /* So many moves at the end are left to a later plan (map_space.h). */
    size_t deferred;
};

/* Creates a placement map that uses the drives that are up. @groups is its
 * number of placement groups (1..PLACEMENT_GROUPS_MAX), and its epoch is 1.
 * Returns ERR_UNAVAILABLE if no drive is up. Any other error comes from
 * map_shares_new. */
int map_make(struct ec_policy policy, uint32_t groups,
             const struct map_drive *drives, size_t count,
             struct placement_map *out, struct err *err);

/* Plans the slot moves that are needed to rebalance @map over the current
 * @drives. Returns ERR_BAD_INPUT if a drive id is invalid or appears twice, and
 * ERR_LIMIT for too many drives.
 *
 * If no drive is usable, the function normally returns ERR_UNAVAILABLE. But if
 * the map has a realm (struct map_zones) or any drive is reserved, the function
 * succeeds with a plan that has no moves and counts all slots as @homeless. */
int map_plan(const struct placement_map *map, const struct map_drive *drives,
             size_t count, struct map_plan *out, struct err *err);
void map_plan_free(struct map_plan *plan);

#endif
