#include "meta/meta_net.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "meta/command/command.h"
#include "meta/command/command_batch.h"
#include "meta/command/command_refusal.h"
#include "meta/db/meta_era.h"
#include "meta/format.h"
#include "meta/meta_net_internal.h"

#define HEAD_BYTES ((size_t)65536) /* of Raft's messages; others are bodies */
#define ERA_BYTES ((size_t)8)      /* in front of each head */
#define ERA_SAY_AGAIN_MS 10000
#define ASKED_MS 100 /* since then all have heard who leads now */
/* A replaced leader that was only slow still answers within this time. */
#define ABANDON_MS 500

/* A frame that came, on its way to the loop. */
struct inbound {
    struct loop_call call;
    struct meta_net *n;
    struct net_request *request;
};

/* Proposals of another member. */
struct foreign {
    struct meta_net *n;
    struct net_request *request;
    size_t count, left;
    pthread_mutex_t mutex;
    struct meta_proposal proposals[];
};

/* ---- whose a frame is ---- */

#define STAMP_SHIFT 48
#define STAMP_ERA (((uint64_t)1 << STAMP_SHIFT) - 1) /* all ones: none */

uint64_t meta_stamp(struct meta *m)
{
    uint64_t era = atomic_load(&m->era);

    return m->partition == 0
               ? era
               : (uint64_t)m->partition << STAMP_SHIFT | (era & STAMP_ERA);
}

static uint64_t era_of(const struct meta *m, uint64_t stamp)
{
    if (m->partition == 0) {
        return stamp;
    }
    stamp &= STAMP_ERA;
    return stamp == STAMP_ERA ? META_ERA_NONE : stamp;
}

/* The partition that the frame is for; the first when there is no such, which
 * takes the stamp for no era. */
static struct meta_net *find_partition(struct meta_net *first,
                                       const struct net_request *r)
{
    const struct meta_groups *of = first->m->of;
    uint64_t number = 0;

    if (of != NULL && r->head_len >= ERA_BYTES) {
        number = load_u64(r->head) >> STAMP_SHIFT;
    }
    return of != NULL && number > 0 && number < of->count
               ? of->group[number]->net_calls
               : first;
}

/* ---- calls and their answers ---- */

static void call_back(struct net_call *nc)
{
    struct call *c = LIST_OF(nc, struct call, call);

    loop_post(c->n->m->loop, &c->back);
}

struct call *meta_call_new(struct meta_net *n, uint8_t type,
                           uint64_t timeout_ms, void (*fn)(struct loop_call *))
{
    struct call *c = mem_alloc(sizeof *c);

    c->n = n;
    c->back.fn = fn;
    c->call.service = NET_META;
    c->call.type = type;
    c->call.timeout_ms = timeout_ms;
    c->call.done = call_back;
    put_u64(&c->head, meta_stamp(n->m));
    return c;
}

void meta_call_send(struct call *c, uint64_t to)
{
    c->call.head = c->head.data;
    c->call.head_len = c->head.len;
    c->call.body = c->body.data;
    c->call.body_len = c->body.len;
    net_call(c->n->net, (uint32_t)to, &c->call);
}

void meta_call_free(struct call *c)
{
    buf_free(&c->head);
    buf_free(&c->body);
    buf_free(&c->call.reply_head);
    buf_free(&c->call.reply_body);
    free(c);
}

uint64_t meta_other_leader(struct meta *m)
{
    uint64_t leader = meta_raft(m).leader;

    return leader == m->server ? 0 : leader;
}

bool meta_still_leads(struct meta *m)
{
    return meta_raft(m).settled;
}

/* ---- Raft's messages ---- */

void meta_net_send(void *arg, uint64_t to, const struct buf *message,
                   const struct buf *note)
{
    struct meta *m = arg;
    const struct buf *body = message;
    struct buf head = {0};

    put_u64(&head, meta_stamp(m));
    if (message->len + ERA_BYTES <= HEAD_BYTES) {
        put_bytes(&head, message->data, message->len);
        body = note;
    }
    net_send(m->net_calls->net, (uint32_t)to, NET_RAFT, 0, head.data, head.len,
             body->data, body->len);
    buf_free(&head);
}

