/* Elections: dissertation 3.4, 3.6.1, 4.2.3, 9.6. */
#include "base/check.h"
#include "meta/raft/core_internal.h"

/* ---- standing ---- */

static void begin(struct raft_core *c, bool pre_vote, bool disrupt);

static bool may_stand(const struct raft_core *c)
{
    return !c->installing && raft_servers_vote(raft_core_servers(c), c->o.id) &&
           (c->forgot.nonce == 0 || !core_holds(c, RAFT_RULE_FORGOT_STAND));
}

static void cast_vote(struct raft_core *c, uint64_t term, uint64_t candidate)
{
    core_save(c, term, candidate);
    c->is_voting = true;
}

/* A pre-vote that is won begins the election, an election that is won makes a
 * leader. */
static void count_votes(struct raft_core *c)
{
    bool pair = core_forgot_pair_elects(c);
    unsigned votes = 0;

    for (unsigned i = 0; i < c->peer_count; i++) {
        votes += c->peers[i].votes && c->peers[i].granted;
    }
    if (!core_majority(c, votes, c->own_vote) && !pair &&
        core_holds(c, RAFT_RULE_VOTES)) {
        return;
    }
    if (c->pre_vote) {
        begin(c, false, false);
    } else if (c->own_vote) {
        core_lead_begin(c, pair);
    }
}

/* 9.6: the term grows only when a majority would vote for it. Who was told to
 * stand (3.10) needs no pre-vote, and may disturb the leader. */
static void begin(struct raft_core *c, bool pre_vote, bool disrupt)
{
    bool ask_all = raft_servers_voters(raft_core_servers(c)) == 2; /* F4 */

    c->has_stood = !pre_vote || (c->has_stood && c->state == RAFT_CANDIDATE);
    c->state = RAFT_CANDIDATE;
    c->leader = 0;
    c->pre_vote = pre_vote;
    if (!pre_vote) {
        cast_vote(c, c->term + 1, c->o.id);
    }
    c->own_vote = pre_vote || !core_holds(c, RAFT_RULE_STORED_VOTE);
    core_wait(c);
    core_make_peers(c);
    for (unsigned i = 0; i < c->peer_count; i++) {
        c->peers[i].granted = false;
        c->peers[i].voted = c->peers[i].voted && pre_vote;
        c->peers[i].abstains = 0;
        if (c->peers[i].votes || ask_all) {
            core_send(c, &(struct raft_message){
                             .type = RAFT_ASK_VOTE,
                             .peer = c->peers[i].id,
                             .term = c->term + (pre_vote ? 1 : 0),
                             .candidate = c->o.id,
                             .index = core_log_last(&c->log),
                             .index_term = core_log_last_term(&c->log),
                             .pre_vote = pre_vote,
                             .disrupt = disrupt});
        }
    }
    if (c->own_vote) {
        count_votes(c);
    }
}

void core_vote_time(struct raft_core *c)
{
    if (c->now >= c->deadline_ms && !c->is_voting && may_stand(c)) {
        begin(c, true, false);
    }
}

void core_vote_saved(struct raft_core *c)
{
    if (c->is_voting) { /* E1 */
        c->is_voting = false;
        core_wait(c);
    }
    if (c->state == RAFT_CANDIDATE && !c->pre_vote && c->vote == c->o.id &&
        !c->own_vote) {
        c->own_vote = true;
        count_votes(c);
    }
}

/* E2. The winner keeps @pre_vote, so that it does not take the answers to its
 * pre-vote for news of a higher term. */
static void count_late_votes(struct raft_core *c)
{
    unsigned votes = 0;

    CHECK(c->state == RAFT_CANDIDATE && c->has_stood);
    for (unsigned i = 0; i < c->peer_count; i++) {
        votes += c->peers[i].votes && c->peers[i].voted;
    }
    if (core_majority(c, votes, !c->unsaved)) {
        core_lead_begin(c, false);
    }
}

void core_vote_got(struct raft_core *c, const struct raft_message *m)
{
    struct core_peer *p = core_peer(c, m->peer);
    uint64_t asked = c->term + (c->pre_vote ? 1 : 0);
    bool is_for_term = c->has_stood && !m->pre_vote && m->term == c->term;

    if (m->term > asked) { /* C2: how we learn of a higher one */
        core_step_down(c, m->term);
        return;
    }
    if (c->state != RAFT_CANDIDATE || p == NULL) {
        return;
    }
    p->voted = p->voted || (is_for_term && m->granted);
    if (m->term == asked && m->pre_vote == c->pre_vote) {
        p->granted = p->granted || m->granted;
        p->abstains = m->note.forgot;
        count_votes(c);
    } else if (is_for_term) {
        count_late_votes(c);
    }
}

void core_vote_stand(struct raft_core *c, const struct raft_message *m)
{
    if (c->state == RAFT_FOLLOWER && c->leader == m->peer &&
        m->term == c->term && m->index == core_log_last(&c->log) &&
        m->index_term == core_log_last_term(&c->log) && may_stand(c)) {
        begin(c, false, true);
    }
}

/* ---- voting ---- */

/* 4.2.3: who hears a leader lets nobody disturb it. */
static bool hears_leader(const struct raft_core *c)
{
    return c->state == RAFT_LEADER ||
           (c->leader != 0 && c->now - c->heard_ms < c->o.election_ms);
}

static bool has_all(const struct raft_core *c, const struct raft_message *m)
{
    uint64_t term = core_log_last_term(&c->log);

    return m->index_term > term ||
           (m->index_term == term && m->index >= core_log_last(&c->log)) ||
           !core_holds(c, RAFT_RULE_LOG_VOTE);
}

static bool grant(struct raft_core *c, const struct raft_message *m)
{
    if (hears_leader(c) && !m->disrupt) {
        return false;
    }
    if (!m->pre_vote && m->term > c->term) {
        core_step_down(c, m->term);
    }
    if (m->term < c->term || c->installing || !has_all(c, m) ||
        (c->forgot.nonce != 0 && core_holds(c, RAFT_RULE_FORGOT_VOTE))) {
        return false;
    }
    if (m->pre_vote) {
        return true;
    }
    if (c->vote != 0 && c->vote != m->candidate &&
        core_holds(c, RAFT_RULE_ONE_VOTE)) {
        return false;
    }
    if (c->vote != m->candidate) {
        cast_vote(c, c->term, m->candidate);
    }
    core_wait(c);
    return true;
}

void core_vote_asked(struct raft_core *c, const struct raft_message *m)
{
    bool granted = grant(c, m); /* C6 */
    uint64_t term = c->term;

    if (m->pre_vote && (granted || m->term > term)) {
        term = m->term; /* C2 */
    }
    core_send(c, &(struct raft_message){.type = RAFT_VOTE,
                                        .peer = m->peer,
                                        .term = term,
                                        .granted = granted,
                                        .pre_vote = m->pre_vote});
}
