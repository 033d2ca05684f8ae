/* Members that forget: their folders are wiped, rolled back, or swapped with a
 * clone's (meta/raft/core.h, F1 to F6).
 *
 * Raft can promise nothing about a loss that nobody notices. So a member whose
 * log and drives do not show the loss hears only the messages that do, and gets
 * its folder back if none comes. sim_diverge plays a loss that nobody notices.
 * A clone never runs beside its original here, because net/ admits only one.
 */
#include <stdlib.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/raft/driver.h"
#include "tests/sim/sim.h"

#define ULL(n) ((unsigned long long)(n))
#define UNAWARE_US (4 * SIM_SECOND) /* then the folder is put back */

/* ---- the faults ---- */

static void stop(struct sim_member *m, const char *why)
{
    if (m->up) {
        sim_member_crash(m, why);
    }
}

static void lose(struct sim_member *m, const char *how)
{
    sim_trace(m->s, m, "%s, and has %llu entries", how,
              ULL(sim_log_last(&m->disk.log)));
    m->lost_at = m->s->now;
    m->has_lost = true;
    m->s->losses++;
}

static void wipe(struct sim_member *m)
{
    stop(m, "to be wiped");
    sim_disk_close(&m->disk);
    lose(m, "is wiped");
}

static uint64_t end_of(const struct sim_disk *d)
{
    uint64_t last = sim_log_last(&d->log);

    return last > d->state.applied ? last : d->state.applied;
}

/* A clone has its own drives, and the original is kept as the next copy. */
static void replace(struct sim_member *m, bool clone)
{
    uint64_t witnessed = m->disk.witnessed;

    if (end_of(&m->copy) >= end_of(&m->disk)) {
        return;
    }
    stop(m, "to be replaced");
    sim_disk_copy(&m->original, &m->disk);
    sim_disk_copy(&m->disk, &m->copy);
    if (clone) {
        sim_disk_copy(&m->copy, &m->original);
    } else {
        m->disk.witnessed = witnessed;
    }
    m->lost_before = m->lost_at;
    m->unaware = m->disk.witnessed <= end_of(&m->disk) &&
                 sim_log_last(&m->disk.log) > 0 && !m->disk.vote.forgot;
    lose(m, clone ? "is swapped with its clone" : "is rolled back");
}

static void put_back(struct sim_member *m)
{
    stop(m, "to get its folder back");
    sim_disk_copy(&m->disk, &m->original);
    m->unaware = false;
    m->lost_at = m->lost_before;
}

void sim_forget_fault(struct sim_member *m)
{
    struct sim *s = m->s;
    unsigned lost = 0;

    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        struct sim_member *other = &s->members[i];
        if (other->unaware && s->now > other->lost_at + UNAWARE_US) {
            put_back(other);
        }
        lost += other != m && other->lost_at != 0;
    }
    /* Mostly few enough are lost for the others to go on. */
    if (m->was_only_voter || m->unaware ||
        (lost >= (s->knobs.voters == 5 ? 2 : 1) && sim_draw(s, 20) > 0)) {
        return;
    }
    switch (sim_draw(s, 5)) {
        case 0:
            wipe(m);
            break;
        case 1:
        case 2:
            replace(m, sim_draw(s, 2) == 0);
            break;
        default:
            sim_trace(s, m, "is copied");
            sim_disk_copy(&m->copy, &m->disk);
    }
}

void sim_forget_end(struct sim *s)
{
    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        if (s->members[i].unaware) {
            put_back(&s->members[i]);
        }
    }
}

static struct raft_note note_of(const struct sim_event *e)
{
    struct raft_terms terms;
    struct raft_note n;

    CHECK(raft_note_decode(e->bytes + e->len, e->note_len, &n, &terms, NULL) ==
          0);
    n.terms = NULL;
    return n;
}

/* Is the message an answer of a member that has not forgotten? */
static bool counts(const struct sim_event *e)
{
    if (e->bytes[0] >= SIM_ASK_TERM) {
        return e->bytes[0] == SIM_TELL_TERM && load_u64(e->bytes + 1) != 0;
    }
    return e->bytes[1] == RAFT_APPENDED && note_of(e).forgot == 0;
}

