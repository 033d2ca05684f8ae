/* placement.h: which drives hold a placement group.
 *
 * A placement group is k+m slots, one for each shard of a chunk, on drives in
 * distinct failure domains. map.h keeps the groups of a cluster, and
 * map_plan.h chooses their drives.
 */
#ifndef GODWIT_ERASURE_PLACEMENT_H
#define GODWIT_ERASURE_PLACEMENT_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

#define PLACEMENT_NO_DRIVE 0xffffu
#define PLACEMENT_DRIVES_MAX 10000
#define PLACEMENT_GROUPS_MAX (1u << 20)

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

#endif
