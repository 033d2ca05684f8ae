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
    {"the clock has shown the moment twice",
     {.end = REPLAY_REPEATED},
     WINDOW_CLOCK_DIFFERS},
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

static void a_base_is_judged_by_both_of_its_times(void **state)
{
    static const struct {
        const char *name;
        uint64_t made_s, latest_s, until_s, now_s;
        enum base_fit fit;
    } bases[] = {
        {"the clock was right", 1000, 990, 1000, 2000, BASE_FITS},
        {"other clocks were just ahead", 1000, 1003, 1001, 2000, BASE_FITS},
        {"the clock was behind", 400, 1000, 900, 2000, BASE_SEEMS_LATER},
        {"a change may follow the tick", 400, 1000, 1014, 1015,
         BASE_SEEMS_LATER},
        {"the moment follows both times", 400, 1000, 1030, 2000, BASE_FITS},
        {"the clock was ahead", 1000, 8000, 1100, 1200, BASE_SEEMS_EARLIER},
        {"it was a year ahead", 1000, 32000000, 1100, 1200, BASE_FITS},
        {"it was a year behind", 0, 32000000, 31999999, 32000100,
         BASE_SEEMS_LATER},
    };

    (void)state;
    for (size_t i = 0; i < sizeof bases / sizeof bases[0]; i++) {
        if (window_fit_of(bases[i].made_s * 1000, bases[i].latest_s * 1000,
                          bases[i].until_s * 1000,
                          bases[i].now_s * 1000) != bases[i].fit) {
            fail_msg("wrong fit if %s", bases[i].name);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_case_has_its_verdict),
        cmocka_unit_test(a_base_is_judged_by_both_of_its_times),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
