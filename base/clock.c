#include "base/clock.h"

#include <errno.h>
#include <stdatomic.h>
#include <stddef.h>
#include <sys/timex.h>

#include "base/check.h"

static uint64_t system_us(clockid_t id)
{
    struct timespec t;

    CHECK(clock_gettime(id, &t) == 0);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

static uint64_t system_real_ms(void *data)
{
    (void)data;
    return system_us(CLOCK_REALTIME) / 1000;
}

static uint64_t system_mono_us(void *data)
{
    (void)data;
    return system_us(CLOCK_MONOTONIC);
}

static uint64_t system_elapsed_us(void *data)
{
    (void)data;
    return system_us(CLOCK_BOOTTIME);
}

static bool system_is_synced(void *data)
{
    struct timex t = {.modes = 0}; /* changes nothing, and so needs no right */
    int state = adjtimex(&t);

    (void)data;
    return state >= 0 && state != TIME_ERROR && (t.status & STA_UNSYNC) == 0;
}

static void system_sleep_ms(void *data, uint64_t ms)
{
    struct timespec t = {(time_t)(ms / 1000), (long)(ms % 1000) * 1000000};

    (void)data;
    while (nanosleep(&t, &t) != 0 && errno == EINTR) {
    }
}

static const struct clock_ops system_clock = {
    system_real_ms, system_mono_us,    system_sleep_ms,
    NULL,           system_elapsed_us, system_is_synced};
static const struct clock_ops *current = &system_clock;

/* What the wall clock said when clock_elapsed_ms was 0, reckoned at the first
 * call; 0 before that. */
static _Atomic uint64_t vouch_base_ms;
static atomic_bool was_synced; /* since then */

void clock_use(const struct clock_ops *ops)
{
    atomic_store(&vouch_base_ms, 0);
    atomic_store(&was_synced, false);
    current = ops != NULL ? ops : &system_clock;
}

uint64_t clock_real_ms(void)
{
    return current->real_ms(current->data);
}

uint64_t clock_worked_us(void)
{
    struct timespec t = {0};

    clock_gettime(CLOCK_THREAD_CPUTIME_ID, &t);
    return (uint64_t)t.tv_sec * 1000000 + (uint64_t)t.tv_nsec / 1000;
}

uint64_t clock_mono_us(void)
{
    return current->mono_us(current->data);
}

uint64_t clock_mono_ms(void)
{
    return clock_mono_us() / 1000;
}

uint64_t clock_elapsed_ms(void)
{
    return (current->elapsed_us != NULL ? current->elapsed_us
                                        : current->mono_us)(current->data) /
           1000;
}

uint64_t clock_vouch_ms(void)
{
    uint64_t real = clock_real_ms(), passed = clock_elapsed_ms(), none = 0;
    uint64_t base = real > passed ? real - passed : 1, most;

    atomic_compare_exchange_strong(&vouch_base_ms, &none, base);
    if (!atomic_load(&was_synced) && current->is_synced != NULL &&
        current->is_synced(current->data) &&
        !atomic_exchange(&was_synced, true)) {
        atomic_store(&vouch_base_ms, base);
    }
    most = atomic_load(&vouch_base_ms) + passed + CLOCK_VOUCH_SLACK_MS;
    return real < most ? real : most;
}

void clock_sleep_ms(uint64_t ms)
{
    current->sleep_ms(current->data, ms);
}

struct timespec clock_deadline(uint64_t ms)
{
    uint64_t us = system_us(CLOCK_MONOTONIC);

    /* A century is long enough, and keeps the sum in bounds. */
    if (ms > (uint64_t)100 * 365 * 86400 * 1000) {
        ms = (uint64_t)100 * 365 * 86400 * 1000;
    }
    us += ms * 1000;
    return (struct timespec){(time_t)(us / 1000000),
                             (long)(us % 1000000) * 1000};
}
