#include "cli/bench/load.h"

#include <errno.h>
#include <fcntl.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>
#include <sys/socket.h>
#include <sys/uio.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/text.h"
#include "cli/bench/load_body.h"
#include "cli/bench/load_mix.h"
#include "client/http_endpoint.h"
#include "client/tls_socket.h"
#include "crypto/digest.h"
#include "crypto/requests/sigv4.h"

#define HEAD_MAX 8192             /* a small object comes in one recv */
#define DISCARD ((size_t)4 << 20) /* asked of one recv */
#define EVENTS 256
#define TICK_MS 100
#define FAILURES_MAX 100 /* connections lost in a row: give up */

/* A connection and its request in flight. */
struct conn {
    int fd;
    struct tls_socket *tls; /* NULL: plain HTTP */
    unsigned index;
    uint64_t turn; /* requests begun */
    struct load_step step;
    uint64_t serial; /* of a PUT's body */
    bool busy;
    uint64_t start_us;
    char *out; /* rest of the request's head */
    size_t out_len;
    uint64_t body_left; /* to send */
    bool head_done;     /* of the answer */
    bool keep_alive;
    int status;
    uint64_t in_left; /* bytes of the answer's body to come */
    uint64_t in_length;
    size_t head_len;
    char head[HEAD_MAX];
    char request[LOAD_REQUEST_MAX];
};

struct load {
    const struct load_options *o;
    struct addrinfo *addresses;
    struct load_mix *mix;          /* NULL unless the load is LOAD_WARP */
    atomic_uint_fast64_t taken;    /* requests begun */
    atomic_uint_fast64_t progress; /* bytes or answers; for stalls */
    atomic_int failures;           /* connections lost since the last answer */
    atomic_uint running;           /* threads */
    pthread_barrier_t connected;   /* the clock starts when all are */
};

struct loader {
    struct load *load;
    unsigned first, count; /* connections */
    int epoll;
    struct conn *conns;
    unsigned busy;
    uint64_t start_us;
    uint64_t end_us; /* when the last answer came */
    uint64_t second; /* that the templates are for */
    struct load_body body;
    uint64_t bodies;  /* begun */
    char payload[72]; /* x-amz-content-sha256 of a PUT */
    struct load_request templates[KINDS];
    struct load_result result;
    int rc;
    struct err err;
};

/* ---- latencies ---- */

unsigned load_bucket(uint64_t us)
{
    unsigned shift;

    if (us < 32) {
        return (unsigned)us;
    }
    shift = 63u - (unsigned)__builtin_clzll(us) - 5;
    return (shift + 1) * 32 + ((unsigned)(us >> shift) & 31);
}

uint64_t load_bucket_us(unsigned bucket)
{
    unsigned shift;
    uint64_t low;

    if (bucket < 32) {
        return bucket;
    }
    shift = bucket / 32 - 1;
    low = (uint64_t)(32 + bucket % 32) << shift;
    return low + (((uint64_t)1 << shift) >> 1);
}

uint64_t load_percentile(const struct load_result *r, double share)
{
    uint64_t due = (uint64_t)((double)r->requests * share);
    uint64_t seen = 0;

    for (unsigned i = 0; i < LOAD_BUCKETS; i++) {
        seen += r->buckets[i];
        if (seen > due || (seen == r->requests && seen > 0)) {
            uint64_t us = load_bucket_us(i);
            return us < r->max_us ? us : r->max_us;
        }
    }
    return 0;
}

static void note_error(struct load_result *r, const char *fmt, const char *text,
                       int number)
{
    r->errors++;
    if (r->first_error[0] == '\0') {
        snprintf(r->first_error, sizeof r->first_error, fmt, text, number);
    }
}

/* ---- requests ---- */

