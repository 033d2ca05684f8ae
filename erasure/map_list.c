#include "erasure/map_list.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "erasure/map_plan.h"

#define VERSION_ONE_MAP 2
#define VERSION_LIST 3
#define VERSION_ZONES 4
#define VERSION_LIST_LABELS 5
#define VERSION_LABEL 6
#define HEAD 12 /* bytes of a map's: k, m, l, epoch, groups */

void map_list_free(struct map_list *l)
{
    for (unsigned i = 0; i < l->count; i++) {
        map_free(&l->maps[i]);
    }
    l->count = 0;
    free(l->labels);
    l->labels = NULL;
    l->label_count = 0;
}

/* ---- bytes ---- */

void map_list_encode(const struct map_list *l, struct buf *out)
{
    CHECK(l->count >= 1 && l->count <= MAP_LIST_MAX);
    if (l->count == 1 && l->label_count == 0) {
        map_encode(&l->maps[0], out);
        return;
    }
    put_u8(out, l->label_count > 0 ? VERSION_LIST_LABELS : VERSION_LIST);
    put_u8(out, (uint8_t)l->count);
    put_u16(out, (uint16_t)l->label_count);
    for (unsigned i = 0; i < l->count; i++) {
        struct buf map = {0};
        map_encode(&l->maps[i], &map);
        put_u32(out, (uint32_t)map.len);
        buf_append(out, map.data, map.len);
        buf_free(&map);
    }
    for (size_t i = 0; i < l->label_count; i++) {
        put_u16(out, l->labels[i].drive);
        map_label_put(out, l->labels[i].name);
    }
}

int map_list_change(struct map_list *l, map_list_edit *edit, void *arg,
                    const struct map_drive *drives, size_t count,
                    struct buf *out, struct err *err)
{
    struct buf before = {0};
    int rc;

    map_list_encode(l, &before);
    rc = edit(arg, l, drives, count, err);
    if (rc == 0) {
        map_list_encode(l, out);
        if (out->len == before.len &&
            memcmp(out->data, before.data, before.len) == 0) {
            buf_clear(out);
        }
    }
    buf_free(&before);
    return rc;
}

bool map_list_has_labels(const void *p, size_t len)
{
    return len > 0 && *(const uint8_t *)p == VERSION_LIST_LABELS;
}

static bool is_list(const void *p, size_t len)
{
    return map_list_has_labels(p, len) ||
           (len > 0 && *(const uint8_t *)p == VERSION_LIST);
}

static int corrupt(struct err *err, const char *why)
{
    return err_set(err, ERR_CORRUPT, "layout: %s", why);
}

/* One more map, of @len bytes at @p. */
static int decode_map(struct map_list *l, const uint8_t *p, size_t len,
                      struct err *err)
{
    struct placement_map map = {0};
    int rc;

    if (len < 1 || (p[0] != VERSION_ONE_MAP && p[0] != VERSION_ZONES &&
                    p[0] != VERSION_LABEL)) {
        return corrupt(err, "a map has an unknown version");
    }
    rc = map_decode(p, len, &map, err);
    if (rc != 0) {
        return rc;
    }
    if (map.count > PLACEMENT_GROUPS_MAX - map_list_groups(l)) {
        rc = corrupt(err, "there are too many placement groups");
    }
    if (rc != 0) {
        map_free(&map);
        return rc;
    }
    l->maps[l->count++] = map;
    return 0;
}

static int decode_labels(struct wire_reader *r, size_t count,
                         struct map_list *l, struct err *err)
{
    l->labels = mem_calloc(count, sizeof *l->labels);
    l->label_count = count;
    for (size_t i = 0; i < count; i++) {
        struct map_label *label = &l->labels[i];
        label->drive = get_u16(r);
        if (!map_label_get(r, label->name) ||
            label->drive == PLACEMENT_NO_DRIVE ||
            (i > 0 && label->drive <= label[-1].drive)) {
            return corrupt(err, "the label of a drive is invalid");
        }
    }
    return 0;
}

static int decode_list(struct wire_reader *r, struct map_list *out,
                       struct err *err)
{
    struct map_list l = {0};
    bool labelled = get_u8(r) == VERSION_LIST_LABELS;
    unsigned count = get_u8(r);
    size_t labels = get_u16(r);
    int rc = 0;

    if ((labels > 0) != labelled || !wire_ok(r) ||
        count < (labelled ? 1u : 2u) || count > MAP_LIST_MAX) {
        return corrupt(err, "its header is damaged");
    }
    for (unsigned i = 0; i < count && rc == 0; i++) {
        uint32_t len = get_u32(r);
        const uint8_t *p = get_bytes(r, len);
        rc = wire_ok(r) ? decode_map(&l, p, len, err)
                        : corrupt(err, "a map is truncated");
    }
    if (rc == 0 && labelled) {
        rc = decode_labels(r, labels, &l, err);
    }
    if (rc == 0 && !wire_done(r)) {
        rc = corrupt(err, "extra bytes follow the last map");
    }
    if (rc != 0) {
        map_list_free(&l);
        return rc;
    }
    *out = l;
    return 0;
}

