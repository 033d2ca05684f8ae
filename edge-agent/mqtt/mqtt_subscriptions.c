#include "edge-agent/mqtt/mqtt_subscriptions.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/number.h"
#include "edge-agent/mqtt/mqtt_session.h"

/* AWS IoT Core disconnects a client that names more topics in one packet. */
constexpr size_t SUBSCRIBE_TOPICS_MAX = 8;

/* Subscribes to the filters whose `is_unproven` equals @unproven. */
static void subscribe(struct mqtt_subscriptions *s,
                      const struct mqtt_filters *filters, bool unproven,
                      struct buf *out)
{
    char *chosen[MQTT_FILTERS_MAX];
    size_t count = 0;

    for (size_t i = 0; i < filters->count; i++) {
        if (s->is_unproven[i] == unproven) {
            s->is_unproven[i] = false;
            chosen[count++] = filters->items[i];
        }
    }
    for (size_t i = 0; i < count; i += SUBSCRIBE_TOPICS_MAX) {
        mqtt_put_subscribe(out, ++s->last_id, chosen + i,
                           smaller_u64(count - i, SUBSCRIBE_TOPICS_MAX));
        s->answers_due++;
    }
    if (count > 0) {
        mqtt_retained_expect(&s->retained, chosen, count, clock_mono_ms());
    }
}

void mqtt_subscriptions_begin(struct mqtt_subscriptions *s,
                              const struct mqtt_session *session,
                              struct buf *out)
{
    CHECK(s->last_id == 0);
    for (size_t i = 0; i < session->filters.count; i++) {
        s->is_unproven[i] = session->is_held[i];
    }
    subscribe(s, &session->filters, false, out);
}

void mqtt_subscriptions_prune(struct mqtt_subscriptions *s,
                              const struct mqtt_session *session,
                              struct buf *out)
{
    CHECK(s->answers_due == 0);
    for (size_t i = 0; i < session->removed_count; i++) {
        mqtt_put_unsubscribe(out, ++s->last_id, session->removed[i]);
    }
}

void mqtt_subscriptions_renew(struct mqtt_subscriptions *s,
                              const struct mqtt_session *session,
                              struct buf *out)
{
    subscribe(s, &session->filters, true, out);
}

void mqtt_subscriptions_answered(struct mqtt_subscriptions *s)
{
    CHECK(s->answers_due > 0);
    s->answers_due--;
    mqtt_retained_wait(&s->retained, clock_mono_ms());
}

bool mqtt_subscriptions_skip(struct mqtt_subscriptions *s,
                             const struct mqtt_session *session,
                             const struct mqtt_packet *p, bool is_queued)
{
    uint64_t now = clock_mono_ms();

    for (size_t i = 0; i < session->filters.count; i++) {
        s->is_unproven[i] =
            s->is_unproven[i] && !mqtt_topic_matches(session->filters.items[i],
                                                     p->topic, p->topic_len);
    }
    if (is_queued || s->answers_due > 0) {
        mqtt_retained_wait(&s->retained, now);
    }
    return mqtt_retained_take(&s->retained, p, now) ||
           mqtt_session_unwanted(session, p->topic, p->topic_len);
}

void mqtt_subscriptions_end(struct mqtt_subscriptions *s)
{
    mqtt_retained_end(&s->retained);
    *s = (struct mqtt_subscriptions){};
}
