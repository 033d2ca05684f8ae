/* test_apply_mend.c: the commands with which a check has versions sent again.
 *
 * Goal: a version that was removed or made here is accepted only once it is
 * expected, and never after an erasure; no old version is queued behind a
 * newer one; the commands' bytes stay what they are.
 * Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/command_mend.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define GOLDEN "tests/golden/commands/mend-v9.bin"
#define HERE 10
#define THERE 11
#define VERSIONS \
    "SELECT (SELECT count(*) FROM version) + (SELECT count(*) FROM history)"

static void begin(struct base *b)
{
    const struct command_more locked = {.locked = true};

    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    command_add_more(&b->command, 0, &locked);
    assert_int_equal(go(b), 0);
}

static struct command_more made_at(uint64_t site)
{
    return (struct command_more){.replica = {.site = site,
                                             .origin = 1ull << 40,
                                             .modified_ms = 5,
                                             .here = HERE}};
}

static int put(struct base *b, const struct command_more *more)
{
    const struct meta_content c = {.size_bytes = 3, .inline_bytes = "abc"};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = bytes_of("at"), .time_ms = 9);
    command_add_more(&b->command, 0, more);
    return go(b);
}

static void take_away(struct base *b, struct command_more more)
{
    more.replica.how = REPLICA_REMOVE;
    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .time_ms = 9);
    command_add_more(&b->command, 0, &more);
    assert_int_equal(go(b), 0);
    assert_int_equal(number(b, VERSIONS), 0);
}

static void mark(struct base *b, const struct command_more *more,
                 enum command_mark how)
{
    COMMAND(&b->command, REPLICA_MARK, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .site = more->replica.site,
            .origin = more->replica.origin,
            .modified_ms = more->replica.modified_ms, .mark = how);
    assert_int_equal(go(b), 0);
}

static void a_known_version_returns_only_when_expected(void **state)
{
    (void)state;
    for (uint64_t site = HERE; site <= THERE; site++) {
        const struct command_more v = made_at(site);
        struct base b;

        begin(&b);
        take_away(&b, v);
        assert_int_equal(put(&b, &v), ERR_EXISTS);
        mark(&b, &v, MARK_EXPECTED);
        assert_int_equal(put(&b, &v), 0);
        mark(&b, &v, MARK_EXPECTED);
        assert_int_equal(put(&b, &v), ERR_EXISTS);
        take_away(&b, v);
        assert_int_equal(put(&b, &v), ERR_EXISTS);
        mark(&b, &v, MARK_ERASED);
        mark(&b, &v, MARK_EXPECTED);
        assert_int_equal(put(&b, &v), ERR_EXISTS);
        base_close(&b);
    }
}

static void nothing_is_queued_behind_a_newer_version(void **state)
{
    const struct command_remote r = {BYTES("dr"),   BYTES("https://x"),
                                     BYTES("r"),    BYTES("key"),
                                     bytes_of("s"), BYTES("")};
    const struct command_more plain = {.locked = false};
    struct command_again again = {.key = BYTES("k"), .what = META_OWED_NEW};
    struct buf rules = {0};
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(put(&b, &plain), 0);
    again.version = again.newest = number(&b, "SELECT seq FROM version");
    COMMAND(&b.command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .time_ms = 10);
    assert_int_equal(go(&b), 0);
    command_remote_put(&b.command, &r, NULL, 1);
    assert_int_equal(go(&b), 0);
    command_link_begin(&rules, "dr");
    buf_str(&rules, "<x/>");
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_REPLICATION, .value = bytes_of_buf(&rules));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, OWED_AGAIN, .bucket = bytes_of("b"), .again = again,
            .time_ms = 11);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM owed"), 0);
    again.newest = number(&b, "SELECT max(seq) FROM history");
    COMMAND(&b.command, OWED_AGAIN, .bucket = bytes_of("b"), .again = again,
            .time_ms = 11);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT what FROM owed"),
                     META_OWED_NEW | META_OWED_WALK);
    buf_free(&rules);
    base_close(&b);
}

static void assert_read_whole(const uint8_t *p, size_t len)
{
    struct command c;

    assert_int_equal(command_decode(p, len, &c, NULL), 0);
    while (len-- > 0) {
        assert_int_equal(command_decode(p, len, &c, NULL), ERR_BAD_INPUT);
    }
}

static void the_golden_file_is_written_and_read_the_same(void **state)
{
    const struct command_again again = {BYTES("k"), 1ull << 40, 1ull << 41, 7};
    const struct command_more v = made_at(THERE);
    struct buf both = {0}, have = {0};
    size_t first;

    (void)state;
    COMMAND(&both, OWED_AGAIN, .bucket = bytes_of("b"), .again = again,
            .time_ms = 11);
    first = both.len;
    COMMAND(&both, REPLICA_MARK, .bucket = bytes_of("b"), .key = bytes_of("k"),
            .site = v.replica.site, .origin = v.replica.origin,
            .modified_ms = v.replica.modified_ms, .mark = MARK_ERASED);
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, both.data, both.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, both.len);
    assert_memory_equal(have.data, both.data, both.len);
    assert_read_whole(have.data, first);
    assert_read_whole(have.data + first, have.len - first);
    buf_free(&both);
    buf_free(&have);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_known_version_returns_only_when_expected),
        cmocka_unit_test(nothing_is_queued_behind_a_newer_version),
        cmocka_unit_test(the_golden_file_is_written_and_read_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
