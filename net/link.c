/* One connection, TLS over a socket: its life, and the frames that it reads. */
#include <errno.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "net/net_internal.h"

/* So much is read at a time: it stays in the processor's cache until it is
 * decrypted and checked. A stranger gets less memory. */
#define READ_BYTES ((size_t)128 << 10)
#define STRANGER_READ_BYTES ((size_t)8 << 10)
/* A link stops reading while its unanswered requests hold more than its share
 * of UNANSWERED_MAX, which is never less than UNANSWERED_MIN. */
#define UNANSWERED_MAX ((size_t)64 << 20)
#define UNANSWERED_MIN ((size_t)16 << 20)
#define STUCK_MS 2000   /* so long full: what is held is not slow, it hangs */
#define CONNECT_MS 3000 /* for each address of a name */
#define PING_MS 1000
#define DEAD_MS 5000
/* A restarted server waits so long if its old machine has vanished. */
#define PROBE_MS 2000
#define TEXT_MAX 300
#define STRANGER_FRAME_MAX ((size_t)64 << 10) /* a request to join is small */

static bool is_full(const struct link *l)
{
    return l->unanswered_bytes > UNANSWERED_MIN &&
           l->unanswered_bytes > UNANSWERED_MAX / (l->net->lane_count - 1);
}

void link_watch(struct link *l)
{
    uint32_t events = (is_full(l) ? 0 : EPOLLIN) | (l->blocked ? EPOLLOUT : 0);

    if (l->events != events) {
        l->events = events;
        loop_set_fd(l->lane->loop, &l->fd, events);
    }
}

/* ---- life ---- */

static void flight_done(struct link *l, struct flight *f, int status,
                        const struct err *err)
{
    struct net_call *c = f->call;

    if (l->reply_to == f) { /* its answer is just coming in */
        l->reply_to = NULL;
        l->discard = true;
        l->body = NULL;
    }
    if (!f->sent) {
        link_withdraw(l, f);
    }
    list_remove(&f->node);
    free(f);
    c->status = status;
    if (err != NULL) {
        c->err = *err;
    }
    c->done(c);
}

void link_unref(struct link *l)
{
    if (atomic_fetch_sub(&l->refs, 1) > 1) {
        return;
    }
    CHECK(l->state == LINK_CLOSED);
    dial_free(&l->dial);
    free(l);
}

static void count_stranger(struct link *l, int by)
{
    if (l->peer == NULL) {
        atomic_fetch_add(&l->net->strangers, (unsigned)by);
    }
}

static void name_failure(struct link *l, const struct err *why, struct err *out)
{
    if (l->peer != NULL && l->peer->id != 0) {
        err_set(out, 0, "server %u at %s: %s", l->peer->id, l->dial.address,
                why->text);
    } else {
        *out = *why;
    }
}

static void drop_frame(struct link *l)
{
    free(l->head);
    net_body_free(l->net, &l->own_body);
    l->head = l->body = NULL;
}

void link_close(struct link *l, int status, const struct err *why)
{
    struct err text;
    bool was_open = l->state == LINK_OPEN;

    if (l->state == LINK_CLOSED) {
        return;
    }
    name_failure(l, why, &text);
    if (l->server == 0) {
        count_stranger(l, -1);
    }
    if (was_open) {
        atomic_fetch_sub(&l->net->links_open, 1);
    }
    if (l->used && l->peer != NULL && l->peer->id != 0) {
        atomic_fetch_add(&l->net->links_lost, 1);
    }
    l->state = LINK_CLOSED;
    process_leave(l);
    loop_remove_fd(l->lane->loop, &l->fd);
    close(l->fd.fd);
    tls_stream_free(l->tls);
    l->tls = NULL;
    if (l->peer != NULL) {
        l->peer->links[l->slot] = NULL;
    }
    if (l->peer != NULL && status == 0 && !l->spare) {
        peer_failed(l, &text);
    }
    list_remove(&l->node);
    list_remove(&l->due);
    link_drop_queue(l);
    while (!list_empty(&l->flights)) {
        struct flight *f = LIST_OF(l->flights.next, struct flight, node);
        int code = status != 0 ? status
                   : f->sent   ? ERR_UNKNOWN
                               : ERR_UNAVAILABLE;
        flight_done(l, f, code, &text);
    }
    drop_frame(l);
    link_unref(l);
}

