/* test_http_endpoint.c: endpoints are taken apart as written, or refused. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/err.h"
#include "client/http_endpoint.h"
#include "client/http_redirect.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

static void endpoints_are_taken_apart(void **state)
{
    static const struct {
        const char *url;
        const char *host;
        const char *port;
        const char *authority;
        bool tls;
        bool loopback;
    } cases[] = {
        {"http://127.0.0.1:9000", "127.0.0.1", "9000", "127.0.0.1:9000", false,
         true},
        {"http://127.9.9.9", "127.9.9.9", "80", "127.9.9.9", false, true},
        {"HTTPS://S3.example.com/", "S3.example.com", "443", "S3.example.com",
         true, false},
        {"https://[::1]:9000", "::1", "9000", "[::1]:9000", true, true},
        {"http://[fe80::1]", "fe80::1", "80", "[fe80::1]", false, false},
        {"http://[fe80::1%eth0]:9", "fe80::1%eth0", "9", "[fe80::1%eth0]:9",
         false, false},
        {"http://127.1", "127.0.0.1", "80", "127.1", false, true},
        {"http://minio_1:9", "minio_1", "9", "minio_1:9", false, false},
        {"http://localhost:1", "localhost", "1", "localhost:1", false, true},
        {"http://128.0.0.1:65535", "128.0.0.1", "65535", "128.0.0.1:65535",
         false, false},
        {"http://localhost.evil.com", "localhost.evil.com", "80",
         "localhost.evil.com", false, false},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        struct http_endpoint e;
        assert_int_equal(http_endpoint_parse(cases[i].url, &e, NULL), 0);
        assert_string_equal(e.host, cases[i].host);
        assert_string_equal(e.port, cases[i].port);
        assert_string_equal(e.authority, cases[i].authority);
        assert_int_equal(e.tls, cases[i].tls);
        assert_int_equal(http_endpoint_is_loopback(&e), cases[i].loopback);
        http_endpoint_free(&e);
    }
}

static void the_spelling_of_an_address_does_not_count(void **state)
{
    (void)state;
    assert_true(http_endpoint_same("https://h.org", "HTTPS://H.org.:0443/"));
    assert_true(http_endpoint_same("http://[::1]", "http://[0:0::01]:80"));
    assert_false(http_endpoint_same("https://h:9", "http://h:9"));
    assert_false(http_endpoint_same("https://h:9", "https://h:90"));
    assert_false(http_endpoint_same("https://h", "https://h2"));
    assert_false(http_endpoint_same("h", "h"));
}

static void bad_endpoints_are_refused(void **state)
{
    static const char *const urls[] = {
        "",
        "127.0.0.1:9000",
        "ftp://h",
        "http:/h",
        "http://",
        "http:///path",
        "http://h/path",
        "http://h?x",
        "http://h#x",
        "http://:9000",
        "http://h:",
        "http://h:0",
        "http://h:65536",
        "http://h:port",
        "http://h:1:2",
        "http://[::1",
        "http://[::1]9000",
        "http://[]:1",
        "http://user@h",
        "http://a b",
        "http://h\r\nX: y",
        "http://h\xc3\xa4",
    };

    (void)state;
    for (size_t i = 0; i < COUNT(urls); i++) {
        struct http_endpoint e = {0};
        struct err err = {{0}};
        if (http_endpoint_parse(urls[i], &e, &err) != ERR_BAD_INPUT ||
            err.text[0] == '\0') {
            fail_msg("\"%s\" was taken", urls[i]);
        }
        assert_null(e.host);
    }
}

static void a_redirect_is_followed_only_at_the_same_server(void **state)
{
    static const struct {
        const char *location, *target;
    } cases[] = {
        {"/events/", "/events/"},
        {"next?b=2#part", "/hooks/next?b=2"},
        {"http://hook.test/events/", "/events/"},
        {"http://HOOK.test:80", "/"},
        {"//hook.test/x", "/x"},
        {"https://hook.test/events", "refused"},
        {"http://hook.test:8080/events", "refused"},
        {"//other.test/events", "refused"},
        {"http://hook.test@other.test/", "refused"},
        {"http://user@hook.test/", "refused"},
        {"file:///events", "refused"},
        {"", "refused"},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(cases); i++) {
        char *target = http_redirect_target(
            "http://hook.test", "/hooks/events?a=1", cases[i].location);
        assert_string_equal(target != NULL ? target : "refused",
                            cases[i].target);
        free(target);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(endpoints_are_taken_apart),
        cmocka_unit_test(the_spelling_of_an_address_does_not_count),
        cmocka_unit_test(bad_endpoints_are_refused),
        cmocka_unit_test(a_redirect_is_followed_only_at_the_same_server),
    };

    return cmocka_run_group_tests_name("http_endpoint", tests, NULL, NULL);
}
