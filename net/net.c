#include "net/net.h"

#include <errno.h>
#include <netdb.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/sockets/dual_stack.h"
#include "base/threads/latch.h"
#include "base/threads/pool.h"
#include "base/wire.h"
#include "net/net_internal.h"

/* So much memory for the bodies of frames is reused. Any more is mapped for one
 * frame, which costs more than decrypting it. */
#define BODIES_BYTES ((size_t)32 << 20)
#define BACKLOG 512

/* ---- what links ask ---- */

struct tls_stream *net_stream(struct net *n, bool server)
{
    struct tls_stream *s;

    pthread_mutex_lock(&n->mutex);
    s = tls_stream_new(n->tls, server);
    pthread_mutex_unlock(&n->mutex);
    return s;
}

bool net_body_new(struct net *n, size_t len, struct frame_body *out)
{
    struct frame_body b = {.room = MEM_PAGE};

    while (b.room < len) { /* so that the pool has few sizes */
        b.room *= 2;
    }
    b.p = pool_get(n->bodies, b.room);
    b.pooled = b.p != NULL;
    if (!b.pooled) {
        b.room = len;
        b.p = mem_pages_present(len);
    }
    *out = b;
    return b.p != NULL;
}

void net_body_free(struct net *n, struct frame_body *b)
{
    if (b->pooled) {
        pool_put(n->bodies, b->p, b->room);
    } else {
        mem_pages_free(b->p, b->room);
    }
    *b = (struct frame_body){0};
}

/* ---- serving ---- */

static void incoming_free(struct incoming *in)
{
    free(in->head);
    net_body_free(in->net, &in->body);
    free(in);
}

static void serve(struct loop_call *call)
{
    struct incoming *in = LIST_OF(call, struct incoming, call);
    struct net *n = in->net;
    uint8_t service = in->request.service;

    atomic_fetch_add(&n->served, 1);
    n->services[service].fn(n->services[service].arg, &in->request);
}

/* The question of a screening may come on a link for shards. Its handler must
 * still run on the first lane. */
void net_dispatch(struct incoming *in)
{
    struct lane *first = &in->net->lanes[0];

    in->call.fn = serve;
    if (in->request.service == NET_SHARD || in->link->lane == first) {
        serve(&in->call);
    } else if (!lane_post(first, &in->call)) {
        in->request.wants_reply = false; /* the link is about to close */
        net_reply(in->net, &in->request, 0, NULL, NULL, 0, NULL, 0, NULL, NULL);
    }
}

void net_incoming(struct link *l, const struct frame *f, uint8_t *head,
                  struct frame_body body)
{
    struct net *n = l->net;
    struct incoming *in = mem_alloc(sizeof *in);

    in->net = n;
    in->link = l;
    in->id = f->id;
    in->head = head;
    in->body = body;
    in->request =
        (struct net_request){.server = l->server,
                             .key_generation = l->key_generation,
                             .service = f->service,
                             .type = f->type,
                             .wants_reply = f->kind == FRAME_REQUEST,
                             .deadline_ms = clock_mono_ms() + f->value,
                             .head = head,
                             .head_len = f->head_len,
                             .body = body.p,
                             .body_len = f->body_len,
                             .body_crc = f->body_crc};
    atomic_fetch_add(&l->refs, 1);
    in->bytes = (size_t)f->head_len + f->body_len;
    in->era = l->era;
    l->unanswered_bytes += in->bytes;
    if (l->server == 0 && f->service != NET_JOIN) {
        atomic_fetch_add(&n->refused, 1);
        net_reply(n, &in->request, ERR_DENIED,
                  "only members of the cluster may make this request", NULL, 0,
                  NULL, 0, NULL, NULL);
        return;
    }
    if (l->server != 0 && peer_is_forbidden(n, l->server)) {
        atomic_fetch_add(&n->refused, 1);
        net_reply(n, &in->request, ERR_DENIED,
                  "the calling server was removed from the cluster", NULL, 0,
                  NULL, 0, NULL, NULL);
        return;
    }
    if (n->services[f->service].fn == NULL) {
        net_reply(n, &in->request, ERR_UNSUPPORTED,
                  "this server does not offer the requested service", NULL, 0,
                  NULL, 0, NULL, NULL);
        return;
    }
    if (screen_passes(l)) {
        net_dispatch(in);
    } else {
        screen_hold(l, in);
    }
}

