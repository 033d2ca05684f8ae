/* mqtt_topics.h: the topics that the settings name, for readings and triggers.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MQTT_TOPICS_H
#define GODWIT_EDGE_MQTT_TOPICS_H

#include "base/settings/config.h"
#include "edge-agent/mqtt/mqtt_wire.h"

struct agent_config;
struct keep;

struct mqtt_topics {
    struct config_list all; /* to subscribe to */
    char *items[MQTT_FILTERS_MAX];
    const char *triggers[2];
    size_t trigger_count;
    struct keep *keep;
    /* These tell which messages have waited at the broker. They are times of
     * clock_elapsed_ms, or 0. */
    uint64_t heard_ms, silent_since_ms, connected_ms;
};

/* MQTT 3.1.1 does not say when a message was sent. An earlier event is not
 * worth the space. */
#define MQTT_TRIGGER_WAIT_MAX_MS 60000

/* Takes the topics of @c and of its fallback, because the broker keeps no
 * messages for a topic that was given up. Keeps their texts, and @keep, which
 * may be NULL. ERR_BAD_INPUT. */
int mqtt_topics_init(struct mqtt_topics *t, const struct agent_config *c,
                     struct keep *keep, struct err *err);
bool mqtt_topics_is_trigger(const struct mqtt_topics *t,
                            const struct mqtt_packet *p);
/* Call with each packet from the broker, before it is used. */
void mqtt_topics_hear(struct mqtt_topics *t, const struct mqtt_packet *p,
                      uint64_t now_ms);
/* Fires the trigger of a message. It fails as keep_trigger does. */
int mqtt_topics_fire(const struct mqtt_topics *t, const void *message,
                     size_t len, struct err *err);

#endif
