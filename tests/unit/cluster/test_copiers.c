/* Goal: the moves under way spread over the drives, and keep within what one
 * source or one target may have.
 *
 * Method: moves are begun until copiers_choose finds none.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "cluster/copiers.h"
#include "erasure/map.h"

#define EACH 8 /* moves for each pair of drives */
#define DRIVES 12
#define MOVES_MAX (DRIVES * DRIVES * EACH)

static struct map_move moves[MOVES_MAX];
static uint8_t states[MOVES_MAX];
static size_t count;
static unsigned from[DRIVES], to[DRIVES]; /* moves under way */

/* Returns how many moves begin, if at most @max may. */
static unsigned begin(unsigned sources, unsigned targets, unsigned max)
{
    unsigned begun = 0;
    size_t i;

    count = sources * targets * EACH;
    for (i = 0; i < count; i++) {
        moves[i] = (struct map_move){.from = (uint16_t)(i / EACH / targets),
                                     .to = (uint16_t)(i / EACH % targets)};
        states[i] = COPY_WAITS;
    }
    memset(from, 0, sizeof from);
    memset(to, 0, sizeof to);
    while (begun < max && (i = copiers_choose(moves, states, count)) < count) {
        states[i] = COPY_RUNS;
        from[moves[i].from]++;
        to[moves[i].to]++;
        begun++;
    }
    return begun;
}

static void a_new_drive_is_fed_by_as_many_drives_as_may(void **state)
{
    (void)state;
    assert_int_equal(begin(DRIVES, 1, MOVES_MAX), COPIERS_PER_TARGET);
    for (unsigned i = 0; i < DRIVES; i++) {
        assert_int_equal(from[i], COPIERS_PER_TARGET / DRIVES);
    }
}

static void a_drive_that_drains_is_not_swamped(void **state)
{
    (void)state;
    assert_int_equal(begin(1, DRIVES, MOVES_MAX), COPIERS_PER_SOURCE);
}

static void few_moves_spread_over_all_targets(void **state)
{
    (void)state;
    assert_int_equal(begin(DRIVES, 4, 8), 8);
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(to[i], 2);
    }
}

static void a_move_that_has_ended_makes_room_and_is_not_repeated(void **state)
{
    (void)state;
    assert_int_equal(begin(1, 1, MOVES_MAX), COPIERS_PER_SOURCE);
    states[0] = COPY_ENDED;
    assert_int_equal(copiers_choose(moves, states, count), COPIERS_PER_SOURCE);
}

static void a_move_waits_only_for_its_own_group(void **state)
{
    static const struct map_move plan[] = {{.group = 0},
                                           {.group = 1},
                                           {.group = 0, .wave = 1},
                                           {.group = 1, .wave = 1},
                                           {.group = 1, .wave = 2}};

    (void)state;
    copiers_line_up(plan, states, 5);
    for (size_t i = 0; i < 2; i++) {
        assert_int_equal(copiers_choose(plan, states, 5), i);
        states[i] = COPY_RUNS;
    }
    assert_int_equal(copiers_choose(plan, states, 5), 5);
    assert_int_equal(copiers_end(plan, states, 5, 0, true), 1);
    assert_int_equal(copiers_choose(plan, states, 5), 2);
    states[2] = COPY_RUNS;
    assert_int_equal(copiers_end(plan, states, 5, 1, false), 3);
    assert_int_equal(copiers_choose(plan, states, 5), 5);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_new_drive_is_fed_by_as_many_drives_as_may),
        cmocka_unit_test(a_drive_that_drains_is_not_swamped),
        cmocka_unit_test(few_moves_spread_over_all_targets),
        cmocka_unit_test(a_move_that_has_ended_makes_room_and_is_not_repeated),
        cmocka_unit_test(a_move_waits_only_for_its_own_group),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
