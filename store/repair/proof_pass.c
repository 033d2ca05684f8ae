#include "store/repair/proof_pass.h"

#include <string.h>
#include <sys/param.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/wire.h"
#include "meta/tables/objects/command_proof.h"

#define VERSION 1
/* The first lap takes this share of the interval, and leaves the rest for the
 * chunks that it has missed. */
#define LAP_SHARE 0.875
/* The pauses between laps double, so an outage delays a pass by at most its own
 * length again. */
#define RETRY_FIRST_MS 1000
#define RETRY_MOST_MS ((uint64_t)3600 * 1000)
#define RETRY_DOUBLINGS_MAX 32
/* Leaders may disagree by this much. A stored time that lies further ahead
 * comes from a wrong clock, and is not waited for. */
#define SKEW_MS 60000

/* A small store is proved in few batches, so that its drives can sleep. A large
 * one gets larger batches, because each is a write to the catalogue. */
#define BATCHES 1024
#define BATCH_COST_MIN ((uint64_t)16 << 20)
#define BATCH_COST_MAX ((uint64_t)256 << 20)

/* That is a small share of a core, and a billion objects in three hours. */
#define ROWS_PER_MS 100

#define NUMBERS(X) \
    X(era)         \
    X(first_ms)    \
    X(began_ms)    \
    X(proved_ms)   \
    X(end_body)    \
    X(lap)         \
    X(hash)        \
    X(chunk)       \
    X(step_ms)     \
    X(cost)

_Static_assert(sizeof(struct proof_pass) <= META_PROOF_STATE_MAX,
               "the encoding is no longer than the struct");

/* ---- spans ---- */

/* Returns the index of the span that is nearest to its successor. */
static size_t find_narrowest_gap(const struct proof_span *spans, size_t count)
{
    size_t best = 0;

    for (size_t i = 1; i + 1 < count; i++) {
        if (spans[i + 1].first - spans[i].last <
            spans[best + 1].first - spans[best].last) {
            best = i;
        }
    }
    return best;
}

static void spans_add(struct proof_spans *s, struct proof_span added)
{
    struct proof_span all[PROOF_SPANS_MAX + 1];
    size_t count = 0, i = 0;

    CHECK(added.first <= added.last);
    CHECK(added.last <= META_WALK_BODY_MAX);
    while (i < s->count && s->items[i].last < added.first) {
        all[count++] = s->items[i++];
    }
    for (; i < s->count && s->items[i].first <= added.last; i++) {
        added.first = MIN(added.first, s->items[i].first);
        added.last = MAX(added.last, s->items[i].last);
    }
    all[count++] = added;
    while (i < s->count) {
        all[count++] = s->items[i++];
    }
    if (count > PROOF_SPANS_MAX) {
        i = find_narrowest_gap(all, count--);
        all[i + 1].first = all[i].first;
        memmove(&all[i], &all[i + 1], (count - i) * sizeof *all);
    }
    memcpy(s->items, all, count * sizeof *all);
    s->count = count;
}

/* ---- the stored bytes ---- */

static void put_spans(struct buf *out, const struct proof_spans *s)
{
    put_u8(out, (uint8_t)s->count);
    for (size_t i = 0; i < s->count; i++) {
        put_u64(out, s->items[i].first);
        put_u64(out, s->items[i].last);
    }
}

static bool get_spans(struct wire_reader *in, struct proof_spans *s)
{
    uint64_t lowest = 0;

    s->count = get_u8(in);
    if (s->count > PROOF_SPANS_MAX) {
        return false;
    }
    for (size_t i = 0; i < s->count; i++) {
        struct proof_span *span = &s->items[i];
        span->first = get_u64(in);
        span->last = get_u64(in);
        if (span->first < lowest || span->last < span->first ||
            span->last > META_WALK_BODY_MAX) {
            return false;
        }
        lowest = span->last + 1;
    }
    return true;
}

void proof_pass_encode(const struct proof_pass *p, struct buf *out)
{
    put_u8(out, VERSION);
    put_u8(out, p->is_unaffected);
#define X(field) put_u64(out, p->field);
    NUMBERS(X)
#undef X
    put_spans(out, &p->ahead);
    put_spans(out, &p->missed);
}

struct proof_pass proof_pass_decode(const void *bytes, size_t len, uint64_t era)
{
    struct proof_pass p = {0};
    struct wire_reader in;
    uint8_t version;

    wire_init(&in, bytes, len);
    version = get_u8(&in);
    p.is_unaffected = get_u8(&in) == 1;
#define X(field) p.field = get_u64(&in);
    NUMBERS(X)
#undef X
    if (version != VERSION || !get_spans(&in, &p.ahead) ||
        !get_spans(&in, &p.missed) || !wire_done(&in) ||
        p.end_body >= META_WALK_BODY_MAX) {
        return (struct proof_pass){.era = era};
    }
    if (p.era != era) {
        return (struct proof_pass){.is_unaffected = p.is_unaffected,
                                   .era = era};
    }
    return p;
}

/* ---- changes ---- */

bool proof_pass_is_walking(const struct proof_pass *p)
{
    return p->ahead.count > 0;
}

bool proof_pass_is_resting(const struct proof_pass *p)
{
    return p->ahead.count == 0 && p->missed.count > 0;
}

