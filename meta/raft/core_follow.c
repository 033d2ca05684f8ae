/* What a leader sends: dissertation 3.5, 3.6, 5.3. */
#include "base/check.h"
#include "meta/raft/core_internal.h"
#include "meta/raft/raft_entry.h"

/* What the leader may count on: stored, and the same as its own. All that is
 * committed every leader has (3.6.3). */
static void acknowledge(struct raft_core *c)
{
    uint64_t same = c->vouched > c->commit ? c->vouched : c->commit;
    uint64_t index = c->installing ? 0 : c->stored;

    if (!core_holds(c, RAFT_RULE_STORED_ENTRIES)) {
        index = core_log_last(&c->log);
    }
    if (index > same && core_holds(c, RAFT_RULE_VOUCHED)) {
        index = same;
    }
    core_send(c, &(struct raft_message){.type = RAFT_APPENDED,
                                        .peer = c->leader,
                                        .term = c->term,
                                        .index = index});
}

/* 3.5: one answer for all entries of the term that does not fit. */
static uint64_t where_to_go_on(const struct raft_core *c, uint64_t index)
{
    uint64_t last = core_log_last(&c->log);
    uint64_t term = core_log_term(&c->log, index);

    if (index > last) {
        return last;
    }
    while (index > c->commit && core_log_term(&c->log, index) == term) {
        index--;
    }
    return index;
}

static void refuse(struct raft_core *c, const struct raft_message *m,
                   uint64_t index)
{
    core_send(c, &(struct raft_message){.type = RAFT_APPENDED,
                                        .peer = m->peer,
                                        .term = c->term,
                                        .rejected = index, /* C3 */
                                        .index = where_to_go_on(c, index)});
}

/* False: it is of a leader that is none any more. */
static bool hear(struct raft_core *c, const struct raft_message *m)
{
    if (m->term < c->term && core_holds(c, RAFT_RULE_OLD_TERM)) {
        return false;
    }
    if (m->term > c->term || c->state != RAFT_FOLLOWER) {
        if (c->state == RAFT_LEADER && m->term == c->term) {
            c->out->wrong = "another member is leader in the same term";
        }
        core_step_down(c, m->term);
    }
    c->leader = m->peer;
    c->heard_ms = c->now;
    core_wait(c);
    return true;
}

/* Entries that are there already stay, so a message that comes late or twice
 * takes nothing back. */
static void take_entries(struct raft_core *c, const struct raft_message *m,
                         size_t skip)
{
    for (size_t i = skip; i < m->count; i++) {
        struct raft_entry *e = m->entries[i];
        uint64_t term = core_log_term(&c->log, e->index);

        if (e->index <= core_log_last(&c->log)) {
            if (term == e->term || !core_holds(c, RAFT_RULE_CONFLICT)) {
                continue;
            }
            if (e->index <= c->commit) {
                c->out->wrong =
                    "the leader's entry conflicts with a committed one";
                return;
            }
            core_cut(c, e->index);
        }
        core_append(c, raft_entry_ref(e));
    }
}

void core_follow_append(struct raft_core *c, const struct raft_message *m)
{
    uint64_t end = m->index + m->count;
    uint64_t before = c->log.before;
    bool fits = m->index < before || /* C8 */
                core_log_term(&c->log, m->index) == m->index_term;

    if (!hear(c, m)) {
        refuse(c, m, m->index);
        return;
    }
    if (c->installing) {
        acknowledge(c); /* that it was heard */
        return;
    }
    if (m->index > core_log_last(&c->log) ||
        (!fits && core_holds(c, RAFT_RULE_MATCH))) {
        refuse(c, m, m->index);
        return;
    }
    take_entries(c, m, m->index < before ? before - m->index : 0);
    if (end > c->vouched) {
        c->vouched = end;
    }
    if (!core_holds(c, RAFT_RULE_COMMIT_BOUND)) {
        end = core_log_last(&c->log);
    }
    end = m->commit < end ? m->commit : end;
    if (end > c->commit) {
        c->commit = end;
    }
    if (m->count == 0 || c->stored >= m->index + m->count ||
        !core_holds(c, RAFT_RULE_STORED_ENTRIES)) {
        acknowledge(c); /* else when it is stored */
    }
}

void core_follow_stored(struct raft_core *c)
{
    if (c->state == RAFT_FOLLOWER && c->leader != 0) {
        acknowledge(c);
    }
}

/* ---- snapshots ---- */

static bool has_already(const struct raft_core *c, const struct raft_base *b)
{
    return core_holds(c, RAFT_RULE_NEWER_SNAPSHOT) &&
           (b->index <= c->commit ||
            core_log_term(&c->log, b->index) == b->term);
}

static void commit_base(struct raft_core *c, const struct raft_base *b)
{
    if (b->index > c->commit) {
        c->commit = b->index; /* or there would be no snapshot of it */
    }
}

void core_follow_snapshot(struct raft_core *c, const struct raft_message *m)
{
    if (!hear(c, m)) {
        refuse(c, m, m->base->index);
    } else if (c->installing || c->fetching) {
        acknowledge(c); /* that it was heard */
    } else if (has_already(c, m->base)) {
        commit_base(c, m->base);
        acknowledge(c);
    } else {
        raft_base_close(&c->coming);
        raft_base_copy(&c->coming, m->base);
        c->fetching = true;
        c->out->fetch = &c->coming;
        c->out->fetch_from = m->peer;
    }
}

/* The log begins behind the snapshot. What stood there is no part of any
 * leader's log, or it would have gone on from it. */
void core_follow_fetched(struct raft_core *c)
{
    const struct raft_base *b = &c->coming;

    if (!c->fetching) {
        return;
    }
    c->fetching = false;
    if (c->state == RAFT_LEADER) {
        return; /* it has all */
    }
    if (has_already(c, b)) {
        commit_base(c, b); /* the log was faster */
        return;
    }
    if (core_log_last(&c->log) >= b->index) {
        core_cut(c, b->index > c->log.before ? b->index : c->log.before + 1);
    }
    core_log_reset(&c->log, b->index, b->term);
    core_base(c, b);
    c->installing = true;
    c->out->install = b;
    if (c->state == RAFT_CANDIDATE) {
        core_step_down(c, c->term);
    }
}

void core_follow_installed(struct raft_core *c)
{
    CHECK(c->installing);
    c->installing = false;
    raft_base_close(&c->base);
    c->base = c->coming;
    c->coming = (struct raft_base){0};
    c->stored = c->commit = c->applied = c->base.index;
    core_follow_stored(c);
}
