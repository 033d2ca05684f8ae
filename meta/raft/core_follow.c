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
    core_forgot_answer(c, (struct raft_message){.type = RAFT_APPENDED,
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
    struct raft_message answer = {.type = RAFT_APPENDED,
                                  .peer = m->peer,
                                  .term = c->term,
                                  .rejected = index, /* C3 */
                                  .index = where_to_go_on(c, index)};

    if (m->term < c->term) {
        core_send(c, &answer); /* it only makes the sender step down */
    } else {
        core_forgot_answer(c, answer);
    }
}

static bool contradicts(const struct raft_core *c, uint64_t index,
                        uint64_t term)
{
    struct raft_term entry = {.term = term, .first = index, .last = index};

    return term != 0 &&
           raft_terms_contradict(&c->terms, core_committed(c), &entry);
}

/* F6: does the leader's log lack what is committed here? */
static bool has_diverged(const struct raft_core *c,
                         const struct raft_message *m)
{
    bool diverged = m->base != NULL
                        ? contradicts(c, m->base->index, m->base->term)
                        : contradicts(c, m->index, m->index_term);
    bool compares =
        m->base == NULL || core_holds(c, RAFT_RULE_DIVERGED_SNAPSHOT);

    for (size_t i = 0; i < m->count && !diverged; i++) {
        diverged = contradicts(c, m->entries[i]->index, m->entries[i]->term);
    }
    for (unsigned i = 0; compares && i < m->note.term_count && !diverged; i++) {
        diverged = raft_terms_contradict(&c->terms, core_committed(c),
                                         &m->note.terms[i]);
    }
    return diverged;
}

/* Returns false if @m is not to be followed. */
static bool hear(struct raft_core *c, const struct raft_message *m)
{
    if (m->term < c->term && core_holds(c, RAFT_RULE_OLD_TERM)) {
        return false;
    }
    if (has_diverged(c, m)) {
        c->out->wrong = RAFT_CORE_DIVERGED;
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
    core_forgot_heard(c, m);
    return c->leader != 0;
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
            if (e->index <= core_committed(c)) { /* older than all terms */
                c->out->wrong = RAFT_CORE_DIVERGED;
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
    if (m->count == 0) { /* large messages come without their notes */
        c->need = m->note.need;
        c->leader_commit = m->note.commit;
        core_fitness_heartbeat(c, &m->note.health);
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

static void keep_terms(struct raft_terms *to, const struct raft_note *from)
{
    for (to->count = 0; to->count < from->term_count; to->count++) {
        to->list[to->count] = from->terms[to->count];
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
        keep_terms(&c->coming_terms, &m->note);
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
    c->filed_after = b->index;
    raft_terms_keep(&c->terms, core_committed(c));
    if (c->coming_terms.count > 0) {
        c->terms = c->coming_terms;
    }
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
