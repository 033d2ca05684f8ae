#include "erasure/map.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "erasure/map_group.h"

#define MAP_VERSION_ONE_MACHINE 1
#define MAP_VERSION 2
#define MAP_VERSION_ZONES 4 /* 3 is a list: map_list.h */
#define MAP_VERSION_LABEL 6 /* 5 is a list too */
#define GROUP_BYTES(n) (8 + 2 * (size_t)(n))
#define IDS 65536 /* of drives */

void map_free(struct placement_map *map)
{
    free(map->groups);
    *map = (struct placement_map){0};
}

void map_copy(const struct placement_map *map, struct placement_map *out)
{
    *out = *map;
    out->groups = mem_dup(map->groups, map->count * sizeof map->groups[0]);
}

unsigned map_slots(const struct placement_map *map)
{
    return (unsigned)map->policy.k + map->policy.m;
}

bool map_label_is_valid(const char *label)
{
    size_t len = strspn(label, "abcdefghijklmnopqrstuvwxyz0123456789-");

    return label[0] >= 'a' && label[len] == '\0' && len <= MAP_LABEL_MAX;
}

uint32_t map_label_hash(const char *label)
{
    uint32_t hash = 2166136261u; /* FNV-1a */

    for (; *label != '\0'; label++) {
        hash = (hash ^ (uint8_t)*label) * 16777619u;
    }
    return hash != 0 ? hash : 1;
}

void map_label_put(struct buf *out, const char *label)
{
    put_u8(out, (uint8_t)strlen(label));
    put_bytes(out, label, strlen(label));
}

bool map_label_get(struct wire_reader *r, char out[MAP_LABEL_MAX + 1])
{
    size_t len = get_u8(r);
    const uint8_t *p = get_bytes(r, len);

    if (!wire_ok(r) || len > MAP_LABEL_MAX) {
        return false;
    }
    memcpy(out, p, len);
    out[len] = '\0';
    return len == 0 || (strlen(out) == len && map_label_is_valid(out));
}

static uint8_t version_of(const struct map_zones *z)
{
    return z->label[0] != '\0' ? MAP_VERSION_LABEL
           : z->realm != 0     ? MAP_VERSION_ZONES
                               : MAP_VERSION;
}

void map_encode(const struct placement_map *map, struct buf *out)
{
    unsigned n = map_slots(map);

    CHECK(ec_policy_is_valid(map->policy));
    CHECK(map->count >= 1 && map->count <= PLACEMENT_GROUPS_MAX);
    buf_reserve(out, 12 + map->count * GROUP_BYTES(n));
    put_u8(out, version_of(&map->zones));
    put_u8(out, map->policy.k);
    put_u8(out, map->policy.m);
    put_u8(out, map->policy.l);
    put_u32(out, map->epoch);
    put_u32(out, map->count);
    if (map->zones.label[0] != '\0') {
        put_u32(out, map->zones.realm);
        put_u8(out, map->zones.reserves);
        map_label_put(out, map->zones.label);
    } else if (map->zones.realm != 0) {
        put_u32(out, map->zones.realm);
        put_u16(out, (uint16_t)map->zones.count);
        for (unsigned i = 0; i < map->zones.count; i++) {
            put_u16(out, map->zones.ids[i]);
        }
    }
    for (uint32_t i = 0; i < map->count; i++) {
        CHECK(map->groups[i].id == i);
        put_u32(out, i);
        put_u32(out, map->groups[i].epoch);
        for (unsigned s = 0; s < n; s++) {
            put_u16(out, map->groups[i].slots[s]);
        }
    }
}

static bool decode_zones(struct wire_reader *r, struct map_zones *z)
{
    bool good;

    z->realm = get_u32(r);
    z->count = get_u16(r);
    good = z->realm != 0 && z->count >= 1 && z->count <= MAP_ZONES_MAX;
    for (unsigned i = 0; good && i < z->count; i++) {
        z->ids[i] = get_u16(r);
        good = i == 0 || z->ids[i] > z->ids[i - 1];
    }
    return good && wire_ok(r);
}

