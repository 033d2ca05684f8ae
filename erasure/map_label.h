/* map_label.h: drive labels, and the drives that storage classes reserve.
 *
 * An operator gives drives a label such as "hdd". By itself a label changes
 * nothing. A storage class that names the label gets a placement map of its own
 * on these drives, and *reserves* them: all maps without a label leave them.
 * When the class is removed, its map is released. It cannot be deleted
 * (map_list.h), so from then on it may use any drive and restricts nothing.
 *
 * Labels and reservations are part of the layout, so they change atomically
 * with it. These functions move no slot; the planner (map_plan.h) does that
 * afterwards. After an error the caller must discard the list.
 *
 * Pure functions. Threads: any; a list belongs to its caller.
 */
#ifndef GODWIT_ERASURE_MAP_LABEL_H
#define GODWIT_ERASURE_MAP_LABEL_H

#include "erasure/map_list.h"

/* A storage class on labelled drives. */
struct map_class {
    const char *label;
    struct ec_policy policy;
};

/* Returns the realm of the map of @c. */
uint32_t map_class_realm(const struct map_class *c);

/* Returns the label of @drive, or "". */
const char *map_label_of(const struct map_list *l, uint16_t drive);
/* Returns true if a class has reserved the drives with @label. */
bool map_label_is_reserved(const struct map_list *l, const char *label);
/* Returns true if a class has ever reserved drives. */
bool map_label_was_reserved(const struct map_list *l);
/* Sets the field reserved_for of each of the @drives. */
void map_label_mark(const struct map_list *l, struct map_drive *drives,
                    size_t count);

/* Gives @label to the @id_count drives @ids; "" removes their label. Returns
 * ERR_BAD_INPUT for an invalid label, and ERR_NOT_FOUND if an id is not among
 * the @drives. Returns ERR_PRECONDITION if a map would lose drives and be left
 * with fewer than its code has shards. */
int map_label_set(struct map_list *l, const uint16_t *ids, size_t id_count,
                  const char *label, const struct map_drive *drives,
                  size_t count, struct err *err);

/* Reserves drives for exactly the @class_count @classes: adds their missing
 * maps, and releases the maps of other classes. Returns ERR_PRECONDITION like
 * map_label_set, also if a new class has too few drives, or an error of
 * map_list_add. */
int map_label_reserve(struct map_list *l, const struct map_class *classes,
                      size_t class_count, const struct map_drive *drives,
                      size_t count, struct err *err);

/* Returns what the data will survive once all slots have moved to the drives
 * that the labels of @l ask for. */
struct map_survival map_label_forecast(const struct map_list *l,
                                       const struct map_drive *drives,
                                       size_t count);

#endif
