/* test_provider.c: a provider's rules, and how long its keys are trusted.
 *
 * Goal: a public issuer lets in only named subjects; a person who loses a rule
 * loses all sessions; keys are fetched as M3 says. Method: rows in memory, and
 * a canned server with a clock that the test moves.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "crypto/jwt.h"
#include "store/identity/issuer.h"
#include "store/identity/person.h"
#include "store/identity/sign_out.h"
#include "store/identity/web_token.h"
#include "tests/lib/canned_server.h"

#define HOUR_MS ((uint64_t)3600 * 1000)
#define GITHUB "https://token.actions.githubusercontent.com"
#define GOOGLE "https://accounts.google.com"

static void a_public_issuer_needs_a_subject(void **state)
{
    static const struct {
        const char *url, *match;
        bool good;
    } rows[] = {
        {GITHUB, "sub=repo:acme/site:ref:refs/heads/main", true},
        {GITHUB, "sub=repo:acme/*", true},
        {GITHUB, "sub=repo:acme*", false},
        {GITHUB, "sub=repo:acme@12/*", true},
        {GITHUB, "sub=repo:acme@12*", false},
        {GITHUB, "sub=*", false},
        {GOOGLE, "hd=example.org", true},
        {GOOGLE, "email=ann@example.org", true},
        {GOOGLE, "email=ann@*", false},
        {GOOGLE, "name=Ann", false},
        {GITHUB "/", "ref=refs/heads/main", false},
        {GOOGLE, "sub=1234", true},
        {"https://Accounts.Google.com:443", "sub=1*", false},
        {"https://sso.example.org", "sub=*", true},
        {"https://sso.example.org", "=a", false},
        {"https://sso.example.org", "a=", false},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct record_row p;
        record_row_init(&p, PROVIDER_ROWS "0");
        record_row_set(&p, WEB_URL, rows[i].url);
        assert_int_equal(provider_check_claim(&p, rows[i].match, NULL),
                         rows[i].good ? 0 : ERR_BAD_INPUT);
        record_row_free(&p);
    }
}

static void only_a_rule_that_no_longer_fits_ends_sessions(void **state)
{
    struct provider_rule one, two;
    struct record_row p, person;
    size_t at = 0;
    char *grant;

    (void)state;
    record_row_init(&p, PROVIDER_DIRECTORY_ROWS "office");
    record_row_set(&p, PROVIDER_RULE "group=cn=one", "#00000001,readonly");
    record_row_set(&p, PROVIDER_RULE "group=cn=two", "#00000002,writeonly");
    assert_true(provider_next_rule(&p.record, &at, &one));
    assert_true(provider_next_rule(&p.record, &at, &two));
    record_row_init(&person, PERSON_ROWS "0");
    record_row_set_u64(&person, PERSON_GENERATION, 7);
    grant = mem_printf("%s,#removed", one.id);
    record_row_set(&person, PERSON_GRANT, grant);
    assert_false(person_revise(&p, &person, one.id));
    assert_true(person_revise(&p, &person, two.id));
    assert_int_equal(record_row_u64(&person, PERSON_GENERATION), 8);
    assert_false(person_revise(&p, &person, NULL));
    free(grant);
    record_row_free(&person);
    record_row_free(&p);
}

static void a_sign_out_outlasts_its_session(void **state)
{
    (void)state;
    assert_false(sign_out_is_over(SIGN_OUT_ROWS "10:a", 12 * HOUR_MS - 1));
    assert_true(sign_out_is_over(SIGN_OUT_ROWS "10:a", 12 * HOUR_MS));
    assert_false(sign_out_is_over(PROVIDER_ROWS "0", 12 * HOUR_MS));
    assert_false(sign_out_is_over(PROVIDER_DIRECTORY_ROWS "1", 12 * HOUR_MS));
}

/* ---- keys ---- */

/* A P-256 key, and a token that it signed. */
#define KEY_SET(id)                                                           \
    "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"keys\":[{\"kty\":\"EC\"," \
    "\"crv\":\"P-256\",\"kid\":\"" id                                         \
    "\",\"x\":\""                                                             \
    "fslzPgYAGhguhX4iU88PjhXfkRhvpdBjne6jH8DBHxs\","                          \
    "\"y\":\"adc5QKAP7lIF0NtUdn-ur4uWaKpAC9x7wE1hLF-b-dw\"}]}"
