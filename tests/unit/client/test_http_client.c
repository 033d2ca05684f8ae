/* test_http_client.c: requests and answers over real sockets.
 *
 * Goal: bodies go and come whole both ways; connections are kept and replaced;
 * every way an answer can be broken gives its error and hangs nobody.
 * Method: a server in this process that says what the test wrote down, also
 * byte by byte; the requests as it got them are compared.
 */
#include <netdb.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "client/http_client.h"
#include "tests/lib/canned_server.h"

#define NAME_MS 10000
#define SLOW_SINK_MS 3000 /* longer than a busy machine holds up a thread */
#define COUNT(a) (sizeof(a) / sizeof(a)[0])
#define OK "HTTP/1.1 200 OK\r\n"
#define HELLO OK "Content-Length: 5\r\n\r\nhello"

static struct http_client *client_of(struct canned_server *s)
{
    struct http_client_options o = {.endpoint = canned_endpoint(s),
                                    .stall_timeout_ms = 10000};
    struct http_client *c;

    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    return c;
}

static void expect_body(const struct http_response *r, const char *body)
{
    assert_int_equal(r->body.len, strlen(body));
    assert_memory_equal(r->body.data, body, strlen(body));
}

static void a_get_gathers_its_body_and_keeps_the_connection(void **state)
{
    const struct canned_reply replies[] = {
        {.text = HELLO},
        {.text = OK "Transfer-Encoding: chunked\r\n\r\n"
                    "3\r\nhel\r\n2\r\nlo\r\n0\r\n\r\n"},
        {.text = HELLO, .bytewise = true},
        {.text = OK "Transfer-Encoding: chunked\r\n\r\n"
                    "0\r\nX-Trailer: 1\r\n\r\n"},
        {.text = "HTTP/1.1 404 No\r\nContent-Length: 4\r\n\r\ngone"},
        {.text = OK "Content-Length: 99\r\n\r\n"}, /* to HEAD */
        {.text = HELLO},
    };
    static const char *const methods[] = {"GET", "GET",  "GET", "GET",
                                          "GET", "HEAD", "GET"};
    static const char *const bodies[] = {"hello", "hello", "hello", "",
                                         "gone",  "",      "hello"};
    struct http_header headers[] = {{"x-test", "a value"}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);

    (void)state;
    for (size_t i = 0; i < COUNT(replies); i++) {
        struct http_request q = {.method = methods[i],
                                 .target = "/b/k?x=y",
                                 .headers = headers,
                                 .header_count = 1};
        struct http_response r = {0};
        assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
        expect_body(&r, bodies[i]);
        http_response_free(&r);
    }
    assert_int_equal(canned_connections(s), 1);
    assert_ptr_equal(strstr(canned_request(s, 0), "GET /b/k?x=y HTTP/1.1\r\n"),
                     canned_request(s, 0));
    assert_non_null(strstr(canned_request(s, 0), "\r\nx-test: a value\r\n"));
    assert_non_null(strstr(canned_request(s, 0), "\r\nHost: 127.0.0.1:"));
    assert_null(strstr(canned_request(s, 0), "Content-Length"));
    http_client_free(c);
    canned_stop(s);
}

struct stream {
    const char *data;
    size_t len, at, step;
    int fail;
};

static int read_stream(void *arg, void *p, size_t max, size_t *len,
                       struct err *err)
{
    struct stream *s = arg;
    size_t n = s->len - s->at;

    if (s->fail != 0 && s->at >= s->len / 2) {
        return err_set(err, s->fail, "as told");
    }
    n = n < s->step ? n : s->step;
    n = n < max ? n : max;
    memcpy(p, s->data + s->at, n);
    s->at += n;
    *len = n;
    return 0;
}

