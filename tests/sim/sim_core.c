/* A member that runs the core and its driver. What stands around them here is
 * struct raft_io, over a disk that is memory: the log's writer and the keeper
 * are two queues of writes, each of which takes its time. */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/db/meta_db.h"
#include "meta/raft/driver.h"
#include "meta/raft/raft_entry.h"
#include "tests/sim/sim.h"

#define ROOM_AGAIN_MS 250 /* a write that found none (raft_room.c) */

enum write_kind {
    WRITE_VOTE,
    WRITE_TRUNCATE,
    WRITE_APPEND,
    WRITE_CUT,     /* behind a snapshot of ours */
    WRITE_EMPTY,   /* all before it is done: a snapshot may be installed */
    WRITE_REPLACE, /* the log by that snapshot */
    WRITE_LOAD,    /* the writer reads, too */
    KEEP_OWN,      /* a snapshot */
    KEEP_OTHER,    /* ... of another member */
};

struct write {
    struct list_node node;
    enum write_kind kind;
    struct raft_vote *vote;
    uint64_t term, index;
    size_t wanted; /* entries to load */
    struct sim_entry **entries;
    size_t count;
    struct sim_snapshot snapshot;
};

/* Proposed, and its outcome not known. */
struct flight {
    struct list_node node;
    uint64_t proposal, index, term;
};

struct sim_core {
    struct raft_driver *driver;
    struct list_node writer, keeper, flights;
    uint64_t applied, snapshot_index;
    unsigned promoting; /* a member that catches up to vote; or 0 */
};

/* ---- writes ---- */

static struct write *write_new(enum write_kind kind)
{
    struct write *w = mem_alloc(sizeof *w);

    w->kind = kind;
    return w;
}

static void write_free(struct write *w)
{
    for (size_t i = 0; i < w->count; i++) {
        sim_entry_free(w->entries[i]);
    }
    free(w->entries);
    free(w->vote);
    free(w);
}

static void write_start(struct sim_member *m, struct write *w)
{
    struct list_node *queue =
        w->kind >= KEEP_OWN ? &m->core->keeper : &m->core->writer;
    bool first = list_empty(queue);

    if (m == m->s->witness && w->kind != WRITE_VOTE && w->kind != KEEP_OWN &&
        w->kind != WRITE_CUT && w->kind != WRITE_LOAD) {
        sim_fail(m->s, "member %u takes entries of another history", m->id);
    }
    list_push(queue, &w->node);
    if (first) {
        sim_at(m->s, sim_disk_time(m),
               w->kind >= KEEP_OWN ? SIM_KEPT : SIM_WRITTEN, m);
    }
}

/* @n of its entries, if it has any, reach the disk. */
static void write_do(struct sim_member *m, const struct write *w, size_t n)
{
    struct sim_disk *d = &m->disk;

    switch (w->kind) {
        case WRITE_VOTE:
            d->vote = *w->vote;
            m->unaware = m->unaware && !d->vote.forgot;
            break;
        case WRITE_TRUNCATE:
            sim_log_truncate(&d->log, w->index);
            break;
        case WRITE_APPEND:
            sim_disk_append(m, w->entries, n);
            break;
        case WRITE_CUT:
            sim_disk_cut(m, w->index);
            break;
        case WRITE_EMPTY:
        case WRITE_LOAD:
            break;
        case WRITE_REPLACE:
            sim_log_reset(&d->log, d->snapshot.index, d->snapshot.term,
                          d->snapshot.chain);
            break;
        case KEEP_OWN:
        case KEEP_OTHER:
            sim_disk_keep(m, &w->snapshot);
    }
}

static void write_then(struct sim_member *m, enum write_kind kind,
                       const struct write *after)
{
    struct write *w = write_new(kind);

    w->snapshot = after->snapshot;
    w->index = after->index;
    write_start(m, w);
}

static struct raft_entry *entry_of(const struct sim_entry *e)
{
    struct raft_entry *copy = raft_entry_new(e->type, e->data, e->len);