static bool decode_label(struct wire_reader *r, struct map_zones *z)
{
    uint8_t reserves;

    z->realm = get_u32(r);
    reserves = get_u8(r);
    z->reserves = reserves == 1;
    return map_label_get(r, z->label) && z->label[0] != '\0' && z->realm != 0 &&
           reserves <= 1;
}

/* The fields before the groups; the number of drives that ids stay below. */
static const char *decode_head(struct wire_reader *r, uint8_t version,
                               struct placement_map *map, unsigned *drives)
{
    map->policy.k = get_u8(r);
    map->policy.m = get_u8(r);
    if (version == MAP_VERSION_ONE_MACHINE) {
        *drives = get_u16(r);
    } else {
        *drives = PLACEMENT_NO_DRIVE;
        map->policy.l = get_u8(r);
        map->epoch = get_u32(r);
        if (wire_ok(r) && map->epoch == 0) {
            return "its epoch is 0";
        }
    }
    map->count = get_u32(r);
    if (!wire_ok(r)) {
        return "its header is truncated";
    }
    if (version == MAP_VERSION_ZONES && !decode_zones(r, &map->zones)) {
        return "its list of zones is invalid";
    }
    if (version == MAP_VERSION_LABEL && !decode_label(r, &map->zones)) {
        return "its label is invalid";
    }
    if (!ec_policy_is_valid(map->policy)) {
        return "its erasure code is invalid";
    }
    if (map->count < 1 || map->count > PLACEMENT_GROUPS_MAX ||
        r->left != map->count * GROUP_BYTES(map_slots(map))) {
        return "the number of placement groups does not match the map's length";
    }
    return NULL;
}

static const char *decode_groups(struct wire_reader *r, unsigned drives,
                                 struct placement_map *map)
{
    unsigned n = map_slots(map);
    uint32_t newest = 0;

    for (uint32_t i = 0; i < map->count; i++) {
        struct placement_group *g = &map->groups[i];
        g->id = get_u32(r);
        g->epoch = get_u32(r);
        g->policy = map->policy;
        g->realm = map->zones.realm;
        newest = g->epoch > newest ? g->epoch : newest;
        if (g->id != i) {
            return "the placement groups are not in order";
        }
        if (g->epoch == 0) {
            return "a placement group has the invalid epoch 0";
        }
        for (unsigned s = 0; s < n; s++) {
            g->slots[s] = get_u16(r);
            if (g->slots[s] >= drives) {
                return "a slot has no drive";
            }
        }
    }
    if (map->epoch == 0) {
        map->epoch = newest;
    }
    return newest > map->epoch
               ? "a placement group has a later epoch than the map"
               : NULL;
}

int map_decode(const void *p, size_t len, struct placement_map *out,
               struct err *err)
{
    struct placement_map map = {0};
    struct wire_reader r;
    const char *why;
    uint8_t version;
    unsigned drives;

    wire_init(&r, p, len);
    version = get_u8(&r);
    if (wire_ok(&r) && version != MAP_VERSION_ONE_MACHINE &&
        version != MAP_VERSION && version != MAP_VERSION_ZONES &&
        version != MAP_VERSION_LABEL) {
        return err_set(err, ERR_VERSION,
                       "placement map: version %u is not known", version);
    }
    why = decode_head(&r, version, &map, &drives);
    if (why == NULL) {
        map.groups = mem_calloc(map.count, sizeof map.groups[0]);
        why = decode_groups(&r, drives, &map);
    }
    if (why != NULL) {
        map_free(&map);
        return err_set(err, ERR_CORRUPT, "placement map: %s", why);
    }
    CHECK(wire_done(&r));
    *out = map;
    return 0;
}

static bool may_use(const struct map_zones *zones, const struct map_drive *d)
{
    bool in = zones->realm == 0;

    if (zones->label[0] != '\0') {
        return !zones->reserves ||
               d->reserved_for == map_label_hash(zones->label);
    }
    for (unsigned z = 0; z < zones->count; z++) {
        in = in || zones->ids[z] == d->zone;
    }
    return in && d->reserved_for == 0;
}