static void bodies_go_out_from_memory_and_from_a_stream(void **state)
{
    const struct canned_reply replies[] = {
        {.text = HELLO}, {.text = HELLO}, {.text = HELLO}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    char data[20000];
    struct stream stream = {.data = data, .len = sizeof data, .step = 777};
    struct http_request q = {.method = "PUT", .target = "/k"};
    struct http_response r = {0};
    const char *seen;

    (void)state;
    memset(data, 'z', sizeof data);
    q.body = data;
    q.body_len = sizeof data;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    http_response_free(&r);
    seen = canned_request(s, 0);
    assert_non_null(strstr(seen, "\r\nContent-Length: 20000\r\n"));
    assert_memory_equal(strstr(seen, "\r\n\r\n") + 4, data, sizeof data);

    q = (struct http_request){.method = "PUT",
                              .target = "/k",
                              .body_read = read_stream,
                              .body_arg = &stream,
                              .body_size = sizeof data};
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    http_response_free(&r);
    seen = canned_request(s, 1);
    assert_memory_equal(strstr(seen, "\r\n\r\n") + 4, data, sizeof data);

    /* A PUT of nothing says so. */
    q = (struct http_request){.method = "PUT", .target = "/k"};
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    http_response_free(&r);
    assert_non_null(strstr(canned_request(s, 2), "\r\nContent-Length: 0\r\n"));
    assert_int_equal(canned_connections(s), 1);
    http_client_free(c);
    canned_stop(s);
}

static void a_broken_source_breaks_the_request(void **state)
{
    const struct canned_reply replies[] = {{.text = HELLO}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    char data[10000] = {0};
    struct stream stream = {
        .data = data, .len = sizeof data, .step = 1000, .fail = ERR_FULL};
    struct http_request q = {.method = "PUT",
                             .target = "/k",
                             .body_read = read_stream,
                             .body_arg = &stream,
                             .body_size = sizeof data};
    struct http_response r = {0};
    struct err err;

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, &err), ERR_FULL);
    assert_string_equal(err.text, "as told");
    stream = (struct stream){.data = data, .len = 10, .step = 10};
    assert_int_equal(http_client_request(c, &q, &r, &err), ERR_IO);
    assert_non_null(strstr(err.text, "shorter than"));
    http_client_free(c);
    canned_stop(s);
}

static void a_large_body_waits_for_leave(void **state)
{
    size_t size = (size_t)HTTP_EXPECT_MIN + 5;
    const struct canned_reply replies[] = {
        {.text = HELLO, .go_on = true},
        {.text = "HTTP/1.1 403 No\r\nContent-Length: 2\r\n\r\nno",
         .early = true,
         .close = true},
    };
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    char *data = mem_alloc(size);
    struct stream stream = {.data = data, .len = size, .step = 100000};
    struct http_request q = {.method = "PUT",
                             .target = "/k",
                             .body_read = read_stream,
                             .body_arg = &stream,
                             .body_size = size};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    assert_int_equal(r.status, 200);
    http_response_free(&r);
    assert_int_equal(stream.at, size);
    assert_non_null(
        strstr(canned_request(s, 0), "\r\nExpect: 100-continue\r\n"));
    /* Refused: not a byte of the body is read. */
    stream.at = 0;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    assert_int_equal(r.status, 403);
    expect_body(&r, "no");
    http_response_free(&r);
    assert_int_equal(stream.at, 0);
    free(data);
    http_client_free(c);
    canned_stop(s);
}

static void an_answer_ends_the_sending(void **state)
{
    static const size_t size = 64 << 20; /* more than any socket buffers */
    const struct canned_reply replies[] = {
        {.text = "HTTP/1.1 403 No\r\nContent-Length: 2\r\n\r\nno",
         .go_on = true,
         .early = true,
         .deaf = true},
        {.text = HELLO},
    };
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    char *data = mem_alloc(size);
    struct stream stream = {.data = data, .len = size, .step = 100000};
    struct http_request q = {.method = "PUT",
                             .target = "/k",
                             .body_read = read_stream,
                             .body_arg = &stream,
                             .body_size = size};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    assert_int_equal(r.status, 403);
    expect_body(&r, "no");
    assert_true(stream.at < size);
    http_response_free(&r);
    /* Half a request was sent on it, so the connection is not kept. */
    q = (struct http_request){.method = "GET", .target = "/k"};
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    expect_body(&r, "hello");
    http_response_free(&r);
    assert_int_equal(canned_connections(s), 2);
    free(data);
    http_client_free(c);
    canned_stop(s);
}

