/* backoff.h: exponential backoff. rng_pause_ms (rng.h) adds jitter, for parties
 * that might otherwise all retry at once.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_BASE_BACKOFF_H
#define GODWIT_BASE_BACKOFF_H

#include <stdint.h>

/* Returns the delay that follows one of @last_ms: twice as long, but at least
 * @first_ms and at most @most_ms. @last_ms is 0 before the first failure. */
static inline uint64_t backoff_next_ms(uint64_t last_ms, uint64_t first_ms,
                                       uint64_t most_ms)
{
    uint64_t ms = 2 * last_ms > first_ms ? 2 * last_ms : first_ms;

    return ms < most_ms ? ms : most_ms;
}

/* Returns @first_ms, doubled for each of @fails earlier failures, up to
 * @most_ms. */
static inline uint64_t backoff_ms(unsigned fails, uint64_t first_ms,
                                  uint64_t most_ms)
{
    uint64_t ms = backoff_next_ms(0, first_ms, most_ms);

    while (fails-- > 0 && ms < most_ms) {
        ms = backoff_next_ms(ms, first_ms, most_ms);
    }
    return ms;
}

#endif
