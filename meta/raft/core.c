#include "meta/raft/core.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/raft/core_internal.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_vote.h"

/* ---- what is given out ---- */

static void give_message(struct raft_actions *out, const struct raft_message *m)
{
    if (out->message_count == out->message_room) {
        out->message_room = out->message_room * 2 + 16;
        out->messages = mem_realloc(out->messages,
                                    out->message_room * sizeof *out->messages);
    }
    out->messages[out->message_count++] = *m;
}

void core_send(struct raft_core *c, const struct raft_message *m)
{
    if (!c->unsaved || !core_holds(c, RAFT_RULE_STORED_VOTE)) {
        give_message(c->out, m);
    } else if (c->held_count < CORE_HELD_MAX && m->count == 0) {
        c->held[c->held_count++] = *m;
    }
}

static void write_note(struct raft_core *c, struct raft_message *m)
{
    const struct core_peer *p = core_peer(c, m->peer);
    unsigned from = m->type == RAFT_SNAPSHOT ? 0 : c->terms.count;
    struct raft_health health = core_fitness_note(c, p);

    if (m->type == RAFT_APPENDED && c->forgot.nonce == 0 &&
        health.fitness == RAFT_FIT && health.delay_ms == 0) {
        return;
    }
    while (m->type == RAFT_APPEND && from > 0 &&
           c->terms.list[from - 1].last >= m->index) {
        from--;
    }
    m->note = (struct raft_note){.present = true,
                                 .forgot = c->forgot.nonce,
                                 .terms = c->terms.list + from,
                                 .term_count = c->terms.count - from,
                                 .need = c->need,
                                 .commit = c->commit,
                                 .health = health};
    if (p != NULL) {
        m->note.held = p->held;
    }
    if (p != NULL && c->state == RAFT_LEADER && p->abstains != 0) {
        m->note.admitted = p->abstains;
        m->note.target = c->first;
    }
}

void core_save(struct raft_core *c, uint64_t term, uint64_t vote)
{
    if (term != c->term) {
        c->held_count = 0; /* nobody waits for what an older term has to say */
        c->vouched = 0;
    }
    c->term = term;
    c->vote = vote;
    c->unsaved = true;
    c->out->save = true;
    c->out->term = term;
    c->out->vote = vote;
}

static void saved(struct raft_core *c, const struct raft_event *e)
{
    if (e->term != c->term || e->server != c->vote || !c->unsaved) {
        return; /* another is on its way */
    }
    c->unsaved = false;
    for (unsigned i = 0; i < c->held_count; i++) {
        give_message(c->out, &c->held[i]);
    }
    c->held_count = 0;
    core_vote_saved(c);
}

void raft_actions_close(struct raft_actions *a)
{
    free(a->messages);
    free(a->reads);
    *a = (struct raft_actions){0};
}

/* ---- members ---- */

const struct raft_servers *raft_core_servers(const struct raft_core *c)
{
    static const struct raft_servers none;
    size_t at = c->member_count;

    while (at > 1 && !core_holds(c, RAFT_RULE_NEWEST_MEMBERS) &&
           c->members[at - 1].index > c->commit) {
        at--;
    }
    return at > 0 ? &c->members[at - 1].servers : &none;
}

/* Takes @servers. */
static void push_members(struct raft_core *c, uint64_t index,
                         struct raft_servers servers)
{
    if (c->member_count == c->member_room) {
        c->member_room = c->member_room * 2 + 4;
        c->members =
            mem_realloc(c->members, c->member_room * sizeof *c->members);
    }
    c->members[c->member_count++] =
        (struct core_members){.index = index, .servers = servers};
}

static void drop_members(struct raft_core *c, size_t from, size_t n)
{
    if (n == 0) {
        return;
    }
    for (size_t i = from; i < from + n; i++) {
        raft_servers_close(&c->members[i].servers);
    }
    c->member_count -= n;
    memmove(c->members + from, c->members + from + n,
            (c->member_count - from) * sizeof *c->members);
}

static size_t members_at(const struct raft_core *c, uint64_t index)
{
    size_t at = c->member_count;

    while (at > 1 && c->members[at - 1].index > index) {
        at--;
    }
    return at > 0 ? at - 1 : 0;
}

void core_base(struct raft_core *c, const struct raft_base *b)
{
    struct raft_servers servers;

    drop_members(c, 0, c->member_count);
    raft_servers_copy(&servers, &b->servers);
    push_members(c, b->servers_index, servers);
    raft_terms_keep(&c->terms, b->index);
    raft_terms_add(&c->terms, b->index, b->term, 0);
}