static void informational_answers_do_not_end_the_sending(void **state)
{
    /* The end of the body is what the server takes for its second request. */
    static char data[900000];
    const struct canned_reply replies[] = {
        {.text = "HTTP/1.1 103 Hints\r\n\r\n", .early = true},
        {.text = HELLO},
    };
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    struct http_request q = {
        .method = "PUT", .target = "/k", .body = data, .body_len = sizeof data};
    struct http_response r = {0};

    (void)state;
    memset(data, 'x', sizeof data);
    memcpy(data + sizeof data - 4, "\r\n\r\n", 4);
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    expect_body(&r, "hello");
    http_response_free(&r);
    assert_int_equal(strlen(canned_request(s, 1)), sizeof data);
    http_client_free(c);
    canned_stop(s);
}

struct sink {
    struct buf got;
    int fail;
};

static int take(void *arg, const struct http_response *r, const void *p,
                size_t len, struct err *err)
{
    struct sink *s = arg;

    assert_int_equal(r->status, 200);
    buf_append(&s->got, p, len);
    return s->fail != 0 ? err_set(err, s->fail, "full") : 0;
}

static void a_sink_hears_what_went_well_and_may_stop_it(void **state)
{
    const struct canned_reply replies[] = {
        {.text = HELLO},
        {.text = "HTTP/1.1 500 No\r\nContent-Length: 4\r\n\r\noops"},
        {.text = HELLO},
        {.text = HELLO},
    };
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    struct sink sink = {{0}, 0};
    struct http_request q = {
        .method = "GET", .target = "/k", .sink = take, .sink_arg = &sink};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    assert_int_equal(r.body.len, 0);
    assert_int_equal(sink.got.len, 5);
    http_response_free(&r);
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    expect_body(&r, "oops");
    assert_int_equal(sink.got.len, 5);
    http_response_free(&r);
    sink.fail = ERR_FULL;
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_FULL);
    sink.fail = 0;
    /* The torn connection was not kept. */
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    http_response_free(&r);
    assert_int_equal(canned_connections(s), 2);
    buf_free(&sink.got);
    http_client_free(c);
    canned_stop(s);
}

static void broken_answers_have_their_errors(void **state)
{
    static char long_head[400 << 10];
    const struct {
        struct canned_reply reply;
        int rc;
    } cases[] = {
        {{.text = "NONSENSE\r\n\r\n"}, ERR_CORRUPT},
        {{.text = OK "Content-Length: 5\r\n\r\nhel", .close = true},
         ERR_CLOSED},
        {{.text = OK "Content-Le", .close = true}, ERR_CLOSED},
        {{.text = NULL}, ERR_CLOSED},
        {{.text = OK "Transfer-Encoding: chunked\r\n\r\nzz\r\n"}, ERR_CLOSED},
        {{.text = OK "Transfer-Encoding: chunked\r\n\r\n5\r\nhel",
          .close = true},
         ERR_CLOSED},
        {{.text = long_head}, ERR_CLOSED},
    };

    (void)state;
    memset(long_head, 'x', sizeof long_head - 1);
    memcpy(long_head, OK "X: ", strlen(OK "X: "));
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct canned_server *s = canned_start(&cases[i].reply, 1);
        struct http_client *c = client_of(s);
        struct http_request q = {.method = "GET", .target = "/k", .once = true};
        struct http_response r = {0};
        struct err err = {{0}};
        int rc = http_client_request(c, &q, &r, &err);
        if (rc != cases[i].rc || err.text[0] == '\0') {
            fail_msg("case %zu: %s: %s", i, err_name(rc), err.text);
        }
        assert_int_equal(r.header_count, 0);
        http_client_free(c);
        canned_stop(s);
    }
}

