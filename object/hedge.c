#include "object/hedge.h"

/* Returns the time until the delay is normal again. */
static uint64_t time_left(const struct hedges *h, uint64_t now_ms)
{
    const uint64_t most = (uint64_t)HEDGE_DOUBLINGS_MAX * HEDGE_STEP_MS;
    uint64_t normal_ms = atomic_load(&h->normal_ms);
    uint64_t left = normal_ms > now_ms ? normal_ms - now_ms : 0;

    return left < most ? left : most;
}

uint64_t hedge_delay_ms(const struct hedges *h, uint64_t delay_ms,
                        uint64_t max_ms, uint64_t now_ms)
{
    uint64_t steps = (time_left(h, now_ms) + HEDGE_STEP_MS - 1) / HEDGE_STEP_MS;
    uint64_t longer = delay_ms << steps;

    longer = longer < max_ms ? longer : max_ms;
    return longer > delay_ms ? longer : delay_ms;
}

bool hedge_begin(struct hedges *h)
{
    if (atomic_fetch_add(&h->running, 1) < HEDGES_MAX) {
        return true;
    }
    atomic_fetch_sub(&h->running, 1);
    return false;
}

/* Of two hedges that end at the same moment one may go uncounted, which does no
 * harm. */
void hedge_end(struct hedges *h, bool paid, uint64_t now_ms)
{
    uint64_t left = time_left(h, now_ms);

    if (paid) {
        left = left > HEDGE_STEP_MS ? left - HEDGE_STEP_MS : 0;
    } else {
        left += HEDGE_STEP_MS;
    }
    atomic_store(&h->normal_ms, now_ms + left);
    atomic_fetch_sub(&h->running, 1);
}
