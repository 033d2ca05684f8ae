/* map_list.h: the layout, which has a placement map for each combination of
 * erasure code and allowed zones that is in use.
 *
 * The first map is for the code that the store was created with. A map is added
 * when a bucket gets another code, or when the cluster outgrows a code's
 * groups. Maps are never removed or extended, because manifests refer to their
 * groups. Within a map, groups count from 0; everywhere else they are numbered
 * through the whole list, so group i of a map is map_list_first() + i. Each map
 * is balanced separately (map_plan.h), which also balances their sum. A code
 * with few shards gets its own map, and does not borrow the first slots of
 * larger groups, because those slots need not be in different zones, and drives
 * would fill unevenly.
 *
 * A list of one map is encoded as that map (map.h). A longer list has version
 * 3:
 *
 *     u8 version (3), u8 maps, u16 0,
 *     then for each map: u32 length, and the map in version 2 or 4
 *
 * Once a drive was labelled (map_label.h), the list has version 5. It may then
 * have a single map, and maps of version 6:
 *
 *     u8 version (5), u8 maps, u16 labels (not 0), the maps as above,
 *     then for each label, by ascending drive: u16 drive, u8 length, the label
 *
 * A list is valid if it has at most MAP_LIST_MAX valid maps, with at most
 * PLACEMENT_GROUPS_MAX groups in total, and no bytes follow its last field.
 *
 * Pure functions. Threads: any; a list belongs to its caller.
 */
#ifndef GODWIT_ERASURE_MAP_LIST_H
#define GODWIT_ERASURE_MAP_LIST_H

#include "erasure/map.h"

#define MAP_LIST_MAX 32
#define MAP_GROUPS_FOUNDED 256 /* placement groups in a new cluster */

/* The label of a drive. Removing the label leaves the entry with an empty name,
 * so that the layout still lists the drive while no map uses it. */
struct map_label {
    uint16_t drive;
    char name[MAP_LABEL_MAX + 1];
};

struct map_list {
    unsigned count; /* 0: empty */
    struct placement_map maps[MAP_LIST_MAX];
    struct map_label *labels; /* by ascending drive */
    size_t label_count;
};

/* A function that changes the layout @l, given the current @drives. If it
 * returns an error, the change is abandoned. */
typedef int map_list_edit(void *arg, struct map_list *l,
                          const struct map_drive *drives, size_t count,
                          struct err *err);
/* Calls @edit. If that succeeds and has changed @l, encodes the new list into
 * the empty @out. */
int map_list_change(struct map_list *l, map_list_edit *edit, void *arg,
                    const struct map_drive *drives, size_t count,
                    struct buf *out, struct err *err);

void map_list_free(struct map_list *l); /* make it empty */

void map_list_encode(const struct map_list *l, struct buf *out);
/* Decodes any known version, with the errors of map_decode. */
int map_list_decode(const void *p, size_t len, struct map_list *out,
                    struct err *err);

/* Returns true if the encoded list has labels, without decoding it. */
bool map_list_has_labels(const void *p, size_t len);

/* Returns the index of the first map for @policy and @realm, or -1. */
int map_list_find(const struct map_list *l, struct ec_policy policy,
                  uint32_t realm);
/* Finds the realm of a group, given by its list-wide number, by reading only
 * the headers of an encoded list. Returns false if there is no such group. */
bool map_list_realm(const void *p, size_t len, uint32_t group, uint32_t *realm);
uint32_t map_list_groups(const struct map_list *l); /* total over all maps */
/* Returns the list-wide number of the first group of map @i. */
uint32_t map_list_first(const struct map_list *l, unsigned i);
/* Returns an array of all groups with their list-wide numbers. The caller frees
 * it. */
struct placement_group *map_list_flat(const struct map_list *l);

/* Adds a map for @policy within @zones, with as many groups as the first map.
 * Returns ERR_EXISTS if such a map exists, ERR_LIMIT if the list would have too
 * many maps or groups, or an error of map_make. Returns ERR_PRECONDITION if
 * other zones have the same realm, or if on these drives the map would survive
 * fewer losses than the code promises; the message says how many. */
int map_list_add(struct map_list *l, struct ec_policy policy,
                 const struct map_zones *zones, const struct map_drive *drives,
                 size_t count, struct err *err);

/* Returns how many groups of @slots slots are needed for @drives drives, or
 * @have if that is enough. With too few slots per drive, load is uneven and few
 * drives take part in a rebuild. */
uint32_t map_groups_wanted(uint32_t have, unsigned slots, size_t drives);

/* Adds a map for a code that has too few groups for the current drives. Returns
 * false if no code needs one or the list is full. */
bool map_list_grow(struct map_list *l, const struct map_drive *drives,
                   size_t count);

/* Applies the moves that the planner wants for @drives, as if their shards had
 * been copied. Returns the number of slots that have no drive to move to. */
size_t map_list_play(struct map_list *l, const struct map_drive *drives,
                     size_t count);

/* Returns the worst case over all maps, with the group counts summed. */
struct map_survival map_list_survives(const struct map_list *l,
                                      const struct map_drive *drives,
                                      size_t count);

#endif
