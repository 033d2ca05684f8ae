/* test_link_status.c: when a version counts as replicated.
 *
 * Goal: no version is COMPLETED, or expires, that its destination may yet get.
 * Method: a table of cases, and the promises for all combinations of facts.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "store/objects/link_status.h"

enum {
    WANTED = 1,
    DISABLED = 2,
    SCANS = 4,
    OLDER = 8,
    UNSENT = 16,
    LACKING = 32,
    RUNS = 64,
    ENDED = 128,
    OWED = 256,
    FAILED = 512,
    REPLACED = 1024,
    COMBINATIONS = 2048,
    ON = WANTED | SCANS,
    OFF = ON | DISABLED,
};

static enum link_state state_of(unsigned bits)
{
    struct link_facts f = {.is_wanted = bits & WANTED,
                           .is_disabled = bits & DISABLED,
                           .rule_scans = bits & SCANS,
                           .is_older = bits & OLDER,
                           .is_replaced = bits & REPLACED,
                           .is_unsent = bits & UNSENT,
                           .is_lacking = bits & LACKING,
                           .scan_runs = bits & RUNS,
                           .scan_has_ended = bits & ENDED};

    if ((bits & (OWED | FAILED)) != 0) {
        f.owed = (bits & FAILED) != 0 ? META_OWED_FAILED : META_OWED_PENDING;
    }
    return link_state_of(&f);
}

static void each_case_has_its_state_status_and_expiry(void **state)
{
    static const struct {
        const char *name;
        unsigned facts;
        enum link_state state;
        const char *status;
        bool keeps;
    } rows[] = {
        {"no rule", RUNS | UNSENT, LINK_IS_UNWANTED, "", false},
        {"no rule, queued", OWED, LINK_IS_LEAVING, "", true},
        {"queued", ON | OWED, LINK_IS_QUEUED, "PENDING", true},
        {"refused", ON | FAILED, LINK_IS_FAILING, "FAILED", true},
        {"new and sent", WANTED, LINK_IS_CONFIRMED, "COMPLETED", false},
        {"old and sent", ON | OLDER | ENDED, LINK_IS_CONFIRMED, "COMPLETED",
         false},
        {"old, in a scan", ON | OLDER | RUNS, LINK_IS_UNSCANNED, "PENDING",
         true},
        {"new, in a scan", ON | RUNS, LINK_IS_PRESUMED, "COMPLETED", true},
        {"skipped, in a scan", WANTED | UNSENT | RUNS, LINK_IS_UNSCANNED,
         "PENDING", true},
        {"skipped by the scan", ON | UNSENT | ENDED, LINK_IS_UNSENDABLE, "",
         false},
        {"disproved", ON | LACKING | ENDED, LINK_IS_LACKING, "FAILED", true},
        {"disproved, queued", ON | LACKING | OWED, LINK_IS_QUEUED, "PENDING",
         true},
        {"replaced", WANTED | REPLACED, LINK_IS_UNSCANNED, "PENDING", true},
        {"paused, replaced", OFF | ENDED | REPLACED, LINK_IS_SUSPENDED,
         "PENDING", true},
        {"paused, refused", OFF | FAILED, LINK_IS_QUEUED, "PENDING", true},
        {"paused in a scan, old", OFF | OLDER, LINK_IS_SUSPENDED, "PENDING",
         true},
        {"paused in a scan, new", OFF, LINK_IS_PRESUMED_PAUSED, "", true},
        {"paused, skipped", OFF | UNSENT | ENDED, LINK_IS_SUSPENDED, "PENDING",
         true},
        {"paused, disproved", OFF | LACKING | ENDED, LINK_IS_LACKING, "FAILED",
         true},
        {"paused after the scan", OFF | OLDER | ENDED | RUNS,
         LINK_IS_CONFIRMED_PAUSED, "", false},
        {"paused, no scan", WANTED | DISABLED, LINK_IS_CONFIRMED_PAUSED, "",
         false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        enum link_state got = state_of(rows[i].facts);
        if (got != rows[i].state || link_state_keeps(got) != rows[i].keeps ||
            strcmp(link_state_status(got), rows[i].status) != 0) {
            fail_msg("%s: state %d", rows[i].name, got);
        }
    }
}

static void status_and_expiry_agree_for_all_facts(void **state)
{
    (void)state;
    for (unsigned bits = 0; bits < COMBINATIONS; bits++) {
        const char *status = link_state_status(state_of(bits));
        bool completed = strcmp(status, "COMPLETED") == 0;
        if ((bits & (OWED | FAILED | UNSENT | LACKING | REPLACED)) != 0) {
            assert_false(completed);
        }
        if ((bits & (OWED | FAILED)) != 0 || (*status != '\0' && !completed)) {
            assert_true(link_state_keeps(state_of(bits)));
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_case_has_its_state_status_and_expiry),
        cmocka_unit_test(status_and_expiry_agree_for_all_facts),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
