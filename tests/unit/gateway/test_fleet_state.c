/* test_fleet_state.c: which devices count as overdue.
 *
 * Goal: only an enrolled device is overdue, by its habit if it has one and
 * after a day otherwise. Method: rows as the catalogue gives them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "fleet/habit.h"
#include "gateway/edge/fleet_state.h"
#include "meta/tables/devices/meta_device.h"

#define DAY HABIT_DAY_MS
#define HOUR (DAY / 24)

static void silence_is_measured_against_the_habit(void **state)
{
    const struct habit hourly = {.since_ms = DAY, .gap_ms = HOUR};
    struct meta_device d = {.state = META_DEVICE_ENROLLED, .enrolled_ms = DAY};
    struct buf report = {0};

    (void)state;
    assert_false(fleet_is_overdue(&d, 2 * DAY)); /* it has never reported */
    assert_true(fleet_is_overdue(&d, 2 * DAY + 1));
    habit_put(&hourly, "{}", 2, &report);
    d.report = (char *)report.data;
    d.seen_ms = 5 * DAY;
    assert_false(fleet_is_overdue(&d, 4 * DAY));
    assert_false(fleet_is_overdue(&d, 5 * DAY + 2 * HOUR));
    assert_true(fleet_is_overdue(&d, 5 * DAY + 2 * HOUR + 1));
    d.state = META_DEVICE_REVOKED;
    assert_false(fleet_is_overdue(&d, 9 * DAY));
    buf_free(&report);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(silence_is_measured_against_the_habit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
