/* test_timebase.c: no wrong clock dates a recording wrongly in silence.
 *
 * Method: made-up clocks. The table is encoded and decoded at each reboot.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/wire.h"
#include "edge-agent/ring/timebase.h"
#include "tests/lib/device_clock.h"

#define HOUR 3600000LL
#define YEAR (8760 * HOUR)
#define DATE SOME_DATE_MS

static struct timebase *times;
static uint64_t boots;

static void first_boot(int64_t clock_ms)
{
    timebase_free(times);
    times = timebase_new(++boots);
    device_boot(clock_ms);
}

static void reboot(int64_t clock_ms)
{
    struct wire_reader in;
    struct buf saved = {0};

    timebase_encode(times, &saved);
    first_boot(clock_ms);
    wire_init(&in, saved.data, saved.len);
    timebase_decode(times, &in);
    assert_true(wire_done(&in));
    buf_free(&saved);
}

static struct stamp after_an_hour(void)
{
    uptime_ms += HOUR;
    return timebase_now(times);
}

/* The cluster's time says that this boot began at @date_ms. */
static void hear(int64_t date_ms)
{
    timebase_confirm(times, (uint64_t)(date_ms + uptime_ms), 100);
}

static bool is_dated(struct stamp s, enum time_certainty certainty,
                     int64_t end_ms)
{
    struct dated d = timebase_date(times, &s);

    return d.certainty == certainty && d.end_ms == end_ms;
}

static void an_unset_clock_is_corrected_afterwards(void **state)
{
    struct stamp s;

    (void)state;
    first_boot(0);
    s = after_an_hour();
    assert_true(is_dated(s, TIME_UNKNOWN, TIMEBASE_MS_MAX));
    boot_date_ms = DATE + YEAR;
    assert_true(timebase_same_boot(times, s.epoch, after_an_hour().epoch));
    assert_true(is_dated(s, TIME_DEVICE, DATE + YEAR + HOUR));
    hear(DATE);
    assert_true(is_dated(s, TIME_CONFIRMED, DATE + HOUR));
    boot_date_ms = 0;
    assert_true(is_dated(after_an_hour(), TIME_CONFIRMED, DATE + 3 * HOUR));
    assert_int_equal(timebase_age_ms(times, &s), 2 * HOUR);
}

static void drift_begins_an_epoch_and_noise_does_not(void **state)
{
    struct stamp s;

    (void)state;
    first_boot(DATE);
    hear(DATE + 400);
    s = after_an_hour();
    hear(DATE - 900);
    timebase_confirm(times, DATE + HOUR - 20000, 30000); /* a slow answer */
    assert_int_equal(after_an_hour().epoch, s.epoch);
    hear(DATE + 5000);
    assert_true(is_dated(s, TIME_CONFIRMED, DATE + HOUR));
    assert_true(
        is_dated(after_an_hour(), TIME_CONFIRMED, DATE + 3 * HOUR + 5000));
}

static void a_cluster_with_a_wrong_clock_does_no_lasting_harm(void **state)
{
    struct stamp before, during;

    (void)state;
    first_boot(DATE);
    hear(DATE);
    before = after_an_hour();
    reboot(DATE + 5 * HOUR);
    hear(DATE + YEAR);
    during = after_an_hour();
    assert_int_equal(timebase_age_ms(times, &before), 5 * HOUR);
    hear(DATE + 5 * HOUR);
    assert_true(is_dated(during, TIME_CONFIRMED, DATE + 6 * HOUR));
}

static void a_clock_that_is_restored_from_a_file_is_found_out(void **state)
{
    struct stamp offline;

    (void)state;
    first_boot(DATE);
    hear(DATE);
    (void)after_an_hour();
    reboot(DATE + HOUR); /* In truth, a night has passed each time. */
    offline = after_an_hour();
    reboot(DATE + 2 * HOUR);
    hear(DATE + 24 * HOUR);
    assert_true(is_dated(offline, TIME_UNKNOWN, DATE + 24 * HOUR));
    assert_int_equal(timebase_date(times, &offline).begin_ms, DATE + HOUR);
}

static void a_good_clock_dates_offline_boots_but_expires_nothing_alone(
    void **state)
{
    struct stamp s;

    (void)state;
    first_boot(DATE);
    s = after_an_hour();
    reboot(DATE + 9 * HOUR);
    (void)after_an_hour();
    reboot(DATE + YEAR);
    assert_false(timebase_same_boot(times, s.epoch, after_an_hour().epoch));
    assert_int_equal(timebase_age_ms(times, &s), 2 * HOUR);
    hear(DATE + YEAR);
    assert_true(is_dated(s, TIME_DEVICE, DATE + HOUR));
    assert_int_equal(timebase_age_ms(times, &s), YEAR);
}

