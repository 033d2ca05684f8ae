/* Who is a member, and who leads: dissertation 3.10, 4.1, 4.2. */
#include "meta/raft/core_internal.h"
#include "meta/raft/raft_entry.h"

/* 4.2.1: a member votes once it has, within an election timeout, all that was
 * in the log when that began. */
#define ROUNDS_MAX 10
#define CATCH_UP_MS 30000

/* ---- members ---- */

static void end_change(struct raft_core *c, enum raft_outcome outcome)
{
    c->out->changed = outcome;
    c->change = (struct core_change){0};
}

/* Takes @next. */
static void append_members(struct raft_core *c, struct raft_servers next)
{
    struct raft_entry *e = raft_servers_encode(&next);

    raft_servers_close(&next);
    e->index = core_log_last(&c->log) + 1;
    e->term = c->term;
    c->change.index = e->index;
    core_append(c, e);
    core_make_peers(c);
}

static void begin_round(struct raft_core *c)
{
    c->change.rounds++;
    c->change.round_ms = c->now;
    c->change.round_end = core_log_last(&c->log);
}

/* 4.1: one change at a time, so that any two majorities have a member in
 * common. */
static bool may_change(const struct raft_core *c)
{
    bool under_way =
        c->change.on || (c->member_count > 0 &&
                         c->members[c->member_count - 1].index > c->commit);

    return c->state == RAFT_LEADER && c->heir == 0 &&
           (!under_way || !core_holds(c, RAFT_RULE_ONE_CHANGE)) &&
           (core_settled(c) || !core_holds(c, RAFT_RULE_CHANGE_TERM));
}

void core_change_begin(struct raft_core *c, const struct raft_event *e)
{
    const struct raft_servers *now = raft_core_servers(c);
    const struct raft_server *v = raft_servers_find(now, e->server);
    bool votes = !e->remove && e->role == RAFT_VOTER;
    struct raft_servers next;

    if (!may_change(c) || (v == NULL && now->count == RAFT_SERVERS_MAX) ||
        (votes && raft_servers_voters(now) >= RAFT_VOTERS_MAX)) {
        c->out->changed = RAFT_REFUSED;
        return;
    }
    if (e->remove ? v == NULL : v != NULL && v->role == e->role) {
        c->out->changed = RAFT_DONE;
        return;
    }
    raft_servers_copy(&next, now);
    if (e->remove) {
        raft_servers_remove(&next, e->server);
    } else if (v == NULL) {
        raft_servers_add(&next, e->server, e->address, RAFT_SPARE);
    }
    c->change = (struct core_change){
        .on = true, .server = e->server, .begun_ms = c->now};
    if (v == NULL || e->remove) {
        append_members(c, next);
    } else if (votes) {
        raft_servers_close(&next);
        core_make_peers(c);
        begin_round(c);
    } else {
        raft_servers_find(&next, e->server)->role = e->role;
        append_members(c, next);
    }
}

static void promote(struct raft_core *c)
{
    struct raft_servers next;

    raft_servers_copy(&next, raft_core_servers(c));
    raft_servers_find(&next, c->change.server)->role = RAFT_VOTER;
    append_members(c, next);
}

static void catch_up(struct raft_core *c)
{
    const struct core_peer *p = core_peer(c, c->change.server);

    if (p == NULL || c->now - c->change.begun_ms > CATCH_UP_MS) {
        end_change(c, RAFT_REFUSED);
    } else if (p->match < c->change.round_end || p->forgot != 0) {
        return;
    } else if (c->now - c->change.round_ms <= c->o.election_ms) {
        promote(c);
    } else if (c->change.rounds == ROUNDS_MAX) {
        end_change(c, RAFT_REFUSED);
    } else {
        begin_round(c);
    }
}

/* ---- who leads ---- */

void core_change_hand_over(struct raft_core *c, uint64_t to)
{
    if (c->state != RAFT_LEADER || to == c->o.id || c->heir != 0 ||
        c->change.on || !raft_servers_vote(raft_core_servers(c), to)) {
        c->out->handed_over = RAFT_REFUSED;
        return;
    }
    c->heir = to;
    c->heir_until_ms = c->now + c->o.election_ms;
    c->heir_sent_ms = 0;
}

/* 3.10: nothing new is proposed, the heir gets all there is, and stands. C7 */
static void hand_over(struct raft_core *c)
{
    const struct core_peer *p = core_peer(c, c->heir);
    uint64_t last = core_log_last(&c->log);

    if (p == NULL || c->now >= c->heir_until_ms) {
        c->heir = 0;
        c->out->handed_over = RAFT_REFUSED;
    } else if (p->match == last &&
               (c->heir_sent_ms == 0 ||
                c->now - c->heir_sent_ms >= c->o.heartbeat_ms)) {
        c->heir_sent_ms = c->now;
        core_send(c, &(struct raft_message){
                         .type = RAFT_STAND,
                         .peer = p->id,
                         .term = c->term,
                         .index = last,
                         .index_term = core_log_last_term(&c->log)});
    }
}

void core_change_end(struct raft_core *c)
{
    if (c->change.on) {
        end_change(c, c->change.index != 0 ? RAFT_UNKNOWN : RAFT_REFUSED);
    }
    if (c->heir != 0) {
        c->heir = 0;
        c->out->handed_over = RAFT_DONE;
    }
}

void core_change_settle(struct raft_core *c)
{
    const struct raft_servers *now;

    if (c->change.on && c->change.index == 0) {
        catch_up(c);
    } else if (c->change.on && c->change.index <= c->commit) {
        end_change(c, RAFT_DONE);
        core_make_peers(c);
    }
    if (c->heir != 0) {
        hand_over(c);
    }
    now = raft_core_servers(c);
    if (!raft_servers_vote(now, c->o.id) && !c->change.on && core_settled(c)) {
        core_step_down(c, c->term); /* 4.2.2 */
    }
}
