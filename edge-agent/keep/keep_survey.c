/* keep_survey.c: finds the objects of the requests, marks them, and counts
 * them.
 *
 * What is pending is counted anew by each walk, so it is right after any crash,
 * eviction or correction of the clock. Only what was delivered is remembered,
 * because the ring may drop it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "edge-agent/keep/keep_eraser.h"
#include "edge-agent/keep/keep_internal.h"
#include "edge-agent/sync/sync_reference.h"

/* Repeated walks get a twentieth of the loop's time. */
#define REST_FACTOR 20
#define OVERDRAFT_BYTES (64U * 1024) /* one clip, or a batch of readings */

/* ---- matching ---- */

struct dated keep_survey_dates(const struct keep_request *r)
{
    if (r->trigger) {
        return timebase_date(ring_timebase(r->keep->ring), &r->period);
    }
    return (struct dated){TIME_CONFIRMED, (int64_t)r->order.since_ms,
                          (int64_t)r->order.until_ms - 1};
}

struct period keep_survey_period(struct dated d)
{
    if (d.certainty == TIME_UNKNOWN || d.end_ms < 0 ||
        (uint64_t)d.end_ms >= PERIODS_TIME_MAX) {
        return (struct period){0};
    }
    return (struct period){d.begin_ms > 0 ? (uint64_t)d.begin_ms : 0,
                           (uint64_t)d.end_ms + 1, 0};
}

/* Returns the dates that @e counts for in an answer. */
static struct dated credited_dates(const struct keep *k,
                                   const struct ring_entry *e)
{
    struct stamp credited = keep_plan_credit(e);

    credited.end_ms = intake_reach(k->intake, e).end_ms;
    return timebase_date(ring_timebase(k->ring), &credited);
}

static struct period credited_period(const struct ring_entry *e, struct dated d)
{
    /* A power cut leaves the clip empty that was being recorded. */
    if (e->is_init || e->plain_size == 0) {
        return (struct period){0};
    }
    return keep_survey_period(d);
}

/* Adds the part of the time of @e that is no estimate. */
static void vouch(const struct keep *k, const struct ring_entry *e,
                  struct periods *exact)
{
    const struct stamp recorded = ring_recorded(e);

    if (e->is_exact) {
        keep_plan_vouch(
            exact, credited_period(
                       e, timebase_date(ring_timebase(k->ring), &recorded)));
    }
}

static enum keep_match match_in_boot(const struct stamp *a,
                                     const struct stamp *b)
{
    return a->begin_ms <= b->end_ms && b->begin_ms <= a->end_ms ? KEEP_INSIDE
                                                                : KEEP_OUTSIDE;
}

static enum keep_match match_time(const struct keep_request *r,
                                  const struct stamp *s)
{
    const struct timebase *t = ring_timebase(r->keep->ring);
    enum keep_match by_date =
        keep_plan_match(keep_survey_dates(r), timebase_date(t, s));

    if (!r->trigger && r->order.uncertain) {
        bool may_be =
            by_date != KEEP_OUTSIDE ||
            keep_plan_match(keep_survey_dates(r), timebase_proven_date(t, s)) !=
                KEEP_OUTSIDE;

        return may_be ? KEEP_INSIDE : KEEP_OUTSIDE;
    }
    if (!r->trigger) {
        return by_date;
    }
    if (timebase_same_boot(t, r->period.epoch, s->epoch)) {
        return match_in_boot(&r->period, s);
    }
    if (by_date != KEEP_PERHAPS) {
        return by_date;
    }
    if (r->sequel.epoch != 0 &&
        timebase_same_boot(t, r->sequel.epoch, s->epoch)) {
        return match_in_boot(&r->sequel, s);
    }
    return r->period.begin_ms < 0 ? KEEP_PERHAPS : KEEP_OUTSIDE;
}

static const char *rule_prefix(const struct keep *k, const struct ring_entry *e)
{
    struct ring_usage u = {0};

    return ring_usage(k->ring, e->rule, &u) ? u.rule.prefix : "";
}

