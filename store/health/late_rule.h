/* late_rule.h: decides whether a job is late, from the age of its oldest due
 * item.
 *
 * A job that takes a round in each period leaves items due for that long, and
 * the store's time moves in steps. So an item is *overdue* only after two
 * periods and two steps. An old object can also become due at once, by a new
 * rule or tag or by the end of a wait. So a job is *late* only if it still has
 * overdue items after a further period, in which it had a round.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_LATE_RULE_H
#define GODWIT_STORE_LATE_RULE_H

#include <stdbool.h>
#include <stdint.h>

#define LATE_STEPS_MS ((uint64_t)30000) /* two steps of the store's time */
#define LATE_ROUND_MS ((uint64_t)5000)  /* for a round to take effect */

enum late_verdict { LATE_IN_TIME, LATE_OVERDUE, LATE_IS_LATE };

/* It starts zeroed. */
struct late_watch {
    enum late_verdict verdict;
    uint64_t overdue_since_ms;
};

/* Updates @w with a measurement at @now_ms. @age_ms is that of the oldest due
 * item which waits for nothing but the job, or 0 if there is none. */
void late_judge(struct late_watch *w, uint64_t age_ms, uint64_t period_ms,
                uint64_t now_ms);

#endif
