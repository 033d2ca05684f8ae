/* test_habit.c: when a device is overdue.
 *
 * Goal: the limit follows each device's own rhythm, and an outage is forgotten.
 * Method: weeks of simulated reports, stored as the gateway stores them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/json/json_tree.h"
#include "fleet/habit.h"

#define MINUTE ((uint64_t)60000)
#define HOUR (60 * MINUTE)
#define DAY HABIT_DAY_MS

struct device {
    struct habit habit;
    uint64_t seen_ms;
};

/* Reports every @gap for @span, and returns the limit after that. */
static uint64_t run(struct device *d, uint64_t gap, uint64_t span)
{
    for (uint64_t end = d->seen_ms + span; d->seen_ms < end;) {
        struct buf stored = {0};
        habit_note(&d->habit, d->seen_ms, d->seen_ms + gap);
        d->seen_ms += gap;
        habit_put(&d->habit, "{}", 2, &stored);
        habit_read((char *)stored.data, &d->habit);
        buf_free(&stored);
    }
    return habit_limit_ms(&d->habit, d->seen_ms);
}

static void each_device_has_its_own_limit(void **state)
{
    struct device camera = {.seen_ms = 1700000000000}, ship = camera;

    (void)state;
    assert_int_equal(run(&camera, MINUTE, 23 * HOUR), DAY);
    assert_int_equal(run(&camera, MINUTE, 2 * HOUR), HABIT_LIMIT_MIN_MS);
    assert_int_equal(run(&camera, 6 * HOUR, DAY), 12 * HOUR);
    assert_int_equal(run(&ship, 3 * DAY, 30 * DAY), 6 * DAY);
}

static void an_outage_counts_for_one_to_two_weeks(void **state)
{
    struct device d = {.seen_ms = 1700000000000};

    (void)state;
    assert_int_equal(run(&d, HOUR, 3 * DAY), 2 * HOUR);
    assert_int_equal(run(&d, 2 * DAY, 1), 4 * DAY);
    assert_int_equal(run(&d, HOUR, 7 * DAY), 4 * DAY);
    assert_int_equal(run(&d, HOUR, 7 * DAY), 2 * HOUR);
    habit_note(&d.habit, d.seen_ms, d.seen_ms - MINUTE); /* another clock */
    assert_int_equal(habit_limit_ms(&d.habit, d.seen_ms), 2 * HOUR);
}

static void a_report_comes_back_as_it_was_sent(void **state)
{
    static const char *const reports[] = {
        "{}", "{\"a\":{}}", "{\"godwit_habit\":{\"gap_ms\":9},\"b\":1}"};
    const struct habit habit = {1,
                                2,
                                3,
                                4,
                                5,
                                6,
                                7,
                                8,
                                9,
                                "0.4.0",
                                {{10, 11, true}, {}, {12, 13, false}}};

    (void)state;
    for (size_t i = 0; i < sizeof reports / sizeof reports[0]; i++) {
        struct buf stored = {0}, back = {0};
        struct habit read;
        habit_put(&habit, reports[i], strlen(reports[i]), &stored);
        habit_read((char *)stored.data, &read);
        assert_memory_equal(&read, &habit, offsetof(struct habit, told));
        for (size_t k = 0; k < HABIT_OFFERS; k++) { /* without the padding */
            assert_memory_equal(&read.told[k], &habit.told[k],
                                offsetof(struct habit_told, had_trouble) + 1);
        }
        habit_strip((char *)stored.data, &back);
        assert_string_equal((char *)back.data, reports[i]);
        buf_free(&stored);
        buf_free(&back);
    }
}

static void only_new_losses_are_noted(void **state)
{
    static const struct {
        const char *report;
        uint64_t lost_ms, rejected_ms, unplanned_ms;
    } steps[] = {
        {"{\"shed\":2}", 1, 0, 0},
        {"{\"shed\":2,\"rejected\":1}", 1, 2, 0},
        {"{\"rejected\":4,\"discarded\":3}", 3, 2, 3},
        {"{\"rejected\":5,\"discarded\":1}", 4, 2, 4}, /* after a restart */
        {"{\"rejected\":5}", 4, 2, 4},
        {"{\"damaged\":1}", 6, 2, 6},
        {"{\"discarded\":1,\"budget_refused_objects\":1}", 7, 2, 6},
        {"{\"shed\":1,\"overwritten\":1}", 8, 2, 8},
        {"{\"shed\":2,\"overwritten\":1}", 9, 2, 8},
        {"{\"lost_files\":1}", 10, 2, 10}, /* from before a restart */
        {"{\"lost_files\":1,\"replaced_files\":1}", 10, 2, 10},
        {"{\"lost_logs\":1}", 12, 2, 12},
        {"{\"lost_messages\":1}", 13, 2, 13},
        {"{\"lost_messages\":2,\"flash_budget_bytes\":9}", 14, 2, 13},
    };
    struct json_tree *before = NULL;
    struct habit h = {0};

    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        struct json_tree *report = json_tree_of(steps[i].report);
        habit_note_losses(&h, json_tree_root(before), json_tree_root(report),
                          i + 1);
        assert_int_equal(h.lost_ms, steps[i].lost_ms);
        assert_int_equal(h.rejected_ms, steps[i].rejected_ms);
        assert_int_equal(h.unplanned_ms, steps[i].unplanned_ms);
        json_tree_free(before);
        before = report;
    }
    json_tree_free(before);
}

static void sudden_stops_and_absent_files_raise_no_alarm(void **state)
{
    static const struct {
        const char *report;
        uint64_t stopped_ms, absent_ms;
    } rows[] = {
        {"{\"possible_losses\":1}", 1, 0},
        {"{\"possible_losses\":1,\"absent_files\":7}", 1, 2},
        {"{\"possible_losses\":1,\"absent_files\":3}", 1, 2},
        {"{\"possible_losses\":1,\"vanished_lines\":9}", 4, 2},
        {"{\"repeated_files\":1}", 5, 2},
    };
    struct json_tree *before = NULL;
    struct habit h = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct json_tree *report = json_tree_of(rows[i].report);
        struct buf stored = {0};

        habit_note_losses(&h, json_tree_root(before), json_tree_root(report),
                          i + 1);
        habit_put(&h, "{}", 2, &stored);
        habit_read((char *)stored.data, &h);
        assert_int_equal(h.stopped_ms, rows[i].stopped_ms);
        assert_int_equal(h.absent_ms, rows[i].absent_ms);
        assert_int_equal(h.lost_ms + h.unplanned_ms, 0);
        buf_free(&stored);
        json_tree_free(before);
        before = report;
    }
    json_tree_free(before);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_device_has_its_own_limit),
        cmocka_unit_test(an_outage_counts_for_one_to_two_weeks),
        cmocka_unit_test(a_report_comes_back_as_it_was_sent),
        cmocka_unit_test(only_new_losses_are_noted),
        cmocka_unit_test(sudden_stops_and_absent_files_raise_no_alarm),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
