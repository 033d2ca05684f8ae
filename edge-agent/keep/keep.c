#include "edge-agent/keep/keep.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/text.h"
#include "base/units.h"
#include "edge-agent/keep/keep_eraser.h"
#include "edge-agent/keep/keep_internal.h"
#include "edge-agent/keep/trigger.h"
#include "edge-agent/sync/sync.h"
#include "edge-agent/sync/sync_reference.h"

/* A new request marks its objects for so long before anything can evict them.
 * The oldest come first, so a longer walk stays ahead of the eviction. */
#define PROTECT_MS 250
#define SAVE_MS 10000   /* for changes that a start can work out again */
#define STARTUP_MS 2000 /* The sources find their backlog in this time. */
#define IDLE_TICK_MS 10000
#define LOGGED_REASONS_MAX 16 /* A stuck sensor must not fill the log. */
/* Between two syncs of the clips in a trigger's period. */
#define SECURE_MS 2000

struct dated keep_now(const struct keep *k)
{
    struct timebase *t = ring_timebase(k->ring);
    const struct stamp now = timebase_now(t);

    return timebase_date(t, &now);
}

void keep_schedule(struct keep *k, uint64_t ms)
{
    uint64_t due_ms = clock_mono_ms() + ms;

    if (k->timer_ms == 0 || due_ms < k->timer_ms) {
        k->timer_ms = due_ms;
        loop_timer_set(k->loop, &k->timer, ms);
    }
}

/* ---- the table ---- */

struct keep_request *keep_add_request(struct keep *k)
{
    struct keep_request *r = mem_alloc(sizeof *r);

    CHECK(k->count < KEEP_TRACKED_MAX);
    r->keep = k;
    r->stale = true;
    r->created_ms = r->fired_ms = clock_elapsed_ms();
    k->requests[k->count++] = r;
    return r;
}

void keep_remove_request(struct keep *k, size_t index)
{
    CHECK(index < k->count);
    free(k->requests[index]->covered);
    free(k->requests[index]);
    for (k->count--; index < k->count; index++) {
        k->requests[index] = k->requests[index + 1];
    }
    k->dirty = true;
}

void keep_retire_request(struct keep *k, size_t index)
{
    const struct keep_request *r = k->requests[index];

    if (r->trigger && !keep_is_extra_time(r)) {
        free(k->ended[KEEP_ENDED_MAX - 1]);
        for (size_t i = KEEP_ENDED_MAX - 1; i > 0; i--) {
            k->ended[i] = k->ended[i - 1];
        }
        k->ended[0] = mem_dup(r, sizeof *r);
        k->ended[0]->covered = NULL;
        k->ended[0]->stage = KEEP_DONE; /* also if it is given up early */
        k->ended[0]->end_sent = true;
    }
    keep_remove_request(k, index);
}

/* The marks of a closed trigger are in the ring, so only its report is lost.
 * The latest goes, because it is often a consequence of an earlier one. */
static bool forget_a_trigger(struct keep *k)
{
    for (size_t i = k->count; i-- > 0;) {
        const struct keep_request *r = k->requests[i];

        if (r->trigger && keep_is_closed(r) && keep_is_surveyed(r) &&
            !r->announced) {
            log_line(LOG_WARN,
                     "too many triggers wait, so the store will get the clips "
                     "of this one but not list it",
                     "reason", r->reason, NULL);
            keep_retire_request(k, i);
            return true;
        }
    }
    return false;
}

static bool has_room(const struct keep *k, bool trigger)
{
    size_t count = 0;

    for (size_t i = 0; i < k->count; i++) {
        count += k->requests[i]->trigger == trigger;
    }
    return k->count < KEEP_TRACKED_MAX &&
           count < (trigger ? KEEP_TRIGGERS_MAX : KEEP_FETCHES_MAX);
}

static void restart_walk(struct keep_request *r)
{
    keep_advance(r, KEEP_RESUME);
    keep_advance_walk(r, KEEP_WALK_ABORTS);
    r->stale = true;
    r->walk_due_ms = 0;
}

