/* test_resolve.c: a name may have addresses where nobody answers.
 *
 * Goal: who asks for a name gets to each of its addresses. Method: a resolver
 * of the test's own, whose only name has two; at the first nobody is, or a
 * listener that takes nobody in; time passes as the test has it.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <netdb.h>
#include <netinet/in.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/text.h"
#include "base/threads/loop.h"
#include "edge-agent/agent.h"
#include "edge-agent/intake/accounts.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/link/uplink.h"
#include "edge-agent/mqtt/mqtt.h"
#include "tests/lib/canned_server.h"
#include "tests/lib/temp_dir.h"

#define TURNS_MAX 1000 /* of a loop, each of at most 10 ms */

/* ---- the resolver ---- */

static struct sockaddr_in addresses[2];
static struct addrinfo list[2];

int getaddrinfo(const char *host, const char *port,
                const struct addrinfo *hints, struct addrinfo **out)
{
    (void)host;
    (void)port;
    (void)hints;
    for (int i = 0; i < 2; i++) {
        list[i] = (struct addrinfo){.ai_family = AF_INET,
                                    .ai_socktype = SOCK_STREAM,
                                    .ai_addr = (struct sockaddr *)&addresses[i],
                                    .ai_addrlen = sizeof addresses[i],
                                    .ai_next = i == 0 ? &list[1] : NULL};
    }
    *out = list;
    return 0;
}

void freeaddrinfo(struct addrinfo *a)
{
    (void)a;
}

/* ---- time ---- */

static uint64_t now_ms;

static uint64_t real_ms(void *data)
{
    (void)data;
    return 1800000000000 + now_ms;
}

static uint64_t mono_us(void *data)
{
    (void)data;
    return now_ms * 1000;
}

static const struct clock_ops by_hand = {.real_ms = real_ms,
                                         .mono_us = mono_us};

static int set_up(void **state)
{
    (void)state;
    now_ms = 1000;
    clock_use(&by_hand);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    clock_use(NULL);
    return 0;
}

/* ---- addresses ---- */

/* A listener on loopback, whose address is @out. */
static int listen_at(struct sockaddr_in *out, int backlog)
{
    socklen_t len = sizeof *out;
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);

    *out = (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    assert_int_equal(bind(fd, (struct sockaddr *)out, sizeof *out), 0);
    assert_int_equal(listen(fd, backlog), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)out, &len), 0);
    return fd;
}

/* ---- the gateway ---- */

struct asked {
    struct loop *loop;
    int code, status;
    int turns;
};

static void on_done(void *arg, int code, const struct uplink_answer *a,
                    const char *why)
{
    struct asked *q = arg;

    (void)why;
    q->code = code;
    q->status = a != NULL ? a->status : 0;
    loop_stop(q->loop);
}

/* The first address has had its time once it was tried. */
static void wait_for_the_first(void *arg, int *timeout_ms)
{
    struct asked *q = arg;

    now_ms += ++q->turns == 10 ? UPLINK_CONNECT_MS : 0;
    *timeout_ms = 10;
}

