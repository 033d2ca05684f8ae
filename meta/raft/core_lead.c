/* Leading: dissertation 3.5, 3.6.2, 6.2, 6.4, 10.2. */
#include "base/check.h"
#include "base/mem.h"
#include "meta/raft/core_internal.h"
#include "meta/raft/raft_entry.h"

/* The least time between overlapping rounds. The clock counts whole
 * milliseconds, so a difference of 2 means that at least one has passed. */
#define ROUND_GAP_MS 2
#define ROUNDS_OPEN_MAX 16

/* ---- its term ---- */

static void append_own(struct raft_core *c, struct raft_entry *e)
{
    CHECK(e->len % RAFT_ENTRY_UNIT == 0);
    e->index = core_log_last(&c->log) + 1;
    e->term = c->term;
    core_append(c, e);
}

void core_lead_begin(struct raft_core *c, bool pair)
{
    uint64_t id = core_holds(c, RAFT_RULE_DIVERGED_ID) ? core_random(c) : 0;
    struct raft_need need = raft_core_need(c);
    uint64_t needs = need.server != 0 ? need.index : core_lag_oldest(c);

    c->state = RAFT_LEADER;
    c->leader = c->o.id;
    c->first = core_log_last(&c->log) + 1;
    c->round = c->confirmed = c->leader_commit = 0;
    core_make_peers(c);
    for (unsigned i = 0; i < c->peer_count; i++) {
        struct core_peer *p = &c->peers[i];
        /* 10.2.2: it is taken to have the same log until it says no. */
        *p = (struct core_peer){.id = p->id,
                                .votes = p->votes,
                                .gets = p->gets,
                                .held = p->held,
                                .abstains = pair && p->votes ? p->abstains : 0,
                                .state = CORE_STREAM,
                                .next = c->first,
                                .sure = c->first - 1,
                                .needs = needs,
                                .heard_ms = c->now,
                                .answered_ms = c->now};
    }
    if (core_holds(c, RAFT_RULE_NOTHING)) {
        append_own(c, raft_entry_new(RAFT_ENTRY_NOTHING, &id, sizeof id));
    }
}

static void answer_read(struct raft_core *c, uint64_t read, uint64_t index,
                        bool ok)
{
    struct raft_actions *out = c->out;

    if (out->read_count == out->read_room) {
        out->read_room = out->read_room * 2 + 16;
        out->reads =
            mem_realloc(out->reads, out->read_room * sizeof *out->reads);
    }
    out->reads[out->read_count++] =
        (struct raft_read){.read = read, .index = index, .ok = ok};
}

void core_lead_end(struct raft_core *c)
{
    for (size_t i = 0; i < c->read_count; i++) {
        answer_read(c, c->reads[i].read, 0, false);
    }
    c->read_count = 0;
    core_change_end(c);
}

/* 6.2: who does not hear a majority leads nobody, and others may lead. */
void core_lead_time(struct raft_core *c)
{
    unsigned heard = 0;

    for (unsigned i = 0; i < c->peer_count; i++) {
        const struct core_peer *p = &c->peers[i];
        heard += p->votes && c->now - p->heard_ms <= c->o.election_ms;
    }
    if (!core_majority(c, heard, true) &&
        core_holds(c, RAFT_RULE_READ_MAJORITY)) {
        core_step_down(c, c->term);
    }
}

void core_lead_propose(struct raft_core *c, const struct raft_event *e)
{
    if (c->state != RAFT_LEADER || c->heir != 0 ||
        core_log_bytes(&c->log, c->commit, core_log_last(&c->log)) >
            RAFT_CORE_OPEN_BYTES) {
        c->out->proposed = RAFT_REFUSED;
        return;
    }
    c->out->proposed = RAFT_DONE;
    for (size_t i = 0; i < e->count; i++) {
        append_own(c, raft_entry_ref(e->entries[i]));
    }
}

/* ---- answers ---- */

static struct core_peer *answered(struct raft_core *c,
                                  const struct raft_message *m)
{
    struct core_peer *p = core_peer(c, m->peer);

    if (m->term > c->term) {
        core_step_down(c, m->term);
        return NULL;
    }
    if (c->state != RAFT_LEADER || m->term < c->term || p == NULL) {
        return NULL;
    }
    return p;
}

/* Only an answer to entries shows that a member can call the leader. One to
 * CONFIRM comes back on the leader's own connection. */
static void note_heard(struct raft_core *c, struct core_peer *p,
                       const struct raft_note *note)
{
    p->forgot = core_holds(c, RAFT_RULE_FORGOT_COUNT) ? note->forgot : 0;
    if (p->forgot == 0 || p->forgot == p->abstains) {
        p->heard_ms = c->now;
    }
    p->answered = true;
    p->answered_ms = c->now;
    p->health = note->health;
}

