#include "fleet/object_rate.h"

#include <stdbool.h>

#include "base/check.h"
#include "base/units.h"

static double lower(double a, double b)
{
    return a < b ? a : b;
}

static bool spans_an_hour(const struct object_rate *r)
{
    return r->last.time_ms >= r->start.time_ms + HOUR_MS;
}

static double scale_to_day(const struct object_rate *r, double objects)
{
    CHECK(spans_an_hour(r));
    if (objects < 0) {
        return 0;
    }
    return objects * (double)DAY_MS /
           (double)(r->last.time_ms - r->start.time_ms);
}

static double backlog_growth(const struct object_rate *r)
{
    return (double)r->last.backlog - (double)r->start.backlog;
}

uint64_t object_rate_note(struct object_rate *r, struct object_counts now)
{
    uint64_t added;

    /* A new card counts from 0, and a clock may be set back. */
    if (r->start.time_ms == 0 || now.delivered < r->last.delivered ||
        now.time_ms + HOUR_MS < r->start.time_ms) {
        *r = (struct object_rate){.start = now, .last = now};
        return 0;
    }
    added = now.delivered - r->last.delivered;
    r->last = now;
    if (spans_an_hour(r) && now.delivered > r->start.delivered) {
        /* A growing backlog does not count, since it may yet be gathered or
         * shed. */
        r->per_day[r->next] =
            scale_to_day(r, (double)(now.delivered - r->start.delivered) +
                                lower(backlog_growth(r), 0));
        r->next = (r->next + 1) % OBJECT_RATE_WINDOWS;
        r->start = now;
    }
    return added;
}

double object_rate_per_day(const struct object_rate *r)
{
    double rate = r->per_day[0];

    for (unsigned i = 1; i < OBJECT_RATE_WINDOWS; i++) {
        rate = lower(rate, r->per_day[i]);
    }
    if (spans_an_hour(r)) { /* the device has stopped, or waits for its hours */
        rate = lower(rate, scale_to_day(r, backlog_growth(r)));
    }
    return rate;
}

double object_cost_note(struct object_cost *c, struct catalogue_sample now)
{
    if (c->older.time_ms == 0 || now.time_ms < c->older.time_ms) {
        c->older = c->newer = now;
    }
    if (now.time_ms >= c->newer.time_ms + DAY_MS &&
        now.delivered > c->newer.delivered) {
        c->older = c->newer;
        c->newer = now;
    }
    if (now.bytes <= c->older.bytes || now.delivered <= c->older.delivered) {
        return 0;
    }
    /* Whatever exceeds the limit comes from other clients. */
    return lower((double)(now.bytes - c->older.bytes) /
                     (double)(now.delivered - c->older.delivered),
                 OBJECT_COST_MAX_BYTES);
}
