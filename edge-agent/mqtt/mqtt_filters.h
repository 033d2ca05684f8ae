/* mqtt_filters.h: chooses subscriptions of which no two match one topic.
 *
 * A broker may send a copy of a message for each subscription that matches it
 * (MQTT 3.1.1, section 3.3.5), and nothing tells such a copy from a second
 * message with the same content. So filters that overlap become one that covers
 * them both: a/+/c and a/b/+ become a/+/+.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_EDGE_MQTT_FILTERS_H
#define GODWIT_EDGE_MQTT_FILTERS_H

#include <stddef.h>

#include "edge-agent/mqtt/mqtt_wire.h"

struct config_list;

struct mqtt_filters {
    char *items[MQTT_FILTERS_MAX];
    size_t count;
    bool is_wider; /* one of them was not named */
};

/* Fills @out from the valid filters @named. Unless it @may_widen, it only
 * leaves out those that another covers. A shared subscription is never widened,
 * because its filter is part of the group's name. */
void mqtt_filters_choose(const struct config_list *named, bool may_widen,
                         struct mqtt_filters *out);
void mqtt_filters_free(struct mqtt_filters *f);

#endif
