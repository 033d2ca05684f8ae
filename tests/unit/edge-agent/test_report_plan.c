/* test_report_plan.c: when a device reports.
 *
 * Goal: an idle device reports four times a day, whether or not the cluster
 * accepts its reports; news are told within the interval. Method: a month of
 * minutes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/sync/report_plan.h"

#define MINUTE ((uint64_t)60000)
#define MONTH (30 * 24 * 60)

static unsigned reports_of_a_month(bool news, bool busy, bool failing)
{
    struct report_plan p = {.every_ms = MINUTE, .idle_ms = 360 * MINUTE};
    unsigned count = 0;

    for (uint64_t now = 0; now < MONTH * MINUTE; now += MINUTE) {
        if (report_plan_due(&p, busy) <= now) {
            report_plan_sent(&p, now);
            count++;
            if (failing) {
                report_plan_failed(&p);
            }
        }
        if (news) {
            report_plan_news(&p, now);
        }
    }
    return count;
}

static void reports_are_as_frequent_as_news(void **state)
{
    (void)state;
    assert_int_equal(reports_of_a_month(false, false, false), 120);
    assert_in_range(reports_of_a_month(false, false, true), 121, 130);
    assert_int_equal(reports_of_a_month(true, false, false), MONTH);
    assert_int_equal(reports_of_a_month(true, true, false), MONTH);
}

static void news_wait_for_the_end_of_a_delivery(void **state)
{
    struct report_plan p = {.every_ms = MINUTE, .idle_ms = 360 * MINUTE};

    (void)state;
    report_plan_sent(&p, 0);
    report_plan_news(&p, 100 * MINUTE);
    assert_int_equal(report_plan_due(&p, true), 101 * MINUTE);
    assert_true(report_plan_due(&p, false) <= 100 * MINUTE);
}

/* Each object is accepted and delivered. */
static unsigned reports_of_a_day(uint64_t every_ms, unsigned objects_a_minute)
{
    struct report_plan p = {.every_ms = every_ms, .idle_ms = 360 * MINUTE};
    unsigned count = 0;

    for (uint64_t now = 0; now < 24 * 60 * MINUTE; now += MINUTE) {
        report_plan_objects(&p, p.events + 2 * objects_a_minute, now);
        if (report_plan_due(&p, false) <= now) {
            report_plan_sent(&p, now);
            count++;
        }
    }
    return count;
}

static void a_trickle_of_objects_is_told_less_often(void **state)
{
    (void)state;
    assert_int_equal(reports_of_a_day(MINUTE, 1), 24 * 60 / 8);
    assert_int_equal(reports_of_a_day(MINUTE, 17), 24 * 60);
    assert_int_equal(reports_of_a_day(1000, 1), 24 * 60);
    assert_int_equal(reports_of_a_day(60 * MINUTE, 1), 24);
}

static void the_end_of_a_trickle_is_told_soon(void **state)
{
    struct report_plan p = {.every_ms = MINUTE, .idle_ms = 360 * MINUTE};

    (void)state;
    report_plan_sent(&p, 0);
    report_plan_objects(&p, 2, 2 * MINUTE);
    assert_int_equal(report_plan_due(&p, false), 2 * MINUTE + REPORT_LULL_MS);
    report_plan_news(&p, 2 * MINUTE);
    assert_int_equal(report_plan_due(&p, false), MINUTE);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(reports_are_as_frequent_as_news),
        cmocka_unit_test(a_trickle_of_objects_is_told_less_often),
        cmocka_unit_test(the_end_of_a_trickle_is_told_soon),
        cmocka_unit_test(news_wait_for_the_end_of_a_delivery),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
