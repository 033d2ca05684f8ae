/* test_load.c: the load generator counts what happens, no more and no less.
 *
 * Goal: requests, bytes, refusals and lost connections are told as they were;
 * a bounded run asks for each number once; latencies land in their buckets.
 * Method: one connection against answers that the test wrote down; the buckets
 * by arithmetic.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "cli/bench/load.h"
#include "cli/bench/load_body.h"
#include "cli/bench/load_mix.h"
#include "client/http_endpoint.h"
#include "tests/lib/canned_server.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])
#define FIVE "HTTP/1.1 200 OK\r\ncontent-length: 5\r\n\r\nhello"

static int run(const struct canned_reply *replies, size_t count,
               enum load_op op, uint64_t size, uint64_t requests,
               struct canned_server **server, struct load_result *r)
{
    struct canned_server *s = canned_start(replies, count);
    struct http_endpoint e;
    struct load_options o = {.endpoint = &e,
                             .identity = {.access_key = "AK",
                                          .secret_key = "secret",
                                          .region = "us-east-1"},
                             .op = op,
                             .bucket = "b",
                             .prefix = "p/",
                             .size = size,
                             .connections = 1,
                             .threads = 1,
                             .requests = requests};
    int rc;

    assert_int_equal(http_endpoint_parse(canned_endpoint(s), &e, NULL), 0);
    o.identity.authority = e.authority;
    rc = load_run(&o, r, NULL);
    http_endpoint_free(&e);
    *server = s;
    return rc;
}

static void gets_are_counted_and_numbered(void **state)
{
    const struct canned_reply replies[] = {
        {.text = FIVE}, {.text = FIVE, .bytewise = true}, {.text = FIVE}};
    struct load_result *r = calloc(1, sizeof *r);
    struct canned_server *s;

    (void)state;
    assert_int_equal(run(replies, 3, LOAD_GET, 5, 3, &s, r), 0);
    assert_int_equal(r->requests, 3);
    assert_int_equal(r->errors, 0);
    assert_int_equal(r->bytes, 15);
    assert_int_equal(r->stored, 0);
    assert_int_equal(canned_connections(s), 1);
    assert_non_null(strstr(canned_request(s, 0), "GET /b/p/0000000000 "));
    assert_non_null(strstr(canned_request(s, 2), "GET /b/p/0000000002 "));
    canned_stop(s);
    free(r);
}

static void puts_send_their_bodies(void **state)
{
    static const uint64_t sizes[] = {0, 1, 4096, 300000};

    (void)state;
    for (size_t i = 0; i < COUNT(sizes); i++) {
        const struct canned_reply reply = {
            .text = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"};
        struct load_result *r = calloc(1, sizeof *r);
        struct canned_server *s;
        char length[64];
        assert_int_equal(run(&reply, 1, LOAD_PUT, sizes[i], 1, &s, r), 0);
        assert_int_equal(r->requests, 1);
        assert_int_equal(r->bytes, sizes[i]);
        assert_int_equal(r->stored, sizes[i]);
        snprintf(length, sizeof length, "\r\nContent-Length: %llu\r\n",
                 (unsigned long long)sizes[i]);
        assert_non_null(strstr(canned_request(s, 0), length));
        canned_stop(s);
        free(r);
    }
}

/* Collects a body in steps of at most @step bytes, as a socket takes it.
 * Another body is sent in between, as by another connection. */
static void collect(struct load_body *b, uint64_t serial, size_t step,
                    uint8_t *out)
{
    for (uint64_t at = 0; at < b->size;) {
        struct iovec piece = load_body_piece(b, serial, at);
        size_t len = piece.iov_len < step ? piece.iov_len : step;
        memcpy(out + at, piece.iov_base, len);
        load_body_piece(b, serial + 7, at);
        at += len;
    }
    assert_int_equal(load_body_piece(b, serial, b->size).iov_len, 0);
}

static int by_block(const void *a, const void *b)
{
    return memcmp(a, b, LOAD_BODY_BLOCK);
}

