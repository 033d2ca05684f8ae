/* The placement map, as the catalogue keeps it (erasure/map.h), and what the
 * command line says of it. A store on one machine makes its own; in a cluster
 * who leads makes and changes it (cluster/mover.c).
 */
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "cluster/operate.h"
#include "erasure/map_label.h"
#include "erasure/map_plan.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/restore/meta_rebuild.h"
#include "meta/tables/registry/meta_cluster.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "policy/store_policy.h"
#include "store/open/drive_set.h"
#include "store/open/layout.h"
#include "store/store.h"

/* How long this server may take to hear of a layout. */
#define HEARD_MS 5000

/* Drives 0..@drives-1 of one server. */
static void describe(struct map_drive *list, unsigned drives)
{
    for (unsigned i = 0; i < drives; i++) {
        list[i] = (struct map_drive){.id = (uint16_t)i,
                                     .node = 1,
                                     .zone = 1,
                                     .state = MAP_DRIVE_UP,
                                     .weight = 1,
                                     .free_bytes = 1};
    }
}

static int write_down(struct meta *m, uint32_t epoch, const struct buf *layout,
                      struct err *err)
{
    return PROPOSE(m, err, LAYOUT_SET, .epoch = epoch,
                   .layout = bytes_of_buf(layout));
}

static int make(struct meta *m, struct ec_policy policy, unsigned drives,
                struct map_list *out, struct err *err)
{
    struct map_drive list[DRIVES_MAX] = {{0}};
    struct map_list maps = {.count = 1};
    struct buf layout = {0};
    uint32_t groups =
        map_groups_wanted(LAYOUT_GROUPS, policy.k + policy.m, drives);
    int rc;

    describe(list, drives);
    rc = map_make(policy, groups, list, drives, &maps.maps[0], err);
    if (rc != 0) {
        return err_wrap(err, rc, "layout");
    }
    map_list_encode(&maps, &layout);
    rc = write_down(m, maps.maps[0].epoch, &layout, err);
    buf_free(&layout);
    if (rc != 0) {
        map_list_free(&maps);
        return err_wrap(err, rc, "layout");
    }
    *out = maps;
    return 0;
}

int layout_check_policy(const struct store *store, struct ec_policy made,
                        struct err *err)
{
    char text[EC_POLICY_TEXT_MAX];

    if (store->options->ec != NULL && !ec_policy_same(made, store->policy)) {
        return err_set(err, ERR_BAD_INPUT,
                       "this store was made with --ec %s; start it with the "
                       "same value, or without --ec",
                       ec_policy_text(made, text));
    }
    return 0;
}

/* Every drive that a group names must be here, and each drive here be named:
 * one more or less than the store was made with is a mistake. */
static int check_drives(const struct map_list *maps, unsigned drives,
                        struct err *err)
{
    const struct placement_map *map = &maps->maps[0];
    /* A drive that has left the first map has a label, or had one. */
    unsigned had = maps->label_count > 0
                       ? maps->labels[maps->label_count - 1].drive + 1u
                       : 0;

    for (uint32_t i = 0; i < map->count; i++) {
        for (unsigned n = 0; n < map_slots(map); n++) {
            unsigned drive = map->groups[i].slots[n];
            had = drive >= had ? drive + 1 : had;
        }
    }
    if (had > drives ||
        (had < drives && map->count * map_slots(map) >= 4 * drives)) {
        return err_set(
            err, ERR_BAD_INPUT,
            "this store was made with %u drives, but now has %u; start it with "
            "the same number (only a server with --cluster can add drives)",
            had, drives);
    }
    return 0;
}

static void warn_of_few(const struct placement_map *map, unsigned drives)
{
    struct map_drive list[DRIVES_MAX] = {{0}};
    struct map_survival survival;
    char text[160];

    if (drives >= map_slots(map)) {
        return;
    }
    describe(list, drives);
    survival = map_survives(map, list, drives);
    snprintf(
        text, sizeof text,
        "there are only %u drives for %u shards, so some drives hold several "
        "shards of a chunk; the store survives the loss of %u drives",
        drives, map_slots(map), survival.drives);
    log_line(LOG_WARN, "fewer drives than shards", "why", text, NULL);
}