static void make_templates(struct loader *l, uint64_t now_ms)
{
    static const char *const methods[KINDS] = {[KIND_PUT] = "PUT",
                                               [KIND_GET] = "GET",
                                               [KIND_HEAD] = "HEAD",
                                               [KIND_LIST] = "GET",
                                               [KIND_DELETE] = "DELETE"};
    const struct load_options *o = l->load->o;
    char *path = mem_printf("/%s/%s", o->bucket, o->prefix);
    char *bucket = mem_printf("/%s", o->bucket);

    for (enum load_kind k = KIND_PUT; k < KINDS; k++) {
        load_request_init(&l->templates[k], &o->identity, methods[k],
                          k == KIND_LIST ? bucket : path, k != KIND_LIST,
                          k == KIND_LIST ? "list-type=2&max-keys=1000" : "",
                          k == KIND_PUT ? l->payload : SIGV4_EMPTY_SHA256,
                          o->size, now_ms);
    }
    free(path);
    free(bucket);
    l->second = now_ms / 1000;
}

/* Signatures carry the time in seconds. */
static void set_time(struct loader *l)
{
    uint64_t now_ms = clock_real_ms();

    if (now_ms / 1000 == l->second) {
        return;
    }
    if (now_ms / 86400000 != l->second / 86400) {
        make_templates(l, now_ms);
        return;
    }
    for (enum load_kind k = KIND_PUT; k < KINDS; k++) {
        load_request_set_time(&l->templates[k], now_ms);
    }
    l->second = now_ms / 1000;
}

static struct load_step step_of(struct load *load, uint64_t turn,
                                uint64_t number)
{
    switch (load->o->op) {
        case LOAD_PUT:
            return (struct load_step){KIND_PUT, number};
        case LOAD_GET:
            return (struct load_step){KIND_GET, number};
        case LOAD_LIST:
            return (struct load_step){KIND_LIST, number};
        case LOAD_DELETE:
            return (struct load_step){KIND_DELETE, number};
        case LOAD_WARP:
            return load_mix_begin(load->mix);
        case LOAD_MIXED:
            break;
    }
    return (struct load_step){turn % 4 == 3 ? KIND_PUT : KIND_GET, number};
}

/* Ends the request of @c, whether or not it has been answered. */
static void end_request(struct loader *l, struct conn *c, bool succeeded)
{
    CHECK(c->busy && l->busy > 0);
    c->busy = false;
    l->busy--;
    if (l->load->mix != NULL) {
        load_mix_end(l->load->mix, c->step, succeeded);
    }
}

/* Begin another request? *@number is its key's: with a bound on requests each
 * number once, in order; else no two connections have the same at a time while
 * there are at least as many objects as connections. */
static bool take_turn(struct loader *l, const struct conn *c, uint64_t now_us,
                      uint64_t *number)
{
    struct load *load = l->load;
    const struct load_options *o = load->o;
    uint64_t n = c->turn * o->connections + c->index;

    if (o->duration_ms != 0 && now_us - l->start_us >= o->duration_ms * 1000) {
        return false;
    }
    if (o->requests != 0) {
        n = atomic_fetch_add_explicit(&load->taken, 1, memory_order_relaxed);
        if (n >= o->requests) {
            return false;
        }
    }
    *number = o->objects != 0 ? n % o->objects : n;
    return true;
}

/* ---- connections ---- */

static void close_conn(struct conn *c)
{
    tls_socket_free(c->tls);
    c->tls = NULL;
    if (c->fd >= 0) {
        close(c->fd);
        c->fd = -1;
    }
}

static int open_conn(struct loader *l, struct conn *c, struct err *err)
{
    const char *authority = l->load->o->endpoint->authority;
    struct epoll_event e = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                            .data.ptr = c};
    struct tls_dialer *tls = l->load->o->tls;
    int one = 1, rc;

    c->fd = -1;
    for (struct addrinfo *a = l->load->addresses; a != NULL; a = a->ai_next) {
        c->fd = socket(a->ai_family, SOCK_STREAM | SOCK_CLOEXEC, 0);
        if (c->fd >= 0 && connect(c->fd, a->ai_addr, a->ai_addrlen) == 0) {
            break;
        }
        if (c->fd >= 0) {
            close(c->fd);
            c->fd = -1;
        }
    }
    if (c->fd < 0) {
        return err_set(err, ERR_UNAVAILABLE, "connect %s: %s", authority,
                       strerror(errno));
    }
    setsockopt(c->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    rc = tls != NULL ? tls_socket_open(tls, c->fd, &c->tls, err) : 0;
    fcntl(c->fd, F_SETFL, O_NONBLOCK);
    if (rc == 0 && epoll_ctl(l->epoll, EPOLL_CTL_ADD, c->fd, &e) != 0) {
        rc = err_errno(err, "epoll");
    }
    if (rc != 0) {
        close_conn(c);
    }
    return rc;
}