static void on_answered(struct loop_call *call)
{
    struct incoming *in = LIST_OF(call, struct incoming, call);
    struct link *l = in->link;

    if (l->state == LINK_OPEN && in->reply != NULL) {
        link_send(l, in->reply);
    } else if (in->reply != NULL) {
        out_frame_free(in->reply);
    }
    link_answered(l, in->era, in->bytes);
    incoming_free(in);
    link_unref(l);
}

static struct out_frame *new_reply(const struct incoming *in, int status,
                                   const char *text, const void *head,
                                   size_t head_len, const void *body,
                                   size_t body_len)
{
    struct out_frame *o = mem_alloc(sizeof *o);
    size_t text_len = text != NULL && status != 0 ? strlen(text) : 0;

    CHECK(status >= 0);
    CHECK(head_len < NET_HEAD_MAX && body_len <= NET_BODY_MAX);
    text_len = text_len < 250 ? text_len : 250;
    put_u16(&o->head, (uint16_t)text_len);
    buf_append(&o->head, text, text_len);
    buf_append(&o->head, head, head_len);
    o->body = body;
    o->has_body_crc = in->has_reply_crc;
    o->background = in->background;
    o->frame = (struct frame){.kind = FRAME_REPLY,
                              .service = in->request.service,
                              .type = in->request.type,
                              .id = in->id,
                              .value = (uint32_t)status,
                              .head_len = (uint32_t)o->head.len,
                              .body_len = (uint32_t)body_len,
                              .body_crc = in->reply_crc};
    return o;
}

void net_reply_body_crc(struct net_request *r, uint32_t crc)
{
    struct incoming *in = LIST_OF(r, struct incoming, request);

    in->has_reply_crc = true;
    in->reply_crc = crc;
}

void net_reply_in_background(struct net_request *r)
{
    LIST_OF(r, struct incoming, request)->background = true;
}

void net_reply(struct net *n, struct net_request *r, int status,
               const char *text, const void *head, size_t head_len,
               const void *body, size_t body_len, void (*release)(void *arg),
               void *arg)
{
    struct incoming *in = LIST_OF(r, struct incoming, request);

    CHECK(in->net == n);
    if (r->wants_reply) {
        in->reply = new_reply(in, status, text, head, head_len, body, body_len);
        in->reply->release = release;
        in->reply->arg = arg;
        if (release == NULL && body_len > 0) {
            in->reply->own_body = mem_dup(body, body_len);
            in->reply->body = in->reply->own_body;
        }
    } else if (release != NULL) {
        release(arg);
    }
    in->call.fn = on_answered;
    if (!lane_post(in->link->lane, &in->call)) {
        if (in->reply != NULL) {
            out_frame_free(in->reply);
        }
        link_unref(in->link);
        incoming_free(in);
    }
}

void net_serve(struct net *n, enum net_service service,
               void (*fn)(void *arg, struct net_request *r), void *arg)
{
    CHECK(!n->started);
    n->services[service].fn = fn;
    n->services[service].arg = arg;
}

/* ---- calling: the lane's thread ---- */

/* A call or a message on its way to the lane that sends it. */
struct op {
    struct loop_call call;
    struct net *net;
    uint32_t server;
    struct peer *peer; /* NULL: its address is not known */
    unsigned slot;
    struct net_call *ask;
    struct out_frame *message;
};

static int reach(const struct op *op, struct link **out, struct err *err)
{
    if (op->peer == NULL) {
        err_set(err, 0, "server %u: its address is not known", op->server);
        return ERR_UNAVAILABLE;
    }
    return peer_link(op->net, op->peer, op->slot, out, err);
}

static void done_now(struct net_call *c, int status, const struct err *why)
{
    c->status = status;
    c->err = *why;
    c->done(c);
}

