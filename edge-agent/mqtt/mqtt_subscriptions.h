/* mqtt_subscriptions.h: what one connection subscribes to, and what it skips.
 *
 * Each SUBSCRIBE brings the retained messages again, and some brokers send
 * queued messages that look the same. So a resumed session subscribes only to
 * the filters that it lacks. A broker may have come back with an older state of
 * the session, so filters that then stay silent are renewed once.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MQTT_SUBSCRIPTIONS_H
#define GODWIT_EDGE_MQTT_SUBSCRIPTIONS_H

#include "edge-agent/mqtt/mqtt_retained.h"

struct mqtt_session;

/* Starts zeroed. */
struct mqtt_subscriptions {
    unsigned answers_due; /* SUBACKs */
    uint16_t last_id;
    /* For each filter of the session: it was not subscribed to, and has brought
     * no message. */
    bool is_unproven[MQTT_FILTERS_MAX];
    struct mqtt_retained retained;
};

/* These append packets to @out, if any are needed. */
void mqtt_subscriptions_begin(struct mqtt_subscriptions *s,
                              const struct mqtt_session *session,
                              struct buf *out);
/* Call when no answer is due. Only then are the removed filters given up, so
 * that a topic which moves to another filter is never without one. */
void mqtt_subscriptions_prune(struct mqtt_subscriptions *s,
                              const struct mqtt_session *session,
                              struct buf *out);
void mqtt_subscriptions_renew(struct mqtt_subscriptions *s,
                              const struct mqtt_session *session,
                              struct buf *out);

/* Takes a SUBACK that is due. */
void mqtt_subscriptions_answered(struct mqtt_subscriptions *s);
/* Returns true if the message @p is retained or unwanted. Call it once for
 * each. @is_queued says that it may have waited at the broker. */
[[nodiscard]] bool mqtt_subscriptions_skip(struct mqtt_subscriptions *s,
                                           const struct mqtt_session *session,
                                           const struct mqtt_packet *p,
                                           bool is_queued);
void mqtt_subscriptions_end(struct mqtt_subscriptions *s);

#endif