/* The key is read only if the request is narrower than the object's rule. */
static bool match_name(struct keep_request *r, const struct ring_entry *e)
{
    const char *prefix = r->order.prefix, *rule = rule_prefix(r->keep, e);
    size_t len = strlen(prefix);
    struct ring_object o = {0};
    struct buf text = {0};
    bool matches = text_starts(rule, prefix);
    int code;

    if (matches || !text_starts(prefix, rule)) {
        return matches;
    }
    code = ring_get(r->keep->ring, e->id, &o, &text, NULL);
    r->partial.incomplete |= code != 0;
    matches = code == 0 && o.name_at + len <= o.key_len &&
              memcmp(o.key + o.name_at, prefix, len) == 0;
    buf_free(&text);
    return matches;
}

/* Returns true if a clip within @s may match, with the most that it can reach.
 */
static bool may_reach(const struct keep_request *r, struct stamp s)
{
    s.end_ms += (s.end_ms - s.begin_ms) / 2;
    return match_time(r, &s) != KEEP_OUTSIDE;
}

/* Only a clip that ends shortly before the period needs its reach looked up. */
static enum keep_match match_clip(const struct keep_request *r,
                                  const struct ring_entry *e)
{
    struct stamp s = ring_recorded(e);
    enum keep_match m = match_time(r, &s);

    if (m != KEEP_OUTSIDE || !may_reach(r, s)) {
        return m;
    }
    s = intake_reach(r->keep->intake, e);
    return match_time(r, &s);
}

static enum keep_match match(struct keep_request *r, const struct ring_entry *e)
{
    enum keep_match m = keep_is_finished(r) ? KEEP_OUTSIDE : match_clip(r, e);

    return m != KEEP_OUTSIDE && match_name(r, e) ? m : KEEP_OUTSIDE;
}

bool keep_survey_includes(struct keep_request *r, const struct ring_entry *e)
{
    return match_clip(r, e) == KEEP_INSIDE && match_name(r, e);
}

/* ---- marking ---- */

static struct keep_demand find_demand(struct keep *k,
                                      const struct ring_entry *e)
{
    struct keep_demand d = {0};

    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        if (match(r, e) != KEEP_INSIDE) {
            continue;
        }
        if (r->order.cancelled) {
            d.cancelled = true;
            d.gave_way |= keep_is_extra_time(r);
            continue;
        }
        d.triggered |= r->trigger;
        d.requested |= !r->trigger;
        d.urgent |= r->order.urgent;
    }
    d.may_trigger = d.triggered && e->state != RING_TRIGGERED &&
                    ring_may_ask(k->ring, e->id, RING_TRIGGERED);
    d.may_request = d.requested && e->state == RING_KEPT &&
                    ring_may_ask(k->ring, e->id, RING_REQUESTED);
    d.in_doubt = d.cancelled && keep_queue_in_doubt(k, e->id);
    return d;
}

/* Returns false if the ring could not change the object. */
static bool meet_demand(struct keep *k, struct ring_entry *e,
                        struct keep_demand d)
{
    const struct ring_entry next = keep_plan_state(*e, d);

    if (next.state == e->state && next.urgent == e->urgent) {
        return true;
    }
    if (ring_set_state(k->ring, e->id, next.state, next.urgent, NULL) != 0) {
        return false;
    }
    *e = next;
    keep_queue_update(k, e);
    if (e->is_init && e->state == RING_KEPT) {
        keep_survey_invalidate(k); /* Another request may still need it. */
    }
    return true;
}

static bool mark(struct keep *k, struct ring_entry *e, bool beyond_share)
{
    struct keep_demand d = find_demand(k, e);

    d.may_request |= beyond_share;
    return meet_demand(k, e, d);
}

static void undo_delivery(struct keep_request *r, struct ring_entry *e)
{
    struct keep *k = r->keep;

    k->era.reverted_max = larger_u64(k->era.reverted_max, e->id);
    if (ring_set_state(k->ring, e->id, RING_KEPT, false, NULL) != 0) {
        r->partial.incomplete = true;
        return;
    }
    e->state = RING_KEPT;
}

/* Asks for the initialization segments that @e needs. They stay in the ring
 * anyway, so no share limits them. */
static void ask_for_inits(struct keep_request *r, const struct ring_entry *e)
{
    const struct keep_demand d = {.requested = !r->trigger,
                                  .triggered = r->trigger,
                                  .urgent = r->order.urgent,
                                  .may_request = true,
                                  .may_trigger = true};
    struct ring_entry init = {0};

    while (!r->order.cancelled && ring_next_init(r->keep->ring, e, &init)) {
        if (r->order.again && init.state == RING_DELIVERED) {
            undo_delivery(r, &init);
        }
        r->partial.incomplete |= !meet_demand(r->keep, &init, d);
        r->partial.awaits_init |= init.state != RING_DELIVERED;
    }
    /* Otherwise the bucket may have one from before the keep rule. */
    r->lacks_init |= !r->order.cancelled && e->needs_init && init.id == 0 &&
                     sync_reference_is_after_handover(r->keep->sync, e->id);
}