void link_finish(struct link *l, int status, const struct err *why)
{
    atomic_fetch_add(&l->refs, 1);
    if (l->state == LINK_OPEN) {
        link_flush(l);
    }
    link_close(l, status, why);
    link_unref(l);
}

void link_fail(struct link *l, const char *text)
{
    struct err why;

    err_set(&why, 0, "%s", text);
    link_close(l, 0, &why);
}

/* ---- pings and pongs ---- */

static void send_bare(struct link *l, enum frame_kind kind,
                      enum frame_ping type, uint64_t id)
{
    struct out_frame *o = mem_alloc(sizeof *o);

    o->frame = (struct frame){.kind = kind, .type = (uint8_t)type, .id = id};
    link_send(l, o);
}

/* Bypasses the queue, of which nothing has been written yet. */
static void send_first(struct link *l, enum frame_kind kind,
                       enum frame_ping type)
{
    struct frame f = {.kind = kind,
                      .type = (uint8_t)type,
                      .id = l->net->process_id,
                      .value = l->net->screen.own_format};
    uint8_t header[FRAME_BYTES];

    frame_encode(&f, header);
    tls_write(l->tls, header, sizeof header);
}

void link_probe(struct link *l, uint64_t rival)
{
    if (l->probed_ms == 0) {
        l->probed_ms = clock_mono_ms();
    }
    send_bare(l, FRAME_PING, FRAME_PROBE, rival);
}

static void note_use(struct link *l)
{
    if (!l->used && l->peer != NULL) {
        peer_answered(l);
    }
    l->used = true;
}

void link_end_greeting(struct link *l)
{
    l->greeting = false;
    note_use(l);
}

/* Takes the hello of the other end. One that takes this server for a stranger
 * answers with a plain pong instead. The link may close. */
static void greet(struct link *l, const struct frame *f)
{
    enum process_verdict verdict = f->type == FRAME_HELLO && f->id != 0
                                       ? process_admit(l, f->id)
                                       : PROCESS_ADMITTED;
    struct err why;

    if (verdict == PROCESS_ADMITTED) {
        screen_take_hello(l, f->value);
        if (l->peer == NULL) {
            send_first(l, FRAME_PONG, FRAME_HELLO);
        }
        if (l->peer == NULL || screen_passes(l)) {
            link_end_greeting(l);
        }
        return;
    }
    if (verdict == PROCESS_CLONE) {
        send_first(l, FRAME_PONG, FRAME_CLONE);
    }
    err_set(&why, 0, "another process is still connected as this server");
    link_finish(l, 0, &why);
}

static void take_ping(struct link *l, const struct frame *f)
{
    if (f->type == FRAME_HELLO && l->server != 0 && l->peer == NULL &&
        !l->used) {
        greet(l, f);
    } else {
        send_bare(l, FRAME_PONG,
                  f->type == FRAME_PROBE ? FRAME_PROBE : FRAME_ALIVE, f->id);
    }
}

static void take_pong(struct link *l, const struct frame *f)
{
    struct net *n = l->net;

    if (f->type == FRAME_CLONE && l->server != 0 &&
        !peer_is_forbidden(n, l->server)) {
        if (n->on_clone != NULL) {
            n->on_clone(n->arg, l->server);
        }
        link_fail(l, "it knows another process as this server");
    } else if (l->greeting && l->screening == SCREEN_DUE) {
        greet(l, f);
    } else if (f->type == FRAME_PROBE) {
        process_answered(l, f->id);
    }
}

/* ---- frames that came ---- */

static struct flight *find_flight(struct link *l, uint64_t id)
{
    LIST_EACH (node, &l->flights) {
        struct flight *f = LIST_OF(node, struct flight, node);
        if (f->id == id && f->sent) {
            return f;
        }
    }
    return NULL;
}

