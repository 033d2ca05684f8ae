/* copy_vote.h: decides what the servers' digests of one slice of the catalogue
 * say about this server's copy.
 *
 * Only digests of the same shape at the same index of the log can be compared.
 * A majority is more than half of all servers, including those that are away.
 *
 * A database that was fetched from another server has the lost writes of its
 * source. So where digests differ, it counts for nothing until it is confirmed.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_COPY_VOTE_H
#define GODWIT_STORE_COPY_VOTE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "meta/damage/row_slice.h"

/* If so many other servers agree and none differs, the rest need not be asked.
 * That bounds the work of a large cluster, and is a majority of five. */
#define COPY_VOTE_WITNESSES 2

struct copy_vote {
    uint32_t server;
    bool answered;       /* otherwise the fields below mean nothing */
    bool is_unconfirmed; /* fetched, and not yet confirmed in all slices */
    uint64_t index;
    uint32_t shape;
    uint8_t digest[ROW_SLICE_DIGEST];
};

enum copy_verdict {
    COPY_UNSURE, /* none differs, but too few can be compared */
    COPY_AGREED,
    COPY_DISPUTED, /* one differs, and there is no majority */
    COPY_OUTVOTED, /* a majority has other rows, and all the same */
};

/* Judges @own, which is one of the @count @votes of all servers. For the last
 * two verdicts, *@rival gets a server of the largest group that differs. */
enum copy_verdict copy_vote_decide(const struct copy_vote *votes, size_t count,
                                   const struct copy_vote *own,
                                   uint32_t *rival);
/* Returns true if a second witness confirms @own, whichever server it was
 * fetched from: all servers have its rows, or two that count. */
bool copy_vote_confirms(const struct copy_vote *votes, size_t count,
                        const struct copy_vote *own);

#endif
