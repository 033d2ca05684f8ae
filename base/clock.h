/* clock.h: the only interface to clocks, so that tests can replace them.
 *
 * No other file reads a clock or sleeps. A test installs a fake clock with
 * clock_use() before other threads start.
 *
 * clock_real_ms is the wall clock in milliseconds since 1970, and may jump. The
 * other clocks never go back, and count from an arbitrary moment.
 *
 * clock_mono_ms stops while the machine is suspended. Use it for deadlines,
 * pauses, rates and failure detection, so that a server that resumes does not
 * conclude that all other servers have failed. Condition variables and epoll
 * use this clock too.
 *
 * clock_elapsed_ms keeps running during a suspend. Use it to compute the
 * current time from a time that was known earlier, and to measure the age of
 * cached data that may have changed at its source.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_CLOCK_H
#define GODWIT_BASE_CLOCK_H

#include <stdbool.h>
#include <stdint.h>
#include <time.h>

struct clock_ops {
    uint64_t (*real_ms)(void *data);
    uint64_t (*mono_us)(void *data);
    void (*sleep_ms)(void *data, uint64_t ms);
    void *data;
    uint64_t (*elapsed_us)(void *data); /* NULL: use mono_us */
    /* An optional callback that returns true if the wall clock is synchronized
     * with a time server. */
    bool (*is_synced)(void *data);
};

/* Replaces the system's clock by @ops, which must stay valid. NULL restores the
 * system's clock. */
void clock_use(const struct clock_ops *ops);

uint64_t clock_real_ms(void);
uint64_t clock_mono_ms(void);
uint64_t clock_mono_us(void);
uint64_t clock_elapsed_ms(void);
/* The processor time that the calling thread has used. clock_use does not
 * replace it. */
uint64_t clock_worked_us(void);
void clock_sleep_ms(uint64_t ms);

/* clock_vouch_ms returns the wall-clock time, but limits forward jumps, because
 * a clock that jumps may be wrong. The function computes an expected time,
 * which is the wall-clock time at its first call plus the time that has elapsed
 * since. The result is at most CLOCK_VOUCH_SLACK_MS later than the expected
 * time.
 *
 * There is one exception. When a time server first corrects the clock, a jump
 * of any size is accepted, because a machine without a battery-backed clock
 * boots with a time in the past. */
#define CLOCK_VOUCH_SLACK_MS 60000
uint64_t clock_vouch_ms(void);

/* Returns the absolute CLOCK_MONOTONIC time @ms from now, for use with
 * pthread_cond_timedwait on a condition variable initialized by
 * latch_cond_init. */
struct timespec clock_deadline(uint64_t ms);

#endif
