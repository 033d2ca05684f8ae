/* Reads that see every acknowledged write: ReadIndex (dissertation, 6.4).
 *
 * A reader waits in each of these lists in turn:
 *
 *     asking      until the loop starts the next round
 *     its round   until the leader has named its commit index
 *     committing  until this member knows that this index is committed
 *     applying    until the apply thread has reached this index
 *
 * An event ends each wait. Only after a failed round does a reader have to wait
 * for the next tick.
 */
#include <stdlib.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/meta_net_internal.h"
#include "meta/read/meta_internal.h"

#define READ_TIMEOUT_MS 5000 /* for a leader to be found and to answer */
#define CLOSING "the catalogue is closing"

/* One partition's share of a barrier. */
struct reader {
    struct list_node node;
    struct barrier *barrier;
    struct meta_net *n;
    uint64_t deadline_ms;
    uint64_t index; /* the log index that must be applied before it reads */
};

struct barrier {
    void (*done)(void *arg, const char *failure);
    void *arg;
    uint64_t start_ms;             /* clock_elapsed_ms */
    atomic_uint left;              /* readers that still wait */
    _Atomic(const char *) failure; /* of any reader; NULL if none has failed */
    struct reader readers[];
};

/* One question for the commit index, to the leader or to our own Raft core. */
struct round {
    struct list_node node;
    uint64_t id;
    uint64_t leader; /* the other member that was asked, or 0 */
    struct list_node readers;
    struct net_request *remote; /* another member's question, or NULL */
};

/* ---- the end of a reader ---- */

static void finish(struct reader *r, const char *failure)
{
    struct barrier *b = r->barrier;

    if (failure != NULL) {
        atomic_store(&b->failure, failure);
    } else if (atomic_load(&r->n->vouched_ms) < b->start_ms) {
        /* Losing a race here only costs another barrier. */
        atomic_store(&r->n->vouched_ms, b->start_ms);
    }
    if (atomic_fetch_sub(&b->left, 1) == 1) {
        b->done(b->arg, atomic_load(&b->failure));
        free(b);
    }
}

static void finish_all(struct list_node *readers, const char *failure)
{
    loop_cork(); /* one wake-up for each loop, not for each reader */
    while (!list_empty(readers)) {
        finish(LIST_OF(list_pop(readers), struct reader, node), failure);
    }
    loop_uncork();
}

/* Moves the readers that wait for @index or less from @from to @to. */
static void take_up_to(struct list_node *to, struct list_node *from,
                       uint64_t index)
{
    LIST_EACH_SAFE (node, from) {
        if (LIST_OF(node, struct reader, node)->index <= index) {
            list_remove(node);
            list_push(to, node);
        }
    }
}

void meta_net_applied(struct meta_net *n)
{
    struct list_node done, stuck;

    if (n == NULL) {
        return;
    }
    list_init(&done);
    list_init(&stuck);
    pthread_mutex_lock(&n->m->apply_mutex);
    take_up_to(&done, &n->applying, n->m->applied);
    if (atomic_load(&n->m->stalled)) {
        list_move(&stuck, &n->applying);
    }
    pthread_mutex_unlock(&n->m->apply_mutex);
    finish_all(&done, NULL);
    if (!list_empty(&stuck)) {
        finish_all(&stuck, META_STALLED_TEXT);
    }
}

void meta_net_committed(struct meta_net *n)
{
    struct list_node committed;
    struct meta *m;

    if (n == NULL) {
        return;
    }
    m = n->m;
    list_init(&committed);
    take_up_to(&committed, &n->committing, m->given);
    if (list_empty(&committed)) {
        return;
    }
    pthread_mutex_lock(&m->apply_mutex);
    /* Entries without commands are not handed to the apply thread. */
    LIST_EACH (node, &committed) {
        struct reader *r = LIST_OF(node, struct reader, node);
        r->index = r->index < m->handed ? r->index : m->handed;
    }
    list_move(&n->applying, &committed);
    pthread_mutex_unlock(&m->apply_mutex);
    meta_net_applied(n);
}

/* ---- rounds ---- */

static struct round *round_new(struct meta_net *n)
{
    struct round *round = mem_alloc(sizeof *round);

