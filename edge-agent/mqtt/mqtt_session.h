/* mqtt_session.h: remembers what the broker's session for this agent holds.
 *
 * The broker keeps a session by its client identifier, with every subscription
 * that was ever made. So DATA/mqtt-session has the identifier, and the filters
 * that the agent has used. It also has a secret, with which the names of
 * messages hide their checksums.
 *
 * The file has that secret of 16 bytes, and then texts that each end with a
 * zero byte: the default client identifier, the filters that the broker has
 * confirmed, the mark "#HOST:PORT CLIENT" of that session, and the other
 * filters, the latest first. The mark is no valid filter, so a reader that does
 * not know it passes over it. Without a mark, nothing is confirmed.
 *
 * The last 8 hex digits of a message's key are its CRC32C, XORed with the first
 * 4 bytes of the HMAC-SHA256 of the key before them under that secret.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_MQTT_SESSION_H
#define GODWIT_EDGE_MQTT_SESSION_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "edge-agent/mqtt/mqtt_filters.h"

struct config_list;

#define MQTT_SECRET 16
#define MQTT_REMOVED_MAX 64 /* the latest ones are remembered */

/* Its texts must outlive the session. */
struct mqtt_session_settings {
    const char *data;   /* the folder */
    const char *broker; /* HOST:PORT */
    const char *client; /* empty for the default identifier */
    const struct config_list *topics;
};

struct mqtt_session {
    struct mqtt_session_settings settings;
    uint8_t secret[MQTT_SECRET];
    char *default_client;
    struct mqtt_filters filters;    /* to subscribe to */
    bool is_held[MQTT_FILTERS_MAX]; /* the broker has confirmed that one */
    bool exists;                    /* the broker has confirmed any */
    /* Filters that the broker may hold, and that are not among @filters. */
    char *removed[MQTT_REMOVED_MAX];
    size_t removed_count;
    struct buf file; /* as it was last read or written */
};

/* Loads the session, and saves it with the filters for these settings. If the
 * file is missing, a source that @is_new gets an identifier of its own. Any
 * other has a session under the host's name. */
void mqtt_session_open(struct mqtt_session *s,
                       const struct mqtt_session_settings *settings,
                       bool is_new);
const char *mqtt_session_client(const struct mqtt_session *s);
/* Records that the broker holds all of the filters, or that it has no session.
 */
void mqtt_session_set_held(struct mqtt_session *s, bool is_held);
/* Replaces the filters with ones that the settings name, although those may
 * overlap. This is for a broker that does not allow a wider one. */
void mqtt_session_narrow(struct mqtt_session *s);
/* Release 0.2.0 has used the host's name, and has left no record of it. This
 * makes that record, unless the folder @data shows that a later release has run
 * in it. Call it before this start adds anything to the folder. */
void mqtt_session_adopt(const char *data);
void mqtt_session_close(struct mqtt_session *s);

/* Returns the number that is XORed with the checksum after @name. A checksum in
 * the clear would reveal a short message to the store. */
uint32_t mqtt_session_mask(const struct mqtt_session *s, const void *name,
                           size_t len);

/* Returns true if a message comes only because of a filter that was removed or
 * widened. */
bool mqtt_session_unwanted(const struct mqtt_session *s, const char *topic,
                           size_t len);

#endif