    copy->index = e->index;
    copy->term = e->term;
    return copy;
}

/* A file ends anywhere, and now and then it cannot be read. */
static void load(struct sim_member *m, const struct write *w)
{
    size_t most = sim_draw(m->s, 50) == 0 ? 0 : sim_between(m->s, 1, w->wanted);
    struct raft_entry **entries =
        mem_calloc(most + 1, sizeof(struct raft_entry *));
    const struct sim_entry *e;
    size_t n = 0;

    while (n < most && (e = sim_log_at(&m->disk.log, w->index + n)) != NULL) {
        entries[n++] = entry_of(e);
    }
    sim_trace(m->s, m, "loads %zu entries from %llu on", n,
              (unsigned long long)w->index);
    m->s->loads += n > 0;
    raft_driver_loaded(m->core->driver, w->index, entries, n);
    while (n > 0) {
        raft_entry_free(entries[--n]);
    }
    free(entries);
}

static void write_done(struct sim_member *m, const struct write *w)
{
    struct raft_driver *d = m->core->driver;

    switch (w->kind) {
        case WRITE_VOTE:
            raft_driver_saved(d, w->vote->term, w->vote->vote);
            break;
        case WRITE_TRUNCATE:
            break;
        case WRITE_APPEND:
            raft_driver_stored(d, w->index, w->term);
            break;
        case WRITE_CUT:
            sim_log_cut(&m->log, w->index);
            m->s->snapshots++;
            raft_driver_put(d, true);
            break;
        case WRITE_EMPTY:
            write_then(m, KEEP_OTHER, w);
            break;
        case WRITE_REPLACE:
            m->installing = false;
            m->s->installs++;
            raft_driver_installed(d);
            break;
        case WRITE_LOAD:
            load(m, w);
            break;
        case KEEP_OWN:
            write_then(m, WRITE_CUT, w);
            break;
        case KEEP_OTHER:
            write_then(m, WRITE_REPLACE, w);
    }
}

static void next_write(struct sim_member *m, struct list_node *queue)
{
    struct write *w = LIST_OF(queue->next, struct write, node);

    if (m->full && w->kind != KEEP_OWN) {
        m->full = sim_draw(m->s, 6) > 0;
        sim_trace(m->s, m, "waits for room on its disk");
        sim_at(m->s, ROOM_AGAIN_MS * SIM_MS,
               w->kind >= KEEP_OWN ? SIM_KEPT : SIM_WRITTEN, m);
        return;
    }
    list_remove(&w->node);
    if (!list_empty(queue)) {
        sim_at(m->s, sim_disk_time(m),
               w->kind >= KEEP_OWN ? SIM_KEPT : SIM_WRITTEN, m);
    }
    if (m->full) { /* another snapshot is taken later */
        raft_driver_put(m->core->driver, false);
    } else {
        write_do(m, w, w->count);
        write_done(m, w);
    }
    write_free(w);
}

/* ---- struct raft_io: disk ---- */

static uint64_t io_now(void *arg)
{
    return sim_member_time_us(arg) / SIM_MS;
}

static void io_save(void *arg, const struct raft_vote *v)
{
    struct write *w = write_new(WRITE_VOTE);

    w->vote = mem_dup(v, sizeof *v);
    write_start(arg, w);
}

static void io_cut(void *arg, uint64_t index)
{
    struct sim_member *m = arg;
    struct write *w = write_new(WRITE_TRUNCATE);

    sim_trace(m->s, m, "forgets entries from %llu on",
              (unsigned long long)index);
    sim_log_truncate(&m->log, index);
    w->index = index;
    write_start(m, w);
}

/* 4.1, corrected: who changes the members has committed an entry of its term,
 * and the change before. */
