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
    return p->lacks_space ? RAFT_LACKS_SPACE : RAFT_FIT;
}

bool raft_fitness_serves(enum raft_fitness fitness)
{
    return fitness <= RAFT_LACKS_SPACE;
}

const char *raft_fitness_text(enum raft_fitness fitness)
{
    CHECK(fitness != RAFT_FIT);
    switch (fitness) {
        case RAFT_LACKS_SPACE:
            return "the disk of its data folder is full";
        case RAFT_UNHEARD:
            return "it cannot reach the catalogue's leader";
        default: /* A later release may send other reasons. */
            return "its copy of the catalogue stores no more changes";
    }
}
