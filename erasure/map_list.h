/* map_list.h: the layout, which is the list of all placement maps (map.h).
 * There is a map for each erasure code in use, and a separate one for each set
 * of zones to which that code is restricted.
 *
 * The first map is for the code that the store was created with. A map is added
 * when a bucket gets another code, or when the cluster has grown so much that a
 * code needs more placement groups. Maps are never removed or extended, because
 * manifests refer to their groups by number. Within a map, groups are numbered
 * from 0. Everywhere else they are numbered consecutively across all maps, so
 * group i of a map has the number map_list_first() + i.
 *
 * Each map is balanced separately (map_plan.h), which also balances the total
 * load on the drives. Maps are not shared between codes. In principle, a code
 * with few shards could reuse the map of a wider code by taking the first few
 * drives of each group. But those drives are not always in different zones, and
 * the drives would fill unevenly.
 *
 * A list of one map is encoded as that map (map.h). A longer list has version
 * 3:
 *
 *     u8 version (3), u8 maps, u16 0,
 *     then for each map: u32 length, and the map in version 2 or 4
 *
 * Once any drive has been labelled (map_label.h), the list is encoded in
 * version 5, even if it has only one map. Its maps may then also have version
 * 6:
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

/* The label of a drive. When the label is removed, the entry stays and its name
 * becomes empty. That way the layout still lists the drive, even while no
 * placement map uses it. */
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
/* Calls @edit to modify the layout @l. If @edit succeeds and the layout has
 * changed, this function encodes the new layout into @out. The caller must pass
 * an empty @out, which stays empty if nothing has changed. */
int map_list_change(struct map_list *l, map_list_edit *edit, void *arg,
                    const struct map_drive *drives, size_t count,
                    struct buf *out, struct err *err);

void map_list_free(struct map_list *l); /* make it empty */

void map_list_encode(const struct map_list *l, struct buf *out);
/* Decodes an encoded list of any known format version. Returns ERR_VERSION for
 * an unknown version, and ERR_CORRUPT for an invalid list. */
int map_list_decode(const void *p, size_t len, struct map_list *out,
                    struct err *err);

/* Returns true if the encoded list has labels, without decoding it. */
bool map_list_has_labels(const void *p, size_t len);

/* Returns the index of the first map that has the erasure code @policy and the
 * realm @realm (map.h), or -1 if there is none. */
int map_list_find(const struct map_list *l, struct ec_policy policy,
                  uint32_t realm);
/* Reads the realm (map.h) of a placement group from the encoded layout @p,
 * without decoding more than the headers of its maps. @group is the group's
 * number across all maps. Returns false if there is no such group. */
bool map_list_realm(const void *p, size_t len, uint32_t group, uint32_t *realm);
uint32_t map_list_groups(const struct map_list *l); /* total over all maps */
/* Returns the number of the first placement group of map @i, when groups are
 * numbered consecutively across all maps. */
uint32_t map_list_first(const struct map_list *l, unsigned i);
/* Returns the placement groups of all maps as one array, numbered consecutively
 * across the maps. The caller frees it. */
struct placement_group *map_list_flat(const struct map_list *l);

/* Adds a placement map for the erasure code @policy on the drives that @zones
 * allows. The new map has as many groups as the first map. Returns:
 * - ERR_EXISTS if such a map already exists;
 * - ERR_LIMIT if the list would have too many maps or groups;
 * - ERR_PRECONDITION if a different set of zones has the same hash (realm);
 * - ERR_PRECONDITION if, on these drives, the map would survive fewer losses
 *   than the code promises (the message says how many);
 * - any error of map_make. */
int map_list_add(struct map_list *l, struct ec_policy policy,
                 const struct map_zones *zones, const struct map_drive *drives,
                 size_t count, struct err *err);

/* Returns how many placement groups a cluster of @drives drives should have, if
 * each group has @slots slots. If the current number, @have, is enough, it
 * returns @have. Too few groups would load the drives unevenly, and would let
 * only a few drives take part in a rebuild. */
uint32_t map_groups_wanted(uint32_t have, unsigned slots, size_t drives);

/* If an erasure code has too few placement groups for the current number of
 * drives, this function adds a placement map for that code. Returns false if
 * every code has enough groups, or if the list is full. */
bool map_list_grow(struct map_list *l, const struct map_drive *drives,
                   size_t count);

/* Simulates a rebalancing: it plans the moves for @drives and applies them to
 * @l, without copying any shards. Returns the number of slots that must move
 * but have no drive to move to. */
size_t map_list_play(struct map_list *l, const struct map_drive *drives,
                     size_t count);

/* Like map_survives, but for all maps of @l. It returns the fewest failures
 * that any map survives, and the total numbers of degraded and lost groups. */
struct map_survival map_list_survives(const struct map_list *l,
                                      const struct map_drive *drives,
                                      size_t count);

/* Counts the slots of @drive, which reads all maps. */
uint32_t map_list_slots_on(const struct map_list *maps, uint16_t drive);

#endif
