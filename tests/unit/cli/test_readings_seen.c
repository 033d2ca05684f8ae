/* test_readings_seen.c: the join of live pieces and listed objects.
 *
 * Goal: each line is given once, and memory is released once it is safe.
 * Method: examples, and seeded random histories beside a plain table.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/wire.h"
#include "cli/readings/readings_seen.h"
#include "fleet/live.h"

constexpr uint64_t NOW = 1'583'312'400'000;
constexpr uint64_t DAY = 86'400'000;

static bool has(const struct readings_seen *s, uint64_t stream, uint32_t line)
{
    return readings_seen_has(s, stream,
                             (struct readings_range){line, line + 1});
}

static void a_stream_stays_until_it_is_listed_and_no_piece_can_come(void **)
{
    struct readings_seen s = {};

    readings_seen_add(&s, 1, (struct readings_range){3, 5}, false, NOW);
    readings_seen_add(&s, 1, (struct readings_range){3, 4}, true, NOW);
    readings_seen_add(&s, 2, (struct readings_range){0, 5}, false, NOW);
    readings_seen_add(&s, 2, READINGS_WHOLE, true, NOW);
    readings_seen_prune(&s, NOW + LIVE_JOIN_MS, false);
    assert_true(has(&s, 2, 1000));
    readings_seen_prune(&s, NOW + 300 * DAY, false);
    assert_false(has(&s, 2, 0));
    assert_true(has(&s, 1, 4));
    readings_seen_prune(&s, NOW + 401 * DAY, false);
    assert_int_equal(s.count, 0);
    readings_seen_free(&s);
}

static void an_object_that_a_complete_listing_lacks_is_forgotten(void **)
{
    struct readings_seen s = {};

    readings_seen_add(&s, 1, (struct readings_range){0, 5}, false, NOW);
    readings_seen_add(&s, 2, READINGS_WHOLE, false, NOW);
    readings_seen_prune(&s, NOW + LIVE_JOIN_MS, true);
    readings_seen_prune(&s, NOW + DAY, false);
    assert_int_equal(s.count, 2);
    readings_seen_prune(&s, NOW + DAY, true);
    assert_true(has(&s, 1, 0) && !has(&s, 2, 0));
    readings_seen_free(&s);
}

static void save_and_load(struct readings_seen *s)
{
    struct buf saved = {};
    struct wire_reader in;

    readings_seen_write(s, &saved);
    readings_seen_free(s);
    wire_init(&in, saved.data, saved.len - 1);
    readings_seen_read(s, &in);
    assert_false(wire_ok(&in));
    readings_seen_free(s);
    wire_init(&in, saved.data, saved.len);
    readings_seen_read(s, &in);
    assert_true(wire_done(&in));
    buf_free(&saved);
}

static void it_has_exactly_the_lines_that_were_added(void **)
{
    constexpr uint32_t STREAMS = 4;
    constexpr uint32_t LINES = 64;

    for (unsigned seed = 0; seed < 100; seed++) {
        bool given[STREAMS][LINES] = {};
        struct readings_seen s = {};
        unsigned state = seed;

        for (int step = 0; step < 40; step++) {
            uint32_t stream = (uint32_t)rand_r(&state) % STREAMS;
            uint32_t from = (uint32_t)rand_r(&state) % (LINES - 8);
            uint32_t to = from + 1 + (uint32_t)rand_r(&state) % 8;

            readings_seen_add(&s, stream, (struct readings_range){from, to},
                              rand_r(&state) % 2 == 0, NOW);
            for (uint32_t line = from; line < to; line++) {
                given[stream][line] = true;
            }
            if (step % 8 == 0) {
                save_and_load(&s);
                readings_seen_prune(&s, NOW, false);
            }
            for (uint32_t i = 0; i < STREAMS * LINES; i++) {
                assert_int_equal(has(&s, i / LINES, i % LINES),
                                 given[i / LINES][i % LINES]);
            }
        }
        readings_seen_free(&s);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(
            a_stream_stays_until_it_is_listed_and_no_piece_can_come),
        cmocka_unit_test(an_object_that_a_complete_listing_lacks_is_forgotten),
        cmocka_unit_test(it_has_exactly_the_lines_that_were_added),
    };

    return cmocka_run_group_tests_name("readings_seen", tests, nullptr,
                                       nullptr);
}
