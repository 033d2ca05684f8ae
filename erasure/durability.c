#include "erasure/durability.h"

#include <math.h>
#include <stdlib.h>

#include "base/array.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "erasure/hash.h"
#include "erasure/lrc.h"
#include "erasure/map_plan.h"

#define YEAR_S (365.25 * 86400)
#define EVENTS_BETWEEN 1000 /* calls of go_on */

struct drive {
    bool dead;
    double since;      /* dead */
    double back_at;    /* a new one stands in its place */
    double busy_until; /* rebuilding what was planned for it */
};

/* A slot of a group that is not there. */
struct gap {
    double since;
    double done_at; /* rebuilt; INFINITY: not planned */
};

struct job {
    double done_at; /* when the gap says the same; else it was given up */
    uint32_t group;
    uint8_t slot;
};

struct sim {
    const struct durability_input *in;
    struct durability *out;
    struct placement_map map;
    unsigned slots;            /* of a group */
    size_t count;              /* of drives; the ids are 0.. */
    struct map_drive *planned; /* as the planner is told */
    struct drive *drives;
    uint16_t *dead; /* ids */
    size_t dead_count;
    struct gap *gaps; /* of each slot of each group */
    struct job *jobs;
    size_t job_count;
    uint32_t *missing;  /* of each group, a mask of slots */
    double *changed_at; /* since then it is so */
    double now, plan_at;
    uint64_t draws, rebuilt;
    double slot_bytes, missing_s;
    double exposed[GEOMETRY_SLOTS_MAX + 1]; /* group-seconds without so many */
    double risk; /* the losses of groups that were to be expected */
};

/* Above 0 and below 1. */
static double draw(struct sim *s)
{
    uint64_t x = hash_pair(s->in->seed, s->draws++);

    return ((double)(x >> 11) + 0.5) / (double)(1ull << 53);
}

/* ---- groups ---- */

static struct gap *gap_of(struct sim *s, uint32_t group, unsigned slot)
{
    return &s->gaps[(size_t)group * s->slots + slot];
}

static bool reads(const struct sim *s, uint32_t missing)
{
    struct ec_policy p = s->in->policy;

    return lrc_decodes(p.k, p.l, p.m - p.l, ((1u << s->slots) - 1) & ~missing);
}

/* Groups the slots of @group by their drives' ids divided by @per, so by drive
 * or by node. Returns how many of those the group could not lose now. */
static unsigned count_vital(const struct sim *s, uint32_t group, unsigned per)
{
    const uint16_t *ids = s->map.groups[group].slots;
    uint32_t missing = s->missing[group], seen = missing;
    unsigned vital = 0;

    for (unsigned i = 0; i < s->slots; i++) {
        uint32_t together = 0;
        if (seen >> i & 1) {
            continue;
        }
        for (unsigned j = i; j < s->slots; j++) {
            together |= (uint32_t)(ids[j] / per == ids[i] / per) << j;
        }
        seen |= together;
        vital += !reads(s, missing | together);
    }
    return vital;
}

/* Accounts for the time since the last change of @group. Call it before each.
 */
static void note_time(struct sim *s, uint32_t group)
{
    const struct durability_input *in = s->in;
    double time = s->now - s->changed_at[group];

    s->exposed[count_bits(s->missing[group])] += time;
    s->risk += time / YEAR_S *
               (count_vital(s, group, 1) * in->drive_rate +
                count_vital(s, group, in->drives) * in->node_rate);
    s->changed_at[group] = s->now;
}

static void set_missing(struct sim *s, uint32_t group, uint32_t missing)
{
    note_time(s, group);
    if (!reads(s, missing)) {
        s->out->groups_lost++;
        missing = 0;
    }
    s->missing[group] = missing;
}

/* ---- failures ---- */

