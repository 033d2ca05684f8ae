/* test_readings_board.c: the series of a fleet.
 *
 * Goal: keys count only where they recur, the newest value wins, and every
 * bound holds and is named.
 * Method: invented readings, each with one number.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/json/json_tree.h"
#include "base/json/json_write.h"
#include "cli/readings/readings_chart.h"

constexpr uint64_t NOW = 1'600'000'000'000;

struct sent {
    const char *device, *key, *member, *folder;
    uint64_t n; /* its value and its id, and the second of its arrival */
    uint64_t ahead_ms, stream;
};

static const char *or_else(const char *text, const char *otherwise)
{
    return text != nullptr ? text : otherwise;
}

static void add(struct readings_board *b, struct sent s)
{
    const struct reading_origin origin = {.key = or_else(s.folder, "d/t/x")};
    const struct json_node value = {.kind = JSON_NUMBER, .text = DECIMAL(s.n)};
    struct reading_member member = {or_else(s.member, "m"), &value, nullptr};
    const struct reading r = {.time_ms = NOW + 1000 * s.n + s.ahead_ms,
                              .received_ms = NOW + 1000 * s.n,
                              .origin = &origin,
                              .device = or_else(s.device, "d"),
                              .key = or_else(s.key, "k"),
                              .members = &member,
                              .count = 1,
                              .id = value.text,
                              .stream = s.stream};

    readings_board_add(b, &r);
}

static const struct readings_series *first(const struct readings_board *b)
{
    return &b->devices[0]->keys[0].series[0];
}

/* Returns how often the chart of the first device has @text, or -1 for an
 * error. */
static int count_in_chart(const struct readings_board *b, const char *text)
{
    const struct readings_choice choice = {
        "m", nullptr, {NOW, NOW + 2'000'000}, 4000};
    struct readings_chart *c = readings_chart_new(&choice);
    struct buf out = {};
    struct json_writer w = json_write_start(&out);
    int count = 0;

    readings_chart_begin(c, b->devices[0]);
    if (readings_chart_write(c, &w, nullptr) == ERR_LIMIT) {
        count = -1;
    }
    for (const char *p = (char *)out.data; (p = strstr(p, text)) != nullptr;
         p++) {
        count++;
    }
    readings_chart_free(c);
    buf_free(&out);
    return count;
}

static void keys_that_never_recur_share_one_series(void **)
{
    struct readings_board b = {};

    add(&b, (struct sent){.key = "topic", .n = 1});
    add(&b, (struct sent){.key = "topic", .n = 2});
    for (uint64_t n = 10; n < 1010; n++) {
        add(&b, (struct sent){.key = DECIMAL(n), .n = n});
        add(&b, (struct sent){.key = DECIMAL(n), .n = n});
        if (n == 12) {
            assert_int_equal(count_in_chart(&b, "\"key\":\"\""), 3);
        }
    }
    assert_int_equal(b.series_count, 2);
    assert_true(first(&b)->number == 1009 && b.bound == nullptr);
    assert_int_equal(count_in_chart(&b, "\"key\":\"\""), 1000);
    assert_int_equal(count_in_chart(&b, "\"key\":\"topic\""), 2);
    readings_board_clear(&b);
}

static void many_topics_get_their_series_when_they_recur(void **)
{
    struct readings_board b = {};

    for (uint64_t n = 0; n < 400; n++) {
        add(&b, (struct sent){.key = DECIMAL(n % 200), .n = n});
    }
    assert_true(b.series_count == 200 && b.bound == nullptr);
    assert_string_equal(b.devices[0]->keys[0].name, "0");
    assert_int_equal(count_in_chart(&b, "key"), -1);
    for (uint64_t n = 400; n < 600; n++) {
        add(&b, (struct sent){.key = DECIMAL(n / 2), .n = n});
    }
    add(&b, (struct sent){.key = "once", .n = 600});
    assert_int_equal(b.devices[0]->key_count, READINGS_DEVICE_KEYS_MAX);
    assert_string_equal(b.devices[0]->keys[1].name, "45");
    assert_non_null(strstr(b.bound, "256 keys"));
    readings_board_clear(&b);
}

