/* test_cert_time.c: time for who may have no clock.
 *
 * Goal: dates become ms as the C library has them; the clock counts as set by
 * itself or by what the cluster said. Method: tables.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <time.h>

#include "crypto/tls/pki.h"
#include "edge-agent/link/cert_time.h"

#define FLOOR CERT_TIME_FLOOR_MS
#define DAY 86400000ull

static void dates_are_those_of_the_c_library(void **state)
{
    (void)state;
    for (time_t t = 0; t < 4102444800; t += 86400 * 13 + 3607) {
        struct tm tm;
        gmtime_r(&t, &tm);
        assert_int_equal(
            cert_time_ms(tm.tm_year + 1900, tm.tm_mon + 1, tm.tm_mday,
                         tm.tm_hour, tm.tm_min, tm.tm_sec),
            (uint64_t)t * 1000);
    }
    assert_int_equal(cert_time_ms(1950, 1, 1, 0, 0, 0), 0);
    assert_int_equal(cert_time_ms(2026, 13, 1, 0, 0, 0), 0);
}

static void the_earliest_time_not_before_the_floor_counts(void **state)
{
    static const struct {
        uint64_t clock;
        int64_t skew;
        uint64_t floor, now;
        bool known;
    } rows[] = {
        /* a good clock */
        {FLOOR + DAY, 0, 0, FLOOR + DAY, true},
        {FLOOR + DAY, 500, FLOOR, FLOOR + DAY, true},
        /* none, never told */
        {12345, 0, 0, FLOOR, false},
        /* none, but the cluster's lead is known from before */
        {12345, (int64_t)(FLOOR + DAY), FLOOR, FLOOR + DAY + 12345, true},
        /* begun again, and behind what was seen last */
        {12345, (int64_t)(FLOOR + DAY), FLOOR + 2 * DAY, FLOOR + 2 * DAY,
         false},
        /* set right since the lead was learnt */
        {FLOOR + 3 * DAY, (int64_t)FLOOR, FLOOR + 2 * DAY, FLOOR + 3 * DAY,
         true},
        /* a year ahead, as the cluster said */
        {FLOOR + 366 * DAY, -(int64_t)(365 * DAY), FLOOR, FLOOR + DAY, true},
        /* a lead that would be before 1970 */
        {FLOOR + DAY, INT64_MIN + 1, FLOOR, FLOOR + DAY, true},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        bool known = !rows[i].known;
        assert_int_equal(
            cert_time_now(rows[i].clock, rows[i].skew, rows[i].floor, &known),
            rows[i].now);
        assert_int_equal(known, rows[i].known);
    }
}

static void one_clock_that_is_ahead_ends_no_certificate(void **state)
{
    (void)state;
    assert_int_equal(cert_time_sure(FLOOR + 3650 * DAY, 0), FLOOR);
    assert_int_equal(cert_time_sure(FLOOR + 3650 * DAY, FLOOR + DAY),
                     FLOOR + DAY);
    assert_int_equal(cert_time_sure(FLOOR + DAY, FLOOR + 3650 * DAY),
                     FLOOR + DAY);
    assert_int_equal(cert_time_sure(12345, FLOOR + DAY), FLOOR + DAY);
    assert_int_equal(cert_time_agreed(12345, 0, FLOOR + 200 * DAY), FLOOR);
    assert_int_equal(cert_time_agreed(12345, FLOOR + DAY, FLOOR + 200 * DAY),
                     FLOOR + DAY);
    assert_int_equal(cert_time_agreed(12345, FLOOR + 200 * DAY, FLOOR + DAY),
                     FLOOR + DAY);
    assert_int_equal(cert_time_agreed(FLOOR + DAY, 0, FLOOR + 200 * DAY),
                     FLOOR + DAY);
    assert_int_equal(cert_time_agreed(FLOOR + 200 * DAY, 0, FLOOR + DAY),
                     FLOOR + DAY);
}

/* A certificate is dated 90 days back. */
static void a_year_is_left_until_the_renewal(void **state)
{
    const uint64_t day = 86400000, made = CERT_TIME_FLOOR_MS;
    const uint64_t from = made - 90 * day, end = made + PKI_DEVICE_DAYS * day;

    (void)state;
    assert_false(cert_time_is_due(from, end, made + 365 * day));
    assert_true(cert_time_is_due(from, end, end - 366 * day));
    /* One of release 0.3.0. */
    assert_false(cert_time_is_due(from, made + 365 * day, made + 6 * day));
    assert_true(cert_time_is_due(from, made + 365 * day, made + 8 * day));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(one_clock_that_is_ahead_ends_no_certificate),
        cmocka_unit_test(a_year_is_left_until_the_renewal),
        cmocka_unit_test(dates_are_those_of_the_c_library),
        cmocka_unit_test(the_earliest_time_not_before_the_floor_counts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
