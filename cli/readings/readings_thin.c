#include "cli/readings/readings_thin.h"

#include <math.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/number.h"

constexpr uint64_t GAP_FACTOR = 3;
constexpr uint64_t GAP_MIN_MS = 1000; /* A shorter pause may be jitter. */
constexpr size_t NEIGHBOURS = 3;      /* pauses on each side */

struct readings_bucket {
    struct readings_point low, high;
    uint64_t first_ms, end_ms; /* The end is 0 while it is empty. */
};

void readings_thin_init(struct readings_thin *t, struct readings_span period,
                        size_t points_max)
{
    CHECK(period.since_ms < period.until_ms);
    CHECK(points_max >= 2);
    t->period = period;
    t->count = points_max / 2;
    t->step_ms = (period.until_ms - period.since_ms - 1) / t->count + 1;
    t->buckets = mem_calloc(t->count, sizeof *t->buckets);
}

void readings_thin_close(struct readings_thin *t)
{
    free(t->buckets);
    t->buckets = nullptr;
}

/* Of equal values, the first is the low one and the last the high one, so that
 * a level line keeps its ends. */
static bool is_below(struct readings_point a, struct readings_point b)
{
    return a.value < b.value || (a.value == b.value && a.time_ms < b.time_ms);
}

void readings_thin_add(struct readings_thin *t, struct readings_point p)
{
    struct readings_bucket *b;

    CHECK(isfinite(p.value));
    if (!readings_span_has(t->period, p.time_ms)) {
        return;
    }
    b = &t->buckets[(p.time_ms - t->period.since_ms) / t->step_ms];
    if (b->end_ms == 0) {
        *b = (struct readings_bucket){p, p, p.time_ms, p.time_ms + 1};
    }
    b->low = is_below(p, b->low) ? p : b->low;
    b->high = is_below(b->high, p) ? p : b->high;
    b->first_ms = smaller_u64(b->first_ms, p.time_ms);
    b->end_ms = larger_u64(b->end_ms, p.time_ms + 1);
}

static size_t put_bucket(const struct readings_bucket *b,
                         struct readings_point *out)
{
    bool rises = b->low.time_ms <= b->high.time_ms;

    if (b->end_ms == 0) {
        return 0;
    }
    out[0] = rises ? b->low : b->high;
    if (!is_below(b->low, b->high)) {
        return 1;
    }
    out[1] = rises ? b->high : b->low;
    return 2;
}

/* ---- gaps ---- */

static uint64_t median(const uint64_t *pauses, size_t count)
{
    uint64_t sorted[NEIGHBOURS];

    CHECK(count <= NEIGHBOURS);
    if (count == 0) {
        return 0;
    }
    memcpy(sorted, pauses, count * sizeof *pauses);
    qsort(sorted, count, sizeof *sorted, order_u64);
    return sorted[(count - 1) / 2];
}

/* The slower side counts, because a device may change its rate. A side with one
 * pause shows no rate, and counts only if the other shows none either. */
static bool is_gap(const uint64_t *pauses, size_t count, size_t i)
{
    size_t before = smaller_u64(i, NEIGHBOURS);
    size_t after = smaller_u64(count - i - 1, NEIGHBOURS);
    uint64_t usual_ms;

    before = before == 1 && after > 1 ? 0 : before;
    after = after == 1 && before > 1 ? 0 : after;
    usual_ms = larger_u64(median(pauses + i - before, before),
                          median(pauses + i + 1, after));
    return count > 1 &&
           pauses[i] > larger_u64(GAP_FACTOR * usual_ms, GAP_MIN_MS);
}

/* A gap takes the place of an empty bucket, so it adds to no bound. */
size_t readings_thin_points(const struct readings_thin *t,
                            struct readings_point *out)
{
    uint64_t *pauses = mem_calloc(t->count, sizeof *pauses);
    size_t *filled = mem_calloc(t->count, sizeof *filled);
    size_t count = 0, written = 0;

    for (size_t i = 0; i < t->count; i++) {
        if (t->buckets[i].end_ms != 0) {
            filled[count++] = i;
        }
    }
    for (size_t i = 0; i + 1 < count; i++) {
        pauses[i] = t->buckets[filled[i + 1]].first_ms + 1 -
                    t->buckets[filled[i]].end_ms;
    }
    for (size_t i = 0; i < count; i++) {
        const struct readings_bucket *b = &t->buckets[filled[i]];

        written += put_bucket(b, out + written);
        if (i + 1 < count && filled[i + 1] > filled[i] + 1 &&
            is_gap(pauses, count - 1, i)) {
            out[written++] = (struct readings_point){b->end_ms, NAN};
        }
    }
    CHECK(written <= 2 * t->count);
    free(pauses);
    free(filled);
    return written;
}

/* ---- tails ---- */

static void remove_points(struct readings_tail *t, size_t from, size_t to)
{
    memmove(t->points + from, t->points + to,
            (t->count - to) * sizeof *t->points);
    t->count -= to - from;
}

/* Leaves at most @kept_max of the first @count points. */
static void thin_oldest(struct readings_tail *t, size_t count, size_t kept_max)
{
    const struct readings_span span = {t->points[0].time_ms,
                                       t->points[count - 1].time_ms + 1};
    struct readings_thin thin;
    size_t kept = 0;

    CHECK(kept_max < count && count <= t->count);
    readings_thin_init(&thin, span, kept_max);
    for (size_t i = 0; i < count; i++) {
        readings_thin_add(&thin, t->points[i]);
    }
    for (size_t i = 0; i < thin.count; i++) {
        kept += put_bucket(&thin.buckets[i], t->points + kept);
    }
    readings_thin_close(&thin);
    remove_points(t, kept, count);
}

static void resize(struct readings_tail *t, size_t capacity)
{
    t->points = mem_realloc(t->points, capacity * sizeof *t->points);
    t->capacity = capacity;
}

void readings_tail_fit(struct readings_tail *t, size_t max)
{
    CHECK(max >= READINGS_TAIL_MIN);
    if (t->count >= max) {
        thin_oldest(t, t->count - max / 4 * 3, max / 8);
    }
    if (t->capacity > max) {
        resize(t, max);
    }
}

void readings_tail_add(struct readings_tail *t, struct readings_point p,
                       size_t max)
{
    size_t at;

    readings_tail_fit(t, max);
    at = array_lower_bound(t->points, t->count, sizeof p, p.time_ms + 1);
    if (at > 0 && t->points[at - 1].time_ms == p.time_ms &&
        t->points[at - 1].value == p.value) {
        return;
    }
    if (t->count == t->capacity) {
        resize(t, smaller_u64(larger_u64(2 * t->count, 1), max));
    }
    memmove(t->points + at + 1, t->points + at, (t->count - at) * sizeof p);
    t->points[at] = p;
    t->count++;
}

void readings_tail_drop(struct readings_tail *t, uint64_t before_ms)
{
    size_t old =
        array_lower_bound(t->points, t->count, sizeof *t->points, before_ms);

    if (old > 0) {
        remove_points(t, 0, old);
    }
}
