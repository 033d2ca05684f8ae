/* map.h: placement maps, which say which drives hold each placement group.
 *
 * A map is a list of placement groups that use the same erasure code. Group i
 * has id i and n = k + m slots. A slot is the position of one shard in each
 * chunk, and is assigned to one drive. A map changes by moving one slot at a
 * time to another drive. The planner (map_plan.h) chooses the move. The mover
 * (cluster/mover.c) copies or rebuilds the slot's shards and then proposes the
 * move to the cluster, and map_apply records it. The group and the map each
 * have a change counter, called the epoch, which every move increments.
 *
 * A map is encoded in little-endian byte order. Version 2 is the basic format:
 *
 *     u8 version (2), u8 k, u8 m, u8 l, u32 epoch, u32 groups,
 *     then for each group, by id: u32 id, u32 epoch, n x u16 drive id
 *
 * Version 4 is for a map that is restricted to some zones. It inserts these
 * fields after "groups", where the realm is a hash that identifies the allowed
 * drives (see struct map_zones):
 *
 *     u32 realm, u16 count, count x u16 zone in ascending order
 *
 * Version 6 is for a map on labelled drives (map_label.h). It inserts these
 * fields after "groups":
 *
 *     u32 realm, u8 reserves (0 or 1), u8 length, the label
 *
 * Version 1 was written by single-server stores. Its drive ids are 0..drives-1.
 * It stores no epoch for the map, so the decoder uses the highest epoch of any
 * group:
 *
 *     u8 version (1), u8 k, u8 m, u16 drives, u32 groups,
 *     then for each group, by id: u32 id, u32 epoch, n x u16 drive id
 *
 * A map is valid if:
 * 1. k, m and l form a valid code (geometry.h), and there are 1 to
 *    PLACEMENT_GROUPS_MAX groups;
 * 2. the length is exactly right for that number of groups;
 * 3. group i has id i;
 * 4. no epoch is 0, and no group has a higher epoch than the map;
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

/* A drive's current state. Node ids are unique only within a zone, so a node is
 * identified by @zone and @node together. */
struct map_drive {
    uint16_t id; /* unique and never reused; not PLACEMENT_NO_DRIVE */
    uint16_t node;
    uint16_t zone;
    uint8_t state; /* enum map_drive_state */
    /* The drive's share of the data, in proportion to its capacity. A weight of
     * 0 moves all data off the drive. */
    uint32_t weight;
    /* If a storage class has reserved this drive (map_label.h), this is the
     * map_label_hash of the drive's label. Otherwise it is 0. */
    uint32_t reserved_for;
    /* The drive's free space. If it is 0, the drive keeps the slots that it
     * has, but the planner assigns it no new ones. */
    uint64_t free_bytes;
    uint64_t stored_bytes;
    /* Both numbers are known, and the drive could be written if it had space.
     * Otherwise @free_bytes says only whether it takes slots (map_space.h). */
    bool measured;
};

#define MAP_ZONES_MAX 16
#define MAP_LABEL_MAX 32 /* maximum length of a drive's label */

/* The set of drives that a placement map may use: either the drives in certain
 * zones, or the drives with a certain label. The field @realm is a hash that
 * identifies the set. For zones it is computed from the zone names, and for a
 * label from the label and the erasure code. So a caller can compute the realm
 * without having the map. A map without a label never uses drives that a
 * storage class has reserved. */
struct map_zones {
    uint32_t realm; /* 0: any zone */
    unsigned count;
    uint16_t ids[MAP_ZONES_MAX]; /* in ascending order */
    /* The label that the drives must have, or "" if they are selected by
     * zone. */
    char label[MAP_LABEL_MAX + 1];
    /* True if this map uses only the drives with the label @label, and keeps
     * maps without a label off those drives. If false, the label does not
     * restrict which drives the map may use. */
    bool reserves;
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
    /* The round of the plan in which this move is made (map_plan.h). */
    uint32_t wave;
};

/* The failures that a map survives without data loss. @zones is how many zones
 * can fail at once, whichever ones they are. @nodes and @drives are the same
 * for nodes and for drives. Each number is the minimum over all placement
 * groups. Shards on lost or unknown drives count as already lost. */
struct map_survival {
    unsigned zones, nodes, drives;
    /* The number of placement groups that have lost at least one slot but are
     * still readable. */
    uint32_t groups_degraded;
    uint32_t groups_lost; /* unreadable */
};

void map_free(struct placement_map *map); /* make it empty */
void map_copy(const struct placement_map *map, struct placement_map *out);
unsigned map_slots(const struct placement_map *map); /* n */

void map_encode(const struct placement_map *map, struct buf *out);
/* Decodes an encoded map of any known format version. Returns ERR_VERSION for
 * an unknown version, and ERR_CORRUPT for an invalid map. */
int map_decode(const void *p, size_t len, struct placement_map *out,
               struct err *err);

/* A label has 1 to MAP_LABEL_MAX lower-case letters, digits and hyphens, and
 * begins with a letter, so it cannot be mistaken for a drive's id. */
bool map_label_is_valid(const char *label);
uint32_t map_label_hash(const char *label); /* never 0 */
/* map_label_put writes a label as a u8 length followed by its bytes, and
 * map_label_get reads it back. map_label_get returns true only if the label is
 * valid or empty. */
void map_label_put(struct buf *out, const char *label);
bool map_label_get(struct wire_reader *r, char out[MAP_LABEL_MAX + 1]);

/* Returns how many of the @drives can be used by a map that is restricted to
 * @zones. Such a drive is up, has a nonzero weight, and is allowed by
 * @zones. */
size_t map_usable_drives(const struct map_zones *zones,
                         const struct map_drive *drives, size_t count);
/* Returns a copy of @drives for planning a map that is restricted to @zones. In
 * the copy, a working drive is marked MAP_DRIVE_DRAINING if @zones does not
 * allow it. The planner then moves the map's slots off that drive. The caller
 * frees the copy. */
struct map_drive *map_drives(const struct map_zones *zones,
                             const struct map_drive *drives, size_t count);

/* Records a completed move; @move->wave is ignored. Returns ERR_BAD_INPUT for
 * an invalid slot or drive, and ERR_PRECONDITION if the slot is not on
 * @move->from. */
int map_apply(struct placement_map *map, const struct map_move *move,
              struct err *err);

/* Computes how many failures of zones, nodes or drives @map survives in the
 * worst case. For each placement group, it assumes that the zones, nodes or
 * drives that hold the most slots fail first. For a code with local groups it
 * tries every combination of failures instead, because there it matters which
 * shards are lost. */
struct map_survival map_survives(const struct placement_map *map,
                                 const struct map_drive *drives, size_t count);

/* The size of the buffer that map_survives_text needs. */
#define MAP_SURVIVES_MAX 160
/* Describes @s in words, such as "survives the loss of any 2 drives, or any 1
 * node, or any 1 zone". If some placement groups are already lost, the text
 * says how many are lost instead. @out must have room for MAP_SURVIVES_MAX
 * bytes. */
char *map_survives_text(const struct map_survival *s, char *out);

#endif