bool keep_give_way(struct keep *k)
{
    bool any = false;

    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        if (!keep_is_extra_time(r) || keep_is_finished(r)) {
            continue;
        }
        any = true;
        if (!r->order.cancelled) {
            r->order.cancelled = k->must_save = true;
            restart_walk(r);
            keep_survey_invalidate(k);
        }
    }
    return any;
}

/* ---- restores of the cluster ---- */

/* Returns true if it is a new one. */
static bool take_era(struct keep *k, uint64_t id)
{
    if (id == k->era.id) {
        return false;
    }
    k->era = (struct keep_era){.id = id,
                               .reverting = k->era.id != 0,
                               .reverted_max = k->era.reverted_max};
    if (k->era.reverting) {
        keep_survey_forget(k, KEEP_ALL_TIME, true);
    }
    return true;
}

static void end_reverting(struct keep *k)
{
    k->era.reverting = false;
    k->must_save = true;
    for (size_t i = 0; i < k->count; i++) {
        restart_walk(k->requests[i]);
        k->requests[i]->delivered_objects = 0;
        k->requests[i]->delivered_bytes = 0;
    }
    keep_survey_forget(k, KEEP_ALL_TIME, true);
}

/* The device cannot tell which deliveries a restore has lost, and may have the
 * only copy. A failure of the disk must not hold up all other objects. */
static void revert_deliveries(struct keep *k, uint64_t deadline_ms)
{
    struct keep_era *era = &k->era;
    enum ring_step step;

    do {
        struct ring_entry e = {0};

        step = ring_next(k->ring, &era->walk, &e);
        if (step == RING_FOUND && e.state == RING_DELIVERED) {
            era->reverted_max = larger_u64(era->reverted_max, e.id);
            /* If this cannot be saved now, the next sync tries again. */
            (void)ring_set_state(k->ring, e.id, RING_KEPT, false, NULL);
        }
    } while (step != RING_END && clock_elapsed_ms() < deadline_ms);
    if (step == RING_END) {
        end_reverting(k);
    }
}

/* ---- steps ---- */

/* Finds the end of the request's period on this boot's clock. Returns false if
 * only a date that may be wrong would tell. */
static bool find_end(struct keep_request *r, int64_t *end_ms)
{
    struct timebase *t = ring_timebase(r->keep->ring);
    const struct stamp now = timebase_now(t);
    const struct dated today = timebase_date(t, &now);

    if (!r->trigger) {
        *end_ms = now.end_ms + ((int64_t)r->order.until_ms - today.end_ms);
        return today.certainty == TIME_CONFIRMED;
    }
    if (timebase_same_boot(t, r->period.epoch, now.epoch)) {
        *end_ms = r->period.end_ms;
        return true;
    }
    if (r->sequel.epoch == 0) {
        r->sequel.epoch = now.epoch;
        r->sequel.end_ms += now.end_ms;
        r->keep->must_save = true;
    }
    *end_ms = r->sequel.end_ms;
    if (today.certainty == TIME_CONFIRMED &&
        keep_survey_dates(r).end_ms < today.end_ms && now.end_ms <= *end_ms) {
        *end_ms = now.end_ms - (today.end_ms - keep_survey_dates(r).end_ms);
    }
    return true;
}

/* A request can be repeated, but a clip that misses its trigger is unprotected.
 * So only a trigger waits for a camera that has shown no sign. */
static bool awaits_clips(const struct keep_request *r, int64_t end_ms,
                         uint64_t now_ms)
{
    struct intake *in = r->keep->intake;
    bool covered =
        r->tally.latest_ms >= keep_survey_period(keep_survey_dates(r)).to_ms;
    uint64_t delay_ms =
        r->trigger ? intake_upload_delay_ms(in, r->order.prefix, covered) : 0;

    /* Asking also has the clips copied that have stopped growing. */
    return intake_may_arrive(in, r->order.prefix, end_ms) ||
           end_ms + (int64_t)delay_ms >= (int64_t)now_ms;
}

