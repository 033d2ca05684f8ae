/* core_world.h: a few members that run the core (meta/raft/core.h), and a world
 * that does to them what a row of bytes says.
 *
 * Messages are delivered in any order, twice or never; disks write when they
 * are told to; members crash; time passes for each as it likes. After each step
 * the properties of figure 3.2 of the dissertation are looked at:
 *
 *     election safety       at most one leader in a term
 *     leader append-only    a leader cuts nothing off its log
 *     log matching          the same index and term: the same up to there
 *     leader completeness   a leader has all that was committed in terms before
 *     state machine safety  nobody applies another entry at the same index
 *
 * One that does not hold ends the process. Threads: one.
 */
#ifndef GODWIT_TESTS_CORE_WORLD_H
#define GODWIT_TESTS_CORE_WORLD_H

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "meta/raft/core.h"
#include "meta/raft/raft_entry.h"

#define WORLD_MEMBERS 5
#define WORLD_VOTERS 3 /* at first */
#define WORLD_MESSAGES 128
#define WORLD_WRITES 64
#define WORLD_LOG 2048
#define WORLD_TERMS 4096

enum world_write_type {
    WORLD_SAVE,
    WORLD_CUT,
    WORLD_APPEND,
    WORLD_INSTALL,
    WORLD_FETCH,
};

struct world_write {
    enum world_write_type type;
    uint64_t term, vote, index;
    struct raft_entry **entries;
    size_t count;
};

struct world_member {
    struct raft_core *core;
    struct raft_actions actions;
    uint64_t now_ms;
    struct world_write writes[WORLD_WRITES];
    size_t write_count;
    struct raft_base coming;
    uint64_t lead_term;
    /* Its disk. */
    uint64_t term, vote;
    struct raft_base base;
    struct raft_entry *log[WORLD_LOG]; /* behind the base */
    size_t log_count;
};

struct world_message {
    uint64_t from, to;
    struct buf bytes;
};

struct world {
    struct world_member members[WORLD_MEMBERS + 1]; /* from 1 */
    struct world_message messages[WORLD_MESSAGES];
    size_t message_count;
    uint64_t leaders[WORLD_TERMS];       /* by term */
    struct raft_entry *truth[WORLD_LOG]; /* by index: what was applied */
    uint64_t truth_term[WORLD_LOG]; /* ... first by a member in that term */
    uint64_t proposals;
    uint64_t applied, elections, changes, installs; /* what happened */
};

/* ---- what must hold ---- */

static bool world_same(const struct raft_entry *a, const struct raft_entry *b)
{
    return a->term == b->term && a->type == b->type && a->len == b->len &&
           memcmp(a->data, b->data, a->len) == 0;
}

static void world_check_applied(struct world *w, struct world_member *m)
{
    struct raft_core_view v;

    raft_core_see(m->core, &v);
    for (uint64_t i = m->actions.apply; i > 0 && i < WORLD_LOG; i--) {
        struct raft_entry *e = raft_core_entry(m->core, i);
        if (e == NULL || w->truth[i] == e) {
            break;
        }
        if (w->truth[i] != NULL) {
            CHECK(world_same(w->truth[i], e)); /* state machine safety */
            continue;
        }
        w->truth[i] = raft_entry_ref(e);
        w->truth_term[i] = v.term;
        w->applied++;
    }
}

static void world_check_leader(struct world *w, struct world_member *m,
                               uint64_t id)
{
    struct raft_core_view v;

    raft_core_see(m->core, &v);
    if (v.state != RAFT_LEADER) {
        return;
    }
    CHECK(v.term < WORLD_TERMS);
    if (m->lead_term == v.term) {
        CHECK(m->actions.cut == 0); /* leader append-only */
        return;
    }
    m->lead_term = v.term;
    CHECK(w->leaders[v.term] == 0 || w->leaders[v.term] == id);
    w->leaders[v.term] = id; /* election safety */
    w->elections++;
    for (uint64_t i = 1; i < WORLD_LOG; i++) {
        struct raft_entry *e = raft_core_entry(m->core, i);
        if (w->truth[i] != NULL && w->truth_term[i] < v.term) {
            /* leader completeness; what it let go of was looked at then */
            CHECK(i <= m->base.index ||
                  (e != NULL && world_same(e, w->truth[i])));
        }
    }
}