bool sim_forget_withholds(struct sim_member *m, const struct sim_event *e)
{
    if (e->kind == SIM_MESSAGE && e->bytes[0] < SIM_ASK_TERM) {
        struct raft_note n = note_of(e);
        struct sim_view v;
        sim_core_see(m, &v);
        m->told = m->told || n.held.index > v.last;
        if (e->bytes[1] == RAFT_APPENDED && load_u64(e->bytes + 2) == v.term) {
            m->says_forgot[e->from] = n.forgot != 0;
        } else if (e->bytes[1] == RAFT_VOTE &&
                   load_u64(e->bytes + 2) == v.term) {
            m->abstains[e->from] = n.forgot != 0;
        }
    }
    if (e->kind == SIM_MESSAGE && counts(e)) {
        m->counted_at[e->from] = m->s->now;
    }
    return m->unaware && !m->told && e->kind != SIM_WRITTEN &&
           e->kind != SIM_KEPT;
}

/* ---- what must hold ---- */

/* Has it still stored no committed entry that was written after its loss? Of
 * two voters, it is needed to commit that entry. */
static bool is_lost(struct sim_member *m)
{
    struct sim *s = m->s;
    uint64_t index = sim_log_last(&m->disk.log);

    if (index > s->committed && !s->has_had_pair) {
        index = s->committed;
    }
    if (m->lost_at != 0 && !m->unaware &&
        sim_check_born(s, index, sim_log_term(&m->disk.log, index)) >=
            m->lost_at) {
        m->lost_at = 0;
    }
    return m->lost_at != 0;
}

void sim_forget_check_message(struct sim_member *m, const struct buf *bytes)
{
    struct raft_message said;

    if (!is_lost(m)) {
        return;
    }
    CHECK(raft_message_decode(bytes->data, bytes->len, &said, NULL) == 0);
    if (said.granted || said.type == RAFT_ASK_VOTE) {
        sim_fail(m->s, "member %u %s before it has caught up", m->id,
                 said.granted ? "votes" : "stands");
    } else if (said.type == RAFT_APPENDED && said.rejected == 0 &&
               said.index > m->s->committed && !m->s->has_had_pair) {
        sim_fail(m->s,
                 "member %u helps to commit entry %llu before it has "
                 "caught up",
                 m->id, ULL(said.index));
    }
    raft_message_free(&said);
}

void sim_forget_check_heard(struct sim_member *m)
{
    uint64_t limit =
        (SIM_ELECTION_MS + 2 * SIM_HEARTBEAT_MS) * SIM_MS; /* clocks differ */
    unsigned heard = 1;
    struct sim_view v;

    sim_core_see(m, &v);
    if (!v.leads || m->s->knobs.members_change || m->s->has_had_pair ||
        m->s->now < m->led_at + limit) {
        return;
    }
    for (unsigned i = 1; i <= m->s->knobs.voters; i++) {
        heard += i != m->id && m->s->now < m->counted_at[i] + limit;
    }
    if (2 * heard <= m->s->knobs.voters) {
        sim_fail(m->s, "member %u leads, and hears no majority that counts",
                 m->id);
    }
}

void sim_forget_check_pair(struct sim_member *m, const struct sim_view *v)
{
    unsigned abstaining = 0, voters = 0, unasked = 0;

    for (unsigned i = 0; i < v->server_count; i++) {
        const struct sim_member *other = &m->s->members[v->servers[i].id];
        if (v->servers[i].role == SIM_VOTER) {
            voters++;
            abstaining += m->abstains[other->id];
        } else if (!other->has_lost && other->disk.vote.term < v->term) {
            unasked = other->id;
        }
    }
    if (voters == 2 && abstaining > 0 && unasked != 0) {
        sim_fail(
            m->s,
            "member %u leads without a majority, and without the vote of %u",
            m->id, unasked);
    }
}

uint64_t sim_forget_read_term(struct sim_member *m)
{
    struct raft_core_view v;

    raft_core_see(raft_driver_core(sim_core_driver(m)), &v);
    if (v.read_term != 0 && is_lost(m)) {
        sim_fail(m->s, "member %u confirms a read before it has caught up",
                 m->id);
    }
    return v.read_term;
}

static bool lacks_majority(struct sim *s, const struct sim_view *v)
{
    unsigned voters = 0, lost = 0;

    for (unsigned i = 0; i < v->server_count; i++) {
        const struct sim_member *m = &s->members[v->servers[i].id];
        if (v->servers[i].role == SIM_VOTER) {
            voters++;
            lost += m->has_lost && (m->lost_at != 0 || m->disk.vote.forgot);
        }
    }
    if (voters == 2 && s->knobs.servers == 2) {
        return lost == 2; /* F4 */
    }
    return lost > 0 && 2 * lost >= voters;
}

bool sim_forget_may_stall(struct sim *s)
{
    bool all_empty = true;

    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        struct sim_view v = {0};
        if (s->members[i].up) {
            sim_core_see(&s->members[i], &v);
        }
        if (lacks_majority(s, &v)) {
            return true;
        }
        all_empty = all_empty && sim_log_last(&s->members[i].disk.log) == 0;
    }
    return all_empty;
}