static struct core_peer *find_peer(struct core_peer *peers, unsigned count,
                                   uint64_t id)
{
    for (unsigned i = 0; i < count; i++) {
        if (peers[i].id == id) {
            return &peers[i];
        }
    }
    return NULL;
}

struct core_peer *core_peer(struct raft_core *c, uint64_t id)
{
    return find_peer(c->peers, c->peer_count, id);
}

void core_make_peers(struct raft_core *c)
{
    const struct raft_servers *s = raft_core_servers(c);
    struct core_peer *peers = mem_calloc(s->count + 1, sizeof *peers);
    unsigned n = 0;

    for (unsigned i = 0; i < s->count; i++) {
        const struct raft_server *v = &s->list[i];
        const struct core_peer *known = core_peer(c, v->id);
        struct core_peer *p = &peers[n];

        if (v->id == c->o.id) {
            continue;
        }
        *p = known != NULL
                 ? *known
                 : (struct core_peer){.id = v->id,
                                      .next = core_log_last(&c->log) + 1,
                                      .needs = core_log_last(&c->log),
                                      .heard_ms = c->now,
                                      .answered_ms = c->now,
                                      .now = true};
        p->votes = v->role == RAFT_VOTER;
        p->gets = v->role != RAFT_SPARE ||
                  (c->change.on && c->change.server == v->id); /* C4 */
        n++;
    }
    free(c->peers);
    c->peers = peers;
    c->peer_count = n;
}

bool core_majority(const struct raft_core *c, unsigned others, bool itself)
{
    const struct raft_servers *s = raft_core_servers(c);

    return others + (itself && raft_servers_vote(s, c->o.id)) >
           raft_servers_voters(s) / 2;
}

/* ---- the log ---- */

void core_append(struct raft_core *c, struct raft_entry *e)
{
    struct raft_servers servers;

    core_log_push(&c->log, e);
    raft_terms_add(&c->terms, e->index, e->term,
                   e->type == RAFT_ENTRY_NOTHING && e->len == RAFT_ENTRY_UNIT
                       ? load_u64(e->data)
                       : 0);
    if (c->append_first == 0) {
        c->append_first = e->index;
    }
    if (e->type == RAFT_ENTRY_MEMBERS) {
        if (!raft_servers_decode(&servers, e->data, e->len)) {
            c->out->wrong = "the membership entry in the log cannot be decoded";
            return;
        }
        push_members(c, e->index, servers);
    }
}

void core_cut(struct raft_core *c, uint64_t index)
{
    size_t at = c->member_count;

    c->out->cut = index;
    core_log_truncate(&c->log, index);
    raft_terms_keep(&c->terms, index - 1);
    if (c->stored >= index) {
        c->stored = index - 1;
    }
    if (core_holds(c, RAFT_RULE_LAST_WRITE)) {
        c->cut_term = c->term;
    }
    while (at > 1 && c->members[at - 1].index >= index) {
        at--;
    }
    drop_members(c, at, c->member_count - at);
}

static void stored(struct raft_core *c, const struct raft_event *e)
{
    uint64_t last = core_log_last(&c->log);
    uint64_t index = e->index < last ? e->index : last;

    if (c->installing || e->term < c->cut_term || index <= c->stored) {
        return;
    }
    c->stored = index;
    core_follow_stored(c);
}

bool raft_core_base(const struct raft_core *c, uint64_t index,
                    struct raft_base *out)
{
    size_t at = core_holds(c, RAFT_RULE_SNAPSHOT_MEMBERS) ? members_at(c, index)
                                                          : c->member_count - 1;

    if (c->installing || index > c->applied || index < c->base.index ||
        index == 0) {
        return false;
    }
    *out = (struct raft_base){.index = index,
                              .term = core_log_term(&c->log, index),
                              .servers_index = c->members[at].index};
    raft_servers_copy(&out->servers, &c->members[at].servers);
    return true;
}

static void snapshot_put(struct raft_core *c, const struct raft_event *e)
{
    const struct raft_base *b = e->base;
    uint64_t cut = e->index < b->index ? e->index : b->index;

    if (b->index < c->base.index || c->installing) {
        return; /* one of another member was faster */
    }
    raft_base_close(&c->base);
    raft_base_copy(&c->base, b);
    drop_members(c, 0, members_at(c, b->index));
    core_log_cut(&c->log, cut);
    if (cut > c->filed_after + e->filed) {
        c->filed_after = cut - e->filed;
    }
}

/* ---- events ---- */

