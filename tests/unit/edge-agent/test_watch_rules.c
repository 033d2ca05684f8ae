/* test_watch_rules.c: what each event does to a watched file.
 *
 * Goal: every row of the table holds for each state and option that it covers,
 * and no combination deletes or loses what it must not.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/watch/watch_rules.h"

#define IN(state) (1U << WATCHED_##state)
#define BLOCKED (IN(NEEDS_ROOM) | IN(NEEDS_LINK))
#define WAITING (IN(NEW) | IN(WRITTEN) | IN(MISSING) | BLOCKED | IN(STUCK))
#define TO(state, due, actions)             \
    {                                       \
        WATCHED_##state, DUE_##due, actions \
    }

enum option { NO, YES, EITHER };

/* clang-format off */
static const struct row {
    const char *name;
    unsigned states;
    enum watched_event event;
    enum option leaves, is_latest;
    struct watch_outcome wanted;
} rows[] = {
    {"a new file settles", IN(NONE), FOUND_UNKNOWN, EITHER, EITHER, TO(NEW, SETTLED, 0)},
    {"a missing file is back", IN(MISSING), FOUND_UNKNOWN, EITHER, EITHER, TO(NEW, SETTLED, 0)},
    {"a scan does not disturb a known file", BLOCKED | IN(STUCK) | IN(STORED), FOUND_UNKNOWN, EITHER, EITHER, TO(SAME, AS_BEFORE, 0)},
    {"a stored original is passed over", IN(NONE), FOUND_TAKEN, YES, EITHER, TO(NONE, AS_BEFORE, 0)},
    {"a hidden file awaits its deletion", IN(NONE), FOUND_HIDDEN, NO, EITHER, TO(STORED, SETTLED, 0)},
    {"an original that the list lacks is added", IN(NONE), FOUND_STORED, YES, EITHER, TO(NONE, AS_BEFORE, DO_UNLIST | DO_REMEMBER | COUNT_STORED)},
    {"a remnant is hidden", IN(NONE), FOUND_STORED, NO, EITHER, TO(NONE, AS_BEFORE, DO_UNLIST | DO_HIDE | COUNT_STORED)},
    {"an original that looks stored is stored", IN(NONE), FOUND_ALIKE, YES, EITHER, TO(NONE, AS_BEFORE, DO_UNLIST | DO_REMEMBER | COUNT_STORED)},
    {"a file that looks stored is repeated", IN(NONE), FOUND_ALIKE, NO, EITHER, TO(NEW, SETTLED, COUNT_REPEATED)},
    {"an emptied original snapshot is passed over", IN(NONE), FOUND_EMPTY, YES, YES, TO(NONE, AS_BEFORE, DO_UNLIST | DO_REMEMBER | DO_DOUBT | COUNT_SUPERSEDED)},
    {"an emptied snapshot is dropped", IN(NONE), FOUND_EMPTY, NO, YES, TO(NONE, AS_BEFORE, DO_UNLIST | DO_HIDE | DO_DOUBT | COUNT_SUPERSEDED)},
    {"an emptied file arrives with a doubt", IN(NONE), FOUND_EMPTY, EITHER, NO, TO(NEW, SETTLED, DO_DOUBT)},

    {"a rewritten snapshot keeps its turn", IN(NEW), FILE_REWRITTEN, EITHER, YES, TO(NEW, AS_BEFORE, 0)},
    {"a snapshot makes up for a missed turn", IN(WRITTEN), FILE_REWRITTEN, EITHER, YES, TO(NEW, FIRST, 0)},
    {"a stored snapshot waits for its next turn", IN(STORED), FILE_REWRITTEN, EITHER, YES, TO(NEW, SETTLED, 0)},
    {"a rewritten file settles anew", WAITING | IN(STORED), FILE_REWRITTEN, EITHER, NO, TO(NEW, SETTLED, 0)},
    {"a changed file settles anew", WAITING | IN(STORED), FILE_CHANGED, EITHER, EITHER, TO(NEW, SETTLED, 0)},
    {"a growing file is being written", WAITING | IN(STORED), FILE_GREW, EITHER, EITHER, TO(WRITTEN, SETTLED, 0)},
    {"a renamed file is complete", WAITING, FILE_RENAMED, EITHER, EITHER, TO(SAME, FIRST, 0)},
    {"hiding a file does not hasten its deletion", IN(STORED), FILE_RENAMED, EITHER, EITHER, TO(STORED, AS_BEFORE, 0)},
    {"an overwritten snapshot is dropped", WAITING, FILE_OVERWRITTEN, EITHER, YES, TO(SAME, AS_BEFORE, COUNT_SUPERSEDED)},
    {"an overwritten file is lost", WAITING, FILE_OVERWRITTEN, EITHER, NO, TO(SAME, AS_BEFORE, COUNT_OVERWRITTEN)},

    {"a missing file awaits a scan", WAITING, FILE_MISSING, EITHER, EITHER, TO(MISSING, LATER, 0)},
    {"nobody misses a stored file", IN(STORED), FILE_MISSING, EITHER, EITHER, TO(NONE, AS_BEFORE, 0)},
    {"a file on an absent card is not lost", WAITING | IN(STORED), FILE_GONE, EITHER, EITHER, TO(NONE, AS_BEFORE, 0)},
    {"an open file is read to its end", IN(OPEN), FILE_GONE, EITHER, EITHER, TO(OPEN, AS_BEFORE, 0)},
    {"a pruned snapshot is dropped", WAITING, FILE_PRUNED, EITHER, YES, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_SUPERSEDED)},
    {"a pruned file is lost", WAITING, FILE_PRUNED, EITHER, NO, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_REMOVED)},
    {"the last snapshot is lost like any file", WAITING, FILE_REMOVED, EITHER, EITHER, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_REMOVED)},

    {"a file with a writer is incomplete", WAITING, TURN_IN_USE, EITHER, EITHER, TO(WRITTEN, LATER, DO_UNLIST)},
    {"a file that may have a writer waits", WAITING, TURN_UNSURE, EITHER, EITHER, TO(SAME, LATER, 0)},
    {"a file waits for room", WAITING | IN(OPEN), TURN_NO_ROOM, EITHER, EITHER, TO(NEEDS_ROOM, LATER, 0)},
    {"a huge file waits for the link", WAITING | IN(OPEN), TURN_NO_WAY, EITHER, EITHER, TO(NEEDS_LINK, LATER, 0)},
    {"a failure keeps the file", WAITING | IN(OPEN), TURN_FAILED, EITHER, EITHER, TO(STUCK, LATER, 0)},
    {"a shed file is counted", WAITING, TURN_SHED, NO, EITHER, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_SHED)},
    {"a file is opened", WAITING, TURN_OPENED, EITHER, EITHER, TO(OPEN, AS_BEFORE, 0)},
    {"an interrupted file begins again", IN(OPEN), TURN_BROKEN_OFF, EITHER, EITHER, TO(NEW, LATER, 0)},
    {"room ends the wait at once", BLOCKED, TURN_RETRY, EITHER, EITHER, TO(NEW, NOW, 0)},
    {"a flush looks at a file again", IN(WRITTEN) | IN(STUCK), TURN_RETRY, EITHER, EITHER, TO(NEW, SETTLED, 0)},
    {"an original is remembered", WAITING | IN(OPEN), TURN_STORED, YES, EITHER, TO(STORED, NOW, DO_UNLIST | DO_REMEMBER | COUNT_STORED)},
    {"a file is stored", WAITING | IN(OPEN), TURN_STORED, NO, EITHER, TO(STORED, NOW, DO_UNLIST | COUNT_STORED)},

    {"an original stays", IN(STORED), TURN_UNCHANGED, YES, EITHER, TO(NONE, AS_BEFORE, 0)},
    {"a stored file is deleted", IN(STORED), TURN_UNCHANGED, NO, EITHER, TO(STORED, AS_BEFORE, DO_DELETE)},
    {"a stored file is left to its writer", IN(STORED), TURN_IN_USE, NO, EITHER, TO(STORED, LATER, DO_SYNC)},
    {"an unreadable stored file stays stored", IN(STORED), TURN_FAILED, NO, EITHER, TO(STORED, LATER, 0)},
    {"a hidden file rests before its deletion", IN(STORED), TURN_HIDDEN, NO, EITHER, TO(STORED, LATER, 0)},
    {"an undeletable file stays stored", IN(STORED), TURN_UNDELETABLE, NO, EITHER, TO(STORED, LATER, DO_SYNC)},
    {"a deleted file is done with", IN(STORED), TURN_DELETED, NO, EITHER, TO(NONE, AS_BEFORE, 0)},
};
/* clang-format on */