size_t map_usable_drives(const struct map_zones *zones,
                         const struct map_drive *drives, size_t count)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++) {
        n += drives[i].state == MAP_DRIVE_UP && drives[i].weight > 0 &&
             may_use(zones, &drives[i]);
    }
    return n;
}

struct map_drive *map_drives(const struct map_zones *zones,
                             const struct map_drive *drives, size_t count)
{
    struct map_drive *all = mem_calloc(count + 1, sizeof *all);

    for (size_t i = 0; i < count; i++) {
        all[i] = drives[i];
        if (all[i].state == MAP_DRIVE_UP && !may_use(zones, &all[i])) {
            all[i].state = MAP_DRIVE_DRAINING;
        }
    }
    return all;
}

int map_apply(struct placement_map *map, const struct map_move *move,
              struct err *err)
{
    struct placement_group *g;

    if (move->group >= map->count || move->slot >= map_slots(map)) {
        return err_set(err, ERR_BAD_INPUT,
                       "there is no slot %u in placement group %u: the map has "
                       "%u groups of %u slots",
                       move->slot, move->group, map->count, map_slots(map));
    }
    if (move->to == PLACEMENT_NO_DRIVE) {
        return err_set(err, ERR_BAD_INPUT, "%u is not the id of a drive",
                       move->to);
    }
    g = &map->groups[move->group];
    if (g->slots[move->slot] != move->from) {
        return err_set(
            err, ERR_PRECONDITION,
            "slot %u of placement group %u is on drive %u, not on %u",
            move->slot, move->group, g->slots[move->slot], move->from);
    }
    g->slots[move->slot] = move->to;
    g->epoch++;
    map->epoch++;
    return 0;
}

/* Drives whose shards are still there, by id. */
static const struct map_drive **drives_by_id(const struct map_drive *drives,
                                             size_t count)
{
    const struct map_drive **by_id = mem_calloc(IDS, sizeof by_id[0]);

    for (size_t i = 0; i < count; i++) {
        if (drives[i].state != MAP_DRIVE_GONE) {
            by_id[drives[i].id] = &drives[i];
        }
    }
    return by_id;
}

struct map_survival map_survives(const struct placement_map *map,
                                 const struct map_drive *drives, size_t count)
{
    struct map_survival v = {
        .zones = UINT32_MAX, .nodes = UINT32_MAX, .drives = UINT32_MAX};
    const struct map_drive **by_id = drives_by_id(drives, count);

    for (uint32_t i = 0; i < map->count; i++) {
        const struct map_survival one =
            map_group_survives(map->policy, &map->groups[i], by_id);
        v.zones = smaller_u32(v.zones, one.zones);
        v.nodes = smaller_u32(v.nodes, one.nodes);
        v.drives = smaller_u32(v.drives, one.drives);
        v.groups_degraded += one.groups_degraded;
        v.groups_lost += one.groups_lost;
    }
    free(by_id);
    return v;
}

char *map_survives_text(const struct map_survival *s, char *out)
{
    const unsigned counts[] = {s->drives, s->nodes, s->zones};
    static const char *const names[] = {"drive", "node", "zone"};
    size_t at;

    if (s->groups_lost > 0) {
        snprintf(out, MAP_SURVIVES_MAX,
                 "cannot be read now: %u placement groups are missing too many "
                 "shards",
                 s->groups_lost);
        return out;
    }
    if (s->drives == 0) {
        snprintf(out, MAP_SURVIVES_MAX, "does not survive the loss of a drive");
        return out;
    }
    at = (size_t)snprintf(out, MAP_SURVIVES_MAX, "survives the loss of ");
    for (int i = 0; i < 3; i++) {
        if (counts[i] > 0) {
            at +=
                (size_t)snprintf(out + at, MAP_SURVIVES_MAX - at,
                                 "%sany %u %s%s", i > 0 ? ", or " : "",
                                 counts[i], names[i], counts[i] > 1 ? "s" : "");
        }
    }
    return out;
}
