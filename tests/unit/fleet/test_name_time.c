/* test_name_time.c: the times in the names of clips.
 *
 * Goal: the names of real recorders are read, and no other gives a time.
 * Method: a table, and the night in which summer time ends.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <time.h>

#include <cmocka.h>

#include "fleet/name_time.h"

#define AT_14_02 1795442520000ULL /* 2026-11-23T14:02:00Z */

static void names_give_their_times(void **state)
{
    static const struct {
        const char *pattern, *zone, *name;
        uint64_t ms;
    } rows[] = {
        {"%Y%m%dT%H%M%SZ", "UTC", "cam1/yard-20261123T140200Z.mp4", AT_14_02},
        {"%F_%H-%M-%S-%f", "utc", "2026-11-23_14-02-01-250000.ts",
         AT_14_02 + 1250},
        {"%F/%H/door/%M.%S", "UTC", "2026-11-23/14/door/02.00.mp4", AT_14_02},
        {"%F/%H/*/%M.%S", "UTC", "2026-11-23/14/cam_2/02.00.mp4", AT_14_02},
        {"%F/%H/*/%M.%S", "UTC", "2026-11-23/14/a/b/02.00.mp4", 0},
        {"%y%m%d %T", "+05:30", "261123 19:32:00", AT_14_02},
        {"100%%-%Y%m%d%H%M", "-08:00", "100%-202611230602", AT_14_02},
        {"-%s.ts", "local", "front-1795442520.ts", AT_14_02},
        {"%Y%m%d%H%M", "UTC", "202604311402", 0},
        {"%Y%m%d%H%M", "UTC", "20261123140", 0},
        {"%Y%m%d%H%M", "+01:00", "197001010000", 0},
        {"%F %T.%f", "UTC", "2026-11-23 14:02:00.ts", 0}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct name_zone zone;

        assert_null(name_time_check(rows[i].pattern));
        assert_true(name_zone_parse(rows[i].zone, &zone));
        assert_int_equal(
            name_time_read(rows[i].pattern, zone, rows[i].name, UINT64_MAX),
            rows[i].ms);
    }
}

static uint64_t local(const char *name, uint64_t limit_ms)
{
    return name_time_read("%F %H:%M", (struct name_zone){0}, name, limit_ms);
}

static void an_hour_that_comes_twice_is_the_latest_that_has_come(void **state)
{
    const uint64_t first_ms = 1792888200000, second_ms = first_ms + 3600000;

    (void)state;
    assert_int_equal(setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1), 0);
    tzset();
    assert_int_equal(local("2026-10-25 02:30", first_ms + 9000), first_ms);
    assert_int_equal(local("2026-10-25 02:30", second_ms + 9000), second_ms);
    assert_int_equal(local("2026-10-25 01:30", UINT64_MAX), first_ms - 3600000);
    assert_int_equal(local("2026-11-23 15:02", 0), AT_14_02);
    assert_int_equal(local("2026-03-29 02:30", UINT64_MAX), 0);
    /* Ireland's standard time is that of the summer. */
    assert_int_equal(setenv("TZ", "IST-1GMT0,M10.5.0,M3.5.0/1", 1), 0);
    tzset();
    assert_int_equal(local("2026-10-25 01:30", first_ms + 9000), first_ms);
    assert_int_equal(local("2026-10-25 01:30", second_ms + 9000), second_ms);
}

static void a_serial_number_does_not_hide_the_time(void **state)
{
    const struct name_zone utc = {.is_fixed = true};

    (void)state;
    assert_int_equal(
        name_time_read("%s", utc, "1555500001-1795442520.ts", AT_14_02),
        AT_14_02);
    assert_int_equal(name_time_read("%s", utc, "1555500001.ts", AT_14_02),
                     1555500001000);
    assert_int_equal(name_time_read("%s", utc, "91795442520.ts", AT_14_02),
                     9179544252000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_give_their_times),
        cmocka_unit_test(a_serial_number_does_not_hide_the_time),
        cmocka_unit_test(an_hour_that_comes_twice_is_the_latest_that_has_come),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