static void close_if_over(struct keep_request *r, uint64_t now_ms)
{
    struct keep *k = r->keep;
    int64_t end_ms = 0;

    if (keep_is_closed(r) || !find_end(r, &end_ms)) {
        return;
    }
    if (r->trigger && end_ms > k->secure_until_ms) {
        k->secure_until_ms = end_ms;
    }
    if (end_ms >= (int64_t)now_ms ||
        (now_ms < k->started_ms + STARTUP_MS && !k->flush_counted)) {
        return;
    }
    if (!awaits_clips(r, end_ms, now_ms)) {
        keep_advance(r, KEEP_CLOSE);
        r->stale = k->dirty = true;
        r->lease_ms = r->period.end_ms;
    } else if (!r->flushed) {
        r->flushed = true;
        intake_flush(k->intake);
    }
}

bool keep_refresh(struct keep *k, uint64_t budget_ms)
{
    uint64_t now_ms = clock_elapsed_ms();
    bool more;

    if (k->era.reverting) {
        revert_deliveries(k, now_ms + budget_ms / 2);
    }
    more = k->era.reverting;
    for (size_t i = k->count; i-- > 0;) {
        struct keep_request *r = k->requests[i];

        if (keep_is_finished(r)) {
            continue;
        }
        close_if_over(r, now_ms);
        if (keep_is_walking(r) || (r->stale && now_ms >= r->walk_due_ms)) {
            keep_survey_step(r, now_ms + budget_ms);
            more |= keep_is_walking(r);
        }
    }
    return more;
}

static void follow_clocks(struct keep *k, uint64_t now_ms)
{
    uint64_t version = timebase_version(ring_timebase(k->ring));
    uint64_t used_bytes = k->quota.used_bytes;

    if (version != k->timebase_version) {
        k->timebase_version = version;
        keep_eraser_review(k->eraser);
        keep_survey_invalidate(k);
    }
    keep_plan_turn_day(&k->quota, k->fetch_limit, clock_real_ms(),
                       now_ms - k->ticked_ms);
    k->ticked_ms = now_ms;
    if (k->quota.used_bytes != used_bytes) {
        k->prepaid_bytes = k->quota.used_bytes;
        keep_queue_set_allowance(k);
        sync_wake(k->sync);
    }
    /* Without a clock, only the time that it has run ends a device's day. */
    k->dirty |= k->fetch_limit > 0 && used_bytes > 0 &&
                now_ms - k->saved_ms >= HOUR_MS / 6;
}

/* The kernel would keep a recorder's last half minute in memory. */
static bool secure_clips(struct keep *k)
{
    k->secured_ms = (int64_t)clock_elapsed_ms();
    return intake_secure_clips(k->intake);
}

static void on_timer(struct loop_timer *timer)
{
    struct keep *k = LIST_OF(timer, struct keep, timer);
    uint64_t now_ms = clock_elapsed_ms();
    struct unspooled backlog = {0};
    bool more;

    k->timer_ms = 0;
    follow_clocks(k, now_ms);
    more = keep_refresh(k, KEEP_SLICE_MS);
    if (k->secured_ms < k->secure_until_ms &&
        (int64_t)now_ms >= k->secured_ms + SECURE_MS) {
        (void)secure_clips(k); /* Nobody waits for an answer. */
    }
    keep_queue_renew(k);
    keep_queue_withdraw(k);
    if ((now_ms >= k->fill_due_ms || sync_is_flushing(k->sync)) &&
        keep_queue_can_fill(k)) {
        keep_queue_fill(k, clock_elapsed_ms() + KEEP_SLICE_MS);
        more |= !k->feed_failed && keep_queue_can_fill(k);
    }
    if (k->must_save || (k->dirty && now_ms >= k->saved_ms + SAVE_MS)) {
        (void)keep_file_save(k, NULL);
    }
    keep_backlog(k, &backlog);
    if (more) {
        keep_schedule(k, 1);
    } else if (k->count > 0 || k->dirty || backlog.objects > 0) {
        keep_schedule(k, KEEP_TICK_MS);
    } else if (ring_in_use(k->ring)) {
        keep_schedule(k, IDLE_TICK_MS);
    }
    sync_listen_wake(k->sync);
}

