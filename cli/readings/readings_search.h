/* readings_search.h: decides which objects may hold readings of a period.
 *
 * A period goes by the column `time`, which only the opened object shows. What
 * the listing says of an object gives its reach: the times at which its rows
 * can count. A row whose time lies outside that reach counts at the time in the
 * object's name, so exactly one of several adjacent periods takes each row.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_READINGS_SEARCH_H
#define GODWIT_CLI_READINGS_SEARCH_H

#include <stdint.h>

struct readings_name;

constexpr uint64_t READINGS_HOUR_MS = 3'600'000;
/* How far a row's own time may be ahead of its device's clock. A day covers a
 * writer with the wrong time zone, and bounds the search. */
constexpr uint64_t READINGS_AHEAD_MAX_MS = 24 * READINGS_HOUR_MS;

/* A stretch of time, which excludes its end. */
struct readings_span {
    uint64_t since_ms, until_ms;
};

/* What is known about the times of an object's rows. It starts zeroed, which
 * means that they may have any time. */
struct readings_clue {
    bool is_gathered; /* They have the device's time, which the name gives. */
    bool has_bounds;  /* None is outside these. */
    uint64_t first_ms, last_ms;
};

[[nodiscard]] uint64_t readings_hour_of(uint64_t time_ms);
[[nodiscard]] bool readings_span_has(struct readings_span s, uint64_t time_ms);
[[nodiscard]] bool readings_spans_overlap(struct readings_span a,
                                          struct readings_span b);

/* Returns a time by which the device had taken all rows of the object. */
[[nodiscard]] uint64_t readings_taken_by(const struct readings_name *n,
                                         uint64_t received_ms);
/* Returns the object's reach, which includes the time in its name. */
[[nodiscard]] struct readings_span readings_reach(
    const struct readings_name *n, uint64_t received_ms,
    const struct readings_clue *clue);

/* Returns the key after which a listing for @period should continue once it has
 * reached @key, whose name is @n, or nullptr if it has nothing to skip. The
 * caller frees it. */
[[nodiscard]] char *readings_skip(struct readings_span period, const char *key,
                                  const struct readings_name *n,
                                  bool is_gathered);

#endif
