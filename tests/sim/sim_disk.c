#include "base/check.h"
#include "tests/sim/sim.h"

#define SLOW_FACTOR 40

void sim_disk_close(struct sim_disk *d)
{
    sim_log_free(&d->log);
    sim_state_close(&d->state);
    *d = (struct sim_disk){0};
}

void sim_disk_copy(struct sim_disk *to, const struct sim_disk *from)
{
    sim_log_copy(&to->log, &from->log);
    sim_state_copy(&to->state, &from->state);
    to->vote = from->vote;
    to->snapshot = from->snapshot;
    to->copied = from->copied;
    to->witnessed = from->witnessed;
}

uint64_t sim_disk_time(struct sim_member *m)
{
    const struct sim_knobs *k = &m->s->knobs;
    uint64_t us = sim_between(m->s, k->write_min, k->write_max);

    return m->slow_until > m->s->now ? us * SLOW_FACTOR : us;
}

void sim_disk_append(struct sim_member *m, struct sim_entry *const *entries,
                     size_t n)
{
    struct sim_log *l = &m->disk.log;

    for (size_t i = 0; i < n; i++) {
        if (entries[i]->index != sim_log_last(l) + 1) {
            sim_fail(m->s, "member %u writes entry %llu after %llu", m->id,
                     (unsigned long long)entries[i]->index,
                     (unsigned long long)sim_log_last(l));
            return;
        }
        sim_log_push(l, sim_entry_ref(entries[i]));
    }
}

void sim_disk_cut(struct sim_member *m, uint64_t index)
{
    struct sim_log *l = &m->disk.log;
    const struct sim_snapshot *p = &m->disk.snapshot;

    if (index > sim_log_last(l)) { /* an installed snapshot */
        CHECK(index == p->index);
        sim_log_reset(l, p->index, p->term, p->chain);
    } else {
        sim_log_cut(l, index);
    }
}

/* Entries above the snapshot, as raft_log_open gives them. */
void sim_disk_load(struct sim_member *m)
{
    const struct sim_snapshot *p = &m->disk.snapshot;
    struct sim_log *l = &m->disk.log;
    struct sim_entry *e = sim_log_at(l, p->index);

    if (e != NULL && sim_log_last(l) > p->index && e->chain != p->chain) {
        sim_fail(m->s,
                 "member %u starts with a snapshot of %llu and the tail of "
                 "another log",
                 m->id, (unsigned long long)p->index);
    }
    if (p->index == 0) {
        sim_log_copy(&m->log, l);
        return;
    }
    if (sim_log_last(l) <= p->index) { /* nothing above it */
        sim_log_reset(l, p->index, p->term, p->chain);
    }
    sim_log_reset(&m->log, p->index, p->term, p->chain);
    for (uint64_t i = p->index + 1; (e = sim_log_at(l, i)) != NULL; i++) {
        sim_log_push(&m->log, sim_entry_ref(e));
    }
}

void sim_disk_check_snapshot(struct sim_member *m, struct sim_snapshot *p)
{
    p->chain = sim_check_chain(m->s, p->index, p->term);
    if (p->chain == 0) {
        sim_fail(m->s,
                 "member %u: a snapshot of entry %llu of term %llu, "
                 "which was never written",
                 m->id, (unsigned long long)p->index,
                 (unsigned long long)p->term);
    }
}

void sim_disk_keep(struct sim_member *m, const struct sim_snapshot *p)
{
    uint64_t servers = sim_check_servers(m->s, p->index);

    if (m->state.applied < p->index) {
        sim_fail(m->s, "member %u: a snapshot of %llu, applied %llu", m->id,
                 (unsigned long long)p->index,
                 (unsigned long long)m->state.applied);
    }
    if (servers != 0 && servers != p->configuration_index) {
        sim_fail(m->s,
                 "member %u: a snapshot of %llu with the members of %llu, not "
                 "of %llu",
                 m->id, (unsigned long long)p->index,
                 (unsigned long long)p->configuration_index,
                 (unsigned long long)servers);
    }
    sim_state_copy(&m->disk.state, &m->state);
    m->disk.snapshot = *p;
}
