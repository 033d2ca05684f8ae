#include "store/health/late_rule.h"

void late_judge(struct late_watch *w, uint64_t age_ms, uint64_t period_ms,
                uint64_t now_ms)
{
    if (age_ms <= 2 * period_ms + LATE_STEPS_MS) {
        *w = (struct late_watch){.verdict = LATE_IN_TIME};
    } else if (w->verdict == LATE_IN_TIME) {
        *w = (struct late_watch){LATE_OVERDUE, now_ms};
    } else if (now_ms - w->overdue_since_ms >= period_ms + LATE_ROUND_MS) {
        w->verdict = LATE_IS_LATE;
    }
}
