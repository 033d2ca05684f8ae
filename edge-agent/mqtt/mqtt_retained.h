/* mqtt_retained.h: tells the retained messages that a new subscription brings.
 *
 * The retain flag alone does not, because some brokers leave it on the live
 * messages that they forward. A subscription brings at most one message for
 * each topic (MQTT 3.1.1, section 3.3.1.3), but nothing marks the last of them.
 * So they count as over at the first pause. In doubt, a message is new.
 *
 * Pure functions. Threads: one at a time.
 */
#ifndef GODWIT_EDGE_MQTT_RETAINED_H
#define GODWIT_EDGE_MQTT_RETAINED_H

#include <stdint.h>

#include "base/buf.h"
#include "edge-agent/mqtt/mqtt_filters.h"

constexpr uint64_t MQTT_RETAINED_PAUSE_MS = 5000;
constexpr uint64_t MQTT_RETAINED_MAX_MS = 60000;

/* Starts zeroed. */
struct mqtt_retained {
    char *filters[MQTT_FILTERS_MAX]; /* just subscribed to; not owned */
    size_t count;
    uint64_t asked_ms, heard_ms;
    struct buf topics; /* the checksums of those that have had their message */
};

/* Begins to expect the retained messages of @count @filters. */
void mqtt_retained_expect(struct mqtt_retained *r, char *const *filters,
                          size_t count, uint64_t now_ms);
/* The broker is still busy with what precedes them, so this is no pause. */
void mqtt_retained_wait(struct mqtt_retained *r, uint64_t now_ms);
/* Returns true if the message @p is one of them. Call it once for each. */
[[nodiscard]] bool mqtt_retained_take(struct mqtt_retained *r,
                                      const struct mqtt_packet *p,
                                      uint64_t now_ms);
void mqtt_retained_end(struct mqtt_retained *r);

#endif
