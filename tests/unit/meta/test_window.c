/* test_window.c: whether a source covers the moment of a recovery.
 *
 * Goal: a gap is refused, and a time without changes is not.
 * Method: a table of the facts about one partition.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/restore/window.h"

static const struct {
    const char *name;
    struct window_facts facts;
    enum window_verdict verdict;
} cases[] = {
    {"nothing has changed since", {.source_goes_on = true}, WINDOW_COVERS},
    {"a later entry follows",
     {.end = REPLAY_PASSED, .source_shows_loss = true},
     WINDOW_COVERS},
    {"the log breaks off", {.source_shows_loss = true}, WINDOW_HAS_GAP},
    {"the next base follows at once",
     {.is_continued = true, .source_shows_loss = true},
     WINDOW_COVERS},
    {"only the next start has made changes",
     {.next_is_later = true, .source_shows_loss = true},
     WINDOW_COVERS},
    {"the shared log goes on",
     {.has_one_log = true, .any_passed = true, .source_shows_loss = true},
     WINDOW_COVERS},
    {"only another partition's log goes on",
     {.any_passed = true, .source_shows_loss = true},
     WINDOW_HAS_GAP},
    {"the server was killed at the moment",
     {.present_shows_loss = true},
     WINDOW_COVERS},
    {"the server went on without its copy",
     {.present_shows_loss = true, .was_overdue = true},
     WINDOW_HAS_GAP},
    {"a member has not returned", {.is_member = true}, WINDOW_MEMBER_LAGGED},
    {"a member's partition was idle",
     {.is_member = true, .any_passed = true},
     WINDOW_COVERS},
    {"a member has got a whole copy",
     {.is_member = true, .any_passed = true, .source_goes_on = true},
     WINDOW_MEMBER_LAGGED},
    {"a member cannot date its entries",
     {.is_member = true, .any_passed = true, .end = REPLAY_UNSURE},
     WINDOW_MEMBER_LAGGED},
};

static void each_case_has_its_verdict(void **state)
{
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        if (window_judge(&cases[i].facts) != cases[i].verdict) {
            fail_msg("wrong verdict if %s", cases[i].name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_case_has_its_verdict),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
