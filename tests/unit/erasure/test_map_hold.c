/* test_map_hold.c: only moves that even out the load wait, and only if they
 * would spread bytes beyond their zones.
 *
 * Method: drives 0 to 2 are in the zone of the second map, and drive 3 is not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "erasure/map_hold.h"

#define PENDING 2 /* the second map */

static const struct map_list maps = {
    .count = 2, .maps[1].zones = {.realm = 7, .count = 1, .ids = {0}}};
static struct map_drive drives[4];
static struct map_move moves[2];

static int reset(void **state)
{
    (void)state;
    for (uint16_t i = 0; i < 4; i++) {
        drives[i] = (struct map_drive){.id = i,
                                       .zone = i == 3,
                                       .state = MAP_DRIVE_UP,
                                       .weight = 1,
                                       .measured = true,
                                       .stored_bytes = 100,
                                       .free_bytes = 100};
    }
    return 0;
}

/* Of a move from drive 0 to @first, and one from drive 1 to @second. */
static size_t held(uint32_t pending, uint16_t first, uint16_t second)
{
    struct map_plan plan = {.moves = moves, .count = 2};
    size_t count;

    moves[0] = (struct map_move){.from = 0, .to = first};
    moves[1] = (struct map_move){.group = 1, .from = 1, .to = second};
    count = map_hold(&maps, pending, drives, 4, &plan);
    assert_int_equal(count + plan.count, 2);
    return count;
}

static void a_plan_waits_only_if_it_leaves_the_zones(void **state)
{
    (void)state;
    assert_int_equal(held(PENDING, 2, 3), 2);
    assert_int_equal(held(PENDING, 2, 2), 0);
    assert_int_equal(held(0, 3, 3), 0);
}

static void repairs_and_drains_never_wait(void **state)
{
    (void)state;
    drives[0].state = MAP_DRIVE_GONE;
    assert_int_equal(held(PENDING, 3, 3), 1);
    assert_int_equal(moves[0].from, 0);
    drives[1].state = MAP_DRIVE_DRAINING;
    assert_int_equal(held(PENDING, 3, 3), 0);
}

static void nothing_waits_while_space_is_short(void **state)
{
    (void)state;
    drives[2].free_bytes = 9;
    assert_int_equal(held(PENDING, 3, 3), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_plan_waits_only_if_it_leaves_the_zones, reset),
        cmocka_unit_test_setup(repairs_and_drains_never_wait, reset),
        cmocka_unit_test_setup(nothing_waits_while_space_is_short, reset),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
