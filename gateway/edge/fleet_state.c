#include "gateway/edge/fleet_state.h"

#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_tree.h"
#include "base/mem.h"
#include "fleet/habit.h"
#include "gateway/edge/device_handover.h"
#include "gateway/edge/device_terms.h"
#include "meta/tables/devices/meta_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "store/options.h"
#include "store/store.h"

#define LAST_FLAG FLEET_CHANGING_HANDS
/* Anybody may ask for metrics, and computing them reads every device. */
#define METRICS_FRESH_MS 5000
constexpr uint64_t METRICS_DEVICES_MAX = 100'000; /* as for --device-metrics */

static const struct {
    const char *name, *field, *help;
} figures[FLEET_FIGURE_COUNT] = {
    {"devices", NULL, "Devices."},
    {"overdue", NULL, "Devices that have been silent for longer than usual."},
    {"source_down", NULL, "Devices that report a source as down."},
    {"updating", NULL,
     "Devices that are downloading an update or running one on trial."},
    {"update_failed", NULL, "Devices that refused or rolled back an update."},
    {"changing_hands", NULL, "Devices that have not confirmed their handover."},
#define X(name, field, help) {#name, field, help},
    FLEET_FIGURES(X)
#undef X
};

const char *fleet_figure_name(enum fleet_figure f)
{
    return figures[f].name;
}

/* ---- one device ---- */

static uint64_t silence_ms(const struct meta_device *d, uint64_t now_ms)
{
    uint64_t last = d->seen_ms != 0 ? d->seen_ms : d->enrolled_ms;

    return now_ms > last ? now_ms - last : 0;
}

uint64_t fleet_overdue_after_ms(const struct meta_device *d)
{
    struct habit habit;

    habit_read(d->report, &habit);
    return habit_limit_ms(&habit, d->seen_ms);
}

bool fleet_is_overdue(const struct meta_device *d, uint64_t now_ms)
{
    return d->state == META_DEVICE_ENROLLED &&
           silence_ms(d, now_ms) > HABIT_LIMIT_MIN_MS &&
           silence_ms(d, now_ms) > fleet_overdue_after_ms(d);
}

/* Reads the figures that are 0 or 1 for a device. */
static void read_flags(const struct meta_device *d,
                       const struct json_node *report, uint64_t now_ms,
                       uint64_t out[FLEET_FIGURE_COUNT])
{
    const struct json_node *current =
        d->state == META_DEVICE_ENROLLED ? report : NULL;
    const char *update = json_text_or(current, "update", "");

    out[FLEET_DEVICES] = 1;
    out[FLEET_OVERDUE] = fleet_is_overdue(d, now_ms);
    out[FLEET_SOURCE_DOWN] = json_u64_or(current, "sources_down", 0) > 0;
    out[FLEET_UPDATING] =
        strcmp(update, "downloading") == 0 || strcmp(update, "trial") == 0;
    out[FLEET_UPDATE_FAILED] = strcmp(update, "failed") == 0;
    out[FLEET_CHANGING_HANDS] =
        d->state == META_DEVICE_ENROLLED &&
        handover_is_unconfirmed(device_handover_state(d));
}

static void read_figures(const struct meta_device *d, uint64_t now_ms,
                         uint64_t out[FLEET_FIGURE_COUNT])
{
    struct json_tree *report = json_tree_of(d->report);

    read_flags(d, json_tree_root(report), now_ms, out);
    for (int f = LAST_FLAG + 1; f < FLEET_FIGURE_COUNT; f++) {
        out[f] = json_u64_or(json_tree_root(report), figures[f].field, 0);
    }
    json_tree_free(report);
}

/* ---- all devices ---- */

/* The state of one walk over the devices. */
struct census {
    uint64_t now_ms;
    bool (*shows)(void *arg, const char *group); /* nullptr: all groups */
    void *arg;
    uint64_t totals[LAST_FLAG + 1];
    bool by_group;
    struct fleet_group *groups; /* in name order */
    size_t group_count;
    uint64_t devices_left; /* that may still get metrics of their own */
    /* The samples of each metric. Devices have their silence at FLEET_DEVICES.
     */
    struct buf samples[FLEET_FIGURE_COUNT];
};

static int by_name(const void *name, const void *group)
{
    return strcmp(name, ((const struct fleet_group *)group)->name);
}

const struct fleet_group *fleet_group_find(const struct fleet_group *groups,
                                           size_t count, const char *name)
{
    return count > 0 ? bsearch(name, groups, count, sizeof *groups, by_name)
                     : NULL;
}

static struct fleet_group *group_of(struct census *c, const char *name)
{
    const struct fleet_group *known =
        fleet_group_find(c->groups, c->group_count, name);
    size_t at = c->group_count;

    if (known != NULL) {
        return &c->groups[known - c->groups];
    }
    c->groups = mem_realloc(c->groups, ++c->group_count * sizeof *c->groups);
    for (; at > 0 && by_name(name, &c->groups[at - 1]) < 0; at--) {
        c->groups[at] = c->groups[at - 1];
    }
    c->groups[at] = (struct fleet_group){.name = mem_strdup(name)};
    return &c->groups[at];
}

static const char *device_metric(int f)
{
    return f == FLEET_DEVICES ? "silence_seconds" : figures[f].name;
}

