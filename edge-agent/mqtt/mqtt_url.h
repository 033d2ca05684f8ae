/* mqtt_url.h: reads the broker's address from the option --mqtt.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_MQTT_URL_H
#define GODWIT_EDGE_MQTT_URL_H

struct agent_config;
struct err;
struct uplink_url;

/* Takes mqtt://HOST[:PORT] or mqtts://HOST[:PORT]. ERR_BAD_INPUT. */
[[nodiscard]] int mqtt_url_parse(const struct agent_config *c,
                                 struct uplink_url *url, struct err *err);

#endif
