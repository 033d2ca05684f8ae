/* test_event.c: events and rules as bytes.
 *
 * Goal: what was written is read back, the bytes stay what they are, and what
 * is cut or of another version is no event and no rule.
 * Method: the bytes of docs/DISK.md written out by hand; every cut.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "meta/command/command_decode.h"
#include "meta/command/event.h"
#include "meta/format.h"

#define BYTES(text) \
    ((struct command_bytes){(const uint8_t *)(text), strlen(text)})

static void names_make_sets(void **state)
{
    (void)state;
    assert_int_equal(event_set("s3:ObjectCreated:Put"), 1 << EVENT_PUT);
    assert_int_equal(
        event_set("s3:ObjectCreated:*"),
        1 << EVENT_PUT | 1 << EVENT_POST | 1 << EVENT_COPY | 1 << EVENT_UPLOAD);
    assert_int_equal(event_set("s3:ObjectAcl:Put"), 1 << EVENT_ACL);
    assert_int_equal(event_set("s3:*"), 0);
    assert_int_equal(event_set("s3:TestEvent"), 0);
    assert_int_equal(event_set("s3:Replication:*"), 0);
    assert_int_equal(event_set("s3:ObjectRestore:*"),
                     1 << EVENT_RESTORE_ASKED | 1 << EVENT_RESTORED |
                         1 << EVENT_RESTORE_EXPIRED);
    assert_int_equal(event_set("s3:LifecycleTransition"),
                     1 << EVENT_TRANSITION);
    assert_int_equal(event_set("ObjectCreated:Put"), 0);
}

static void rules_stand_before_a_document(void **state)
{
    static const uint8_t bytes[] =
        "\1\2"
        "\1\0\0\0\1\0t\1\0i\2\0a/\4\0.jpg"
        "\x10\0\0\0\1\0u\0\0\0\0\0\0<doc/>";
    struct event_rule first = {1 << EVENT_PUT, BYTES("t"), BYTES("i"),
                               BYTES("a/"), BYTES(".jpg")};
    struct event_rule second = {1 << EVENT_DELETE, BYTES("u"), BYTES(""),
                                BYTES(""), BYTES("")};
    const struct command_bytes in = BYTES("a/b.jpg"), out = BYTES("b.jpg"),
                               brief = BYTES("a");
    struct event_rules rules;
    struct event_rule rule;
    struct buf b = {0};

    (void)state;
    event_rules_begin(&b, 2);
    event_rules_add(&b, &first);
    event_rules_add(&b, &second);
    buf_str(&b, "<doc/>");
    assert_int_equal(b.len, sizeof bytes - 1);
    assert_memory_equal(b.data, bytes, b.len);
    assert_int_equal(event_rules_end(b.data, b.len), b.len - 6);
    for (size_t len = 0; len < b.len - 6; len++) {
        assert_int_equal(event_rules_end(b.data, len), 0);
    }
    assert_true(event_rules_open(b.data, b.len, &rules));
    assert_true(event_rules_next(&rules, &rule));
    assert_true(event_rule_fits(&rule, EVENT_PUT, &in));
    assert_false(event_rule_fits(&rule, EVENT_COPY, &in));
    assert_false(event_rule_fits(&rule, EVENT_PUT, &out));
    assert_false(event_rule_fits(&rule, EVENT_PUT, &brief));
    assert_true(event_rules_next(&rules, &rule));
    assert_true(event_rule_fits(&rule, EVENT_DELETE, &brief));
    assert_false(event_rules_next(&rules, &rule));
    b.data[0] = 2;
    assert_false(event_rules_open(b.data, b.len, &rules));
    buf_free(&b);
}

static void an_event_is_read_back(void **state)
{
    static const uint8_t bytes[] =
        "\1\0\7\0\0\0\0\0\0\0\5\0\0\0\0\0\0\0\1\0\0\0\0\0\0\0"
        "\1\0b\1\0k\1\0e\1\0r\1\0q\1\0u\1\0a\1\0i";
    const struct event e = {.type = EVENT_PUT,
                            .time_ms = 7,
                            .size_bytes = 5,
                            .version = META_VERSION_NULL,
                            .bucket = BYTES("b"),
                            .key = BYTES("k"),
                            .etag = BYTES("e"),
                            .rule = BYTES("r"),
                            .request = BYTES("q"),
                            .user = BYTES("u"),
                            .access_key = BYTES("a"),
                            .address = BYTES("i")};
    struct event got;
    struct buf b = {0};

    (void)state;
    event_put(&b, &e);
    assert_int_equal(b.len, sizeof bytes - 1);
    assert_memory_equal(b.data, bytes, b.len);
    assert_true(event_read(b.data, b.len, &got));
    assert_int_equal(got.size_bytes, 5);
    assert_memory_equal(got.address.p, "i", 1);
    for (size_t len = 0; len < b.len; len++) {
        assert_false(event_read(b.data, len, &got));
    }
    b.data[1] = EVENT_TYPES;
    assert_false(event_read(b.data, b.len, &got));
    buf_free(&b);
}

static void commands_are_read_back(void **state)
{
    static const char secret[] = "0123456789abcdef";
    struct buf b = {0};
    struct command c;

    (void)state;
    command_event_target(&b, "t", "http://a", secret, 3, 4);
    assert_memory_equal(b.data, "\x5f\1\1\0\0\0t\x8\0\0\0http://a\x10\0\0", 22);
    for (size_t len = 0; len < b.len; len++) {
        assert_int_not_equal(command_decode(b.data, len, &c, NULL), 0);
    }
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    assert_memory_equal(c.secret.p, secret, 16);
    assert_int_equal(c.revision, 3);
    assert_int_equal(c.time_ms, 4);
    buf_clear(&b);
    command_event_target(&b, "t", "http://a", "too short", 3, 4);
    assert_int_not_equal(command_decode(b.data, b.len, &c, NULL), 0);
    buf_clear(&b);
    command_event_sent(&b, "t", 7, "why", 8);
    assert_memory_equal(b.data,
                        "\x61\1\1\0\0\0t\7\0\0\0\0\0\0\0\3\0\0\0why\x8\0", 24);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    assert_int_equal(c.revision, 7);
    assert_memory_equal(c.reason.p, "why", 3);
    buf_free(&b);
}

/* An older server would POST to a broker's URL, and cannot decode a command
 * with a long secret. */
static void a_broker_target_needs_format_7(void **state)
{
    char sealed[EVENT_SEALED_MAX + 1] = "";
    struct buf b = {0};
    struct command c;

    (void)state;
    command_event_target(&b, "t", "https://a", NULL, 3, 4);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    assert_int_equal(format_of_options(&c), 1);
    memset(sealed, 'x', EVENT_SEALED_MAX);
    buf_clear(&b);
    command_event_target(&b, "t", "kafka://a/t", sealed, 3, 4);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    assert_int_equal(format_of_options(&c), 7);
    buf_clear(&b);
    command_event_target(&b, "t", "https://a", sealed, 3, 4);
    assert_int_not_equal(command_decode(b.data, b.len, &c, NULL), 0);
    buf_free(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_make_sets),
        cmocka_unit_test(rules_stand_before_a_document),
        cmocka_unit_test(an_event_is_read_back),
        cmocka_unit_test(commands_are_read_back),
        cmocka_unit_test(a_broker_target_needs_format_7),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