int layout_read(const struct store *store, uint32_t *epoch,
                struct map_list *out, struct err *err)
{
    struct buf layout = {0};
    int rc = meta_layout(store->meta, epoch, &layout, err);

    if (rc == 0) {
        rc = map_list_decode(layout.data, layout.len, out, err);
    }
    buf_free(&layout);
    return rc;
}

int layout_check_drives(const struct store *store, size_t drives,
                        struct err *err)
{
    struct map_list maps = {0};
    uint32_t epoch;
    int rc = layout_read(store, &epoch, &maps, err);

    if (rc == 0) {
        rc = check_drives(&maps, (unsigned)drives, err);
        map_list_free(&maps);
    }
    if (rc == 0) {
        rc = layout_check_empty(store, drives, err);
    }
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

int layout_check_empty(const struct store *store, size_t had, struct err *err)
{
    struct map_list maps = {0};
    size_t max = had;

    if (layout_read_local(store, &maps) != 0 && had > 0) {
        max = maps.maps[0].policy.m < had ? maps.maps[0].policy.m : had - 1;
    }
    map_list_free(&maps);
    return drive_set_check_empty(store, had, max, err);
}

/* A catalogue without a layout is new. If the drives are not, the one that
 * names what they hold is missing, and all of it would be collected as garbage.
 * One that stands beside it was to be put in its place, or was put aside. */
static int check_new(const struct store *store, struct err *err)
{
    char *dir = mem_printf("%s/meta", store->options->data);
    char *aside = NULL;
    uint64_t shards = 0;
    int rc = meta_find_aside(dir, &aside, err);

    for (size_t i = 0; i < drives_count(store->drives); i++) {
        struct shard_store_stats s;
        drives_stats(store->drives, i, &s);
        shards += s.shards;
    }
    if (rc == 0 && (shards > 0 || aside != NULL)) {
        rc =
            err_set(err, ERR_PRECONDITION,
                    "%s: the catalogue of this store is missing (its drives "
                    "hold %llu shards%s%s): put it back there, or run \"godwit "
                    "catalogue restore\" with a backup",
                    dir, (unsigned long long)shards,
                    aside != NULL ? ", and an old catalogue is in " : "",
                    aside != NULL ? aside : "");
    }
    free(aside);
    free(dir);
    return rc;
}

int layout_check_new(const struct store *store, struct err *err)
{
    struct buf layout = {0};
    uint32_t epoch = 0;
    int rc = meta_layout_local(store->meta, &epoch, &layout, err);

    buf_free(&layout);
    return rc == ERR_NOT_FOUND ? check_new(store, err) : rc;
}

int layout_load(struct store *store, struct map_list *out, struct err *err)
{
    unsigned drives = (unsigned)drives_count(store->drives);
    uint32_t epoch;
    int rc = layout_read(store, &epoch, out, err);

    if (rc == ERR_NOT_FOUND) {
        rc = check_new(store, err);
        rc = rc == 0 ? make(store->meta, store->policy, drives, out, err) : rc;
    } else if (rc == 0) {
        rc = layout_check_policy(store, out->maps[0].policy, err);
        if (rc != 0) {
            map_list_free(out);
        }
    }
    if (rc == 0) {
        warn_of_few(&out->maps[0], drives);
    }
    return rc;
}

uint32_t layout_read_local(const struct store *store, struct map_list *out)
{
    struct buf layout = {0};
    uint32_t epoch = 0;
    bool read = meta_layout_local(store->meta, &epoch, &layout, NULL) == 0 &&
                map_list_decode(layout.data, layout.len, out, NULL) == 0;

    buf_free(&layout);
    return read ? epoch : 0;
}

/* ---- changes ---- */

static int edit_alone(struct store *store, map_list_edit *edit, void *arg,
                      bool look_only, struct err *err)
{
    struct map_drive list[DRIVES_MAX] = {{0}};
    struct buf layout = {0};
    struct map_list maps = {0};
    uint32_t epoch = 0;
    int rc = layout_read(store, &epoch, &maps, err);

    if (rc == 0) {
        unsigned count = (unsigned)drives_count(store->drives);
        describe(list, count);
        map_label_mark(&maps, list, count); /* those of storage classes */
        rc = map_list_change(&maps, edit, arg, list, count, &layout, err);
    }
    if (layout.len > 0 && !look_only) {
        rc = write_down(store->meta, epoch + 1, &layout, err);
    }
    if (rc == 0 && !look_only) {
        struct placement_group *groups = map_list_flat(&maps);
        rc = object_store_set_groups(store->objects, groups,
                                     map_list_groups(&maps), err);
        free(groups);
    }
    buf_free(&layout);
    map_list_free(&maps);
    return rc;
}

int layout_edit(struct store *store, map_list_edit *edit, void *arg,
                bool look_only, struct err *err)
{
    static pthread_mutex_t one_at_a_time = PTHREAD_MUTEX_INITIALIZER;
    int rc;

    pthread_mutex_lock(&one_at_a_time);
    rc = store->cluster != NULL
             ? cluster_edit_layout(store->cluster, edit, arg, look_only, err)
             : edit_alone(store, edit, arg, look_only, err);
    pthread_mutex_unlock(&one_at_a_time);
    if (rc == 0 && !look_only && store->cluster != NULL) {
        /* If this fails, the server follows the layout a moment later. */
        cluster_follow_now(store->cluster, NULL);
    }
    return rc;
}

/* ---- one more policy ---- */

struct new_map {
    struct ec_policy policy;
    struct map_zones zones;
};

static int add_map(void *arg, struct map_list *l,
                   const struct map_drive *drives, size_t count,
                   struct err *err)
{
    const struct new_map *m = arg;

