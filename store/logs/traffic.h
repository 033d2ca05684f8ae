/* traffic.h: the recent S3 traffic of the whole cluster, for the console.
 *
 * The job "traffic" records this server's counters in its history
 * (traffic_history.h). Like those counters, the history belongs to the process,
 * and ends with it. A report adds up the histories of the servers that answer.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_TRAFFIC_H
#define GODWIT_STORE_TRAFFIC_H

#include <stdint.h>

#include "cluster/topics.h"
#include "store/logs/traffic_history.h"

struct store;

/* Begins the history, and answers other servers. @read gets the counts since
 * the process started. Call it before store_begin. */
void traffic_begin(struct store *store, void (*read)(struct traffic *out));

struct traffic_report {
    uint64_t begin_ms, now_ms;
    struct traffic steps[TRAFFIC_STEPS_MAX]; /* the oldest first */
    /* For each step, the servers that may have served requests that it lacks.
     */
    unsigned missing[TRAFFIC_STEPS_MAX];
    struct topic_answers answers; /* the caller frees them */
};

/* Asks all servers, and blocks for two seconds at most. */
void traffic_report(struct store *store, enum traffic_span span,
                    struct traffic_report *out);

#endif