static void take_message(struct meta_net *n, struct net_request *r)
{
    bool bulk = r->head_len == 0;
    bool notice = bulk && r->body_len == 0; /* same_era has looked at it */
    struct err err;

    if (!n->m->raft_closed && !notice &&
        raft_driver_receive(n->m->driver, r->server, bulk ? r->body : r->head,
                            bulk ? r->body_len : r->head_len, r->body,
                            bulk ? 0 : r->body_len, &err) != 0) {
        log_errf(LOG_WARN, "raft: message refused", "server %u: %s", r->server,
                 err.text);
    }
    meta_show_leader(n->m);
    net_reply(n->net, r, 0, NULL, NULL, 0, NULL, 0, NULL, NULL);
}

static void on_confirmed(struct loop_call *back)
{
    struct call *c = LIST_OF(back, struct call, back);

    if (c->call.status == 0 && c->call.reply_head.len == 8 &&
        !c->n->m->raft_closed) {
        raft_driver_confirmed(c->n->m->driver, c->to,
                              load_u64(c->call.reply_head.data), c->number);
    }
    meta_call_free(c);
}

void meta_net_confirm(void *arg, uint64_t to, uint64_t term, uint64_t round)
{
    struct meta *m = arg;
    struct call *c = meta_call_new(m->net_calls, META_CONFIRM,
                                   META_CALL_TIMEOUT_MS, on_confirmed);

    c->to = to;
    c->number = round;
    put_u64(&c->head, term);
    meta_call_send(c, to);
}

/* ---- proposing ---- */

/* The leader's answers, one for each proposal; false: they are none. */
static bool take_answers(struct meta_entry *e, const struct buf *head)
{
    struct wire_reader r;

    wire_init(&r, head->data, head->len);
    if (get_u32(&r) != e->count) {
        return false;
    }
    for (struct meta_proposal *p = e->proposals; p != NULL; p = p->next) {
        size_t len = 0;
        const uint8_t *codes;
        p->status = get_u8(&r);
        p->body = get_u64(&r);
        codes = get_blob(&r, META_DELETE_MAX, &len);
        if (!wire_ok(&r)) {
            return false;
        }
        if (p->codes != NULL && len > 0) {
            memcpy(p->codes, codes, len);
        }
        if (p->status != 0) {
            command_refusal_explain(p->command, p->command_len, p->status,
                                    p->body, &p->err);
        }
    }
    if (r.left > 0) {
        for (struct meta_proposal *p = e->proposals; p != NULL; p = p->next) {
            p->version = get_u64(&r);
        }
    }
    return wire_done(&r);
}

static struct meta_entry *end_forward(struct call *c)
{
    struct meta_entry *e = c->entry;

    CHECK(c->n->forwards > 0);
    c->n->forwards--;
    list_remove(&c->node);
    c->entry = NULL;
    return e;
}

/* Their calls would take up to META_PROPOSE_TIMEOUT_MS, and keep all later
 * proposals from the new leader. A leader that hands over in good health
 * answers them, however long that takes. */
void meta_abandon_forwards(struct meta_net *n)
{
    struct raft_core_view v = meta_raft(n->m);
    uint64_t now_ms = clock_mono_ms();

    LIST_EACH_SAFE (node, &n->forwarded) {
        struct call *c = LIST_OF(node, struct call, node);
        if (c->number > v.failed_term || v.leader == 0 || v.leader == c->to) {
            continue;
        }
        if (c->abandon_ms == 0) {
            c->abandon_ms = now_ms + ABANDON_MS;
        } else if (now_ms >= c->abandon_ms) {
            meta_refuse_entry(
                n->m, end_forward(c), ERR_UNKNOWN,
                "the leader failed before it confirmed the change");
        }
    }
}

static void on_proposed(struct loop_call *back)
{
    struct call *c = LIST_OF(back, struct call, back);
    struct meta_net *n = c->n;
    struct meta_entry *e;

    if (c->entry == NULL) { /* It was abandoned. */
        meta_call_free(c);
        return;
    }
    e = end_forward(c);
    if (c->call.status == ERR_UNAVAILABLE || c->call.status == ERR_BUSY) {
        meta_requeue(n->m, e); /* nothing was done: the next leader's */
    } else if (c->call.status != 0) {
        meta_refuse_entry(n->m, e, ERR_UNKNOWN, c->call.err.text);
    } else if (take_answers(e, &c->call.reply_head)) {
        meta_refuse_entry(n->m, e, 0, NULL);
    } else {
        meta_refuse_entry(n->m, e, ERR_UNKNOWN,
                          "the leader's response is invalid");
    }
    meta_call_free(c);
    meta_post_pump(n->m);
}

