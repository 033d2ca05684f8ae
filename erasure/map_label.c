#include "erasure/map_label.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/err.h"
#include "base/mem.h"

uint32_t map_class_realm(const struct map_class *c)
{
    char code[EC_POLICY_TEXT_MAX], name[MAP_LABEL_MAX + 1 + sizeof code];

    snprintf(name, sizeof name, "%s %s", c->label,
             ec_policy_text(c->policy, code));
    return map_label_hash(name);
}

/* ---- looking ---- */

/* Returns the index of the first entry whose drive is at least @drive. */
static size_t position_of(const struct map_list *l, uint16_t drive)
{
    size_t low = 0, high = l->label_count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (l->labels[middle].drive < drive) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const char *map_label_of(const struct map_list *l, uint16_t drive)
{
    size_t i = position_of(l, drive);

    return i < l->label_count && l->labels[i].drive == drive ? l->labels[i].name
                                                             : "";
}

bool map_label_is_reserved(const struct map_list *l, const char *label)
{
    for (unsigned i = 0; i < l->count; i++) {
        const struct map_zones *z = &l->maps[i].zones;
        if (z->reserves && strcmp(z->label, label) == 0) {
            return true;
        }
    }
    return false;
}

bool map_label_was_reserved(const struct map_list *l)
{
    for (unsigned i = 0; i < l->count; i++) {
        if (l->maps[i].zones.label[0] != '\0') {
            return true;
        }
    }
    return false;
}

void map_label_mark(const struct map_list *l, struct map_drive *drives,
                    size_t count)
{
    for (size_t i = 0; i < count; i++) {
        const char *label = map_label_of(l, drives[i].id);
        drives[i].reserved_for =
            map_label_is_reserved(l, label) ? map_label_hash(label) : 0;
    }
}

/* Returns a copy of @drives that is marked by @l. The caller frees it. */
static struct map_drive *marked(const struct map_list *l,
                                const struct map_drive *drives, size_t count)
{
    struct map_drive *all = mem_calloc(count + 1, sizeof *all);

    for (size_t i = 0; i < count; i++) {
        all[i] = drives[i];
    }
    map_label_mark(l, all, count);
    return all;
}

struct map_survival map_label_forecast(const struct map_list *l,
                                       const struct map_drive *drives,
                                       size_t count)
{
    struct map_drive *all = marked(l, drives, count);
    struct map_list copy = {.count = l->count};
    struct map_survival survival;

    for (unsigned i = 0; i < l->count; i++) {
        map_copy(&l->maps[i], &copy.maps[i]);
    }
    map_list_play(&copy, all, count);
    survival = map_list_survives(&copy, all, count);
    map_list_free(&copy);
    free(all);
    return survival;
}

/* ---- judging a change ---- */

/* Counts for each map the drives that it may use. */
static void count_usable(const struct map_list *l,
                         const struct map_drive *drives, size_t count,
                         size_t out[MAP_LIST_MAX])
{
    struct map_drive *all = marked(l, drives, count);

    for (unsigned i = 0; i < l->count; i++) {
        out[i] = map_usable_drives(&l->maps[i].zones, all, count);
    }
    free(all);
}

static int too_few(struct ec_policy policy, const struct map_zones *z,
                   size_t usable, struct err *err)
{
    unsigned needed = (unsigned)policy.k + policy.m;
    char code[EC_POLICY_TEXT_MAX];

    ec_policy_text(policy, code);
    if (z->label[0] != '\0') {
        return err_set(err, ERR_PRECONDITION,
                       "the erasure code %s needs %u drives with the label %s, "
                       "but only %zu would be available",
                       code, needed, z->label, usable);
    }
    return err_set(err, ERR_PRECONDITION,
                   "existing objects use the erasure code %s, which needs %u "
                   "drives%s, but only %zu would be left (not counting drives "
                   "reserved for a storage class)",
                   code, needed, z->realm != 0 ? " in its zones" : "", usable);
}

/* A map that is short of drives already does not block a change that takes
 * none from it. @before is from count_usable. */
static int judge(const struct map_list *l, const size_t before[MAP_LIST_MAX],
                 const struct map_drive *drives, size_t count, struct err *err)
{
    size_t after[MAP_LIST_MAX] = {0};

    count_usable(l, drives, count, after);
    for (unsigned i = 0; i < l->count; i++) {
        const struct placement_map *map = &l->maps[i];
        if (after[i] < before[i] && after[i] < map_slots(map)) {
            return too_few(map->policy, &map->zones, after[i], err);
        }
    }
    return 0;
}

/* ---- labels ---- */

static bool has_drive(const struct map_drive *drives, size_t count, uint16_t id)
{
    for (size_t i = 0; i < count; i++) {
        if (drives[i].id == id) {
            return true;
        }
    }
    return false;
}

static void set_one(struct map_list *l, uint16_t drive, const char *label)
{
    size_t i = position_of(l, drive);

    if (i == l->label_count || l->labels[i].drive != drive) {
        if (label[0] == '\0') {
            return;
        }
        l->labels =
            mem_realloc(l->labels, (l->label_count + 1) * sizeof *l->labels);
        memmove(&l->labels[i + 1], &l->labels[i],
                (l->label_count++ - i) * sizeof *l->labels);
        l->labels[i].drive = drive;
    }
    snprintf(l->labels[i].name, sizeof l->labels[i].name, "%s", label);
}

int map_label_set(struct map_list *l, const uint16_t *ids, size_t id_count,
                  const char *label, const struct map_drive *drives,
                  size_t count, struct err *err)
{
    size_t before[MAP_LIST_MAX] = {0};

    if (label[0] != '\0' && !map_label_is_valid(label)) {
        return err_set(err, ERR_BAD_INPUT,
                       "label: must have 1 to %d lower-case letters, digits "
                       "and -, and begin with a letter",
                       MAP_LABEL_MAX);
    }
    count_usable(l, drives, count, before);
    for (size_t i = 0; i < id_count; i++) {
        if (!has_drive(drives, count, ids[i])) {
            return err_set(err, ERR_NOT_FOUND, "there is no drive %u",
                           (unsigned)ids[i]);
        }
        set_one(l, ids[i], label);
    }
    return judge(l, before, drives, count, err);
}

/* ---- reservations ---- */

static bool is_for(const struct placement_map *map, const struct map_class *c)
{
    return ec_policy_same(map->policy, c->policy) &&
           strcmp(map->zones.label, c->label) == 0;
}

static int add_map(struct map_list *l, const struct map_class *c,
                   const struct map_drive *drives, size_t count,
                   struct err *err)
{
    struct map_zones z = {.realm = map_class_realm(c), .reserves = true};
    struct map_drive *all = marked(l, drives, count);
    size_t usable;
    int rc;

    snprintf(z.label, sizeof z.label, "%s", c->label);
    for (size_t i = 0; i < count; i++) {
        if (strcmp(map_label_of(l, all[i].id), c->label) == 0) {
            all[i].reserved_for = map_label_hash(c->label);
        }
    }
    usable = map_usable_drives(&z, all, count);
    rc = usable < (size_t)c->policy.k + c->policy.m
             ? too_few(c->policy, &z, usable, err)
             : map_list_add(l, c->policy, &z, all, count, err);
    free(all);
    return rc;
}

int map_label_reserve(struct map_list *l, const struct map_class *classes,
                      size_t class_count, const struct map_drive *drives,
                      size_t count, struct err *err)
{
    size_t before[MAP_LIST_MAX] = {0};
    int rc = 0;

    count_usable(l, drives, count, before);
    for (unsigned i = 0; i < l->count; i++) {
        l->maps[i].zones.reserves = false;
    }
    for (size_t n = 0; n < class_count && rc == 0; n++) {
        bool found = false;
        for (unsigned i = 0; i < l->count; i++) {
            if (is_for(&l->maps[i], &classes[n])) {
                l->maps[i].zones.reserves = found = true;
            }
        }
        rc = found ? 0 : add_map(l, &classes[n], drives, count, err);
    }
    return rc == 0 ? judge(l, before, drives, count, err) : rc;
}