void keep_survey_arrived(void *keep, const struct ring_entry *e)
{
    struct keep *k = keep;
    const struct stamp recorded = ring_recorded(e);
    struct ring_entry copy = *e;

    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        r->stale |= match_time(r, &recorded) != KEEP_OUTSIDE;
        if (match(r, e) == KEEP_INSIDE) {
            ask_for_inits(r, e);
        }
    }
    (void)mark(k, &copy, false); /* The next walk tries again. */
    keep_schedule(k, KEEP_TICK_MS);
}

void keep_survey_invalidate(struct keep *k)
{
    for (size_t i = 0; i < k->count; i++) {
        k->requests[i]->stale = true;
    }
}

/* ---- what was delivered ---- */

static void remember(struct keep *k, const char *prefix, struct period p,
                     const struct ring_entry *e)
{
    struct keep_history h = {0};
    size_t i = 0;

    while (i < k->history_count &&
           strcmp(k->histories[i].prefix, prefix) != 0) {
        i++;
    }
    if (i < k->history_count) {
        h = k->histories[i];
    } else if (i < KEEP_HISTORIES_MAX) {
        k->histories = mem_realloc(k->histories, ++k->history_count * sizeof h);
    } else {
        i--;
    }
    snprintf(h.prefix, sizeof h.prefix, "%s", prefix);
    if (h.periods.count == PERIODS_MAX) {
        periods_remove(&h.periods, 0, h.periods.at[0].to_ms, PERIODS_INWARD);
    }
    keep_plan_cover(&h.periods, p, PERIODS_INWARD);
    periods_remove(&h.exact, 0, h.periods.at[0].from_ms, PERIODS_INWARD);
    vouch(k, e, &h.exact);
    memmove(k->histories + 1, k->histories, i * sizeof h);
    k->histories[0] = h;
}

static void add_history(struct periods *s, const struct keep_history *h,
                        struct period wanted)
{
    for (size_t i = 0; i < h->periods.count; i++) {
        const struct period *p = &h->periods.at[i];

        if (p->from_ms < wanted.to_ms && wanted.from_ms < p->to_ms) {
            keep_plan_cover(s, *p, PERIODS_INWARD);
        }
    }
}

void keep_survey_recall(struct keep_request *r)
{
    const struct period wanted = keep_survey_period(keep_survey_dates(r));

    keep_survey_forget(r->keep, keep_eraser_expired(r->keep->eraser), false);
    for (size_t i = 0; i < r->keep->history_count; i++) {
        const struct keep_history *h = &r->keep->histories[i];

        if (text_starts(h->prefix, r->order.prefix)) {
            add_history(&r->delivered, h, wanted);
            for (size_t n = 0; n < h->exact.count; n++) {
                periods_add(&r->exact, h->exact.at[n], PERIODS_INWARD);
            }
            periods_remove(&r->exact, 0, wanted.from_ms, PERIODS_INWARD);
            periods_remove(&r->exact, wanted.to_ms, UINT64_MAX, PERIODS_INWARD);
        }
    }
}

static void note_delivered(struct keep_request *r, struct period p,
                           const struct ring_entry *e)
{
    keep_plan_cover(&r->delivered, p, PERIODS_INWARD);
    vouch(r->keep, e, &r->exact);
}

void keep_survey_forget(struct keep *k, struct period p, bool in_requests)
{
    if (p.from_ms >= p.to_ms) {
        return;
    }
    for (size_t i = 0; i < k->history_count; i++) {
        periods_remove(&k->histories[i].periods, p.from_ms, p.to_ms,
                       PERIODS_INWARD);
    }
    for (size_t i = 0; in_requests && i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        if (!keep_is_finished(r)) {
            periods_remove(&r->delivered, p.from_ms, p.to_ms, PERIODS_INWARD);
            periods_remove(&r->exact, p.from_ms, p.to_ms, PERIODS_INWARD);
            r->tally.delivered.count = r->partial.delivered.count = 0;
            r->stale = true;
        }
    }
}

