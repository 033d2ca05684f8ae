/* test_event.c: events and rules as bytes.
 *
 * Goal: what was written is read back, the bytes stay what they are, and what
 * is cut or of another version is no event and no rule.
 * Method: the bytes that event.h gives, written out by hand; every cut.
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
#include "meta/format.h"
#include "meta/tables/events/event.h"
#include "tests/lib/commands.h"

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
    struct event_rule first = {1 << EVENT_PUT, bytes_of("t"), bytes_of("i"),
                               bytes_of("a/"), bytes_of(".jpg")};
    struct event_rule second = {1 << EVENT_DELETE, bytes_of("u"), bytes_of(""),
                                bytes_of(""), bytes_of("")};
    const struct command_bytes in = bytes_of("a/b.jpg"),
                               out = bytes_of("b.jpg"), brief = bytes_of("a");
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
                            .bucket = bytes_of("b"),
                            .key = bytes_of("k"),
                            .etag = bytes_of("e"),
                            .rule = bytes_of("r"),
                            .request = bytes_of("q"),
                            .user = bytes_of("u"),
                            .access_key = bytes_of("a"),
                            .address = bytes_of("i")};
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
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("http://a"), .secret = bytes_of(secret), .room = 3,
            .time_ms = 4);
    assert_memory_equal(b.data, "\x5f\1\1\0\0\0t\x8\0\0\0http://a\x10\0\0", 22);
    for (size_t len = 0; len < b.len; len++) {
        assert_int_not_equal(command_decode(b.data, len, &c, NULL), 0);
    }
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    assert_memory_equal(c.as_EVENT_TARGET.secret.p, secret, 16);
    assert_int_equal(c.as_EVENT_TARGET.room, 3);
    assert_int_equal(c.time_ms, 4);
    buf_clear(&b);
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("http://a"), .secret = bytes_of("too short"),
            .room = 3, .time_ms = 4);
    assert_int_not_equal(command_decode(b.data, b.len, &c, NULL), 0);
    buf_clear(&b);
    COMMAND(&b, EVENT_SENT, .target = bytes_of("t"), .upto = 7,
            .trouble = bytes_of("why"), .time_ms = 8);
    assert_memory_equal(b.data,
                        "\x61\1\1\0\0\0t\7\0\0\0\0\0\0\0\3\0\0\0why\x8\0", 24);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    assert_int_equal(c.as_EVENT_SENT.upto, 7);
    assert_memory_equal(c.as_EVENT_SENT.trouble.p, "why", 3);
    buf_free(&b);
}

static void only_a_broker_target_may_have_a_long_secret(void **state)
{
    char sealed[EVENT_SEALED_MAX + 1] = "";
    struct buf b = {0};
    struct command c;

    (void)state;
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("https://a"), .room = 3, .time_ms = 4);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    memset(sealed, 'x', EVENT_SEALED_MAX);
    buf_clear(&b);
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("kafka://a/t"), .secret = bytes_of(sealed),
            .room = 3, .time_ms = 4);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), 0);
    buf_clear(&b);
    COMMAND(&b, EVENT_TARGET, .name = bytes_of("t"),
            .url = bytes_of("https://a"), .secret = bytes_of(sealed), .room = 3,
            .time_ms = 4);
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
        cmocka_unit_test(only_a_broker_target_may_have_a_long_secret),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
