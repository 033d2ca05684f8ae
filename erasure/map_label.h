/* map_label.h: drive labels, and the drives that storage classes reserve.
 *
 * An operator gives drives a label such as "hdd". By itself a label changes
 * nothing. A storage class that names the label gets its own placement map on
 * these drives. It also reserves the drives, which means that all maps without
 * a label move their data to other drives. When the class is removed, the
 * reservation ends. The class's map remains, because maps cannot be deleted
 * (map_list.h), but it is no longer restricted to the labelled drives and no
 * longer keeps other maps off them.
 *
 * Labels and reservations are stored in the layout (struct map_list), so they
 * change atomically with it. These functions do not move any data; the planner
 * (map_plan.h) plans the moves afterwards. After an error the layout may be
 * partly changed, so the caller must discard it.
 *
 * Pure functions. Threads: any; a list belongs to its caller.
 */
#ifndef GODWIT_ERASURE_MAP_LABEL_H
#define GODWIT_ERASURE_MAP_LABEL_H

#include "erasure/map_list.h"

/* A storage class that keeps its data on the drives with the label @label,
 * using the erasure code @policy. */
struct map_class {
    const char *label;
    struct ec_policy policy;
};

/* Returns the realm (map.h) that identifies the placement map of storage class
 * @c. It is a hash of the class's label and erasure code. */
uint32_t map_class_realm(const struct map_class *c);

/* Returns the label of @drive, or "". */
const char *map_label_of(const struct map_list *l, uint16_t drive);
/* Returns true if a class has reserved the drives with @label. */
bool map_label_is_reserved(const struct map_list *l, const char *label);
/* Returns true if any storage class has ever reserved drives in the layout @l,
 * even if that reservation has since ended. */
bool map_label_was_reserved(const struct map_list *l);
/* Sets the field reserved_for in each of the @drives, according to the labels
 * and reservations in the layout @l. */
void map_label_mark(const struct map_list *l, struct map_drive *drives,
                    size_t count);

/* Gives @label to the @id_count drives listed in @ids. An empty @label removes
 * their label. Returns ERR_BAD_INPUT for an invalid label, and ERR_NOT_FOUND if
 * an id is not among the @drives. Returns ERR_PRECONDITION if the change would
 * take drives away from a placement map and leave it fewer than the k + m
 * drives that its erasure code needs. */
int map_label_set(struct map_list *l, const uint16_t *ids, size_t id_count,
                  const char *label, const struct map_drive *drives,
                  size_t count, struct err *err);

/* Updates the reservations in the layout @l to match @classes, the complete
 * list of storage classes that use labels. It adds a placement map for each
 * class that has none, and ends the reservations of classes that are not
 * listed. Returns ERR_PRECONDITION if a new class, or an existing map that
 * loses drives, would have fewer than the k + m drives that its erasure code
 * needs. It may also return an error of map_list_add. */
int map_label_reserve(struct map_list *l, const struct map_class *classes,
                      size_t class_count, const struct map_drive *drives,
                      size_t count, struct err *err);

/* Predicts how many failures the data will survive after all shards have moved
 * to the drives that the labels and reservations in @l require. */
struct map_survival map_label_forecast(const struct map_list *l,
                                       const struct map_drive *drives,
                                       size_t count);

#endif
