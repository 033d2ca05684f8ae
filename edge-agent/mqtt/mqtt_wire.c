#include "edge-agent/mqtt/mqtt_wire.h"

#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/text.h"

#define SMALL_MAX (2 + MQTT_TOPICS_MAX) /* bytes of what is no PUBLISH */

/* ---- reading ---- */

static uint16_t load(const uint8_t *p)
{
    return (uint16_t)(p[0] << 8 | p[1]);
}

static int bad(struct err *err, const char *what)
{
    return err_set(err, ERR_BAD_INPUT, "the broker sent %s", what);
}

/* Section 2.2.3: up to four bytes of seven bits, the lowest first. *@bytes 0:
 * more must come. */
static int read_length(const uint8_t *p, size_t len, uint32_t *out,
                       size_t *bytes, struct err *err)
{
    uint32_t v = 0;

    *bytes = 0;
    for (size_t i = 0; i < 4; i++) {
        if (i == len) {
            return 0;
        }
        v |= (uint32_t)(p[i] & 127) << (7 * i);
        if (p[i] < 128) {
            *out = v;
            *bytes = i + 1;
            return 0;
        }
    }
    return bad(err, "a packet with an invalid length");
}

/* @p: behind the fixed header; *@used 0: more must come. */
static int read_publish(uint8_t flags, const uint8_t *p, size_t len,
                        uint32_t all, struct mqtt_packet *out, size_t *used,
                        struct err *err)
{
    size_t head = 2;

    *used = 0;
    out->repeated = (flags & 8) != 0;
    out->retained = (flags & 1) != 0;
    out->qos = flags >> 1 & 3;
    if (out->qos > 1 || (out->qos == 0 && out->repeated)) {
        return bad(err, "a message with a higher QoS than requested");
    }
    if (all < 2) {
        return bad(err, "a message without a topic");
    }
    if (len < 2) {
        return 0;
    }
    out->topic_len = load(p);
    head += out->topic_len + (out->qos > 0 ? 2 : 0);
    if (out->topic_len == 0 || head > all) {
        return bad(err, "a message without a topic");
    }
    if (len < head) {
        return 0;
    }
    out->topic = (const char *)p + 2;
    out->id = out->qos > 0 ? load(p + head - 2) : 0;
    if (!text_utf8(out->topic, out->topic_len) ||
        memchr(out->topic, '\0', out->topic_len) != NULL ||
        memchr(out->topic, '+', out->topic_len) != NULL ||
        memchr(out->topic, '#', out->topic_len) != NULL) {
        return bad(err, "an invalid topic");
    }
    if (out->qos > 0 && out->id == 0) {
        return bad(err, "a message without a packet identifier");
    }
    out->bytes_left = all - (uint32_t)head;
    *used = head;
    return 0;
}

static int read_small(const uint8_t *p, uint32_t len, struct mqtt_packet *out,
                      struct err *err)
{
    if (out->type == MQTT_CONNACK && len == 2 && p[0] < 2) {
        out->has_session = p[0] == 1;
        out->code = p[1];
        return 0;
    }
    if (out->type == MQTT_SUBACK && len > 2) {
        for (uint32_t i = 2; i < len; i++) {
            out->code = (uint8_t)(out->code + (p[i] == 0x80));
            if (p[i] > 1 && p[i] != 0x80) {
                return bad(err, "a SUBACK with a QoS that was not requested");
            }
        }
        return 0;
    }
    return (out->type == MQTT_PINGRESP && len == 0) ||
                   (out->type == MQTT_UNSUBACK && len == 2)
               ? 0
               : bad(err, "a packet that a subscriber does not expect");
}

int mqtt_read(const uint8_t *p, size_t len, struct mqtt_packet *out,
              size_t *used, struct err *err)
{
    struct mqtt_packet packet = {.code = 0};
    uint32_t all = 0;
    size_t bytes = 0, head = 0;
    int code;

    *used = 0;
    if (len < 2) {
        return 0;
    }
    packet.type = (enum mqtt_type)(p[0] >> 4);
    code = read_length(p + 1, len - 1, &all, &bytes, err);
    if (code != 0 || bytes == 0) {
        return code;
    }
    if (packet.type == MQTT_PUBLISH) {
        code = read_publish(p[0] & 15, p + 1 + bytes, len - 1 - bytes, all,
                            &packet, &head, err);
        if (code != 0 || head == 0) {
            return code;
        }
    } else {
        if ((p[0] & 15) != 0 || all > SMALL_MAX) {
            return bad(err, "a packet that a subscriber does not expect");
        }
        if (len - 1 - bytes < all) {
            return 0;
        }
        code = read_small(p + 1 + bytes, all, &packet, err);
        head = all;
    }
    if (code == 0) {
        *out = packet;
        *used = 1 + bytes + head;
    }
    return code;
}

