/* mqtt_wire.h: packets of MQTT 3.1.1, as a subscriber sends and gets them.
 *
 * Strict: what the standard forbids a server to send is an error, after which
 * the connection is closed. Source: OASIS MQTT Version 3.1.1, sections 2 and 3.
 *
 * Threads: any; no state.
 */
#ifndef GODWIT_EDGE_MQTT_WIRE_H
#define GODWIT_EDGE_MQTT_WIRE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define MQTT_TOPIC_MAX 65535
#define MQTT_HEAD_MAX (5 + 2 + MQTT_TOPIC_MAX + 2) /* of a PUBLISH */
#define MQTT_TOPICS_MAX 16
/* With the topic of triggers; and as many again during a trial of sources. */
constexpr size_t MQTT_FILTERS_MAX = 2 * (MQTT_TOPICS_MAX + 1);

enum mqtt_type {
    MQTT_CONNACK = 2,
    MQTT_PUBLISH = 3,
    MQTT_SUBACK = 9,
    MQTT_UNSUBACK = 11,
    MQTT_PINGRESP = 13,
};

struct mqtt_packet {
    enum mqtt_type type;
    /* PUBLISH: */
    bool repeated, retained;
    uint8_t qos;       /* 0 or 1: more was not asked for */
    const char *topic; /* UTF-8, in the input */
    size_t topic_len;
    uint16_t id;         /* not 0 with qos 1 */
    uint32_t bytes_left; /* of the message, behind the head */
    /* CONNACK: why not, or 0. SUBACK: how many topics were refused. */
    uint8_t code;
    bool has_session; /* CONNACK: the broker may have queued messages */
};

/* From the first @len bytes at hand. *@used is 0 when there must be more, at
 * most MQTT_HEAD_MAX; else the bytes of the head of a PUBLISH, or of all of
 * another packet. ERR_BAD_INPUT. */
int mqtt_read(const uint8_t *p, size_t len, struct mqtt_packet *out,
              size_t *used, struct err *err);
/* "Connection refused: not authorized" and the like. */
const char *mqtt_refusal(uint8_t code);

struct mqtt_login {
    const char *client;          /* its session outlives the connection */
    const char *user, *password; /* or NULL */
    uint16_t keep_alive_s;
};
void mqtt_put_connect(struct buf *out, const struct mqtt_login *l);
void mqtt_put_subscribe(struct buf *out, uint16_t id, char *const *topics,
                        size_t count); /* with qos 1 */
void mqtt_put_unsubscribe(struct buf *out, uint16_t id, const char *filter);
void mqtt_put_puback(struct buf *out, uint16_t id);
void mqtt_put_ping(struct buf *out);
void mqtt_put_disconnect(struct buf *out);

/* A filter with + and # where they may stand (section 4.7.1). */
bool mqtt_topic_valid(const char *filter);
/* Returns the FILTER of a shared subscription, "$share/GROUP/FILTER", or else
 * @filter. */
const char *mqtt_topic_unshared(const char *filter);
/* Returns true if the valid @filter, shared or not, covers the @topic of @len
 * bytes. */
bool mqtt_topic_matches(const char *filter, const char *topic, size_t len);
bool mqtt_topic_matches_any(char *const *filters, size_t count,
                            const char *topic, size_t len);

#endif