uint64_t core_random(struct raft_core *c)
{
    uint64_t z = (c->random += 0x9e3779b97f4a7c15ull); /* splitmix64 */

    z = (z ^ (z >> 30)) * 0xbf58476d1ce4e5b9ull;
    z = (z ^ (z >> 27)) * 0x94d049bb133111ebull;
    return z ^ (z >> 31);
}

void core_wait(struct raft_core *c)
{
    c->deadline_ms =
        c->now + c->o.election_ms + core_random(c) % (c->o.election_ms + 1);
}

void core_step_down(struct raft_core *c, uint64_t term)
{
    if (c->state == RAFT_LEADER) {
        if (term > c->term && !core_holds(c, RAFT_RULE_STEP_DOWN)) {
            core_save(c, term, 0);
            return;
        }
        core_lead_end(c);
    }
    if (c->state != RAFT_FOLLOWER) {
        core_wait(c);
    }
    c->state = RAFT_FOLLOWER;
    c->leader = 0;
    if (term > c->term) {
        core_save(c, term, 0);
    }
}

static void receive(struct raft_core *c, const struct raft_message *m)
{
    core_forgot_check(c, m);
    switch (m->type) {
        case RAFT_APPEND:
            core_follow_append(c, m);
            break;
        case RAFT_SNAPSHOT:
            core_follow_snapshot(c, m);
            break;
        case RAFT_APPENDED:
            core_lead_appended(c, m);
            break;
        case RAFT_ASK_VOTE:
            core_vote_asked(c, m);
            break;
        case RAFT_VOTE:
            core_vote_got(c, m);
            break;
        case RAFT_STAND:
            core_vote_stand(c, m);
            break;
        case RAFT_CONFIRM:
        case RAFT_ASK_TARGET:
            break; /* the network answers */
        case RAFT_TARGET:
            core_forgot_target(c, m);
            break;
        case RAFT_CONFIRMED:
            core_lead_confirmed(c, m);
    }
}

static void take(struct raft_core *c, const struct raft_event *e)
{
    switch (e->type) {
        case RAFT_TIME:
            core_fitness_time(c, &e->machine);
            if (c->state == RAFT_LEADER) {
                core_lead_time(c);
            } else {
                core_vote_time(c);
            }
            break;
        case RAFT_RECEIVE:
            receive(c, e->message);
            break;
        case RAFT_SAVED:
            saved(c, e);
            break;
        case RAFT_STORED:
            stored(c, e);
            break;
        case RAFT_PROPOSE:
            core_lead_propose(c, e);
            break;
        case RAFT_READ:
            core_lead_read(c, e);
            break;
        case RAFT_CHANGE:
            core_change_begin(c, e);
            break;
        case RAFT_HAND_OVER:
            core_change_hand_over(c, e->server);
            break;
        case RAFT_SNAPSHOT_PUT:
            snapshot_put(c, e);
            break;
        case RAFT_FETCHED:
            core_follow_fetched(c);
            break;
        case RAFT_NOT_FETCHED:
            c->fetching = false;
            break;
        case RAFT_LOADED:
            core_lag_loaded(c, e);
            break;
        case RAFT_INSTALLED:
            core_follow_installed(c);
    }
}

/* What is committed is applied once it is on this member's disk, too: its state
 * machine is never ahead of its log. */
static void give_committed(struct raft_core *c)
{
    uint64_t to = c->commit < c->stored ? c->commit : c->stored;

    if (!c->installing && to > c->applied) {
        c->applied = to;
        c->out->apply = to;
    }
}

/* Once for each term, so that it is known when a snapshot replaces it. */
static void save_terms(struct raft_core *c)
{
    uint64_t term = core_log_term(&c->log, c->commit);

    if (term > c->terms_saved && !c->o.alone) {
        c->terms_saved = term;
        c->out->save_terms = true;
    }
}

static void begin_step(struct raft_core *c, const struct raft_event *e,
                       struct raft_actions *out)
{
    *out = (struct raft_actions){.messages = out->messages,
                                 .message_room = out->message_room,
                                 .reads = out->reads,
                                 .read_room = out->read_room};
    c->out = out;
    c->append_first = 0;
    if (e->now_ms > c->now) {
        c->now = e->now_ms;
    }
    if (c->found) {
        c->found = false;
        core_save(c, c->term, c->vote);
    }
}

