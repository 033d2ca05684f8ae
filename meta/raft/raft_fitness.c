#include "meta/raft/raft_fitness.h"

#include "base/check.h"

static bool is_too_long(const struct raft_progress *p, uint64_t wait_ms)
{
    return wait_ms > RAFT_STALL_MS &&
           wait_ms / RAFT_STALL_RATIO > p->majority_delay_ms;
}

enum raft_fitness raft_fitness_of(const struct raft_progress *p)
{
    if (is_too_long(p, p->stalled_ms)) {
        return RAFT_STALLED;
    }
    if (is_too_long(p, p->unheard_ms)) {
        return RAFT_UNHEARD;
    }
    return p->should_not_lead ? RAFT_SHOULD_NOT_LEAD : RAFT_FIT;
}

bool raft_fitness_serves(enum raft_fitness fitness)
{
    return fitness <= RAFT_SHOULD_NOT_LEAD;
}

const char *raft_fitness_text(enum raft_fitness fitness)
{
    CHECK(!raft_fitness_serves(fitness));
    if (fitness == RAFT_UNHEARD) {
        return "it cannot reach the catalogue's leader";
    }
    /* A later release may send other reasons. */
    return "its copy of the catalogue stores no more changes";
}
