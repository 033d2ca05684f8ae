/* map.h: the placement map of a cluster: which drive has which slot.
 *
 * A map is a list of placement groups with one erasure code. Group i has id i
 * and n = k + m slots, each on one drive. A map changes one slot at a time: the
 * planner (map_plan.h) produces a move, the mover copies or rebuilds the slot's
 * shards and proposes the move, and map_apply records it. Each change
 * increments the epochs of the group and the map.
 *
 * As bytes (little-endian), version 2:
 *
 *     u8 version (2), u8 k, u8 m, u8 l, u32 epoch, u32 groups,
 *     then for each group, by id: u32 id, u32 epoch, n x u16 drive id
 *
 * Version 4 is for a map that is restricted to some zones. After the field
 * groups it also has u32 realm, u16 count, and count x u16 zone in ascending
 * order.
 *
 * Version 6 is for a map on labelled drives (map_label.h). After the field
 * groups it also has u32 realm, u8 reserves (0 or 1), u8 length, and the label.
 *
 * Version 1 was written by stores of a single server. Its drives are
 * 0..drives-1 and its epoch is taken to be that of its newest group:
 *
 *     u8 version (1), u8 k, u8 m, u16 drives, u32 groups,
 *     then for each group, by id: u32 id, u32 epoch, n x u16 drive id
 *
 * A map is valid if:
 * 1. k, m and l are a policy (geometry.h) and groups is 1 to
 *    PLACEMENT_GROUPS_MAX;
 * 2. the length is exactly right for that number of groups;
 * 3. group i has id i;
 * 4. no epoch is 0, and no group is newer than the map;
 * 5. no slot is PLACEMENT_NO_DRIVE or, in version 1, >= drives;
 * 6. in version 4 the realm is not 0, and there are 1 to MAP_ZONES_MAX zones;
 * 7. in version 6 the realm is not 0, and the label is valid.
 *
 * Pure functions. Threads: any; a map belongs to its caller.
 */
#ifndef GODWIT_ERASURE_MAP_H
#define GODWIT_ERASURE_MAP_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"
#include "erasure/placement.h"

struct buf;
struct err;
struct wire_reader;

enum map_drive_state {
    MAP_DRIVE_UP,
    MAP_DRIVE_DRAINING, /* still readable, but must be emptied */
    MAP_DRIVE_GONE,     /* the drive's shards are lost */
};

/* A drive's current state. The pair of zone and node identifies a node. */
struct map_drive {
    uint16_t id; /* unique and never reused; not PLACEMENT_NO_DRIVE */
    uint16_t node;
    uint16_t zone;
    uint8_t state;   /* enum map_drive_state */
    uint32_t weight; /* proportional to capacity; 0 drains the drive */
    /* The map_label_hash of its label if a class reserves it; otherwise 0. */
    uint32_t reserved_for;
    /* A drive with no free bytes keeps its slots, but gets no new ones. */
    uint64_t free_bytes;
};

#define MAP_ZONES_MAX 16
#define MAP_LABEL_MAX 32 /* bytes of a drive's label */

/* The drives to which a map's slots are restricted: those in some zones, or
 * those with a label. The realm is a hash of the names, so a caller can refer
 * to the set without having a map. A map without a label uses no reserved
 * drive. */
struct map_zones {
    uint32_t realm; /* 0: any zone */
    unsigned count;
    uint16_t ids[MAP_ZONES_MAX];   /* in ascending order */
    char label[MAP_LABEL_MAX + 1]; /* "" if zones select the drives */
    bool reserves; /* false: the label is ignored, and any drive will do */
};

struct placement_map {
    uint32_t epoch;
    struct ec_policy policy;
    struct map_zones zones;
    uint32_t count;
    struct placement_group *groups;
};

/* A move of one slot from one drive to another. */
struct map_move {
    uint32_t group;
    uint8_t slot;
    uint16_t from, to;
    uint32_t wave; /* orders the moves of a plan (map_plan.h) */
};

/* How many arbitrary zones, nodes or drives may fail at once without data loss,
 * in the worst group. Slots on lost or unknown drives count as already lost. */
struct map_survival {
    unsigned zones, nodes, drives;
    uint32_t groups_degraded; /* readable, but missing a slot */
    uint32_t groups_lost;     /* unreadable */
};

void map_free(struct placement_map *map); /* make it empty */
void map_copy(const struct placement_map *map, struct placement_map *out);
unsigned map_slots(const struct placement_map *map); /* n */

void map_encode(const struct placement_map *map, struct buf *out);
/* Decodes any known version. Returns ERR_VERSION for an unknown one, and
 * ERR_CORRUPT for an invalid map. */
int map_decode(const void *p, size_t len, struct placement_map *out,
               struct err *err);

/* A label has 1 to MAP_LABEL_MAX lower-case letters, digits and hyphens, and
 * begins with a letter, so it cannot be mistaken for a drive's id. */
bool map_label_is_valid(const char *label);
uint32_t map_label_hash(const char *label); /* never 0 */
/* These write and read a label as u8 length and its bytes. Reading returns
 * false unless the label is valid or empty. */
void map_label_put(struct buf *out, const char *label);
bool map_label_get(struct wire_reader *r, char out[MAP_LABEL_MAX + 1]);

/* Returns how many of the @drives are up, and may hold a map for @zones. */
size_t map_usable_drives(const struct map_zones *zones,
                         const struct map_drive *drives, size_t count);
/* Returns a copy of @drives in which those outside @zones are to be drained.
 * The caller frees it. */
struct map_drive *map_drives(const struct map_zones *zones,
                             const struct map_drive *drives, size_t count);

/* Records a completed move; @move->wave is ignored. Returns ERR_BAD_INPUT for
 * an invalid slot or drive, and ERR_PRECONDITION if the slot is not on
 * @move->from. */
int map_apply(struct placement_map *map, const struct map_move *move,
              struct err *err);

/* Computes the exact worst case. In each group, the zones, nodes and drives
 * with most slots fail first. With local groups every combination is tried,
 * because it matters which shards are lost. */
struct map_survival map_survives(const struct placement_map *map,
                                 const struct map_drive *drives, size_t count);

/* Formats text such as "survives the loss of any 2 drives, or any 1 node, or
 * any 1 zone", or the number of lost groups. @out needs MAP_SURVIVES_MAX bytes.
 */
#define MAP_SURVIVES_MAX 160
char *map_survives_text(const struct map_survival *s, char *out);

/* Returns the load (slots per weight) of the fullest drive divided by the mean
 * load; 1.0 is perfect. Only drives that are up and have a weight count.
 * Returns 0 if there are none. */
double map_balance(const struct placement_map *map,
                   const struct map_drive *drives, size_t count);

#endif