static void lose_drive(struct sim *s, uint16_t id)
{
    const struct durability_input *in = s->in;
    struct drive *d = &s->drives[id];

    if (d->dead) {
        return;
    }
    *d = (struct drive){
        .dead = true,
        .since = s->now,
        .back_at = s->now + fmax(in->replace_after_s, in->repair_after_s)};
    s->dead[s->dead_count++] = id;
    s->plan_at = fmin(s->plan_at, s->now + in->repair_after_s);
    s->out->drives_lost++;
    for (uint32_t g = 0; g < s->map.count; g++) {
        uint32_t missing = s->missing[g];
        for (unsigned i = 0; i < s->slots; i++) {
            if (s->map.groups[g].slots[i] == id) {
                struct gap *gap = gap_of(s, g, i);
                gap->since = (missing & 1u << i) != 0 ? gap->since : s->now;
                gap->done_at = INFINITY;
                missing |= 1u << i;
            }
        }
        if (missing != s->missing[g]) {
            set_missing(s, g, missing);
        }
    }
}

static void lose_something(struct sim *s)
{
    const struct durability_input *in = s->in;
    unsigned nodes = in->zones * in->nodes, node;
    double drives = (double)s->count * in->drive_rate;

    if (draw(s) * (drives + nodes * in->node_rate) < drives) {
        lose_drive(s, (uint16_t)(draw(s) * (double)s->count));
        return;
    }
    s->out->nodes_lost++;
    node = (unsigned)(draw(s) * nodes);
    for (unsigned i = 0; i < in->drives; i++) {
        lose_drive(s, (uint16_t)(node * in->drives + i));
    }
}

/* ---- repair ---- */

/* Let the drive that has the slot now rebuild it after what it does already. */
static void rebuild(struct sim *s, uint32_t group, uint8_t slot)
{
    struct drive *d = &s->drives[s->map.groups[group].slots[slot]];

    s->jobs = array_grow(s->jobs, s->job_count, sizeof *s->jobs);
    d->busy_until =
        fmax(d->busy_until, s->now) + s->slot_bytes / s->in->rebuild_bytes_s;
    gap_of(s, group, slot)->done_at = d->busy_until;
    s->jobs[s->job_count++] = (struct job){d->busy_until, group, slot};
}

static void end_job(struct sim *s, size_t i)
{
    struct job j = s->jobs[i];
    const struct gap *gap = gap_of(s, j.group, j.slot);
    uint32_t missing = s->missing[j.group], bit = 1u << j.slot;
    struct ec_policy p = s->in->policy;
    struct lrc_plan read;

    s->jobs[i] = s->jobs[--s->job_count];
    if ((missing & bit) == 0 || gap->done_at != j.done_at) {
        return;
    }
    if (lrc_plan(p.k, p.l, p.m - p.l, ((1u << s->slots) - 1) & ~missing, bit,
                 &read, NULL) == 0) {
        s->out->read_bytes += read.reads * s->slot_bytes;
    }
    s->out->rebuilt_bytes += s->slot_bytes;
    s->missing_s += s->now - gap->since;
    s->out->missing_max_s = fmax(s->out->missing_max_s, s->now - gap->since);
    s->rebuilt++;
    set_missing(s, j.group, missing & ~bit);
}

/* Tell the planner of what is dead, and know when it is to be asked again. */
static void look_at_drives(struct sim *s)
{
    s->plan_at = INFINITY;
    for (size_t i = 0; i < s->dead_count; i++) {
        const struct drive *d = &s->drives[s->dead[i]];
        struct map_drive *p = &s->planned[s->dead[i]];
        double gone_at = d->since + s->in->repair_after_s;
        p->free_bytes = 0;
        if (gone_at <= s->now) {
            p->state = MAP_DRIVE_GONE;
        } else {
            s->plan_at = fmin(s->plan_at, gone_at);
        }
    }
}