static void check_change(struct sim_member *m, const struct raft_entry *e)
{
    struct sim_view v;

    sim_core_see(m, &v);
    if (e->type != RAFT_ENTRY_MEMBERS || !v.leads) {
        return;
    }
    if (sim_log_term(&m->log, v.commit) != v.term) {
        sim_fail(m->s,
                 "member %u changes the members in term %llu, in which nothing "
                 "is committed",
                 m->id, (unsigned long long)v.term);
    }
    for (uint64_t i = v.commit + 1; i <= sim_log_last(&m->log); i++) {
        if (sim_log_at(&m->log, i)->type == SIM_SERVERS) {
            sim_fail(
                m->s,
                "member %u changes the members before entry %llu is committed",
                m->id, (unsigned long long)i);
        }
    }
}

static void check_promotion(struct sim_member *m, const struct raft_entry *e)
{
    unsigned id = m->core->promoting;
    struct raft_servers now;

    if (e->type != RAFT_ENTRY_MEMBERS || !m->leading || !m->says_forgot[id]) {
        return;
    }
    CHECK(raft_servers_decode(&now, e->data, e->len));
    if (raft_servers_vote(&now, id)) {
        sim_fail(m->s, "member %u promotes %u, which has not caught up", m->id,
                 id);
    }
    raft_servers_close(&now);
}

/* What waits for the disk is written at once. */
static struct write *waiting_append(struct sim_member *m, uint64_t term)
{
    struct list_node *queue = &m->core->writer;
    struct write *last = LIST_OF(queue->prev, struct write, node);

    return !list_empty(queue) && queue->prev != queue->next &&
                   last->kind == WRITE_APPEND && last->term == term
               ? last
               : NULL;
}

static void io_append(void *arg, struct raft_entry *const *entries,
                      size_t count, uint64_t term)
{
    struct sim_member *m = arg;
    struct write *waiting = waiting_append(m, term);
    struct write *w = waiting != NULL ? waiting : write_new(WRITE_APPEND);

    w->term = term;
    w->index = entries[count - 1]->index;
    w->entries = mem_realloc(w->entries,
                             (w->count + count) * sizeof(struct sim_entry *));
    for (size_t i = 0; i < count; i++) {
        const struct raft_entry *e = entries[i];
        struct sim_entry *kept =
            sim_entry_new(&m->log, e->term, e->type, e->data, e->len);
        check_change(m, e);
        check_promotion(m, e);
        if (kept->index != e->index) {
            sim_fail(m->s, "member %u: entry %llu comes after %llu", m->id,
                     (unsigned long long)e->index,
                     (unsigned long long)sim_log_last(&m->log));
        }
        sim_log_push(&m->log, kept);
        w->entries[w->count++] = sim_entry_ref(kept);
        sim_check_entry(m, kept);
    }
    if (waiting == NULL) {
        write_start(m, w);
    }
}

static void keep_base(struct sim_member *m, struct sim_snapshot *out,
                      const struct raft_base *b)
{
    *out = (struct sim_snapshot){.index = b->index,
                                 .term = b->term,
                                 .configuration_index = b->servers_index};
    for (unsigned i = 0; i < b->servers.count; i++) {
        CHECK(i < SIM_MEMBERS_MAX);
        out->servers[out->server_count++] = (struct sim_server){
            .id = b->servers.list[i].id, .role = (int)b->servers.list[i].role};
    }
    memcpy(out->data, b->data, sizeof out->data);
    sim_disk_check_snapshot(m, out);
}

static void io_install(void *arg, const struct raft_base *base)
{
    struct sim_member *m = arg;
    struct write *w = write_new(WRITE_EMPTY);

    sim_trace(m->s, m, "installs a snapshot of %llu",
              (unsigned long long)base->index);
    keep_base(m, &w->snapshot, base);
    sim_log_reset(&m->log, base->index, base->term, w->snapshot.chain);
    m->installing = true;
    m->core->applied = base->index;
    write_start(m, w);
}