static bool sending(const struct conn *c)
{
    return c->out_len > 0 || c->body_left > 0;
}

/* Send what is left of the request; false: the connection is lost. */
static bool send_rest(struct loader *l, struct conn *c)
{
    struct load *load = l->load;

    while (sending(c)) {
        struct iovec iov[2] = {
            {c->out, c->out_len},
            load_body_piece(&l->body, c->serial, l->body.size - c->body_left)};
        struct msghdr m = {.msg_iov = iov, .msg_iovlen = 2};
        ssize_t n = c->tls != NULL ? tls_socket_send(c->tls, iov)
                                   : sendmsg(c->fd, &m, MSG_NOSIGNAL);
        size_t of_head;
        if (n < 0) {
            return errno == EAGAIN || errno == EINTR;
        }
        of_head = (size_t)n < c->out_len ? (size_t)n : c->out_len;
        c->out += of_head;
        c->out_len -= of_head;
        c->body_left -= (size_t)n - of_head;
        atomic_fetch_add_explicit(&load->progress, 1, memory_order_relaxed);
    }
    return true;
}

/* Begin the next request of @c; false: the connection is lost. */
static bool begin(struct loader *l, struct conn *c, uint64_t now_us)
{
    const struct load_options *o = l->load->o;
    struct load_request *t;
    uint64_t number;

    if (!take_turn(l, c, now_us, &number)) {
        c->busy = false;
        return true;
    }
    c->step = step_of(l->load, c->turn, number);
    c->serial = o->hash_payload ? 0 : l->bodies++;
    if (c->step.number >= l->result.keys) {
        l->result.keys = c->step.number + 1;
    }
    t = &l->templates[c->step.kind];
    load_request_set(t, c->step.number);
    c->turn++;
    c->busy = true;
    l->busy++;
    c->start_us = now_us;
    memcpy(c->request, t->text, t->len);
    c->out = c->request;
    c->out_len = t->len;
    c->body_left = c->step.kind == KIND_PUT ? o->size : 0;
    c->head_len = 0;
    c->head_done = false;
    return send_rest(l, c);
}

/* ---- answers ---- */

/* The value of a header in a head that ends in an empty line. */
static const char *find_header(const char *head, const char *name)
{
    size_t len = strlen(name);

    for (const char *p = strstr(head, "\r\n"); p != NULL && p[2] != '\r';
         p = strstr(p + 2, "\r\n")) {
        if (strncasecmp(p + 2, name, len) == 0 && p[2 + len] == ':') {
            p += 2 + len + 1;
            return p + strspn(p, " ");
        }
    }
    return NULL;
}

/* A whole head is in c->head; *@body is what came after it. False: not an
 * answer that can be used. */
static bool parse_head(struct conn *c, const char *end, size_t *body)
{
    char *head = c->head;
    const char *length;
    const char *connection;
    uint64_t n = 0;

    head[end + 2 - head] = '\0'; /* keeps the last line's CR LF */
    if (strncmp(head, "HTTP/1.1 ", 9) != 0) {
        return false;
    }
    c->status = atoi(head + 9);
    length = find_header(head, "content-length");
    if (length != NULL) {
        if (!text_u64_n(length, strspn(length, "0123456789"), &n)) {
            return false;
        }
    } else if (c->status != 204 && c->status != 304 &&
               c->step.kind != KIND_HEAD) {
        return false;
    }
    connection = find_header(head, "connection");
    c->keep_alive =
        connection == NULL || strncasecmp(connection, "close", 5) != 0;
    *body = c->head_len - (size_t)(end + 4 - head);
    c->in_length = n;
    if (c->step.kind == KIND_HEAD) {
        n = 0; /* the length is that of a body which is not sent */
    }
    if (*body > n) {
        return false; /* an answer to nothing */
    }
    c->in_left = n - *body;
    c->head_done = true;
    return true;
}

