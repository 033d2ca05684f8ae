#include "edge-agent/mqtt/mqtt_session.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/rng.h"
#include "base/settings/config.h"
#include "crypto/prim.h"
#include "edge-agent/link/small_file.h"
#include "edge-agent/mqtt/mqtt_wire.h"

#define FILE_MAX \
    ((size_t)(2 + MQTT_TOPICS_MAX + MQTT_REMOVED_MAX) * (MQTT_TOPIC_MAX + 1))

static const struct small_format format = {
    .damage =
        "the MQTT session is damaged; the broker may keep its queue for the "
        "former client identifier",
    .bytes_max = FILE_MAX,
    .head_bytes = MQTT_SECRET + 2,
    .has_copy = true};

static char *default_client(bool unique)
{
    char host[65] = "";

    gethostname(host, sizeof host - 1);
    return unique ? mem_printf("godwit-edge-%s-%08x", host, (unsigned)rng_u64())
                  : mem_printf("godwit-edge-%s", host);
}

static int load(const char *path, struct buf *body)
{
    int code = small_file_load(&format, path, body, NULL);

    if (code == 0 && body->data[body->len - 1] != '\0') {
        return small_file_damaged(&format, path);
    }
    return code;
}

static void decode(struct mqtt_session *s)
{
    const char *at = (const char *)s->file.data, *end = at + s->file.len;

    memcpy(s->secret, at, MQTT_SECRET);
    at += MQTT_SECRET;
    s->client = mem_strdup(at);
    while ((at += strlen(at) + 1) < end &&
           s->removed_count < MQTT_REMOVED_MAX) {
        if (mqtt_topic_valid(at) &&
            !names_include(s->topics->items, s->topics->count, at)) {
            s->removed[s->removed_count++] = at;
        }
    }
}

static void encode(const struct mqtt_session *s, struct buf *out)
{
    buf_append(out, s->secret, MQTT_SECRET);
    buf_append(out, s->client, strlen(s->client) + 1);
    for (size_t i = 0; i < s->topics->count; i++) {
        buf_append(out, s->topics->items[i], strlen(s->topics->items[i]) + 1);
    }
    for (size_t i = 0; i < s->removed_count; i++) {
        buf_append(out, s->removed[i], strlen(s->removed[i]) + 1);
    }
}

void mqtt_session_open(struct mqtt_session *s, const char *data, bool is_new,
                       const struct config_list *topics)
{
    char *path = mem_printf("%s/mqtt-session", data);
    struct buf now = {0};
    struct err err = {{0}};
    int code;

    *s = (struct mqtt_session){.topics = topics};
    code = load(path, &s->file);
    if (code == 0) {
        decode(s);
    } else {
        rng_bytes(s->secret, MQTT_SECRET);
        /* A lost identifier is not guessed: that may be another board's. */
        s->client = default_client(is_new || code == ERR_IO);
    }
    encode(s, &now);
    if ((now.len != s->file.len ||
         memcmp(now.data, s->file.data, now.len) != 0) &&
        small_file_save(&format, data, path, &now, &err) != 0) {
        log_line(LOG_WARN, "could not save the MQTT session", "err", err.text,
                 NULL);
        /* The next start must find the same session. */
        if (code != 0 && code != ERR_IO) {
            free(s->client);
            s->client = default_client(false);
        }
    }
    buf_wipe(&now);
    free(path);
}

static bool has_file(const char *data, const char *name)
{
    char *path = mem_printf("%s/%s", data, name);
    bool has = access(path, F_OK) == 0;

    free(path);
    return has;
}

void mqtt_session_adopt(const char *data)
{
    struct mqtt_session s;

    if (has_file(data, "spool") && !has_file(data, "mqtt-session") &&
        !has_file(data, "accounts") && !has_file(data, "reserve") &&
        !has_file(data, "watch-keys")) {
        mqtt_session_open(&s, data, false, &(struct config_list){0});
        mqtt_session_close(&s);
    }
}

void mqtt_session_close(struct mqtt_session *s)
{
    free(s->client);
    buf_wipe(&s->file);
    mem_wipe(s->secret, MQTT_SECRET);
}

uint32_t mqtt_session_mask(const struct mqtt_session *s, const void *name,
                           size_t len)
{
    uint8_t sum[PRIM_SHA256];
    uint32_t mask;

    prim_hmac(s->secret, MQTT_SECRET, name, len, sum);
    memcpy(&mask, sum, sizeof mask);
    return mask;
}

bool mqtt_session_unwanted(const struct mqtt_session *s, const char *topic,
                           size_t len)
{
    bool removed = false;

    for (size_t i = 0; i < s->removed_count && !removed; i++) {
        removed = mqtt_topic_matches(s->removed[i], topic, len);
    }
    for (size_t i = 0; i < s->topics->count && removed; i++) {
        removed = !mqtt_topic_matches(s->topics->items[i], topic, len);
    }
    return removed;
}