static void io_put(void *arg, const struct raft_base *base, uint64_t cut)
{
    struct sim_member *m = arg;
    struct write *w = write_new(KEEP_OWN);

    sim_trace(m->s, m, "takes a snapshot of %llu",
              (unsigned long long)base->index);
    keep_base(m, &w->snapshot, base);
    w->index = cut;
    write_start(m, w);
}

static void io_load(void *arg, uint64_t index, size_t count)
{
    struct write *w = write_new(WRITE_LOAD);

    w->index = index;
    w->wanted = count;
    write_start(arg, w);
}

/* ---- struct raft_io: network, state machine, answers ---- */

static void io_send(void *arg, uint64_t to, const struct buf *message,
                    const struct buf *note)
{
    struct buf both = {0};

    sim_forget_check_message(arg, message);
    buf_append(&both, message->data, message->len);
    buf_append(&both, note->data, note->len);
    sim_net_send(arg, (unsigned)to, both.data, message->len, note->len);
    buf_free(&both);
}

static void io_confirm(void *arg, uint64_t to, uint64_t term, uint64_t round)
{
    uint8_t question[SIM_TERM_BYTES] = {SIM_ASK_TERM};

    store_u64(question + 1, term);
    store_u64(question + 9, round);
    sim_net_send(arg, (unsigned)to, question, sizeof question, 0);
}

static void io_apply(void *arg, struct raft_entry *e)
{
    struct sim_member *m = arg;

    m->core->applied = e->index;
    if (e->index > m->disk.witnessed) {
        m->disk.witnessed = e->index;
    }
    if (e->type == RAFT_ENTRY_COMMAND) {
        sim_state_apply(m->s, &m->state, e->index, e->data, e->len);
    }
    LIST_EACH_SAFE (node, &m->core->flights) {
        struct flight *f = LIST_OF(node, struct flight, node);
        if (f->index == e->index && f->term == e->term) {
            sim_check_acked(m, f->proposal, e->index, e->data, e->len);
            if (m->s->proposals[f->proposal].asker != 0) {
                sim_target_committed(m, f->proposal);
            }
        }
        if (f->index <= e->index) {
            list_remove(node);
            free(f);
        }
    }
}

static void io_fetch(void *arg, uint64_t from, uint64_t index)
{
    struct sim_member *m = arg;
    struct sim_event *e =
        sim_at(m->s, sim_between(m->s, 5 * SIM_MS, SIM_SECOND), SIM_FETCHED, m);

    if (m == m->s->witness) {
        sim_fail(m->s, "member %u fetches the rows of another history", m->id);
    }
    e->from = (unsigned)from;
    e->number = index;
}

static void io_read(void *arg, const struct raft_read *read)
{
    if (read->ok && (read->read & SIM_READ_OF_TARGET) != 0) {
        sim_target_read(arg, read->read & ~SIM_READ_OF_TARGET, read->index);
    } else if (read->ok) {
        sim_check_read(arg, read->read, read->index);
    }
}

static void io_changed(void *arg, enum raft_outcome outcome)
{
    struct sim_member *m = arg;

    m->core->promoting = 0;
    m->s->changes += outcome == RAFT_DONE;
    sim_trace(m->s, m, "change of members: %s",
              outcome == RAFT_DONE      ? "done"
              : outcome == RAFT_REFUSED ? "refused"
                                        : "unknown");
}

static void io_handed_over(void *arg, enum raft_outcome outcome)
{
    struct sim_member *m = arg;

    m->handing_over = false;
    m->s->handed_over += outcome == RAFT_DONE;
    sim_trace(m->s, m, "the lead is %s",
              outcome == RAFT_DONE ? "another's" : "still its");
}

static void io_wrong(void *arg, const char *why)
{
    struct sim_member *m = arg;

    if (m == m->s->witness && strcmp(why, RAFT_CORE_DIVERGED) == 0) {
        sim_trace(m->s, m, "ends: %s", why);
        m->s->witness_ended = true;
        return;
    }
    sim_fail(m->s, "member %u must end: %s", m->id, why);
}