/* Where the head and the body of the frame go. */
static bool prepare(struct link *l)
{
    struct frame *f = &l->frame;

    if (!l->greeting && (f->kind != FRAME_PING || f->type != FRAME_HELLO)) {
        note_use(l);
    }
    if (l->peer == NULL && l->server == 0 &&
        (size_t)f->head_len + f->body_len > STRANGER_FRAME_MAX) {
        link_fail(l, "an unauthenticated peer sent too large a frame");
        return false;
    }
    l->discard = false;
    l->body_crc = 0;
    l->reply_to = NULL;
    if (f->kind == FRAME_REPLY) {
        l->reply_to = find_flight(l, f->id);
        l->discard = l->reply_to == NULL; /* too late */
    }
    l->head = mem_alloc(f->head_len + 1);
    l->body = NULL;
    if (f->body_len > 0 && l->reply_to != NULL &&
        f->body_len <= l->reply_to->call->into_max) {
        l->body = l->reply_to->call->into;
    } else if (f->body_len > 0 && !l->discard) {
        if (!net_body_new(l->net, f->body_len, &l->own_body)) {
            link_fail(l, "no memory for a frame");
            return false;
        }
        l->body = l->own_body.p;
    }
    return true;
}

static void answer_call(struct link *l, struct flight *f)
{
    struct net_call *c = f->call;
    struct err err = {{0}};
    size_t text_len = l->frame.head_len >= 2 ? load_u16(l->head) : 0;
    size_t skip = 2 + text_len;

    if (l->frame.head_len < 2 || text_len > TEXT_MAX ||
        skip > l->frame.head_len) {
        link_fail(l, "an error response has no valid message");
        return;
    }
    if (text_len > 0) {
        err_set(&err, 0, "%.*s", (int)text_len, (char *)l->head + 2);
    }
    buf_append(&c->reply_head, l->head + skip, l->frame.head_len - skip);
    c->body_got = l->frame.body_len;
    c->body_got_crc = l->body_crc;
    if (l->own_body.p != NULL) {
        buf_append(&c->reply_body, l->body, l->frame.body_len);
    }
    l->reply_to = NULL;
    flight_done(l, f, (int)l->frame.value, &err);
}

/* All of the frame is here. False: the link is gone. */
static bool whole(struct link *l)
{
    struct frame f = l->frame;
    uint8_t *head = l->head;
    struct frame_body body = l->own_body;

    if (!l->discard && (crc32c(0, head, f.head_len) != f.head_crc ||
                        l->body_crc != f.body_crc)) {
        link_fail(l, "a frame's checksum does not match");
        return false;
    }
    if (f.kind == FRAME_REQUEST || f.kind == FRAME_MESSAGE) {
        l->head = l->body = NULL;
        l->own_body = (struct frame_body){0};
        net_incoming(l, &f, head, body);
        return l->state != LINK_CLOSED;
    }
    if (f.kind == FRAME_PING) {
        take_ping(l, &f);
    } else if (f.kind == FRAME_PONG) {
        take_pong(l, &f);
    } else if (f.kind == FRAME_REPLY && l->reply_to != NULL) {
        answer_call(l, l->reply_to);
    }
    if (l->state == LINK_CLOSED) {
        return false;
    }
    drop_frame(l);
    return true;
}

/* How much is wanted of what is being read, and where it goes. */
static size_t wanted(struct link *l, uint8_t **to, uint8_t *waste,
                     size_t waste_len)
{
    size_t total = l->in_body   ? l->frame.body_len
                   : l->in_head ? l->frame.head_len
                                : FRAME_BYTES;
    size_t left = total - l->have;

    if (l->in_body && l->body == NULL) {
        *to = waste;
        return left < waste_len ? left : waste_len;
    }
    *to = (l->in_body ? l->body : l->in_head ? l->head : l->header) + l->have;
    return left;
}

/* Returns true if the header that was just read sends the link to a bulk lane.
 * Only a member's first request can, so no reply is under way during a move. */
static bool must_move(struct link *l)
{
    if (l->asked || l->peer != NULL ||
        (l->frame.kind != FRAME_REQUEST && l->frame.kind != FRAME_MESSAGE)) {
        return false;
    }
    l->asked = true;
    return l->server != 0 && l->frame.service == NET_SHARD;
}

