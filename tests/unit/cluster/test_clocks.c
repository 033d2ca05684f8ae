/* test_clocks.c: only a majority that agrees can call a clock wrong. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/clocks.h"

#define APART 15

static void a_majority_that_agrees_outvotes_a_clock(void **state)
{
    (void)state;
    assert_true(clocks_outvote((int64_t[]){20, 21}, 2, 3, APART, false));
    assert_true(clocks_outvote((int64_t[]){-20, -30}, 2, 3, APART, false));
    assert_true(clocks_outvote((int64_t[]){20, 0, 20, 20}, 4, 5, APART, false));
}

static void anything_less_does_not(void **state)
{
    (void)state;
    assert_false(clocks_outvote(NULL, 0, 1, APART, false));
    assert_false(clocks_outvote((int64_t[]){20}, 1, 2, APART, false));
    assert_false(clocks_outvote((int64_t[]){20}, 1, 3, APART, false));
    assert_false(clocks_outvote((int64_t[]){15, 20}, 2, 3, APART, false));
    assert_false(clocks_outvote((int64_t[]){20, 40}, 2, 3, APART, false));
    assert_false(clocks_outvote((int64_t[]){-20, 20}, 2, 3, APART, false));
}

static void a_silent_server_does_not_put_a_clock_right(void **state)
{
    (void)state;
    assert_true(clocks_outvote((int64_t[]){20}, 1, 3, APART, true));
    assert_true(clocks_outvote((int64_t[]){20, 0, 20}, 3, 5, APART, true));
}

static void a_clock_returns_unless_most_others_contradict_it(void **state)
{
    (void)state;
    assert_false(clocks_outvote((int64_t[]){0}, 1, 3, APART, true));
    assert_false(clocks_outvote((int64_t[]){0, 20}, 2, 3, APART, true));
    assert_false(clocks_outvote(NULL, 0, 1, APART, true));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_majority_that_agrees_outvotes_a_clock),
        cmocka_unit_test(anything_less_does_not),
        cmocka_unit_test(a_silent_server_does_not_put_a_clock_right),
        cmocka_unit_test(a_clock_returns_unless_most_others_contradict_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
