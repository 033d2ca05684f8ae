#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/wire.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_servers.h"
#include "tests/sim/sim.h"

#define PPM 1000000ull

/* ---- its clock ---- */

uint64_t sim_member_time_us(const struct sim_member *m)
{
    return m->offset_us + m->s->now / PPM * m->rate_ppm +
           m->s->now % PPM * m->rate_ppm / PPM;
}

uint64_t sim_member_after(struct sim_member *m, uint64_t us)
{
    return us * PPM / m->rate_ppm + sim_draw(m->s, SIM_MS);
}

/* ---- its life ---- */

void sim_member_init(struct sim *s, struct sim_member *m, unsigned id)
{
    m->s = s;
    m->id = id;
    m->address[0] = (char)('0' + id);
    m->rate_ppm = sim_between(s, 900000, 1100000);
    m->offset_us = sim_draw(s, 1000 * SIM_SECOND);
    m->was_only_voter = s->knobs.voters == 1 && id == 1;
    sim_state_init(&m->disk.state, s->knobs.real_state);
    sim_state_init(&m->state, s->knobs.real_state);
}

/* The first entry of a new cluster, and its term. */
void sim_member_bootstrap(struct sim_member *m)
{
    struct raft_servers first = {0};
    struct raft_entry *e;
    struct sim_entry *kept;

    for (unsigned i = 1; i <= m->s->knobs.voters; i++) {
        raft_servers_add(&first, i, m->s->members[i].address, RAFT_VOTER);
    }
    e = raft_servers_encode(&first);
    kept = sim_entry_new(&m->disk.log, 1, SIM_SERVERS, e->data, e->len);
    sim_log_push(&m->disk.log, kept);
    sim_check_entry(m, kept);
    m->disk.vote.term = 1;
    if (m->s->knobs.forget) {
        sim_disk_copy(&m->copy, &m->disk);
    }
    raft_entry_free(e);
    raft_servers_close(&first);
}

static void end_life(struct sim_member *m)
{
    m->up = false;
    sim_core_end(m);
    sim_log_free(&m->log);
}

void sim_member_close(struct sim_member *m)
{
    if (m->up) {
        end_life(m);
    }
    sim_disk_close(&m->disk);
    sim_disk_close(&m->copy);
    sim_disk_close(&m->original);
    sim_state_close(&m->state);
}

void sim_member_crash(struct sim_member *m, const char *why)
{
    struct sim *s = m->s;

    CHECK(m->up);
    sim_trace(s, m, "crashes: %s", why);
    end_life(m);
    /* What the database has not synced may have reached the disk as well. */
    if (sim_draw(s, 2) == 0) {
        sim_state_copy(&m->disk.state, &m->state);
    }
    m->paused_until = 0;
    s->crashes++;
    sim_at(s, sim_between(s, 50 * SIM_MS, 3 * SIM_SECOND), SIM_START, m);
}

void sim_member_start(struct sim_member *m)
{
    struct sim_state state = m->state;

    memset(&m->core, 0, sizeof *m - offsetof(struct sim_member, core));
    m->state = state;
    sim_state_copy(&m->state, &m->disk.state);
    m->life++;
    m->up = true;
    sim_disk_load(m);
    sim_trace(m->s, m, "starts with %llu entries in term %llu",
              (unsigned long long)sim_log_last(&m->log),
              (unsigned long long)m->disk.vote.term);
    sim_core_start(m);
    sim_check_member(m);
}

/* ---- the catalogue of another member ---- */

bool sim_member_fetch(struct sim_member *m, unsigned from, uint64_t index)
{
    struct sim *s = m->s;
    struct sim_member *f = &s->members[from];

    if (!f->up || s->blocked[f->id][m->id] || s->blocked[m->id][f->id] ||
        f->state.applied < index) {
        return false;
    }
    if (f->state.applied > m->state.applied) { /* else the log was faster */
        sim_trace(s, m, "has the rows of %u up to %llu", from,
                  (unsigned long long)f->state.applied);
        m->disk.copied = f->state.applied;
        sim_state_copy(&m->state, &f->state);
        sim_state_copy(&m->disk.state, &m->state);
    }
    return true;
}

/* ---- changes of members ---- */

bool sim_draw_change(struct sim_member *m, struct sim_change *out)
{
    struct sim *s = m->s;
    struct sim_change c = {.id = (unsigned)sim_draw(s, s->knobs.servers) + 1,
                           .role = (int)sim_draw(s, 3),
                           .remove = sim_draw(s, 4) == 0};
    unsigned voters = 0;
    int role = -1;
    struct sim_view v;

    sim_core_see(m, &v);
    for (unsigned i = 0; i < v.server_count; i++) {
        voters += v.servers[i].role == SIM_VOTER;
        role = v.servers[i].id == c.id ? v.servers[i].role : role;
    }
    c.known = role >= 0;
    c.remove = c.remove && c.known;
    *out = c;
    /* Who leads does not demote itself (cluster/members.h), and a few voters
     * are to stay. */
    return c.id != m->id && (c.remove || role != c.role) &&
           !(role == SIM_VOTER && voters <= s->knobs.voters && voters <= 3);
}

/* ---- what comes to it ---- */

/* Service 3, CONFIRM (docs/internals/WIRE.md). */
static bool is_asked_for_term(struct sim_member *m, const struct sim_event *e)
{
    uint8_t answer[SIM_TERM_BYTES];

    if (e->kind != SIM_MESSAGE || e->bytes[0] != SIM_ASK_TERM) {
        return false;
    }
    memcpy(answer, e->bytes, sizeof answer);
    answer[0] = SIM_TELL_TERM;
    store_u64(answer + 1, sim_forget_read_term(m));
    sim_net_send(m, e->from, answer, sizeof answer, 0);
    return true;
}

/* What is to stop does, once it may. */
static bool stops(const struct sim_member *m)
{
    return m->stop_at != 0 && (!m->handing_over || m->s->now >= m->stop_at) &&
           sim_core_idle(m);
}

void sim_member_event(struct sim_member *m, struct sim_event *e)
{
    if (e->kind == SIM_TICK) {
        sim_at(m->s, sim_member_after(m, SIM_HEARTBEAT_MS * SIM_MS), SIM_TICK,
               m);
    }
    /* The witness never stands, so that it is the one to meet a leader. */
    if (sim_forget_withholds(m, e) ||
        (e->kind == SIM_TICK && m == m->s->witness) ||
        is_asked_for_term(m, e)) {
        return;
    }
    sim_core_event(m, e);
    if (m->up) {
        sim_check_member(m);
    }
    if (m->up && stops(m)) {
        sim_member_crash(m, "stops");
    }
}