/* What is lost is rebuilt at its new place, the rest is copied there. */
static int replan(struct sim *s, struct err *err)
{
    struct map_plan p;
    int rc;

    look_at_drives(s);
    rc = map_plan(&s->map, s->planned, s->count, &p, err);
    if (rc != 0) { /* with no drive left it waits for new ones */
        return rc == ERR_UNAVAILABLE ? 0 : rc;
    }
    for (size_t i = 0; i < p.count && rc == 0; i++) {
        const struct map_move *m = &p.moves[i];
        note_time(s, m->group);
        rc = map_apply(&s->map, m, err);
        if ((s->missing[m->group] & 1u << m->slot) == 0) {
            s->out->copied_bytes += s->slot_bytes;
        } else {
            gap_of(s, m->group, m->slot)->done_at = INFINITY;
        }
    }
    for (unsigned n = s->slots; n > 0 && rc == 0; n--) {
        for (size_t i = 0; i < p.count; i++) {
            const struct map_move *m = &p.moves[i];
            uint32_t missing = s->missing[m->group];
            if (count_bits(missing) == n && (missing & 1u << m->slot) != 0 &&
                isinf(gap_of(s, m->group, m->slot)->done_at)) {
                rebuild(s, m->group, m->slot);
            }
        }
    }
    map_plan_free(&p);
    return rc;
}

/* An empty drive stands where the @i-th dead one was. */
static void replace_drive(struct sim *s, size_t i)
{
    uint16_t id = s->dead[i];

    s->dead[i] = s->dead[--s->dead_count];
    s->drives[id] = (struct drive){.busy_until = s->now};
    s->planned[id].state = MAP_DRIVE_UP;
    s->planned[id].free_bytes = 1;
    s->plan_at = s->now;
    for (uint32_t g = 0; g < s->map.count; g++) { /* what had no other place */
        for (unsigned slot = 0; slot < s->slots; slot++) {
            if ((s->missing[g] & 1u << slot) != 0 &&
                s->map.groups[g].slots[slot] == id) {
                rebuild(s, g, (uint8_t)slot);
            }
        }
    }
}

/* ---- time ---- */

/* What comes next, until then nothing changes. */
static int step(struct sim *s, double end, struct err *err)
{
    const struct durability_input *in = s->in;
    double rate = ((double)s->count * in->drive_rate +
                   in->zones * in->nodes * in->node_rate) /
                  YEAR_S;
    double fails_at = s->now - log(draw(s)) / rate;
    double next = fmin(fmin(fails_at, s->plan_at), end);
    size_t job = SIZE_MAX, back = SIZE_MAX;

    for (size_t i = 0; i < s->job_count; i++) {
        if (s->jobs[i].done_at <= next) {
            next = s->jobs[i].done_at;
            job = i;
        }
    }
    for (size_t i = 0; i < s->dead_count; i++) {
        if (s->drives[s->dead[i]].back_at < next) {
            next = s->drives[s->dead[i]].back_at;
            back = i;
        }
    }
    s->now = next;
    if (back != SIZE_MAX) {
        replace_drive(s, back);
    } else if (job != SIZE_MAX) {
        end_job(s, job);
    } else if (next == s->plan_at) {
        return replan(s, err);
    } else if (next == fails_at) {
        lose_something(s);
    }
    return 0;
}

/* ---- what it comes to ---- */

static void conclude(struct sim *s)
{
    const struct durability_input *in = s->in;
    double total = s->map.count * s->now, rate = in->drive_rate + in->node_rate;
    unsigned seen, last = ec_policy_tolerates(in->policy);
    double share;

    for (uint32_t g = 0; g < s->map.count; g++) {
        note_time(s, g);
    }
    s->out->missing_mean_s =
        s->rebuilt > 0 ? s->missing_s / (double)s->rebuilt : 0;
    if (s->risk > 0) {
        s->out->loss_rate = s->risk / total * YEAR_S;
        return;
    }
    for (seen = last; seen > 0 && s->exposed[seen] == 0; seen--) {
    }
    if (seen == 0 && last > 0) {
        return; /* nothing ever failed */
    }
    share = s->exposed[seen] / total;
    for (; seen < last; seen++, s->out->calculated++) {
        share *= (s->slots - seen) * rate * s->out->missing_mean_s / YEAR_S;
    }
    s->out->loss_rate = share * (s->slots - last) * rate;
}

