/* Goal: shard traffic spreads over threads and holds up no other service; the
 * order within a stream is kept; a frame is written whole, or ends its
 * connection.
 * Method: two nets with four bulk threads each, over loopback; the handler
 * notes its thread; a client that writes frames itself stands for release
 * 0.1.0.
 */
#include <arpa/inet.h>
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/list.h"
#include "base/mem.h"
#include "base/threads/latch.h"
#include "crypto/digest.h"
#include "net/frame.h"
#include "tests/lib/link_proxy.h"
#include "tests/lib/net_world.h"

#define THREADS 4
#define PATIENCE_MS 600000
#define SEEN_MAX 512

enum { ECHO = 1, BLOCK, ECHO_WRONG_CRC };

/* A request, as the handler saw it. */
struct seen {
    pthread_t thread;
    uint8_t service;
    uint32_t number, body_crc;
};

struct world {
    struct net_world w;
    struct net *one, *two;
    struct latch served, unblock;
    pthread_mutex_t mutex;
    struct seen seen[SEEN_MAX];
    unsigned count;
};

static void serve(void *arg, struct net_request *r)
{
    struct world *w = arg;
    struct seen s = {pthread_self(), r->service, 0, r->body_crc};

    if (!r->wants_reply) { /* the empty message of a screening */
        net_reply(w->two, r, 0, nullptr, nullptr, 0, nullptr, 0, nullptr,
                  nullptr);
        return;
    }
    memcpy(&s.number, r->head, sizeof s.number);
    pthread_mutex_lock(&w->mutex);
    w->seen[w->count++ % SEEN_MAX] = s;
    pthread_mutex_unlock(&w->mutex);
    latch_signal(&w->served);
    if (r->type == BLOCK) {
        latch_wait(&w->unblock, 1, PATIENCE_MS);
    } else if (r->type == ECHO_WRONG_CRC) {
        net_reply_body_crc(r, r->body_crc ^ 1);
    }
    net_reply(w->two, r, 0, NULL, NULL, 0, r->body, r->body_len, NULL, NULL);
}

static struct net *open_net(struct world *w, uint32_t server,
                            struct net_screen screen)
{
    struct net_options o = {.listen = "127.0.0.1:0",
                            .server = server,
                            .tls = net_world_tls(&w->w, server),
                            .bulk_threads = THREADS,
                            .screen = screen};
    struct net *n;

    assert_int_equal(net_open(&o, &n, NULL), 0);
    return n;
}

static int setup(void **state)
{
    struct world *w = mem_alloc(sizeof *w);

    pthread_mutex_init(&w->mutex, NULL);
    latch_init(&w->served);
    latch_init(&w->unblock);
    net_world_make(&w->w, 7);
    w->one = open_net(w, 1, (struct net_screen){});
    w->two = open_net(w, 2, (struct net_screen){});
    for (int s = NET_RAFT; s <= NET_CLUSTER; s++) {
        net_serve(w->two, s, serve, w);
    }
    net_start(w->one);
    net_start(w->two);
    net_peer(w->one, 2, net_address(w->two));
    *state = w;
    return 0;
}

static int teardown(void **state)
{
    struct world *w = *state;

    latch_signal(&w->unblock);
    net_close(w->one);
    net_close(w->two);
    net_world_free(&w->w);
    latch_close(&w->served);
    latch_close(&w->unblock);
    pthread_mutex_destroy(&w->mutex);
    free(w);
    return 0;
}

static struct net_call question(uint8_t service, unsigned stream)
{
    static const uint32_t zero;

    return (struct net_call){.service = service,
                             .type = ECHO,
                             .head = &zero,
                             .head_len = sizeof zero,
                             .stream = stream,
                             .timeout_ms = PATIENCE_MS};
}

static int call(struct world *w, struct net_call *c)
{
    int rc = net_call_wait(w->one, 2, c);

    buf_free(&c->reply_head);
    buf_free(&c->reply_body);
    return rc;
}

static int ask(struct world *w, uint8_t service, unsigned stream)
{
    struct net_call c = question(service, stream);

    return call(w, &c);
}

struct numbered {
    struct net_call call;
    uint32_t number;
    struct latch *done;
};

static void on_done(struct net_call *c)
{
    buf_free(&c->reply_head);
    buf_free(&c->reply_body);
    latch_signal(LIST_OF(c, struct numbered, call)->done);
}

