/* traffic_history.h: what a server was asked for in the last hour, day and
 * week, in a fixed amount of memory. Pure.
 *
 * Each span is a ring of steps, which begin at multiples of their length on the
 * wall clock. So the steps of all servers line up, and can be added.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_STORE_TRAFFIC_HISTORY_H
#define GODWIT_STORE_TRAFFIC_HISTORY_H

#include <stddef.h>
#include <stdint.h>

#include "base/monitor/metrics.h"

/* A chart of 300 pixels shows no more. */
#define TRAFFIC_STEPS_MAX 168

/* Both enums are sent to other servers (cluster/topics.h). */
enum traffic_span { TRAFFIC_HOUR, TRAFFIC_DAY, TRAFFIC_WEEK, TRAFFIC_SPANS };
enum traffic_count {
    TRAFFIC_WATCHED_MS, /* 0: the server has no record of this step */
    TRAFFIC_RECEIVED_BYTES,
    TRAFFIC_SENT_BYTES,
    TRAFFIC_OK,
    TRAFFIC_CLIENT_ERRORS,
    TRAFFIC_SERVER_ERRORS,
    TRAFFIC_TIMES, /* the first of the requests by metric_bucket_us */
    TRAFFIC_COUNTS = TRAFFIC_TIMES + METRIC_BUCKETS,
};

struct traffic {
    uint64_t count[TRAFFIC_COUNTS];
};

struct traffic_scale {
    const char *name;
    uint64_t step_ms;
    size_t steps;
};
extern const struct traffic_scale traffic_scales[TRAFFIC_SPANS];

/* Starts zeroed. */
struct traffic_history {
    struct traffic_step {
        uint64_t number; /* its beginning, divided by its length */
        struct traffic traffic;
    } steps[TRAFFIC_SPANS][TRAFFIC_STEPS_MAX];
};

/* Records @t, which happened in the time before @now_ms that it was watched
 * for. Steps that share this time get their shares. */
void traffic_history_add(struct traffic_history *h, uint64_t now_ms,
                         const struct traffic *t);
/* Fills @out with the steps of @span, the oldest first, for a server whose
 * clock shows @asker_ms while this one's shows @now_ms. */
void traffic_history_read(const struct traffic_history *h,
                          enum traffic_span span, uint64_t now_ms,
                          uint64_t asker_ms, struct traffic *out);

/* Adds what another server did in the same time, so the time that was watched
 * is the longer one and not the sum. */
void traffic_merge(struct traffic *into, const struct traffic *t);
/* Returns the time that @percent of the requests did not exceed, or 0 if there
 * were none. Requests beyond the last bound count as that bound. */
uint64_t traffic_quantile_us(const struct traffic *t, unsigned percent);

#endif
