#include "cluster/forecast.h"

#include <stdbool.h>

#include "base/clock.h"
#include "base/err.h"
#include "cluster/cluster_internal.h"
#include "cluster/operate.h"
#include "cluster/plan_drives.h"
#include "erasure/map_list.h"

struct subject {
    uint32_t server; /* 0: one drive */
    uint16_t drive;
};

static bool is_part_of(struct subject s, uint32_t server, uint32_t drive)
{
    return s.server != 0 ? server == s.server : drive == s.drive;
}

/* Gives @state to the drives of @s, unless they are gone already. Returns false
 * if it has none. */
static bool mark(struct plan_drives *drives, struct subject s,
                 enum map_drive_state state)
{
    bool found = false;

    for (size_t i = 0; i < drives->count; i++) {
        struct map_drive *d = &drives->list[i];
        if (is_part_of(s, d->node, d->id)) {
            found = true;
            d->state = d->state == MAP_DRIVE_GONE ? d->state : (uint8_t)state;
        }
    }
    return found;
}

static size_t slots_of(struct cluster *c, const struct meta_registry *r,
                       const struct map_list *maps, struct subject s)
{
    size_t slots = 0;

    for (size_t i = 0; i < r->drive_count; i++) {
        if (is_part_of(s, r->drives[i].server, r->drives[i].id)) {
            struct cluster_drive d;
            cluster_drive_look(c, r, maps, i, &d);
            slots += d.slots;
        }
    }
    return slots;
}

static int forecast(struct cluster *c, const struct meta_registry *r,
                    struct map_list *maps, struct subject s,
                    struct cluster_forecast *out, struct err *err)
{
    struct plan_drives without = {0}, draining = {0};
    struct map_survival now;
    int rc = 0;

    plan_drives_look(&without, r, c->drive_peers, 0, clock_mono_ms());
    plan_drives_look(&draining, r, c->drive_peers, 0, clock_mono_ms());
    now = map_list_survives(maps, without.list, without.count);
    /* A server may have no drives. */
    if (!mark(&without, s, MAP_DRIVE_GONE) && s.server == 0) {
        rc = err_set(err, ERR_NOT_FOUND, "there is no drive %u",
                     (unsigned)s.drive);
    } else {
        out->now = now;
        out->stopped = map_list_survives(maps, without.list, without.count);
        mark(&draining, s, MAP_DRIVE_DRAINING);
        map_list_play(maps, draining.list, draining.count);
        out->moved = map_list_survives(maps, without.list, without.count);
        out->homeless = slots_of(c, r, maps, s);
    }
    plan_drives_free(&without);
    plan_drives_free(&draining);
    return rc;
}

int cluster_forecast(struct cluster *c, uint32_t server, uint16_t drive,
                     struct cluster_forecast *out, struct err *err)
{
    struct meta_registry r = {0};
    struct map_list maps = {0};
    int rc = cluster_layout_get(c, &r, &maps, err);

    if (rc == 0) {
        rc = forecast(c, &r, &maps, (struct subject){server, drive}, out, err);
    }
    map_list_free(&maps);
    meta_registry_free(&r);
    return rc;
}
