/* What must always hold, looked at after each event of a member. */
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "tests/sim/sim.h"

#define ULL(n) ((unsigned long long)(n))

static struct sim_place *place_of(struct sim *s, uint64_t index)
{
    if (index >= s->place_count) {
        size_t n = s->place_count * 2 + 256;
        n = n > index ? n : index + 1;
        s->places = mem_realloc(s->places, n * sizeof *s->places);
        memset(s->places + s->place_count, 0,
               (n - s->place_count) * sizeof *s->places);
        s->place_count = n;
    }
    return &s->places[index];
}

static struct sim_variant variant_of(struct sim *s, uint64_t index,
                                     uint64_t term)
{
    const struct sim_place *p = place_of(s, index);

    for (size_t i = 0; i < p->variant_count; i++) {
        if (p->variants[i].term == term) {
            return p->variants[i];
        }
    }
    return (struct sim_variant){0};
}

uint64_t sim_check_chain(struct sim *s, uint64_t index, uint64_t term)
{
    return variant_of(s, index, term).chain;
}

uint64_t sim_check_born(struct sim *s, uint64_t index, uint64_t term)
{
    return variant_of(s, index, term).born;
}

uint64_t sim_check_servers(const struct sim *s, uint64_t index)
{
    return index < s->place_count ? s->places[index].servers : 0;
}

/* Log matching: the same index and term, the same entry and all before it. */
void sim_check_entry(struct sim_member *m, const struct sim_entry *e)
{
    struct sim *s = m->s;
    uint64_t known = sim_check_chain(s, e->index, e->term);
    struct sim_place *p = place_of(s, e->index);

    if (known == e->chain) {
        return;
    }
    if (known != 0) {
        sim_fail(s,
                 "log matching: member %u has another entry %llu of term %llu, "
                 "or others before it",
                 m->id, ULL(e->index), ULL(e->term));
        return;
    }
    p->variants =
        mem_realloc(p->variants, (p->variant_count + 1) * sizeof *p->variants);
    p->variants[p->variant_count++] = (struct sim_variant){
        .term = e->term, .chain = e->chain, .born = s->now};
}

/* State machine safety: what is committed at an index is so everywhere. */
static void check_committed(struct sim_member *m, const struct sim_view *v,
                            struct sim_entry *e)
{
    struct sim *s = m->s;
    struct sim_place *p = place_of(s, e->index);

    if (p->truth == NULL) {
        p->truth = sim_entry_ref(e);
        p->truth_term = v->term;
        s->committed = e->index > s->committed ? e->index : s->committed;
        p->truth_member = m->id;
        p->servers = e->type == SIM_SERVERS
                         ? e->index
                         : sim_check_servers(s, e->index - 1);
        return;
    }
    if (p->truth->hash != e->hash || p->truth->chain != e->chain) {
        sim_fail(s,
                 "state machine safety: entry %llu is of term %llu for member "
                 "%u (in term %llu), of term %llu for member %u (in term %llu)",
                 ULL(e->index), ULL(p->truth->term), p->truth_member,
                 ULL(p->truth_term), ULL(e->term), m->id, ULL(v->term));
    }
}

/* Leader completeness: it has all that was committed in earlier terms. */
static void check_complete(struct sim_member *m, uint64_t term)
{
    struct sim *s = m->s;

    for (uint64_t i = m->log.before; i < s->place_count; i++) {
        const struct sim_place *p = &s->places[i];
        const struct sim_entry *e = sim_log_at(&m->log, i);
        uint64_t chain = e != NULL ? e->chain : 0;

        if (p->truth == NULL || p->truth_term >= term) {
            continue;
        }
        if (i == m->log.before) {
            chain = m->log.before_chain;
        }
        if (chain != p->truth->chain) {
            sim_fail(s,
                     "leader completeness: member %u leads in term %llu "
                     "without entry %llu, which member %u saw committed in "
                     "term %llu",
                     m->id, ULL(term), ULL(i), p->truth_member,
                     ULL(p->truth_term));
            return;
        }
    }
}