static const struct raft_io io = {.now_ms = io_now,
                                  .save = io_save,
                                  .cut = io_cut,
                                  .append = io_append,
                                  .install = io_install,
                                  .put = io_put,
                                  .load = io_load,
                                  .send = io_send,
                                  .confirm = io_confirm,
                                  .ask_target = sim_target_ask,
                                  .apply = io_apply,
                                  .fetch = io_fetch,
                                  .read = io_read,
                                  .changed = io_changed,
                                  .handed_over = io_handed_over,
                                  .wrong = io_wrong};

/* ---- what is asked of it ---- */

void sim_core_propose(struct sim_member *m, uint64_t number)
{
    const struct sim_proposal *p = &m->s->proposals[number];
    struct raft_entry *e = raft_entry_new(RAFT_ENTRY_COMMAND, p->bytes, p->len);
    uint64_t index = raft_driver_propose(m->core->driver, &e, 1);

    if (index != 0) {
        struct flight *f = mem_alloc(sizeof *f);
        f->proposal = number;
        f->index = index;
        f->term = e->term;
        list_push(&m->core->flights, &f->node);
        sim_trace(m->s, m, "proposes %llu as entry %llu",
                  (unsigned long long)number, (unsigned long long)index);
    } else {
        m->s->proposals[number].refused = true;
    }
    raft_entry_free(e);
}

static void change(struct sim_member *m)
{
    struct raft_core_view v;
    struct sim_change c;
    bool was_changing;

    raft_core_see(raft_driver_core(m->core->driver), &v);
    was_changing = v.changing;
    if (sim_draw_change(m, &c)) {
        sim_trace(m->s, m, "%s server %u, role %d",
                  c.remove ? "removes" : "has", c.id, c.role);
        raft_driver_change(m->core->driver, c.id, m->s->members[c.id].address,
                           (enum raft_role)c.role, c.remove);
        raft_core_see(raft_driver_core(m->core->driver), &v);
        if (v.changing && !was_changing && c.known && !c.remove &&
            c.role == SIM_VOTER) {
            m->core->promoting = c.id;
        }
    }
}

static void hand_over(struct sim_member *m)
{
    struct sim_view v;
    unsigned to;

    sim_core_see(m, &v);
    to = (unsigned)v.servers[sim_draw(m->s, v.server_count)].id;
    if (m->handing_over || to == m->id) {
        return;
    }
    sim_trace(m->s, m, "hands over to %u", to);
    m->handing_over = true;
    raft_driver_hand_over(m->core->driver, to);
    if (m->handing_over && sim_draw(m->s, 2) == 0) {
        m->stop_at = m->s->now + SIM_SECOND;
    }
}

static void take_snapshot(struct sim_member *m)
{
    struct sim_core *c = m->core;
    uint64_t keep = m->s->knobs.trailing_entries;
    uint64_t cut = c->applied > keep ? c->applied - keep : 0;
    struct raft_need need = raft_core_need(raft_driver_core(c->driver));
    uint64_t filed =
        need.server != 0 && need.index < cut ? cut - need.index : 0;
    uint8_t data[RAFT_BASE_DATA];

    if (c->applied < c->snapshot_index + m->s->knobs.snapshot_entries) {
        return;
    }
    store_u64(data, DB_FORMAT);
    store_u64(data + 8, c->applied);
    sim_state_empty(&m->state, c->applied);
    if (raft_driver_snapshot(c->driver, c->applied, cut,
                             filed <= m->s->knobs.filed_entries ? filed : 0,
                             data)) {
        c->snapshot_index = c->applied;
    }
}

/* ---- its life ---- */

static struct raft_base *load_base(const struct sim_member *m)
{
    const struct sim_snapshot *p = &m->disk.snapshot;
    struct raft_base *b = mem_alloc(sizeof *b);

