/* test_readings_search.c: which objects a period fetches.
 *
 * Goal: a period fetches every object that may have a row for it.
 * Method: examples, and seeded random objects.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "cli/readings/readings_search.h"
#include "fleet/readings_name.h"

constexpr uint64_t HOUR = READINGS_HOUR_MS;
constexpr uint64_t NINE = 1'583'312'400'000; /* on 4 March 2020 */

static struct readings_span reach_of(uint64_t time_ms, uint64_t received_ms,
                                     struct readings_clue clue)
{
    const struct readings_name n = {.time_ms = time_ms,
                                    .end_ms = time_ms + 1000};

    return readings_reach(&n, received_ms, &clue);
}

static void a_reach_is_as_narrow_as_its_evidence(void **)
{
    const struct readings_clue bounds = {
        .has_bounds = true, .first_ms = 5, .last_ms = NINE + 9};
    struct readings_span r =
        reach_of(NINE, NINE, (struct readings_clue){.is_gathered = true});

    assert_true(r.since_ms == NINE && r.until_ms == NINE + HOUR);
    r = reach_of(NINE, NINE, bounds);
    assert_true(r.since_ms == 5 && r.until_ms == NINE + 10);
    r = reach_of(NINE, NINE + 900 * HOUR, (struct readings_clue){});
    assert_true(r.since_ms == 0 && r.until_ms == NINE + 25 * HOUR);
}

static void the_store_stands_in_for_a_clock_that_was_never_set(void **)
{
    assert_true(readings_span_has(
        reach_of(60'000, NINE, (struct readings_clue){}), NINE));
}

static uint64_t draw_time(unsigned short state[3])
{
    uint64_t base = nrand48(state) % 8 == 0 ? 200 * HOUR : NINE;

    return base - 100 * HOUR + (uint64_t)nrand48(state) % 720'000 * 1000;
}

static void a_listing_skips_no_object_that_reaches_into_the_period(void **)
{
    unsigned short state[3] = {1, 2, 3};
    size_t skips = 0;

    for (int i = 0; i < 20'000; i++) {
        const struct readings_clue clue = {.is_gathered = i % 2 == 0};
        uint64_t since_ms = draw_time(state), at_ms = draw_time(state),
                 next_ms = draw_time(state);
        const struct readings_span period = {
            since_ms, since_ms + 1 + (uint64_t)nrand48(state) % (9 * HOUR)};
        char *key = readings_name_make("t/", at_ms, at_ms, 1, 2);
        char *next = readings_name_make(
            "t/", next_ms,
            next_ms + (uint64_t)nrand48(state) % READINGS_SPAN_MAX_MS, 1, 2);
        struct readings_name n, other;
        char *after;

        assert_true(readings_name_parse(key, &n) &&
                    readings_name_parse(next, &other));
        after = readings_skip(period, key, &n, clue.is_gathered);
        if (after != nullptr && strcmp(next, key) > 0 &&
            strcmp(next, after) <= 0) {
            assert_false(readings_spans_overlap(
                readings_reach(&other, draw_time(state), &clue), period));
            skips++;
        }
        free(after);
        free(next);
        free(key);
    }
    assert_true(skips > 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_reach_is_as_narrow_as_its_evidence),
        cmocka_unit_test(the_store_stands_in_for_a_clock_that_was_never_set),
        cmocka_unit_test(
            a_listing_skips_no_object_that_reaches_into_the_period),
    };

    return cmocka_run_group_tests_name("readings_search", tests, nullptr,
                                       nullptr);
}
