/* test_format.c: what all servers of a cluster can read.
 *
 * Method: registries by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/command/command.h"
#include "meta/command/command_decode.h"
#include "meta/format.h"
#include "meta/tables/registry/meta_cluster.h"
#include "tests/lib/commands.h"

static void a_cluster_reads_what_its_oldest_server_does(void **state)
{
    struct meta_server servers[] = {
        {.id = 1, .format = FORMAT_OLDEST + 3},
        {.id = 2, .format = FORMAT_OLDEST + 1, .state = META_SERVER_DRAINING},
        {.id = 3, .format = 2, .state = META_SERVER_REMOVED},
        {.id = 4, .format = FORMAT_OLDEST + 2},
    };
    struct meta_registry r = {.servers = servers, .server_count = 4};

    (void)state;
    assert_int_equal(format_of_cluster(&r), FORMAT_OLDEST + 1);
    servers[1].format = FORMAT_OLDEST + 4;
    assert_int_equal(format_of_cluster(&r), FORMAT_OLDEST + 2);
    servers[1].format = 1; /* stopped since the first release */
    assert_int_equal(format_of_cluster(&r), FORMAT_OLDEST);
    r.server_count = 0;
    assert_int_equal(format_of_cluster(&r), format_own());
}

static void this_program_reads_what_it_writes(void **state)
{
    (void)state;
    for (int type = 0; type < 256; type++) {
        assert_in_range(command_row(type)->format, 1, format_own());
    }
}

static uint32_t needed(struct buf *b)
{
    struct command c;

    assert_int_equal(command_decode(b->data, b->len, &c, NULL), 0);
    buf_free(b);
    return c.format;
}

static uint32_t needed_for_rule(const char *member)
{
    struct buf b = {}, policy = {};

    buf_printf(&policy,
               "{\"version\":1,\"bucket\":\"abc\","
               "\"rules\":[{\"name\":\"a\",\"%s\":\"*/\"}]}",
               member);
    COMMAND(&b, BUCKET_CONFIG, .bucket = BYTES("abc"),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_of_buf(&policy));
    buf_free(&policy);
    return needed(&b);
}

static void a_pattern_waits_for_all_servers(void **)
{
    struct command_erase e = {
        BYTES("abc"), META_ERASE_PREFIX, BYTES("*/"), 1,
        BYTES(""),    BYTES(""),         BYTES(""),   BYTES("")};
    struct buf b = {};
    struct command c;

    assert_in_range(needed_for_rule("prefix"), 1, 14);
    assert_int_equal(needed_for_rule("pattern"), 15);
    COMMAND(&b, ERASE_REQUEST, .erase = e);
    assert_in_range(needed(&b), 1, 14);
    e.selector = META_ERASE_PATTERN;
    COMMAND(&b, ERASE_REQUEST, .erase = e);
    assert_int_equal(needed(&b), 15);
    e.key = bytes_of(""); /* It would match every key. */
    COMMAND(&b, ERASE_REQUEST, .erase = e);
    assert_int_not_equal(command_decode(b.data, b.len, &c, NULL), 0);
    buf_free(&b);
}

static void an_option_may_need_more_than_its_command(void **state)
{
    const struct command_user_put user = {.name = BYTES("u"),
                                          .mode = COMMAND_PUT_CREATE};
    struct buf b = {0};

    (void)state;
    command_encode(&b, COMMAND_USER_PUT, &user);
    assert_int_equal(needed(&b), 1);
    command_encode(&b, COMMAND_USER_PUT, &user);
    command_add_more(&b, 0, &(struct command_more){.alone = true});
    assert_int_equal(needed(&b), 3);
    COMMAND(&b, SHARES_RENEW, 0);
    command_add_more(&b, 0, &(struct command_more){.hold = true});
    assert_int_equal(needed(&b), 9); /* and never less */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_cluster_reads_what_its_oldest_server_does),
        cmocka_unit_test(this_program_reads_what_it_writes),
        cmocka_unit_test(a_pattern_waits_for_all_servers),
        cmocka_unit_test(an_option_may_need_more_than_its_command),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