    b->index = p->index;
    b->term = p->term;
    b->servers_index = p->configuration_index;
    for (unsigned i = 0; i < p->server_count; i++) {
        raft_servers_add(&b->servers, p->servers[i].id,
                         m->s->members[p->servers[i].id].address,
                         (enum raft_role)p->servers[i].role);
    }
    memcpy(b->data, p->data, sizeof b->data);
    return b;
}

void sim_core_start(struct sim_member *m)
{
    struct raft_core_options o = {.id = m->id,
                                  .election_ms = SIM_ELECTION_MS,
                                  .heartbeat_ms = SIM_HEARTBEAT_MS,
                                  .seed = sim_draw(m->s, UINT32_MAX),
                                  .broken = m->s->options.broken};
    struct raft_entry **entries =
        mem_calloc(m->log.count + 1, sizeof(struct raft_entry *));
    struct raft_base *base = load_base(m);
    struct raft_core_saved saved = {.term = m->disk.vote.term,
                                    .vote = m->disk.vote.vote,
                                    .forgot = m->disk.vote.forgot,
                                    .terms = &m->disk.vote.terms,
                                    .base = base->index > 0 ? base : NULL,
                                    .entries = entries,
                                    .count = m->log.count,
                                    .filed = base->index - m->disk.log.before};

    if (m->state.applied > m->disk.copied) { /* as meta_recall */
        saved.applied = saved.witnessed = m->state.applied;
    }
    if (m->state.applied < m->disk.witnessed) {
        saved.witnessed = m->disk.witnessed;
    }
    m->core = mem_alloc(sizeof *m->core);
    list_init(&m->core->writer);
    list_init(&m->core->keeper);
    list_init(&m->core->flights);
    for (size_t i = 0; i < saved.count; i++) {
        entries[i] = entry_of(m->log.entries[i]);
    }
    m->core->applied = m->core->snapshot_index = base->index;
    m->core->driver = raft_driver_new(&o, &saved, &io, m);
    for (size_t i = 0; i < saved.count; i++) {
        raft_entry_free(entries[i]);
    }
    free(entries);
    raft_base_close(base);
    free(base);
    sim_at(m->s, SIM_HEARTBEAT_MS * SIM_MS, SIM_TICK, m);
}

/* Of what was being written a part may be there. */
void sim_core_end(struct sim_member *m)
{
    struct sim_core *c = m->core;

    if (!list_empty(&c->writer)) {
        struct write *w = LIST_OF(c->writer.next, struct write, node);
        if (w->kind == WRITE_APPEND && m->s->knobs.torn) {
            write_do(m, w, sim_draw(m->s, w->count + 1));
        } else if (w->kind != WRITE_APPEND && sim_draw(m->s, 2) == 0) {
            write_do(m, w, 0);
        }
    }
    while (!list_empty(&c->writer)) {
        write_free(LIST_OF(list_pop(&c->writer), struct write, node));
    }
    while (!list_empty(&c->keeper)) {
        write_free(LIST_OF(list_pop(&c->keeper), struct write, node));
    }
    while (!list_empty(&c->flights)) {
        free(LIST_OF(list_pop(&c->flights), struct flight, node));
    }
    raft_driver_free(c->driver);
    free(c);
    m->core = NULL;
}

void sim_core_see(const struct sim_member *m, struct sim_view *out)
{
    const struct raft_core *core = raft_driver_core(m->core->driver);
    const struct raft_servers *s = raft_core_servers(core);
    struct raft_core_view v;

    raft_core_see(core, &v);
    *out = (struct sim_view){.leads = v.state == RAFT_LEADER,
                             .serves = raft_fitness_serves(v.fitness),
                             .term = v.term,
                             .commit = v.commit,
                             .last = v.last,
                             .stored = v.stored,
                             .applied = m->core->applied};
    for (unsigned i = 0; i < s->count && i < SIM_MEMBERS_MAX; i++) {
        out->servers[out->server_count++] = (struct sim_server){
            .id = s->list[i].id, .role = (int)s->list[i].role};
    }
}