/* Election safety: one leader in a term. It is one once it may propose. */
static void check_leader(struct sim_member *m, uint64_t term)
{
    struct sim *s = m->s;

    if (m->seen_lead_term == term) {
        return;
    }
    m->seen_lead_term = term;
    m->led_at = s->now;
    if (term >= s->leader_count) {
        size_t n = term * 2 + 16;
        s->leaders = mem_realloc(s->leaders, n * sizeof *s->leaders);
        memset(s->leaders + s->leader_count, 0,
               (n - s->leader_count) * sizeof *s->leaders);
        s->leader_count = n;
    }
    if (s->leaders[term] != 0) {
        sim_fail(s, "election safety: members %u and %u lead in term %llu",
                 s->leaders[term], m->id, ULL(term));
    }
    s->leaders[term] = m->id;
    s->elections++;
    sim_trace(s, m, "leads in term %llu with %llu entries", ULL(term),
              ULL(sim_log_last(&m->log)));
    check_complete(m, term);
}

/* What it takes for stored is on the disk. */
static void check_stored(struct sim_member *m, uint64_t stored)
{
    const struct sim_entry *ours = sim_log_at(&m->log, stored);
    const struct sim_entry *there = sim_log_at(&m->disk.log, stored);

    if (stored > sim_log_last(&m->log) || stored > sim_log_last(&m->disk.log) ||
        (ours != NULL && there != NULL && ours->chain != there->chain)) {
        sim_fail(m->s,
                 "member %u takes %llu entries for stored: it has %llu, its "
                 "disk %llu",
                 m->id, ULL(stored), ULL(sim_log_last(&m->log)),
                 ULL(sim_log_last(&m->disk.log)));
    }
}

void sim_check_member(struct sim_member *m)
{
    struct sim_view v;
    uint64_t commit;

    sim_core_see(m, &v);
    if (m->leading && v.leads) {
        unsigned voters = 0;
        for (unsigned i = 0; i < v.server_count; i++) {
            voters += v.servers[i].role == SIM_VOTER;
        }
        m->was_only_voter = m->was_only_voter || voters == 1;
        m->s->has_had_pair = m->s->has_had_pair || voters == 2;
        if (m->seen_lead_term != v.term) {
            sim_forget_check_pair(m, &v);
        }
        check_leader(m, v.term);
    }
    if (m->installing) {
        return; /* the log is ahead of what is committed */
    }
    if (v.last != sim_log_last(&m->log)) {
        sim_fail(m->s, "member %u: it has %llu entries, its log %llu", m->id,
                 ULL(v.last), ULL(sim_log_last(&m->log)));
        return;
    }
    check_stored(m, v.stored);
    commit = v.commit < v.last ? v.commit : v.last;
    for (uint64_t i = m->seen_commit + 1; i <= commit; i++) {
        struct sim_entry *e = sim_log_at(&m->log, i);
        if (e != NULL) {
            check_committed(m, &v, e);
        }
    }
    if (commit > m->seen_commit) {
        m->seen_commit = commit;
    }
}

void sim_check_read(struct sim_member *m, uint64_t floor, uint64_t index)
{
    m->s->reads++;
    if (index < floor) {
        sim_fail(m->s,
                 "member %u reads at %llu, but entry %llu was acknowledged "
                 "before the question",
                 m->id, ULL(index), ULL(floor));
    }
}

void sim_check_acked(struct sim_member *m, uint64_t proposal, uint64_t index,
                     const void *data, size_t len)
{
    struct sim *s = m->s;
    struct sim_proposal *p = &s->proposals[proposal];

    if (p->len != len || memcmp(p->bytes, data, len) != 0) {
        sim_fail(s,
                 "member %u acknowledges proposal %llu at %llu, but something "
                 "else stands there",
                 m->id, ULL(proposal), ULL(index));
    }
    p->acked = index;
    s->acked_index = index > s->acked_index ? index : s->acked_index;
    s->acked++;
    s->last_acked_at = s->now;
}

static int compare_hashes(const void *a, const void *b)
{
    const uint64_t *x = a, *y = b;

    return *x < *y ? -1 : *x > *y;
}

