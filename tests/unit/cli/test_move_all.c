/* test_move_all.c: the decisions of godwit move all.
 *
 * Goal: a run takes only the steps that are left, and waits only while that can
 * help.
 * Method: a table for each decision.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cli/remotes/move_all.h"
#include "cli/remotes/move_wait.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

static void a_run_takes_the_steps_that_are_left(void **state)
{
    /* Space, Users, their checK, sTart, Copy, users Again, cut-Over, Last
     * bytes, couNt, Prove, End, Record. */
    static const char letters[MOVE_ALL_STEPS + 1] = "SUKTCAOLNPER";
    static const struct {
        struct move_all_facts facts;
        const char *steps;
    } rows[] = {
        {{.has_moves = false}, "STC"},
        {{.has_users = true, .has_moves = true}, "SUTC"},
        {{.is_frozen = true, .has_moves = true}, "STCOLNPER"},
        {{.has_users = true, .is_frozen = true, .has_moves = true},
         "SUTCAOLNPER"},
        {{.has_users = true,
          .is_frozen = true,
          .has_moves = true,
          .is_switched = true},
         "SKTCLNPER"},
        {{.has_users = true,
          .is_frozen = true,
          .is_proved = true,
          .has_moves = true,
          .is_switched = true},
         "KLNPER"},
        {{.has_users = true, .is_frozen = true, .is_proved = true}, "KR"},
        {{.has_users = true, .is_proved = true}, "K"},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        char taken[sizeof letters] = "", *at = taken;
        for (enum move_all_step s = 0; s < MOVE_ALL_STEPS; s++) {
            if (move_all_needs(s, rows[i].facts)) {
                *at++ = letters[s];
            }
        }
        assert_string_equal(taken, rows[i].steps);
    }
}

static void only_a_fresh_failure_stops_the_copy(void **state)
{
    static const struct {
        struct move_copy_facts facts;
        enum move_copy outcome;
    } rows[] = {
        {{.after_start = true}, MOVE_COPIED},
        {{.after_start = true, .is_listing = true}, MOVE_COPYING},
        {{.after_start = true, .is_listing = true, .pass_fails = true},
         MOVE_COPYING},
        {{.after_start = true, .pass_fails = true}, MOVE_COPY_FAILS},
        {{.is_listing = true, .pass_fails = true}, MOVE_COPIED},
        {{.has_order = true}, MOVE_COPYING},
        {{.has_bytes_away = true, .idle_ms = UINT64_MAX}, MOVE_COPYING},
        {{.has_bytes_away = true,
          .fetch_fails = true,
          .idle_ms = MOVE_PATIENCE_MS - 1},
         MOVE_COPYING},
        {{.has_bytes_away = true,
          .fetch_fails = true,
          .idle_ms = MOVE_PATIENCE_MS},
         MOVE_COPY_FAILS},
        {{.fetch_fails = true, .idle_ms = MOVE_PATIENCE_MS}, MOVE_COPIED},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        assert_int_equal(move_copy_judge(rows[i].facts), rows[i].outcome);
    }
}

static void the_wait_for_a_count_is_bounded(void **state)
{
    static const struct {
        struct move_count_facts facts;
        enum move_counted outcome;
    } rows[] = {
        {{false, MOVE_COUNTS_MAX, MOVE_COUNT_SILENCE_MS}, MOVE_COUNT_AGREES},
        {{true, MOVE_COUNTS_MAX - 1, MOVE_COUNT_SILENCE_MS - 1},
         MOVE_COUNT_AWAITED},
        {{true, MOVE_COUNTS_MAX, 0}, MOVE_COUNT_DISAGREES},
        {{true, 0, MOVE_COUNT_SILENCE_MS}, MOVE_COUNT_STOPPED},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(rows); i++) {
        assert_int_equal(move_count_judge(rows[i].facts), rows[i].outcome);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_run_takes_the_steps_that_are_left),
        cmocka_unit_test(only_a_fresh_failure_stops_the_copy),
        cmocka_unit_test(the_wait_for_a_count_is_bounded),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