    round->id = ++n->last_round;
    list_init(&round->readers);
    list_push(&n->rounds, &round->node);
    return round;
}

static void answer_member(struct meta_net *n, struct net_request *r, bool ok,
                          uint64_t index)
{
    uint8_t head[8];

    store_u64(head, index);
    net_reply(n->net, r, ok ? 0 : ERR_UNAVAILABLE, ok ? NULL : "not the leader",
              head, ok ? sizeof head : 0, NULL, 0, NULL, NULL);
}

/* The readers of a failed round ask again at the next tick, until their
 * deadlines. */
static void end_round(struct meta_net *n, struct round *round, bool ok,
                      uint64_t index)
{
    list_remove(&round->node);
    n->index_calls -= round->leader != 0;
    if (round->remote != NULL) {
        answer_member(n, round->remote, ok, index);
    } else if (ok) {
        LIST_EACH (node, &round->readers) {
            LIST_OF(node, struct reader, node)->index = index;
        }
        list_move(&n->committing, &round->readers);
        meta_net_committed(n);
    } else {
        pthread_mutex_lock(&n->mutex);
        list_move(&n->asking, &round->readers);
        pthread_mutex_unlock(&n->mutex);
    }
    free(round);
}

void meta_net_read(void *arg, const struct raft_read *read)
{
    struct meta_net *n = ((struct meta *)arg)->net_calls;

    LIST_EACH (node, &n->rounds) { /* It may have been given up. */
        struct round *round = LIST_OF(node, struct round, node);
        if (round->id == read->read) {
            end_round(n, round, read->ok, read->index);
            return;
        }
    }
}

static void start_round(struct meta_net *n);

static void on_index(struct loop_call *back)
{
    struct call *c = LIST_OF(back, struct call, back);
    struct raft_read read = {
        .read = c->number,
        .ok = c->call.status == 0 && c->call.reply_head.len == 8};

    if (read.ok) {
        read.index = load_u64(c->call.reply_head.data);
    }
    meta_net_read(c->n->m, &read);
    if (read.ok) {
        start_round(c->n);
    }
    meta_call_free(c);
}

/* The question carries this member's term, which is read after the readers have
 * arrived. The leader thus learns that this member had seen no later term when
 * those reads began. */
static void ask_leader(struct meta_net *n, uint64_t leader, uint64_t round)
{
    struct call *c =
        meta_call_new(n, META_READ_INDEX, META_CALL_TIMEOUT_MS, on_index);

    c->number = round;
    put_u64(&c->head, meta_raft(n->m).read_term);
    n->index_calls++;
    n->index_call_ms = clock_mono_ms();
    meta_call_send(c, leader);
}

static bool may_ask(struct meta_net *n, uint64_t leader)
{
    if (leader == 0) {
        return meta_still_leads(n->m); /* the core paces its own rounds */
    }
    return raft_core_round_is_due(n->index_calls,
                                  clock_mono_ms() - n->index_call_ms);
}

/* Does nothing if no round may start yet. The next reader, answer or tick then
 * calls this function again. */
static void start_round(struct meta_net *n)
{
    uint64_t leader = meta_other_leader(n->m);
    struct list_node readers;
    struct round *round;

    if (n->m->raft_closed || !may_ask(n, leader)) {
        return;
    }
    list_init(&readers);
    pthread_mutex_lock(&n->mutex);
    list_move(&readers, &n->asking);
    pthread_mutex_unlock(&n->mutex);
    if (list_empty(&readers)) {
        return;
    }
    round = round_new(n);
    round->leader = leader;
    list_move(&round->readers, &readers);
    if (leader != 0) {
        ask_leader(n, leader, round->id);
    } else {
        raft_driver_read(n->m->driver, round->id, 0, 0);
    }
}

static void on_read_call(struct loop_call *call)
{
    start_round(LIST_OF(call, struct meta_net, read_call));
}

void meta_serve_index(struct meta_net *n, struct net_request *r)
{
    /* No leader has the term 0. */
    uint64_t term = r->head_len == 8 ? load_u64(r->head) : 0;
    struct round *round;

    if (!meta_still_leads(n->m)) {
        answer_member(n, r, false, 0);
        return;
    }
    round = round_new(n);
    round->remote = r;
    raft_driver_read(n->m->driver, round->id, r->server, term);
}

