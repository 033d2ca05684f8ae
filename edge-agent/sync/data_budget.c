#include "edge-agent/sync/data_budget.h"

#include <time.h>

#include "base/units.h"

#define STEPS 50
#define STEP_MIN (16U * 1024) /* saving costs a write to the flash */

void data_budget_turn(struct data_used *used, uint64_t now_ms)
{
    time_t seconds = (time_t)(now_ms / 1000);
    uint64_t day = now_ms / DAY_MS, month;
    struct tm tm;

    if (day == used->day || gmtime_r(&seconds, &tm) == NULL) {
        return;
    }
    month = (uint64_t)tm.tm_year * 12 + (uint64_t)tm.tm_mon;
    /* Before the first day is known, the bytes so far count for it. A clock
     * that is corrected back across midnight gives no new budget. */
    if (used->day != 0 && day + 1 == used->day) {
        return;
    }
    if (used->day != 0) {
        used->day_bytes = 0;
        used->month_bytes = month == used->month ? used->month_bytes : 0;
    }
    used->day = day;
    used->month = month;
}

/* Returns what is left of @limit without its last @percent. */
static uint64_t left(uint64_t limit, uint64_t used, unsigned percent)
{
    uint64_t usable = limit - limit / 100 * percent;

    return limit == 0 ? UINT64_MAX : usable > used ? usable - used : 0;
}

static uint64_t left_of_both(const struct edge_data_budget *b,
                             const struct data_used *used, unsigned percent)
{
    uint64_t day = left(b->day, used->day_bytes, percent);
    uint64_t month = left(b->month, used->month_bytes, percent);

    return day < month ? day : month;
}

struct data_allowance data_budget_allows(const struct edge_data_budget *b,
                                         const struct data_used *used)
{
    return data_budget_allows_before(b, used, 0);
}

bool data_budget_will_fit(const struct edge_data_budget *b, uint64_t bytes)
{
    const struct data_used nothing = {0};

    return bytes <= left_of_both(b, &nothing, b->reserved) / 4 * 3;
}

struct data_allowance data_budget_allows_before(
    const struct edge_data_budget *b, const struct data_used *used,
    uint64_t wanted)
{
    uint64_t for_all = left_of_both(b, used, b->reserved);
    uint64_t in_total = left_of_both(b, used, 0);

    if (for_all > 0 && for_all >= wanted) {
        return (struct data_allowance){0, for_all};
    }
    return (struct data_allowance){
        in_total > 0 ? b->priority : DATA_BUDGET_USED_UP, in_total};
}

uint64_t data_budget_spare(const struct edge_data_budget *b,
                           const struct data_used *used)
{
    return left_of_both(b, used, b->reserved > 50 ? b->reserved : 50);
}

uint64_t data_budget_step(const struct edge_data_budget *b)
{
    const struct data_used nothing = {0};
    uint64_t step = left_of_both(b, &nothing, 0) / STEPS;

    return step > STEP_MIN ? step : STEP_MIN;
}
