/* test_apply_timeline.c: the catalogue's history, and doubts about it.
 *
 * Goal: a catalogue has passed exactly the points that it went through; a doubt
 * stays open until an operator resolves it; no counter goes back after a
 * restore; the commands' bytes stay what they are.
 * Method: commands on a database in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "base/wire.h"
#include "meta/db/lookup.h"
#include "meta/restore/new_era.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/history/command_doubt.h"
#include "meta/tables/history/command_timeline.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define GOLDEN "tests/golden/commands/timeline-v9.bin"
#define YEAR_MS ((uint64_t)365 * 86400000)

static void begin(struct base *b, uint64_t id)
{
    COMMAND(&b->command, TIMELINE_BEGIN, .id = id, .time_ms = 1);
    assert_int_equal(go(b), 0);
}

static int change(struct base *b, const char *bucket)
{
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of(bucket),
            .owner = bytes_of("o"), .time_ms = 1);
    return go(b);
}

static bool passed(struct base *b, uint64_t timeline, uint64_t index)
{
    uint64_t found;

    assert_int_equal(lookup_passed(&b->db, NULL, timeline, index, &found), 0);
    return found != 0;
}

static void only_changes_move_the_point(void **state)
{
    struct base b;
    uint64_t index;

    (void)state;
    base_init(&b);
    assert_int_equal(change(&b, "before"), 0);
    assert_int_equal(b.apply.state.changed, 0);
    begin(&b, 7);
    assert_int_equal(change(&b, "one"), 0);
    index = b.apply.state.applied;
    assert_int_equal(change(&b, "one"), ERR_BUCKET_EXISTS);
    COMMAND(&b.command, CLOCK_FOLLOW,
            .votes = COMMAND_LIST((&(struct command_clock){0, 5}), 1));
    assert_int_equal(go(&b), 0);
    assert_true(passed(&b, 7, index));
    assert_false(passed(&b, 7, index + 1));
    begin(&b, 8);
    assert_int_equal(change(&b, "two"), 0);
    begin(&b, 7); /* a repeated command */
    assert_int_equal(b.apply.state.timeline, 8);
    assert_true(passed(&b, 7, index));
    assert_false(passed(&b, 7, index + 1));
    assert_true(passed(&b, 8, index + 1));
    assert_false(passed(&b, 9, 1));
    base_close(&b);
}

static void the_oldest_timelines_are_forgotten(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    begin(&b, 1);
    begin(&b, 2);
    assert_int_equal(
        meta_db_exec(&b.db, "UPDATE timeline SET number = 10000 WHERE id = 2",
                     NULL),
        0);
    begin(&b, 3);
    assert_false(passed(&b, 1, 0));
    assert_true(passed(&b, 2, 0));
    base_close(&b);
}

/* Returns the open doubt's kind, or 0. */
static uint64_t raise_doubt(struct base *b, enum doubt_kind kind,
                            uint64_t evidence)
{
    COMMAND(&b->command, DOUBT_RAISE, .drive = 3, .kind = kind,
            .evidence = evidence, .time_ms = 1);
    assert_int_equal(go(b), 0);
    return number(b, "SELECT kind * NOT resolved FROM doubt");
}

static void a_resolved_doubt_permits_only_what_was_seen(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(raise_doubt(&b, DOUBT_ORPHANS, 1), DOUBT_ORPHANS);
    assert_int_equal(raise_doubt(&b, DOUBT_HISTORY, 2), DOUBT_HISTORY);
    assert_int_equal(raise_doubt(&b, DOUBT_ORPHANS, 3), DOUBT_HISTORY);
    COMMAND(&b.command, DELETION_RESUME, .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(raise_doubt(&b, DOUBT_HISTORY, 2), 0);
    assert_int_equal(raise_doubt(&b, DOUBT_HISTORY, 4), DOUBT_HISTORY);
    COMMAND(&b.command, DOUBT_FORGET, .drive = 3, .evidence = 2);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM doubt"), 1);
    COMMAND(&b.command, DOUBT_FORGET, .drive = 3, .evidence = 4);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM doubt"), 0);
    base_close(&b);
}

static void no_number_of_restores_uses_up_a_counter(void **state)
{
    uint64_t index = 1, server = 1;

    (void)state;
    for (int i = 0; i < 100; i++) {
        uint64_t next = era_skip(ERA_INDEX, index, 10 * YEAR_MS);
        assert_in_range(next, index + 1000000, (1ull << 40) - 1);
        index = next;
    }
    for (int i = 0; i < 1000; i++) {
        server = era_skip(ERA_SERVER, server, 0);
    }
    assert_true(server < UINT16_MAX);
    assert_true(era_skip(ERA_ERASURE, 5, 2000) >
                era_skip(ERA_ERASURE, 5, 1000));
}

static void the_golden_file_is_written_and_read_the_same(void **state)
{
    const struct command_erase e = {
        BYTES("bkt"), META_ERASE_PREFIX, BYTES("a/"),  5,
        BYTES(""),    BYTES(""),         BYTES("why"), BYTES("who")};
    struct buf one[5] = {{0}}, all = {0}, have = {0};
    struct command c;

    (void)state;
    COMMAND(&one[0], TIMELINE_BEGIN, .id = 7, .time_ms = 12);
    COMMAND(&one[1], DOUBT_RAISE, .drive = 3, .kind = DOUBT_HISTORY,
            .evidence = 9, .time_ms = 13);
    COMMAND(&one[2], DELETION_RESUME, .time_ms = 14);
    COMMAND(&one[3], DOUBT_FORGET, .drive = 3, .evidence = 9);
    COMMAND(&one[4], ERASE_AGAIN, .request = 4, .mode = ERASE_AGAIN_RUN,
            .erase = e, .created_ms = 15);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(command_decode(one[i].data, one[i].len, &c, NULL), 0);
        assert_int_equal(command_decode(one[i].data, one[i].len - 1, &c, NULL),
                         ERR_BAD_INPUT);
        put_blob(&all, one[i].data, one[i].len);
        buf_free(&one[i]);
    }
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, all.data, all.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, all.len);
    assert_memory_equal(have.data, all.data, all.len);
    buf_free(&all);
    buf_free(&have);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_changes_move_the_point),
        cmocka_unit_test(the_oldest_timelines_are_forgotten),
        cmocka_unit_test(a_resolved_doubt_permits_only_what_was_seen),
        cmocka_unit_test(no_number_of_restores_uses_up_a_counter),
        cmocka_unit_test(the_golden_file_is_written_and_read_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