static void world_check_matching(struct world *w, struct world_member *m)
{
    struct raft_core_view v;

    raft_core_see(m->core, &v);
    for (unsigned k = 1; k <= WORLD_MEMBERS; k++) {
        const struct raft_core *other = w->members[k].core;
        bool same = false;
        for (uint64_t i = v.last; i > 0 && other != m->core; i--) {
            struct raft_entry *a = raft_core_entry(m->core, i);
            struct raft_entry *b = raft_core_entry(other, i);
            if (a == NULL || (b == NULL && same)) {
                break;
            }
            same = same || (b != NULL && a->term == b->term);
            CHECK(!same || world_same(a, b)); /* log matching */
        }
    }
}

/* ---- carrying out ---- */

static struct world_write *world_write(struct world_member *m,
                                       enum world_write_type type)
{
    struct world_write *w = &m->writes[m->write_count++];

    CHECK(m->write_count <= WORLD_WRITES);
    *w = (struct world_write){.type = type};
    return w;
}

static void world_store(struct world_member *m)
{
    const struct raft_actions *a = &m->actions;
    struct world_write *w;

    if (a->save) {
        w = world_write(m, WORLD_SAVE);
        w->term = a->term;
        w->vote = a->vote;
    }
    if (a->cut != 0) {
        world_write(m, WORLD_CUT)->index = a->cut;
    }
    if (a->append_count > 0) {
        w = world_write(m, WORLD_APPEND);
        w->term = a->append_term;
        w->entries = mem_calloc(a->append_count, sizeof(struct raft_entry *));
        for (; w->count < a->append_count; w->count++) {
            w->entries[w->count] = raft_entry_ref(a->append[w->count]);
        }
    }
    if (a->install != NULL) {
        raft_base_close(&m->coming);
        raft_base_copy(&m->coming, a->install);
        world_write(m, WORLD_INSTALL);
    }
    if (a->fetch != NULL) {
        world_write(m, WORLD_FETCH);
    }
}

static void world_send(struct world *w, uint64_t from,
                       const struct raft_message *m)
{
    struct world_message *to;

    if (m->type > RAFT_STAND || w->message_count == WORLD_MESSAGES) {
        return; /* lost */
    }
    to = &w->messages[w->message_count++];
    *to = (struct world_message){.from = from, .to = m->peer};
    raft_message_encode(m, &to->bytes);
}

static void world_step(struct world *w, uint64_t id, struct raft_event e)
{
    struct world_member *m = &w->members[id];

    if (m->write_count + 5 > WORLD_WRITES) {
        return; /* its disk stands still */
    }
    e.now_ms = m->now_ms;
    raft_core_step(m->core, &e, &m->actions);
    CHECK(m->actions.wrong == NULL);
    world_store(m);
    for (size_t i = 0; i < m->actions.message_count; i++) {
        world_send(w, id, &m->actions.messages[i]);
    }
    w->changes += m->actions.changed == RAFT_DONE;
    world_check_applied(w, m);
    world_check_leader(w, m, id);
    world_check_matching(w, m);
}

/* ---- disks ---- */

static void world_cut_disk(struct world_member *m, uint64_t index)
{
    while (m->log_count > 0 && m->log[m->log_count - 1]->index >= index) {
        raft_entry_free(m->log[--m->log_count]);
    }
}

static struct raft_event world_write_do(struct world *w, struct world_member *m,
                                        struct world_write *x)
{
    struct raft_event e = {.type = RAFT_TIME};

