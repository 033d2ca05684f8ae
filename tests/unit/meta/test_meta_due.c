/* test_meta_due.c: keys that have changed, and keys that are due.
 *
 * Goal: each is read with all its versions, once, however small the pages are
 * and however often it changed.
 * Method: a catalogue in a folder under /tmp, commands proposed and waited for.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/tables/expiry/meta_due.h"
#include "tests/lib/commands.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define RULES 77
#define VERSIONS 40

static uint64_t position(struct meta *m)
{
    uint64_t out;

    assert_int_equal(meta_position(m, &out, NULL), 0);
    return out;
}

static void propose(struct meta *m, struct buf *command)
{
    assert_int_equal(meta_propose_wait(m, command, NULL, NULL), 0);
    buf_free(command);
}

/* With versions, and rules that end something. */
static struct meta *open_bucket(const char *dir)
{
    const uint8_t enabled = META_VERSIONING_ENABLED;
    struct meta *m = must_open(dir);
    struct buf b = {0};
    struct meta_bucket bucket;

    bucket_create(m, "b");
    COMMAND(&b, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&enabled, 1));
    propose(m, &b);
    COMMAND(&b, DUE_RULES, .bucket = bytes_of("b"), .rules = META_DUE_FILLING);
    propose(m, &b);
    COMMAND(&b, DUE_RULES, .bucket = bytes_of("b"), .rules = RULES,
            .position = position(m));
    propose(m, &b);
    assert_int_equal(meta_bucket_get(m, "b", &bucket, NULL), 0);
    assert_int_equal(bucket.due, RULES);
    meta_bucket_free(&bucket);
    return m;
}

/* The versions that are given, by their keys: "aab". */
static char *names(struct meta *m, enum meta_due_by by, uint64_t until,
                   size_t max)
{
    struct meta_due_place place = {.at = 0};
    struct buf out = {0};
    size_t count;

    do {
        struct meta_list l;
        assert_int_equal(
            meta_due_list(m, "b", by, until, max, &place, &l, NULL), 0);
        count = l.count;
        assert_in_range(count, 0, max);
        for (size_t i = 0; i < count; i++) {
            buf_str(&out, l.entries[i].name);
        }
        meta_list_free(&l);
    } while (count > 0);
    buf_char(&out, '\0');
    return (char *)buf_take(&out, &count);
}

static void must_name(struct meta *m, enum meta_due_by by, uint64_t until,
                      const char *want)
{
    static const size_t pages[] = {1, 2, 7, 1000};

    for (size_t i = 0; i < sizeof pages / sizeof pages[0]; i++) {
        char *is = names(m, by, until, pages[i]);
        assert_string_equal(is, want);
        free(is);
    }
}

static void a_changed_key_comes_once_with_all_its_versions(void **state)
{
    char *dir = temp_dir_new(), want[VERSIONS + 3] = "c";
    struct meta *m = open_bucket(dir);
    struct command_more tags = {.tags = bytes_of("t")};
    struct buf b = {0};
    uint64_t number;

    (void)state;
    for (int i = 0; i < VERSIONS; i++) {
        put(m, "a", "x");
        if (i == 5) {
            put(m, "c", "x");
        }
    }
    memset(want + 1, 'a', VERSIONS);
    assert_int_equal(meta_due_changes(m, "b", 1000, &number, NULL), 0);
    must_name(m, META_DUE_BY_CHANGE, number, want);
    assert_int_equal(meta_due_changes(m, "b", 7, &number, NULL), 0);
    must_name(m, META_DUE_BY_CHANGE, number, "c");
    /* What is said of a key puts no version of it. */
    command_object_set(&b, COMMAND_OBJECT_TAGS, "b", "c", &tags, 5);
    propose(m, &b);
    want[VERSIONS + 1] = 'c';
    must_name(m, META_DUE_BY_CHANGE, INT64_MAX, want + 1);
    COMMAND(&b, DUE_TIMES, .bucket = bytes_of("b"), .position = position(m),
            .changes = number);
    propose(m, &b);
    must_name(m, META_DUE_BY_CHANGE, INT64_MAX, want + 1);
    verify(m);
    meta_close(m);
    temp_dir_free(dir);
}

/* Counts the versions that the first @changes give to a walk that ends at
 * @horizon. */
static size_t count_before(struct meta *m, size_t changes, uint64_t horizon)
{
    struct meta_due_place place = {.horizon = horizon};
    struct meta_list l;
    uint64_t until;
    size_t count;

    assert_int_equal(meta_due_changes(m, "b", changes, &until, NULL), 0);
    assert_int_equal(meta_due_list(m, "b", META_DUE_BY_CHANGE, until, 1000,
                                   &place, &l, NULL),
                     0);
    count = l.count;
    meta_list_free(&l);
    return count;
}

static void a_key_that_is_written_during_each_walk_comes_once(void **state)
{
    char *dir = temp_dir_new();
    struct meta *m = open_bucket(dir);
    uint64_t horizon;

    (void)state;
    put(m, "a", "x");
    put(m, "a", "x");
    horizon = position(m);
    assert_int_equal(count_before(m, 1, horizon), 0);
    put(m, "a", "x");
    put(m, "a", "x");
    assert_int_equal(count_before(m, 1, horizon), 0);
    assert_int_equal(count_before(m, 2, horizon), 4);
    assert_int_equal(count_before(m, 3, horizon), 4);
    meta_close(m);
    temp_dir_free(dir);
}

static void keys_come_by_their_time(void **state)
{
    const struct command_due times[] = {{BYTES("a"), 30},
                                        {BYTES("b"), 10},
                                        {BYTES("c"), 30},
                                        {BYTES("d"), 31},
                                        {BYTES("none"), 5}};
    char *dir = temp_dir_new();
    struct meta *m = open_bucket(dir);
    struct buf b = {0};

    (void)state;
    put(m, "a", "x");
    put(m, "b", "x");
    put(m, "b", "x");
    put(m, "c", "x");
    put(m, "d", "x");
    COMMAND(&b, DUE_TIMES, .bucket = bytes_of("b"), .position = position(m),
            .items = COMMAND_LIST(times, 5));
    propose(m, &b);
    must_name(m, META_DUE_BY_TIME, 9, "");
    must_name(m, META_DUE_BY_TIME, 30, "bbac");
    must_name(m, META_DUE_BY_TIME, 31, "bbacd");
    verify(m);
    meta_close(m);
    temp_dir_free(dir);
}

/* A call that got no connection must not give one back. */
static void a_closing_catalogue_refuses_to_list_changes(void **state)
{
    char *dir = temp_dir_new();
    struct meta *m = open_bucket(dir);
    uint64_t number = 0;
    int rc = meta_due_changes(m, "b", 1, &number, NULL);

    (void)state;
    meta_leave(m);
    assert_int_equal(meta_due_changes(m, "b", 1, &number, NULL), ERR_CLOSED);
    assert_int_equal(rc, 0);
    meta_close(m);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_changed_key_comes_once_with_all_its_versions),
        cmocka_unit_test(a_key_that_is_written_during_each_walk_comes_once),
        cmocka_unit_test(keys_come_by_their_time),
        cmocka_unit_test(a_closing_catalogue_refuses_to_list_changes),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
