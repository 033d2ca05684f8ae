#include "edge-agent/mqtt/mqtt_retained.h"

#include <string.h>

#include "base/check.h"
#include "crypto/digest.h"

/* Further topics are not remembered, which bounds the memory and the search. */
constexpr size_t TOPICS_MAX = 8192;

void mqtt_retained_expect(struct mqtt_retained *r, char *const *filters,
                          size_t count, uint64_t now_ms)
{
    CHECK(count <= MQTT_FILTERS_MAX);
    mqtt_retained_end(r);
    memcpy(r->filters, filters, count * sizeof *filters);
    r->count = count;
    r->asked_ms = r->heard_ms = now_ms;
}

void mqtt_retained_wait(struct mqtt_retained *r, uint64_t now_ms)
{
    r->heard_ms = now_ms;
}

static bool is_first_of_topic(struct mqtt_retained *r,
                              const struct mqtt_packet *p)
{
    uint32_t sum = crc32c(0, p->topic, p->topic_len);

    for (size_t at = 0; at < r->topics.len; at += sizeof sum) {
        if (memcmp(r->topics.data + at, &sum, sizeof sum) == 0) {
            return false;
        }
    }
    if (r->topics.len < TOPICS_MAX * sizeof sum) {
        buf_append(&r->topics, &sum, sizeof sum);
    }
    return true;
}

bool mqtt_retained_take(struct mqtt_retained *r, const struct mqtt_packet *p,
                        uint64_t now_ms)
{
    if (now_ms - r->heard_ms >= MQTT_RETAINED_PAUSE_MS ||
        now_ms - r->asked_ms >= MQTT_RETAINED_MAX_MS) {
        mqtt_retained_end(r);
    }
    if (!p->retained ||
        !mqtt_topic_matches_any(r->filters, r->count, p->topic, p->topic_len) ||
        !is_first_of_topic(r, p)) {
        return false;
    }
    r->heard_ms = now_ms;
    return true;
}

void mqtt_retained_end(struct mqtt_retained *r)
{
    buf_free(&r->topics);
    *r = (struct mqtt_retained){};
}
