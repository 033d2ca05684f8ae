/* Measures a member's progress, and lets an unfit leader yield. It only ever
 * starts a hand-over or steps down, which Raft allows at any time. */
#include <sys/param.h>

#include "base/check.h"
#include "meta/raft/core_internal.h"

/* A hand-over holds up proposals for one election timeout if it fails. */
#define YIELD_PAUSE_ELECTIONS 4
/* Before a leader yields, the members learn why, and say if they fare alike. */
#define YIELD_NOTICE_BEATS 5
/* A long outage must not excuse the next member that stalls for just as long.
 */
#define REMEMBERED_MAX_MS (2 * RAFT_STALL_MS)

/* ---- this member ---- */

static uint64_t advance(struct core_stall *s, bool is_pending, uint64_t done,
                        uint64_t elapsed_ms)
{
    s->ms = is_pending && done == s->done ? s->ms + elapsed_ms : 0;
    s->done = done;
    return s->ms;
}

static bool is_unheard(const struct raft_core *c)
{
    /* A member that has forgotten is silent on purpose (F3). */
    return c->state == RAFT_FOLLOWER && c->fitness.is_unheard &&
           c->forgot.nonce == 0 && c->now - c->heard_ms < c->o.election_ms;
}

static void measure(struct raft_core *c, const struct raft_machine *machine)
{
    struct core_fitness *f = &c->fitness;
    /* A pause of the whole process is not the fault of its disk. */
    uint64_t elapsed_ms = MIN(c->now - f->measured_ms, c->o.election_ms);
    uint64_t storing_ms =
        advance(&f->storing, c->unsaved || c->stored < core_log_last(&c->log),
                c->stored, elapsed_ms);
    uint64_t applying_ms =
        advance(&f->applying, machine->is_behind, machine->applied, elapsed_ms);

    /* A long wait fades slowly, so that members which are equally slow know
     * that of each other. That of an unfit member says nothing about others. */
    if (raft_fitness_serves(raft_fitness_of(&f->own))) {
        f->delay_ms = MIN(f->delay_ms, REMEMBERED_MAX_MS);
        f->delay_ms -= MIN(f->delay_ms, elapsed_ms / 2);
    } else {
        f->delay_ms = 0;
    }
    f->measured_ms = c->now;
    f->own.stalled_ms = MAX(storing_ms, applying_ms);
    f->own.unheard_ms = is_unheard(c) ? f->own.unheard_ms + elapsed_ms : 0;
    f->own.should_not_lead = machine->should_not_lead;
    f->delay_ms = MAX(f->delay_ms, f->own.stalled_ms);
}

/* ---- notes ---- */

static bool hears(const struct raft_core *c, const struct core_peer *p)
{
    return p->answered && c->now - p->heard_ms <= c->o.election_ms;
}

struct raft_health core_fitness_note(const struct raft_core *c,
                                     const struct core_peer *to)
{
    const struct core_fitness *f = &c->fitness;
    struct raft_health h = {.fitness = raft_fitness_of(&f->own)};

    if (c->state == RAFT_LEADER) {
        h.delay_ms = f->own.majority_delay_ms;
        h.is_unheard = to != NULL && !hears(c, to);
    } else if (f->delay_ms >= RAFT_STALL_MS / RAFT_STALL_RATIO) {
        h.delay_ms = f->delay_ms; /* A shorter one changes no verdict. */
    }
    return h;
}

void core_fitness_heartbeat(struct raft_core *c, const struct raft_health *h)
{
    c->fitness.own.majority_delay_ms = h->delay_ms;
    c->fitness.compared_ms = c->now;
    c->fitness.is_unheard = h->is_unheard;
    if (h->fitness != RAFT_FIT) {
        c->fitness.failed_term = c->term;
    } else if (c->fitness.failed_term == c->term) {
        c->fitness.failed_term = 0;
    }
}

void core_fitness_watch_leader(struct raft_core *c)
{
    if (c->state == RAFT_FOLLOWER && c->leader != 0 &&
        c->now - c->heard_ms >= c->o.election_ms) {
        c->fitness.failed_term = c->term;
    }
}

/* ---- leading ---- */

static bool is_majority_within(const struct raft_core *c, uint64_t delay_ms)
{
    unsigned count = 0;

    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct core_peer *p = &c->peers[i];
        count += p->votes && hears(c, p) && p->health.delay_ms <= delay_ms;
    }
    return core_majority(c, count, c->fitness.delay_ms <= delay_ms);
}

/* Until a majority has answered, the last leader's figure stays. */
static uint64_t majority_delay_ms(const struct raft_core *c)
{
    uint64_t least_ms = UINT64_MAX;

    for (unsigned i = 0; i <= c->peer_count; i++) {
        uint64_t ms = i < c->peer_count ? c->peers[i].health.delay_ms
                                        : c->fitness.delay_ms;
        if (ms < least_ms && is_majority_within(c, ms)) {
            least_ms = ms;
        }
    }
    return least_ms < UINT64_MAX ? least_ms : c->fitness.own.majority_delay_ms;
}

static bool is_successor(const struct raft_core *c, const struct core_peer *p)
{
    return hears(c, p) && p->forgot == 0 && p->state == CORE_STREAM &&
           p->match >= c->first && p->health.fitness == RAFT_FIT;
}

bool raft_core_is_successor(const struct raft_core *c, uint64_t id)
{
    for (unsigned i = 0; c->state == RAFT_LEADER && i < c->peer_count; i++) {
        if (c->peers[i].id == id) {
            return is_successor(c, &c->peers[i]);
        }
    }
    return false;
}

/* Returns the fit voter with the longest log, or NULL. */
static const struct core_peer *best_successor(const struct raft_core *c)
{
    const struct core_peer *best = NULL;

    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct core_peer *p = &c->peers[i];
        if (p->votes && is_successor(c, p) &&
            (best == NULL || p->match > best->match)) {
            best = p;
        }
    }
    return best;
}

static void yield_if_unfit(struct raft_core *c)
{
    enum raft_fitness fitness = raft_fitness_of(&c->fitness.own);
    const struct core_peer *to;

    CHECK(c->state == RAFT_LEADER);
    if (fitness == RAFT_FIT) {
        c->fitness.yield_ms =
            c->now + (uint64_t)YIELD_NOTICE_BEATS * c->o.heartbeat_ms;
        return;
    }
    if (c->heir != 0 || c->now < c->fitness.yield_ms) {
        return;
    }
    to = best_successor(c);
    if (to == NULL || to->match + RAFT_CORE_FLIGHT_ENTRIES < c->commit) {
        return;
    }
    if (!c->change.on) {
        c->fitness.yield_ms =
            c->now + (uint64_t)YIELD_PAUSE_ELECTIONS * c->o.election_ms;
        core_change_hand_over(c, to->id);
    } else if (!raft_fitness_serves(fitness)) {
        core_step_down(c, c->term); /* The change waits for this disk (C5). */
    }
}

void core_fitness_time(struct raft_core *c, const struct raft_machine *machine)
{
    measure(c, machine);
    if (c->state == RAFT_LEADER) {
        c->fitness.own.majority_delay_ms = majority_delay_ms(c);
        c->fitness.compared_ms = c->now;
        yield_if_unfit(c);
    } else if (c->now - c->fitness.compared_ms > RAFT_STALL_MS / 2) {
        /* Without a leader, nobody is known to do better. */
        c->fitness.own.majority_delay_ms = c->fitness.delay_ms;
    }
}