const char *mqtt_refusal(uint8_t code)
{
    static const char *const rows[] = {
        "accepted",
        "MQTT 3.1.1 is not supported",
        "the client identifier was rejected",
        "the MQTT service is not available",
        "wrong user or password",
        "not authorized",
    };

    return code < sizeof rows / sizeof rows[0] ? rows[code] : "no reason given";
}

/* ---- writing ---- */

static void put_number(struct buf *b, size_t v)
{
    buf_char(b, (char)(v >> 8));
    buf_char(b, (char)v);
}

static void put_string(struct buf *b, const char *s)
{
    size_t len = strlen(s);

    CHECK(len <= MQTT_TOPIC_MAX);
    put_number(b, len);
    buf_append(b, s, len);
}

static void put_packet(struct buf *out, uint8_t first, const struct buf *rest)
{
    size_t left = rest->len;

    buf_char(out, (char)first);
    do {
        buf_char(out, (char)((left & 127) | (left > 127 ? 128 : 0)));
        left >>= 7;
    } while (left > 0);
    buf_append(out, rest->data, rest->len);
}

void mqtt_put_connect(struct buf *out, const struct mqtt_login *l)
{
    struct buf b = {0};

    put_string(&b, "MQTT");
    buf_char(&b, 4); /* 3.1.1; and no clean session */
    buf_char(&b, (char)((l->user != NULL ? 0x80 : 0) |
                        (l->password != NULL ? 0x40 : 0)));
    put_number(&b, l->keep_alive_s);
    put_string(&b, l->client);
    if (l->user != NULL) {
        put_string(&b, l->user);
    }
    if (l->password != NULL) {
        put_string(&b, l->password);
    }
    put_packet(out, 0x10, &b);
    buf_wipe(&b);
}

void mqtt_put_subscribe(struct buf *out, uint16_t id, char *const *topics,
                        size_t count)
{
    struct buf b = {0};

    put_number(&b, id);
    for (size_t i = 0; i < count; i++) {
        put_string(&b, topics[i]);
        buf_char(&b, 1);
    }
    put_packet(out, 0x82, &b);
    buf_free(&b);
}

void mqtt_put_unsubscribe(struct buf *out, uint16_t id, const char *filter)
{
    struct buf b = {0};

    put_number(&b, id);
    put_string(&b, filter);
    put_packet(out, 0xa2, &b);
    buf_free(&b);
}

void mqtt_put_puback(struct buf *out, uint16_t id)
{
    buf_append(out, "\x40\x02", 2);
    put_number(out, id);
}

void mqtt_put_ping(struct buf *out)
{
    buf_append(out, "\xc0\x00", 2);
}

void mqtt_put_disconnect(struct buf *out)
{
    buf_append(out, "\xe0\x00", 2);
}

bool mqtt_topic_valid(const char *filter)
{
    size_t len = strlen(filter);

    if (len == 0 || len > MQTT_TOPIC_MAX || !text_utf8(filter, len)) {
        return false;
    }
    for (size_t i = 0; i < len; i++) {
        bool begins = i == 0 || filter[i - 1] == '/';
        bool ends = filter[i + 1] == '\0' || filter[i + 1] == '/';
        if ((filter[i] == '+' && (!begins || !ends)) ||
            (filter[i] == '#' && (!begins || filter[i + 1] != '\0'))) {
            return false;
        }
    }
    return true;
}

const char *mqtt_topic_unshared(const char *filter)
{
    const char *shared = text_starts(filter, "$share/")
                             ? strchr(filter + strlen("$share/"), '/')
                             : NULL;

    return shared != NULL && shared[1] != '\0' ? shared + 1 : filter;
}

bool mqtt_topic_matches(const char *filter, const char *topic, size_t len)
{
    const char *end = topic + len;

    filter = mqtt_topic_unshared(filter);
    if (len > 0 && *topic == '$' && *filter != '$') {
        return false; /* section 4.7.2 */
    }
    for (; *filter != '\0' && *filter != '#'; filter++) {
        if (*filter == '+') {
            while (topic < end && *topic != '/') {
                topic++;
            }
        } else if (topic == end) {
            return strcmp(filter, "/#") == 0;
        } else if (*topic++ != *filter) {
            return false;
        }
    }
    return *filter == '#' || topic == end;
}

bool mqtt_topic_matches_any(char *const *filters, size_t count,
                            const char *topic, size_t len)
{
    for (size_t i = 0; i < count; i++) {
        if (mqtt_topic_matches(filters[i], topic, len)) {
            return true;
        }
    }
    return false;
}
