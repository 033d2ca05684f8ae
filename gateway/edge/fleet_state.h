/* fleet_state.h: what the reports of devices say, for one and for groups.
 *
 * Threads: workers.
 */
#ifndef GODWIT_GATEWAY_FLEET_STATE_H
#define GODWIT_GATEWAY_FLEET_STATE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct meta_device;
struct store;

/* Returns the silence after which @d is overdue (fleet/habit.h). */
uint64_t fleet_overdue_after_ms(const struct meta_device *d);
/* Returns true if @d is enrolled and has been silent for longer than that. */
bool fleet_is_overdue(const struct meta_device *d, uint64_t now_ms);

/* X(name in JSON and metrics, field of the report, help) */
#define FLEET_FIGURES(X)                                                \
    X(backlog_objects, "backlog_objects", "Objects not delivered yet.") \
    X(backlog_bytes, "backlog_bytes", "Bytes not delivered yet.")       \
    X(delivered_objects, "delivered", "Objects delivered.")             \
    X(shed_objects, "shed", "Objects dropped before their delivery.")   \
    X(rejected_objects, "rejected", "Objects that were not accepted.")  \
    X(damaged_objects, "damaged", "Objects lost to a damaged disk.")    \
    X(data_month_bytes, "data_month", "Estimated traffic in this month.")

enum fleet_figure {
    FLEET_DEVICES,
    FLEET_OVERDUE,
    FLEET_SOURCE_DOWN,
    FLEET_UPDATING,
    FLEET_UPDATE_FAILED,
    FLEET_CHANGING_HANDS,
#define X(name, field, help) FLEET_##name,
    FLEET_FIGURES(X)
#undef X
        FLEET_FIGURE_COUNT
};

/* Returns the name of a figure in JSON and metrics. */
const char *fleet_figure_name(enum fleet_figure f);

/* The sums over the devices of a group, in any state. */
struct fleet_group {
    char *name;
    uint64_t figures[FLEET_FIGURE_COUNT];
};

/* Sums up each group that has devices. Free the result with fleet_groups_free.
 */
int fleet_groups(struct store *store, uint64_t now_ms, struct fleet_group **out,
                 size_t *count, struct err *err);
void fleet_groups_free(struct fleet_group *groups, size_t count);
/* Returns NULL if the group has no devices. */
const struct fleet_group *fleet_group_find(const struct fleet_group *groups,
                                           size_t count, const char *name);

/* Appends godwit_devices_overdue, _source_down, _updating, _update_failed and
 * _changing_hands and, with --device-metrics, the metrics of groups and
 * devices. They come from the local copy of the catalogue, and are up to 5
 * seconds old. */
void fleet_metrics(struct store *store, struct buf *out);
/* Appends the present metrics of the groups for which @shows is true, and of
 * their devices. It is asked with "" for the devices without a group. */
[[nodiscard]] int fleet_metrics_of(struct store *store, uint64_t now_ms,
                                   struct buf *out,
                                   bool (*shows)(void *arg, const char *group),
                                   void *arg, struct err *err);

#endif