static void an_address_that_swallows_all_is_passed_by(void **state)
{
    const struct canned_reply reply = {
        .text = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi"};
    const struct uplink_request get = {.method = "GET", .path = "/x"};
    struct canned_server *server = canned_start(&reply, 1);
    int full = listen_at(&addresses[0], 0);
    int first = socket(AF_INET, SOCK_STREAM, 0); /* has its only place */
    struct uplink_url url;
    struct uplink_options o = {.url = &url};
    struct asked q = {.loop = loop_new()};
    struct uplink *l;
    uint64_t port;

    (void)state;
    assert_int_equal(
        connect(first, (struct sockaddr *)&addresses[0], sizeof addresses[0]),
        0);
    assert_true(text_u64(strrchr(canned_endpoint(server), ':') + 1, &port));
    addresses[1] = addresses[0];
    addresses[1].sin_port = htons((uint16_t)port);
    assert_int_equal(uplink_url_parse("http://two.example", true, &url, NULL),
                     0);
    l = uplink_new(q.loop, &o);
    uplink_send(l, &get, on_done, &q);
    loop_run(q.loop, wait_for_the_first, &q);
    assert_int_equal(q.code, 0);
    assert_int_equal(q.status, 200);
    uplink_free(l);
    loop_free(q.loop);
    close(first);
    close(full);
    canned_stop(server);
}

struct thrice {
    struct loop *loop;
    struct uplink *link;
    int statuses[3];
    size_t count;
};

static void ask_again(void *arg, int, const struct uplink_answer *a,
                      const char *)
{
    struct thrice *t = arg;

    t->statuses[t->count++] = a != nullptr ? a->status : 0;
    if (t->count == 3) {
        loop_stop(t->loop);
        return;
    }
    uplink_send(t->link,
                &(struct uplink_request){.method = "GET", .path = "/x"},
                ask_again, t);
}

static void an_address_that_only_hangs_up_is_left(void **state)
{
    const struct canned_reply hang_up = {};
    const struct canned_reply reply = {
        .text = "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\nhi",
        .close = true};
    const struct canned_reply replies[] = {reply, reply};
    const struct uplink_request get = {.method = "GET", .path = "/x"};
    struct canned_server *servers[] = {canned_start(&hang_up, 1),
                                       canned_start(replies, 2)};
    struct thrice t = {.loop = loop_new()};
    struct uplink_url url;
    struct uplink *l;

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        uint64_t port;

        assert_true(
            text_u64(strrchr(canned_endpoint(servers[i]), ':') + 1, &port));
        addresses[i] =
            (struct sockaddr_in){.sin_family = AF_INET,
                                 .sin_port = htons((uint16_t)port),
                                 .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
    }
    assert_int_equal(
        uplink_url_parse("http://two.example", true, &url, nullptr), 0);
    l = uplink_new(t.loop, &(struct uplink_options){.url = &url});
    t.link = l;
    uplink_send(l, &get, ask_again, &t);
    loop_run(t.loop, nullptr, nullptr);
    assert_memory_equal(t.statuses, ((int[]){0, 200, 200}), sizeof t.statuses);
    assert_int_equal(canned_connections(servers[0]), 1);
    uplink_free(l);
    loop_free(t.loop);
    canned_stop(servers[0]);
    canned_stop(servers[1]);
}

/* ---- the broker ---- */

struct broker {
    struct loop *loop;
    int listener, connection;
    int turns;
};

static void look_for_a_client(void *arg, int *timeout_ms)
{
    struct broker *b = arg;

    now_ms += 100; /* so that pauses end */
    *timeout_ms = 10;
    b->connection = accept(b->listener, NULL, NULL);
    if (b->connection >= 0 || ++b->turns == TURNS_MAX) {
        loop_stop(b->loop);
    }
}

static void a_broker_is_found_at_its_other_address(void **state)
{
    struct broker b = {.loop = loop_new(),
                       .listener = listen_at(&addresses[1], 1)};
    char *dir = temp_dir_new();
    char *topic = "a";
    struct seal_identity owner;
    struct seal_recipient recipient;
    struct intake_options io = {.recipients = &recipient,
                                .recipient_count = 1,
                                .algorithm = PRIM_CHACHA20_POLY1305,
                                .max_bytes = SPOOL_BYTES_MIN,
                                .max_objects = 10};
    struct agent_config c = {.mqtt = "mqtt://two.example",
                             .mqtt_topic = {.items = &topic, .count = 1},
                             .mqtt_client = "c",
                             .data = dir,
                             .insecure = true,
                             .bucket = "b",
                             .prefix = ""};
    struct spool_disk disk;
    struct intake *in;
    struct mqtt *m;

    (void)state;
    close(listen_at(&addresses[0], 1)); /* nobody is there any more */
    seal_identity_new(&owner);
    seal_identity_recipient(&owner, &recipient);
    assert_int_equal(spool_disk_open(dir, &disk, NULL), 0);
    assert_int_equal(intake_new(&disk, &io, &in, NULL), 0);
    accounts_load(intake_accounts(in), dir);
    assert_int_equal(mqtt_new(b.loop, in, NULL, &c, &m, NULL), 0);
    loop_run(b.loop, look_for_a_client, &b);
    assert_true(b.connection >= 0);
    mqtt_free(m);
    intake_free(in);
    spool_disk_close(&disk);
    temp_dir_free(dir);
    loop_free(b.loop);
    close(b.connection);
    close(b.listener);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            an_address_that_swallows_all_is_passed_by, set_up, tear_down),
        cmocka_unit_test_setup_teardown(an_address_that_only_hangs_up_is_left,
                                        set_up, tear_down),
        cmocka_unit_test_setup_teardown(a_broker_is_found_at_its_other_address,
                                        set_up, tear_down),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