void keep_survey_credit(struct keep *k, const struct ring_entry *e)
{
    const struct period p = credited_period(e, credited_dates(k, e));
    const char *prefix = rule_prefix(k, e);

    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        /* The share has room again, or the request may have waited for it. */
        r->stale |= r->tally.unprotected_objects > 0 || e->is_init;
        if (match(r, e) != KEEP_INSIDE) {
            continue;
        }
        note_delivered(r, p, e);
        r->delivered_objects++;
        r->delivered_bytes += e->stored_size;
        /* A report before the next walk must not count the object twice. */
        r->tally.pending_objects -= r->tally.pending_objects > 0;
        r->tally.pending_bytes -=
            smaller_u64(r->tally.pending_bytes, e->stored_size);
        r->stale = true;
        if (strlen(r->order.prefix) > strlen(prefix)) {
            prefix = r->order.prefix;
        }
    }
    remember(k, prefix, p, e);
}

/* ---- gaps that another camera hides ---- */

static bool asks_rule(const struct keep_request *r, unsigned rule)
{
    const struct ring *ring = r->keep->ring;
    const char *prefix = r->order.prefix;
    struct ring_usage u = {0};

    return ring_usage(ring, rule, &u) && !u.ended &&
           (text_starts(u.rule.prefix, prefix) ||
            ring_match(ring, prefix, strlen(prefix)) == (int)rule);
}

static void begin_covering(struct keep_request *r)
{
    unsigned count = 0;

    for (unsigned rule = 0; rule < RING_RULES_MAX; rule++) {
        count += asks_rule(r, rule);
    }
    free(r->covered);
    r->covered =
        count > 1 ? mem_calloc(RING_RULES_MAX, sizeof *r->covered) : NULL;
}

static void find_gaps(struct keep_request *r)
{
    const struct period wanted = keep_survey_period(keep_survey_dates(r));
    const struct keep *k = r->keep;

    for (size_t i = 0; r->covered != NULL && i < k->history_count; i++) {
        const struct keep_history *h = &k->histories[i];
        int rule = ring_match(k->ring, h->prefix, strlen(h->prefix));

        if (rule >= 0) {
            add_history(&r->covered[rule], h, wanted);
        }
    }
    for (unsigned rule = 0; rule < RING_RULES_MAX; rule++) {
        r->has_gaps[rule] =
            r->covered != NULL && keep_is_closed(r) && asks_rule(r, rule) &&
            keep_plan_lacks(&r->delivered, &r->covered[rule], wanted);
    }
    free(r->covered);
    r->covered = NULL;
}

/* ---- a walk ---- */

static void note_overflow(struct keep_request *r)
{
    if (r->overflowed) {
        return;
    }
    r->overflowed = r->keep->dirty = true;
    r->keep->triggers_refused++;
    if ((r->keep->triggers_refused & (r->keep->triggers_refused - 1)) == 0) {
        log_line(LOG_WARN,
                 "a trigger cannot save all its recordings, because triggers "
                 "have filled their share of the space",
                 NULL);
    }
}

static void count(struct keep_request *r, const struct ring_entry *e)
{
    const struct dated d = credited_dates(r->keep, e);
    const struct period p = credited_period(e, d);
    struct keep_tally *t = &r->partial;

    t->latest_ms = larger_u64(t->latest_ms, p.to_ms);
    t->uncertain_objects += d.certainty == TIME_UNKNOWN;
    t->unconfirmed_objects += d.certainty == TIME_DEVICE;
    if (r->covered != NULL && (e->state != RING_KEPT || !r->trigger)) {
        keep_plan_cover(&r->covered[e->rule], p, PERIODS_INWARD);
    }
    /* One that was cancelled unheard takes no credit for earlier requests. */
    if (e->state == RING_DELIVERED && r->order.cancelled &&
        r->delivered.count == 0) {
        keep_plan_cover(&t->pending, p, PERIODS_OUTWARD);
        return;
    }
    /* An erasure or a restore may be about to undo its delivery. */
    if (e->state == RING_DELIVERED &&
        (r->keep->references.paused || r->keep->era.reverting)) {
        keep_plan_cover(&t->pending, p, PERIODS_OUTWARD);
        r->stale = true;
        return;
    }
    if (e->state == RING_DELIVERED) {
        note_delivered(r, p, e);
        keep_plan_cover(&t->delivered, p, PERIODS_OUTWARD);
        t->delivered_objects++;
        t->delivered_bytes += e->stored_size;
        return;
    }
    if (e->state == RING_KEPT && r->trigger) {
        if (keep_is_extra_time(r)) {
            return;
        }
        if (keep_give_way(r->keep)) {
            r->stale = true;
            return;
        }
        note_overflow(r);
        t->refused_objects++;
        return;
    }
    keep_plan_cover(&t->pending, p, PERIODS_OUTWARD);
    t->pending_objects++;
    t->pending_bytes += e->stored_size;
    if (e->state == RING_KEPT && !r->order.cancelled) {
        t->unprotected_objects++;
        t->unprotected_bytes += e->stored_size;
    }
}