/* A part is complete: what comes next? False: the link is gone. */
static bool next_part(struct link *l)
{
    struct err err;

    l->have = 0;
    if (!l->in_head && !l->in_body) {
        if (frame_decode(l->header, &l->frame, &err) != 0) {
            link_fail(l, err.text);
            return false;
        }
        if (must_move(l)) {
            l->moving = true;
            return true;
        }
        if (!prepare(l)) {
            return false;
        }
        l->in_head = true;
        return l->frame.head_len > 0 || next_part(l);
    }
    if (l->in_head) {
        l->in_head = false;
        l->in_body = true;
        return l->frame.body_len > 0 || next_part(l);
    }
    l->in_body = false;
    return whole(l);
}

static bool on_ready(struct link *l)
{
    uint32_t server = tls_peer(l->tls);
    char text[80];

    if (l->peer != NULL && l->peer->id != 0 && server != l->peer->id) {
        snprintf(text, sizeof text,
                 "a different server (%u) answers at this address", server);
        link_fail(l, text);
        return false;
    }
    if (server != 0 && l->peer != NULL && peer_is_forbidden(l->net, server)) {
        atomic_fetch_add(&l->net->refused, 1);
        link_fail(l, "the server was removed from the cluster");
        return false;
    }
    l->key_generation = tls_peer_generation(l->tls);
    if (server != 0 && peer_key_is_void(l->net, server, l->key_generation)) {
        if (l->peer != NULL) {
            atomic_fetch_add(&l->net->refused, 1);
            link_fail(l, "it uses a key that the server has replaced");
            return false;
        }
        server = 0; /* the refusal of its requests tells it so */
    }
    l->state = LINK_OPEN;
    atomic_fetch_add(&l->net->links_open, 1);
    if (server != 0) {
        count_stranger(l, -1);
        l->server = server;
        if (l->peer == NULL) {
            peer_reached_us(l->net, server);
        } else if (l->peer->id != 0) {
            l->greeting = true;
            send_first(l, FRAME_PING, FRAME_HELLO);
        }
    }
    return true;
}

static bool by_address(const struct link *l)
{
    return l->peer != NULL && l->peer->id == 0;
}

/* Plain bytes to frames. False: the link is gone. */
static bool read_frames(struct link *l)
{
    uint8_t waste[4096];
    struct err err = {{0}};

    while (!is_full(l) && !l->moving) {
        uint8_t *to;
        size_t got = 0, max = wanted(l, &to, waste, sizeof waste);
        int rc = tls_read(l->tls, to, max, &got, &err);
        if (rc != 0) {
            const void *p;
            size_t len = 0;
            p = tls_pending(l->tls, &len); /* the alert, if it goes now */
            if (p != NULL && send(l->fd.fd, p, len, MSG_NOSIGNAL) < 0) {
                log_line(LOG_DEBUG, "net: alert not sent", NULL);
            }
            if (rc == ERR_DENIED) {
                atomic_fetch_add(&l->net->refused, 1);
            }
            /* To who joins by an address it matters that it will never do. */
            link_close(l, rc == ERR_DENIED && by_address(l) ? rc : 0, &err);
            return false;
        }
        if (l->state == LINK_SHAKING && tls_ready(l->tls) && !on_ready(l)) {
            return false;
        }
        if (got == 0) {
            return true;
        }
        atomic_fetch_add(&l->net->bytes_in, got);
        l->have += got;
        if (l->in_body && !l->discard) { /* while the bytes are in the cache */
            l->body_crc = crc32c(l->body_crc, to, got);
        }
        if (got == max && !(l->in_body && l->have < l->frame.body_len) &&
            !next_part(l)) {
            return false;
        }
    }
    return true;
}

/* Handles what was received, and sees to what that has left to do. */
static void read_on(struct link *l)
{
    if (read_frames(l)) {
        lane_attend(l);
    }
}