static void go_back(const struct raft_core *c, struct core_peer *p,
                    const struct raft_message *m)
{
    uint64_t next = m->rejected < m->index + 1 ? m->rejected : m->index + 1;
    uint64_t oldest = core_lag_oldest(c);

    /* F5. If the refusal merely came late, the next answer restores this. */
    if (m->rejected <= p->match && core_holds(c, RAFT_RULE_GO_BACK)) {
        p->match = 0;
    }
    if (p->state == CORE_SNAPSHOT || m->rejected <= p->match) {
        return; /* it came late */
    }
    next = next > p->match ? next : p->match + 1;
    if (next <= oldest && m->rejected > oldest) {
        next = oldest + 1; /* it skips a whole term, of which a part may fit */
    }
    if (next < p->next) {
        p->next = next;
        p->now = true;
    }
    p->state = CORE_PROBE; /* with the next heartbeat, if nothing changed */
}

void core_lead_appended(struct raft_core *c, const struct raft_message *m)
{
    struct core_peer *p = answered(c, m);
    uint64_t last = core_log_last(&c->log);
    uint64_t index = m->index < last ? m->index : last;

    if (p == NULL) {
        return;
    }
    note_heard(c, p, &m->note);
    if (m->rejected != 0) {
        go_back(c, p, m);
        return;
    }
    p->match = index > p->match ? index : p->match;
    p->next = p->next > p->match ? p->next : p->match + 1;
    if (p->match >= core_lag_oldest(c)) {
        p->needs = p->match;
        if (p->state == CORE_SNAPSHOT) {
            p->next = p->match + 1;
            p->state = CORE_PROBE;
        }
    }
    if (p->state == CORE_PROBE) {
        p->state = CORE_STREAM;
        p->sure = p->next - 1;
    }
}

/* ---- committing ---- */

static bool majority_has(const struct raft_core *c, uint64_t index)
{
    uint64_t own = core_holds(c, RAFT_RULE_STORED_ENTRIES)
                       ? c->stored
                       : core_log_last(&c->log);
    unsigned n = core_holds(c, RAFT_RULE_MAJORITY) ? 0 : 1;

    for (unsigned i = 0; i < c->peer_count; i++) {
        n += c->peers[i].votes && c->peers[i].match >= index;
    }
    return core_majority(c, n, own >= index);
}

/* The highest index that a majority has is what some voter has. */
static void commit(struct raft_core *c)
{
    uint64_t best = c->commit;

    for (unsigned i = 0; i <= c->peer_count; i++) {
        uint64_t index = i < c->peer_count ? c->peers[i].match : c->stored;
        if (index > best && majority_has(c, index) &&
            (core_log_term(&c->log, index) == c->term ||
             !core_holds(c, RAFT_RULE_OWN_TERM))) {
            best = index;
        }
    }
    c->commit = best;
}

static void note_held(const struct raft_core *c, struct core_peer *p)
{
    uint64_t index = p->match < c->commit ? p->match : c->commit;

    if (index > p->held.index) {
        p->held =
            (struct raft_held){.term = c->term,
                               .index = index,
                               .index_term = core_log_term(&c->log, index)};
    }
}

/* ---- sending ---- */

void core_lead_send(struct raft_core *c, struct core_peer *p, uint64_t index,
                    struct raft_entry *const *entries, size_t count)
{
    uint64_t end =
        core_holds(c, RAFT_RULE_COMMIT_BOUND) ? index + count : c->commit;

    p->told = c->commit < end ? c->commit : end; /* C1 */
    core_send(c, &(struct raft_message){
                     .type = RAFT_APPEND,
                     .peer = p->id,
                     .term = c->term,
                     .index = index,
                     .index_term = index >= c->log.before
                                       ? core_log_term(&c->log, index)
                                       : raft_terms_at(&c->terms, index),
                     .commit = p->told,
                     .entries = entries,
                     .count = count});
}

/* Up to where entries may be sent now. C5: not a change of members that is not
 * on our own disk. */
static uint64_t sendable(const struct raft_core *c)
{
    uint64_t newest =
        c->member_count > 0 ? c->members[c->member_count - 1].index : 0;

    return newest > c->stored ? newest - 1 : core_log_last(&c->log);
}

/* How many of the entries behind next fit into a message, and into what may be
 * in flight. */
static size_t batch(const struct raft_core *c, const struct core_peer *p,
                    uint64_t last)
{
    uint64_t from = p->match > p->sure ? p->match : p->sure;
    uint64_t flying = p->next - 1 - from;
    uint64_t bytes = core_log_bytes(&c->log, from, p->next - 1);
    size_t n = 0;

    if (from < c->log.before) {
        return 0; /* only what is in memory can be weighed */
    }
    while (p->next + n <= last && flying + n < RAFT_CORE_FLIGHT_ENTRIES) {
        uint64_t more =
            core_log_bytes(&c->log, p->next - 1, p->next + (uint64_t)n);
        if ((n > 0 && more > RAFT_CORE_BATCH_BYTES) ||
            (flying + n > 0 && bytes + more > RAFT_CORE_FLIGHT_BYTES)) {
            break;
        }
        n++;
    }
    return n;
}

