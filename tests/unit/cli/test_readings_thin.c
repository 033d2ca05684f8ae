/* test_readings_thin.c: thinning.
 *
 * Goal: it keeps its bound and every peak, and marks just the real gaps.
 * Method: examples, and seeded random series.
 */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "cli/readings/readings_thin.h"

constexpr size_t POINTS = 200;

static void any_series_keeps_its_extremes_within_the_bound(void **)
{
    unsigned seed = 1;

    for (int round = 0; round < 300; round++) {
        size_t max = 2 + (size_t)rand_r(&seed) % (POINTS - 1), count;
        uint64_t length = 1 + (uint64_t)rand_r(&seed) % 1'000'000;
        double low = INFINITY, high = -INFINITY;
        struct readings_point out[POINTS];
        struct readings_thin t;
        bool has_low = false, has_high = false;

        readings_thin_init(&t, (struct readings_span){7, 7 + length}, max);
        readings_thin_add(&t, (struct readings_point){6, 1e99});
        readings_thin_add(&t, (struct readings_point){7 + length, 1e99});
        for (int i = rand_r(&seed) % 300; i >= 0; i--) {
            const struct readings_point p = {
                7 + (uint64_t)rand_r(&seed) % length, rand_r(&seed) % 1000};

            low = fmin(low, p.value);
            high = fmax(high, p.value);
            readings_thin_add(&t, p);
        }
        count = readings_thin_points(&t, out);
        assert_in_range(count, 1, max);
        for (size_t i = 0; i < count; i++) {
            assert_true(i == 0 || out[i - 1].time_ms <= out[i].time_ms);
            assert_false(out[i].value > high);
            has_low |= out[i].value == low;
            has_high |= out[i].value == high;
        }
        assert_true(has_low && has_high);
        readings_thin_close(&t);
    }
}

/* The @seconds end with -1. Each point comes twice. */
static size_t count_gaps(const int *seconds)
{
    struct readings_point out[POINTS];
    struct readings_thin t;
    size_t gaps = 0;

    readings_thin_init(&t, (struct readings_span){0, 1'000'000}, POINTS);
    for (size_t i = 0; seconds[i / 2] >= 0; i++) {
        readings_thin_add(
            &t, (struct readings_point){1000 * (uint64_t)seconds[i / 2], 1});
    }
    for (size_t i = readings_thin_points(&t, out); i-- > 0;) {
        gaps += isnan(out[i].value) != 0;
    }
    readings_thin_close(&t);
    return gaps;
}

#define GAPS(...) count_gaps((const int[]){__VA_ARGS__, -1})

static void a_gap_is_a_pause_that_is_unusual_on_both_sides(void **)
{
    assert_int_equal(GAPS(0, 900), 0);
    assert_int_equal(GAPS(0, 100, 200, 300, 500, 600), 0);
    assert_int_equal(GAPS(0, 10, 20, 30, 130, 230, 330, 430), 0);
    assert_int_equal(GAPS(0, 10, 20, 500, 510, 520), 1);
    assert_int_equal(GAPS(0, 10, 20, 500), 1);
    assert_int_equal(GAPS(0, 10, 20, 30, 400, 800, 810, 820, 830), 2);
    assert_int_equal(GAPS(0, 10, 20, 30, 400, 800), 2);
}

static void a_tail_keeps_its_peaks_and_its_newest_points(void **)
{
    struct readings_tail t = {};
    size_t peaks = 0;

    for (uint64_t i = 0; i < 5000; i++) {
        const struct readings_point p = {
            i ^ 1, i == 77 || i == 4000 ? 99 : (double)(i % 7)};

        readings_tail_add(&t, p, i < 2000 ? 512 : 64);
        readings_tail_add(&t, p, i < 2000 ? 512 : 64);
    }
    assert_true(t.count <= 64 && t.capacity <= 64);
    for (size_t i = 0; i < t.count; i++) {
        peaks += t.points[i].value == 99;
        assert_true(i >= 48 || t.points[t.count - 1 - i].time_ms == 4999 - i);
    }
    assert_int_equal(peaks, 2);
    readings_tail_drop(&t, 4990);
    assert_int_equal(t.count, 10);
    free(t.points);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_series_keeps_its_extremes_within_the_bound),
        cmocka_unit_test(a_gap_is_a_pause_that_is_unusual_on_both_sides),
        cmocka_unit_test(a_tail_keeps_its_peaks_and_its_newest_points),
    };

    return cmocka_run_group_tests_name("readings_thin", tests, nullptr,
                                       nullptr);
}
