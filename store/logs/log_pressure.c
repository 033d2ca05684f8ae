#include "store/logs/log_pressure.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/monitor/alarm.h"
#include "base/number.h"
#include "base/units.h"

static const struct alarm_kind entries_lost ALARM_IS_ADVICE = {
    "log-entries-lost",
    "A log lacks entries that could not be written in time.",
    "Look in the server's log for the cause, and tell whoever relies on the "
    "entries. This advice ends a day after the last loss."};

static atomic_ullong written_ms;

uint64_t log_pressure_of(uint64_t used, uint64_t high_water, uint64_t max)
{
    CHECK(high_water < max);
    if (used <= high_water) {
        return 0;
    }
    return (smaller_u64(used, max) - high_water) * LOG_PRESSURE_DELAY_MAX_MS /
           (max - high_water);
}

void log_pressure_set(struct log_pressure *p, uint64_t delay_ms)
{
    uint64_t before_ms = atomic_load(&p->delay_ms);

    if (delay_ms == before_ms) {
        return; /* every request reads it, so its cache line stays shared */
    }
    if (before_ms == 0) {
        atomic_store(&p->progress_ms, clock_mono_ms());
    }
    atomic_store(&p->delay_ms, delay_ms);
}

void log_pressure_progress(struct log_pressure *p)
{
    uint64_t now_ms = clock_mono_ms();

    atomic_store(&p->progress_ms, now_ms);
    atomic_store(&written_ms, now_ms);
}

uint64_t log_pressure_written_ms(void)
{
    return atomic_load(&written_ms);
}

uint64_t log_pressure_delay_ms(const struct log_pressure *p)
{
    uint64_t delay_ms = atomic_load(&p->delay_ms);

    if (delay_ms == 0 || clock_mono_ms() >= atomic_load(&p->progress_ms) +
                                                LOG_PRESSURE_STALL_MS) {
        return 0;
    }
    return delay_ms;
}

void log_pressure_lose(struct log_pressure *p, uint64_t entries)
{
    p->lost += entries;
    p->lost_ms = clock_mono_ms();
}

void log_pressure_advise(struct log_pressure *p, const char *log)
{
    if (p->lost == 0) {
        return;
    }
    if (clock_mono_ms() - p->lost_ms < DAY_MS) {
        alarm_raise(&entries_lost, (uintptr_t)p,
                    "This server has dropped %llu entries of %s.",
                    (unsigned long long)p->lost, log);
    } else {
        alarm_clear(&entries_lost, (uintptr_t)p);
        p->lost = 0;
    }
}
