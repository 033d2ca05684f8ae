/* test_broker_url.c: the URLs of brokers.
 *
 * Goal: every part is read; a bad URL is refused with its reason, and without
 * repeating a password that it may hold.
 * Method: tables of URLs; every prefix of a long one, under the sanitizers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "events/broker_url.h"

#define LONG_URL                                          \
    "AMQPS://a%40b@one,[::1]:7/%2F?exchange=e%20x&ca=/ca" \
    "&cert=/c&key=/k&timeout=3s"

static void every_part_is_read(void **state)
{
    struct broker_url u;
    char *address;

    (void)state;
    assert_int_equal(broker_url_parse(LONG_URL, &u, NULL), 0);
    assert_string_equal(broker_url_scheme(u.kind), "amqp");
    assert_true(u.tls);
    assert_string_equal(u.login, "AMQPS://a%40b@one,[::1]:7");
    assert_string_equal(u.user, "a@b");
    assert_int_equal(u.host_count, 2);
    assert_string_equal(u.hosts[0].name, "one");
    assert_int_equal(u.hosts[0].port, 5671);
    assert_string_equal(u.hosts[1].name, "::1");
    address = broker_url_address(&u.hosts[1]);
    assert_string_equal(address, "[::1]:7");
    assert_string_equal(u.path, "/");
    assert_string_equal(u.options[BROKER_EXCHANGE], "e x");
    assert_null(u.options[BROKER_ROUTING_KEY]);
    assert_string_equal(u.options[BROKER_KEY], "/k");
    assert_int_equal(u.timeout_ms, 3000);
    free(address);
    broker_url_free(&u);
}

static void each_broker_has_its_port(void **state)
{
    static const struct {
        const char *url, *scheme;
        int port;
    } rows[] = {
        {"kafka://h/t", "kafka", 9092},
        {"amqp://h?routing-key=q", "amqp", 5672},
        {"mqtt://h/a/b", "mqtt", 1883},
        {"nats://h/a.b", "nats", 4222},
        {"redis://h?stream=s", "redis", 6379},
        {"postgresql://u@h/d?table=s.t", "postgres", 5432},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct broker_url u;
        assert_true(broker_url_is_broker(rows[i].url));
        assert_int_equal(broker_url_parse(rows[i].url, &u, NULL), 0);
        assert_string_equal(broker_url_scheme(u.kind), rows[i].scheme);
        assert_int_equal(u.hosts[0].port, rows[i].port);
        assert_false(u.tls);
        assert_int_equal(u.timeout_ms, 10000);
        broker_url_free(&u);
    }
    assert_false(broker_url_is_broker("HTTPS://h/"));
}

static void a_bad_url_is_refused(void **state)
{
    static const char *const rows[][2] = {
        {"nsq://u:secret@h/t", "it must begin with"},
        {"kafka://u:secret@h/t", "must not contain a password"},
        {"kafka://u:1/secret@h/t", "must be written as %40"},
        {"kafka://h/t?secret",
         "options for kafka are ca, cert, key, timeout, sasl"},
        {"kafka://h/t?table=x", "an option is unknown"},
        {"kafka://h/t?", "an option is unknown"},
        {"kafka://@h/t", "the user is empty"},
        {"kafka:///t", "a host must be"},
        {"kafka://h,/t", "a host must be"},
        {"kafka://[::1/t", "a host must be"},
        {"kafka://h:secret/t", "a port from 1"},
        {"kafka://h:65536/t", "a port from 1"},
        {"kafka://h:/t", "a port from 1"},
        {"kafka://a,b,c,d,e,f,g,h,i/t", "at most 8 hosts"},
        {"kafka://h", "must be a topic"},
        {"kafka://h/a/b", "must be a topic"},
        {"kafka://h/a b", "special characters"},
        {"kafka://u@h/t?sasl=gssapi", "sasl must be"},
        {"kafka://h/t?sasl=plain", "sasl needs a user"},
        {"kafka://h/t?timeout=1s&timeout=2s", "exactly one value"},
        {"kafka://h/t?timeout=", "exactly one value"},
        {"kafka://h/t?timeout=2m", "between 1s and 60s"},
        {"kafka://h/t?ca=/ca", "ca needs a scheme that ends in +tls"},
        {"kafka+tls://h/t?ca=ca", "ca must be an absolute path"},
        {"kafka+tls://h/t?cert=/c", "given together"},
        {"amqp://h/v", "add ?exchange=NAME"},
        {"mqtt://h/a/%23", "without wildcards"},
        {"mqtt://h/a%00b", "without control characters"},
        {"mqtt://h/%FF", "percent-encoded UTF-8"},
        {"mqtt://h/a?version=4", "version must be"},
        {"nats://h/a%0D%0APUB", "without control characters"},
        {"nats://h/a%09b", "without control characters"},
        {"nats://h/a%20b", "must be a subject"},
        {"nats://h/a.", "must be a subject"},
        {"redis://h/s", "number of a database"},
        {"redis://h", "add ?stream=NAME"},
        {"redis://h?stream=s&maxlen=0", "maxlen must be"},
        {"postgres://h/d?table=t", "must have the form"},
        {"postgres://u@h/d?table=a.b.c", "table must be"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err err = {{0}};
        struct broker_url u;
        if (broker_url_parse(rows[i][0], &u, &err) != ERR_BAD_INPUT ||
            strstr(err.text, rows[i][1]) == NULL ||
            strstr(err.text, "secret") != NULL) {
            fail_msg("%s: %s", rows[i][0], err.text);
        }
    }
}

static void a_url_may_end_anywhere(void **state)
{
    (void)state;
    for (size_t len = 0; len < strlen(LONG_URL); len++) {
        char *text = mem_strndup(LONG_URL, len);
        struct broker_url u = {.host_count = 0};
        int rc = broker_url_parse(text, &u, NULL);
        assert_true(rc == 0 ? u.host_count == 2 : rc == ERR_BAD_INPUT);
        broker_url_free(&u);
        free(text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_part_is_read),
        cmocka_unit_test(each_broker_has_its_port),
        cmocka_unit_test(a_bad_url_is_refused),
        cmocka_unit_test(a_url_may_end_anywhere),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