static void no_two_blocks_of_any_bodies_are_equal(void **state)
{
    const uint64_t size = LOAD_BODY_RANDOM_MAX + 3 * LOAD_BODY_BLOCK;
    uint8_t *both = malloc(2 * size);
    struct load_body b;

    (void)state;
    load_body_init(&b, size);
    collect(&b, 0, SIZE_MAX, both);
    collect(&b, 1, SIZE_MAX, both + size);
    qsort(both, 2 * size / LOAD_BODY_BLOCK, LOAD_BODY_BLOCK, by_block);
    for (uint64_t at = LOAD_BODY_BLOCK; at < 2 * size; at += LOAD_BODY_BLOCK) {
        assert_int_not_equal(by_block(both + at - LOAD_BODY_BLOCK, both + at),
                             0);
    }
    load_body_free(&b);
    free(both);
}

static void a_body_does_not_depend_on_how_it_is_cut(void **state)
{
    uint8_t whole[2 * LOAD_BODY_BLOCK + 5], cut[sizeof whole];
    struct load_body b;

    (void)state;
    load_body_init(&b, sizeof whole);
    collect(&b, 3, SIZE_MAX, whole);
    collect(&b, 3, 3, cut);
    assert_memory_equal(whole, cut, sizeof whole);
    load_body_free(&b);
}

static void the_mix_has_warps_shares_and_uses_only_idle_objects(void **state)
{
    enum { CONNECTIONS = 20, REQUESTS = 1000 };
    struct load_mix *m = load_mix_new(CONNECTIONS);
    struct load_step flying[CONNECTIONS];
    unsigned counts[KINDS] = {0};
    bool idle[REQUESTS] = {0};

    (void)state;
    memset(idle, true, CONNECTIONS);
    for (unsigned i = 0; i < REQUESTS; i++) {
        struct load_step *step = &flying[i % CONNECTIONS];
        if (i >= CONNECTIONS) {
            load_mix_end(m, *step, true);
            idle[step->number] = step->kind != KIND_DELETE;
        }
        *step = load_mix_begin(m);
        assert_int_equal(idle[step->number], step->kind != KIND_PUT);
        idle[step->number] = false;
        counts[step->kind]++;
    }
    assert_int_equal(counts[KIND_GET], 450);
    assert_int_equal(counts[KIND_HEAD], 300);
    assert_int_equal(counts[KIND_PUT], 150);
    assert_int_equal(counts[KIND_DELETE], 100);
    assert_int_equal(load_mix_keys(m), CONNECTIONS + 150);
    load_mix_free(m);
}

static void the_mix_does_not_read_what_failed_puts_left(void **state)
{
    struct load_mix *m = load_mix_new(0);

    (void)state;
    for (unsigned i = 0; i < 5; i++) {
        struct load_step step = load_mix_begin(m);
        assert_int_equal(step.kind, KIND_PUT);
        load_mix_end(m, step, false);
    }
    load_mix_free(m);
}

