/* event_pace.h: decides how many events the next message to a target has.
 *
 * A target has a fixed time to answer, but may need time for each event. So a
 * message that has failed slowly is followed by a smaller one. It does not
 * matter who gave up: this server, a proxy, or the target. Messages then grow
 * only while they take much less time than that one.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_EVENT_PACE_H
#define GODWIT_STORE_EVENT_PACE_H

#include <stddef.h>
#include <stdint.h>

#define EVENT_PACE_BATCH_MAX 100
/* A slow failure may have had another cause. It is forgotten after it has kept
 * this many messages from growing. */
#define EVENT_PACE_WARY_MESSAGES 32

struct event_pace {
    size_t batch_max;
    uint64_t failed_ms; /* how long the last slow failure took */
    unsigned wary;      /* messages that it may still keep from growing */
};
#define EVENT_PACE_START \
    ((struct event_pace){.batch_max = EVENT_PACE_BATCH_MAX})

void event_pace_accepted(struct event_pace *p, uint64_t took_ms);
/* A message of @count events has failed. */
void event_pace_failed(struct event_pace *p, size_t count, uint64_t took_ms);

#endif
