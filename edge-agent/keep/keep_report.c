/* keep_report.c: tells the cluster what the device holds and how far each
 * request has come, as often as a paid link can afford. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/backoff.h"
#include "base/buf.h"
#include "base/clock.h"
#include "base/json/json_write.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "base/units.h"
#include "crypto/digest.h"
#include "edge-agent/keep/keep_internal.h"
#include "edge-agent/sync/sync_reference.h"

#define HOLDINGS_GAP_MIN_MS 2000
#define TRIGGER_GAP_MS (2 * 60 * 1000)
/* No event keeps a sensor firing so long. */
#define ENDLESS_MS (10 * 60 * 1000)
#define HOLDINGS_PERIODS_MAX 128 /* of all rules; requests need room too */
#define ENVELOPE_BYTES 1024      /* for what the caller adds to a state */

_Static_assert(RING_RULES_MAX <= KEEP_RULES_MAX, "a report names all rules");

/* ---- progress ---- */

static const char *waiting_reason(const struct keep_request *r)
{
    const struct keep *k = r->keep;

    if (keep_is_finished(r)) {
        return "";
    }
    if (k->feed_failed && k->is_read_only) {
        return "the device's disk is read-only; run its agent on a writable "
               "copy of its data folder";
    }
    if (r->tally.incomplete || k->feed_failed) {
        return "the device's disk has failed";
    }
    if (r->tally.pending_objects == 0) {
        return keep_is_closed(r) ? "" : "the period is still being recorded";
    }
    if (k->references.paused) {
        return "the device must first carry out an erasure";
    }
    for (size_t i = 0; i < k->references.count; i++) {
        const struct spool_reference *first = &k->references.items[i];

        if (first->urgent == r->order.urgent && first->limited != r->trigger) {
            return sync_reference_waiting(k->sync, first);
        }
    }
    return "";
}

static void find_pending(const struct keep_request *r, struct keep_progress *p)
{
    const struct keep_tally *t = &r->tally;

    for (size_t i = 0; i < t->pending.count; i++) {
        periods_add(&p->pending,
                    keep_plan_bridge(&r->delivered, t->pending.at[i]),
                    PERIODS_OUTWARD);
    }
    if (t->incomplete || !keep_is_closed(r)) {
        const struct period rest = {t->incomplete ? 0 : t->latest_ms,
                                    p->until_ms, 0};

        keep_plan_cover(&p->pending, rest, PERIODS_OUTWARD);
    }
}

static void name_gaps(const struct keep_request *r, struct keep_progress *p)
{
    for (unsigned rule = 0; rule < RING_RULES_MAX; rule++) {
        size_t len = strlen(p->gaps_under);
        struct ring_usage u = {0};

        if (r->has_gaps[rule] && ring_usage(r->keep->ring, rule, &u)) {
            snprintf(p->gaps_under + len, sizeof p->gaps_under - len,
                     "%s\"%s\"", len > 0 ? ", " : "", u.rule.prefix);
        }
    }
    /* The text may have been cut within a character. */
    for (size_t len = strlen(p->gaps_under); !text_utf8(p->gaps_under, len);) {
        p->gaps_under[--len] = '\0';
    }
}

/* Writes the request's progress to @out, and returns its checksum. */
static uint32_t render(const struct keep_request *r, struct buf *out)
{
    const struct period period = keep_survey_period(keep_survey_dates(r));
    struct json_writer w = {.out = out};
    struct keep_progress p = {
        .id = r->order.id,
        .trigger = r->trigger,
        .since_ms = period.from_ms,
        .until_ms = period.to_ms,
        .urgent = r->order.urgent,
        .finished = keep_is_finished(r),
        .lacks_init = r->lacks_init,
        .delivered = r->delivered,
        .delivered_objects = r->delivered_objects,
        .delivered_bytes = r->delivered_bytes,
        .pending_objects = r->tally.pending_objects,
        .pending_bytes = r->tally.pending_bytes,
        .unprotected_bytes = r->tally.unprotected_bytes,
        .uncertain_objects = r->tally.uncertain_objects,
        .unconfirmed_objects = r->tally.unconfirmed_objects,
    };

    memcpy(p.prefix, r->order.prefix, sizeof p.prefix);
    /* A trigger's prefix may be a name that is to stay sealed. */
    if (r->trigger && sync_reference_seals_names(r->keep->sync)) {
        p.prefix[0] = '\0';
    }
    memcpy(p.reason, r->reason, sizeof p.reason);
    snprintf(p.waiting_reason, sizeof p.waiting_reason, "%s",
             waiting_reason(r));
    /* With many separate clips, only the walk has them all. */
    for (size_t i = 0; i < r->tally.delivered.count; i++) {
        keep_plan_cover(&p.delivered, r->tally.delivered.at[i],
                        PERIODS_OUTWARD);
    }
    find_pending(r, &p);
    name_gaps(r, &p);
    keep_progress_partition(&p, &r->exact);
    buf_clear(out);
    keep_progress_write(&w, &p);
    return crc32c(0, out->data, out->len);
}