    switch (x->type) {
        case WORLD_SAVE:
            m->term = x->term;
            m->vote = x->vote;
            return (struct raft_event){
                .type = RAFT_SAVED, .term = x->term, .server = x->vote};
        case WORLD_CUT:
            world_cut_disk(m, x->index);
            break;
        case WORLD_APPEND:
            for (size_t i = 0; i < x->count; i++) {
                CHECK(m->log_count < WORLD_LOG);
                CHECK(x->entries[i]->index == m->base.index + m->log_count + 1);
                m->log[m->log_count++] = raft_entry_ref(x->entries[i]);
            }
            e = (struct raft_event){.type = RAFT_STORED,
                                    .term = x->term,
                                    .index = x->entries[x->count - 1]->index};
            break;
        case WORLD_INSTALL:
            world_cut_disk(m, 0);
            raft_base_close(&m->base);
            raft_base_copy(&m->base, &m->coming);
            e.type = RAFT_INSTALLED;
            w->installs++;
            break;
        case WORLD_FETCH:
            e.type = RAFT_FETCHED;
    }
    return e;
}

static void world_write_free(struct world_write *x)
{
    for (size_t i = 0; i < x->count; i++) {
        raft_entry_free(x->entries[i]);
    }
    free(x->entries);
}

/* The first of what waits is written. */
static void world_write_next(struct world *w, uint64_t id)
{
    struct world_member *m = &w->members[id];
    struct world_write x = m->writes[0];
    struct raft_event e;

    if (m->write_count == 0) {
        return;
    }
    memmove(m->writes, m->writes + 1, --m->write_count * sizeof x);
    e = world_write_do(w, m, &x);
    world_write_free(&x);
    world_step(w, id, e);
}

static void world_snapshot(struct world *w, uint64_t id)
{
    struct world_member *m = &w->members[id];
    struct raft_core_view v;
    struct raft_base b;
    size_t n;

    raft_core_see(m->core, &v);
    if (m->write_count > 0 || v.commit > v.stored ||
        !raft_core_base(m->core, v.commit, &b)) {
        return;
    }
    n = b.index - m->base.index;
    for (size_t i = 0; i < n; i++) {
        raft_entry_free(m->log[i]);
    }
    m->log_count -= n;
    memmove(m->log, m->log + n, m->log_count * sizeof m->log[0]);
    raft_base_close(&m->base);
    m->base = b;
    world_step(
        w, id,
        (struct raft_event){.type = RAFT_SNAPSHOT_PUT, .base = &m->base});
}

/* ---- lives ---- */

static void world_start(struct world_member *m, uint64_t id)
{
    struct raft_core_options o = {.id = id,
                                  .election_ms = 100,
                                  .heartbeat_ms = 10,
                                  .seed = m->now_ms + id};
    struct raft_core_saved saved = {.term = m->term,
                                    .vote = m->vote,
                                    .base = m->base.index > 0 ? &m->base : NULL,
                                    .entries = m->log,
                                    .count = m->log_count};

    m->core = raft_core_new(&o, &saved, m->now_ms);
    m->lead_term = 0;
}

static void world_stop(struct world_member *m)
{
    raft_core_free(m->core);
    while (m->write_count > 0) {
        world_write_free(&m->writes[--m->write_count]);
    }
}

static struct world *world_new(void)
{
    struct world *w = mem_alloc(sizeof *w);
    struct raft_servers first = {0};

    for (uint64_t i = 1; i <= WORLD_VOTERS; i++) {
        raft_servers_add(&first, i, "", RAFT_VOTER);
    }
    for (uint64_t i = 1; i <= WORLD_MEMBERS; i++) {
        struct world_member *m = &w->members[i];
        /* Nobody's log is empty, as nobody here answers ASK_TARGET. */
        m->log[m->log_count++] = raft_servers_encode(&first);
        m->log[0]->index = m->log[0]->term = m->term = 1;
        world_start(m, i);
    }
    raft_servers_close(&first);
    return w;
}