/* Counts a whole answer, and returns whether it was the expected one. */
static bool count(struct loader *l, struct conn *c, uint64_t now_us)
{
    const struct load_options *o = l->load->o;
    struct load_result *r = &l->result;
    uint64_t us = now_us - c->start_us;
    enum load_kind kind = c->step.kind;

    atomic_store_explicit(&l->load->failures, 0, memory_order_relaxed);
    atomic_fetch_add_explicit(&l->load->progress, 1, memory_order_relaxed);
    if (c->status >= 300) {
        r->absent += c->status == 404;
        note_error(r, "the server answered %s%d", "", c->status);
        return false;
    }
    if ((kind == KIND_GET || kind == KIND_HEAD) && c->in_length != o->size) {
        note_error(r, "%s of %d bytes",
                   "a response did not have the expected size", (int)o->size);
        return false;
    }
    r->requests++;
    if (kind == KIND_PUT) {
        r->bytes += o->size;
        r->stored += o->size;
    } else if (kind != KIND_HEAD) {
        r->bytes += c->in_length;
    }
    r->buckets[load_bucket(us)]++;
    r->max_us = us > r->max_us ? us : r->max_us;
    return true;
}

enum got { MORE, WHOLE, LOST };

/* Without @out the bytes are thrown away; in plain HTTP the kernel does that.
 */
static ssize_t take(struct conn *c, void *out, size_t max)
{
    return c->tls != NULL ? tls_socket_receive(c->tls, out, max)
                          : recv(c->fd, out, max,
                                 MSG_DONTWAIT | (out == NULL ? MSG_TRUNC : 0));
}

static enum got receive_head(struct conn *c)
{
    size_t body;
    char *end;
    ssize_t n = take(c, c->head + c->head_len, HEAD_MAX - 1 - c->head_len);

    if (n <= 0) {
        return n < 0 && (errno == EAGAIN || errno == EINTR) ? MORE : LOST;
    }
    c->head_len += (size_t)n;
    c->head[c->head_len] = '\0';
    end = strstr(c->head, "\r\n\r\n");
    if (end == NULL) {
        return c->head_len == HEAD_MAX - 1 ? LOST : receive_head(c);
    }
    if (!parse_head(c, end, &body)) {
        return LOST;
    }
    return c->in_left == 0 ? WHOLE : MORE;
}

static enum got receive_body(struct load *load, struct conn *c)
{
    while (c->in_left > 0) {
        size_t max = c->in_left < DISCARD ? (size_t)c->in_left : DISCARD;
        ssize_t n = take(c, NULL, max);
        if (n <= 0) {
            return n < 0 && (errno == EAGAIN || errno == EINTR) ? MORE : LOST;
        }
        c->in_left -= (uint64_t)n;
        atomic_fetch_add_explicit(&load->progress, 1, memory_order_relaxed);
    }
    return WHOLE;
}

/* Take what came; when the answer is whole, go on with the next request. */
static enum got receive(struct loader *l, struct conn *c)
{
    enum got g = c->head_done ? MORE : receive_head(c);

    if (g == MORE && c->head_done) {
        g = receive_body(l->load, c);
    }
    return g;
}

/* ---- a thread ---- */

/* Connect again and begin; false: give up. */
static bool reconnect(struct loader *l, struct conn *c)
{
    close_conn(c);
    if (atomic_fetch_add(&l->load->failures, 1) >= FAILURES_MAX) {
        l->rc = err_set(&l->err, ERR_UNAVAILABLE,
                        "%s: too many connections failed in a row",
                        l->load->o->endpoint->authority);
        return false;
    }
    l->rc = open_conn(l, c, &l->err);
    return l->rc == 0;
}

