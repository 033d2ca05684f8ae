#include "fleet/habit.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/json.h"
#include "base/text.h"

#define WEEK_MS (7 * HABIT_DAY_MS)
#define MEMBER "{\"godwit_habit\":"

static uint64_t larger(uint64_t a, uint64_t b)
{
    return a > b ? a : b;
}

void habit_note(struct habit *h, uint64_t seen_ms, uint64_t now_ms)
{
    if (h->since_ms == 0 || h->since_ms > now_ms) {
        *h = (struct habit){.since_ms = now_ms};
        return;
    }
    if (now_ms <= seen_ms) { /* the clocks of two servers differ */
        return;
    }
    if (now_ms / WEEK_MS != seen_ms / WEEK_MS) {
        h->earlier_gap_ms = h->gap_ms;
        h->gap_ms = 0;
    }
    h->gap_ms = larger(h->gap_ms, now_ms - seen_ms);
}

uint64_t habit_limit_ms(const struct habit *h, uint64_t seen_ms)
{
    uint64_t gap = larger(h->gap_ms, h->earlier_gap_ms);
    bool learnt = h->since_ms != 0 && seen_ms >= h->since_ms + HABIT_DAY_MS;

    return larger(2 * gap, learnt ? HABIT_LIMIT_MIN_MS : HABIT_DAY_MS);
}

void habit_put(const struct habit *h, const char *report, size_t len,
               struct buf *out)
{
    const char *members = memchr(report, '{', len);
    size_t rest;

    CHECK(members != NULL);
    members++;
    rest = len - (size_t)(members - report);
    buf_str(out, MEMBER "{");
    put_json_u64(out, "since_ms", h->since_ms, false);
    put_json_u64(out, "gap_ms", h->gap_ms, false);
    put_json_u64(out, "earlier_gap_ms", h->earlier_gap_ms, true);
    /* Only an empty object has no quote. */
    buf_str(out, memchr(members, '"', rest) != NULL ? "}," : "}");
    buf_append(out, members, rest);
}

void habit_read(const char *stored, struct habit *out)
{
    *out = (struct habit){0};
    if (stored != NULL && text_starts(stored, MEMBER)) {
        const char *habit = stored + strlen(MEMBER);
        out->since_ms = json_u64(habit, "since_ms");
        out->gap_ms = json_u64(habit, "gap_ms");
        out->earlier_gap_ms = json_u64(habit, "earlier_gap_ms");
    }
}

void habit_strip(const char *stored, struct buf *out)
{
    size_t len = 0;
    const char *habit = text_starts(stored, MEMBER)
                            ? json_find(stored, "godwit_habit", &len)
                            : NULL;

    if (habit != NULL) {
        stored = habit + len + strspn(habit + len, " \t\r\n");
        stored += *stored == ',';
        buf_char(out, '{');
    }
    buf_str(out, stored);
}
