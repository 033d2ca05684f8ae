/* test_watch_growth.c: whether a file is being recorded.
 *
 * Goal: only growth and truncation decide. Method: tables.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/watch/watch_growth.h"

#define PAUSE (WATCH_PAUSE_MS / WATCH_LOOK_MS)

static void a_pause_is_remembered_until_a_truncation(void **state)
{
    const struct {
        unsigned looks;
        uint64_t size, changed_ns;
        bool begins, has_paused;
    } steps[] = {{PAUSE, 10, 1, false, false}, /* the first look is growth */
                 {PAUSE, 10, 2, false, false}, /* written in place */
                 {1, 10, 2, false, true},      {1, 90, 3, false, true},
                 {2, 5, 4, false, true}, /* trimmed or truncated */
                 {1, 6, 5, true, false},       {1, 7, 6, false, false}};
    struct watch_growth g = {0};

    (void)state;
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        for (unsigned n = 0; n < steps[i].looks; n++) {
            assert_int_equal(
                watch_growth_look(&g, steps[i].size, steps[i].changed_ns),
                steps[i].begins);
        }
        assert_int_equal(g.has_paused, steps[i].has_paused);
    }
}

static void a_request_copies_only_what_has_stopped(void **state)
{
    (void)state;
    assert_int_equal(watch_growth_plan(1, WATCH_STOP_MS - 1), WATCH_WAIT);
    assert_int_equal(watch_growth_plan(1, WATCH_STOP_MS), WATCH_COPY);
    assert_int_equal(watch_growth_plan(1, WATCH_EMPTY_STOP_MS), WATCH_COPY);
    assert_int_equal(watch_growth_plan(0, WATCH_STOP_MS), WATCH_WAIT);
    assert_int_equal(watch_growth_plan(0, WATCH_EMPTY_STOP_MS),
                     WATCH_PASS_OVER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_pause_is_remembered_until_a_truncation),
        cmocka_unit_test(a_request_copies_only_what_has_stopped),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
