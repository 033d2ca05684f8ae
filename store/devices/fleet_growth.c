#include "store/devices/fleet_growth.h"

#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/number.h"
#include "base/units.h"
#include "fleet/habit.h"
#include "fleet/object_rate.h"
#include "meta/meta.h"
#include "meta/read/meta_size.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "meta/tables/users/meta_user.h"
#include "object/drives.h"
#include "store/documents/s3_lifecycle.h"
#include "store/store.h"

#define INTERVAL_MS (5 * MINUTE_MS) /* the rates change by the hour */
#define HORIZON_DAYS 365
#define DEVICES_NAMED 3 /* more do not fit into an alarm */

static const struct alarm_kind fills_disk ALARM_IS_ADVICE = {
    "devices-fill-catalogue",
    "At their present rate, the devices' objects will fill a data disk within "
    "a year.",
    "Give these devices a gather rule with a wait of 1h, with godwit edge "
    "policy. Or let their objects expire, or enlarge the disk."};

struct producer {
    char name[META_DEVICE_MAX + 1];
    struct object_rate rate;
    double objects; /* that it will have added at the horizon */
};

struct fleet_growth {
    struct store *store;
    struct producer *devices; /* in the order of their names */
    size_t count;
    uint64_t checked_ms, delivered;
    struct object_cost cost;
};

/* Returns for how many days a device's objects pile up before they expire. */
static uint64_t days_kept(struct meta *meta, const struct meta_device *d)
{
    struct json_tree *tree = json_tree_of(d->settings);
    const struct json_node *settings = json_tree_root(tree);
    const struct s3_lifecycle_object o = {
        .key = json_text_or(settings, "prefix", ""), .modified_ms = d->seen_ms};
    struct meta_bucket bucket = {.owner = NULL};
    const struct meta_config *c = &bucket.config[META_CONFIG_LIFECYCLE];
    struct s3_lifecycle rules = {0};
    uint64_t end_ms = S3_LIFECYCLE_NEVER;

    if (meta_bucket_local(meta, json_text_or(settings, "bucket", ""), &bucket,
                          NULL) == 0 &&
        c->value != NULL &&
        s3_lifecycle_read(c->value, c->len, &rules, NULL) == S3_OK) {
        end_ms = s3_lifecycle_current(&rules, &o, NULL);
        if (end_ms != S3_LIFECYCLE_NEVER &&
            meta_device_history_is_kept(&bucket)) {
            end_ms = s3_lifecycle_noncurrent(&rules, &o, end_ms, 0, NULL);
        }
        s3_lifecycle_free(&rules);
    }
    meta_bucket_free(&bucket);
    json_tree_free(tree);
    return smaller_u64((larger_u64(end_ms, d->seen_ms) - d->seen_ms) / DAY_MS,
                       HORIZON_DAYS);
}

static int by_name(const void *name, const void *item)
{
    return strcmp(name, ((const struct producer *)item)->name);
}

static struct producer measure(struct fleet_growth *g,
                               const struct meta_device *d)
{
    struct json_tree *tree = json_tree_of(d->report);
    const struct object_counts counts = {
        d->seen_ms, json_u64_or(json_tree_root(tree), "delivered", 0),
        json_u64_or(json_tree_root(tree), "backlog_objects", 0)};
    struct producer fresh = {.objects = 0}, *p = NULL;
    struct habit habit;
    double per_day;

    json_tree_free(tree);
    if (g->count > 0) {
        p = bsearch(d->name, g->devices, g->count, sizeof *p, by_name);
    }
    if (p == NULL) {
        memcpy(fresh.name, d->name, sizeof fresh.name);
        p = &fresh;
    }
    g->delivered += object_rate_note(&p->rate, counts);
    per_day = object_rate_per_day(&p->rate);
    habit_read(d->report, &habit);
    p->objects = 0;
    if (per_day > 0 &&
        g->checked_ms <= d->seen_ms + habit_limit_ms(&habit, d->seen_ms)) {
        p->objects = per_day * (double)days_kept(g->store->meta, d);
    }
    return *p;
}

static bool measure_all(struct fleet_growth *g)
{
    struct device_walk walk = device_walk(g->store->meta, NULL);
    struct producer *devices = NULL;
    const struct meta_device *d;
    size_t count = 0;

    walk.local = true;
    while ((d = device_walk_next(&walk)) != NULL) {
        if (d->state == META_DEVICE_ENROLLED && d->report != NULL) {
            devices = array_grow(devices, count, sizeof *devices);
            devices[count++] = measure(g, d);
        }
    }
    if (device_walk_close(&walk) != 0) {
        free(devices);
        return false;
    }
    free(g->devices);
    g->devices = devices;
    g->count = count;
    return true;
}

static int busiest_first(const void *a, const void *b)
{
    const struct producer *x = a, *y = b;
    int order = (x->objects < y->objects) - (x->objects > y->objects);

    return order != 0 ? order : strcmp(x->name, y->name);
}

static void advise(const struct fleet_growth *g, double bytes,
                   uint64_t free_bytes)
{
    struct producer *sorted = mem_calloc(g->count, sizeof *sorted);
    struct buf names = {0};
    size_t n;

    memcpy(sorted, g->devices, g->count * sizeof *sorted);
    qsort(sorted, g->count, sizeof *sorted, busiest_first);
    for (n = 0; n < g->count && sorted[n].objects > 0; n++) {
        if (n < DEVICES_NAMED) {
            buf_printf(&names, "%s%s (%.0f objects a day)", n > 0 ? ", " : "",
                       sorted[n].name, object_rate_per_day(&sorted[n].rate));
        }
    }
    if (n > DEVICES_NAMED) {
        buf_printf(&names, " and %zu more", n - DEVICES_NAMED);
    }
    alarm_raise(&fills_disk, 0,
                "The catalogue would grow by %.1f GiB, and %.1f GiB are free. "
                "This concerns %s.",
                bytes / (double)GIB, (double)free_bytes / (double)GIB,
                (const char *)names.data);
    buf_free(&names);
    free(sorted);
}

struct fleet_growth *fleet_growth_new(struct store *store)
{
    struct fleet_growth *g = mem_calloc(1, sizeof *g);

    g->store = store;
    return g;
}

void fleet_growth_free(struct fleet_growth *g)
{
    alarm_clear(&fills_disk, 0);
    free(g->devices);
    free(g);
}

void fleet_growth_check(struct fleet_growth *g)
{
    struct catalogue_sample now = {.time_ms = clock_real_ms()};
    struct disk disk = {0};
    double cost, bytes = 0;

    if (now.time_ms >= g->checked_ms &&
        now.time_ms < g->checked_ms + INTERVAL_MS) {
        return;
    }
    g->checked_ms = now.time_ms;
    if (!measure_all(g)) {
        return;
    }
    if (g->count == 0) {
        alarm_clear(&fills_disk, 0);
        return;
    }
    if (meta_size_local(g->store->meta, &now.bytes, NULL) != 0) {
        return;
    }
    now.delivered = g->delivered;
    cost = object_cost_note(&g->cost, now);
    for (size_t i = 0; i < g->count; i++) {
        bytes += cost * g->devices[i].objects;
    }
    if (bytes > 0) {
        char *path = mem_printf("%s/meta", g->store->options->data);

        disk = drives_measure(path);
        free(path);
    }
    if (disk.size_bytes > 0 && bytes > (double)disk.free_bytes) {
        advise(g, bytes, disk.free_bytes);
    } else {
        alarm_clear(&fills_disk, 0);
    }
}
