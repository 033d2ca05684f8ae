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
#include "cluster/operate.h"
#include "erasure/map_list.h"
#include "erasure/map_plan.h"
#include "meta/meta.h"
#include "meta/meta_rebuild.h"
#include "object/drives.h"
#include "object/object_store.h"
#include "policy/store_policy.h"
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

static int write_down(struct meta *m, uint32_t epoch,
                      const struct map_list *maps, struct err *err)
{
    struct buf layout = {0};
    struct buf command = {0};
    int rc;

    map_list_encode(maps, &layout);
    command_layout_set(&command, epoch, layout.data, layout.len);
    rc = meta_propose_wait(m, &command, NULL, err);
    buf_free(&layout);
    buf_free(&command);
    return rc;
}

static int make(struct meta *m, struct ec_policy policy, unsigned drives,
                struct map_list *out, struct err *err)
{
    struct map_drive list[DRIVES_MAX] = {{0}};
    struct map_list maps = {.count = 1};
    uint32_t groups =
        map_groups_wanted(LAYOUT_GROUPS, policy.k + policy.m, drives);
    int rc;

    describe(list, drives);
    rc = map_make(policy, groups, list, drives, &maps.maps[0], err);
    if (rc != 0) {
        return err_wrap(err, rc, "layout");
    }
    rc = write_down(m, maps.maps[0].epoch, &maps, err);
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
static int check_drives(const struct placement_map *map, unsigned drives,
                        struct err *err)
{
    unsigned had = 0;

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
    snprintf(text, sizeof text,
             "%u drives for %u shards: some drives hold several shards of a "
             "chunk, so the store survives the loss of %u drives",
             drives, map_slots(map), survival.drives);
    log_line(LOG_WARN, "fewer drives than shards", "why", text, NULL);
}

int layout_check_drives(const struct store *store, size_t drives,
                        struct err *err)
{
    struct map_list maps = {0};
    struct buf layout = {0};
    uint32_t epoch = 0;
    int rc = meta_layout(store->meta, &epoch, &layout, err);

    if (rc == 0) {
        rc = map_list_decode(layout.data, layout.len, &maps, err);
    }
    if (rc == 0) {
        rc = check_drives(&maps.maps[0], (unsigned)drives, err);
        map_list_free(&maps);
    }
    buf_free(&layout);
    return rc == ERR_NOT_FOUND ? 0 : rc;
}

/* A catalogue without a layout is new. If the drives are not, the one that
 * names what they hold is missing, and all of it would be collected as garbage.
 * One that stands beside it was to be put in its place, or was put aside. */
static int check_new(const struct store *store, unsigned drives,
                     struct err *err)
{
    char *dir = mem_printf("%s/meta", store->options->data);
    char *aside = NULL;
    uint64_t shards = 0;
    int rc = meta_find_aside(dir, &aside, err);

    for (unsigned i = 0; i < drives; i++) {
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

int layout_load(struct store *store, struct map_list *out, struct err *err)
{
    unsigned drives = (unsigned)drives_count(store->drives);
    struct buf layout = {0};
    uint32_t epoch = 0;
    int rc = meta_layout(store->meta, &epoch, &layout, err);

    if (rc == ERR_NOT_FOUND) {
        rc = check_new(store, drives, err);
        rc = rc == 0 ? make(store->meta, store->policy, drives, out, err) : rc;
    } else if (rc == 0) {
        rc = map_list_decode(layout.data, layout.len, out, err);
        if (rc == 0) {
            rc = layout_check_policy(store, out->maps[0].policy, err);
            if (rc != 0) {
                map_list_free(out);
            }
        }
    }
    buf_free(&layout);
    if (rc == 0) {
        warn_of_few(&out->maps[0], drives);
    }
    return rc;
}

/* ---- one more policy ---- */

int layout_use(struct object_store *objects, const struct map_list *maps,
               struct err *err)
{
    struct placement_group *groups = map_list_flat(maps);
    int rc =
        object_store_set_groups(objects, groups, map_list_groups(maps), err);

    free(groups);
    return rc;
}

static int add_alone(struct store *store, struct ec_policy policy,
                     bool look_only, struct err *err)
{
    static const struct map_zones anywhere;
    unsigned drives = (unsigned)drives_count(store->drives);
    struct map_drive list[DRIVES_MAX] = {{0}};
    struct buf layout = {0};
    struct map_list maps = {0};
    uint32_t epoch = 0;
    int rc = meta_layout(store->meta, &epoch, &layout, err);

    if (rc == 0) {
        rc = map_list_decode(layout.data, layout.len, &maps, err);
    }
    buf_free(&layout);
    if (rc == 0 && map_list_find(&maps, policy, 0) < 0) {
        describe(list, drives);
        rc = map_list_add(&maps, policy, &anywhere, list, drives, err);
        if (rc == 0 && !look_only) {
            rc = write_down(store->meta, epoch + 1, &maps, err);
        }
    }
    if (rc == 0 && !look_only) {
        rc = layout_use(store->objects, &maps, err);
    }
    map_list_free(&maps);
    return rc;
}

int layout_add_policy(struct store *store, struct ec_policy policy,
                      const struct store_policy *demands, bool look_only,
                      struct err *err)
{
    struct cluster_zones zones = {.realm = 0};
    static pthread_mutex_t one_at_a_time = PTHREAD_MUTEX_INITIALIZER;
    uint64_t end = clock_mono_ms() + HEARD_MS;
    int rc;

    if (demands != NULL && demands->realm != 0) {
        zones = (struct cluster_zones){demands->realm,
                                       (const char *const *)demands->data.names,
                                       demands->data.count};
    }
    if (zones.realm != 0 && store->cluster == NULL) {
        return err_set(
            err, ERR_NOT_FOUND,
            "a single server has no zones; zones require --cluster and --zone");
    }
    if (object_store_knows(store->objects, policy, zones.realm)) {
        return 0;
    }
    pthread_mutex_lock(&one_at_a_time);
    rc = store->cluster != NULL ? cluster_add_policy(store->cluster, policy,
                                                     &zones, look_only, err)
                                : add_alone(store, policy, look_only, err);
    pthread_mutex_unlock(&one_at_a_time);
    while (rc == 0 && !look_only &&
           !object_store_knows(store->objects, policy, zones.realm) &&
           clock_mono_ms() < end) {
        clock_sleep_ms(20);
    }
    return rc;
}