static bool has_extra_time(const struct keep *k)
{
    for (size_t i = 0; i < k->count; i++) {
        if (keep_is_extra_time(k->requests[i]) &&
            !keep_is_finished(k->requests[i])) {
            return true;
        }
    }
    return false;
}

/* Marks the objects of new requests, and makes all of it durable. */
static int protect(struct keep *k, struct err *err)
{
    bool had_extra_time = has_extra_time(k);

    (void)keep_refresh(k, PROTECT_MS);
    if (had_extra_time && !has_extra_time(k)) { /* It has given way. */
        (void)keep_refresh(k, PROTECT_MS);
    }
    k->fill_due_ms = 0;
    keep_schedule(k, 0);
    return keep_file_save(k, err);
}

/* ---- the cluster's requests ---- */

/* Returns false if the request has had its turn. A server that lags behind may
 * still list one that is finished. */
static bool take_again(struct keep *k, uint64_t id)
{
    for (size_t i = 0; i < KEEP_REQUESTS_MAX; i++) {
        if (k->again_ids[i] == id) {
            return false;
        }
    }
    k->again_ids[k->again_count++ % KEEP_REQUESTS_MAX] = id;
    return true;
}

/* Returns true if the order changes something. */
static bool take_order(struct keep *k, const struct keep_order *order,
                       bool *no_room)
{
    struct keep_request *r;

    for (size_t i = 0; i < k->count; i++) {
        r = k->requests[i];
        if (r->order.id != order->id) {
            continue;
        }
        /* The order of a handover ends the former owner's periods. */
        const bool is_shorter = order->until_ms < r->order.until_ms;

        if (!(order->cancelled || is_shorter) || r->order.cancelled ||
            r->trigger || keep_is_finished(r)) {
            return false;
        }
        if (is_shorter) {
            r->order.since_ms = order->since_ms;
            r->order.until_ms = order->until_ms;
            r->order.uncertain = order->uncertain;
        }
        r->order.cancelled = order->cancelled;
        r->order.again &= !order->cancelled;
        restart_walk(r);
        return true;
    }
    if (k->count == KEEP_TRACKED_MAX) {
        (void)forget_a_trigger(k);
    }
    if (!has_room(k, false)) {
        *no_room = true;
        return false;
    }
    r = keep_add_request(k);
    r->order = *order;
    r->order.again =
        order->again && !order->cancelled && take_again(k, order->id);
    if (!order->again && !order->cancelled) {
        keep_survey_recall(r);
    }
    return true;
}

int keep_obey(struct keep *k, const struct keep_orders *orders, struct err *err)
{
    bool changed = take_era(k, orders->era) || k->save_failed, no_room = false;
    int code;

    for (size_t i = 0; i < orders->count; i++) {
        changed |= take_order(k, &orders->requests[i], &no_room);
    }
    keep_schedule(k, 0);
    code = changed ? protect(k, err) : 0;
    if (code == 0 && no_room) {
        return err_set(err, ERR_BUSY, "the device has %d unfinished requests",
                       KEEP_FETCHES_MAX);
    }
    return code;
}

void keep_pause(struct keep *k, bool paused)
{
    if (k->references.paused && !paused) {
        keep_schedule(k, 0);
        sync_wake(k->sync);
    }
    k->references.paused = paused;
}

/* ---- triggers ---- */

static bool shares_names(const char *prefix, const char *other)
{
    return text_starts(prefix, other) || text_starts(other, prefix);
}