static bool may_announce(const struct keep *k)
{
    size_t count = 0;

    for (size_t i = 0; i < k->count; i++) {
        count += k->requests[i]->announced;
    }
    return count < KEEP_ANNOUNCED_MAX;
}

static bool is_due(const struct keep_request *r, uint64_t now_ms)
{
    const struct keep *k = r->keep;
    struct buf text = {0};
    bool changed;

    if (!keep_is_surveyed(r)) {
        return false;
    }
    if (r->trigger &&
        (!keep_plan_has_token(k->triggers_bucket_ms, now_ms, TRIGGER_GAP_MS) ||
         keep_now(k).certainty != TIME_CONFIRMED)) {
        return false;
    }
    if (keep_is_finished(r)) {
        return true;
    }
    if (r->reported_ms == 0) {
        return !r->trigger || r->announced || may_announce(k);
    }
    /* The progress of triggers leaves half of the tokens for their ends. */
    if (now_ms <
            r->reported_ms + keep_plan_report_gap_ms(now_ms - r->created_ms) ||
        (r->trigger && !keep_plan_has_token(k->triggers_bucket_ms, now_ms,
                                            TRIGGER_GAP_MS / 2))) {
        return false;
    }
    changed = render(r, &text) != r->acknowledged_crc;
    buf_free(&text);
    return changed;
}

static void write_requests(struct keep *k, struct json_writer *w,
                           uint64_t now_ms)
{
    struct buf text = {0};
    size_t count = 0;

    json_write_array(w, "requests");
    for (size_t i = 0; i < k->count; i++) {
        struct keep_request *r = k->requests[i];

        r->in_report = count < KEEP_STATE_REQUESTS_MAX &&
                       w->out->len + KEEP_PROGRESS_BYTES_MAX + ENVELOPE_BYTES <
                           KEEP_STATE_MAX &&
                       is_due(r, now_ms);
        if (!r->in_report) {
            continue;
        }
        count++;
        r->sent_crc = render(r, &text);
        buf_append(json_write_value(w, NULL), text.data, text.len);
        /* After a crash, a trigger must not go on under an id that has ended.
         */
        k->must_save |=
            r->trigger && (!r->announced || keep_is_finished(r) != r->end_sent);
        r->announced = r->trigger;
        r->end_sent = keep_is_finished(r);
    }
    json_write_end(w);
    buf_free(&text);
}

/* ---- holdings ---- */

static bool has_endless_trigger(const struct keep *k)
{
    for (size_t i = 0; i < k->count; i++) {
        const struct keep_request *r = k->requests[i];

        if (!keep_is_closed(r) && r->fired_ms - r->created_ms >= ENDLESS_MS) {
            return true;
        }
    }
    return false;
}

static uint32_t mix(uint32_t crc, uint64_t value)
{
    return crc32c(crc, &value, sizeof value);
}

/* This is asked every second, so it does not look at the periods. It is zero
 * for a device that keeps nothing. */
static struct keep_digest digest(const struct keep *k)
{
    const struct ring_counters counters = ring_counters(k->ring);
    struct keep_digest d = {0};
    struct ring_usage u = {0};

    if (!ring_in_use(k->ring)) {
        return d;
    }
    d.shape = mix(mix(keep_now(k).certainty, has_endless_trigger(k)),
                  k->triggers_refused + counters.damaged_objects);
    d.contents = mix(mix(0, k->timebase_version),
                     counters.evicted_objects + counters.expired_objects);
    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        if (ring_usage(k->ring, i, &u)) {
            const bool flags[] = {u.ended, u.objects > 0,
                                  u.capacity < u.rule.size,
                                  intake_is_recording(k->intake, i)};

            d.shape = crc32c(mix(d.shape, u.rule.size), flags, sizeof flags);
            d.contents = mix(mix(d.contents, u.objects), u.asked_bytes);
        }
    }
    return d;
}

static bool holdings_are_due(struct keep *k, uint64_t now_ms)
{
    const struct keep_digest d = digest(k);
    bool reshaped = d.shape != k->acknowledged.shape;
    uint64_t due_ms = k->holdings_ms + (reshaped ? 0 : k->holdings_gap_ms);

    if ((!reshaped && d.contents == k->acknowledged.contents) ||
        !keep_plan_has_token(k->holdings_bucket_ms, now_ms, HOUR_MS)) {
        return false;
    }
    if (now_ms < due_ms) {
        keep_schedule(k, due_ms - now_ms);
    }
    return now_ms >= due_ms;
}