int map_list_decode(const void *p, size_t len, struct map_list *out,
                    struct err *err)
{
    struct map_list l = {.count = 1};
    struct wire_reader r;
    int rc;

    wire_init(&r, p, len);
    if (is_list(p, len)) {
        return decode_list(&r, out, err);
    }
    rc = map_decode(p, len, &l.maps[0], err);
    if (rc == 0) {
        *out = l;
    }
    return rc;
}

/* ---- groups ---- */

int map_list_find(const struct map_list *l, struct ec_policy policy,
                  uint32_t realm)
{
    for (unsigned i = 0; i < l->count; i++) {
        if (ec_policy_same(l->maps[i].policy, policy) &&
            l->maps[i].zones.realm == realm) {
            return (int)i;
        }
    }
    return -1;
}

/* Of one map: how many groups, and in which realm. */
static bool look(const uint8_t *p, size_t len, uint32_t *groups,
                 uint32_t *realm)
{
    bool zones = len > 0 && (p[0] == VERSION_ZONES || p[0] == VERSION_LABEL);

    if (len < HEAD + (zones ? sizeof *realm : 0)) {
        return false;
    }
    *groups = load_u32(p + 8);
    *realm = zones ? load_u32(p + HEAD) : 0;
    return true;
}

bool map_list_realm(const void *p, size_t len, uint32_t group, uint32_t *realm)
{
    struct wire_reader r;
    uint32_t first = 0, groups = 0;
    unsigned maps;

    wire_init(&r, p, len);
    if (!is_list(p, len)) {
        return look(p, len, &groups, realm) && group < groups;
    }
    get_u8(&r);
    maps = get_u8(&r);
    get_u16(&r);
    while (wire_ok(&r) && maps-- > 0) {
        uint32_t bytes = get_u32(&r);
        const uint8_t *map = get_bytes(&r, bytes);
        if (map == NULL || !look(map, bytes, &groups, realm)) {
            return false;
        }
        if (group - first < groups) {
            return true;
        }
        first += groups;
    }
    return false;
}

uint32_t map_list_first(const struct map_list *l, unsigned i)
{
    uint32_t first = 0;

    CHECK(i <= l->count);
    while (i-- > 0) {
        first += l->maps[i].count;
    }
    return first;
}

uint32_t map_list_groups(const struct map_list *l)
{
    return map_list_first(l, l->count);
}

struct placement_group *map_list_flat(const struct map_list *l)
{
    struct placement_group *all =
        mem_calloc(map_list_groups(l) + 1, sizeof *all);
    uint32_t at = 0;

    for (unsigned i = 0; i < l->count; i++) {
        for (uint32_t n = 0; n < l->maps[i].count; n++) {
            all[at] = l->maps[i].groups[n];
            all[at].id = at;
            at++;
        }
    }
    return all;
}

/* ---- adding ---- */

/* A code that is short of drives is accepted if it lowers nothing that the
 * store promises with its own code, that of the map @first. */
static bool is_no_weaker(const struct placement_map *first,
                         const struct map_survival *s,
                         const struct map_drive *drives, size_t count)
{
    struct map_survival own = map_survives(first, drives, count);

    return s->drives > 0 && s->drives >= ec_policy_tolerates(first->policy) &&
           s->nodes >= own.nodes && s->zones >= own.zones;
}

/* Does it keep what the policy is for? */
static int judge(const struct placement_map *first,
                 const struct placement_map *map,
                 const struct map_drive *drives, size_t count, struct err *err)
{
    struct map_survival s = map_survives(map, drives, count);
    char policy[EC_POLICY_TEXT_MAX], text[MAP_SURVIVES_MAX];
    unsigned wanted = ec_policy_tolerates(map->policy);

    /* Labelled drives are counted against the code's shards (map_label.h). */
    if (s.drives >= wanted || (map->zones.label[0] == '\0' &&
                               is_no_weaker(first, &s, drives, count))) {
        return 0;
    }
    return err_set(
        err, ERR_PRECONDITION,
        "the erasure code %s is meant to survive the loss of any %u drives, "
        "and needs %u drives to do so; with the current drives, the data %s",
        ec_policy_text(map->policy, policy), wanted, map_slots(map),
        map_survives_text(&s, text));
}

/* Do other zones go by this number? */
static bool is_taken(const struct map_list *l, const struct map_zones *zones)
{
    for (unsigned i = 0; i < l->count; i++) {
        const struct map_zones *z = &l->maps[i].zones;
        if (z->realm == zones->realm &&
            (z->count != zones->count || strcmp(z->label, zones->label) != 0 ||
             memcmp(z->ids, zones->ids, z->count * sizeof z->ids[0]) != 0)) {
            return true;
        }
    }
    return false;
}

/* A map for @policy within @zones, not yet in the list. */
static int make_zoned(struct ec_policy policy, const struct map_zones *zones,
                      uint32_t groups, const struct map_drive *drives,
                      size_t count, struct placement_map *out, struct err *err)
{
    struct map_drive *all = map_drives(zones, drives, count);
    int rc = map_make(policy, groups, all, count, out, err);

    free(all);
    if (rc == 0) {
        out->zones = *zones;
        for (uint32_t i = 0; i < out->count; i++) {
            out->groups[i].realm = zones->realm;
        }
    }
    return rc;
}