/* Each proposal stands at most once among the committed, each acknowledged one
 * where it was said to be, and none that was refused. */
static void check_proposals(struct sim *s)
{
    uint64_t *hashes = mem_calloc(s->place_count + 1, sizeof *hashes);
    uint64_t hash;
    size_t n = 0;

    for (size_t i = 1; i < s->place_count; i++) {
        const struct sim_entry *e = s->places[i].truth;
        if (e != NULL && e->type == SIM_COMMAND) {
            hashes[n++] = sim_hash(0, e->data, e->len);
        }
    }
    qsort(hashes, n, sizeof *hashes, compare_hashes);
    for (size_t i = 1; i < n; i++) {
        if (hashes[i] == hashes[i - 1]) {
            sim_fail(s, "a proposal is in the log twice");
        }
    }
    for (size_t i = 1; i <= s->proposal_count; i++) {
        const struct sim_proposal *p = &s->proposals[i];
        const struct sim_entry *e =
            p->acked > 0 ? s->places[p->acked].truth : NULL;
        if (p->acked > 0 && (e == NULL || e->len != p->len ||
                             memcmp(e->data, p->bytes, p->len) != 0)) {
            sim_fail(s, "proposal %zu was acknowledged and is lost", i);
        }
        hash = p->refused ? sim_hash(0, p->bytes, p->len) : 0;
        if (p->refused &&
            bsearch(&hash, hashes, n, sizeof hash, compare_hashes) != NULL) {
            sim_fail(s, "proposal %zu was refused and is committed", i);
        }
    }
    free(hashes);
}

static struct sim_member *find_leader(struct sim *s, struct sim_view *out)
{
    struct sim_member *found = NULL;

    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        struct sim_member *m = &s->members[i];
        struct sim_view v;
        if (!m->up) {
            continue;
        }
        sim_core_see(m, &v);
        if (v.leads && (found == NULL || v.term > out->term)) {
            found = m;
            *out = v;
        }
    }
    return found;
}

static void check_copy(struct sim *s, struct sim_member *leader,
                       struct sim_member *m)
{
    uint64_t last = sim_log_last(&leader->log);
    struct sim_view v = {0};

    if (m->up) {
        sim_core_see(m, &v);
    }
    if (!m->up || sim_log_last(&m->log) != last ||
        sim_log_chain(&m->log) != sim_log_chain(&leader->log) ||
        v.applied != last) {
        sim_fail(s,
                 "member %u did not catch up: %llu of %llu entries, %llu "
                 "applied",
                 m->id, ULL(sim_log_last(&m->log)), ULL(last), ULL(v.applied));
    } else if (!sim_state_same(s, &leader->state, &m->state)) {
        sim_fail(s, "members %u and %u have different rows at %llu", leader->id,
                 m->id, ULL(last));
    }
}

void sim_check_end(struct sim *s)
{
    struct sim_view v;
    struct sim_member *leader = find_leader(s, &v);

    if (leader == NULL) {
        sim_fail(s, "no leader at the end");
        return;
    }
    for (unsigned i = 0; i < v.server_count; i++) {
        if (v.servers[i].role != SIM_SPARE && v.servers[i].id != leader->id) {
            check_copy(s, leader, &s->members[v.servers[i].id]);
        }
    }
    if (v.applied != sim_log_last(&leader->log)) {
        sim_fail(s, "leader %u has not applied all it has", leader->id);
    }
    check_proposals(s);
}

static void drop_places(struct sim *s, uint64_t from)
{
    for (size_t i = from; i < s->place_count; i++) {
        sim_entry_free(s->places[i].truth);
        free(s->places[i].variants);
        s->places[i] = (struct sim_place){0};
    }
}

void sim_check_rewind(struct sim *s, uint64_t index)
{
    drop_places(s, index + 1);
    memset(s->leaders, 0, s->leader_count * sizeof *s->leaders);
    s->acked_index = s->committed = index;
}

void sim_check_free(struct sim *s)
{
    drop_places(s, 0);
    free(s->places);
    free(s->leaders);
}
