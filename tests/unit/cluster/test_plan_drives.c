/* test_plan_drives.c: a drain warns if the data will survive fewer failures. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "cluster/plan_drives.h"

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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_drain_warns_only_if_fewer_drives_are_survived),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