    return map_list_find(l, m->policy, m->zones.realm) < 0
               ? map_list_add(l, m->policy, &m->zones, drives, count, err)
               : 0;
}

static bool shares_drives(const struct placement_map *map)
{
    for (uint32_t g = 0; g < map->count; g++) {
        const uint16_t *slots = map->groups[g].slots;
        for (unsigned a = 1; a < map_slots(map); a++) {
            for (unsigned b = 0; b < a; b++) {
                if (slots[a] == slots[b]) {
                    return true;
                }
            }
        }
    }
    return false;
}

void layout_warn_of_sharing(const struct store *store, struct ec_policy policy,
                            uint32_t realm, char *out, size_t size)
{
    struct map_list maps = {0};
    int i;

    layout_read_local(store, &maps);
    i = map_list_find(&maps, policy, realm);
    if (i > 0 && ec_policy_tolerates(policy) > 0 &&
        shares_drives(&maps.maps[i])) {
        snprintf(out, size,
                 "this erasure code needs %u drives to survive the loss of any "
                 "%u; it survives fewer now, because some drives hold several "
                 "shards of a chunk",
                 map_slots(&maps.maps[i]), ec_policy_tolerates(policy));
    }
    map_list_free(&maps);
}

int layout_add_policy(struct store *store, struct ec_policy policy,
                      const struct store_policy *demands, bool look_only,
                      struct err *err)
{
    uint32_t realm = demands != NULL ? demands->realm : 0;
    uint64_t end = clock_mono_ms() + HEARD_MS;
    struct new_map m = {.policy = policy};
    int rc = 0;

    if (realm != 0 && store->cluster == NULL) {
        return err_set(
            err, ERR_NOT_FOUND,
            "a single server has no zones; zones require --cluster and --zone");
    }
    if (object_store_knows(store->objects, policy, realm)) {
        return 0;
    }
    if (realm != 0) {
        const struct cluster_zones names = {
            realm, (const char *const *)demands->data.names,
            demands->data.count};
        rc = cluster_find_zones(store->cluster, &names, &m.zones, err);
    }
    rc = rc == 0 ? layout_edit(store, add_map, &m, look_only, err) : rc;
    while (rc == 0 && !look_only &&
           !object_store_knows(store->objects, policy, realm) &&
           clock_mono_ms() < end) {
        clock_sleep_ms(20);
    }
    return rc;
}