bool proof_pass_drop_future(struct proof_pass *p, uint64_t now_ms)
{
    const uint64_t latest_ms = now_ms + SKEW_MS;

    if (MAX(p->began_ms, p->proved_ms) <= latest_ms) {
        return false;
    }
    *p = (struct proof_pass){
        .is_unaffected = p->is_unaffected,
        .era = p->era,
        .first_ms = MIN(p->first_ms, now_ms),
        .proved_ms = p->proved_ms <= latest_ms ? p->proved_ms : 0};
    return true;
}

void proof_pass_begin(struct proof_pass *p, uint64_t now_ms, uint64_t end_body)
{
    p->began_ms = MAX(now_ms, 1); /* A machine may boot in 1970. */
    p->first_ms =
        p->first_ms != 0 ? MIN(p->first_ms, p->began_ms) : p->began_ms;
    p->end_body = end_body;
    p->lap = p->hash = p->chunk = p->cost = 0;
    p->ahead.count = p->missed.count = 0;
    spans_add(&p->ahead, (struct proof_span){0, META_WALK_BODY_MAX});
}

bool proof_pass_covers(const struct proof_pass *p, uint64_t body,
                       uint64_t written_ms)
{
    return body <= p->end_body || written_ms <= p->began_ms;
}

void proof_pass_miss(struct proof_pass *p, struct proof_span bodies)
{
    CHECK(proof_pass_is_walking(p));
    spans_add(&p->missed, bodies);
}

void proof_pass_advance(struct proof_pass *p, struct meta_place to,
                        uint64_t chunk)
{
    struct proof_span *span = &p->ahead.items[0];

    CHECK(proof_pass_is_walking(p));
    CHECK(to.body >= span->first);
    if (to.body <= span->last) {
        span->first = to.body;
        p->hash = to.hash;
        p->chunk = chunk;
        return;
    }
    memmove(span, span + 1, --p->ahead.count * sizeof *span);
    p->hash = p->chunk = 0;
    if (p->ahead.count == 0 && p->missed.count == 0) {
        p->proved_ms = p->began_ms;
    }
}

void proof_pass_charge(struct proof_pass *p, uint64_t began_ms, uint64_t cost,
                       uint64_t batch_cost)
{
    p->step_ms = began_ms;
    p->cost = cost + (p->cost < batch_cost ? p->cost : 0);
}

void proof_pass_retry(struct proof_pass *p)
{
    CHECK(proof_pass_is_resting(p));
    p->ahead = p->missed;
    p->missed.count = 0;
    p->lap++;
    p->cost = 0;
    spans_add(&p->ahead,
              (struct proof_span){p->end_body + 1, META_WALK_BODY_MAX});
}

/* ---- what comes next ---- */

static uint64_t after(uint64_t stored_ms, uint64_t pause_ms, uint64_t now_ms)
{
    return stored_ms > now_ms + SKEW_MS ? now_ms : stored_ms + pause_ms;
}

uint64_t proof_pass_batch_cost(uint64_t total_cost)
{
    return MIN(MAX(total_cost / BATCHES, BATCH_COST_MIN), BATCH_COST_MAX);
}

uint64_t proof_pass_paced_ms(const struct proof_pass *p, uint64_t now_ms,
                             uint64_t interval_ms, uint64_t total_cost)
{
    double share;

    if (!proof_pass_is_walking(p) || total_cost == 0 ||
        p->cost < proof_pass_batch_cost(total_cost)) {
        return 0;
    }
    share = (double)MIN(p->cost, total_cost) / (double)total_cost;
    return after(p->step_ms,
                 (uint64_t)(share * LAP_SHARE * (double)interval_ms), now_ms);
}

uint64_t proof_pass_read_rest_ms(uint64_t rows)
{
    return rows / ROWS_PER_MS;
}

static uint64_t next_pass_ms(const struct proof_pass *p,
                             const struct proof_facts *f)
{
    if (p->began_ms == 0) {
        return f->paced_ms;
    }
    if (f->interval_ms == PROOF_NEVER) {
        return PROOF_NEVER;
    }
    return MAX(after(p->began_ms, f->interval_ms, f->now_ms), f->paced_ms);
}

static uint64_t next_lap_ms(const struct proof_pass *p, uint64_t now_ms)
{
    unsigned doublings = (unsigned)MIN(p->lap - 1, RETRY_DOUBLINGS_MAX);

    if (p->lap == 0) {
        return 0;
    }
    return after(p->step_ms,
                 backoff_ms(doublings, RETRY_FIRST_MS, RETRY_MOST_MS), now_ms);
}

struct proof_plan proof_pass_plan(const struct proof_pass *p,
                                  const struct proof_facts *f)
{
    const struct proof_plan begin = {PROOF_BEGIN, next_pass_ms(p, f)};
    const struct proof_plan retry = {PROOF_RETRY, next_lap_ms(p, f->now_ms)};

    if (proof_pass_is_walking(p)) {
        return (struct proof_plan){PROOF_CONTINUE, f->paced_ms};
    }
    /* A move may have copied a wrong shard just before it was repaired. A lap
     * would not see that copy until the move has ended. */
    if (!proof_pass_is_resting(p) || f->slots_move) {
        return begin;
    }
    /* A pass that took the whole interval still gets its second lap. */
    if (p->lap == 0 || MAX(retry.due_ms, f->now_ms) < begin.due_ms) {
        return retry;
    }
    return begin;
}