struct census {
    const struct timebase *timebase;
    struct keep_holdings holdings;
    struct keep_holding *by_rule[RING_RULES_MAX];
};

static void add_span(void *arg, unsigned rule, const struct stamp *span,
                     uint64_t objects, uint64_t bytes)
{
    struct census *c = arg;
    struct keep_holding *h = c->by_rule[rule];
    struct period p = keep_survey_period(timebase_date(c->timebase, span));

    if (h == NULL || objects == 0) {
        return;
    }
    p.bytes = bytes;
    h->uncertain_objects += p.to_ms == 0 ? objects : 0;
    keep_plan_cover(&h->periods, p, PERIODS_OUTWARD);
}

static void write_holdings(struct keep *k, struct json_writer *w)
{
    static const enum keep_clock clocks[] = {
        [TIME_UNKNOWN] = KEEP_CLOCK_UNKNOWN,
        [TIME_DEVICE] = KEEP_CLOCK_DEVICE,
        [TIME_CONFIRMED] = KEEP_CLOCK_CONFIRMED};
    struct census *c = mem_alloc(sizeof *c);
    struct keep_holdings *all = &c->holdings;
    struct ring_usage u = {0};

    c->timebase = ring_timebase(k->ring);
    all->clock = clocks[keep_now(k).certainty];
    all->triggers_refused = k->triggers_refused;
    all->damaged_objects = ring_counters(k->ring).damaged_objects;
    all->trigger_endless = has_endless_trigger(k);
    all->fetch_limit = k->fetch_limit;
    for (unsigned i = 0; i < RING_RULES_MAX; i++) {
        struct keep_holding *h;

        if (!ring_usage(k->ring, i, &u)) {
            continue;
        }
        h = c->by_rule[i] = &all->rules[all->count++];
        snprintf(h->prefix, sizeof h->prefix, "%s", u.rule.prefix);
        h->size = u.rule.size;
        h->objects = u.objects;
        h->bytes = u.bytes;
        h->asked_bytes = u.asked_bytes;
        h->recording = intake_is_recording(k->intake, i);
        h->ended = u.ended;
        h->disk_limited = u.capacity < u.rule.size;
    }
    ring_periods(k->ring, add_span, c);
    for (size_t i = 0; i < all->count; i++) {
        periods_reduce(&all->rules[i].periods,
                       HOLDINGS_PERIODS_MAX / all->count, PERIODS_OUTWARD);
    }
    keep_holdings_write(w, all);
    free(c);
}

/* ---- the exchange ---- */

enum state_news keep_news(struct keep *k)
{
    uint64_t now_ms = clock_elapsed_ms();

    for (size_t i = 0; i < k->count; i++) {
        if (is_due(k->requests[i], now_ms)) {
            return STATE_PROGRESS;
        }
    }
    return holdings_are_due(k, now_ms) ? STATE_HOLDINGS : STATE_NO_NEWS;
}

void keep_report(struct keep *k, struct json_writer *w)
{
    uint64_t now_ms = clock_elapsed_ms();

    k->holdings_in_report = holdings_are_due(k, now_ms);
    if (k->holdings_in_report) {
        k->sent = digest(k);
        write_holdings(k, w);
    }
    write_requests(k, w, now_ms);
    if (k->must_save) {
        (void)keep_file_save(k, NULL);
    }
}

void keep_acknowledged(struct keep *k)
{
    uint64_t now_ms = clock_elapsed_ms();
    bool triggers = false;

    if (k->holdings_in_report) {
        k->holdings_gap_ms = backoff_next_ms(
            k->sent.shape == k->acknowledged.shape ? k->holdings_gap_ms : 0,
            HOLDINGS_GAP_MIN_MS, HOUR_MS);
        k->holdings_ms = now_ms;
        k->holdings_bucket_ms =
            keep_plan_take_token(k->holdings_bucket_ms, now_ms, HOUR_MS);
        k->acknowledged = k->sent;
        k->holdings_in_report = false;
    }
    for (size_t i = k->count; i-- > 0;) {
        struct keep_request *r = k->requests[i];

        if (!r->in_report) {
            continue;
        }
        triggers |= r->trigger;
        r->in_report = false;
        r->reported_ms = now_ms;
        r->acknowledged_crc = r->sent_crc;
        if (r->end_sent) {
            keep_retire_request(k, i);
        }
    }
    if (triggers) {
        k->triggers_bucket_ms =
            keep_plan_take_token(k->triggers_bucket_ms, now_ms, TRIGGER_GAP_MS);
    }
}
