#include "store/events/event_pace.h"

#include "base/check.h"
#include "base/number.h"

#define SLOW_MS 500 /* half of the shortest time-out that a broker can have */
#define SHRINK 4    /* each further attempt would cost a whole time-out */
#define MARGIN 3    /* a message of twice the size then leaves a third spare */

void event_pace_accepted(struct event_pace *p, uint64_t took_ms)
{
    if (p->wary > 0 && MARGIN * took_ms > p->failed_ms) {
        p->wary--;
    } else {
        p->batch_max =
            (size_t)smaller_u64(2 * p->batch_max, EVENT_PACE_BATCH_MAX);
    }
}

void event_pace_failed(struct event_pace *p, size_t count, uint64_t took_ms)
{
    CHECK(count > 0 && count <= p->batch_max);
    if (took_ms >= SLOW_MS) {
        p->batch_max = (count + SHRINK - 1) / SHRINK;
        p->failed_ms = took_ms;
        p->wary = EVENT_PACE_WARY_MESSAGES;
    }
}
