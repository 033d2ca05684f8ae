/* placement.h: which drives hold a placement group.
 *
 * A placement group is k+m slots, one for each shard of a chunk, on drives in
 * distinct failure domains. The drives are chosen by rendezvous hashing. For a
 * given group, each drive gets a score, which is computed from the drive's
 * weight and a 64-bit hash of the group and the drive. The drives with the
 * highest scores are chosen, preferring distinct zones, then distinct nodes,
 * then distinct drives. So adding a drive moves only the slots that the new
 * drive wins, and removing a drive moves only the slots that it held. The
 * chosen drives fill a group's slots in the order of their scores. That order
 * differs from group to group, so every drive holds both data and parity.
 *
 * Source: D. Thaler, C. Ravishankar, "Using Name-Based Mappings to Increase
 * Hit Rates", IEEE/ACM ToN 6(1), 1998; weights: score = -w / ln(u).
 * Pure function. Threads: any.
 */
#ifndef GODWIT_ERASURE_PLACEMENT_H
#define GODWIT_ERASURE_PLACEMENT_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;

#define PLACEMENT_NO_DRIVE 0xffffu
#define PLACEMENT_DRIVES_MAX 10000
#define PLACEMENT_GROUPS_MAX (1u << 20)

struct placement_drive {
    uint16_t drive; /* id, unique in the cluster and never reused */
    uint16_t node;
    uint16_t zone;
    uint32_t weight; /* > 0, in proportion to capacity */
};

struct placement_group {
    uint32_t id;
    uint32_t epoch; /* raised at each change */
    struct ec_policy policy;
    /* A hash that identifies the zones or labelled drives to which the group is
     * restricted (struct map_zones in map.h), or 0 for no restriction. */
    uint32_t realm;
    /* The id of the drive that holds each of the group's k + m slots. */
    uint16_t slots[GEOMETRY_SLOTS_MAX];
};

/* Chooses the drives of a placement group, based on @group->id and
 * @group->policy, and stores them in @group->slots. If there are fewer than k+m
 * drives, some drives get several slots, spread as evenly as possible.
 * *@distinct is set to the number of different drives used. Returns
 * ERR_UNAVAILABLE if there is no drive. */
int placement_choose(const struct placement_drive *drives, size_t count,
                     struct placement_group *group, unsigned *distinct,
                     struct err *err);

#endif
