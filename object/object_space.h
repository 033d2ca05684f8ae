/* object_space.h: the limit on space for writes that no client waits for.
 *
 * Background work that adds data stops short of the space that uploads need.
 * The limit is that of erasure/map_space.h. The planner applies it to rebuilds
 * and moves, and this module to puts that say they are background work
 * (object_put.h). Work that frees space, such as compaction and purges, is
 * exempt, and so is the catalogue's mirror.
 *
 * A drive whose space is unknown sets no limit, because it has failed or is
 * read-only.
 *
 * Threads: any.
 */
#ifndef GODWIT_OBJECT_OBJECT_SPACE_H
#define GODWIT_OBJECT_OBJECT_SPACE_H

#include <stdbool.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;
struct group_range;
struct map_drive;
struct object_store;
struct peers;

/* Sets the stored and the free bytes of @d from what its drive has reported.
 * It leaves @d as it is if the drive's space is unknown. */
void object_space_measure(struct peers *peers, struct map_drive *d);

/* Returns how many bytes of shards background work may still add to the drives
 * of @realm, or UINT64_MAX if the space of one of them is unknown. */
uint64_t object_space_left(struct object_store *s, uint32_t realm);

/* Returns true if a background put of @bytes would find a placement group. */
bool object_space_fits(struct object_store *s, struct ec_policy policy,
                       uint32_t realm, uint64_t bytes);

/* ---- for the files of object/ ---- */

/* What background puts have sent lately, which the drives' reports may lack.
 * The store's mutex guards it. */
struct space_claims {
    uint64_t began_ms; /* of the present period */
    uint64_t bytes, earlier_bytes;
};

/* Keeps *@group if its drives have room for a run of @bytes, and otherwise sets
 * it to another group of @range. Returns ERR_FULL if it finds none. */
int object_space_choose(struct object_store *s, const struct group_range *range,
                        uint64_t bytes, uint32_t *group, struct err *err);
/* Call this before each chunk of a background put. It returns ERR_FULL if a
 * shard of the chunk would take a drive of @group over the limit. Close to the
 * limit, it waits a few seconds for the drives' next reports. */
int object_space_claim(struct object_store *s, struct ec_policy policy,
                       uint32_t group, uint32_t chunk_bytes, struct err *err);
/* Returns true if a background put may add @bytes to @drive. */
bool object_space_takes(struct object_store *s, uint16_t drive, uint64_t bytes);

#endif
