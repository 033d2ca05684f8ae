/* mqtt_names.h: the keys of messages, and the marks that tell their repeats.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MQTT_NAMES_H
#define GODWIT_EDGE_MQTT_NAMES_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct mqtt_packet;
struct mqtt_session;

struct mqtt_names {
    const char *bucket, *prefix;
    const struct mqtt_session *session;
    uint64_t unnumbered; /* messages of quality 0 that got a name */
};

/* Number, topic and bytes. A broker may give the same number to the next
 * message of the same, once it was acknowledged: that one comes as new at
 * first. */
uint64_t mqtt_mark(uint16_t id, uint32_t topic_crc, uint32_t crc);
/* Appends BUCKET/PREFIXtopic/TIME-NUMBERCRC for a message whose bytes have
 * @crc. */
void mqtt_names_make(struct mqtt_names *n, const struct mqtt_packet *p,
                     uint32_t crc, struct buf *out);
/* Finds the mark in such a key. Returns false for any other key. */
[[nodiscard]] bool mqtt_names_read(const struct mqtt_names *n, const char *key,
                                   size_t len, uint64_t *mark);

#endif
