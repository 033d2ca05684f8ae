/* mqtt_session.h: remembers what the broker's session for this agent holds.
 *
 * The broker keeps a session by its client identifier, with every subscription
 * that was ever made. So DATA/mqtt-session has the identifier, and the filters
 * that the agent has used. It also has a secret, with which the names of
 * messages hide their checksums.
 *
 * The file has that secret of 16 bytes, and then texts that each end with a
 * zero byte: the default client identifier, the topic filters of the last
 * start, and up to 64 earlier filters, the latest first. The last 8 hex digits
 * of a message's key are its CRC32C, XORed with the first 4 bytes of the
 * HMAC-SHA256 of the key before them under that secret.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MQTT_SESSION_H
#define GODWIT_EDGE_MQTT_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct config_list;

#define MQTT_SECRET 16
#define MQTT_REMOVED_MAX 64 /* the latest ones are remembered */

struct mqtt_session {
    const struct config_list *topics;
    uint8_t secret[MQTT_SECRET];
    char *client; /* the default identifier */
    /* Filters of earlier starts that are no longer among @topics. */
    const char *removed[MQTT_REMOVED_MAX];
    size_t removed_count;
    struct buf file;
};

/* Loads the session from the folder @data, and saves it with @topics, which
 * must outlive it. If the file is missing, a source that @is_new gets an
 * identifier of its own. Any other has a session under the host's name. */
void mqtt_session_open(struct mqtt_session *s, const char *data, bool is_new,
                       const struct config_list *topics);
/* Release 0.2.0 has used the host's name, and has left no record of it. This
 * makes that record, unless the folder @data shows that a later release has run
 * in it. Call it before this start adds anything to the folder. */
void mqtt_session_adopt(const char *data);
void mqtt_session_close(struct mqtt_session *s);

/* Returns the number that is XORed with the checksum after @name. A checksum in
 * the clear would reveal a short message to the store. */
uint32_t mqtt_session_mask(const struct mqtt_session *s, const void *name,
                           size_t len);

/* Returns true if a message comes only because of a filter that was removed. */
bool mqtt_session_unwanted(const struct mqtt_session *s, const char *topic,
                           size_t len);

#endif
