/* test_plan_drives.c: a drain warns if the data will survive fewer failures,
 * and no copy holds up a rebuild. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/plan_drives.h"
#include "erasure/map_plan.h"

static void a_drain_warns_only_if_fewer_drives_are_survived(void **state)
{
    const struct map_survival two = {.zones = 1, .nodes = 1, .drives = 2};
    const struct map_survival one = {.zones = 1, .nodes = 1, .drives = 1};
    char warning[200];

    (void)state;
    plan_drives_warn_of_drain("drive 0", &two, &one, 0, warning,
                              sizeof warning);
    assert_string_equal(warning,
                        "without drive 0, the data survives the loss of only 1 "
                        "drive instead of 2");
    plan_drives_warn_of_drain("drive 0", &two, &two, 0, warning,
                              sizeof warning);
    assert_string_equal(warning, "");
}

static void lost_slots_of_all_maps_come_before_any_copy(void **state)
{
    struct map_drive list[] = {{.id = 0, .state = MAP_DRIVE_GONE},
                               {.id = 1, .state = MAP_DRIVE_DRAINING}};
    const struct plan_drives drives = {.list = list, .count = 2};
    /* Drive 9 was removed. */
    struct map_move moves[] = {{.from = 0}, {.from = 9}, {.from = 1}};
    /* Each plan has the last @counts moves. The very last is a copy. */
    static const struct {
        size_t counts[3];
        unsigned chosen;
        size_t kept;
    } cases[] = {
        {{0, 1, 1}, 1, 1}, {{1, 0, 3}, 2, 3}, {{3, 1, 0}, 0, 3},
        {{3, 1, 3}, 0, 2}, {{0, 0, 0}, 3, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct map_plan plans[4] = {{0}};

        for (size_t n = 0; n < 3; n++) {
            plans[n].count = cases[i].counts[n];
            plans[n].moves = moves + 3 - plans[n].count;
        }
        assert_int_equal(plan_drives_choose(&drives, plans, 3),
                         cases[i].chosen);
        assert_int_equal(plans[cases[i].chosen].count, cases[i].kept);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_drain_warns_only_if_fewer_drives_are_survived),
        cmocka_unit_test(lost_slots_of_all_maps_come_before_any_copy),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