bool meta_net_forward(struct meta_net *n, struct meta_entry *e)
{
    uint64_t leader = meta_other_leader(n->m);
    struct call *c;
    uint8_t *at;

    if (leader == 0) {
        return false;
    }
    c = meta_call_new(n, META_PROPOSE, META_PROPOSE_TIMEOUT_MS, on_proposed);
    c->entry = e;
    buf_reserve(&c->body, e->len);
    at = command_batch_head(c->body.data, e->count);
    for (struct meta_proposal *p = e->proposals; p != NULL; p = p->next) {
        at = command_batch_put(at, p->command, p->command_len);
    }
    memset(at, 0, (size_t)(c->body.data + e->len - at));
    c->body.len = e->len;
    c->to = leader;
    c->number = meta_raft(n->m).term;
    list_push(&n->forwarded, &c->node);
    n->forwards++;
    meta_call_send(c, leader);
    return true;
}

unsigned meta_net_forwards(const struct meta_net *n)
{
    return n != NULL ? n->forwards : 0;
}

/* ---- serving ---- */

static void refuse_request(struct meta_net *n, struct net_request *r,
                           int status, const char *why)
{
    net_reply(n->net, r, status, why, NULL, 0, NULL, 0, NULL, NULL);
}

static void foreign_free(struct foreign *f)
{
    atomic_fetch_sub(&f->n->foreign, 1);
    for (size_t i = 0; i < f->count; i++) {
        free(f->proposals[i].codes);
    }
    pthread_mutex_destroy(&f->mutex);
    free(f);
}

/* Apply thread. */
static void foreign_done(struct meta_proposal *p)
{
    struct foreign *f = p->owner;
    struct buf head = {0};
    bool versions = false;
    bool last;

    pthread_mutex_lock(&f->mutex);
    CHECK(f->left > 0); /* each is answered once: f goes with the last */
    last = --f->left == 0;
    pthread_mutex_unlock(&f->mutex);
    if (!last) {
        return;
    }
    put_u32(&head, (uint32_t)f->count);
    for (size_t i = 0; i < f->count; i++) {
        const struct meta_proposal *q = &f->proposals[i];
        put_u8(&head, (uint8_t)q->status);
        put_u64(&head, q->body);
        put_blob(&head, q->codes, q->codes != NULL ? META_DELETE_MAX : 0);
        versions = versions || q->version != 0;
    }
    for (size_t i = 0; versions && i < f->count; i++) {
        put_u64(&head, f->proposals[i].version);
    }
    net_reply(f->n->net, f->request, 0, NULL, head.data, head.len, NULL, 0,
              NULL, NULL);
    buf_free(&head);
    foreign_free(f);
}

static void serve_propose(struct meta_net *n, struct net_request *r)
{
    struct command_batch batch;
    struct command_bytes bytes;
    struct foreign *f;
    struct err err;
    size_t count;

    atomic_store(&n->asked_ms, clock_mono_ms());
    if (!meta_still_leads(n->m)) {
        refuse_request(n, r, ERR_UNAVAILABLE, "not the leader");
        return;
    }
    if (command_batch_open(&batch, r->body, r->body_len, &err) != 0) {
        refuse_request(n, r, ERR_BAD_INPUT, err.text);
        return;
    }
    count = batch.count;
    f = mem_alloc(sizeof *f + count * sizeof f->proposals[0]);
    f->n = n;
    f->request = r;
    atomic_fetch_add(&n->foreign, 1);
    CHECK(pthread_mutex_init(&f->mutex, NULL) == 0);
    while (f->count < count && command_batch_next(&batch, &bytes)) {
        struct meta_proposal *p = &f->proposals[f->count++];
        p->command = bytes.p;
        p->command_len = bytes.len;
        p->done = foreign_done;
        p->owner = f;
        if (command_peek(bytes.p, bytes.len) == COMMAND_OBJECTS_DELETE) {
            p->codes = mem_alloc(META_DELETE_MAX);
        }
    }
    if (f->count < count || count == 0) {
        refuse_request(n, r, ERR_BAD_INPUT,
                       "the forwarded log entry is truncated");
        foreign_free(f);
        return;
    }
    f->left = count;
    /* The sender has checked the cluster's format, and may have learnt of a
     * rise before this server. f may be gone after the last proposal. */
    for (size_t i = 0; i < count; i++) {
        meta_propose_up_to(n->m, &f->proposals[i], format_own());
    }
}