static void visit(struct keep_request *r, struct ring_entry *e)
{
    enum keep_match m = match(r, e);
    bool beyond_share = e->state == RING_KEPT && r->overdraft_bytes > 0;

    if (m != KEEP_INSIDE) {
        r->partial.uncertain_objects +=
            m == KEEP_PERHAPS && e->state != RING_DELIVERED;
        return;
    }
    if (r->order.again && e->state == RING_DELIVERED) {
        undo_delivery(r, e);
    }
    if (beyond_share) {
        r->overdraft_bytes -= smaller_u64(r->overdraft_bytes, e->stored_size);
    }
    if (e->state != RING_DELIVERED && !mark(r->keep, e, beyond_share)) {
        r->partial.incomplete = true;
    }
    ask_for_inits(r, e);
    count(r, e);
}

static bool wants(void *arg, const struct stamp *s)
{
    return may_reach(arg, *s);
}

static void begin_walk(struct keep_request *r)
{
    /* A crash must not bring back the reference of an earlier delivery, whose
     * number the cluster would call a repeat. */
    if (r->order.again) {
        (void)keep_file_save(r->keep, NULL);
    }
    keep_advance_walk(r, KEEP_WALK_BEGINS);
    r->stale = false;
    r->walk = (struct ring_walk){.wants = wants, .arg = r};
    r->partial = (struct keep_tally){0};
    r->walk_cost_ms = 0;
    begin_covering(r);
    /* Objects that may not be sent now can fill the share for days. */
    r->overdraft_bytes =
        r->tally.unprotected_objects > 0 &&
                keep_queue_is_idle(r->keep, r->order.urgent, true)
            ? OVERDRAFT_BYTES
            : 0;
}

static void end_walk(struct keep_request *r)
{
    const struct keep_tally *t = &r->partial;

    r->keep->must_save |= r->order.again;
    r->order.again = false;
    /* The first walk also marks, so it says little of what the next will cost.
     */
    r->walk_due_ms = r->walk_state == KEEP_WALKING
                         ? clock_elapsed_ms() + REST_FACTOR * r->walk_cost_ms
                         : 0;
    keep_advance_walk(r, KEEP_WALK_ENDS);
    r->tally = *t;
    find_gaps(r);
    r->delivered_objects =
        larger_u64(r->delivered_objects, t->delivered_objects);
    r->delivered_bytes = larger_u64(r->delivered_bytes, t->delivered_bytes);
    /* The ring evicts unprotected objects without a word. */
    r->stale |= t->incomplete || t->unprotected_objects > 0;
    if (r->order.cancelled ? !t->incomplete
                           : !r->stale && t->pending_objects == 0 &&
                                 !t->awaits_init && r->stage == KEEP_CLOSED) {
        keep_advance(r, KEEP_FINISH);
        r->keep->dirty = true;
    }
}

void keep_survey_step(struct keep_request *r, uint64_t deadline_ms)
{
    uint64_t worked_us = clock_worked_us();
    enum ring_step step;

    CHECK(!keep_is_finished(r));
    if (!keep_is_walking(r)) {
        begin_walk(r);
    }
    do {
        struct ring_entry e = {0};

        step = ring_next(r->keep->ring, &r->walk, &e);
        r->partial.incomplete |= step == RING_FAILED;
        if (step == RING_FOUND) {
            visit(r, &e);
        }
    } while (step != RING_END && clock_elapsed_ms() < deadline_ms);
    r->walk_cost_ms += (clock_worked_us() - worked_us) / 1000;
    if (step == RING_END) {
        end_walk(r);
    }
}
