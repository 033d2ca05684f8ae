/* restore_rules.h: the one table of what a restore undoes, and what it keeps.
 *
 * Whatever carries a later change over asks this table first.
 * test_restore_rules.c compares it with that in docs/reference/RESTORES.md.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_RESTORE_RULES_H
#define GODWIT_META_RESTORE_RULES_H

#include <stdbool.h>

/* The kinds of change after the backup, and the files that keep them. */
enum restore_change {
    CHANGE_ERASURE,       /* lost_erasures.h */
    CHANGE_VERSION_LOCK,  /* going_back.h */
    CHANGE_BUCKET_LOCK,   /* carry.h */
    CHANGE_LOCKED_BUCKET, /* carry.h */
    CHANGE_MASTER_KEY,    /* carry.h and access_take.h */
    CHANGE_DESTINATION,   /* carry.h */
    CHANGE_REVOCATION,    /* access_take.h, or lost_revocations.h in a rejoin */
    CHANGE_ACCESS,        /* access_take.h */
    /* Nothing keeps these. losses.h reports them. */
    CHANGE_OBJECT,
    CHANGE_SETTING,
    CHANGE_FETCH,
    CHANGE_HARDWARE,
    CHANGE_KINDS
};

enum restore_mode {
    RESTORE_PLAIN,
    RESTORE_TO_MOMENT,
    /* This may be combined with the previous one, so at most one of the two may
       differ from the first. */
    RESTORE_REVIVING,
    RESTORE_REJOIN,
    RESTORE_MODES
};

enum restore_outcome {
    RESTORE_UNDONE,
    RESTORE_KEPT,
    RESTORE_REFUSED /* if undoing it would unlock a version */
};

struct restore_rule {
    const char *words; /* as in the manual */
    enum restore_outcome outcomes[RESTORE_MODES];
};
const struct restore_rule *restore_rule_of(enum restore_change change);

bool restore_keeps(enum restore_mode mode, enum restore_change change);

#endif