static void send_call(struct link *l, struct net_call *c)
{
    struct out_frame *o;
    struct flight *f;

    f = mem_alloc(sizeof *f);
    f->call = c;
    f->id = l->lane->next_id++;
    f->deadline_ms = clock_mono_ms() + c->timeout_ms;
    list_push(&l->flights, &f->node);
    o = mem_alloc(sizeof *o);
    o->flight = f;
    o->head_ptr = c->head;
    o->body = c->body;
    o->has_body_crc = c->has_body_crc;
    o->background = c->background;
    o->frame = (struct frame){.kind = FRAME_REQUEST,
                              .service = c->service,
                              .type = c->type,
                              .id = f->id,
                              .value = (uint32_t)c->timeout_ms,
                              .head_len = (uint32_t)c->head_len,
                              .body_len = (uint32_t)c->body_len,
                              .body_crc = c->body_crc};
    link_send(l, o);
}

static void on_call(struct loop_call *call)
{
    struct op *op = LIST_OF(call, struct op, call);
    struct net_call *c = op->ask;
    struct err why = {{0}};
    struct link *l;
    int rc = reach(op, &l, &why);

    if (rc != 0) {
        done_now(c, rc, &why);
    } else if (l->out_bytes + c->head_len + c->body_len > NET_QUEUE_MAX) {
        err_set(&why, 0, "server %u: too much data is queued for it",
                op->server);
        done_now(c, ERR_BUSY, &why);
    } else {
        send_call(l, c);
    }
    free(op);
}

static void on_message(struct loop_call *call)
{
    struct op *op = LIST_OF(call, struct op, call);
    struct err why;
    struct link *l;

    if (reach(op, &l, &why) != 0 ||
        l->out_bytes + op->message->frame.head_len > NET_QUEUE_MAX) {
        out_frame_free(op->message);
    } else {
        link_send(l, op->message);
    }
    free(op);
}

/* ---- calling: any thread ---- */

static struct op *op_new(struct net *n, uint32_t server, struct peer *p)
{
    struct op *op = mem_alloc(sizeof *op);

    op->net = n;
    op->server = server;
    op->peer = p;
    return op;
}

static struct op *op_for(struct net *n, uint32_t server)
{
    return op_new(n, server, peer_find(n, server));
}

static unsigned slot_of(const struct net *n, uint8_t service, unsigned stream)
{
    if (service == NET_SHARD) {
        return SLOT_BULK + stream % (n->lane_count - 1);
    }
    return service == NET_RAFT || service == NET_CLUSTER ? SLOT_CONTROL
                                                         : SLOT_OTHER;
}

/* Returns false, and frees @op, if the net has stopped. */
static bool post(struct op *op, unsigned slot, void (*fn)(struct loop_call *))
{
    op->slot = slot;
    op->call.fn = fn;
    if (lane_post(lane_of_slot(op->net, slot), &op->call)) {
        return true;
    }
    free(op);
    return false;
}

static void begin_call(struct net *n, struct op *op, struct net_call *c)
{
    CHECK(c->head_len <= NET_HEAD_MAX && c->body_len <= NET_BODY_MAX);
    c->status = 0;
    c->err.text[0] = '\0';
    c->reply_head = c->reply_body = (struct buf){0};
    c->body_got = 0;
    c->body_got_crc = 0;
    op->ask = c;
    atomic_fetch_add(&n->calls, 1);
    if (!post(op, slot_of(n, c->service, c->stream), on_call)) {
        done_now(c, ERR_CLOSED, &(struct err){"the cluster port is closed"});
    }
}

void net_call(struct net *n, uint32_t server, struct net_call *c)
{
    begin_call(n, op_for(n, server), c);
}

struct waiting {
    struct net_call *call;
    struct latch latch;
};

static void wake(struct net_call *c)
{
    struct waiting *w = (struct waiting *)c->next;

    latch_signal(&w->latch);
}

