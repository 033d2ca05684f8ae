/* map_group.h: which failures one placement group survives.
 *
 * Pure function. Threads: any.
 */
#ifndef GODWIT_ERASURE_MAP_GROUP_H
#define GODWIT_ERASURE_MAP_GROUP_H

#include "erasure/map.h"

/* Does what map_survives does, for one @group. @by_id has an entry for every id
 * of a drive, which is NULL if that drive is unknown. */
struct map_survival map_group_survives(struct ec_policy policy,
                                       const struct placement_group *group,
                                       const struct map_drive *const *by_id);

#endif