static bool keeps(const struct keep *k, const char *prefix)
{
    struct ring_usage u = {0};

    for (unsigned i = 0; k != NULL && i < RING_RULES_MAX; i++) {
        if (ring_usage(k->ring, i, &u) && shares_names(prefix, u.rule.prefix)) {
            return true;
        }
    }
    return false;
}

static struct keep_request *find_overlapping(struct keep *k,
                                             const struct trigger *t,
                                             const struct stamp *period)
{
    for (size_t i = k->count; i-- > 0;) {
        struct keep_request *r = k->requests[i];

        if (r->trigger && !r->end_sent && !keep_is_extra_time(r) &&
            r->order.urgent == t->urgent &&
            strcmp(r->order.prefix, t->prefix) == 0 &&
            timebase_same_boot(ring_timebase(k->ring), r->period.epoch,
                               period->epoch) &&
            period->begin_ms <= r->period.end_ms + KEEP_SEAM_MS &&
            r->period.begin_ms <= period->end_ms + KEEP_SEAM_MS) {
            return r;
        }
    }
    return NULL;
}

/* Returns how much of the period lies ahead, and may fall into the next boot.
 * It is rounded up to seconds, so that a repeated trigger changes nothing. */
static int64_t rest_of(struct timebase *times, const struct trigger *t,
                       const struct stamp *period)
{
    const struct stamp now = timebase_now(times);
    /* An event from before this boot can have a period that still lasts. */
    int64_t rest_ms =
        timebase_same_boot(times, now.epoch, period->epoch)
            ? period->end_ms - now.end_ms
            : (int64_t)(t->until_ms + t->after_ms - clock_real_ms());

    return rest_ms > 0 ? (rest_ms + 999) / 1000 * 1000 : 0;
}

static int extend(struct keep_request *r, const struct trigger *t,
                  const struct stamp *period, struct err *err)
{
    int64_t rest_ms = rest_of(ring_timebase(r->keep->ring), t, period);
    const char *reason = t->reason;
    bool must_save = keep_is_closed(r) || r->keep->save_failed;

    must_save |= trigger_add_reason(r->reason, reason);
    if (strstr(r->reason, reason) == NULL &&
        r->logged_reasons < LOGGED_REASONS_MAX) {
        r->logged_reasons++;
        log_line(LOG_WARN, "a merged trigger has no room for a reason",
                 "reason", reason, NULL);
    }
    r->fired_ms = clock_elapsed_ms();
    if (keep_is_closed(r) || period->begin_ms < r->period.begin_ms) {
        restart_walk(r);
    }
    keep_advance(r, KEEP_EXTEND);
    r->flushed = false;
    r->stale = true;
    if (period->begin_ms < r->period.begin_ms) {
        r->period.begin_ms = period->begin_ms;
        must_save = true;
    }
    if (period->end_ms > r->period.end_ms) {
        r->period.end_ms = period->end_ms;
    }
    if (rest_ms > 0 && r->sequel.epoch != 0) { /* Its sequel has begun. */
        rest_ms += (int64_t)r->fired_ms;
    }
    if (rest_ms > r->sequel.end_ms) {
        r->sequel.end_ms = rest_ms;
        must_save = true;
    }
    if (r->period.end_ms > r->lease_ms) {
        r->lease_ms =
            keep_plan_lease(r->period.end_ms, r->fired_ms - r->created_ms);
        must_save = true;
    }
    return must_save ? protect(r->keep, err) : 0;
}

/* An event in the past is found by the clock that the device had then. */
static struct stamp period_of(struct timebase *times, const struct trigger *t)
{
    uint64_t now_ms = clock_real_ms();
    uint64_t until_ms = t->until_ms != 0 ? t->until_ms : now_ms;
    struct stamp period = until_ms < now_ms ? timebase_locate(times, until_ms)
                                            : timebase_now(times);

    timebase_note_used(times, &period);
    period.end_ms += (int64_t)(until_ms - smaller_u64(until_ms, now_ms));
    period.begin_ms =
        period.end_ms -
        (int64_t)(t->before_ms +
                  (t->since_ms != 0 ? until_ms - t->since_ms : 0));
    period.end_ms += (int64_t)t->after_ms;
    return period;
}

