/* A member that has forgotten what it stored: core.h, F1 to F5. */
#include "meta/raft/core_internal.h"

/* ---- evidence ---- */

static void forget(struct raft_core *c)
{
    c->forgot = (struct core_forgot){.nonce = core_random(c) | 1};
}

void core_forgot_open(struct raft_core *c, const struct raft_core_saved *saved)
{
    uint64_t last = core_log_last(&c->log);

    if ((saved->forgot && core_holds(c, RAFT_RULE_FORGOT_STORED)) ||
        (last == 0 && core_holds(c, RAFT_RULE_FORGOT_EMPTY)) ||
        (last < saved->witnessed && !core_majority(c, 0, true) &&
         core_holds(c, RAFT_RULE_FORGOT_WITNESSED))) {
        forget(c);
    }
}

static bool lacks(const struct raft_core *c, const struct raft_held *h)
{
    return c->term < h->term || core_log_last(&c->log) < h->index ||
           (h->index > core_committed(c) && h->index > c->log.before &&
            h->index_term != 0 &&
            core_log_term(&c->log, h->index) != h->index_term);
}

void core_forgot_check(struct raft_core *c, const struct raft_message *m)
{
    if (c->forgot.nonce == 0 && lacks(c, &m->note.held) &&
        core_holds(c, RAFT_RULE_FORGOT_TOLD)) {
        core_step_down(c, c->term);
        forget(c);
        core_save(c, c->term, c->vote);
    }
}

/* ---- catching up ---- */

void core_forgot_heard(struct raft_core *c, const struct raft_message *m)
{
    struct core_forgot *f = &c->forgot;

    if (f->nonce == 0) {
        return;
    }
    if (m->note.admitted == f->nonce) {
        f->admitted = true;
        f->target = m->note.target;
    } else if (f->target == 0 && !core_holds(c, RAFT_RULE_FORGOT_FRESH)) {
        f->target = m->commit;
    } else if (f->target == 0 && c->now >= f->ask_ms) {
        f->ask_ms = c->now + c->o.election_ms;
        core_send(c, &(struct raft_message){.type = RAFT_ASK_TARGET,
                                            .peer = m->peer,
                                            .round = f->nonce});
    }
}

void core_forgot_target(struct raft_core *c, const struct raft_message *m)
{
    struct core_forgot *f = &c->forgot;

    if (f->nonce == 0 || m->round != f->nonce || f->target != 0) {
        return;
    }
    f->target = m->index;
    if (f->withheld.term == c->term && f->withheld.peer != 0) {
        core_forgot_answer(c, f->withheld); /* it saves a heartbeat's wait */
    }
}

void core_forgot_answer(struct raft_core *c, struct raft_message m)
{
    struct core_forgot *f = &c->forgot;
    bool bounded = f->nonce != 0 && !f->admitted && m.rejected == 0;
    uint64_t has = bounded && m.index > c->commit ? c->commit : m.index;

    if (f->nonce != 0 && f->target != 0 && m.rejected == 0 &&
        has >= f->target) {
        *f = (struct core_forgot){0};
        core_save(c, c->term, c->vote);
    } else if (f->nonce != 0 && core_holds(c, RAFT_RULE_FORGOT_ACK)) {
        if (f->target == 0) {
            f->withheld = m;
            return;
        }
        m.index = has;
    }
    core_send(c, &m);
}

/* ---- two voters ---- */

/* A voter that was removed by an entry which is not committed may still be in
 * a majority of the members before. */
static bool may_have_lost_a_voter(const struct raft_core *c)
{
    const struct core_members *now = &c->members[c->member_count - 1];
    const struct raft_servers *before;

    if (c->member_count < 2 || now->index <= core_committed(c)) {
        return false;
    }
    before = &c->members[c->member_count - 2].servers;
    for (unsigned i = 0; i < before->count; i++) {
        if (before->list[i].role == RAFT_VOTER &&
            raft_servers_find(&now->servers, before->list[i].id) == NULL) {
            return true;
        }
    }
    return false;
}

/* F4. The other members must agree, because the forgotten voter may have made
 * one of them a voter without this member's knowledge. */
bool core_forgot_pair_elects(const struct raft_core *c)
{
    if (raft_servers_voters(raft_core_servers(c)) != 2 || !c->own_vote ||
        !core_holds(c, RAFT_RULE_PAIR) || may_have_lost_a_voter(c)) {
        return false;
    }
    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct core_peer *p = &c->peers[i];

        if (p->votes ? p->abstains == 0
                     : !p->granted && core_holds(c, RAFT_RULE_PAIR_MEMBERS)) {
            return false;
        }
    }
    return true;
}
