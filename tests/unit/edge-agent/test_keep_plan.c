/* test_keep_plan.c: the decisions about requests and triggers.
 *
 * Goal: nothing that is wanted or in doubt is released, and an endless trigger
 * or a jumping clock gains little. Method: all combinations; simulated days.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include <string.h>

#include "base/err.h"
#include "base/units.h"
#include "edge-agent/keep/keep_plan.h"
#include "edge-agent/keep/trigger.h"

static void an_undated_object_only_perhaps_matches(void **state)
{
    const struct dated wanted = {TIME_CONFIRMED, 100, 199};

    (void)state;
    assert_int_equal(
        keep_plan_match(wanted, (struct dated){TIME_DEVICE, 199, 900}),
        KEEP_INSIDE);
    assert_int_equal(
        keep_plan_match(wanted, (struct dated){TIME_UNKNOWN, 0, 100}),
        KEEP_PERHAPS);
    assert_int_equal(
        keep_plan_match(wanted, (struct dated){TIME_UNKNOWN, 200, 900}),
        KEEP_OUTSIDE);
}

static void only_a_cancel_releases_and_only_a_share_admits(void **state)
{
    (void)state;
    for (unsigned i = 0; i < 1024; i++) {
        const struct keep_demand d = {i & 1,  i & 2,  i & 4,  i & 8,
                                      i & 16, i & 32, i & 64, i & 128};
        const struct ring_entry e = {
            .state = (enum ring_state)(RING_KEPT + i / 256)};
        enum ring_state next = keep_plan_state(e, d).state;

        if (e.state == RING_KEPT) {
            assert_int_equal(next != RING_KEPT,
                             (d.requested && d.may_request) ||
                                 (d.triggered && d.may_trigger));
        } else if (e.state == RING_REQUESTED) {
            assert_int_equal(next == RING_KEPT, d.cancelled && !d.requested &&
                                                    !d.triggered &&
                                                    !d.in_doubt);
        } else if (e.state == RING_TRIGGERED && d.gave_way) {
            assert_int_equal(next == RING_KEPT, !d.triggered && !d.in_doubt);
        } else {
            assert_int_equal(next, e.state);
        }
    }
}

static void seams_close_but_a_lost_clip_shows(void **state)
{
    struct periods s = {0};

    (void)state;
    for (uint64_t i = 0; i < 100; i++) {
        uint64_t from_ms = (i ^ 1) * 1000;

        if (from_ms != 40000) {
            keep_plan_cover(&s, (struct period){from_ms, from_ms + 990, 0},
                            PERIODS_INWARD);
        }
    }
    assert_int_equal(s.count, 2);
    assert_int_equal(s.at[0].to_ms, 39990);
    assert_int_equal(s.at[1].from_ms, 41000);
}

static void a_day_of_triggers_costs_few_writes_and_reports(void **state)
{
    uint64_t writes = 0, reports = 0, full_ms = 0;
    int64_t lease_ms = 0;

    (void)state;
    for (uint64_t ms = 1; ms < DAY_MS; ms += 500) {
        if ((int64_t)ms > lease_ms) {
            lease_ms = keep_plan_lease((int64_t)ms, ms);
            writes++;
        }
        if (keep_plan_has_token(full_ms, ms, HOUR_MS)) {
            full_ms = keep_plan_take_token(full_ms, ms, HOUR_MS);
            reports++;
        }
    }
    assert_in_range(writes, 1400, 1460);
    assert_int_equal(reports, KEEP_BURST + 23);
}

static void a_clock_that_jumps_about_gives_no_new_day(void **state)
{
    struct keep_quota q = {.used_bytes = 210, .day = 20000};

    (void)state;
    keep_plan_turn_day(&q, 100, 0, HOUR_MS);
    keep_plan_turn_day(&q, 100, (uint64_t)20000 * DAY_MS, HOUR_MS);
    assert_int_equal(q.used_bytes, 210);
    keep_plan_turn_day(&q, 100, (uint64_t)20001 * DAY_MS, 0);
    assert_int_equal(q.used_bytes, 110);
    keep_plan_turn_day(&q, 100, 0, DAY_MS + HOUR_MS);
    assert_int_equal(q.used_bytes, 10);
}

static void a_trigger_is_read_strictly(void **state)
{
    static const char *const bad[] = {"before=soon", "after=2d",
                                      "urgent=very", "reason=%00",
                                      "prefix=%ff",  "befor=1s"};
    static const char json[] = "{\"after\":\"2m\",\"urgent\":true}";
    struct trigger t = TRIGGER_DEFAULT;
    struct err err = {{0}};

    (void)state;
    assert_int_equal(trigger_read_query(&t, "before=5s&&reason=a%26b", NULL),
                     0);
    assert_int_equal(trigger_read_json(&t, json, strlen(json), NULL), 0);
    assert_true(t.before_ms == 5000 && t.after_ms == 120000 && t.urgent);
    assert_string_equal(t.reason, "a&b");
    assert_int_equal(trigger_read_json(&t, "[1]", 3, NULL), ERR_BAD_INPUT);
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_int_equal(trigger_read_query(&t, bad[i], &err), ERR_BAD_INPUT);
        assert_memory_equal(err.text, bad[i], strcspn(bad[i], "="));
    }
}

static void a_trigger_may_name_its_time(void **state)
{
    const uint64_t now = 1800000000000;
    const struct {
        const char *query, *refused; /* the field that the error names */
        uint64_t since_ms, until_ms, before_ms, after_ms;
    } rows[] = {
        {"", NULL, 0, 0, 60000, 30000},
        {"time=1799999990.25", NULL, now - 9750, now - 9750, 60000, 30000},
        {"time=2027-01-15T09:00:00%2B01:00&after=1s", NULL, now, now, 60000,
         1000},
        {"since=1799999000", NULL, now - 1000000, 0, 0, 0},
        {"since=1799999000&until=1799999001&before=2s", NULL, now - 1000000,
         now - 999000, 2000, 0},
        {"time=1800000000000", "time", 0, 0, 0, 0},
        {"time=14:02", "time", 0, 0, 0, 0},
        {"time=1900000000", "time", 0, 0, 0, 0},
        {"until=1799999000", "until", 0, 0, 0, 0},
        {"since=1700000000", "since", 0, 0, 0, 0},
        {"since=1799999002&until=1799999001", "since", 0, 0, 0, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct trigger t = TRIGGER_DEFAULT;
        struct err err = {{0}};
        int code = trigger_read_query(&t, rows[i].query, &err);

        code = code != 0 ? code : trigger_finish(&t, now, &err);
        if (rows[i].refused != NULL) {
            assert_int_equal(code, ERR_BAD_INPUT);
            assert_ptr_equal(strstr(err.text, rows[i].refused), err.text);
            continue;
        }
        assert_int_equal(code, 0);
        assert_true(t.since_ms == rows[i].since_ms &&
                    t.until_ms == rows[i].until_ms);
        assert_true(t.before_ms == rows[i].before_ms &&
                    t.after_ms == rows[i].after_ms);
    }
}