int map_list_add(struct map_list *l, struct ec_policy policy,
                 const struct map_zones *zones, const struct map_drive *drives,
                 size_t count, struct err *err)
{
    char text[EC_POLICY_TEXT_MAX];
    struct placement_map map = {0};
    int rc;

    CHECK(l->count >= 1);
    ec_policy_text(policy, text);
    if (map_list_find(l, policy, zones->realm) >= 0) {
        return err_set(err, ERR_EXISTS, "a placement map for %s already exists",
                       text);
    }
    if (zones->realm != 0 && is_taken(l, zones)) {
        return err_set(
            err, ERR_PRECONDITION,
            "this set of zones has the same hash as a set that is already in "
            "use; choose a different set, or different zone names");
    }
    if (l->count == MAP_LIST_MAX ||
        l->maps[0].count > PLACEMENT_GROUPS_MAX - map_list_groups(l)) {
        return err_set(err, ERR_LIMIT,
                       "cannot add the erasure code %s: the layout has reached "
                       "its size limit, with %u placement maps",
                       text, l->count);
    }
    rc = make_zoned(policy, zones, l->maps[0].count, drives, count, &map, err);
    if (rc != 0) {
        return rc;
    }
    rc = judge(&l->maps[0], &map, drives, count, err);
    if (rc != 0) {
        map_free(&map);
        return rc;
    }
    l->maps[l->count++] = map;
    return 0;
}

/* ---- growing ---- */

#define SLOTS_LEAST 10 /* of a policy on each drive */
#define SLOTS_WANTED 100

uint32_t map_groups_wanted(uint32_t have, unsigned slots, size_t drives)
{
    return (uint64_t)have * slots >= SLOTS_LEAST * (uint64_t)drives
               ? have
               : (uint32_t)((SLOTS_WANTED * drives + slots - 1) / slots);
}

/* So many groups more should be there for the policy and zones of map @i; 0
 * also when another map before it has asked. */
static uint32_t missing_groups(const struct map_list *l, unsigned i,
                               const struct map_drive *drives, size_t count)
{
    const struct placement_map *map = &l->maps[i];
    uint32_t have = 0;

    if (map_list_find(l, map->policy, map->zones.realm) != (int)i) {
        return 0;
    }
    for (unsigned n = i; n < l->count; n++) {
        if (ec_policy_same(l->maps[n].policy, map->policy) &&
            l->maps[n].zones.realm == map->zones.realm) {
            have += l->maps[n].count;
        }
    }
    return map_groups_wanted(have, map_slots(map),
                             map_usable_drives(&map->zones, drives, count)) -
           have;
}

bool map_list_grow(struct map_list *l, const struct map_drive *drives,
                   size_t count)
{
    for (unsigned i = 0; i < l->count && l->count < MAP_LIST_MAX; i++) {
        uint32_t more = missing_groups(l, i, drives, count);
        if (more > 0 && more <= PLACEMENT_GROUPS_MAX - map_list_groups(l) &&
            make_zoned(l->maps[i].policy, &l->maps[i].zones, more, drives,
                       count, &l->maps[l->count], NULL) == 0) {
            l->count++;
            return true;
        }
    }
    return false;
}

size_t map_list_play(struct map_list *l, const struct map_drive *drives,
                     size_t count)
{
    size_t homeless = 0;

    for (unsigned i = 0; i < l->count; i++) {
        struct map_plan plan = {0};
        /* With too few drives there is no plan, and nothing moves. */
        if (map_plan(&l->maps[i], drives, count, &plan, NULL) != 0) {
            homeless += l->maps[i].count * map_slots(&l->maps[i]);
            continue;
        }
        for (size_t n = 0; n < plan.count; n++) {
            map_apply(&l->maps[i], &plan.moves[n], NULL);
        }
        homeless += plan.homeless;
        map_plan_free(&plan);
    }
    return homeless;
}

struct map_survival map_list_survives(const struct map_list *l,
                                      const struct map_drive *drives,
                                      size_t count)
{
    struct map_survival all = {0};

    for (unsigned i = 0; i < l->count; i++) {
        struct map_survival s = map_survives(&l->maps[i], drives, count);
        all.zones = i == 0 ? s.zones : smaller_u32(all.zones, s.zones);
        all.nodes = i == 0 ? s.nodes : smaller_u32(all.nodes, s.nodes);
        all.drives = i == 0 ? s.drives : smaller_u32(all.drives, s.drives);
        all.groups_degraded += s.groups_degraded;
        all.groups_lost += s.groups_lost;
    }
    return all;
}

uint32_t map_list_slots_on(const struct map_list *maps, uint16_t drive)
{
    uint32_t slots = 0;

    for (unsigned p = 0; p < maps->count; p++) {
        const struct placement_map *map = &maps->maps[p];
        for (uint32_t i = 0; i < map->count; i++) {
            for (unsigned n = 0; n < map_slots(map); n++) {
                slots += map->groups[i].slots[n] == drive;
            }
        }
    }
    return slots;
}