static void the_answer_to_a_head_has_a_length_but_no_body(void **state)
{
    const struct canned_reply replies[] = {
        {.text = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"},
        {.text = FIVE},
        {.text = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\n"},
        {.text = FIVE},
        {.text = "HTTP/1.1 204 No Content\r\n\r\n"},
    };
    struct load_result *r = calloc(1, sizeof *r);
    struct canned_server *s;

    (void)state;
    assert_int_equal(run(replies, 5, LOAD_WARP, 5, 5, &s, r), 0);
    assert_int_equal(r->requests, 5);
    assert_int_equal(r->bytes, 15);
    assert_int_equal(r->stored, 5);
    assert_non_null(strstr(canned_request(s, 2), "HEAD /b/p/0000000000 "));
    assert_non_null(strstr(canned_request(s, 4), "DELETE /b/p/0000000000 "));
    canned_stop(s);
    free(r);
}

static void refusals_and_wrong_sizes_are_errors(void **state)
{
    const struct canned_reply replies[] = {
        {.text = "HTTP/1.1 503 Slow\r\nContent-Length: 2\r\n\r\nno"},
        {.text = FIVE},
        {.text = "HTTP/1.1 200 OK\r\nContent-Length: 4\r\n\r\nhell"},
    };
    struct load_result *r = calloc(1, sizeof *r);
    struct canned_server *s;

    (void)state;
    assert_int_equal(run(replies, 3, LOAD_GET, 5, 3, &s, r), 0);
    assert_int_equal(r->requests, 1);
    assert_int_equal(r->errors, 2);
    assert_int_equal(r->bytes, 5);
    assert_string_equal(r->first_error, "the server answered 503");
    canned_stop(s);
    free(r);
}

static void lost_connections_are_errors_and_replaced(void **state)
{
    const struct canned_reply replies[] = {
        {.text = FIVE, .close = true}, /* without saying so before */
        {.text = NULL},
        {.text = "HTTP/1.1 200 OK\r\nContent-Length: 5\r\nConnection: "
                 "close\r\n\r\nhello",
         .close = true},
        {.text = "nonsense\r\n\r\n", .close = true},
        {.text = FIVE},
        {.text = FIVE},
        {.text = FIVE},
        {.text = FIVE},
    };
    struct load_result *r = calloc(1, sizeof *r);
    struct canned_server *s;

    (void)state;
    assert_int_equal(run(replies, COUNT(replies), LOAD_GET, 5, 6, &s, r), 0);
    assert_int_equal(r->requests + r->errors, 6);
    assert_true(r->requests >= 3);
    assert_true(r->errors >= 2);
    canned_stop(s);
    free(r);
}

static void no_server_is_unavailable(void **state)
{
    struct http_endpoint e;
    struct load_options o = {.endpoint = &e,
                             .identity = {.unsigned_requests = true},
                             .op = LOAD_GET,
                             .bucket = "b",
                             .prefix = "",
                             .connections = 2,
                             .threads = 2,
                             .requests = 1};
    struct load_result *r = calloc(1, sizeof *r);
    struct err err;

    (void)state;
    assert_int_equal(http_endpoint_parse("http://127.0.0.1:1", &e, NULL), 0);
    o.identity.authority = e.authority;
    assert_int_equal(load_run(&o, r, &err), ERR_UNAVAILABLE);
    assert_non_null(strstr(err.text, "127.0.0.1:1"));
    http_endpoint_free(&e);
    free(r);
}

static void buckets_are_fine_and_rise(void **state)
{
    unsigned before = 0;

    (void)state;
    for (uint64_t us = 0; us < 100000; us++) {
        unsigned b = load_bucket(us);
        uint64_t middle = load_bucket_us(b);
        uint64_t off = middle > us ? middle - us : us - middle;
        assert_true(b == before || b == before + 1);
        assert_true(off * 32 <= us);
        before = b;
    }
    for (unsigned shift = 0; shift < 64; shift++) {
        assert_true(load_bucket((uint64_t)1 << shift) < LOAD_BUCKETS);
    }
    assert_true(load_bucket(UINT64_MAX) < LOAD_BUCKETS);
}

static void percentiles_are_those_of_the_counts(void **state)
{
    struct load_result *r = calloc(1, sizeof *r);

    (void)state;
    assert_int_equal(load_percentile(r, 0.5), 0);
    for (uint64_t us = 1; us <= 1000; us++) {
        r->buckets[load_bucket(us)]++;
        r->requests++;
        r->max_us = us;
    }
    assert_in_range(load_percentile(r, 0.5), 480, 520);
    assert_in_range(load_percentile(r, 0.99), 960, 1000);
    assert_in_range(load_percentile(r, 1.0), 985, 1000);
    free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(gets_are_counted_and_numbered),
        cmocka_unit_test(puts_send_their_bodies),
        cmocka_unit_test(no_two_blocks_of_any_bodies_are_equal),
        cmocka_unit_test(a_body_does_not_depend_on_how_it_is_cut),
        cmocka_unit_test(the_mix_has_warps_shares_and_uses_only_idle_objects),
        cmocka_unit_test(the_mix_does_not_read_what_failed_puts_left),
        cmocka_unit_test(the_answer_to_a_head_has_a_length_but_no_body),
        cmocka_unit_test(refusals_and_wrong_sizes_are_errors),
        cmocka_unit_test(lost_connections_are_errors_and_replaced),
        cmocka_unit_test(no_server_is_unavailable),
        cmocka_unit_test(buckets_are_fine_and_rise),
        cmocka_unit_test(percentiles_are_those_of_the_counts),
    };

    return cmocka_run_group_tests_name("load", tests, NULL, NULL);
}