/* The member asks itself and every other member for the read index, not only
 * the one that it takes for the leader. No answer may be stale. */
static void start_read(struct sim_member *m)
{
    uint8_t question[SIM_TERM_BYTES] = {SIM_ASK_INDEX};

    raft_driver_read(m->core->driver, m->s->acked_index, 0, 0);
    store_u64(question + 1, sim_forget_read_term(m));
    store_u64(question + 9, m->s->acked_index);
    for (unsigned to = 1; to <= m->s->knobs.servers; to++) {
        if (to != m->id) {
            sim_net_send(m, to, question, sizeof question, 0);
        }
    }
}

static void receive(struct sim_member *m, const struct sim_event *e)
{
    struct err err = {{0}};

    if (e->bytes[0] == SIM_TELL_TERM) {
        raft_driver_confirmed(m->core->driver, e->from, load_u64(e->bytes + 1),
                              load_u64(e->bytes + 9));
    } else if (e->bytes[0] == SIM_ASK_INDEX) {
        raft_driver_read(m->core->driver, load_u64(e->bytes + 9), e->from,
                         load_u64(e->bytes + 1));
    } else if (e->bytes[0] > SIM_ASK_INDEX) {
        sim_target_receive(m, e);
    } else if (raft_driver_receive(m->core->driver, e->from, e->bytes, e->len,
                                   e->bytes + e->len, e->note_len, &err) != 0) {
        sim_fail(m->s, "a message cannot be decoded: %s", err.text);
    }
}

/* 3.6.2: a leader commits by entries of its own term, and older ones with them.
 */
static void check_commit(struct sim_member *m,
                         const struct raft_core_view *before,
                         const struct raft_core_view *v)
{
    if (before->state == RAFT_LEADER && v->state == RAFT_LEADER &&
        v->term == before->term && v->commit > before->commit &&
        sim_log_term(&m->log, v->commit) != v->term) {
        sim_fail(m->s,
                 "member %u counts copies of entry %llu, of a term before",
                 m->id, (unsigned long long)v->commit);
    }
}

void sim_core_event(struct sim_member *m, struct sim_event *e)
{
    const struct raft_core *core = raft_driver_core(m->core->driver);
    struct raft_core_view v, before;
    bool leads;

    raft_core_see(core, &before);
    switch (e->kind) {
        case SIM_TICK:
            raft_driver_time(
                m->core->driver,
                &(struct raft_machine){.should_not_lead = m->lacks_space});
            sim_forget_check_heard(m);
            break;
        case SIM_MESSAGE:
            receive(m, e);
            break;
        case SIM_WRITTEN:
            next_write(m, &m->core->writer);
            break;
        case SIM_KEPT:
            next_write(m, &m->core->keeper);
            break;
        case SIM_FETCHED:
            raft_driver_fetched(m->core->driver,
                                sim_member_fetch(m, e->from, e->number));
            break;
        case SIM_CLIENT:
            start_read(m);
            if (e->number != 0) {
                sim_core_propose(m, e->number);
            }
            break;
        case SIM_CHANGE:
            change(m);
            change(m); /* to be refused while the first is under way */
            break;
        case SIM_HAND_OVER:
            hand_over(m);
            break;
        case SIM_START:
        case SIM_HEAL:
        case SIM_FAULT:
            CHECK(false);
    }
    if (m->up) {
        raft_core_see(core, &v);
        check_commit(m, &before, &v);
        take_snapshot(m);
        leads = v.state == RAFT_LEADER;
        if (leads && !m->leading && m->s->knobs.members_change &&
            !m->s->faults_over) {
            change(m); /* to be refused by a leader that is new */
        }
        m->leading = leads;
    }
}

struct raft_driver *sim_core_driver(struct sim_member *m)
{
    return m->core->driver;
}

bool sim_core_idle(const struct sim_member *m)
{
    return list_empty(&m->core->writer) && list_empty(&m->core->keeper);
}
