/* raft_vote.h: what a member stores beside its log (raft_log.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_META_RAFT_VOTE_H
#define GODWIT_META_RAFT_VOTE_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/raft/raft_terms.h"

struct raft_vote {
    uint64_t term;
    uint64_t vote;           /* member id, 0: none */
    bool forgot;             /* core.h, F1 */
    struct raft_terms terms; /* of the committed entries */
};

#endif
