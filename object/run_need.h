/* run_need.h: the answers to the question whether the store must keep a run.
 * store/jobs/needed_runs.h gives them.
 *
 * No answer permits a deletion (P10).
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_OBJECT_RUN_NEED_H
#define GODWIT_OBJECT_RUN_NEED_H

#include <stdbool.h>

enum run_need {
    /* A version or an unfinished upload has the run. */
    RUN_LIVE,
    /* It was deleted, and a recovery may still bring it back. It is rebuilt
     * after all live data, and its damage is only advice. */
    RUN_DELETED,
    /* Nobody looks for its missing shards. But a download or a backup may still
     * use it, so its shards move with their slots. */
    RUN_UNNEEDED,
    /* It was deleted, and an erasure is under way. Ask again later. */
    RUN_UNDECIDED,
    /* It was erased, or cannot be told from erased data. */
    RUN_ERASED,
};

/* Returns true if shards of such a run may be written to another place. */
static inline bool run_need_allows_copy(enum run_need need)
{
    return need != RUN_UNDECIDED && need != RUN_ERASED;
}

#endif
