/* Goal: the time that a recoding still needs is right for large buckets too. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/units.h"
#include "store/rewrite/recode.h"

static void a_quarter_in_a_day_leaves_three_days(void **state)
{
    const struct recode_progress p = {.bytes_done = 4096 * GIB,
                                      .bytes = 4 * 4096 * GIB};

    (void)state;
    assert_int_equal(recode_eta_s(&p, DAY_MS), 3 * DAY_MS / 1000);
}

static void there_is_no_estimate_before_the_first_byte_or_after_the_last(
    void **state)
{
    const struct recode_progress begun = {.bytes = GIB};
    const struct recode_progress grown = {.bytes_done = 2 * GIB, .bytes = GIB};

    (void)state;
    assert_int_equal(recode_eta_s(&begun, DAY_MS), 0);
    assert_int_equal(recode_eta_s(&grown, DAY_MS), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_quarter_in_a_day_leaves_three_days),
        cmocka_unit_test(
            there_is_no_estimate_before_the_first_byte_or_after_the_last),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