/* Another key with the id "a": the curve's base point. */
#define EARLIER_KEY_SET                                                       \
    "HTTP/1.1 200 OK\r\nConnection: close\r\n\r\n{\"keys\":[{\"kty\":\"EC\"," \
    "\"crv\":\"P-256\",\"kid\":\"a\","                                        \
    "\"x\":\"axfR8uEsQkf4vOblY6RA8ncDfYEt6zOg9KE5RdiYwpY\","                  \
    "\"y\":\"T-NC4v4af5uO5-tKfA-eFivOM1drMV7Oy7ZAaDe_UfU\"}]}"
#define TOKEN                                     \
    "eyJhbGciOiJFUzI1NiJ9.e30."                   \
    "8TDaQoIVVSBO-Ge1IjpNNnow4osvk0E99lSJ73vLm9O" \
    "tpmJYyLwEF7t1GbOUMhNN596Ph8OXsaPvp15DZ-3XRg"

static uint64_t elapsed_ms;

static uint64_t fake_ms(void *data)
{
    (void)data;
    return elapsed_ms;
}

static uint64_t fake_us(void *data)
{
    return fake_ms(data) * 1000;
}

static void keys_are_fetched_as_promised(void **state)
{
    static const char down[] = "HTTP/1.1 503 Down\r\nContent-Length: 0\r\n\r\n";
    static const struct canned_reply replies[] = {
        {.text = EARLIER_KEY_SET, .close = true},
        {.text = KEY_SET("a"), .close = true},
        {.text = KEY_SET("a"), .close = true},
        {.text = KEY_SET("b"), .close = true},
        {.text = KEY_SET("b"), .close = true},
        {.text = down, .close = true},
        {.text = down, .close = true},
    };
    static const struct {
        uint64_t after_ms;
        const char *key;
        int rc;
        unsigned fetches;
    } steps[] = {
        {1, "a", ERR_MISMATCH, 1},
        {HOUR_MS, "a", ERR_MISMATCH, 1},
        {1, "a", 0, 2}, /* the provider has put a new key under the same id */
        {HOUR_MS + 1, "a", 0, 3}, /* the hourly fetch starts no pause */
        {0, "b", 0, 4},
        {0, "a", ERR_MISMATCH, 4}, /* it was withdrawn */
        {ISSUER_PAUSE_MS - 1, "c", ERR_MISMATCH, 4},
        {1, "c", ERR_MISMATCH, 5},
        {24 * HOUR_MS, "b", 0, 6},
        {1, "b", ERR_UNAVAILABLE, 6},
        {ISSUER_PAUSE_MS, "b", ERR_UNAVAILABLE, 7},
    };
    static const struct clock_ops fake = {.real_ms = fake_ms,
                                          .mono_us = fake_us};
    struct issuers *issuers = issuers_new();
    struct canned_server *server;
    struct record_row p;
    struct jwt token;

    (void)state;
    clock_use(&fake);
    server = canned_start(replies, sizeof replies / sizeof replies[0]);
    record_row_init(&p, PROVIDER_ROWS "0");
    record_row_set(&p, WEB_URL, canned_endpoint(server));
    record_row_set(&p, PROVIDER_JWKS, canned_endpoint(server));
    record_row_set_u64(&p, PROVIDER_TIMEOUT, 60000);
    assert_int_equal(jwt_read(TOKEN, &token, NULL), 0);
    for (size_t i = 0; i < sizeof steps / sizeof steps[0]; i++) {
        elapsed_ms += steps[i].after_ms;
        assert_int_equal(issuer_verify(issuers, &p, steps[i].key, &token, NULL),
                         steps[i].rc);
        assert_int_equal(canned_requests(server), steps[i].fetches);
    }
    canned_stop(server);
    clock_use(NULL);
    jwt_free(&token);
    record_row_free(&p);
    issuers_free(issuers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_public_issuer_needs_a_subject),
        cmocka_unit_test(only_a_rule_that_no_longer_fits_ends_sessions),
        cmocka_unit_test(a_sign_out_outlasts_its_session),
        cmocka_unit_test(keys_are_fetched_as_promised),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
