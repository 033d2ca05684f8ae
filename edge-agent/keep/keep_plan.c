#include "edge-agent/keep/keep_plan.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/number.h"
#include "base/units.h"
#include "base/wire.h"
#include "crypto/digest.h"

#define LEASE_MIN_MS 1000
#define LEASE_MAX_MS 60000 /* A crash adds at most this to a trigger. */
#define REPORT_GAP_MIN_MS 1000
#define REPORT_GAP_MAX_MS (10 * 60 * 1000)

enum keep_stage keep_plan_stage(enum keep_stage from, enum keep_event event)
{
    switch (event) {
        case KEEP_CLOSE:
            CHECK(from == KEEP_OPEN);
            return KEEP_CLOSED;
        case KEEP_FINISH:
            CHECK(from == KEEP_OPEN || from == KEEP_CLOSED);
            return from == KEEP_OPEN ? KEEP_CUT_SHORT : KEEP_DONE;
        case KEEP_RESUME:
            return from == KEEP_OPEN || from == KEEP_CUT_SHORT ? KEEP_OPEN
                                                               : KEEP_CLOSED;
        case KEEP_EXTEND:
            break;
    }
    return KEEP_OPEN;
}

enum keep_walk_state keep_plan_walk(enum keep_walk_state from,
                                    enum keep_walk_event event)
{
    bool has_tally = from >= KEEP_RESTING;

    switch (event) {
        case KEEP_WALK_BEGINS:
            CHECK(from == KEEP_UNSURVEYED || from == KEEP_RESTING);
            return has_tally ? KEEP_WALKING : KEEP_FIRST_WALK;
        case KEEP_WALK_ENDS:
            CHECK(from == KEEP_FIRST_WALK || from == KEEP_WALKING);
            return KEEP_RESTING;
        case KEEP_WALK_ABORTS:
            break;
    }
    return has_tally ? KEEP_RESTING : KEEP_UNSURVEYED;
}

enum keep_match keep_plan_match(struct dated wanted, struct dated object)
{
    if (object.end_ms < wanted.begin_ms || object.begin_ms > wanted.end_ms) {
        return KEEP_OUTSIDE;
    }
    if (object.certainty == TIME_UNKNOWN || wanted.certainty == TIME_UNKNOWN) {
        return KEEP_PERHAPS;
    }
    return KEEP_INSIDE;
}

struct ring_entry keep_plan_state(struct ring_entry e, struct keep_demand d)
{
    if (e.state == RING_DELIVERED) {
        return e;
    }
    if (d.triggered && d.may_trigger) {
        e.state = RING_TRIGGERED;
    } else if (e.state == RING_KEPT && d.requested && d.may_request) {
        e.state = RING_REQUESTED;
    } else if (e.state == RING_TRIGGERED && d.gave_way && !d.triggered &&
               !d.in_doubt) {
        e.state = RING_KEPT;
    } else if (e.state == RING_REQUESTED && d.cancelled) {
        e.urgent = false;
        /* One in doubt must keep its number, or it could be stored twice. */
        if (!d.requested && !d.triggered && !d.in_doubt) {
            e.state = RING_KEPT;
        }
    }
    e.urgent = e.state != RING_KEPT && (e.urgent || d.urgent);
    return e;
}

void keep_plan_other_key(const struct ring_object *o, struct buf *out)
{
    const char *end = o->key + o->key_len;
    const char *dot =
        memrchr(o->key + o->name_at, '.', o->key_len - o->name_at);
    uint8_t identity[16];

    if (dot == NULL || memchr(dot, '/', (size_t)(end - dot)) != NULL) {
        dot = end;
    }
    store_u64(identity, o->entry.id);
    store_u64(identity + 8, (uint64_t)o->entry.stamp.end_ms);
    buf_append(out, o->key, (size_t)(dot - o->key));
    buf_printf(out, "~%08x", (unsigned)crc32c(0, identity, sizeof identity));
    buf_append(out, dot, (size_t)(end - dot));
}

struct stamp keep_plan_credit(const struct ring_entry *e)
{
    struct stamp s = ring_recorded(e);

    if (!e->is_exact && s.begin_ms < 0 && s.end_ms >= 0) {
        s.begin_ms = 0;
    }
    return s;
}

struct period keep_plan_bridge(const struct periods *s, struct period p)
{
    struct period wider = p;

    for (size_t i = 0; i < s->count; i++) {
        const struct period *other = &s->at[i];

        if (other->to_ms < p.from_ms &&
            p.from_ms - other->to_ms < KEEP_SEAM_MS) {
            wider.from_ms = other->to_ms;
        }
        if (other->from_ms > p.to_ms &&
            other->from_ms - p.to_ms < KEEP_SEAM_MS) {
            wider.to_ms = other->from_ms;
        }
    }
    return wider;
}

void keep_plan_cover(struct periods *s, struct period p,
                     enum periods_rounding how)
{
    if (p.from_ms < p.to_ms) {
        periods_add(s, keep_plan_bridge(s, p), how);
    }
}

void keep_plan_vouch(struct periods *exact, struct period p)
{
    if (p.from_ms >= p.to_ms) {
        return;
    }
    p.from_ms -= smaller_u64(p.from_ms, KEEP_SEAM_MS / 2);
    p.to_ms += KEEP_SEAM_MS / 2;
    periods_add(exact, p, PERIODS_INWARD);
}

bool keep_plan_lacks(const struct periods *whole, const struct periods *part,
                     struct period within)
{
    struct periods rest = *whole;

    for (size_t i = 0; i < part->count; i++) {
        periods_remove(&rest, part->at[i].from_ms, part->at[i].to_ms,
                       PERIODS_INWARD);
    }
    for (size_t i = 0; i < rest.count; i++) {
        if (larger_u64(rest.at[i].from_ms, within.from_ms) + KEEP_SEAM_MS <=
            smaller_u64(rest.at[i].to_ms, within.to_ms)) {
            return true;
        }
    }
    return false;
}

int64_t keep_plan_lease(int64_t end_ms, uint64_t age_ms)
{
    return end_ms +
           (int64_t)smaller_u64(LEASE_MIN_MS + age_ms / 2, LEASE_MAX_MS);
}

uint64_t keep_plan_report_gap_ms(uint64_t age_ms)
{
    return smaller_u64(larger_u64(age_ms / 16, REPORT_GAP_MIN_MS),
                       REPORT_GAP_MAX_MS);
}

bool keep_plan_has_token(uint64_t full_ms, uint64_t now_ms, uint64_t gap_ms)
{
    return full_ms <= now_ms + (KEEP_BURST - 1) * gap_ms;
}

uint64_t keep_plan_take_token(uint64_t full_ms, uint64_t now_ms,
                              uint64_t gap_ms)
{
    return smaller_u64(larger_u64(full_ms, now_ms) + gap_ms,
                       now_ms + KEEP_BURST * gap_ms);
}

void keep_plan_turn_day(struct keep_quota *q, uint64_t limit, uint64_t clock_ms,
                        uint64_t passed_ms)
{
    uint64_t day = clock_ms / DAY_MS;

    q->run_ms += passed_ms;
    /* The extra hour lets a clock that is right come first. */
    if (day > q->day || q->run_ms >= DAY_MS + HOUR_MS) {
        q->used_bytes -= smaller_u64(q->used_bytes, limit);
        q->day = larger_u64(q->day, day);
        q->run_ms = 0;
    }
}
