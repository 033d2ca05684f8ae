#include "edge-agent/mqtt/mqtt_session.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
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
    ((1 + MQTT_FILTERS_MAX + MQTT_REMOVED_MAX) * (MQTT_TOPIC_MAX + 1))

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

const char *mqtt_session_client(const struct mqtt_session *s)
{
    return *s->settings.client != '\0' ? s->settings.client : s->default_client;
}

static char *new_mark(const struct mqtt_session *s)
{
    return mem_printf("#%s %s", s->settings.broker, mqtt_session_client(s));
}

/* Notes a filter that the broker may hold, or that it @is_confirmed to hold. */
static void note_filter(struct mqtt_session *s, const char *filter,
                        bool is_confirmed)
{
    for (size_t i = 0; i < s->filters.count; i++) {
        if (strcmp(s->filters.items[i], filter) == 0) {
            s->is_held[i] |= is_confirmed;
            return;
        }
    }
    if (mqtt_topic_valid(filter) && s->removed_count < MQTT_REMOVED_MAX &&
        !names_include(s->removed, s->removed_count, filter)) {
        s->removed[s->removed_count++] = mem_strdup(filter);
    }
}

static void decode(struct mqtt_session *s)
{
    const char *at = (const char *)s->file.data, *end = at + s->file.len;
    const char *marked = nullptr;
    char *mark;

    memcpy(s->secret, at, MQTT_SECRET);
    at += MQTT_SECRET;
    s->default_client = mem_strdup(at);
    mark = new_mark(s);
    for (const char *text = at; (text += strlen(text) + 1) < end;) {
        marked = strcmp(text, mark) == 0 ? text : marked;
    }
    free(mark);
    s->exists = marked != nullptr;
    while ((at += strlen(at) + 1) < end) {
        note_filter(s, at, s->exists && at < marked);
    }
}

static void put_with_nul(struct buf *out, const char *text)
{
    buf_append(out, text, strlen(text) + 1);
}

static void put_filters(const struct mqtt_session *s, bool held,
                        struct buf *out)
{
    for (size_t i = 0; i < s->filters.count; i++) {
        if (s->is_held[i] == held) {
            put_with_nul(out, s->filters.items[i]);
        }
    }
}

static void encode(const struct mqtt_session *s, struct buf *out)
{
    buf_append(out, s->secret, MQTT_SECRET);
    put_with_nul(out, s->default_client);
    put_filters(s, true, out);
    if (s->exists) {
        char *mark = new_mark(s);

        put_with_nul(out, mark);
        free(mark);
    }
    put_filters(s, false, out);
    for (size_t i = 0; i < s->removed_count; i++) {
        put_with_nul(out, s->removed[i]);
    }
}

/* Writes the file if it differs. Logs a failure, and then returns false. */
static bool save(struct mqtt_session *s)
{
    [[gnu::cleanup(buf_wipe)]] struct buf now = {};
    struct err err = {};
    char *path;
    int code;

    encode(s, &now);
    if (now.len == s->file.len &&
        memcmp(now.data, s->file.data, now.len) == 0) {
        return true;
    }
    path = mem_printf("%s/mqtt-session", s->settings.data);
    code = small_file_save(&format, s->settings.data, path, &now, &err);
    free(path);
    if (code != 0) {
        log_line(LOG_WARN, "could not save the MQTT session", "err", err.text,
                 NULL);
        return false;
    }
    buf_wipe(&s->file);
    s->file = now;
    now = (struct buf){};
    return true;
}

void mqtt_session_open(struct mqtt_session *s,
                       const struct mqtt_session_settings *settings,
                       bool is_new)
{
    char *path = mem_printf("%s/mqtt-session", settings->data);
    int code;

    *s = (struct mqtt_session){.settings = *settings};
    mqtt_filters_choose(settings->topics, true, &s->filters);
    code = load(path, &s->file);
    free(path);
    if (code == 0) {
        decode(s);
    } else {
        rng_bytes(s->secret, MQTT_SECRET);
        /* A lost identifier is not guessed: that may be another board's. */
        s->default_client = default_client(is_new || code == ERR_IO);
    }
    /* A session that is older than the file has each topic as it is named. */
    for (size_t i = 0; i < settings->topics->count; i++) {
        note_filter(s, settings->topics->items[i], false);
    }
    /* The next start must find the same session. */
    if (!save(s) && code != 0 && code != ERR_IO) {
        free(s->default_client);
        s->default_client = default_client(false);
    }
}

void mqtt_session_set_held(struct mqtt_session *s, bool is_held)
{
    s->exists = is_held;
    for (size_t i = 0; i < s->filters.count; i++) {
        s->is_held[i] = is_held;
    }
    save(s);
}

void mqtt_session_narrow(struct mqtt_session *s)
{
    struct mqtt_session before = *s;

    CHECK(s->filters.is_wider);
    mqtt_filters_choose(s->settings.topics, false, &s->filters);
    memset(s->is_held, 0, sizeof s->is_held);
    s->removed_count = 0;
    for (size_t i = 0; i < before.filters.count; i++) {
        note_filter(s, before.filters.items[i], before.is_held[i]);
    }
    for (size_t i = 0; i < before.removed_count; i++) {
        note_filter(s, before.removed[i], false);
        free(before.removed[i]);
    }
    mqtt_filters_free(&before.filters);
    mem_wipe(before.secret, MQTT_SECRET);
    save(s);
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
        mqtt_session_open(&s,
                          &(struct mqtt_session_settings){
                              data, "", "", &(struct config_list){}},
                          false);
        mqtt_session_close(&s);
    }
}

void mqtt_session_close(struct mqtt_session *s)
{
    free(s->default_client);
    mqtt_filters_free(&s->filters);
    while (s->removed_count > 0) {
        free(s->removed[--s->removed_count]);
    }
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
    const struct config_list *named = s->settings.topics;

    /* Brokers have filters of their own, such as $queue/, that match nothing
     * here. */
    return !mqtt_topic_matches_any(named->items, named->count, topic, len) &&
           (mqtt_topic_matches_any(s->removed, s->removed_count, topic, len) ||
            mqtt_topic_matches_any(s->filters.items, s->filters.count, topic,
                                   len));
}
