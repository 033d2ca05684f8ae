/* test_protocol.c: the frames between the server and a sender.
 *
 * Goal: what is written is read back; a frame that is cut, or a reply that
 * claims too much or too little, confirms nothing; every wait can end.
 * Method: buffers, and a socket pair within this process.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/socket.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "events/protocol.h"

static void a_hello_has_a_version(void **state)
{
    char *url, *password;
    struct buf b = {0};

    (void)state;
    protocol_put_hello(&b, "nats://h/s", NULL);
    assert_int_equal(protocol_get_hello(&b, &url, &password, NULL), 0);
    assert_string_equal(url, "nats://h/s");
    assert_null(password);
    free(url);
    b.len--;
    assert_int_equal(protocol_get_hello(&b, &url, &password, NULL),
                     ERR_CORRUPT);
    b.data[0]++;
    assert_int_equal(protocol_get_hello(&b, &url, &password, NULL),
                     ERR_VERSION);
    buf_free(&b);
}

static void a_batch_is_whole_or_refused(void **state)
{
    char key[] = "b/k", body[] = "{}";
    struct protocol_batch in = {{{key, body}, {body, key}}, 2};
    struct protocol_batch out = {.count = 0};
    struct buf b = {0};

    (void)state;
    protocol_put_batch(&b, &in);
    assert_int_equal(protocol_get_batch(&b, &out, NULL), 0);
    assert_int_equal(out.count, 2);
    assert_string_equal(out.messages[0].key, key);
    assert_string_equal(out.messages[1].body, key);
    protocol_batch_clear(&out);
    while (b.len-- > 0) {
        assert_int_equal(protocol_get_batch(&b, &out, NULL), ERR_CORRUPT);
        assert_int_equal(out.count, 0);
    }
    buf_free(&b);
}

static void a_reply_must_fit_its_batch(void **state)
{
    static const struct {
        size_t count, claimed;
        const char *error;
        int rc;
        const char *text;
        bool invalid;
    } rows[] = {
        {3, 3, "", 0, "", false},
        {3, 1, "", 0, "", false},
        {0, 0, "", 0, "", false},
        {3, 2, " no\r\n\troute \xff\n", ERR_UNAVAILABLE, "no route ?", false},
        {3, 0, "\n", ERR_UNAVAILABLE, "unknown error", false},
        {3, 0, "", ERR_CORRUPT, "the event sender's reply is malformed", false},
        {3, 2, "too large", ERR_BAD_INPUT, "too large", true},
        {3, 3, "which?", ERR_CORRUPT, "the event sender's reply is malformed",
         true},
        {3, 2, "", ERR_CORRUPT, "the event sender's reply is malformed", true},
        {3, 4, "", ERR_CORRUPT, "the event sender's reply is malformed", false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err err = {{0}};
        struct buf b = {0};
        size_t confirmed = 0;
        protocol_put_reply(&b, rows[i].claimed, rows[i].error, rows[i].invalid);
        assert_int_equal(
            protocol_get_reply(&b, rows[i].count, &confirmed, &err),
            rows[i].rc);
        assert_string_equal(err.text, rows[i].text);
        assert_int_equal(confirmed,
                         rows[i].rc == ERR_CORRUPT ? 0 : rows[i].claimed);
        buf_free(&b);
    }
}

static bool always(void *arg)
{
    (void)arg;
    return true;
}

static void every_wait_can_end(void **state)
{
    const struct protocol_wait late = {.deadline_ms = 0};
    const struct protocol_wait stopped = {UINT64_MAX, always, NULL};
    struct buf in = {0}, out = {0};
    int pair[2];

    (void)state;
    assert_int_equal(socketpair(AF_UNIX, SOCK_STREAM, 0, pair), 0);
    buf_str(&in, "frame");
    assert_int_equal(protocol_write(pair[0], &in, &late, NULL), 0);
    assert_int_equal(protocol_read(pair[1], &out, &late, NULL), 0);
    assert_int_equal(out.len, in.len);
    assert_memory_equal(out.data, in.data, in.len);
    assert_int_equal(protocol_read(pair[1], &out, &late, NULL), ERR_TIMEOUT);
    assert_int_equal(protocol_read(pair[1], &out, &stopped, NULL), ERR_TIMEOUT);
    close(pair[0]);
    assert_int_equal(protocol_read(pair[1], &out, &late, NULL), ERR_CLOSED);
    assert_int_equal(protocol_write(pair[1], &in, &late, NULL), ERR_CLOSED);
    close(pair[1]);
    buf_free(&in);
    buf_free(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_hello_has_a_version),
        cmocka_unit_test(a_batch_is_whole_or_refused),
        cmocka_unit_test(a_reply_must_fit_its_batch),
        cmocka_unit_test(every_wait_can_end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
