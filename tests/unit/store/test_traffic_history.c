/* test_traffic_history.c: the history keeps each request in the step in which
 * it happened, and invents none.
 *
 * Method: records at chosen times, read back by clocks that agree or do not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "store/logs/traffic_history.h"

#define STEP_MS ((uint64_t)30000)
#define HOUR_MS (120 * STEP_MS)
#define NOON_MS (1000 * HOUR_MS)
#define LAST 119 /* the present step of the hour */

static struct traffic_history history;
static struct traffic steps[TRAFFIC_STEPS_MAX];

static int forget(void **state)
{
    (void)state;
    memset(&history, 0, sizeof history);
    return 0;
}

static void add(uint64_t now_ms, uint64_t watched_ms, uint64_t ok)
{
    const struct traffic t = {
        {[TRAFFIC_WATCHED_MS] = watched_ms, [TRAFFIC_OK] = ok}};

    traffic_history_add(&history, now_ms, &t);
}

static uint64_t total(enum traffic_span span, uint64_t now_ms)
{
    struct traffic sum = {{0}};

    traffic_history_read(&history, span, now_ms, now_ms, steps);
    for (size_t i = 0; i < traffic_scales[span].steps; i++) {
        traffic_merge(&sum, &steps[i]);
    }
    return sum.count[TRAFFIC_OK];
}

static void a_request_leaves_each_span_in_its_time(void **state)
{
    static const uint64_t hours[TRAFFIC_SPANS] = {1, 24, 168};

    (void)state;
    add(NOON_MS + 5, 5, 7);
    for (int span = 0; span < TRAFFIC_SPANS; span++) {
        uint64_t end_ms = NOON_MS + hours[span] * HOUR_MS;
        assert_int_equal(total(span, end_ms - 1), 7);
        assert_int_equal(steps[0].count[TRAFFIC_OK], 7);
        assert_int_equal(steps[1].count[TRAFFIC_WATCHED_MS], 0);
        assert_int_equal(total(span, end_ms), 0);
    }
    add(NOON_MS + HOUR_MS + 5, 5, 2); /* in the same place of the hour's ring */
    assert_int_equal(total(TRAFFIC_HOUR, NOON_MS + HOUR_MS + 5), 2);
    assert_int_equal(total(TRAFFIC_DAY, NOON_MS + HOUR_MS + 5), 9);
}

static void steps_share_a_long_sample_and_lose_nothing(void **state)
{
    const uint64_t huge = UINT64_MAX / 2;

    (void)state;
    add(NOON_MS + STEP_MS / 2, 2 * STEP_MS, 100);
    assert_int_equal(total(TRAFFIC_HOUR, NOON_MS), 100);
    assert_int_equal(steps[LAST - 2].count[TRAFFIC_OK], 25);
    assert_int_equal(steps[LAST - 1].count[TRAFFIC_OK], 50);
    assert_int_equal(steps[LAST - 1].count[TRAFFIC_WATCHED_MS], STEP_MS);
    add(NOON_MS + STEP_MS / 2, 0, 1);
    add(NOON_MS + HOUR_MS, HOUR_MS / 3, huge);
    assert_int_equal(total(TRAFFIC_DAY, NOON_MS + HOUR_MS), huge + 101);
}

static void a_clock_that_differs_does_not_move_the_steps(void **state)
{
    const uint64_t now_ms = NOON_MS + 10;

    (void)state;
    add(now_ms, 10, 3);
    traffic_history_read(&history, TRAFFIC_HOUR, now_ms, now_ms + HOUR_MS,
                         steps);
    assert_int_equal(steps[LAST].count[TRAFFIC_OK], 3);
    /* The question took 20 ms, in which the next step began. */
    add(NOON_MS, 10, 4);
    traffic_history_read(&history, TRAFFIC_HOUR, now_ms, now_ms - 20, steps);
    assert_int_equal(steps[LAST].count[TRAFFIC_OK], 4);
}

static void quantiles_are_bounds_of_the_histogram(void **state)
{
    struct traffic t = {{0}};

    (void)state;
    assert_int_equal(traffic_quantile_us(&t, 50), 0);
    t.count[TRAFFIC_TIMES + 2] = 98;
    t.count[TRAFFIC_COUNTS - 1] = 2;
    assert_int_equal(traffic_quantile_us(&t, 50), metric_bucket_us(2));
    assert_int_equal(traffic_quantile_us(&t, 99),
                     metric_bucket_us(METRIC_BUCKETS - 2));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_request_leaves_each_span_in_its_time, forget),
        cmocka_unit_test_setup(steps_share_a_long_sample_and_lose_nothing,
                               forget),
        cmocka_unit_test_setup(a_clock_that_differs_does_not_move_the_steps,
                               forget),
        cmocka_unit_test(quantiles_are_bounds_of_the_histogram),
    };

    return cmocka_run_group_tests_name("traffic_history", tests, NULL, NULL);
}