static void every_byte_may_be_the_last(void **state)
{
    static const char whole[] =
        OK "Content-Length: 5\r\nX-Other: value\r\n\r\nhello";

    (void)state;
    for (size_t len = 1; len < sizeof whole - 1; len++) {
        struct canned_reply reply = {.text = whole, .len = len, .close = true};
        struct canned_server *s = canned_start(&reply, 1);
        struct http_client *c = client_of(s);
        struct http_request q = {.method = "GET", .target = "/k", .once = true};
        struct http_response r = {0};
        assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_CLOSED);
        http_client_free(c);
        canned_stop(s);
    }
}

static void headers_come_and_go_as_they_are(void **state)
{
    const struct canned_reply replies[] = {
        {.text = OK "X-Empty: \r\nETag:\"a\" \r\nContent-Length: 0\r\n\r\n"}};
    const struct http_header headers[] = {{"x-empty", ""}, {"x-two", "a  b"}};
    struct canned_server *s = canned_start(replies, 1);
    struct http_client *c = client_of(s);
    struct http_request q = {.method = "POST",
                             .target = "/a/../b//%2e/%2F?x=%41&y",
                             .headers = headers,
                             .header_count = 2};
    struct http_response r = {0};
    char *expected = mem_printf(
        "POST /a/../b//%%2e/%%2F?x=%%41&y HTTP/1.1\r\n"
        "Host: %s\r\nx-empty:\r\nx-two: a  b\r\n"
        "Content-Length: 0\r\n\r\n",
        canned_endpoint(s) + strlen("http://"));

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    assert_string_equal(canned_request(s, 0), expected);
    assert_string_equal(http_response_header(&r, "x-empty"), "");
    assert_string_equal(http_response_header(&r, "etag"), "\"a\"");
    http_response_free(&r);
    http_client_free(c);
    canned_stop(s);
    free(expected);
}

static void informational_answers_are_passed_over(void **state)
{
    const struct canned_reply replies[] = {
        {.text = "HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Hints\r\n"
                 "Link: x\r\n\r\n" HELLO}};
    struct canned_server *s = canned_start(replies, 1);
    struct http_client *c = client_of(s);
    struct http_request q = {.method = "GET", .target = "/k"};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    expect_body(&r, "hello");
    assert_null(http_response_header(&r, "Link"));
    http_response_free(&r);
    http_client_free(c);
    canned_stop(s);
}

static void a_dead_kept_connection_is_replaced(void **state)
{
    const struct canned_reply replies[] = {
        {.text = HELLO},
        {.text = NULL}, /* closes when it has the next request */
        {.text = HELLO},
        {.text = HELLO, .close = true},
        {.text = HELLO},
    };
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    struct http_request q = {.method = "GET", .target = "/k"};
    struct http_response r = {0};

    (void)state;
    for (unsigned i = 0; i < 4; i++) {
        assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
        expect_body(&r, "hello");
        http_response_free(&r);
    }
    assert_int_equal(canned_connections(s), 3);
    assert_int_equal(canned_requests(s), 5);
    http_client_free(c);
    canned_stop(s);
}

/* A request on a kept connection that dies as it has it. */
static void assert_sent_once(struct http_request q)
{
    const struct canned_reply replies[] = {
        {.text = HELLO}, {.text = NULL}, {.text = HELLO}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    struct http_request first = {.method = "GET", .target = "/k"};
    struct http_response r = {0};

    assert_int_equal(http_client_request(c, &first, &r, NULL), 0);
    http_response_free(&r);
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_CLOSED);
    assert_int_equal(canned_requests(s), 2);
    http_client_free(c);
    canned_stop(s);
}

static void a_post_is_not_sent_twice(void **state)
{
    (void)state;
    assert_sent_once((struct http_request){.method = "POST", .target = "/k"});
    assert_sent_once((struct http_request){.method = "PUT",
                                           .target = "/k",
                                           .body = "x",
                                           .body_len = 1,
                                           .unrepeated = true});
    assert_sent_once(
        (struct http_request){.method = "PUT", .target = "/k", .once = true});
}