static void a_resumed_request_is_as_open_as_it_was(void **state)
{
    (void)state;
    for (enum keep_stage s = KEEP_OPEN; s <= KEEP_CLOSED; s++) {
        enum keep_stage finished = keep_plan_stage(s, KEEP_FINISH);

        assert_true(finished > KEEP_CLOSED);
        assert_int_equal(keep_plan_stage(finished, KEEP_RESUME), s);
        assert_int_equal(keep_plan_stage(finished, KEEP_EXTEND), KEEP_OPEN);
    }
}

static void only_a_whole_walk_gives_a_tally(void **state)
{
    enum keep_walk_state s = keep_plan_walk(KEEP_UNSURVEYED, KEEP_WALK_BEGINS);

    (void)state;
    assert_int_equal(keep_plan_walk(s, KEEP_WALK_ABORTS), KEEP_UNSURVEYED);
    s = keep_plan_walk(keep_plan_walk(s, KEEP_WALK_ENDS), KEEP_WALK_BEGINS);
    assert_int_equal(keep_plan_walk(s, KEEP_WALK_ABORTS), KEEP_RESTING);
}

static void an_estimate_claims_no_time_before_the_boot(void **state)
{
    struct ring_entry e = {.stamp = {2, -60000, 5000}};

    (void)state;
    assert_int_equal(keep_plan_credit(&e).begin_ms, 0);
    e.stamp.end_ms = -1000; /* a file of an earlier boot */
    assert_true(keep_plan_credit(&e).begin_ms == -60000);
    e = (struct ring_entry){.stamp = {2, -60000, 5000}, .is_exact = true};
    assert_true(keep_plan_credit(&e).begin_ms == -60000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_resumed_request_is_as_open_as_it_was),
        cmocka_unit_test(only_a_whole_walk_gives_a_tally),
        cmocka_unit_test(an_estimate_claims_no_time_before_the_boot),
        cmocka_unit_test(an_undated_object_only_perhaps_matches),
        cmocka_unit_test(only_a_cancel_releases_and_only_a_share_admits),
        cmocka_unit_test(seams_close_but_a_lost_clip_shows),
        cmocka_unit_test(a_day_of_triggers_costs_few_writes_and_reports),
        cmocka_unit_test(a_clock_that_jumps_about_gives_no_new_day),
        cmocka_unit_test(a_trigger_is_read_strictly),
        cmocka_unit_test(a_trigger_may_name_its_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