/* Begin requests on @c until one is in flight or none may begin. */
static bool next_request(struct loader *l, struct conn *c, uint64_t now_us)
{
    while (!begin(l, c, now_us)) {
        end_request(l, c, false);
        note_error(&l->result, "%s", "the server closed a connection", 0);
        if (!reconnect(l, c)) {
            return false;
        }
    }
    return true;
}

/* An event on a busy connection; false: give up. */
static bool serve(struct loader *l, struct conn *c, uint32_t events)
{
    enum got g = MORE;
    uint64_t now_us;

    if (!c->busy) {
        return true; /* an end after the last answer */
    }
    if (sending(c) && !send_rest(l, c)) {
        g = receive(l, c) == WHOLE ? WHOLE : LOST; /* it may have told why */
    } else if (!sending(c) || (events & ~(uint32_t)EPOLLOUT)) {
        g = receive(l, c);
    }
    if (g == MORE) {
        return true;
    }
    now_us = clock_mono_us();
    if (g == WHOLE) {
        end_request(l, c, count(l, c, now_us));
    } else {
        end_request(l, c, false);
        note_error(&l->result, "%s", "the server closed a connection", 0);
    }
    /* An answer before the whole request was sent leaves a torn stream. */
    if (g == LOST || !c->keep_alive || sending(c)) {
        if (!reconnect(l, c)) {
            return false;
        }
        if (g == WHOLE) {
            atomic_store(&l->load->failures, 0);
        }
    }
    return next_request(l, c, now_us);
}

static void run_loop(struct loader *l)
{
    struct load *load = l->load;
    struct epoll_event events[EVENTS];
    uint64_t seen = 0;
    uint64_t seen_us = clock_mono_us();

    while (l->busy > 0) {
        int n = epoll_wait(l->epoll, events, EVENTS, 1000);
        set_time(l);
        for (int i = 0; i < n; i++) {
            if (!serve(l, events[i].data.ptr, events[i].events)) {
                return;
            }
        }
        if (n == 0) {
            uint64_t progress = atomic_load(&load->progress);
            uint64_t now_us = clock_mono_us();
            if (progress != seen) {
                seen = progress;
                seen_us = now_us;
            } else if (now_us - seen_us > LOAD_STALL_MS * (uint64_t)1000) {
                l->rc =
                    err_set(&l->err, ERR_TIMEOUT,
                            "%s: nothing was received for %d seconds",
                            load->o->endpoint->authority, LOAD_STALL_MS / 1000);
                return;
            }
        }
    }
}

/* Prepares the thread's bodies, and their x-amz-content-sha256. */
static void make_body(struct loader *l)
{
    const struct load_options *o = l->load->o;
    bool sends = o->op == LOAD_PUT || o->op == LOAD_MIXED || o->op == LOAD_WARP;
    struct digest sha = {0};
    uint8_t hash[DIGEST_MAX];

    load_body_init(&l->body, sends ? o->size : 0);
    strcpy(l->payload, SIGV4_UNSIGNED);
    if (!o->hash_payload) {
        return;
    }
    digest_init(&sha, DIGEST_SHA256);
    for (uint64_t at = 0; at < l->body.size;) {
        struct iovec piece = load_body_piece(&l->body, 0, at);
        digest_update(&sha, piece.iov_base, piece.iov_len);
        at += piece.iov_len;
    }
    digest_final(&sha, hash);
    text_hex(hash, 32, l->payload);
}

static void *run_loader(void *arg)
{
    struct loader *l = arg;

    l->conns = mem_calloc(l->count, sizeof *l->conns);
    l->epoll = epoll_create1(EPOLL_CLOEXEC);
    CHECK(l->epoll >= 0);
    make_body(l);
    make_templates(l, clock_real_ms());
    for (unsigned i = 0; i < l->count; i++) {
        l->conns[i].index = l->first + i;
        l->conns[i].fd = -1;
    }
    for (unsigned i = 0; i < l->count && l->rc == 0; i++) {
        l->rc = open_conn(l, &l->conns[i], &l->err);
    }
    pthread_barrier_wait(&l->load->connected);
    l->start_us = clock_mono_us();
    for (unsigned i = 0; i < l->count && l->rc == 0; i++) {
        next_request(l, &l->conns[i], clock_mono_us());
    }
    if (l->rc == 0) {
        run_loop(l);
    }
    l->end_us = clock_mono_us();
    for (unsigned i = 0; i < l->count; i++) {
        close_conn(&l->conns[i]);
    }
    close(l->epoll);
    free(l->conns);
    load_body_free(&l->body);
    atomic_fetch_sub(&l->load->running, 1);
    return NULL;
}