static void requests_that_go_once_share_a_connection(void **state)
{
    struct canned_reply replies[20];
    struct http_request q = {.method = "PUT", .target = "/k", .once = true};
    struct canned_server *s;
    struct http_client *c;

    (void)state;
    for (size_t i = 0; i < COUNT(replies); i++) {
        replies[i] = (struct canned_reply){.text = HELLO};
    }
    s = canned_start(replies, COUNT(replies));
    c = client_of(s);
    for (size_t i = 0; i < COUNT(replies); i++) {
        struct http_response r = {0};
        assert_int_equal(http_client_request(c, &q, &r, nullptr), 0);
        http_response_free(&r);
    }
    /* Each pause of this process may cost another. */
    assert_true(canned_connections(s) < COUNT(replies) / 2);
    http_client_free(c);
    canned_stop(s);
}

static void too_large_a_body_is_not_gathered(void **state)
{
    size_t len = HTTP_GATHER_MAX + 1;
    char *text = mem_alloc(len + 100);
    int head = sprintf(text, OK "Content-Length: %zu\r\n\r\n", len);
    struct canned_reply reply = {.text = text, .len = len + (size_t)head};
    struct canned_server *s = canned_start(&reply, 1);
    struct http_client *c = client_of(s);
    struct http_request q = {.method = "GET", .target = "/k"};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_LIMIT);
    http_client_free(c);
    canned_stop(s);
    free(text);
}

static void a_silent_server_times_out(void **state)
{
    /* Half a request's answer, then nothing: the script waits for more. */
    const struct canned_reply replies[] = {{.text = OK}, {.text = HELLO}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client_options o = {.endpoint = canned_endpoint(s),
                                    .stall_timeout_ms = 50};
    struct http_client *c;
    struct http_request q = {.method = "GET", .target = "/k"};
    struct http_response r = {0};
    struct err err;

    (void)state;
    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    assert_int_equal(http_client_request(c, &q, &r, &err), ERR_TIMEOUT);
    assert_non_null(strstr(err.text, strstr(o.endpoint, "127.0.0.1")));
    http_client_free(c);
    canned_stop(s);
}

static void a_remote_gets_time_to_pass_a_body_on(void **state)
{
    static const char body[16000];
    const struct canned_reply replies[] = {{.text = "HTTP/1.1 200"},
                                           {.text = HELLO}};
    const struct http_remote_trust trust = {.ca = "", .how = ""};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client_options o = {.endpoint = canned_endpoint(s),
                                    .remote = &trust,
                                    .stall_timeout_ms = 1000};
    struct http_request q = {
        .method = "PUT", .target = "/k", .body = body, .body_len = sizeof body};
    struct http_response r = {0};
    struct err err = {{0}};
    struct http_client *c;

    (void)state;
    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    assert_int_equal(http_client_request(c, &q, &r, &err), ERR_TIMEOUT);
    assert_non_null(strstr(err.text, "for 2 s"));
    http_client_free(c);
    canned_stop(s);
}

static int take_slowly(void *arg, const struct http_response *r, const void *p,
                       size_t len, struct err *err)
{
    const struct sink *sink = arg;

    if (sink->got.len == 0) {
        clock_sleep_ms(SLOW_SINK_MS + 100);
    }
    return take(arg, r, p, len, err);
}

static void a_slow_sink_is_no_silent_server(void **state)
{
    const struct canned_reply replies[] = {{.text = HELLO, .bytewise = true}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client_options o = {.endpoint = canned_endpoint(s),
                                    .stall_timeout_ms = SLOW_SINK_MS};
    struct http_client *c;
    struct sink sink = {{0}, 0};
    struct http_request q = {.method = "GET",
                             .target = "/k",
                             .sink = take_slowly,
                             .sink_arg = &sink};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    assert_int_equal(http_client_request(c, &q, &r, NULL), 0);
    assert_int_equal(sink.got.len, 5);
    http_response_free(&r);
    buf_free(&sink.got);
    http_client_free(c);
    canned_stop(s);
}

/* The answer's head is here; its body never comes. */
static int break_it(void *arg, const struct http_response *r, const void *p,
                    size_t len, struct err *err)
{
    (void)r;
    (void)p;
    (void)len;
    (void)err;
    http_client_break(arg);
    return 0;
}

static void a_broken_client_waits_for_nothing(void **state)
{
    const struct canned_reply replies[] = {
        {.text = OK "Content-Length: 99\r\n\r\nhello"}, {.text = HELLO}};
    struct canned_server *s = canned_start(replies, COUNT(replies));
    struct http_client *c = client_of(s);
    struct http_request q = {
        .method = "GET", .target = "/", .sink = break_it, .sink_arg = c};
    struct http_response r = {0};

    (void)state;
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_CLOSED);
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_CLOSED);
    http_client_free(c);
    canned_stop(s);
}

