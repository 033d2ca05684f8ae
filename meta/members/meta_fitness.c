#include "meta/members/meta_fitness.h"

#include <sys/param.h>

#include "base/check.h"
#include "base/log.h"
#include "meta/meta_core.h"

void meta_pass_time(struct meta *m)
{
    struct raft_machine machine = {.should_not_lead =
                                       atomic_load(&m->room) != META_ROOM ||
                                       atomic_load(&m->clock_outvoted)};
    struct raft_core_view v;
    enum raft_fitness before;

    pthread_mutex_lock(&m->apply_mutex);
    machine.applied = m->applied;
    machine.is_behind = m->applied < m->handed;
    pthread_mutex_unlock(&m->apply_mutex);
    raft_driver_time(m->driver, &machine);
    v = meta_raft(m);
    atomic_store(&m->stalled_ms, v.stalled_ms);
    before = atomic_exchange(&m->fitness, v.fitness);
    if (raft_fitness_serves(before) == raft_fitness_serves(v.fitness)) {
        return;
    }
    if (raft_fitness_serves(v.fitness)) {
        log_errf(LOG_INFO, "this server takes requests again", "partition %u",
                 m->partition);
    } else {
        log_errf(LOG_WARN, "this server leaves requests to the others",
                 "partition %u: %s", m->partition,
                 raft_fitness_text(v.fitness));
    }
}

void meta_set_clock_outvoted(struct meta *m, bool outvoted)
{
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        atomic_store(&meta_partition(m, i)->clock_outvoted, outvoted);
    }
}

enum raft_fitness meta_fitness(struct meta *m)
{
    enum raft_fitness worst = RAFT_FIT;

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        enum raft_fitness one = atomic_load(&meta_partition(m, i)->fitness);
        worst = MAX(worst, one);
    }
    return worst;
}

uint64_t meta_stalled_ms(struct meta *m)
{
    uint64_t longest_ms = 0;

    for (unsigned i = 0; i < meta_partitions(m); i++) {
        uint64_t ms = atomic_load(&meta_partition(m, i)->stalled_ms);
        longest_ms = MAX(longest_ms, ms);
    }
    return longest_ms;
}

bool meta_is_successor(struct meta *partition, uint32_t server)
{
    bool is = false;

    CHECK(partition->groups == NULL);
    pthread_mutex_lock(&partition->apply_mutex);
    for (size_t i = 0; i < partition->member_count; i++) {
        if (partition->members[i].server == server) {
            is = partition->is_successor[i];
        }
    }
    pthread_mutex_unlock(&partition->apply_mutex);
    return is;
}