bool meta_owes_answers(struct meta *m)
{
    bool owes = false;

    CHECK_OBJ(m, META_MAGIC);
    for (unsigned i = 0; i < meta_partitions(m); i++) {
        const struct meta_net *n = meta_partition(m, i)->net_calls;
        owes =
            owes || (n != NULL &&
                     (atomic_load(&n->foreign) > 0 ||
                      clock_mono_ms() - atomic_load(&n->asked_ms) < ASKED_MS));
    }
    return owes;
}

static void serve_confirm(struct meta_net *n, struct net_request *r)
{
    uint8_t head[8];

    store_u64(head, meta_raft(n->m).read_term);
    net_reply(n->net, r, 0, NULL, head, sizeof head, NULL, 0, NULL, NULL);
}

/* Are we and who asks of one line of log? If not, one of the two ends, lest
 * two catalogues be led in one cluster. */
static bool same_era(struct meta_net *n, struct net_request *r)
{
    uint64_t ours = atomic_load(&n->m->era), theirs = META_ERA_NONE;
    uint64_t now = clock_mono_ms();
    uint8_t head[ERA_BYTES];

    if (r->head_len >= ERA_BYTES) {
        theirs = era_of(n->m, load_u64(r->head));
        r->head += ERA_BYTES;
        r->head_len -= ERA_BYTES;
    }
    if (theirs != META_ERA_NONE && theirs > META_ERA_MAX) {
        return false; /* no era: of a Godwit that did not know them */
    }
    if (theirs == ours || theirs == META_ERA_NONE || ours == META_ERA_NONE) {
        return true;
    }
    if (theirs > ours) {
        meta_contest_begin(n, r->server);
        return false;
    }
    store_u64(head, meta_stamp(n->m)); /* it is to know that, and end */
    net_send(n->net, r->server, NET_RAFT, 0, head, sizeof head, NULL, 0);
    if (now - n->era_said_ms > ERA_SAY_AGAIN_MS || n->era_said_ms == 0) {
        n->era_said_ms = now;
        log_errf(LOG_WARN, "catalogue: another server has an outdated copy",
                 "server %u will exit; run godwit catalogue rejoin there",
                 r->server);
    }
    return false;
}

static void on_inbound(struct loop_call *call)
{
    struct inbound *in = LIST_OF(call, struct inbound, call);
    struct meta_net *n = in->n;
    struct net_request *r = in->request;

    free(in);
    if (!same_era(n, r)) {
        refuse_request(n, r, ERR_UNAVAILABLE,
                       "the sender's catalogue predates a restore or recovery");
    } else if (r->service == NET_RAFT) {
        take_message(n, r);
    } else if (n->m->raft_closed) {
        refuse_request(n, r, ERR_UNAVAILABLE, "closing");
    } else if (r->type == META_PROPOSE) {
        serve_propose(n, r);
    } else if (r->type == META_READ_INDEX) {
        meta_serve_index(n, r);
    } else if (r->type == META_CONFIRM) {
        serve_confirm(n, r);
    } else if (r->type == META_CONTEST) {
        meta_contest_serve(n, r);
    } else if (r->type == META_COPY_OPEN || r->type == META_COPY_READ) {
        meta_copy_serve(n->m->copy, r);
    } else {
        refuse_request(n, r, ERR_UNSUPPORTED, "unknown request type");
    }
}

/* The net's thread. */
static void on_request(void *arg, struct net_request *r)
{
    struct meta_net *n = find_partition(arg, r);
    struct inbound *in = mem_alloc(sizeof *in);

    in->n = n;
    in->request = r;
    in->call.fn = on_inbound;
    loop_post(n->m->loop, &in->call);
}

/* ---- life ---- */

struct meta_net *meta_net_new(struct meta *m)
{
    struct meta_net *n;

    if (m->net == NULL) {
        return NULL;
    }
    n = mem_alloc(sizeof *n);
    n->m = m;
    n->net = m->net;
    n->opened_ms = clock_mono_ms();
    list_init(&n->forwarded);
    meta_readers_init(n);
    CHECK(pthread_mutex_init(&n->mutex, NULL) == 0);
    if (m->partition == 0) { /* for all */
        net_serve(n->net, NET_RAFT, on_request, n);
        net_serve(n->net, NET_META, on_request, n);
    }
    return n;
}

void meta_net_close(struct meta_net *n)
{
    if (n != NULL) {
        meta_readers_close(n);
    }
}

void meta_net_free(struct meta_net *n)
{
    if (n == NULL) {
        return;
    }
    pthread_mutex_destroy(&n->mutex);
    free(n);
}
