/* cutoff.h: finds the last log entry that a recovery to a moment keeps.
 *
 * A member of a cluster may log an entry long after the cluster made it. So an
 * entry that arrived after the moment can still be older, and only the times in
 * its commands tell. There are two kinds of these. A proposal's time says when
 * the entry was made, and so it dates all entries before it too. A request's
 * time says only when the request began. An upload can end much later, so that
 * time says nothing about any other entry.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_RESTORE_CUTOFF_H
#define GODWIT_META_RESTORE_CUTOFF_H

#include <stdbool.h>
#include <stdint.h>

struct raft_log_entry;

/* The times are the latest of their kind in the entry, or 0. */
struct entry_dates {
    uint64_t proposed_ms, requested_ms;
    bool has_change, has_undated_change;
};
struct entry_dates cutoff_dates_of(const struct raft_log_entry *e);

/* It starts zeroed, except for @until_ms. */
struct cutoff {
    uint64_t until_ms;
    uint64_t last; /* entries up to this one count, whenever they arrived */
    /* Private: */
    bool blocked;  /* a change without a date follows @last */
    bool disputed; /* a request from before the moment follows that change */
    bool ended;    /* an entry was made after the moment */
    bool lagged;   /* an entry arrived long after it was proposed */
};

/* Takes the next entry, which arrived at @logged_ms. Returns false once no
 * further entry can change the result. */
bool cutoff_add(struct cutoff *c, uint64_t index, uint64_t logged_ms,
                struct entry_dates dates);
/* Returns true if writes from before the moment may follow @c->last. Another
 * server, which got the entries in time, can tell. */
bool cutoff_is_unsure(const struct cutoff *c);

#endif
