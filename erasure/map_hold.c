#include "erasure/map_hold.h"

#include "base/check.h"

_Static_assert(MAP_LIST_MAX <= 32, "a bit for each map");

static const struct map_drive *find(const struct map_drive *drives,
                                    size_t count, uint16_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (drives[i].id == id) {
            return &drives[i];
        }
    }
    return NULL;
}

static bool is_space_short(const struct map_drive *drives, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const struct map_drive *d = &drives[i];
        if (d->measured && d->state == MAP_DRIVE_UP &&
            d->free_bytes < d->stored_bytes / 10) {
            return true;
        }
    }
    return false;
}

static bool has_zone(const struct map_zones *zones, uint16_t zone)
{
    for (unsigned i = 0; i < zones->count; i++) {
        if (zones->ids[i] == zone) {
            return true;
        }
    }
    return false;
}

static bool is_outside(const struct map_list *maps, uint32_t pending,
                       const struct map_drive *d)
{
    CHECK(d != NULL);
    for (unsigned i = 0; i < maps->count; i++) {
        if ((pending >> i & 1) != 0 &&
            !has_zone(&maps->maps[i].zones, d->zone)) {
            return true;
        }
    }
    return false;
}

static bool is_emptied(const struct map_drive *d)
{
    return d == NULL || d->state != MAP_DRIVE_UP || d->weight == 0;
}

size_t map_hold(const struct map_list *maps, uint32_t pending,
                const struct map_drive *drives, size_t count,
                struct map_plan *plan)
{
    size_t all = plan->count;
    bool spreads = false;

    if (pending == 0 || is_space_short(drives, count)) {
        return 0;
    }
    for (size_t i = 0; i < all && !spreads; i++) {
        const struct map_move *m = &plan->moves[i];
        spreads = !is_emptied(find(drives, count, m->from)) &&
                  is_outside(maps, pending, find(drives, count, m->to));
    }
    if (!spreads) {
        return 0;
    }
    plan->count = 0;
    for (size_t i = 0; i < all; i++) {
        if (is_emptied(find(drives, count, plan->moves[i].from))) {
            plan->moves[plan->count++] = plan->moves[i];
        }
    }
    return all - plan->count;
}
