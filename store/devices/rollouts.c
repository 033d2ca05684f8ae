#include "store/devices/rollouts.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_merge.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/monitor/alarm.h"
#include "base/names.h"
#include "meta/command/revision.h"
#include "meta/propose.h"
#include "meta/tables/devices/command_device.h"
#include "meta/tables/devices/meta_device_walk.h"
#include "store/store.h"

static const struct alarm_kind halted_alarm = {
    "device-rollout-halted",
    "A rollout has halted, because its devices failed or fell silent.",
    "Run godwit edge rollouts --group NAME for the reasons. Then offer "
    "something else, repeat the share to resume, or withdraw the offer with "
    "--share 0."};

/* ---- reading ---- */

void rollout_member_read(const struct meta_device *d,
                         struct rollout_member *out)
{
    out->settings = json_tree_of(d->settings);
    out->report = json_tree_of(d->report);
    out->device =
        (struct rollout_device){.name = d->name,
                                .settings = json_tree_root(out->settings),
                                .report = json_tree_root(out->report),
                                .enrolled_ms = d->enrolled_ms,
                                .seen_ms = d->seen_ms};
    habit_read(d->report, &out->device.habit);
}

void rollout_member_free(struct rollout_member *m)
{
    json_tree_free(m->settings);
    json_tree_free(m->report);
}

void rollouts_of(const struct meta_device_group *group, struct rollouts *out)
{
    *out = (struct rollouts){.group = group,
                             .defaults = json_tree_of(group->defaults)};
    out->count = rollouts_read(json_tree_root(out->defaults), out->items);
}

void rollouts_free(struct rollouts *all)
{
    for (size_t i = 0; i < all->count; i++) {
        free(all->progress[i].problems);
    }
    json_tree_free(all->defaults);
}

/* ---- counting ---- */

static void note_problem(struct rollout_progress *p, const char *device,
                         const struct rollout_standing *s)
{
    if (p->problem_count == ROLLOUT_NAMED_MAX) {
        return;
    }
    p->problems =
        mem_realloc(p->problems, (p->problem_count + 1) * sizeof *p->problems);
    struct rollout_problem *added = &p->problems[p->problem_count++];

    added->state = s->state;
    snprintf(added->device, sizeof added->device, "%s", device);
    snprintf(added->reason, sizeof added->reason, "%s", s->reason);
    name_make_printable(added->reason); /* a device may send any bytes */
}

static void count_in(const struct rollout *r, const struct rollout_device *d,
                     uint64_t now_ms, struct rollout_progress *p)
{
    if (!rollout_concerns(r, d)) {
        return;
    }
    p->devices++;
    if (!release_is_in_share(d->name, r->share)) {
        return;
    }
    const struct rollout_standing s = rollout_standing_of(r, d, now_ms);

    p->states[s.state]++;
    p->tally.selected++;
    p->tally.reached += s.is_reached;
    p->tally.against += s.is_against;
    if (s.is_against || s.state == ROLLOUT_FAILED) {
        note_problem(p, d->name, &s);
    }
}

static int by_group(const void *name, const void *rollouts)
{
    return strcmp(name, ((const struct rollouts *)rollouts)->group->name);
}

/* One pass over the devices. */
struct census {
    uint64_t now_ms, outage_ms;
    struct rollout_hearing hearing;
};

/* Closes @walk. The @groups are in the order of their names. */
static int count_groups(struct device_walk *walk, struct rollouts *groups,
                        size_t count, struct census *c)
{
    CHECK(count > 0);
    for (const struct meta_device *d;
         (d = device_walk_next(walk)) != nullptr;) {
        if (d->state != META_DEVICE_ENROLLED) {
            continue;
        }
        [[gnu::cleanup(rollout_member_free)]] struct rollout_member m = {};

        rollout_member_read(d, &m);
        rollout_hear(&c->hearing, &m.device, c->now_ms);
        /* A device with an excuse is taken as it was at its last report. */
        const uint64_t now_ms =
            rollout_excuses(&m.device, c->outage_ms, c->now_ms) ? d->seen_ms
                                                                : c->now_ms;
        struct rollouts *g =
            bsearch(json_text_or(m.device.settings, "group", ""), groups, count,
                    sizeof *groups, by_group);

        for (size_t i = 0; g != nullptr && i < g->count; i++) {
            count_in(&g->items[i], &m.device, now_ms, &g->progress[i]);
        }
    }
    return device_walk_close(walk);
}

int rollouts_count(struct meta *m, struct rollouts *all, uint64_t now_ms,
                   struct err *err)
{
    struct device_walk walk = device_walk(m, err);

    return count_groups(&walk, all, 1, &(struct census){.now_ms = now_ms});
}

/* ---- halting ---- */

