/* test_audit_stamp.c: the time and words that a proposer gives a change.
 *
 * Goal: their encoding stays as docs/internals/DISK.md says, older servers
 * never get it, and no name forges a word.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "meta/command/command_decode.h"
#include "meta/tables/audit/audit_stamp.h"

static void a_stamp_ends_the_actor_and_needs_its_format(void **state)
{
    static const char actor[] =
        "\3\0\0\0\0\1u\0\0"
        "\2\1\0\0\0\0\0\0"
        "\11\0\0\0erasure=7";
    struct buf plain = {0}, stamped = {0}, again = {0};
    struct command c;

    (void)state;
    COMMAND(&plain, ERASE_CANCEL, .request = 7);
    command_add_actor(&plain, 0,
                      &(struct command_actor){.server = 3, .user = "u"});
    assert_true(audit_stamp_add(&plain, 0x102, 15, &stamped));
    assert_int_equal(command_decode(stamped.data, stamped.len, &c, NULL), 0);
    assert_int_equal(c.more.actor.len, sizeof actor - 1);
    assert_memory_equal(c.more.actor.p, actor, sizeof actor - 1);
    assert_false(audit_stamp_add(&stamped, 0x103, 15, &again));
    buf_free(&stamped);
    buf_free(&plain);
}

static void only_format_15_asks_for_a_result(void **)
{
    static const uint8_t digest[META_FINGERPRINT];
    struct buf plain = {};
    struct command c;

    COMMAND(&plain, DEVICE_ENROLL, .code_hash = digest, .fingerprint = digest);
    for (uint32_t format = 14; format <= 15; format++) {
        struct buf out = {};

        assert_true(audit_stamp_add(&plain, 1, format, &out));
        assert_int_equal(command_decode(out.data, out.len, &c, nullptr), 0);
        assert_int_equal(audit_stamp_of(&c).names_result, format == 15);
        assert_int_equal(c.format == 15, format == 15);
        out.data[out.len - 1] = 2;
        assert_int_equal(command_decode(out.data, out.len, &c, nullptr),
                         ERR_BAD_INPUT);
        buf_free(&out);
    }
    buf_free(&plain);
}

#define RECORD "{\"path\":\"/\",\"id\":\"A\",\"policies\":{},\"inactive\":{},"

static void only_the_differences_of_a_record_are_named(void **state)
{
    struct command c = {.type = COMMAND_USER_PUT};
    struct buf words = {0};

    (void)state;
    c.as_USER_PUT.mode = COMMAND_PUT_REPLACE;
    c.as_USER_PUT.read =
        bytes_of(RECORD "\"attached\":{\"p/old\":\"\"},\"about\":{}}");
    c.as_USER_PUT.policy = bytes_of(
        RECORD
        "\"attached\":{\"p/old\":\"\",\"p/a "
        "b=c\":\"\"},\"about\":{\"disabled\":\"\",\"rule:email=ann\":\"#1,"
        "readonly\"}}");
    audit_words(&c, &words);
    assert_string_equal(
        (char *)words.data,
        "attached=a?b?c state=disabled set=rule attached=readonly");
    buf_free(&words);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_stamp_ends_the_actor_and_needs_its_format),
        cmocka_unit_test(only_format_15_asks_for_a_result),
        cmocka_unit_test(only_the_differences_of_a_record_are_named),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
