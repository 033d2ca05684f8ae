/* test_watch_mode.c: whether the files of a watched folder are deleted.
 *
 * Goal: files that were there first are deleted only if somebody has said so.
 * Method: every combination of the facts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/watch/watch_mode.h"

static enum watch_mode decide(enum watch_mode stated, enum watch_mode recorded,
                              bool has_new_files)
{
    return watch_mode_decide(
        (struct watch_mode_facts){stated, recorded, has_new_files});
}

static void test_a_stated_mode_wins(void **state)
{
    (void)state;
    for (int recorded = 0; recorded <= WATCH_MODE_UNDECIDED; recorded++) {
        for (int files = 0; files < 2; files++) {
            assert_int_equal(decide(WATCH_MODE_DELETE, recorded, files),
                             WATCH_MODE_DELETE);
            assert_int_equal(decide(WATCH_MODE_LEAVE, recorded, files),
                             WATCH_MODE_LEAVE);
        }
    }
}

static void test_only_a_folder_without_new_files_drains_unasked(void **state)
{
    static const enum watch_mode expected[][2] = {
        [WATCH_MODE_NONE] = {WATCH_MODE_FOUND_EMPTY, WATCH_MODE_UNDECIDED},
        [WATCH_MODE_DELETE] = {WATCH_MODE_DELETE, WATCH_MODE_UNDECIDED},
        [WATCH_MODE_LEAVE] = {WATCH_MODE_LEAVE, WATCH_MODE_LEAVE},
        [WATCH_MODE_UNDECIDED] = {WATCH_MODE_UNDECIDED, WATCH_MODE_UNDECIDED},
    };

    (void)state;
    for (int recorded = 0; recorded <= WATCH_MODE_UNDECIDED; recorded++) {
        for (int files = 0; files < 2; files++) {
            assert_int_equal(decide(WATCH_MODE_NONE, recorded, files),
                             expected[recorded][files]);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_stated_mode_wins),
        cmocka_unit_test(test_only_a_folder_without_new_files_drains_unasked),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