static void the_newest_value_wins_unless_its_clock_was_ahead(void **)
{
    struct readings_board b = {};

    add(&b, (struct sent){.n = 20});
    add(&b, (struct sent){.n = 10});
    assert_true(first(&b)->number == 20);
    add(&b, (struct sent){.n = 30, .ahead_ms = 86'400'000});
    assert_int_equal(readings_series_time_ms(first(&b)), NOW + 30'000);
    add(&b, (struct sent){.n = 40});
    assert_true(first(&b)->number == 40);
    readings_board_clear(&b);
}

static bool is_stale_at(const struct readings_board *b, uint64_t second)
{
    return readings_series_is_stale(first(b), NOW + 1000 * second);
}

static void a_value_is_stale_after_three_usual_pauses(void **)
{
    struct readings_board b = {};

    add(&b, (struct sent){.n = 0});
    assert_true(!is_stale_at(&b, 900) && is_stale_at(&b, 901));
    add(&b, (struct sent){.n = 100});
    assert_true(!is_stale_at(&b, 400) && is_stale_at(&b, 401));
    add(&b, (struct sent){.n = 200});
    add(&b, (struct sent){.n = 9000});
    assert_true(!is_stale_at(&b, 9300) && is_stale_at(&b, 9301));
    add(&b, (struct sent){.n = 9001});
    add(&b, (struct sent){.n = 9002});
    assert_true(!is_stale_at(&b, 9062) && is_stale_at(&b, 9063));
    readings_board_clear(&b);
}

static void each_bound_holds_and_is_named(void **)
{
    struct readings_board b = {};
    char name[READINGS_LABEL_MAX + 9] = {};

    add(&b, (struct sent){.member = memset(name, 'x', sizeof name - 1)});
    assert_true(b.series_count == 0 && strstr(b.bound, "200 bytes"));
    for (uint64_t n = 0; n < 2000; n++) {
        add(&b, (struct sent){.device = "0", .member = "0", .n = n});
    }
    for (uint64_t n = 0; n <= READINGS_DEVICE_SERIES_MAX; n++) {
        add(&b, (struct sent){.member = DECIMAL(n)});
    }
    assert_true(b.left_out == 2 && strstr(b.bound, "1,000 series"));
    for (uint64_t n = 0; n < READINGS_SERIES_MAX; n++) {
        add(&b, (struct sent){.device = DECIMAL(n / 10),
                              .member = DECIMAL(n % 10)});
    }
    assert_true(b.series_count == READINGS_SERIES_MAX &&
                strstr(b.bound, "100,000 series"));
    assert_true(first(&b)->tail.capacity * b.series_count <=
                READINGS_POINTS_MAX);
    for (uint64_t n = 0; n < READINGS_DEVICES_MAX; n++) {
        add(&b, (struct sent){.device = DECIMAL(n)});
    }
    assert_true(b.device_count == READINGS_DEVICES_MAX &&
                strstr(b.bound, "20,000 devices"));
    readings_board_clear(&b);
}

static void few_prefixes_cover_all_folders_of_a_device(void **)
{
    struct readings_board b = {};
    char folder[] = "d/?/x";

    for (folder[2] = 'a'; folder[2] <= 'z'; folder[2]++) {
        add(&b, (struct sent){.folder = folder});
    }
    assert_int_equal(b.devices[0]->folder_count, 16);
    assert_string_equal(b.devices[0]->folders[0], "d/a/");
    assert_string_equal(b.devices[0]->folders[15], "d/");
    readings_board_clear(&b);
}

static void only_what_surely_comes_from_a_stream_is_carried_over(void **)
{
    static const uint64_t streams[] = {7, 8, 7, 8, 8, 8}, waiting = 8;
    struct readings_board former = {}, b = {};

    for (uint64_t n = 0; n < 6; n++) {
        add(&former, (struct sent){.n = n, .stream = streams[n]});
    }
    add(&former, (struct sent){.n = 3, .member = "other", .stream = 7});
    add(&former, (struct sent){.n = 1, .key = "rare", .stream = waiting});
    add(&b, (struct sent){.n = 5, .stream = waiting});
    readings_board_carry(&b, &former, &waiting, 1);
    assert_int_equal(b.series_count, 2);
    assert_int_equal(first(&b)->tail.count, 3);
    assert_true(first(&b)->tail.points[0].value == 3 && first(&b)->number == 5);
    assert_string_equal(b.devices[0]->keys[1].name, "rare");
    readings_board_clear(&former);
    readings_board_clear(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_that_never_recur_share_one_series),
        cmocka_unit_test(many_topics_get_their_series_when_they_recur),
        cmocka_unit_test(the_newest_value_wins_unless_its_clock_was_ahead),
        cmocka_unit_test(a_value_is_stale_after_three_usual_pauses),
        cmocka_unit_test(each_bound_holds_and_is_named),
        cmocka_unit_test(few_prefixes_cover_all_folders_of_a_device),
        cmocka_unit_test(only_what_surely_comes_from_a_stream_is_carried_over),
    };

    return cmocka_run_group_tests_name("readings_board", tests, nullptr,
                                       nullptr);
}