static void on_input(struct link *l)
{
    size_t max = l->server != 0 ? READ_BYTES : STRANGER_READ_BYTES;
    void *room = tls_room(l->tls, max);
    ssize_t n;

    do {
        n = recv(l->fd.fd, room, max, 0);
    } while (n < 0 && errno == EINTR);
    if (n < 0 && errno == EAGAIN) {
        return;
    }
    if (n <= 0) {
        link_fail(l, n == 0 ? "the connection was closed" : strerror(errno));
        return;
    }
    l->heard_ms = l->moved_ms = clock_mono_ms();
    l->probed_ms = 0;
    tls_received(l->tls, (size_t)n);
    read_on(l);
}

/* ---- moving to a bulk lane ---- */

static void enter_lane(struct link *l)
{
    list_push(&l->lane->links, &l->node);
    loop_add_fd(l->lane->loop, &l->fd, l->events);
}

static void on_arrival(struct loop_call *call)
{
    struct link *l = LIST_OF(call, struct link, arrival);

    enter_lane(l);
    l->moving = false;
    atomic_fetch_add(&l->refs, 1);
    if (next_part(l)) {
        read_on(l);
    }
    link_unref(l);
}

void link_attend(struct link *l)
{
    struct net *n = l->net;

    if (!l->moving) {
        atomic_fetch_add(&l->refs, 1);
        link_flush(l);
        link_unref(l);
        return;
    }
    loop_remove_fd(l->lane->loop, &l->fd);
    list_remove(&l->node);
    l->lane = &n->lanes[1 + n->moved++ % (n->lane_count - 1)];
    l->arrival.fn = on_arrival;
    CHECK(lane_post(l->lane, &l->arrival)); /* the first lane stops first */
}

/* ---- events ---- */

/* The calls that wait for the link stay with it, because nothing was sent. */
static void try_next_address(struct link *l, const char *why)
{
    int fd;

    CHECK(l->state == LINK_CONNECTING);
    dial_failed(&l->dial, why);
    fd = dial_socket(&l->dial);
    if (fd < 0) {
        link_fail(l, (const char *)l->dial.reasons.data);
        return;
    }
    loop_remove_fd(l->lane->loop, &l->fd);
    close(l->fd.fd);
    l->fd.fd = fd;
    l->since_ms = clock_mono_ms();
    loop_add_fd(l->lane->loop, &l->fd, l->events);
}

static void on_connected(struct link *l)
{
    int error = 0;
    socklen_t len = sizeof error;

    getsockopt(l->fd.fd, SOL_SOCKET, SO_ERROR, &error, &len);
    if (error != 0) {
        try_next_address(l, strerror(error));
        return;
    }
    l->state = LINK_SHAKING;
    l->heard_ms = clock_mono_ms();
    read_on(l); /* the client speaks first */
}

static void on_events(struct loop_fd *f, uint32_t events)
{
    struct link *l = LIST_OF(f, struct link, fd);

    atomic_fetch_add(&l->refs, 1);
    if (l->state == LINK_CONNECTING) {
        if (events & (EPOLLOUT | EPOLLERR | EPOLLHUP)) {
            on_connected(l);
        }
    } else if (is_full(l) && (events & (EPOLLERR | EPOLLHUP))) {
        link_fail(l, "the connection was closed");
    } else if (!is_full(l) && (events & (EPOLLIN | EPOLLERR | EPOLLHUP))) {
        on_input(l);
    }
    if ((l->state == LINK_SHAKING || l->state == LINK_OPEN) &&
        (events & EPOLLOUT)) {
        l->blocked = false;
        lane_attend(l);
    }
    link_unref(l);
}

static void resume(struct link *l)
{
    l->full_ms = 0;
    if (l->state == LINK_OPEN) {
        read_on(l); /* what was received already */
    }
}

void link_answered(struct link *l, uint32_t era, size_t bytes)
{
    bool was_full = is_full(l);

    if (era != l->era) {
        return; /* written off */
    }
    l->unanswered_bytes -= bytes;
    if (was_full && !is_full(l)) {
        resume(l);
    }
}

/* One drive that hangs may hold all that the link may have unanswered. The
 * others of this server are asked over the same link, so what is held counts no
 * longer; who is asked bounds it (shard_server.h). */
static void write_off_held(struct link *l, uint64_t now)
{
    if (!is_full(l)) {
        return;
    }
    if (l->full_ms == 0) {
        l->full_ms = now;
    } else if (now - l->full_ms > STUCK_MS) {
        l->era++;
        l->unanswered_bytes = 0;
        resume(l);
    }
}

