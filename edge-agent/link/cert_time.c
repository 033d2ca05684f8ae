#include "edge-agent/link/cert_time.h"

#include <stdio.h>

#include "base/number.h"
#include "base/text.h"
#include "base/units.h"

#define YEAR_MS (365 * DAY_MS)

uint64_t cert_time_ms(int year, int month, int day, int hour, int minute,
                      int second)
{
    char text[80];
    uint64_t ms;

    snprintf(text, sizeof text, "%04d%02d%02dT%02d%02d%02dZ", year, month, day,
             hour, minute, second);
    return text_parse_basic8601(text, &ms) ? ms : 0;
}

uint64_t cert_time_now(uint64_t clock_ms, int64_t skew_ms, uint64_t floor_ms,
                       bool *known)
{
    uint64_t floor =
        floor_ms > CERT_TIME_FLOOR_MS ? floor_ms : CERT_TIME_FLOOR_MS;
    bool before = skew_ms < 0 && (uint64_t)-skew_ms > clock_ms;
    uint64_t moved = before ? 0 : clock_ms + (uint64_t)skew_ms;
    uint64_t low = moved < clock_ms ? moved : clock_ms;
    uint64_t high = moved < clock_ms ? clock_ms : moved;

    *known = high >= floor;
    return low >= floor ? low : *known ? high : floor;
}

bool cert_time_is_due(uint64_t not_before_ms, uint64_t not_after_ms,
                      uint64_t now_ms)
{
    uint64_t life_ms = not_after_ms - not_before_ms;

    return now_ms > not_before_ms + life_ms / 3 * 2 ||
           (life_ms >= YEAR_MS && now_ms + YEAR_MS > not_after_ms + WEEK_MS);
}

uint64_t cert_time_sure(uint64_t clock_ms, uint64_t heard_ms)
{
    uint64_t heard =
        heard_ms > CERT_TIME_FLOOR_MS ? heard_ms : CERT_TIME_FLOOR_MS;

    return clock_ms >= CERT_TIME_FLOOR_MS && clock_ms < heard ? clock_ms
                                                              : heard;
}

uint64_t cert_time_agreed(uint64_t clock_ms, uint64_t counted_ms,
                          uint64_t heard_ms)
{
    uint64_t own = clock_ms >= CERT_TIME_FLOOR_MS ? clock_ms : counted_ms;

    return cert_time_sure(larger_u64(own, CERT_TIME_FLOOR_MS), heard_ms);
}
