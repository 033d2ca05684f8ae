/* test_late_rule.c: a job is late only if overdue items outlast a round. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/health/late_rule.h"

#define PERIOD 60000
#define ALLOWED (2 * PERIOD + LATE_STEPS_MS)
#define ROUND (PERIOD + LATE_ROUND_MS)

static void overdue_items_must_outlast_a_round(void **state)
{
    static const struct {
        uint64_t after_ms, age_ms;
        enum late_verdict verdict;
    } rows[] = {
        {0, 0, LATE_IN_TIME},
        {0, ALLOWED, LATE_IN_TIME},
        {10 * ROUND, ALLOWED, LATE_IN_TIME},
        /* An old object gets a new rule, and the next round removes it. */
        {0, 1000 * ALLOWED, LATE_OVERDUE},
        {ROUND - 1, 1000 * ALLOWED, LATE_OVERDUE},
        {1, 0, LATE_IN_TIME},
        /* The job falls behind, and then catches up. */
        {1, ALLOWED + 1, LATE_OVERDUE},
        {ROUND - 1, ALLOWED + 1, LATE_OVERDUE},
        {1, ALLOWED + 1, LATE_IS_LATE},
        {1, 2 * ALLOWED, LATE_IS_LATE},
        {1, ALLOWED, LATE_IN_TIME},
    };
    struct late_watch w = {0};
    uint64_t now_ms = 0;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        now_ms += rows[i].after_ms;
        late_judge(&w, rows[i].age_ms, PERIOD, now_ms);
        assert_int_equal(w.verdict, rows[i].verdict);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(overdue_items_must_outlast_a_round),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