/* ---- the target, as meta/members/meta_forgot.c asks for it ---- */

static void send_step(struct sim_member *m, unsigned to, uint8_t kind,
                      uint64_t number, uint64_t index)
{
    uint8_t bytes[SIM_TERM_BYTES] = {kind};

    store_u64(bytes + 1, number);
    store_u64(bytes + 9, index);
    sim_net_send(m, to, bytes, sizeof bytes, 0);
}

void sim_target_ask(void *arg, uint64_t to, uint64_t round)
{
    struct sim_member *m = arg;
    uint64_t number = sim_propose_new(m->s);

    m->s->proposals[number].asker = m->id;
    m->s->proposals[number].round = round;
    sim_trace(m->s, m, "asks %u for its target", (unsigned)to);
    send_step(m, (unsigned)to, SIM_TARGET_PROPOSE, number, 0);
}

void sim_target_committed(struct sim_member *m, uint64_t number)
{
    send_step(m, m->s->proposals[number].asker, SIM_TARGET_COMMITTED, number,
              0);
}

void sim_target_read(struct sim_member *m, uint64_t number, uint64_t index)
{
    send_step(m, m->s->proposals[number].asker, SIM_TARGET_INDEX, number,
              index);
}

/* Leaves @m alone with its leader while it catches up, which is slow. */
static void strand(struct sim_member *m, unsigned leader)
{
    struct sim *s = m->s;

    sim_trace(s, m, "is cut off with %u, and has a full disk", leader);
    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        if (i != m->id && i != leader) {
            s->blocked[i][leader] = s->blocked[leader][i] = true;
        }
    }
    m->full = true;
    sim_at(s, sim_between(s, 1, 3) * SIM_SECOND, SIM_HEAL, NULL);
}

void sim_target_receive(struct sim_member *m, const struct sim_event *e)
{
    uint64_t number = load_u64(e->bytes + 1);
    struct sim_proposal *p = &m->s->proposals[number];

    if (e->bytes[0] == SIM_TARGET_PROPOSE && !p->arrived) {
        p->arrived = true; /* a call is not delivered twice */
        sim_core_propose(m, number);
    } else if (e->bytes[0] == SIM_TARGET_COMMITTED) {
        send_step(m, e->from, SIM_TARGET_READ, number, 0);
    } else if (e->bytes[0] == SIM_TARGET_READ) {
        raft_driver_read(sim_core_driver(m), SIM_READ_OF_TARGET | number,
                         e->from, 0);
    } else if (e->bytes[0] == SIM_TARGET_INDEX) {
        if (m->has_lost && !m->s->faults_over && sim_draw(m->s, 4) == 0) {
            strand(m, e->from);
        }
        raft_driver_target(sim_core_driver(m), p->round,
                           load_u64(e->bytes + 9));
    }
}

/* ---- a loss that nobody notices ---- */

static void stop_all(struct sim *s)
{
    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        stop(&s->members[i], "power cut");
    }
}

void sim_diverge(struct sim *s)
{
    struct sim_member *w = &s->members[sim_draw(s, s->knobs.servers) + 1];
    uint64_t last = sim_log_last(&w->log);

    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        if (!sim_core_idle(&s->members[i])) {
            return;
        }
        sim_disk_copy(&s->members[i].copy, &s->members[i].disk);
    }
    if (sim_draw(s, 2) == 0) {
        stop_all(s); /* both histories may then go on in the same term */
    }
    s->load_over = false;
    sim_at(s, 0, SIM_CLIENT, NULL);
    sim_run_until(s, s->now + sim_between(s, 1, 5) * SIM_SECOND);
    stop_all(s);
    if (w->disk.state.applied <= last ||
        w->disk.state.applied <= w->disk.copied) {
        return;
    }
    sim_trace(s, w, "alone remembers what came after entry %llu", ULL(last));
    for (unsigned i = 1; i <= s->knobs.servers; i++) {
        s->blocked[i][w->id] = s->blocked[w->id][i] = true;
        if (i != w->id) {
            sim_disk_copy(&s->members[i].disk, &s->members[i].copy);
        }
    }
    sim_check_rewind(s, last);
    s->witness = w;
    sim_run_until(s, s->now + sim_between(s, 3, 9) * SIM_SECOND);
    sim_net_heal(s);
    for (int i = 0; i < 200 && !s->witness_ended; i++) {
        sim_run_until(s, s->now + 100 * SIM_MS);
    }
    if (!s->witness_ended) {
        sim_fail(s, "member %u follows a leader that lacks what it applied",
                 w->id);
    }
    s->divergences++;
}