static void world_free(struct world *w)
{
    for (uint64_t i = 1; i <= WORLD_MEMBERS; i++) {
        struct world_member *m = &w->members[i];
        world_stop(m);
        world_cut_disk(m, 0);
        raft_base_close(&m->base);
        raft_base_close(&m->coming);
        raft_actions_close(&m->actions);
    }
    for (size_t i = 0; i < w->message_count; i++) {
        buf_free(&w->messages[i].bytes);
    }
    for (size_t i = 0; i < WORLD_LOG; i++) {
        raft_entry_free(w->truth[i]);
    }
    free(w);
}

/* ---- events ---- */

/* How: 0 it is lost, 1 it comes, 2 it comes and will come again. */
static void world_deliver(struct world *w, size_t at, int how)
{
    struct world_message x;
    struct raft_message m;

    if (w->message_count == 0) {
        return;
    }
    at %= w->message_count;
    x = w->messages[at];
    if (how > 0 && x.to >= 1 && x.to <= WORLD_MEMBERS) {
        CHECK(raft_message_decode(x.bytes.data, x.bytes.len, &m, NULL) == 0);
        m.peer = x.from;
        world_step(w, x.to,
                   (struct raft_event){.type = RAFT_RECEIVE, .message = &m});
        raft_message_free(&m);
    }
    if (how < 2) {
        buf_free(&x.bytes);
        w->message_count--; /* what was sent since stands behind */
        memmove(w->messages + at, w->messages + at + 1,
                (w->message_count - at) * sizeof x);
    }
}

static void world_propose(struct world *w, uint64_t id)
{
    uint64_t number = ++w->proposals;
    struct raft_entry *e =
        raft_entry_new(RAFT_ENTRY_COMMAND, &number, sizeof number);

    world_step(
        w, id,
        (struct raft_event){.type = RAFT_PROPOSE, .entries = &e, .count = 1});
    raft_entry_free(e);
}

static void world_change(struct world *w, uint64_t id, uint8_t how)
{
    world_step(w, id,
               (struct raft_event){.type = RAFT_CHANGE,
                                   .server = 1 + how % WORLD_MEMBERS,
                                   .address = "",
                                   .role = how / 8 % 3,
                                   .remove = how / 32 == 7});
}

/* One event: what, and to whom or how. */
static void world_event(struct world *w, uint8_t what, uint8_t how)
{
    uint64_t id = 1 + how % WORLD_MEMBERS;
    struct world_member *m = &w->members[id];

    switch (what % 32) {
        case 0:
            world_deliver(w, how, 0);
            break;
        case 1:
            world_deliver(w, how, 2);
            break;
        case 2:
            world_stop(m);
            world_start(m, id);
            break;
        case 3:
            world_snapshot(w, id);
            break;
        case 4:
            world_change(w, 1 + what / 32 % WORLD_MEMBERS, how);
            break;
        case 5:
            world_step(w, id,
                       (struct raft_event){.type = RAFT_HAND_OVER,
                                           .server = 1 + how / 16 % 5});
            break;
        case 6:
        case 7:
            m->now_ms += 10u * (how / 8);
            world_step(w, id, (struct raft_event){.type = RAFT_TIME});
            break;
        case 8:
        case 9:
        case 10:
            world_propose(w, id);
            break;
        default:
            if (what % 2 == 0) {
                world_write_next(w, id);
            } else {
                world_deliver(w, how, 1);
            }
    }
}

static void world_run(const uint8_t *bytes, size_t len, struct world *totals)
{
    struct world *w = world_new();

    for (size_t i = 0; i + 1 < len && i < WORLD_LOG; i += 2) {
        world_event(w, bytes[i], bytes[i + 1]);
    }
    if (totals != NULL) {
        totals->applied += w->applied;
        totals->elections += w->elections;
        totals->changes += w->changes;
        totals->installs += w->installs;
    }
    world_free(w);
}

#endif