static void streams_spread_over_threads_and_keep_their_order(void **state)
{
    enum { CALLS = 400 };
    static const uint8_t body[200000];
    struct world *w = *state;
    struct numbered *all = mem_calloc(CALLS, sizeof *all);
    uint32_t next[THREADS] = {0, 1, 2, 3};
    pthread_t threads[THREADS] = {0};
    struct latch done;

    latch_init(&done);
    for (uint32_t i = 0; i < CALLS; i++) {
        all[i] = (struct numbered){question(NET_SHARD, i % THREADS), i, &done};
        all[i].call.head = &all[i].number;
        all[i].call.body = body;
        all[i].call.body_len = i % 7 == 0 ? sizeof body - i : i;
        all[i].call.done = on_done;
        net_call(w->one, 2, &all[i].call);
    }
    assert_true(latch_wait(&done, CALLS, PATIENCE_MS));
    for (unsigned i = 0; i < CALLS; i++) {
        const struct seen *s = &w->seen[i];
        unsigned stream = s->number % THREADS;
        assert_int_equal(all[i].call.status, 0);
        assert_int_equal(all[i].call.body_got, all[i].call.body_len);
        assert_int_equal(s->number, next[stream]);
        next[stream] += THREADS;
        threads[stream] = s->thread;
    }
    for (unsigned a = 0; a < THREADS; a++) {
        for (unsigned b = 0; b < a; b++) {
            assert_false(pthread_equal(threads[a], threads[b]));
        }
    }
    latch_close(&done);
    free(all);
}

static void nothing_waits_for_a_busy_bulk_thread(void **state)
{
    struct world *w = *state;
    struct latch done;
    struct numbered slow = {question(NET_SHARD, 0), 0, &done};

    latch_init(&done);
    slow.call.type = BLOCK;
    slow.call.done = on_done;
    net_call(w->one, 2, &slow.call);
    assert_true(latch_wait(&w->served, 1, PATIENCE_MS));
    assert_int_equal(ask(w, NET_RAFT, 0), 0);
    assert_int_equal(ask(w, NET_META, 0), 0);
    assert_int_equal(ask(w, NET_SHARD, 1), 0);
    latch_signal(&w->unblock);
    assert_true(latch_wait(&done, 1, PATIENCE_MS));
    latch_close(&done);
}

/* The second net names no format, so it is asked on the link for shards. It
 * does not offer the service of the question, and passes by saying so. */
static void a_screened_link_for_shards_gets_a_bulk_thread(void **state)
{
    struct world *w = *state;

    net_close(w->one);
    w->one = open_net(
        w, 1,
        (struct net_screen){
            .own_format = 1, .oldest_format = 1, .service = NET_SERVICES - 1});
    net_start(w->one);
    net_peer(w->one, 2, net_address(w->two));
    assert_int_equal(ask(w, NET_SHARD, 0), 0);
    assert_int_equal(ask(w, NET_RAFT, 0), 0);
    assert_int_equal(w->count, 2);
    assert_false(pthread_equal(w->seen[0].thread, w->seen[1].thread));
}

/* The background calls are more than the sockets hold. */
static void a_call_overtakes_background_calls(void **state)
{
    enum { CALLS = 14, LAST = CALLS - 1 };
    static uint8_t body[4 << 20];
    struct world *w = *state;
    struct numbered all[CALLS];
    struct latch done;

    latch_init(&done);
    for (uint32_t i = 0; i < CALLS; i++) {
        all[i] = (struct numbered){question(NET_SHARD, 0), i, &done};
        all[i].call.type = i == 0 ? BLOCK : ECHO;
        all[i].call.head = &all[i].number;
        all[i].call.background = i > 0 && i < LAST;
        all[i].call.body = body;
        all[i].call.body_len = all[i].call.background ? sizeof body : 0;
        all[i].call.done = on_done;
        net_call(w->one, 2, &all[i].call);
    }
    latch_signal(&w->unblock);
    assert_true(latch_wait(&done, CALLS, PATIENCE_MS));
    for (unsigned i = 0; i < CALLS; i++) {
        assert_int_equal(all[i].call.status, 0);
    }
    assert_int_equal(w->seen[LAST].number, LAST - 1);
    latch_close(&done);
}

static void await_links(struct net *n, uint64_t count)
{
    uint64_t end = clock_mono_ms() + PATIENCE_MS;
    struct net_stats stats;

    for (net_stats(n, &stats); stats.links != count; net_stats(n, &stats)) {
        assert_true(clock_mono_ms() < end);
        clock_sleep_ms(1);
    }
}

static void one_answer_opens_all_links_and_removal_ends_them(void **state)
{
    struct world *w = *state;

    assert_int_equal(ask(w, NET_CLUSTER, 0), 0);
    await_links(w->two, 2 + THREADS);
    for (unsigned stream = 0; stream < THREADS; stream++) {
        assert_int_equal(ask(w, NET_SHARD, stream), 0);
    }
    net_forbid(w->one, 2);
    for (unsigned stream = 0; stream < THREADS; stream++) {
        assert_int_equal(ask(w, NET_SHARD, stream), ERR_DENIED);
    }
    await_links(w->two, 0);
}

