/* sweep.h: deletes the chains (piece.h) that are no longer needed.
 *
 * A chain is deleted only if it is this store's own: the catalogue's history
 * includes the point at which its last piece was written, or a restore has
 * replaced its writer. A chain of the same cluster that is not its own shows
 * that a copy of the store writes to the same place.
 *
 * Threads: one at a time, which may block.
 */
#ifndef GODWIT_STORE_FOLLOW_SWEEP_H
#define GODWIT_STORE_FOLLOW_SWEEP_H

#include "meta/restore/source.h"
#include "store/follow/place.h"

struct store;

struct sweep {
    const char *current; /* the chain that is being written */
    uint64_t logs;       /* its log pieces that the store has confirmed */
    uint64_t current_ms; /* its date by window_date_of */
    /* Chains from before this log index go at once. @current must be later. */
    uint64_t erased;
    uint64_t now_ms; /* which must not be ahead */
    /* The results: */
    bool lost;  /* @current is not complete there, so nothing was deleted */
    bool whole; /* nothing from before @erased is left */
    char foreign[CHAIN_ID_LEN + 1]; /* a chain that is not its own, or "" */
    uint64_t
        next_ms; /* when another chain is due; UINT64_MAX if none will be */
    struct recovery_window window; /* of the chains that are left */
};

/* Returns ERR_PRECONDITION while the store may not delete. */
int sweep_run(struct store *store, struct place *p, struct sweep *s,
              struct err *err);

#endif