static int wait_for(struct net *n, struct op *op, struct net_call *c)
{
    struct waiting w = {.call = c};

    latch_init(&w.latch);
    c->done = wake;
    c->next = (struct net_call *)(void *)&w;
    begin_call(n, op, c);
    while (!latch_wait(&w.latch, 1, UINT32_MAX)) { /* calls have deadlines */
    }
    latch_close(&w.latch);
    c->next = NULL;
    return c->status;
}

int net_call_wait(struct net *n, uint32_t server, struct net_call *c)
{
    return wait_for(n, op_for(n, server), c);
}

int net_call_address(struct net *n, const char *address, struct net_call *c)
{
    struct op *op;
    char *numeric = NULL;
    int rc = n->resolve(address, &numeric, &c->err);

    if (rc != 0) {
        c->reply_head = c->reply_body = (struct buf){0};
        c->status = ERR_UNAVAILABLE;
        return c->status;
    }
    op = op_new(n, 0, peer_at(n, address, numeric));
    return wait_for(n, op, c);
}

void net_send(struct net *n, uint32_t server, uint8_t service, uint8_t type,
              const void *head, size_t head_len, const void *body,
              size_t body_len)
{
    struct op *op = op_for(n, server);
    struct out_frame *o = mem_alloc(sizeof *o);

    CHECK(head_len <= NET_HEAD_MAX && body_len <= NET_BODY_MAX);
    buf_append(&o->head, head, head_len);
    if (body_len > 0) {
        o->own_body = mem_dup(body, body_len);
        o->body = o->own_body;
    }
    o->frame = (struct frame){.kind = FRAME_MESSAGE,
                              .service = service,
                              .type = type,
                              .head_len = (uint32_t)head_len,
                              .body_len = (uint32_t)body_len};
    op->message = o;
    if (!post(op, slot_of(n, service, 0), on_message)) {
        out_frame_free(o);
    }
}

void net_renew(struct net *n, struct tls_context *tls)
{
    struct tls_context *old;

    pthread_mutex_lock(&n->mutex);
    old = n->tls;
    n->tls = tls;
    pthread_mutex_unlock(&n->mutex);
    tls_context_free(old);
}

/* ---- life ---- */

static void on_accepted(struct acceptor *a, const struct accepted *c, bool full)
{
    struct net *n = LIST_OF(a, struct net, acceptor);

    if (full) {
        atomic_fetch_add(&n->refused, 1);
        return;
    }
    if (atomic_load(&n->strangers) >= NET_STRANGERS_MAX) {
        atomic_fetch_add(&n->refused, 1);
        link_evict_stranger(n); /* who is a member proves it soon */
    }
    link_accept(n, c->fd);
}