/* ---- barriers ---- */

static void ask(struct meta_net *n, struct reader *r)
{
    bool closed;

    pthread_mutex_lock(&n->mutex);
    closed = n->closed;
    if (!closed) {
        list_push(&n->asking, &r->node);
    }
    pthread_mutex_unlock(&n->mutex);
    if (closed) {
        finish(r, CLOSING);
    } else {
        loop_post_once(n->m->loop, &n->read_call);
    }
}

void meta_net_barrier(struct meta *const *groups, unsigned count,
                      void (*done)(void *arg, const char *failure), void *arg)
{
    struct barrier *b = mem_alloc(sizeof *b + count * sizeof b->readers[0]);
    uint64_t deadline_ms = clock_mono_ms() + READ_TIMEOUT_MS;

    b->done = done;
    b->arg = arg;
    b->start_ms = clock_elapsed_ms();
    atomic_store(&b->left, count);
    for (unsigned i = 0; i < count; i++) { /* the last one may free b */
        b->readers[i].barrier = b;
        b->readers[i].n = groups[i]->net_calls;
        b->readers[i].deadline_ms = deadline_ms;
        ask(groups[i]->net_calls, &b->readers[i]);
    }
}

/* ---- deadlines, and closing ---- */

static void take_late(struct meta_net *n, struct list_node *late,
                      struct list_node *from)
{
    uint64_t now = clock_mono_ms();
    bool ended = meta_readers_ended(n->m->readers);

    LIST_EACH_SAFE (node, from) {
        if (ended || LIST_OF(node, struct reader, node)->deadline_ms <= now) {
            list_remove(node);
            list_push(late, node);
        }
    }
}

/* A former leader may never answer, and a read can safely ask again. */
static void leave_former_leader(struct meta_net *n)
{
    uint64_t leader = meta_raft(n->m).leader;

    LIST_EACH_SAFE (node, &n->rounds) {
        struct round *round = LIST_OF(node, struct round, node);
        if (leader != 0 && round->leader != 0 && round->leader != leader) {
            end_round(n, round, false, 0);
        }
    }
}

/* The apply thread sets no deadline, and may never return from its disk. */
static void refuse_if_unfit(struct meta_net *n)
{
    enum raft_fitness fitness = atomic_load(&n->m->fitness);
    struct list_node stuck;

    if (raft_fitness_serves(fitness)) {
        return;
    }
    list_init(&stuck);
    list_move(&stuck, &n->committing);
    pthread_mutex_lock(&n->m->apply_mutex);
    list_move(&stuck, &n->applying);
    pthread_mutex_unlock(&n->m->apply_mutex);
    finish_all(&stuck, "this server's copy of the catalogue is not current");
}

void meta_net_tick(struct meta_net *n)
{
    struct list_node late;

    if (n == NULL) {
        return;
    }
    if (atomic_load(&n->first_led_ms) == 0 && meta_raft(n->m).leader != 0) {
        atomic_store(&n->first_led_ms, clock_mono_ms());
    }
    list_init(&late);
    pthread_mutex_lock(&n->mutex);
    take_late(n, &late, &n->asking);
    pthread_mutex_unlock(&n->mutex);
    take_late(n, &late, &n->committing);
    finish_all(
        &late,
        "the catalogue has no leader confirmed by a majority of the voters");
    refuse_if_unfit(n);
    leave_former_leader(n);
    start_round(n);
}

void meta_readers_init(struct meta_net *n)
{
    n->read_call.fn = on_read_call;
    list_init(&n->asking);
    list_init(&n->rounds);
    list_init(&n->committing);
    list_init(&n->applying);
}

void meta_readers_close(struct meta_net *n)
{
    struct list_node refused;

    while (!list_empty(&n->rounds)) {
        end_round(n, LIST_OF(n->rounds.next, struct round, node), false, 0);
    }
    list_init(&refused);
    pthread_mutex_lock(&n->mutex);
    n->closed = true;
    list_move(&refused, &n->asking);
    pthread_mutex_unlock(&n->mutex);
    list_move(&refused, &n->committing);
    finish_all(&refused, CLOSING);
}
