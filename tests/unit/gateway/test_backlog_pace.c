/* test_backlog_pace.c: when a device's backlog may go into the catalogue's log.
 *
 * Goal: never more than the window; rests only beside other clients, in
 * proportion to the round and bounded. Method: rounds at given times.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "fleet/batch.h"
#include "gateway/edge/backlog_pace.h"

static void alone_only_the_window_limits(void **state)
{
    struct backlog_rounds b = {0};

    (void)state;
    assert_int_equal(backlog_wait_us(&b, BATCH_OBJECTS_MAX, false, 10), 0);
    backlog_begin(&b, BACKLOG_WINDOW - 100, 10);
    assert_int_equal(backlog_wait_us(&b, 100, false, 20), 0);
    assert_int_equal(backlog_wait_us(&b, 101, false, 20), UINT64_MAX);
    backlog_end(&b, BACKLOG_WINDOW - 100, 5000);
    assert_int_equal(backlog_wait_us(&b, BATCH_OBJECTS_MAX, false, 5000), 0);
}

static void beside_clients_a_rest_follows_each_round(void **state)
{
    const uint64_t rest_us = 3000 * BACKLOG_REST_TIMES;
    struct backlog_rounds b = {0};

    (void)state;
    backlog_begin(&b, BACKLOG_ROUND - 1, 1000);
    assert_int_equal(backlog_wait_us(&b, 60, true, 1500), 0);
    backlog_begin(&b, 60, 1500);
    backlog_end(&b, BACKLOG_ROUND - 1, 2000);
    assert_int_equal(backlog_wait_us(&b, 60, true, 2000), UINT64_MAX);
    backlog_end(&b, 60, 4000);
    assert_int_equal(backlog_wait_us(&b, 60, true, 4000), rest_us);
    assert_int_equal(backlog_wait_us(&b, 60, false, 4000), 0); /* they left */
    assert_int_equal(backlog_wait_us(&b, 60, true, 4000 + rest_us), 0);
    backlog_begin(&b, 60, 4000 + rest_us);
    assert_int_equal(backlog_wait_us(&b, 60, true, 4000 + rest_us), 0);
}

static void a_slow_round_earns_no_long_rest(void **state)
{
    struct backlog_rounds b = {0};

    (void)state;
    backlog_begin(&b, 60, 0);
    backlog_end(&b, 60, 30000000);
    assert_int_equal(backlog_wait_us(&b, 60, true, 30000000),
                     BACKLOG_REST_MAX_US);
}

static void a_batch_is_refused_before_its_agent_gives_up(void **state)
{
    (void)state;
    assert_null(backlog_refusal(BACKLOG_WAIT_MAX_US, false));
    assert_non_null(backlog_refusal(BACKLOG_WAIT_MAX_US + 1, false));
    assert_non_null(backlog_refusal(0, true));
}

int main(void)
{
    static const struct CMUnitTest tests[] = {
        cmocka_unit_test(alone_only_the_window_limits),
        cmocka_unit_test(a_batch_is_refused_before_its_agent_gives_up),
        cmocka_unit_test(beside_clients_a_rest_follows_each_round),
        cmocka_unit_test(a_slow_round_earns_no_long_rest),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
