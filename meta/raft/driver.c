#include "meta/raft/driver.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_vote.h"

struct raft_driver {
    const struct raft_io *io;
    void *arg;
    struct raft_core *core;
    struct raft_actions actions;
    uint64_t applied;
    struct raft_base putting; /* index 0: no snapshot is being taken */
    uint64_t cut;             /* ... that lets go of entries up to here */
    uint64_t filed;           /* ... and keeps so many of them in the files */
    bool busy;                /* carrying out */
};

/* ---- carrying out ---- */

static void send(struct raft_driver *d, const struct raft_message *m)
{
    struct buf bytes = {0}, note = {0};

    if (m->type == RAFT_CONFIRM) {
        d->io->confirm(d->arg, m->peer, m->term, m->round);
        return;
    }
    if (m->type == RAFT_ASK_TARGET) {
        d->io->ask_target(d->arg, m->peer, m->round);
        return;
    }
    raft_message_encode(m, &bytes);
    raft_note_encode(&m->note, &note);
    d->io->send(d->arg, m->peer, &bytes, &note);
    buf_free(&bytes);
    buf_free(&note);
}

static void store(struct raft_driver *d, const struct raft_actions *a)
{
    if (a->save || a->save_terms) {
        struct raft_vote v;
        raft_core_vote(d->core, &v);
        d->io->save(d->arg, &v);
    }
    if (a->cut != 0) {
        d->io->cut(d->arg, a->cut);
    }
    if (a->append_count > 0) {
        d->io->append(d->arg, a->append, a->append_count, a->append_term);
    }
    if (a->install != NULL) {
        d->applied = a->install->index;
        d->io->install(d->arg, a->install);
    }
}

static void answer(struct raft_driver *d, const struct raft_actions *a)
{
    for (size_t i = 0; i < a->read_count; i++) {
        d->io->read(d->arg, &a->reads[i]);
    }
    if (a->changed != RAFT_PENDING) {
        d->io->changed(d->arg, a->changed);
    }
    if (a->handed_over != RAFT_PENDING) {
        d->io->handed_over(d->arg, a->handed_over);
    }
}

static void step(struct raft_driver *d, struct raft_event e)
{
    struct raft_actions *a = &d->actions;

    CHECK(!d->busy);
    d->busy = true;
    e.now_ms = d->io->now_ms(d->arg);
    raft_core_step(d->core, &e, a);
    if (a->wrong != NULL) {
        d->io->wrong(d->arg, a->wrong);
        d->busy = false;
        return;
    }
    store(d, a);
    for (size_t i = 0; i < a->message_count; i++) {
        send(d, &a->messages[i]);
    }
    while (d->applied < a->apply) {
        d->io->apply(d->arg, raft_core_entry(d->core, ++d->applied));
    }
    answer(d, a);
    if (a->fetch != NULL) {
        d->io->fetch(d->arg, a->fetch_from, a->fetch->index);
    }
    if (a->load != 0) {
        d->io->load(d->arg, a->load, a->load_count);
    }
    d->busy = false;
}

/* ---- events ---- */

void raft_driver_time(struct raft_driver *d, const struct raft_machine *machine)
{
    step(d, (struct raft_event){.type = RAFT_TIME, .machine = *machine});
}

int raft_driver_receive(struct raft_driver *d, uint64_t from, const void *bytes,
                        size_t len, const void *note, size_t note_len,
                        struct err *err)
{
    struct raft_message m;
    struct raft_terms terms;
    struct raft_note n;
    int rc = raft_note_decode(note, note_len, &n, &terms, err);

    if (rc == 0) {
        rc = raft_message_decode(bytes, len, &m, err);
    }
    if (rc == 0) {
        m.peer = from;
        m.note = n;
        step(d, (struct raft_event){.type = RAFT_RECEIVE, .message = &m});
        raft_message_free(&m);
    }
    return rc;
}

void raft_driver_confirmed(struct raft_driver *d, uint64_t from, uint64_t term,
                           uint64_t round)
{
    struct raft_message m = {
        .type = RAFT_CONFIRMED, .peer = from, .term = term, .round = round};

    step(d, (struct raft_event){.type = RAFT_RECEIVE, .message = &m});
}