/* Writes the patch of the defaults, and returns true if it halts anything. */
static bool put_halts(const struct rollouts *g, uint64_t now_ms,
                      struct buf *patch)
{
    struct json_writer w = json_write_start(patch);
    bool halts = false;

    json_write_object(&w, "rollouts");
    for (size_t i = 0; i < g->count; i++) {
        const struct rollout_tally t = g->progress[i].tally;

        if (rollout_must_halt(&g->items[i], t)) {
            log_line(LOG_WARN, "halting a rollout", "group", g->group->name,
                     "of", g->items[i].name, "reached", DECIMAL(t.reached),
                     "failed_or_silent", DECIMAL(t.against), nullptr);
            json_write_object(&w, g->items[i].name);
            json_write_u64(&w, "halted_ms", now_ms);
            json_write_end(&w);
            halts = true;
        }
    }
    json_write_finish(&w);
    return halts;
}

static void halt_failing(struct meta *m, struct rollouts *g, uint64_t now_ms)
{
    [[gnu::cleanup(buf_free)]] struct buf patch = {};
    struct err err = {};

    if (!put_halts(g, now_ms, &patch)) {
        return;
    }
    struct json_tree *tree = json_tree_of((const char *)patch.data);
    char *defaults = json_merge(g->group->defaults, json_tree_root(tree));
    int rc =
        PROPOSE(m, &err, DEVICE_GROUP_IF,
                .group = {.name = bytes_of(g->group->name),
                          .defaults = bytes_of(defaults)},
                .read = REVISION_OF(bytes_of(g->group->defaults), {}).bytes,
                .time_ms = now_ms);

    if (rc != 0 && rc != ERR_PRECONDITION) {
        log_line(LOG_ERROR, "could not halt a rollout", "group", g->group->name,
                 "err", err.text, nullptr);
    }
    for (size_t i = 0; rc == 0 && i < g->count; i++) {
        if (rollout_must_halt(&g->items[i], g->progress[i].tally)) {
            g->items[i].halted_ms = now_ms;
        }
    }
    free(defaults);
    json_tree_free(tree);
}

static void show_halted(const struct rollouts *groups, size_t count)
{
    [[gnu::cleanup(buf_free)]] struct buf text = {};

    for (const struct rollouts *g = groups; g < groups + count; g++) {
        for (const struct rollout *r = g->items; r < g->items + g->count; r++) {
            if (r->halted_ms != 0) {
                buf_printf(&text, "%sthe %s%s of the group %s",
                           text.len > 0 ? ", " : "", r->name,
                           r->kind == ROLLOUT_UPDATE ? " update" : "",
                           g->group->name);
            }
        }
    }
    if (text.len > 0) {
        alarm_raise(&halted_alarm, 0, "This concerns %s.",
                    (const char *)text.data);
    } else {
        rollouts_clear_alarm();
    }
}

static bool may_halt(const struct rollouts *g)
{
    for (const struct rollout *r = g->items; r < g->items + g->count; r++) {
        if (r->halted_ms == 0 && r->tolerate < 100 && r->share > 0) {
            return true;
        }
    }
    return false;
}

static void count_and_halt(struct meta *m, struct rollouts *groups,
                           size_t count, uint64_t *outage_ms)
{
    struct err err;
    struct device_walk walk = device_walk(m, &err);
    struct census c = {.now_ms = clock_real_ms(), .outage_ms = *outage_ms};

    if (count_groups(&walk, groups, count, &c) != 0 ||
        rollout_is_cut_off(c.hearing, c.now_ms)) {
        *outage_ms = clock_real_ms();
        return;
    }
    for (size_t i = 0; i < count; i++) {
        halt_failing(m, &groups[i], c.now_ms);
    }
}

static void watch_groups(struct meta *m, const struct meta_device_group *list,
                         size_t count, uint64_t *outage_ms)
{
    struct rollouts *groups = mem_calloc(count + 1, sizeof *groups);
    bool must_count = false;

    for (size_t i = 0; i < count; i++) {
        rollouts_of(&list[i], &groups[i]);
        must_count |= may_halt(&groups[i]);
    }
    if (must_count) {
        count_and_halt(m, groups, count, outage_ms);
    }
    show_halted(groups, count);
    for (size_t i = 0; i < count; i++) {
        rollouts_free(&groups[i]);
    }
    free(groups);
}

void rollouts_watch(struct store *store, uint64_t *outage_ms)
{
    struct meta_device_group *list = nullptr;
    size_t count = 0;
    struct err err;

    if (meta_device_groups_local(store->meta, &list, &count, &err) != 0) {
        *outage_ms = clock_real_ms();
        return; /* The next round reads them again. */
    }
    watch_groups(store->meta, list, count, outage_ms);
    for (size_t i = 0; i < count; i++) {
        meta_device_group_free(&list[i]);
    }
    free(list);
}

void rollouts_clear_alarm(void)
{
    alarm_clear(&halted_alarm, 0);
}
