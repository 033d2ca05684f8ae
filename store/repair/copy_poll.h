/* copy_poll.h: asks the servers for their digests of one slice of the
 * catalogue, all at the same index of the log.
 *
 * Nothing is written to the log for that. The question names an index a little
 * ahead, and each server reads the slice when it has applied exactly that far.
 * On an idle log, all are there already. If a server has passed the index, the
 * question is repeated with a longer lead.
 *
 * Threads: a job's; calls block.
 */
#ifndef GODWIT_STORE_COPY_POLL_H
#define GODWIT_STORE_COPY_POLL_H

#include <stdint.h>

#include "base/buf.h"
#include "store/repair/copy_vote.h"

struct store;
struct topic;

/* Serve it with the struct store. */
extern const struct topic copy_poll_topic;

/* The caller sets the first two fields, and zeroes the rest. */
struct copy_poll {
    struct store *store;
    unsigned partition;
    uint64_t highest; /* the highest index that a server has reported */
    uint64_t lead;    /* entries of the log */
};

struct copy_poll_result {
    enum copy_verdict verdict;
    uint32_t rival;     /* as from copy_vote_decide */
    bool lacks_witness; /* of a fetched copy, by copy_vote_confirms */
    /* Of this server's slice. */
    uint64_t index, bytes;
    struct buf next; /* the caller frees it */
};

/* Compares the slice at @cursor (meta/damage/row_slice.h). The verdict is
 * COPY_UNSURE if this server's copy cannot be read. */
struct copy_poll_result copy_poll_slice(struct copy_poll *p,
                                        const struct buf *cursor);

#endif