#define ROWS (sizeof rows / sizeof rows[0])
#define CASES (4 * (WATCHED_NONE + 1))

static struct watch_case case_of(unsigned number, enum watched_event event)
{
    return (struct watch_case){(enum watched_state)(number / 4), event,
                               (number & 1) != 0, (number & 2) != 0};
}

static void a_row_holds(void **state)
{
    const struct row *r = *state;

    for (unsigned i = 0; i < CASES; i++) {
        const struct watch_case c = case_of(i, r->event);
        const struct watch_outcome got = watch_decide(c);

        if ((r->states & 1U << c.state) != 0 &&
            r->leaves != (c.leaves ? NO : YES) &&
            r->is_latest != (c.is_latest ? NO : YES)) {
            assert_int_equal(got.state, r->wanted.state == WATCHED_SAME
                                            ? c.state
                                            : r->wanted.state);
            assert_int_equal(got.due, r->wanted.due);
            assert_int_equal(got.actions, r->wanted.actions);
        }
    }
}

static void no_rule_harms_a_file(void **state)
{
    const unsigned losses = COUNT_SHED | COUNT_OVERWRITTEN | COUNT_REMOVED;

    (void)state;
    for (unsigned i = 0; i < CASES * WATCHED_EVENTS; i++) {
        const struct watch_case c =
            case_of(i % CASES, (enum watched_event)(i / CASES));
        unsigned actions = watch_decide(c).actions;

        assert_false(c.leaves && (actions & (DO_HIDE | DO_DELETE)));
        assert_false(!c.leaves && (actions & DO_REMEMBER));
        assert_false(c.state != WATCHED_STORED && (actions & DO_DELETE));
        assert_false(c.state == WATCHED_STORED &&
                     (actions & (losses | COUNT_STORED)));
        assert_false(!c.is_latest && (actions & COUNT_SUPERSEDED));
    }
}

int main(void)
{
    struct CMUnitTest tests[ROWS + 1] = {
        cmocka_unit_test(no_rule_harms_a_file)};

    for (size_t i = 0; i < ROWS; i++) {
        tests[i + 1] = (struct CMUnitTest){.name = rows[i].name,
                                           .test_func = a_row_holds,
                                           .initial_state = (void *)&rows[i]};
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
