/* test_mqtt_subscriptions.c: what the agent subscribes to, and what it skips.
 *
 * Goal: each named topic has exactly one subscription, and only what a new
 * subscription brings counts as retained. Method: all pairs of short filters
 * against all short topics, and sequences of messages with their times.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/settings/config.h"
#include "edge-agent/mqtt/mqtt_session.h"
#include "edge-agent/mqtt/mqtt_subscriptions.h"

static char filters[][16] = {"#",     "+",   "a",   "a/#",   "a/+",   "a/b",
                             "a/",    "+/b", "+/#", "+/+/c", "a/+/c", "a/b/+",
                             "a/b/#", "b/#", "/+",  "$s/#",  "$s/b"};
static const char *const topics[] = {
    "a",     "b",     "a/",    "a/b",   "a/c",     "b/b", "c/b", "/b",
    "a/b/c", "a/c/c", "a/b/b", "b/b/c", "a/b/c/d", "$s",  "$s/b"};
constexpr size_t FILTERS = sizeof filters / sizeof *filters;

static size_t copies(char *const *items, size_t count, const char *topic)
{
    size_t n = 0;

    for (size_t i = 0; i < count; i++) {
        n += mqtt_topic_matches(items[i], topic, strlen(topic));
    }
    return n;
}

static void each_named_topic_has_one_subscription(void **)
{
    for (size_t i = 0; i < FILTERS * FILTERS * FILTERS; i++) {
        char *items[] = {filters[i % FILTERS], filters[i / FILTERS % FILTERS],
                         filters[i / FILTERS / FILTERS]};
        const struct config_list named = {.items = items, .count = 3};
        struct mqtt_filters wide, narrow;

        mqtt_filters_choose(&named, true, &wide);
        mqtt_filters_choose(&named, false, &narrow);
        for (size_t k = 0; k < sizeof topics / sizeof *topics; k++) {
            bool is_named = copies(items, 3, topics[k]) > 0;

            assert_in_range(copies(wide.items, wide.count, topics[k]), is_named,
                            is_named || wide.is_wider);
            assert_int_equal(copies(narrow.items, narrow.count, topics[k]) > 0,
                             is_named);
        }
        mqtt_filters_free(&wide);
        mqtt_filters_free(&narrow);
    }
}

static void only_filters_that_overlap_are_merged(void **)
{
    static struct {
        char a[16], b[16];
        const char *merged;
    } rows[] = {{"a/+/c", "a/b/+", "a/+/+"},
                {"a", "a/#", "a/#"},
                {"a/+", "a", nullptr},
                {"a/b", "a/c", nullptr},
                {"#", "$s/b", nullptr},
                {"$share/g/a/b", "a/#", "a/#"},
                {"$share/g/a/+", "+/b", nullptr},
                {"$share/g/a/#", "a/b", nullptr}};

    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        char *items[] = {rows[i].a, rows[i].b};
        struct mqtt_filters f;

        mqtt_filters_choose(&(struct config_list){.items = items, .count = 2},
                            true, &f);
        assert_int_equal(f.count, rows[i].merged != nullptr ? 1 : 2);
        assert_string_equal(
            f.items[0], rows[i].merged != nullptr ? rows[i].merged : rows[i].a);
        mqtt_filters_free(&f);
    }
}

static struct mqtt_packet flagged(const char *topic)
{
    return (struct mqtt_packet){
        .retained = true, .topic = topic, .topic_len = strlen(topic)};
}

static bool is_retained(struct mqtt_retained *r, const char *topic,
                        uint64_t now_ms)
{
    const struct mqtt_packet p = flagged(topic);

    return mqtt_retained_take(r, &p, now_ms);
}

static void retained_messages_come_once_and_end_with_a_pause(void **)
{
    char filter[] = "a/#";
    char *const items[] = {filter};
    struct mqtt_retained r = {};

    assert_false(is_retained(&r, "a/1", 0));
    mqtt_retained_expect(&r, items, 1, 0);
    assert_true(is_retained(&r, "a/1", 4000));
    assert_false(is_retained(&r, "a/1", 4000));
    assert_false(is_retained(&r, "b/1", 4000));
    assert_true(is_retained(&r, "a/2", 8000));
    assert_false(is_retained(&r, "a/3", 8000 + MQTT_RETAINED_PAUSE_MS));

    mqtt_retained_expect(&r, items, 1, 0);
    mqtt_retained_wait(&r, 20000);
    assert_true(is_retained(&r, "a/1", 20000));
    mqtt_retained_wait(&r, MQTT_RETAINED_MAX_MS);
    assert_false(is_retained(&r, "a/2", MQTT_RETAINED_MAX_MS));
}

static void a_held_filter_is_renewed_once_if_it_stays_silent(void **)
{
    char a[] = "a", b[] = "b", c[] = "c";
    char *items[] = {a, b, c};
    const struct config_list named = {.items = items, .count = 3};
    const struct mqtt_session session = {
        .settings.topics = &named,
        .filters = {.items = {a, b, c}, .count = 3},
        .is_held = {true, true, false}};
    const struct mqtt_packet queued = flagged("a");
    static const char want[] = "\x82\6\0\1\0\1c\1\x82\6\0\2\0\1b\1";
    struct mqtt_subscriptions s = {};
    struct buf out = {};

    mqtt_subscriptions_begin(&s, &session, &out);
    assert_false(mqtt_subscriptions_skip(&s, &session, &queued, true));
    mqtt_subscriptions_renew(&s, &session, &out);
    mqtt_subscriptions_renew(&s, &session, &out);
    assert_int_equal(out.len, sizeof want - 1);
    assert_memory_equal(out.data, want, out.len);
    mqtt_subscriptions_end(&s);
    buf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_named_topic_has_one_subscription),
        cmocka_unit_test(only_filters_that_overlap_are_merged),
        cmocka_unit_test(retained_messages_come_once_and_end_with_a_pause),
        cmocka_unit_test(a_held_filter_is_renewed_once_if_it_stays_silent),
    };

    return cmocka_run_group_tests_name("mqtt_subscriptions", tests, NULL, NULL);
}