static void count_device(struct census *c, const struct meta_device *d)
{
    uint64_t own[FLEET_FIGURE_COUNT];
    char *group;

    read_figures(d, c->now_ms, own);
    for (int f = 0; f <= LAST_FLAG; f++) {
        c->totals[f] += own[f];
    }
    if (!c->by_group) {
        return;
    }
    group = device_setting(d, "group");
    if (*group != '\0') {
        uint64_t *sums = group_of(c, group)->figures;
        for (int f = 0; f < FLEET_FIGURE_COUNT; f++) {
            sums[f] += own[f];
        }
    }
    if (c->devices_left > 0 && d->state == META_DEVICE_ENROLLED) {
        c->devices_left--;
        own[FLEET_DEVICES] = silence_ms(d, c->now_ms) / 1000;
        /* Names need no escaping: see device_name_check. */
        for (int f = 0; f < FLEET_FIGURE_COUNT; f++) {
            buf_printf(&c->samples[f],
                       "godwit_device_%s{device=\"%s\",group=\"%s\"} %llu\n",
                       device_metric(f), d->name, group,
                       (unsigned long long)own[f]);
        }
    }
    free(group);
}

static bool is_shown(const struct census *c, const struct meta_device *d)
{
    if (c->shows == nullptr) {
        return true;
    }
    char *group = device_setting(d, "group");
    const bool shows = c->shows(c->arg, group);

    free(group);
    return shows;
}

static int take_census(struct store *store, bool local, struct census *c,
                       struct err *err)
{
    struct device_walk walk = device_walk(store->meta, err);
    const struct meta_device *d;

    walk.local = local;
    while ((d = device_walk_next(&walk)) != NULL) {
        if (is_shown(c, d)) {
            count_device(c, d);
        }
    }
    return device_walk_close(&walk);
}

void fleet_groups_free(struct fleet_group *groups, size_t count)
{
    for (size_t i = 0; i < count; i++) {
        free(groups[i].name);
    }
    free(groups);
}

int fleet_groups(struct store *store, uint64_t now_ms, struct fleet_group **out,
                 size_t *count, struct err *err)
{
    struct census c = {.now_ms = now_ms, .by_group = true};
    int rc = take_census(store, false, &c, err);

    if (rc != 0) {
        fleet_groups_free(c.groups, c.group_count);
        return rc;
    }
    *out = c.groups;
    *count = c.group_count;
    return 0;
}

/* ---- metrics ---- */

static void put_head(struct buf *b, const char *of, const char *name,
                     const char *help)
{
    buf_printf(b, "# HELP godwit_%s_%s %s\n# TYPE godwit_%s_%s gauge\n", of,
               name, help, of, name);
}

static void put_metrics(const struct census *c, struct buf *b)
{
    for (int f = FLEET_OVERDUE; f <= LAST_FLAG; f++) {
        put_head(b, "devices", figures[f].name, figures[f].help);
        buf_printf(b, "godwit_devices_%s %llu\n", figures[f].name,
                   (unsigned long long)c->totals[f]);
    }
    for (int f = 0; f < FLEET_FIGURE_COUNT && c->group_count > 0; f++) {
        put_head(b, "device_group", figures[f].name, figures[f].help);
        for (size_t i = 0; i < c->group_count; i++) {
            buf_printf(b, "godwit_device_group_%s{group=\"%s\"} %llu\n",
                       figures[f].name, c->groups[i].name,
                       (unsigned long long)c->groups[i].figures[f]);
        }
    }
    for (int f = 0; f < FLEET_FIGURE_COUNT && c->samples[f].len > 0; f++) {
        put_head(b, "device", device_metric(f),
                 f == FLEET_DEVICES   ? "Time since the device's last report."
                 : f == FLEET_OVERDUE ? "1 if the device has been silent for "
                                        "longer than usual, else 0."
                                      : figures[f].help);
        buf_append(b, c->samples[f].data, c->samples[f].len);
    }
}

static void census_free(struct census *c)
{
    fleet_groups_free(c->groups, c->group_count);
    for (int f = 0; f < FLEET_FIGURE_COUNT; f++) {
        buf_free(&c->samples[f]);
    }
}

static void renew_metrics(struct store *store, struct buf *text)
{
    struct census c = {.now_ms = clock_real_ms(),
                       .by_group = store->options->device_metrics > 0,
                       .devices_left = store->options->device_metrics};

    if (take_census(store, true, &c, NULL) == 0) {
        buf_clear(text);
        put_metrics(&c, text);
    }
    census_free(&c);
}

void fleet_metrics(struct store *store, struct buf *out)
{
    static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
    static struct buf text;
    static uint64_t made_ms;

    if (!atomic_load(&store->ready)) {
        return;
    }
    pthread_mutex_lock(&mutex);
    if (text.len == 0 || clock_mono_ms() - made_ms > METRICS_FRESH_MS) {
        renew_metrics(store, &text);
        made_ms = clock_mono_ms();
    }
    if (text.len > 0) {
        buf_append(out, text.data, text.len);
    }
    pthread_mutex_unlock(&mutex);
}

int fleet_metrics_of(struct store *store, uint64_t now_ms, struct buf *out,
                     bool (*shows)(void *arg, const char *group), void *arg,
                     struct err *err)
{
    struct census c = {.now_ms = now_ms,
                       .shows = shows,
                       .arg = arg,
                       .by_group = true,
                       .devices_left = METRICS_DEVICES_MAX};
    int rc = take_census(store, false, &c, err);

    if (rc == 0) {
        put_metrics(&c, out);
    }
    census_free(&c);
    return rc;
}