/* ---- a run ---- */

static void merge(struct load_result *into, const struct load_result *r)
{
    into->requests += r->requests;
    into->errors += r->errors;
    into->absent += r->absent;
    into->keys = r->keys > into->keys ? r->keys : into->keys;
    into->bytes += r->bytes;
    into->stored += r->stored;
    into->max_us = r->max_us > into->max_us ? r->max_us : into->max_us;
    for (unsigned i = 0; i < LOAD_BUCKETS; i++) {
        into->buckets[i] += r->buckets[i];
    }
    if (into->first_error[0] == '\0') {
        memcpy(into->first_error, r->first_error, sizeof r->first_error);
    }
}

static void start_loaders(struct load *load, struct loader *loaders,
                          pthread_t *threads)
{
    const struct load_options *o = load->o;
    unsigned first = 0;

    atomic_store(&load->running, o->threads);
    for (unsigned i = 0; i < o->threads; i++) {
        unsigned count =
            o->connections / o->threads + (i < o->connections % o->threads);
        loaders[i].load = load;
        loaders[i].first = first;
        loaders[i].count = count;
        first += count;
        CHECK(pthread_create(&threads[i], NULL, run_loader, &loaders[i]) == 0);
    }
}

static int run_threads(struct load *load, struct load_result *out,
                       struct err *err)
{
    const struct load_options *o = load->o;
    struct loader *loaders = mem_calloc(o->threads, sizeof *loaders);
    pthread_t threads[LOAD_THREADS_MAX];
    uint64_t start_us = UINT64_MAX, end_us = 0;
    int rc = 0;

    CHECK(pthread_barrier_init(&load->connected, NULL, o->threads) == 0);
    start_loaders(load, loaders, threads);
    while (o->tick != NULL && atomic_load(&load->running) > 0) {
        o->tick(o->tick_arg);
        clock_sleep_ms(TICK_MS);
    }
    memset(out, 0, sizeof *out);
    for (unsigned i = 0; i < o->threads; i++) {
        pthread_join(threads[i], NULL);
        merge(out, &loaders[i].result);
        start_us =
            loaders[i].start_us < start_us ? loaders[i].start_us : start_us;
        end_us = loaders[i].end_us > end_us ? loaders[i].end_us : end_us;
        if (loaders[i].rc != 0 && rc == 0) {
            rc = err_set(err, loaders[i].rc, "%s", loaders[i].err.text);
        }
    }
    out->elapsed_us = end_us - start_us;
    pthread_barrier_destroy(&load->connected);
    free(loaders);
    return rc;
}

int load_run(const struct load_options *o, struct load_result *out,
             struct err *err)
{
    struct load load = {.o = o};
    struct addrinfo hints = {.ai_socktype = SOCK_STREAM};
    int rc;

    CHECK(o->connections >= 1 && o->connections <= LOAD_CONNECTIONS_MAX);
    CHECK(o->threads >= 1 && o->threads <= LOAD_THREADS_MAX);
    CHECK(o->threads <= o->connections);
    rc = getaddrinfo(o->endpoint->host, o->endpoint->port, &hints,
                     &load.addresses);
    if (rc != 0) {
        return err_set(err, ERR_UNAVAILABLE, "connect %s: %s",
                       o->endpoint->authority, gai_strerror(rc));
    }
    load.mix = o->op == LOAD_WARP ? load_mix_new(o->objects) : NULL;
    rc = run_threads(&load, out, err);
    if (load.mix != NULL) {
        out->keys = load_mix_keys(load.mix);
    }
    load_mix_free(load.mix);
    freeaddrinfo(load.addresses);
    return rc;
}