static void a_clock_that_went_back_or_ran_ahead_is_doubted(void **state)
{
    struct stamp ahead;

    (void)state;
    first_boot(DATE + YEAR);
    ahead = after_an_hour();
    reboot(DATE);
    assert_true(is_dated(after_an_hour(), TIME_UNKNOWN, TIMEBASE_MS_MAX));
    hear(DATE);
    assert_true(is_dated(ahead, TIME_UNKNOWN, DATE));
}

static void a_file_is_dated_by_the_clock_that_stamped_it(void **state)
{
    (void)state;
    first_boot(DATE - HOUR);
    hear(DATE);
    (void)after_an_hour();
    reboot(0);
    (void)after_an_hour();
    boot_date_ms = DATE + YEAR;
    hear(DATE + YEAR);
    assert_true(is_dated(timebase_locate(times, 500), TIME_CONFIRMED,
                         DATE + YEAR + 500));
    assert_true(
        is_dated(timebase_locate(times, DATE), TIME_CONFIRMED, DATE + HOUR));
    assert_true(is_dated(timebase_locate(times, DATE - YEAR), TIME_DEVICE,
                         DATE - YEAR));
    assert_true(
        is_dated(timebase_locate(times, YEAR), TIME_UNKNOWN, TIMEBASE_MS_MAX));
}

static void a_restless_clock_pushes_out_no_epoch_that_is_in_use(void **state)
{
    struct stamp s;

    (void)state;
    first_boot(DATE);
    hear(DATE);
    s = after_an_hour();
    timebase_note_used(times, &s);
    for (int i = 0; i < TIMEBASE_EPOCHS_MAX + 9; i++) {
        boot_date_ms += HOUR;
        (void)after_an_hour();
    }
    reboot(0);
    assert_true(is_dated(s, TIME_CONFIRMED, DATE + HOUR));
}

static void a_restarted_container_ages_nothing(void **state)
{
    struct stamp s;

    (void)state;
    first_boot(DATE);
    uptime_ms = 720 * HOUR;
    s = timebase_now(times);
    for (int restarts = 1; restarts <= 3; restarts++) {
        reboot(DATE);
        uptime_ms = (720 + restarts) * HOUR;
        (void)timebase_now(times);
        assert_int_equal(timebase_age_ms(times, &s), restarts * HOUR);
    }
    reboot(0); /* The host follows, and has no clock. */
    (void)after_an_hour();
    assert_int_equal(timebase_age_ms(times, &s), 4 * HOUR);
}

static void an_unconfirmed_boot_may_lie_anywhere_between_its_neighbours(
    void **state)
{
    struct stamp drive;
    struct dated d;

    (void)state;
    first_boot(DATE);
    hear(DATE);
    (void)after_an_hour();
    reboot(DATE + HOUR); /* In truth, it has been parked for five hours. */
    drive = after_an_hour();
    reboot(DATE + 9 * HOUR);
    hear(DATE + 9 * HOUR);
    d = timebase_proven_date(times, &drive);
    assert_true(is_dated(drive, TIME_DEVICE, DATE + 2 * HOUR));
    assert_true(d.certainty == TIME_UNKNOWN && d.begin_ms == DATE + HOUR &&
                d.end_ms == DATE + 9 * HOUR);
}

static void an_open_clip_ends_in_its_own_boot(void **state)
{
    struct stamp begun, s;

    (void)state;
    first_boot(DATE);
    begun = after_an_hour();
    boot_date_ms += 2 * HOUR; /* The clock is set while it is written. */
    uptime_ms += 4000;
    (void)timebase_now(times);
    reboot(DATE + 3 * HOUR);
    (void)timebase_now(times);
    s = begun;
    assert_true(timebase_extend(times, &s, DATE + 3 * HOUR + 9000));
    assert_true(timebase_same_boot(times, s.epoch, begun.epoch));
    assert_true(s.begin_ms == HOUR && s.end_ms == HOUR + 9000);
    s = begun;
    assert_false(timebase_extend(times, &s, DATE));
    assert_false(timebase_extend(times, &s, DATE + YEAR));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_unset_clock_is_corrected_afterwards),
        cmocka_unit_test(drift_begins_an_epoch_and_noise_does_not),
        cmocka_unit_test(a_cluster_with_a_wrong_clock_does_no_lasting_harm),
        cmocka_unit_test(a_clock_that_is_restored_from_a_file_is_found_out),
        cmocka_unit_test(
            a_good_clock_dates_offline_boots_but_expires_nothing_alone),
        cmocka_unit_test(a_clock_that_went_back_or_ran_ahead_is_doubted),
        cmocka_unit_test(a_file_is_dated_by_the_clock_that_stamped_it),
        cmocka_unit_test(a_restless_clock_pushes_out_no_epoch_that_is_in_use),
        cmocka_unit_test(a_restarted_container_ages_nothing),
        cmocka_unit_test(
            an_unconfirmed_boot_may_lie_anywhere_between_its_neighbours),
        cmocka_unit_test(an_open_clip_ends_in_its_own_boot),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
