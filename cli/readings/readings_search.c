#include "cli/readings/readings_search.h"

#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "fleet/readings_name.h"

constexpr int HOUR_LEN = 11; /* 20261226T09 */
constexpr int YEAR_LEN = 4;
/* The end of 1970. A clock that shows less has never been set. */
constexpr uint64_t UNSET_END_MS = 365 * 24 * READINGS_HOUR_MS;

uint64_t readings_hour_of(uint64_t time_ms)
{
    return time_ms - time_ms % READINGS_HOUR_MS;
}

bool readings_span_has(struct readings_span s, uint64_t time_ms)
{
    return time_ms >= s.since_ms && time_ms < s.until_ms;
}

bool readings_spans_overlap(struct readings_span a, struct readings_span b)
{
    return a.since_ms < b.until_ms && b.since_ms < a.until_ms;
}

/* If the name does not say, the object's arrival does, unless the device's
 * clock is ahead. An hour's error of that clock is allowed for. */
uint64_t readings_taken_by(const struct readings_name *n, uint64_t received_ms)
{
    uint64_t end_ms = n->time_ms + READINGS_SPAN_MAX_MS;

    if (n->end_ms != 0) {
        end_ms = n->end_ms;
    } else if (received_ms >= n->time_ms) {
        end_ms = smaller_u64(end_ms, received_ms + READINGS_HOUR_MS);
    }
    return larger_u64(end_ms, readings_hour_of(n->time_ms) + READINGS_HOUR_MS);
}

struct readings_span readings_reach(const struct readings_name *n,
                                    uint64_t received_ms,
                                    const struct readings_clue *clue)
{
    uint64_t taken_ms = readings_taken_by(n, received_ms);
    struct readings_span reach = {readings_hour_of(n->time_ms), taken_ms};

    if (clue->is_gathered) {
        return reach;
    }
    /* A clock that was never set says nothing, so the store's stands in. */
    if (n->time_ms < UNSET_END_MS) {
        taken_ms = larger_u64(taken_ms, received_ms);
    }
    reach = (struct readings_span){0, taken_ms + READINGS_AHEAD_MAX_MS};
    if (clue->has_bounds) {
        reach.since_ms = smaller_u64(clue->first_ms, n->time_ms);
        reach.until_ms = smaller_u64(reach.until_ms,
                                     larger_u64(clue->last_ms, n->time_ms) + 1);
    }
    /* Otherwise a row could count in a period that does not fetch it. */
    CHECK(readings_span_has(reach, n->time_ms));
    return reach;
}

/* A skip stays within one year's months. A longer one could pass over a folder
 * with a name such as "2/" or "2026/". */
char *readings_skip(struct readings_span period, const char *key,
                    const struct readings_name *n, bool is_gathered)
{
    uint64_t lead_ms =
        READINGS_SPAN_MAX_MS + (is_gathered ? 0 : READINGS_AHEAD_MAX_MS);
    uint64_t from_ms = period.since_ms > lead_ms
                           ? readings_hour_of(period.since_ms - lead_ms - 1)
                           : 0;
    bool is_early =
        n->time_ms < from_ms && (is_gathered || n->time_ms >= UNSET_END_MS);
    /* Any later object of a log may hold lines that the agent read late. */
    bool is_late =
        is_gathered && readings_hour_of(n->time_ms) >= period.until_ms;
    char from[TEXT_TIME_MAX];

    CHECK(strlen(key) > n->stem_len + HOUR_LEN);
    if (!is_early && !is_late) {
        return nullptr;
    }
    text_basic8601(from_ms, from);
    if (is_early && memcmp(key + n->stem_len, from, YEAR_LEN) == 0) {
        return mem_printf("%.*s%.*s", (int)n->stem_len, key, HOUR_LEN, from);
    }
    return mem_printf("%.*s1232", (int)n->stem_len + YEAR_LEN, key);
}