static void no_server_is_unavailable(void **state)
{
    struct canned_reply reply = {.text = HELLO};
    struct canned_server *s = canned_start(&reply, 1);
    struct http_client *c = client_of(s);
    struct http_request q = {.method = "GET", .target = "/k"};
    struct http_response r = {0};
    struct err err;

    (void)state;
    canned_stop(s);
    assert_int_equal(http_client_request(c, &q, &r, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.text, "127.0.0.1:"));
    http_client_free(c);
}

/* In place of libc's, for libcurl too: who knows names does not answer. */
int getaddrinfo(const char *name, const char *service,
                const struct addrinfo *hints, struct addrinfo **out)
{
    (void)name;
    (void)service;
    (void)hints;
    (void)out;
    clock_sleep_ms(NAME_MS);
    return EAI_AGAIN;
}

static void a_name_is_not_waited_for_longer_than_a_connection(void **state)
{
    struct http_client_options o = {.endpoint = "http://store.test",
                                    .direct = true,
                                    .connect_timeout_ms = 100};
    struct http_client *c;
    struct http_request q = {.method = "GET", .target = "/k"};
    struct http_response r = {0};
    uint64_t start = clock_mono_ms();

    (void)state;
    assert_int_equal(http_client_new(&o, &c, NULL), 0);
    assert_int_equal(http_client_request(c, &q, &r, NULL), ERR_UNAVAILABLE);
    http_client_free(c);
    assert_true(clock_mono_ms() - start < NAME_MS / 2);
}

static void bad_endpoints_are_refused(void **state)
{
    struct http_client_options o = {.endpoint = "ftp://x"};
    struct http_client *c = NULL;
    struct err err;

    (void)state;
    assert_int_equal(http_client_new(&o, &c, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, "ftp://x"));
    o.endpoint = "https://localhost";
    o.ca_file = "/nonexistent/ca.pem";
    assert_int_equal(http_client_new(&o, &c, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(
        err.text, "/nonexistent/ca.pem: open: No such file or directory"));
    assert_null(c);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_get_gathers_its_body_and_keeps_the_connection),
        cmocka_unit_test(bodies_go_out_from_memory_and_from_a_stream),
        cmocka_unit_test(a_broken_source_breaks_the_request),
        cmocka_unit_test(a_large_body_waits_for_leave),
        cmocka_unit_test(an_answer_ends_the_sending),
        cmocka_unit_test(informational_answers_do_not_end_the_sending),
        cmocka_unit_test(a_sink_hears_what_went_well_and_may_stop_it),
        cmocka_unit_test(broken_answers_have_their_errors),
        cmocka_unit_test(every_byte_may_be_the_last),
        cmocka_unit_test(headers_come_and_go_as_they_are),
        cmocka_unit_test(informational_answers_are_passed_over),
        cmocka_unit_test(a_dead_kept_connection_is_replaced),
        cmocka_unit_test(a_post_is_not_sent_twice),
        cmocka_unit_test(requests_that_go_once_share_a_connection),
        cmocka_unit_test(too_large_a_body_is_not_gathered),
        cmocka_unit_test(a_silent_server_times_out),
        cmocka_unit_test(a_slow_sink_is_no_silent_server),
        cmocka_unit_test(a_remote_gets_time_to_pass_a_body_on),
        cmocka_unit_test(a_broken_client_waits_for_nothing),
        cmocka_unit_test(no_server_is_unavailable),
        cmocka_unit_test(a_name_is_not_waited_for_longer_than_a_connection),
        cmocka_unit_test(bad_endpoints_are_refused),
    };

    return cmocka_run_group_tests_name("http_client", tests, NULL, NULL);
}
