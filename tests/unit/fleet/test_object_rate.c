/* test_object_rate.c: how fast devices fill the catalogue.
 *
 * Goal: the rate is what a device steadily makes, however it delivers that.
 * Method: simulated reports.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/units.h"
#include "fleet/object_rate.h"

/* Reports after each of @hours, and returns the rate. */
static uint64_t run(struct object_rate *r, int hours, uint64_t made,
                    uint64_t delivered)
{
    for (int i = 0; i < hours; i++) {
        object_rate_note(
            r, (struct object_counts){r->last.time_ms + HOUR_MS,
                                      r->last.delivered + delivered,
                                      r->last.backlog + made - delivered});
    }
    return (uint64_t)object_rate_per_day(r);
}

static void the_rate_rises_slowly_and_falls_at_once(void **state)
{
    struct object_rate r = {0};

    (void)state;
    assert_int_equal(run(&r, 3, 60, 60), 0);
    assert_int_equal(run(&r, 1, 60, 60), 1440);
    assert_int_equal(run(&r, 2, 9000, 9000), 1440);
    assert_int_equal(run(&r, 1, 1, 1), 24);
    assert_int_equal(run(&r, 1, 0, 0), 0);
}

static void a_backlog_and_a_new_card_do_not_raise_it(void **state)
{
    struct object_rate r = {0};

    (void)state;
    run(&r, 4, 60, 60);
    assert_int_equal(run(&r, 1000, 60, 0), 1440);
    assert_int_equal(run(&r, 10, 60, 6000), 1440);
    assert_int_equal(
        object_rate_note(&r, (struct object_counts){r.last.time_ms, 5, 0}), 0);
    assert_int_equal(run(&r, 1, 60, 60), 0);
}

static uint64_t cost(struct object_cost *c, uint64_t day, uint64_t bytes)
{
    return (uint64_t)object_cost_note(
        c, (struct catalogue_sample){day * DAY_MS, bytes, day * 1000});
}

static void an_object_costs_what_the_catalogue_grows_by(void **state)
{
    struct object_cost c = {0};

    (void)state;
    assert_int_equal(cost(&c, 1, MIB), 0);
    assert_int_equal(cost(&c, 2, MIB + 700000), 700);
    assert_int_equal(cost(&c, 3, MIB + 700000), 0);
    assert_int_equal(cost(&c, 4, GIB), OBJECT_COST_MAX_BYTES);
    assert_int_equal(cost(&c, 5, MIB), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_rate_rises_slowly_and_falls_at_once),
        cmocka_unit_test(a_backlog_and_a_new_card_do_not_raise_it),
        cmocka_unit_test(an_object_costs_what_the_catalogue_grows_by),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