static void a_checksum_that_is_passed_on_is_checked(void **state)
{
    static const uint8_t body[300000] = "bytes";
    struct world *w = *state;
    struct net_call c = question(NET_SHARD, 0);

    c.body = body;
    c.body_len = sizeof body;
    c.has_body_crc = true;
    c.body_crc = crc32c(0, body, sizeof body);
    assert_int_equal(call(w, &c), 0);
    assert_int_equal(w->seen[0].body_crc, c.body_crc);
    assert_int_equal(c.body_got_crc, c.body_crc);
    c.type = ECHO_WRONG_CRC;
    assert_int_equal(call(w, &c), ERR_UNKNOWN);
    assert_non_null(strstr(c.err.text, "checksum does not match"));
    c.body_crc ^= 1;
    assert_int_equal(call(w, &c), ERR_UNKNOWN);
    net_stop(w->two);
    assert_int_equal(w->count, 2); /* the third was not served */
}

/* The sockets take only a part of the body before the call's time is up. */
static void a_call_that_ends_half_written_leaves_the_link_intact(void **state)
{
    struct world *w = *state;
    struct link_proxy *proxy = link_proxy_new(net_address(w->two));
    struct net_call c = question(NET_SHARD, 0);
    uint8_t *body = mem_pages(NET_BODY_MAX);

    net_peer(w->one, 2, link_proxy_address(proxy));
    assert_int_equal(ask(w, NET_SHARD, 0), 0);
    link_proxy_set(proxy, LINK_HOLD);
    c.body = body;
    c.body_len = NET_BODY_MAX;
    c.timeout_ms = 200;
    assert_int_equal(call(w, &c), ERR_TIMEOUT);
    link_proxy_set(proxy, LINK_PASS);
    mem_pages_free(body, NET_BODY_MAX);
    assert_int_equal(ask(w, NET_SHARD, 0), 0);
    net_stop(w->one);
    link_proxy_free(proxy);
}

/* ---- a client that uses one link for two services ---- */

static void send_pending(int fd, struct tls_stream *t)
{
    size_t len;
    const void *p = tls_pending(t, &len);

    assert_int_equal(send(fd, p, len, MSG_NOSIGNAL), len);
    tls_sent(t, len);
}

/* Receives @len bytes; with 0, it completes the handshake. */
static void receive(int fd, struct tls_stream *t, uint8_t *out, size_t len)
{
    for (;;) {
        size_t got;
        ssize_t n;
        assert_int_equal(tls_read(t, out, len, &got, NULL), 0);
        out += got;
        len -= got;
        send_pending(fd, t);
        if (len == 0 && tls_ready(t)) {
            return;
        }
        n = recv(fd, tls_room(t, 4096), 4096, 0);
        assert_true(n > 0);
        tls_received(t, (size_t)n);
    }
}

static void write_request(struct tls_stream *t, uint8_t service, uint32_t id)
{
    struct frame f = {.kind = FRAME_REQUEST,
                      .service = service,
                      .type = ECHO,
                      .id = id,
                      .value = PATIENCE_MS,
                      .head_len = sizeof id,
                      .head_crc = crc32c(0, &id, sizeof id)};
    uint8_t header[FRAME_BYTES];

    frame_encode(&f, header);
    tls_write(t, header, sizeof header);
    tls_write(t, &id, sizeof id);
}

static void a_link_with_two_services_serves_each_on_its_thread(void **state)
{
    struct world *w = *state;
    struct tls_context *context = net_world_tls(&w->w, 3);
    struct tls_stream *t = tls_stream_new(context, false);
    struct sockaddr_in a = {.sin_family = AF_INET};
    int fd = socket(AF_INET, SOCK_STREAM, 0);
    uint8_t bytes[FRAME_BYTES];
    unsigned answered = 0;

    assert_int_equal(ask(w, NET_RAFT, 0), 0);
    a.sin_port = htons((uint16_t)atoi(strchr(net_address(w->two), ':') + 1));
    a.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    assert_int_equal(connect(fd, (struct sockaddr *)&a, sizeof a), 0);
    receive(fd, t, bytes, 0);
    write_request(t, NET_SHARD, 1);
    write_request(t, NET_META, 2);
    while (answered != (1 | 2)) {
        struct frame f;
        receive(fd, t, bytes, FRAME_BYTES);
        assert_int_equal(frame_decode(bytes, &f, NULL), 0);
        receive(fd, t, bytes, f.head_len);
        answered |= f.kind == FRAME_REPLY && f.value == 0 ? (unsigned)f.id : 0;
    }
    assert_int_equal(w->seen[1].service, NET_SHARD);
    assert_false(pthread_equal(w->seen[1].thread, w->seen[0].thread));
    assert_int_equal(w->seen[2].service, NET_META);
    assert_true(pthread_equal(w->seen[2].thread, w->seen[0].thread));
    close(fd);
    tls_stream_free(t);
    tls_context_free(context);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(streams_spread_over_threads_and_keep_their_order),
        TEST(nothing_waits_for_a_busy_bulk_thread),
        TEST(a_screened_link_for_shards_gets_a_bulk_thread),
        TEST(a_call_overtakes_background_calls),
        TEST(one_answer_opens_all_links_and_removal_ends_them),
        TEST(a_checksum_that_is_passed_on_is_checked),
        TEST(a_call_that_ends_half_written_leaves_the_link_intact),
        TEST(a_link_with_two_services_serves_each_on_its_thread),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