static int listen_on(struct net *n, const char *where, struct err *err)
{
    struct addrinfo *found = NULL;
    struct sockaddr_storage got;
    socklen_t len = sizeof got;
    char host[NI_MAXHOST], port[NI_MAXSERV];
    int on = 1, off = 0, rc;

    if (strchr(where, ':') == NULL) {
        return err_set(err, ERR_BAD_INPUT, "cluster: %s is not ADDR:PORT",
                       where);
    }
    rc = net_names_find(where, AI_PASSIVE, &found);
    if (rc != 0) {
        return err_set(err, ERR_BAD_INPUT, "cluster: %s: %s", where,
                       gai_strerror(rc));
    }
    n->listen_fd =
        socket(found->ai_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    setsockopt(n->listen_fd, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    if (found->ai_family == AF_INET6 && dual_stack_is(where)) {
        setsockopt(n->listen_fd, IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof off);
    }
    if (n->listen_fd < 0 ||
        bind(n->listen_fd, found->ai_addr, found->ai_addrlen) != 0 ||
        listen(n->listen_fd, BACKLOG) != 0) {
        rc = err_errno(err, "cluster: listen on %s", where);
        if (n->listen_fd >= 0) {
            close(n->listen_fd);
            n->listen_fd = -1;
        }
    }
    freeaddrinfo(found);
    if (rc != 0) {
        return rc;
    }
    CHECK(getsockname(n->listen_fd, (struct sockaddr *)&got, &len) == 0);
    CHECK(getnameinfo((struct sockaddr *)&got, len, host, sizeof host, port,
                      sizeof port, NI_NUMERICHOST | NI_NUMERICSERV) == 0);
    n->address =
        mem_printf(got.ss_family == AF_INET6 ? "[%s]:%s" : "%s:%s", host, port);
    return 0;
}

/* Under a load of large objects, TLS takes about a third of a server's
 * processor time. */
static unsigned bulk_threads(const struct net_options *options)
{
    long half = sysconf(_SC_NPROCESSORS_ONLN) / 2;

    CHECK(options->bulk_threads <= NET_BULK_THREADS_MAX);
    if (options->bulk_threads != 0) {
        return options->bulk_threads;
    }
    half = half < 1 ? 1 : half;
    return half < NET_BULK_THREADS_MAX ? (unsigned)half : NET_BULK_THREADS_MAX;
}

int net_open(const struct net_options *options, struct net **out,
             struct err *err)
{
    struct net *n = mem_alloc(sizeof *n);
    int rc = 0;

    n->tls = options->tls;
    n->server = options->server;
    n->resolve =
        options->resolve != NULL ? options->resolve : net_names_resolve;
    n->listen_fd = -1;
    n->on_clone = options->on_clone;
    n->screen = options->screen;
    n->arg = options->arg;
    n->process_id = rng_u64() | 1;
    list_init(&n->peers);
    list_init(&n->processes);
    CHECK(pthread_mutex_init(&n->mutex, NULL) == 0);
    if (options->listen != NULL) {
        rc = listen_on(n, options->listen, err);
    }
    if (rc != 0) {
        tls_context_free(n->tls);
        pthread_mutex_destroy(&n->mutex);
        free(n);
        return rc;
    }
    n->bodies = pool_new(BODIES_BYTES);
    n->lane_count = 1 + bulk_threads(options);
    for (unsigned i = 0; i < n->lane_count; i++) {
        lane_init(&n->lanes[i], n);
    }
    *out = n;
    return 0;
}

void net_become(struct net *n, uint32_t server, struct tls_context *tls)
{
    CHECK(!n->started && n->tls == NULL);
    n->server = server;
    n->tls = tls;
}

void net_start(struct net *n)
{
    CHECK(!n->started && n->tls != NULL);
    n->started = true;
    if (n->listen_fd >= 0) {
        acceptor_start(&n->acceptor, n->lanes[0].loop, n->listen_fd,
                       on_accepted);
        n->listen_fd = -1;
    }
    for (unsigned i = 0; i < n->lane_count; i++) {
        lane_start(&n->lanes[i]);
    }
}

const char *net_address(const struct net *n)
{
    return n->address;
}

/* The first lane stops first, since it gives links to the others. */
static void stop_lanes(struct net *n)
{
    for (unsigned i = 0; i < n->lane_count; i++) {
        lane_stop(&n->lanes[i], n->started);
    }
    n->started = false;
}

void net_stop(struct net *n)
{
    if (n->started) {
        stop_lanes(n);
    }
}

void net_close(struct net *n)
{
    if (n == NULL) {
        return;
    }
    if (!n->lanes[0].stopped) {
        stop_lanes(n);
    }
    net_names_close(n);
    peer_free_all(n);
    process_free_all(n);
    if (n->listen_fd >= 0) {
        close(n->listen_fd);
    }
    tls_context_free(n->tls);
    for (unsigned i = 0; i < n->lane_count; i++) {
        lane_free(&n->lanes[i]);
    }
    pool_free(n->bodies);
    pthread_mutex_destroy(&n->mutex);
    free(n->address);
    free(n);
}

void net_stats(struct net *n, struct net_stats *out)
{
    *out = (struct net_stats){.links = atomic_load(&n->links_open),
                              .strangers = atomic_load(&n->strangers),
                              .links_lost = atomic_load(&n->links_lost),
                              .calls = atomic_load(&n->calls),
                              .served = atomic_load(&n->served),
                              .refused = atomic_load(&n->refused),
                              .bytes_in = atomic_load(&n->bytes_in),
                              .bytes_out = atomic_load(&n->bytes_out)};
}
