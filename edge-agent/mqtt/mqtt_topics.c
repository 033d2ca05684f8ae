#include "edge-agent/mqtt/mqtt_topics.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/number.h"
#include "edge-agent/agent.h"
#include "edge-agent/keep/keep.h"
#include "edge-agent/keep/trigger.h"
#include "edge-agent/mqtt/mqtt_wire.h"

#define PAUSE_MS 5000 /* longer than a write to slow flash */

static int validate_topics(const struct config_list *topics, struct err *err)
{
    if (topics->count == 0 || topics->count > MQTT_TOPICS_MAX) {
        return err_set(err, ERR_BAD_INPUT, "--mqtt-topic: give 1 to %d topics",
                       MQTT_TOPICS_MAX);
    }
    for (size_t i = 0; i < topics->count; i++) {
        if (!mqtt_topic_valid(topics->items[i])) {
            return err_set(err, ERR_BAD_INPUT,
                           "--mqtt-topic \"%s\": + and # must each be a whole "
                           "level, and # the last one",
                           topics->items[i]);
        }
    }
    return 0;
}

static int validate(const struct agent_config *c, struct err *err)
{
    const char *trigger = c->trigger_topic;
    bool only_trigger = trigger != NULL && c->mqtt_topic.count == 0;
    int code = only_trigger ? 0 : validate_topics(&c->mqtt_topic, err);

    if (code == 0 && trigger != NULL &&
        (!mqtt_topic_valid(trigger) || strpbrk(trigger, "+#") != NULL)) {
        return err_set(err, ERR_BAD_INPUT,
                       "--trigger-topic: must be a topic without + or #");
    }
    return code;
}

static void add_topics(struct mqtt_topics *t, const struct agent_config *c)
{
    CHECK(t->all.count + c->mqtt_topic.count < MQTT_FILTERS_MAX);
    for (size_t i = 0; i < c->mqtt_topic.count; i++) {
        t->items[t->all.count++] = c->mqtt_topic.items[i];
    }
    if (c->trigger_topic != NULL) {
        t->items[t->all.count++] = c->trigger_topic;
        t->triggers[t->trigger_count++] = c->trigger_topic;
    }
}

int mqtt_topics_init(struct mqtt_topics *t, const struct agent_config *c,
                     struct keep *keep, struct err *err)
{
    struct err why;
    int code = validate(c, err);

    if (code != 0) {
        return code;
    }
    *t = (struct mqtt_topics){.all.items = t->items, .keep = keep};
    add_topics(t, c);
    /* Invalid topics have never been subscribed to. */
    if (c->fallback != nullptr && validate(c->fallback, &why) == 0) {
        add_topics(t, c->fallback);
    }
    return 0;
}

bool mqtt_topics_is_trigger(const struct mqtt_topics *t,
                            const struct mqtt_packet *p)
{
    for (size_t i = 0; i < t->trigger_count; i++) {
        if (strlen(t->triggers[i]) == p->topic_len &&
            memcmp(t->triggers[i], p->topic, p->topic_len) == 0) {
            return true;
        }
    }
    return false;
}

/* A session's queue comes first, and ends with the first pause. */
void mqtt_topics_hear(struct mqtt_topics *t, const struct mqtt_packet *p,
                      uint64_t now_ms)
{
    if (p->type == MQTT_CONNACK) {
        t->silent_since_ms = t->heard_ms;
        t->connected_ms = p->has_session ? now_ms : 0;
    } else if (now_ms - t->heard_ms >= PAUSE_MS ||
               now_ms - t->connected_ms >= MQTT_TRIGGER_WAIT_MAX_MS) {
        t->connected_ms = 0;
    }
    t->heard_ms = now_ms;
}

static uint64_t longest_wait_ms(const struct mqtt_topics *t)
{
    if (t->connected_ms == 0) {
        return 0;
    }
    return t->silent_since_ms == 0
               ? MQTT_TRIGGER_WAIT_MAX_MS
               : smaller_u64(t->heard_ms - t->silent_since_ms,
                             MQTT_TRIGGER_WAIT_MAX_MS);
}

int mqtt_topics_fire(const struct mqtt_topics *t, const void *message,
                     size_t len, struct err *err)
{
    struct trigger trigger = TRIGGER_DEFAULT;
    struct trigger_answer answer = {0};
    int code = trigger_read_json(&trigger, message, len, err);

    if (code != 0) {
        return code;
    }
    trigger.waited_ms = longest_wait_ms(t);
    return keep_trigger(t->keep, &trigger, &answer, err);
}