/* Returns true if the share of a rule of @r has no space for one more clip of
 * its usual size. */
static bool fills_share(const struct keep_request *r)
{
    struct ring_usage u = {0};

    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        if (ring_usage(r->keep->ring, i, &u) && !u.ended && u.objects > 0 &&
            shares_names(r->order.prefix, u.rule.prefix) &&
            u.triggered_bytes + u.bytes / u.objects >
                u.capacity / 100 * RING_TRIGGERED_PERCENT) {
            return true;
        }
    }
    return false;
}

static const char *warning_of(const struct keep_request *r)
{
    if (r->tally.refused_objects > 0 ||
        (keep_is_walking(r) && r->partial.refused_objects > 0)) {
        return "some recordings of the period are not safe, because "
               "undelivered triggers fill their half of the keep rule's size";
    }
    if (!keep_is_closed(r) && fills_share(r)) {
        return "what is still being recorded of the period may not be safe, "
               "because undelivered triggers fill their half of the keep "
               "rule's size";
    }
    return NULL;
}

/* Returns NULL if there is no place for another trigger. */
static struct keep_request *add_trigger(struct keep *k, const struct trigger *t,
                                        const struct stamp *period)
{
    struct keep_request *r;

    if (!has_room(k, true) && !forget_a_trigger(k)) {
        return NULL;
    }
    r = keep_add_request(k);
    r->trigger = true;
    r->order.id = rng_u64() | 1;
    r->order.urgent = t->urgent;
    memcpy(r->order.prefix, t->prefix, sizeof t->prefix);
    memcpy(r->reason, t->reason, sizeof t->reason);
    r->period = *period;
    r->lease_ms = period->end_ms;
    r->sequel.end_ms = rest_of(ring_timebase(k->ring), t, period);
    keep_survey_recall(r);
    return r;
}

/* It comes after the trigger's own period is marked, and so takes only the
 * space that is left. A failure to save it is logged. */
static void add_extra_time(struct keep *k, const struct trigger *t,
                           struct stamp period)
{
    struct keep_request *r;

    period.end_ms = period.begin_ms;
    period.begin_ms -= (int64_t)t->waited_ms;
    r = has_room(k, true) ? add_trigger(k, t, &period) : NULL;
    if (r != NULL) {
        r->order.uncertain = true;
        (void)protect(k, NULL);
    }
}

int keep_trigger(struct keep *k, const struct trigger *given,
                 struct trigger_answer *out, struct err *err)
{
    struct trigger t = *given;
    struct keep_request *r;
    struct stamp period;
    int code = trigger_finish(&t, clock_real_ms(), err);

    if (code != 0) {
        return code;
    }
    if (!keeps(k, t.prefix)) {
        return err_set(err, ERR_BAD_INPUT, "%s",
                       keeps(k, "") ? "prefix: this device keeps nothing there"
                                    : "this device keeps no recordings, "
                                      "because its policy has no keep rule");
    }
    period = period_of(ring_timebase(k->ring), &t);
    k->triggers++;
    r = find_overlapping(k, &t, &period);
    if (r != NULL) {
        code = extend(r, &t, &period, err);
    } else if ((r = add_trigger(k, &t, &period)) != NULL) {
        code = protect(k, err);
    } else {
        k->triggers_refused++;
        return err_set(err, ERR_BUSY, "too many different triggers are open");
    }
    *out = (struct trigger_answer){r->order.id, warning_of(r)};
    if (!secure_clips(k)) {
        out->warning =
            "a clip that is being recorded is not safe, because its disk has "
            "failed";
    }
    if (code == 0 && t.since_ms == 0 && t.waited_ms > 0) {
        add_extra_time(k, &t, period);
    }
    return code;
}

