/* test_data_budget.c: what a device may send today.
 *
 * Goal: the tighter budget counts, its end is reserved, and only a new day or
 * month renews it. Method: counts at chosen dates.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/link/cert_time.h"
#include "edge-agent/sync/data_budget.h"

static void the_end_of_a_budget_is_reserved(void **state)
{
    static const struct edge_data_budget budget = {1000, 5000, 20, 7}, none;
    static const struct {
        uint64_t day, month, priority, bytes;
    } rows[] = {
        {0, 0, 0, 800},
        {799, 799, 0, 1},
        {800, 800, 7, 200},
        {0, 3900, 0, 100},
        {0, 4500, 7, 500},
        {1000, 1000, DATA_BUDGET_USED_UP, 0},
        {0, 9000, DATA_BUDGET_USED_UP, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct data_used used = {1, 1, rows[i].day, rows[i].month};
        struct data_allowance a = data_budget_allows(&budget, &used);
        assert_int_equal(a.priority_min, rows[i].priority);
        assert_int_equal(a.bytes, rows[i].bytes);
        assert_int_equal(data_budget_allows(&none, &used).bytes, UINT64_MAX);
    }
}

static void only_a_new_day_or_month_renews_it(void **state)
{
    static const struct {
        int year, month, day, hour;
        uint64_t day_bytes, month_bytes;
    } rows[] = {
        {2027, 1, 30, 0, 1, 1}, {2027, 1, 30, 23, 2, 2},
        {2027, 1, 31, 0, 0, 3}, {2027, 1, 30, 23, 1, 4}, /* a clock is set */
        {2027, 1, 31, 1, 2, 5}, {2027, 2, 1, 0, 0, 0},
        {2028, 2, 1, 0, 0, 0},
    };
    struct data_used used = {0};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        used.day_bytes++;
        used.month_bytes++;
        data_budget_turn(&used, cert_time_ms(rows[i].year, rows[i].month,
                                             rows[i].day, rows[i].hour, 0, 0));
        assert_int_equal(used.day_bytes, rows[i].day_bytes);
        assert_int_equal(used.month_bytes, rows[i].month_bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_end_of_a_budget_is_reserved),
        cmocka_unit_test(only_a_new_day_or_month_renews_it),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