/* One node more in the first zone: what moves, and what must. */
static int grow(struct sim *s, struct err *err)
{
    const struct durability_input *in = s->in;
    size_t count = s->count + in->drives;
    struct map_drive *drives = mem_calloc(count, sizeof *drives);
    double slots = s->map.count * (double)s->slots;
    double least = slots * in->drives / (double)count;
    struct map_plan p;
    int rc;

    for (size_t i = 0; i < count; i++) {
        drives[i] = s->planned[i < s->count ? i : 0];
        drives[i].id = (uint16_t)i;
        if (i >= s->count) {
            drives[i].node = (uint16_t)(in->zones * in->nodes);
        }
    }
    rc = map_plan(&s->map, drives, count, &p, err);
    if (rc == 0) {
        s->out->growth = (double)p.count / slots;
        s->out->growth_excess = (double)p.count / least;
        map_plan_free(&p);
    }
    free(drives);
    return rc;
}

static void describe(struct sim *s)
{
    const struct durability_input *in = s->in;

    for (size_t i = 0; i < s->count; i++) {
        size_t node = i / in->drives;
        s->planned[i] = (struct map_drive){.id = (uint16_t)i,
                                           .node = (uint16_t)node,
                                           .zone = (uint16_t)(node / in->nodes),
                                           .state = MAP_DRIVE_UP,
                                           .weight = 1,
                                           .free_bytes = 1};
    }
}

static int run(struct sim *s, struct err *err)
{
    const struct durability_input *in = s->in;
    double end = in->years * YEAR_S;
    int rc = 0;

    for (uint64_t n = 1; s->now < end && rc == 0; n++) {
        rc = step(s, end, err);
        if (rc == 0 && n % EVENTS_BETWEEN == 0 && in->go_on != NULL &&
            !in->go_on(in->arg, s->now / end)) {
            rc = err_set(err, ERR_CLOSED, "the simulation was cancelled");
        }
    }
    return rc;
}

static int check(const struct durability_input *in, struct err *err)
{
    if (!ec_policy_is_valid(in->policy) || in->zones == 0 || in->nodes == 0 ||
        in->drives == 0 || in->drive_bytes == 0 || !(in->drive_rate > 0) ||
        !(in->node_rate >= 0) || !(in->rebuild_bytes_s > 0) ||
        !(in->repair_after_s >= 0) || !(in->replace_after_s >= 0) ||
        !(in->years > 0)) {
        return err_set(err, ERR_BAD_INPUT, "a parameter is zero or negative");
    }
    if ((uint64_t)in->zones * in->nodes * in->drives + in->drives >
        PLACEMENT_DRIVES_MAX) {
        return err_set(err, ERR_LIMIT,
                       "too many drives: the simulation adds one server to the "
                       "cluster, and supports at most %d drives in total",
                       PLACEMENT_DRIVES_MAX);
    }
    return 0;
}

int durability_simulate(const struct durability_input *in,
                        struct durability *out, struct err *err)
{
    struct sim s = {.in = in, .out = out, .plan_at = INFINITY};
    int rc = check(in, err);

    *out = (struct durability){.calculated = 0};
    if (rc != 0) {
        return rc;
    }
    s.count = (size_t)in->zones * in->nodes * in->drives;
    s.planned = mem_calloc(s.count, sizeof *s.planned);
    describe(&s);
    rc = map_make(in->policy, in->groups, s.planned, s.count, &s.map, err);
    if (rc == 0) {
        s.slots = map_slots(&s.map);
        s.slot_bytes = (double)in->drive_bytes * (double)s.count /
                       (s.map.count * (double)s.slots);
        s.drives = mem_calloc(s.count, sizeof *s.drives);
        s.dead = mem_calloc(s.count, sizeof *s.dead);
        s.gaps = mem_calloc((size_t)s.map.count * s.slots, sizeof *s.gaps);
        s.missing = mem_calloc(s.map.count, sizeof *s.missing);
        s.changed_at = mem_calloc(s.map.count, sizeof *s.changed_at);
        out->survival = map_survives(&s.map, s.planned, s.count);
        rc = grow(&s, err);
    }
    if (rc == 0) {
        rc = run(&s, err);
    }
    if (rc == 0) {
        conclude(&s);
    }
    map_free(&s.map);
    free(s.planned);
    free(s.drives);
    free(s.dead);
    free(s.gaps);
    free(s.jobs);
    free(s.missing);
    free(s.changed_at);
    return rc;
}
