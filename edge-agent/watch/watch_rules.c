#include "edge-agent/watch/watch_rules.h"

#include <stddef.h>

#include "base/check.h"

#define IN(state) (1U << WATCHED_##state)
#define BLOCKED (IN(NEEDS_ROOM) | IN(NEEDS_LINK))
#define WAITING (IN(NEW) | IN(WRITTEN) | IN(MISSING) | BLOCKED | IN(STUCK))
#define CLOSED (WAITING | IN(STORED))
#define TO(state, due, actions)             \
    {                                       \
        WATCHED_##state, DUE_##due, actions \
    }

enum option { ALWAYS = 0, LEAVE = 1, LATEST = 2 };

/* The first row that fits decides, so one with an option precedes the general
 * one. */
/* clang-format off */
static const struct rule {
    unsigned states;
    enum watched_event event;
    unsigned options; /* that must all apply */
    struct watch_outcome outcome;
} rules[] = {
    /* A file is found. A stored one can be back after a sudden stop. */
    {IN(NONE), FOUND_UNKNOWN, ALWAYS, TO(NEW, SETTLED, 0)},
    {IN(MISSING), FOUND_UNKNOWN, ALWAYS, TO(NEW, SETTLED, 0)},
    {IN(NONE), FOUND_TAKEN, LEAVE, TO(NONE, AS_BEFORE, 0)},
    {IN(NONE), FOUND_HIDDEN, ALWAYS, TO(STORED, SETTLED, 0)},
    {IN(NONE), FOUND_STORED, LEAVE, TO(NONE, AS_BEFORE, DO_UNLIST | DO_REMEMBER | COUNT_STORED)},
    {IN(NONE), FOUND_STORED, ALWAYS, TO(NONE, AS_BEFORE, DO_UNLIST | DO_HIDE | COUNT_STORED)},
    /* Name, size and time suffice to pass a file over, but not to delete it. */
    {IN(NONE), FOUND_ALIKE, LEAVE, TO(NONE, AS_BEFORE, DO_UNLIST | DO_REMEMBER | COUNT_STORED)},
    {IN(NONE), FOUND_ALIKE, ALWAYS, TO(NEW, SETTLED, COUNT_REPEATED)},
    /* An emptied snapshot must not replace the last good one. */
    {IN(NONE), FOUND_EMPTY, LEAVE | LATEST, TO(NONE, AS_BEFORE, DO_UNLIST | DO_REMEMBER | DO_DOUBT | COUNT_SUPERSEDED)},
    {IN(NONE), FOUND_EMPTY, LATEST, TO(NONE, AS_BEFORE, DO_UNLIST | DO_HIDE | DO_DOUBT | COUNT_SUPERSEDED)},
    {IN(NONE), FOUND_EMPTY, ALWAYS, TO(NEW, SETTLED, DO_DOUBT)},

    /* It changes. A snapshot may never rest, so it keeps its turn, or takes the
     * one that it has missed. An open file is compared once it is stored. */
    {IN(NEW), FILE_REWRITTEN, LATEST, TO(NEW, AS_BEFORE, 0)},
    {IN(WRITTEN), FILE_REWRITTEN, LATEST, TO(NEW, FIRST, 0)},
    {CLOSED, FILE_REWRITTEN, ALWAYS, TO(NEW, SETTLED, 0)},
    {CLOSED, FILE_CHANGED, ALWAYS, TO(NEW, SETTLED, 0)},
    {CLOSED, FILE_GREW, ALWAYS, TO(WRITTEN, SETTLED, 0)},
    {WAITING, FILE_RENAMED, ALWAYS, TO(SAME, FIRST, 0)},
    {WAITING, FILE_OVERWRITTEN, LATEST, TO(SAME, AS_BEFORE, COUNT_SUPERSEDED)},
    {WAITING, FILE_OVERWRITTEN, ALWAYS, TO(SAME, AS_BEFORE, COUNT_OVERWRITTEN)},

    /* It leaves. Only a file that is not stored can be lost. */
    {WAITING, FILE_MISSING, ALWAYS, TO(MISSING, LATER, 0)},
    {IN(STORED), FILE_MISSING, ALWAYS, TO(NONE, AS_BEFORE, 0)},
    {CLOSED, FILE_GONE, ALWAYS, TO(NONE, AS_BEFORE, 0)},
    {WAITING, FILE_PRUNED, LATEST, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_SUPERSEDED)},
    {WAITING, FILE_PRUNED, ALWAYS, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_REMOVED)},
    {WAITING, FILE_REMOVED, ALWAYS, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_REMOVED)},

    /* It is taken, or has to wait. */
    {WAITING, TURN_IN_USE, ALWAYS, TO(WRITTEN, LATER, DO_UNLIST)},
    {WAITING, TURN_UNSURE, ALWAYS, TO(SAME, LATER, 0)},
    {WAITING | IN(OPEN), TURN_NO_ROOM, ALWAYS, TO(NEEDS_ROOM, LATER, 0)},
    {WAITING | IN(OPEN), TURN_NO_WAY, ALWAYS, TO(NEEDS_LINK, LATER, 0)},
    {WAITING | IN(OPEN), TURN_FAILED, ALWAYS, TO(STUCK, LATER, 0)},
    {WAITING, TURN_SHED, ALWAYS, TO(NONE, AS_BEFORE, DO_UNLIST | COUNT_SHED)},
    {WAITING, TURN_OPENED, ALWAYS, TO(OPEN, AS_BEFORE, 0)},
    {IN(OPEN), TURN_BROKEN_OFF, ALWAYS, TO(NEW, LATER, 0)},
    {BLOCKED, TURN_RETRY, ALWAYS, TO(NEW, NOW, 0)},
    {IN(WRITTEN) | IN(STUCK), TURN_RETRY, ALWAYS, TO(NEW, SETTLED, 0)},
    {WAITING | IN(OPEN), TURN_STORED, LEAVE, TO(STORED, NOW, DO_UNLIST | DO_REMEMBER | COUNT_STORED)},
    {WAITING | IN(OPEN), TURN_STORED, ALWAYS, TO(STORED, NOW, DO_UNLIST | COUNT_STORED)},

    /* It is stored. */
    {IN(STORED), TURN_UNCHANGED, LEAVE, TO(NONE, AS_BEFORE, 0)},
    {IN(STORED), TURN_UNCHANGED, ALWAYS, TO(STORED, AS_BEFORE, DO_DELETE)},
    {IN(STORED), TURN_IN_USE, ALWAYS, TO(STORED, LATER, DO_SYNC)},
    {IN(STORED), TURN_FAILED, ALWAYS, TO(STORED, LATER, 0)},
    {IN(STORED), TURN_HIDDEN, ALWAYS, TO(STORED, LATER, 0)},
    {IN(STORED), TURN_UNDELETABLE, ALWAYS, TO(STORED, LATER, DO_SYNC)},
    {IN(STORED), TURN_DELETED, ALWAYS, TO(NONE, AS_BEFORE, 0)},
};
/* clang-format on */

struct watch_outcome watch_decide(struct watch_case c)
{
    unsigned options = (c.leaves ? LEAVE : 0) | (c.is_latest ? LATEST : 0);

    CHECK(c.state <= WATCHED_NONE && c.event < WATCHED_EVENTS);
    for (size_t i = 0; i < sizeof rules / sizeof rules[0]; i++) {
        const struct rule *r = &rules[i];
        struct watch_outcome outcome = r->outcome;

        if (r->event == c.event && (r->states & 1U << c.state) != 0 &&
            (r->options & ~options) == 0) {
            outcome.state =
                outcome.state == WATCHED_SAME ? c.state : outcome.state;
            return outcome;
        }
    }
    return (struct watch_outcome){.state = c.state};
}
