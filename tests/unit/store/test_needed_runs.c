/* test_needed_runs.c: which runs the store must keep, from the facts alone. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/jobs/needed_runs.h"

#define DELETED_MS 5000
#define DELAY_MS 1000

static struct run_facts just_deleted(void)
{
    return (struct run_facts){.run.known = true,
                              .garbage.since_ms = DELETED_MS,
                              .now_ms = DELETED_MS,
                              .gc_delay_ms = DELAY_MS};
}

static void a_named_run_is_live_whatever_is_being_erased(void **state)
{
    const struct run_facts f = {.run = {.known = true, .named = true},
                                .erasing = {true, true, true, 1}};

    (void)state;
    assert_int_equal(needed_runs_decide(&f), RUN_LIVE);
}

static void deleted_data_is_needed_until_the_delay_has_passed(void **state)
{
    struct run_facts f = just_deleted();

    (void)state;
    f.erasing.has_erasures = true; /* long ago */
    f.now_ms += DELAY_MS - 1;
    assert_int_equal(needed_runs_decide(&f), RUN_DELETED);
    f.now_ms++;
    assert_int_equal(needed_runs_decide(&f), RUN_UNNEEDED);
}

static void an_erasure_takes_earlier_garbage_off_the_list(void **state)
{
    struct run_facts f = just_deleted();

    (void)state;
    f.erasing = (struct meta_erasing){
        .has_erasures = true, .awaits_purge = true, .done_ms = DELETED_MS};
    assert_int_equal(needed_runs_decide(&f), RUN_ERASED);
    f.erasing.done_ms--;
    assert_int_equal(needed_runs_decide(&f), RUN_DELETED);
    f.garbage.has_erased_bytes = true;
    assert_int_equal(needed_runs_decide(&f), RUN_ERASED);
}

static void no_garbage_is_copied_during_an_erasure(void **state)
{
    (void)state;
    for (unsigned bits = 0; bits < 16; bits++) {
        struct run_facts f = just_deleted();
        f.erasing.has_erasures = true;
        f.erasing.is_running = true;
        f.erasing.awaits_purge = bits & 1;
        f.erasing.done_ms = bits & 2 ? 1 : UINT64_MAX;
        f.now_ms += bits & 4 ? DELAY_MS : 0;
        f.garbage.may_be_outside_zones = bits & 8;
        assert_false(run_need_allows_copy(needed_runs_decide(&f)));
    }
}

static void an_unknown_run_may_be_erased_once_there_are_erasures(void **state)
{
    struct run_facts f = {.gc_delay_ms = DELAY_MS};

    (void)state;
    assert_int_equal(needed_runs_decide(&f), RUN_UNNEEDED);
    f.erasing.has_erasures = true;
    assert_int_equal(needed_runs_decide(&f), RUN_ERASED);
    f.run.known = true; /* but its row was gone a moment later */
    assert_int_equal(needed_runs_decide(&f), RUN_ERASED);
}

static void what_a_move_into_zones_has_left_is_not_rebuilt(void **state)
{
    struct run_facts f = just_deleted();

    (void)state;
    f.garbage.may_be_outside_zones = true;
    assert_int_equal(needed_runs_decide(&f), RUN_UNNEEDED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_named_run_is_live_whatever_is_being_erased),
        cmocka_unit_test(deleted_data_is_needed_until_the_delay_has_passed),
        cmocka_unit_test(an_erasure_takes_earlier_garbage_off_the_list),
        cmocka_unit_test(no_garbage_is_copied_during_an_erasure),
        cmocka_unit_test(an_unknown_run_may_be_erased_once_there_are_erasures),
        cmocka_unit_test(what_a_move_into_zones_has_left_is_not_rebuilt),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