static void feed(struct raft_core *c, struct core_peer *p)
{
    /* Time comes a little early or late. */
    uint32_t every_ms = c->o.heartbeat_ms - c->o.heartbeat_ms / 4;
    bool beat = p->now || c->now - p->sent_ms >= every_ms;
    size_t n;

    if (p->state == CORE_SNAPSHOT ||
        (p->next <= c->log.before && p->next <= core_lag_oldest(c))) {
        core_lag_offer(c, p);
    } else if (p->state == CORE_STREAM && p->next <= c->log.before) {
        core_lag_load(c, p);
    }
    while (p->state == CORE_STREAM && (n = batch(c, p, sendable(c))) > 0) {
        core_lead_send(c, p, p->next - 1, core_log_at(&c->log, p->next), n);
        p->next += n;
    }
    if (beat) { /* it tells a lost message, too */
        core_lead_send(c, p,
                       p->state == CORE_SNAPSHOT ? c->base.index : p->next - 1,
                       NULL, 0);
        p->sent_ms = c->now;
        p->now = false;
    }
}

/* ---- reads ---- */

bool raft_core_round_is_due(uint64_t open, uint64_t age_ms)
{
    return open == 0 || (open < ROUNDS_OPEN_MAX && age_ms >= ROUND_GAP_MS);
}

/* A question that carries the asker's term says what an answer to CONFIRM would
 * say: after the read began, that member had seen no later term. */
static bool asker_confirms(struct raft_core *c, const struct raft_event *e)
{
    const struct core_peer *p = core_peer(c, e->server);

    return p != NULL && p->votes &&
           (e->term == c->term || !core_holds(c, RAFT_RULE_ASKER_TERM)) &&
           core_settled(c) && core_majority(c, 1, true);
}

/* The asker cannot read until it knows that the index is committed. Without a
 * new entry, only the next heartbeat would tell it. */
static void grant_read(struct raft_core *c, const struct core_read *r)
{
    struct core_peer *p = core_peer(c, r->asker);

    if (p != NULL && p->state == CORE_STREAM && p->told < r->index) {
        p->now = true;
    }
    answer_read(c, r->read, r->index, true);
}

void core_lead_read(struct raft_core *c, const struct raft_event *e)
{
    struct core_read r = {.read = e->read, .asker = e->server};

    if (asker_confirms(c, e)) {
        r.index = c->commit;
        grant_read(c, &r);
    } else if (c->state == RAFT_LEADER && c->read_count < RAFT_CORE_READS_MAX) {
        c->reads[c->read_count++] = r;
    } else {
        answer_read(c, r.read, 0, false);
    }
}

void core_lead_confirmed(struct raft_core *c, const struct raft_message *m)
{
    struct core_peer *p = answered(c, m);

    if (p != NULL && m->round > p->round && m->round <= c->round) {
        p->round = m->round;
    }
}

static void ask_round(struct raft_core *c)
{
    c->round_ms = c->now;
    for (unsigned i = 0; i < c->peer_count; i++) {
        if (c->peers[i].votes && c->peers[i].round < c->round) {
            core_send(c, &(struct raft_message){.type = RAFT_CONFIRM,
                                                .peer = c->peers[i].id,
                                                .term = c->term,
                                                .round = c->round});
        }
    }
}

/* A member that confirms a round confirms all earlier ones with it. */
static bool round_confirmed(const struct raft_core *c, uint64_t round)
{
    unsigned n = 0;

    for (unsigned i = 0; i < c->peer_count; i++) {
        n += c->peers[i].votes && c->peers[i].round >= round;
    }
    return core_majority(c, n, true) || !core_holds(c, RAFT_RULE_READ_MAJORITY);
}

/* 6.4: the index is of the moment of the question, the round begins after it.
 * A round serves all who asked before it. */
static void settle_reads(struct raft_core *c)
{
    size_t kept = 0;
    bool waits = false;

    while (c->confirmed < c->round && round_confirmed(c, c->confirmed + 1)) {
        c->confirmed++;
    }
    for (size_t i = 0; i < c->read_count; i++) {
        struct core_read r = c->reads[i];
        if (r.round == 0 &&
            (core_settled(c) || !core_holds(c, RAFT_RULE_READ_TERM))) {
            r.index = c->commit;
            r.round = c->round + 1;
        }
        if (r.round != 0 && r.round <= c->confirmed) {
            grant_read(c, &r);
            continue;
        }
        waits = waits || r.round > c->round;
        c->reads[kept++] = r;
    }
    c->read_count = kept;
    if (waits &&
        raft_core_round_is_due(c->round - c->confirmed, c->now - c->round_ms)) {
        c->round++;
        ask_round(c);
        settle_reads(c); /* alone, it is a majority */
    } else if (c->confirmed < c->round &&
               c->now - c->round_ms >= c->o.heartbeat_ms) {
        ask_round(c);
    }
}

void core_lead_settle(struct raft_core *c)
{
    commit(c);
    core_change_settle(c);
    if (c->state != RAFT_LEADER) {
        return;
    }
    settle_reads(c);
    for (unsigned i = 0; i < c->peer_count; i++) {
        note_held(c, &c->peers[i]);
        if (c->peers[i].gets) {
            feed(c, &c->peers[i]);
        }
    }
    c->need = core_lag_need(c);
}