void raft_driver_target(struct raft_driver *d, uint64_t round, uint64_t index)
{
    struct raft_message m = {
        .type = RAFT_TARGET, .round = round, .index = index};

    step(d, (struct raft_event){.type = RAFT_RECEIVE, .message = &m});
}

void raft_driver_saved(struct raft_driver *d, uint64_t term, uint64_t vote)
{
    step(d,
         (struct raft_event){.type = RAFT_SAVED, .term = term, .server = vote});
}

void raft_driver_stored(struct raft_driver *d, uint64_t index, uint64_t term)
{
    step(d, (struct raft_event){
                .type = RAFT_STORED, .index = index, .term = term});
}

void raft_driver_installed(struct raft_driver *d)
{
    step(d, (struct raft_event){.type = RAFT_INSTALLED});
}

void raft_driver_put(struct raft_driver *d, bool done)
{
    CHECK(d->putting.index != 0);
    if (done) {
        step(d, (struct raft_event){.type = RAFT_SNAPSHOT_PUT,
                                    .base = &d->putting,
                                    .index = d->cut,
                                    .filed = d->filed});
    }
    raft_base_close(&d->putting);
    d->putting = (struct raft_base){0};
}

void raft_driver_loaded(struct raft_driver *d, uint64_t index,
                        struct raft_entry *const *entries, size_t count)
{
    step(d, (struct raft_event){.type = RAFT_LOADED,
                                .index = index,
                                .entries = entries,
                                .count = count});
}

void raft_driver_fetched(struct raft_driver *d, bool done)
{
    step(d,
         (struct raft_event){.type = done ? RAFT_FETCHED : RAFT_NOT_FETCHED});
}

/* ---- requests ---- */

uint64_t raft_driver_propose(struct raft_driver *d,
                             struct raft_entry *const *entries, size_t count)
{
    CHECK(count > 0);
    step(d, (struct raft_event){
                .type = RAFT_PROPOSE, .entries = entries, .count = count});
    return d->actions.proposed == RAFT_DONE ? entries[0]->index : 0;
}

void raft_driver_read(struct raft_driver *d, uint64_t read, uint64_t asker,
                      uint64_t term)
{
    step(d,
         (struct raft_event){
             .type = RAFT_READ, .read = read, .server = asker, .term = term});
}

void raft_driver_change(struct raft_driver *d, uint64_t server,
                        const char *address, enum raft_role role, bool remove)
{
    step(d, (struct raft_event){.type = RAFT_CHANGE,
                                .server = server,
                                .address = address,
                                .role = role,
                                .remove = remove});
}

void raft_driver_hand_over(struct raft_driver *d, uint64_t to)
{
    step(d, (struct raft_event){.type = RAFT_HAND_OVER, .server = to});
}

bool raft_driver_snapshot(struct raft_driver *d, uint64_t index, uint64_t cut,
                          uint64_t filed, const uint8_t data[RAFT_BASE_DATA])
{
    CHECK(filed <= cut);
    if (d->putting.index != 0 || !raft_core_base(d->core, index, &d->putting)) {
        return false;
    }
    memcpy(d->putting.data, data, RAFT_BASE_DATA);
    d->cut = cut;
    d->filed = filed;
    d->io->put(d->arg, &d->putting, cut - filed);
    return true;
}

/* ---- its life ---- */

struct raft_driver *raft_driver_new(const struct raft_core_options *options,
                                    const struct raft_core_saved *saved,
                                    const struct raft_io *io, void *arg)
{
    struct raft_driver *d = mem_alloc(sizeof *d);

    d->io = io;
    d->arg = arg;
    d->applied = saved->base != NULL ? saved->base->index : 0;
    d->core = raft_core_new(options, saved, io->now_ms(arg));
    return d;
}

void raft_driver_free(struct raft_driver *d)
{
    if (d == NULL) {
        return;
    }
    raft_core_free(d->core);
    raft_actions_close(&d->actions);
    raft_base_close(&d->putting);
    free(d);
}

const struct raft_core *raft_driver_core(const struct raft_driver *d)
{
    return d->core;
}
