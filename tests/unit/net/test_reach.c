/* test_reach.c: whether a server is reachable, and through whom.
 *
 * Method: a table with a named row for each case.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "net/reach.h"

#define NOW 100000
#define PATIENCE 5000
#define RELAY_PATIENCE 2000

/* clang-format off */
#define NEVER {0, 0, false}
#define AGO(ms) {NOW - (ms), 0, false}
#define CALLED(ms) {0, NOW - (ms), false}
#define CUT {NOW - 1, NOW - 1, true}

static const struct row {
    const char *name;
    struct reach_link link;
    bool is_early;
    struct reach_relay relays[2];
    struct reach expected;
} rows[] = {
    {"it has answered", AGO(PATIENCE - 1), false, {{0}}, {REACH_DIRECT, 0}},
    {"it has answered after the clock was read", AGO(-5), false, {{0}}, {REACH_DIRECT, 0}},
    {"its answer is too old", AGO(PATIENCE), false, {{0}}, {REACH_SILENT, 0}},
    {"it has never answered", NEVER, false, {{0}}, {REACH_SILENT, 0}},
    {"it calls, but does not answer", CALLED(1), false, {{0}}, {REACH_SILENT, 0}},
    {"a failure has followed its answer", CUT, false, {{0}}, {REACH_SILENT, 0}},
    {"it is new", NEVER, true, {{0}}, {REACH_AWAITED, 0}},
    {"it is new, and has answered", AGO(1), true, {{0}}, {REACH_DIRECT, 0}},
    {"a new server gets its time before an offer is used", NEVER, true,
     {{7, AGO(1), REACH_OFFERS}}, {REACH_AWAITED, 7}},
    {"a direct link beats a relay", AGO(1), false,
     {{7, AGO(1), REACH_WORKS}}, {REACH_DIRECT, 7}},
    {"another server offers to relay", NEVER, false,
     {{7, AGO(RELAY_PATIENCE - 1), REACH_OFFERS}}, {REACH_RELAYED, 7}},
    {"the offer is too old", NEVER, false,
     {{7, AGO(RELAY_PATIENCE), REACH_OFFERS}}, {REACH_SILENT, 0}},
    {"a call does not renew an offer", NEVER, false,
     {{7, CALLED(1), REACH_OFFERS}}, {REACH_SILENT, 0}},
    {"a relay that works is kept", CUT, false,
     {{7, AGO(1), REACH_UNTRIED}, {8, NEVER, REACH_WORKS}}, {REACH_RELAYED, 8}},
    {"a relay is tried before the server counts as silent", CUT, false,
     {{7, AGO(1), REACH_UNTRIED}, {8, AGO(1), REACH_UNTRIED}}, {REACH_AWAITED, 7}},
    {"a server that only calls is tried too", CUT, false,
     {{7, CUT, REACH_UNTRIED}, {8, CALLED(1), REACH_UNTRIED}}, {REACH_AWAITED, 8}},
    {"the relay stays while it is asked", CUT, false,
     {{7, AGO(1), REACH_UNTRIED}, {8, NEVER, REACH_ASKED}}, {REACH_AWAITED, 8}},
    {"after a failed relay it is silent, and the next one is tried", CUT, false,
     {{7, AGO(1), REACH_FAILED}, {8, AGO(1), REACH_UNTRIED}}, {REACH_SILENT, 8}},
    {"the only relay is tried again", CUT, false,
     {{7, AGO(1), REACH_FAILED}}, {REACH_SILENT, 7}},
    {"this server is cut from all", CUT, false,
     {{7, CUT, REACH_FAILED}, {8, AGO(RELAY_PATIENCE), REACH_UNTRIED}}, {REACH_SILENT, 0}},
};
/* clang-format on */

static void each_case_has_its_answer(void **state)
{
    (void)state;
    for (const struct row *r = rows; r < rows + sizeof rows / sizeof rows[0];
         r++) {
        const struct reach got = reach_decide(&(struct reach_facts){
            .now_ms = NOW,
            .link = r->link,
            .patience_ms = PATIENCE,
            .is_early = r->is_early,
            .relays = r->relays,
            .relay_count =
                (r->relays[0].server != 0) + (r->relays[1].server != 0),
            .relay_patience_ms = RELAY_PATIENCE});
        if (got.answer != r->expected.answer ||
            got.relay != r->expected.relay) {
            fail_msg("%s: the answer is %d, with the relay %u", r->name,
                     got.answer, got.relay);
        }
        assert_int_equal(reach_is_direct(r->link, NOW, PATIENCE),
                         got.answer == REACH_DIRECT);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_case_has_its_answer),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