void raft_core_step(struct raft_core *c, const struct raft_event *e,
                    struct raft_actions *out)
{
    begin_step(c, e, out);
    core_fitness_watch_leader(c);
    take(c, e);
    if (c->state == RAFT_LEADER) {
        core_lead_settle(c);
    }
    give_committed(c);
    save_terms(c);
    for (size_t i = 0; i < out->message_count; i++) {
        write_note(c, &out->messages[i]);
    }
    if (c->append_first != 0 && c->append_first <= core_log_last(&c->log)) {
        out->append = core_log_at(&c->log, c->append_first);
        out->append_count = core_log_last(&c->log) - c->append_first + 1;
        out->append_term = c->term;
    }
    c->out = NULL;
}

/* ---- what it knows ---- */

bool core_settled(const struct raft_core *c)
{
    return c->state == RAFT_LEADER && c->commit >= c->first;
}

void raft_core_see(const struct raft_core *c, struct raft_core_view *out)
{
    bool heard = c->state != RAFT_FOLLOWER ||
                 c->now - c->heard_ms < 2 * (uint64_t)c->o.election_ms;
    bool forgot = c->forgot.nonce != 0;
    bool confirms = !forgot || !core_holds(c, RAFT_RULE_FORGOT_READ);

    *out = (struct raft_core_view){.state = c->state,
                                   .term = c->term,
                                   .vote = c->vote,
                                   .leader = heard ? c->leader : 0,
                                   .last = core_log_last(&c->log),
                                   .stored = c->stored,
                                   .commit = c->commit,
                                   .settled = core_settled(c),
                                   .changing = c->change.on,
                                   .handing_over = c->heir != 0,
                                   .forgot = forgot,
                                   .read_term = confirms ? c->term : 0,
                                   .leader_commit = c->leader_commit,
                                   .fitness = raft_fitness_of(&c->fitness.own),
                                   .stalled_ms = c->fitness.own.stalled_ms,
                                   .failed_term = c->fitness.failed_term};
}

void raft_core_vote(const struct raft_core *c, struct raft_vote *out)
{
    *out = (struct raft_vote){.term = c->term,
                              .vote = c->vote,
                              .forgot = c->forgot.nonce != 0,
                              .terms = c->terms};
    raft_terms_keep(&out->terms, c->commit);
}

struct raft_entry *raft_core_entry(const struct raft_core *c, uint64_t index)
{
    struct raft_entry *const *e = core_log_at(&c->log, index);

    return e != NULL ? *e : NULL;
}

uint64_t raft_core_term(const struct raft_core *c, uint64_t index)
{
    return core_log_term(&c->log, index);
}

/* ---- its life ---- */

struct raft_core *raft_core_new(const struct raft_core_options *options,
                                const struct raft_core_saved *saved,
                                uint64_t now_ms)
{
    struct raft_core *c = mem_alloc(sizeof *c);
    struct raft_actions none = {0};

    CHECK(options->id != 0 && options->election_ms > options->heartbeat_ms);
    c->o = *options;
    c->random = options->seed;
    c->now = now_ms;
    c->term = saved->term;
    c->vote = saved->vote;
    c->found = c->term > 0;
    c->out = &none;
    if (saved->base != NULL) {
        if (saved->terms != NULL) {
            c->terms = *saved->terms;
        }
        raft_base_copy(&c->base, saved->base);
        core_base(c, &c->base);
        core_log_reset(&c->log, c->base.index, c->base.term);
        c->commit = c->applied = c->base.index;
        c->terms_saved = c->base.term;
        c->filed_after = c->base.index - saved->filed;
    }
    for (size_t i = 0; i < saved->count; i++) {
        CHECK(saved->entries[i]->index == core_log_last(&c->log) + 1);
        core_append(c, raft_entry_ref(saved->entries[i]));
    }
    c->stored = core_log_last(&c->log);
    if (core_holds(c, RAFT_RULE_DIVERGED_APPLIED)) {
        c->applied_before =
            saved->applied < c->stored ? saved->applied : c->stored;
    }
    /* Until a leader says otherwise, all that is there is needed. */
    c->need = (struct raft_need){c->o.id, core_lag_oldest(c)};
    core_forgot_open(c, saved);
    core_wait(c);
    if (core_majority(c, 0, true)) {
        c->deadline_ms = now_ms; /* there is nobody to wait for */
        c->commit = c->o.alone ? c->stored : c->commit;
    }
    c->out = NULL;
    return c;
}

void raft_core_free(struct raft_core *c)
{
    if (c == NULL) {
        return;
    }
    core_log_close(&c->log);
    drop_members(c, 0, c->member_count);
    free(c->members);
    free(c->peers);
    raft_base_close(&c->base);
    raft_base_close(&c->coming);
    raft_base_close(&c->offered);
    free(c);
}