void link_excuse(struct link *l, uint64_t ms)
{
    uint64_t now = clock_mono_ms();

    l->since_ms = l->since_ms + ms < now ? l->since_ms + ms : now;
    l->moved_ms = l->moved_ms + ms < now ? l->moved_ms + ms : now;
    l->probed_ms = l->probed_ms != 0 ? now : 0;
}

void link_tick(struct link *l, uint64_t now)
{
    struct err late = {{0}}, why;

    err_set(&late, 0, "no answer in time");
    atomic_fetch_add(&l->refs, 1);
    for (struct list_node *node = l->flights.next; node != &l->flights;) {
        struct flight *f = LIST_OF(node, struct flight, node);
        node = node->next;
        if (now >= f->deadline_ms) {
            name_failure(l, &late, &why);
            flight_done(l, f, ERR_TIMEOUT, &why);
            node = l->flights.next; /* done() may have changed the list */
        }
    }
    write_off_held(l, now);
    if (l->state == LINK_CONNECTING && now - l->since_ms > CONNECT_MS) {
        try_next_address(l, "the connection attempt timed out");
    } else if (l->state != LINK_CLOSED && l->server == 0 && l->peer == NULL &&
               now - l->since_ms > NET_STRANGER_MS) {
        link_fail(l, "an unauthenticated peer stayed connected too long");
    } else if (l->state == LINK_SHAKING && now - l->since_ms > CONNECT_MS) {
        link_fail(l, "the TLS handshake timed out");
    } else if (l->state == LINK_OPEN && l->server != 0) {
        if (!is_full(l) && now - l->heard_ms > DEAD_MS &&
            now - l->moved_ms > DEAD_MS) {
            link_fail(l, "nothing was received for five seconds");
        } else if (!is_full(l) && l->probed_ms != 0 &&
                   now > l->probed_ms + PROBE_MS) {
            link_fail(l, "another process has taken the place of this server");
        } else if (now - l->heard_ms > PING_MS &&
                   now - l->pinged_ms > PING_MS) {
            l->pinged_ms = now;
            send_bare(l, FRAME_PING, FRAME_ALIVE, 0);
        }
    }
    link_unref(l);
}

/* ---- beginning ---- */

static struct link *link_new(struct lane *lane, int fd, struct peer *p)
{
    struct net *n = lane->net;
    struct link *l = mem_alloc(sizeof *l);

    l->net = n;
    l->lane = lane;
    l->peer = p;
    atomic_store(&l->refs, 1);
    l->since_ms = l->heard_ms = l->moved_ms = clock_mono_ms();
    l->state = p != NULL ? LINK_CONNECTING : LINK_SHAKING;
    l->tls = net_stream(n, p == NULL);
    list_init(&l->out);
    list_init(&l->flights);
    list_init(&l->held);
    list_init(&l->due);
    l->fd.fd = fd;
    l->fd.fn = on_events;
    l->events = p != NULL ? EPOLLOUT : EPOLLIN;
    enter_lane(l);
    count_stranger(l, 1);
    return l;
}

void link_evict_stranger(struct net *n)
{
    LIST_EACH (node, &n->lanes[0].links) { /* the oldest stand first */
        struct link *l = LIST_OF(node, struct link, node);
        if (l->peer == NULL && l->server == 0) {
            link_fail(l, "too many unauthenticated connections");
            return;
        }
    }
}

struct link *link_accept(struct net *n, int fd)
{
    int on = 1;

    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    return link_new(&n->lanes[0], fd, NULL);
}

struct link *link_connect(struct net *n, struct peer *p, unsigned slot,
                          struct dial *dial, struct err *err)
{
    int fd = dial_socket(dial);
    struct link *l;

    if (fd < 0) {
        err_set(err, 0, "%s: %s", dial->address,
                (const char *)dial->reasons.data);
        dial_free(dial);
        return NULL;
    }
    l = link_new(lane_of_slot(n, slot), fd, p);
    l->slot = slot;
    l->dial = *dial;
    return l;
}
