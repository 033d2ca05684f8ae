/* test_map_space.c: moves stay within the free space, and what is said to be
 * lacking is enough.
 *
 * Method: 4+2 on servers with two equal drives each.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "erasure/map_space.h"

#define GROUPS 256
#define PERCENT ((uint64_t)1 << 30) /* of a drive */

static struct map_drive drives[16];
static size_t count;
static struct map_list maps;

static void add_server(unsigned percent_full)
{
    for (int i = 0; i < 2; i++, count++) {
        drives[count] =
            (struct map_drive){.id = (uint16_t)count,
                               .node = (uint16_t)(count / 2 + 1),
                               .weight = 100,
                               .measured = true,
                               .stored_bytes = percent_full * PERCENT,
                               .free_bytes = (100 - percent_full) * PERCENT};
    }
}

static void add_map(void)
{
    const struct ec_policy code = {.k = 4, .m = 2};

    assert_int_equal(
        map_make(code, GROUPS, drives, count, &maps.maps[maps.count++], NULL),
        0);
}

static void make(unsigned servers, unsigned percent_full,
                 enum map_drive_state first_server)
{
    for (count = 0; servers > 0; servers--) {
        add_server(percent_full);
    }
    add_map();
    drives[0].state = drives[1].state = (uint8_t)first_server;
}

static int tear_down(void **state)
{
    (void)state;
    map_list_free(&maps);
    return 0;
}

/* Makes the planned moves, before any shard arrives. Returns their number. */
static size_t move(void)
{
    struct map_plan plan;
    size_t made;

    assert_int_equal(map_space_plan(&maps, 0, drives, count, &plan, NULL), 0);
    for (made = 0; made < plan.count; made++) {
        assert_int_equal(map_apply(&maps.maps[0], &plan.moves[made], NULL), 0);
    }
    map_plan_free(&plan);
    return made;
}

static struct map_space judge(void)
{
    return map_space_judge(&maps, drives, count);
}

static void a_rebuild_that_fits_is_made(void **state)
{
    (void)state;
    make(3, 60, MAP_DRIVE_UP);
    assert_int_equal(judge().unabsorbed_server, 0);
    drives[0].state = drives[1].state = MAP_DRIVE_GONE;
    assert_int_equal(judge().lacking_bytes, 0);
    assert_int_equal(move(), 2 * GROUPS);
}

static void a_rebuild_waits_for_the_bytes_that_were_foretold(void **state)
{
    struct map_space before;

    (void)state;
    make(3, 70, MAP_DRIVE_UP);
    before = judge();
    assert_int_equal(before.lacking_bytes, 0);
    assert_int_equal(before.unabsorbed_server, 1);
    assert_in_range(before.unabsorbed_bytes, 42 * PERCENT, 43 * PERCENT);
    drives[0].state = drives[1].state = MAP_DRIVE_GONE;
    assert_int_equal(judge().lacking_bytes, before.unabsorbed_bytes);
    assert_int_equal(move(), 0);
    for (size_t i = 2; i < count; i++) {
        drives[i].free_bytes += before.unabsorbed_bytes / 4 + 1;
    }
    assert_int_equal(judge().lacking_bytes, 0);
    assert_int_equal(move(), 2 * GROUPS);
}

static void maps_share_the_space(void **state)
{
    (void)state;
    make(3, 70, MAP_DRIVE_UP);
    add_map();
    drives[0].state = drives[1].state = MAP_DRIVE_GONE;
    assert_int_equal(move(), 0);
}

static void others_take_the_part_of_a_drive_that_is_short(void **state)
{
    (void)state;
    make(6, 40, MAP_DRIVE_GONE);
    drives[5].free_bytes = 3 * PERCENT;
    assert_int_equal(judge().lacking_bytes, 0);
    move();
    assert_int_equal(map_list_survives(&maps, drives, count).groups_degraded,
                     0);
}

static void a_rebuild_under_way_does_not_make_the_rest_seem_to_fit(void **state)
{
    (void)state;
    make(3, 65, MAP_DRIVE_GONE);
    drives[2].free_bytes = drives[3].free_bytes = 100 * PERCENT;
    assert_int_equal(move(), GROUPS);
    assert_int_equal(move(), 0);
    assert_true(judge().lacking_bytes > 0);
}

static void new_drives_take_as_much_as_fits(void **state)
{
    (void)state;
    make(3, 100, MAP_DRIVE_GONE);
    add_server(0);
    assert_true(judge().lacking_bytes > 0);
    assert_in_range(move(), 2 * GROUPS * 9 / 10,
                    2 * GROUPS * MAP_FILL_PERCENT / 100);
}

static void a_drain_stops_at_the_limit(void **state)
{
    (void)state;
    make(3, 76, MAP_DRIVE_DRAINING);
    assert_true(judge().lacking_bytes > 0);
    assert_in_range(move(), GROUPS - 4, GROUPS);
}

static size_t deferred(void)
{
    struct map_plan plan;
    size_t n;

    assert_int_equal(map_space_plan(&maps, 0, drives, count, &plan, NULL), 0);
    n = plan.deferred;
    map_plan_free(&plan);
    return n;
}

static void only_copies_that_reach_the_limit_are_deferred(void **state)
{
    (void)state;
    make(3, 76, MAP_DRIVE_DRAINING);
    assert_in_range(deferred(), GROUPS / 2 - 2, GROUPS / 2);
    map_list_free(&maps);
    make(3, 50, MAP_DRIVE_DRAINING);
    assert_int_equal(deferred(), 0);
    map_list_free(&maps);
    make(3, 100, MAP_DRIVE_GONE);
    add_server(0);
    assert_int_equal(deferred(), 0);
}

static void an_uneven_load_lacks_nothing(void **state)
{
    (void)state;
    make(6, 50, MAP_DRIVE_UP);
    drives[0].weight *= 2;
    drives[0].free_bytes = PERCENT;
    assert_int_equal(judge().lacking_bytes, 0);
}

static void drives_that_are_not_measured_set_no_limit(void **state)
{
    (void)state;
    make(3, 90, MAP_DRIVE_GONE);
    for (size_t i = 0; i < count; i++) {
        drives[i].measured = false;
    }
    assert_int_equal(judge().lacking_bytes, 0);
    assert_int_equal(move(), 2 * GROUPS);
}

static void a_rebuild_that_would_survive_nothing_waits(void **state)
{
    (void)state;
    make(3, 80, MAP_DRIVE_UP);
    map_list_free(&maps);
    drives[1] = drives[4]; /* one drive for each server */
    count = 3;
    add_map();
    assert_int_equal(judge().unabsorbed_server, 0);
    drives[2].state = MAP_DRIVE_GONE;
    assert_int_equal(judge().lacking_bytes, 0);
    assert_int_equal(move(), 0);

    drives[0].measured = drives[1].measured = false;
    count = 2; /* it is removed */
    assert_int_equal(move(), 2 * GROUPS);
}

#define TEST(name) cmocka_unit_test_teardown(name, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_rebuild_that_fits_is_made),
        TEST(a_rebuild_waits_for_the_bytes_that_were_foretold),
        TEST(a_rebuild_that_would_survive_nothing_waits),
        TEST(maps_share_the_space),
        TEST(others_take_the_part_of_a_drive_that_is_short),
        TEST(a_rebuild_under_way_does_not_make_the_rest_seem_to_fit),
        TEST(new_drives_take_as_much_as_fits),
        TEST(a_drain_stops_at_the_limit),
        TEST(only_copies_that_reach_the_limit_are_deferred),
        TEST(an_uneven_load_lacks_nothing),
        TEST(drives_that_are_not_measured_set_no_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
