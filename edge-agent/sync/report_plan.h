/* report_plan.h: when a device reports to the cluster.
 *
 * A report over a new connection costs about 4 KB, so a device with nothing new
 * to tell reports seldom. News are told after the deliveries that caused them,
 * over the same connection, unless these go on for a whole interval. Failed
 * reports are repeated at doubling intervals.
 *
 * A report is larger than a small delivery. So a trickle of objects is told
 * only every REPORT_TRICKLE_MS, or when it has paused for REPORT_LULL_MS.
 *
 * Times are those of clock_elapsed_ms, which goes on while the device sleeps.
 * Threads: any; a plan belongs to its caller.
 */
#ifndef GODWIT_EDGE_REPORT_PLAN_H
#define GODWIT_EDGE_REPORT_PLAN_H

#include <stdbool.h>
#include <stdint.h>

#define REPORT_TRICKLE_MS (8 * 60 * 1000) /* the cluster waits 10 minutes */
#define REPORT_LULL_MS (80 * 1000)        /* the connection is still open */
#define REPORT_TRICKLE_EVENTS 32          /* more than these are news */

/* Set the intervals and zero the rest: the first report is due at once. */
struct report_plan {
    uint64_t every_ms; /* between reports with news */
    uint64_t idle_ms;  /* between those without; every_ms if that is longer */
    bool sent;         /* false: one is due at once */
    bool news;
    uint64_t sent_ms, news_ms;
    uint64_t events, event_ms; /* since the last report; time of the latest */
    unsigned failures;
};

void report_plan_news(struct report_plan *p, uint64_t now_ms);
/* Notes that objects were accepted or delivered @events times since the last
 * report. */
void report_plan_objects(struct report_plan *p, uint64_t events,
                         uint64_t now_ms);
void report_plan_sent(struct report_plan *p, uint64_t now_ms);
void report_plan_failed(struct report_plan *p);
/* Returns when the next report is due. @busy: there are objects to deliver. */
uint64_t report_plan_due(const struct report_plan *p, bool busy);

#endif