/* Returns the trigger that @e belongs to, an unfinished one if possible. */
static struct keep_request *find_owner(struct keep *k,
                                       const struct ring_entry *e)
{
    struct keep_request *owner = NULL;

    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        if (r->trigger && !keep_is_extra_time(r) &&
            (owner == NULL || keep_is_finished(owner)) &&
            keep_survey_includes(r, e)) {
            owner = r;
        }
    }
    for (size_t i = 0; owner == NULL && i < KEEP_ENDED_MAX; i++) {
        if (k->ended[i] != NULL && keep_survey_includes(k->ended[i], e)) {
            owner = k->ended[i];
        }
    }
    return owner;
}

/* Some recorders give no sign of a clip before its end, so its trigger may be
 * over by then. If the cluster has heard that, it goes on under a new id. */
static void resume_trigger_of(struct keep *k, const struct ring_entry *e)
{
    struct keep_request *r = find_owner(k, e);
    struct trigger t = TRIGGER_DEFAULT;
    struct stamp period, sequel;

    if (r == NULL || !keep_is_finished(r)) {
        return;
    }
    k->must_save = true;
    if (!r->end_sent) {
        restart_walk(r);
        return;
    }
    t.urgent = r->order.urgent;
    memcpy(t.prefix, r->order.prefix, sizeof t.prefix);
    memcpy(t.reason, r->reason, sizeof t.reason);
    period = r->period; /* Making room may free @r. */
    sequel = r->sequel;
    r = add_trigger(k, &t, &period);
    if (r == NULL) {
        k->triggers_refused++;
        return;
    }
    r->sequel = sequel;
}

/* ---- life ---- */

int keep_new(struct loop *loop, struct intake *in, const char *data,
             uint64_t fetch_limit, struct keep **out, struct err *err)
{
    struct keep *k = mem_alloc(sizeof *k);
    int code;

    k->loop = loop;
    k->intake = in;
    k->ring = intake_ring(in);
    k->spool = intake_spool(in);
    k->data = data;
    k->fetch_limit = fetch_limit;
    k->started_ms = k->ticked_ms = clock_elapsed_ms();
    CHECK(k->ring != NULL);
    loop_timer_init(&k->timer, on_timer);
    code = keep_file_load(k, err);
    if (code == 0) {
        code = keep_eraser_new(k, &k->eraser, err);
    }
    if (code != 0) {
        keep_free(k);
        return code;
    }
    keep_queue_attach(k);
    *out = k;
    return 0;
}

static void on_arrival(void *arg, const struct ring_entry *entry)
{
    struct keep *k = arg;

    if (!keep_eraser_intercept(k->eraser, entry)) {
        resume_trigger_of(k, entry);
        keep_survey_arrived(k, entry);
    }
}

void keep_start(struct keep *k, struct sync *sync)
{
    k->sync = sync;
    ring_observe(k->ring, on_arrival, k);
    keep_eraser_review(k->eraser);
    follow_clocks(k, clock_elapsed_ms());
    (void)keep_refresh(k, PROTECT_MS);
    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        /* The cluster may have heard of its end, so it is not extended. */
        r->end_sent = keep_is_closed(r) && r->announced;
    }
    keep_schedule(k, 0);
    keep_listen(k);
    if (ring_in_use(k->ring)) {
        sync_reference_withdrawn(sync); /* A crash may have left an upload. */
    }
}

void keep_free(struct keep *k)
{
    if (k == NULL) {
        return;
    }
    k->prepaid_bytes = k->quota.used_bytes;
    if (k->dirty || k->must_save || k->prepaid_bytes > 0) {
        (void)keep_file_save(k, NULL);
    }
    loop_timer_clear(&k->timer);
    ring_observe(k->ring, NULL, NULL);
    spool_reference_attach(k->spool, NULL);
    while (k->count > 0) {
        keep_remove_request(k, k->count - 1);
    }
    for (size_t i = 0; i < KEEP_ENDED_MAX; i++) {
        free(k->ended[i]);
    }
    free(k->references.items);
    keep_eraser_free(k->eraser);
    free(k->histories);
    free(k);
}
