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
    assert_true(clocks_outvote((int64_t[]){20, 21}, 2, 3, APART));
    assert_true(clocks_outvote((int64_t[]){-20, -30}, 2, 3, APART));
    assert_true(clocks_outvote((int64_t[]){20, 0, 20, 20}, 4, 5, APART));
}

static void anything_less_does_not(void **state)
{
    (void)state;
    assert_false(clocks_outvote(NULL, 0, 1, APART));
    assert_false(clocks_outvote((int64_t[]){20}, 1, 2, APART));
    assert_false(clocks_outvote((int64_t[]){20}, 1, 3, APART));
    assert_false(clocks_outvote((int64_t[]){15, 20}, 2, 3, APART));
    assert_false(clocks_outvote((int64_t[]){20, 40}, 2, 3, APART));
    assert_false(clocks_outvote((int64_t[]){-20, 20}, 2, 3, APART));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_majority_that_agrees_outvotes_a_clock),
        cmocka_unit_test(anything_less_does_not),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
