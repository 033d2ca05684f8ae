/* test_apply_due.c: when to look at which key.
 *
 * Goal: in a bucket whose rules end something no change of a key goes
 * unnoticed, whatever is said of it meanwhile; others have no rows.
 * Method: commands on a database in memory, which is verified after each test:
 * no key without a version has a time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "meta/apply/apply_step.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define RULES 77

static uint64_t position(const struct base *b)
{
    return version_number_from(b->next);
}

static void say_rules(struct base *b, uint64_t rules)
{
    COMMAND(&b->command, DUE_RULES, .bucket = bytes_of("b"), .rules = rules,
            .position = position(b));
    assert_int_equal(go(b), 0);
}

static void init(struct base *b, bool versions)
{
    struct command_more more = {.locked = true};

    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    if (versions) {
        command_add_more(&b->command, 0, &more);
    }
    assert_int_equal(go(b), 0);
    say_rules(b, META_DUE_FILLING);
    say_rules(b, RULES);
}

static uint64_t put(struct base *b, const char *key)
{
    struct meta_content content = {.size_bytes = 3, .inline_bytes = "abc"};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .content = command_content(&content),
            .etag = bytes_of("e"), .time_ms = 100);
    assert_int_equal(go(b), 0);
    return b->version;
}

static void drop(struct base *b, const char *key, uint64_t version)
{
    struct command_more more = {.version = version};

    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 200);
    command_add_more(&b->command, 0, &more);
    assert_int_equal(go(b), 0);
}

/* All changes by now are seen, and the key is to be looked at again. */
static int see_at(struct base *b, const char *key, uint64_t at,
                  uint64_t position)
{
    struct command_due time = {bytes_of(key), at};

    COMMAND(&b->command, DUE_TIMES, .bucket = bytes_of("b"),
            .position = position, .changes = position - 1,
            .items = COMMAND_LIST(&time, 1));
    return go(b);
}

static void see(struct base *b, const char *key, uint64_t at)
{
    assert_int_equal(see_at(b, key, at, position(b)), 0);
}

/* The time of the key; -1: it has none. */
static int64_t at(struct base *b, const char *key)
{
    char sql[128];

    snprintf(sql, sizeof sql,
             "SELECT ifnull((SELECT at FROM due WHERE key = CAST('%s' AS BLOB))"
             ", -1)",
             key);
    return (int64_t)number(b, sql);
}

static uint64_t changes(struct base *b)
{
    return number(b, "SELECT count(*) FROM changed");
}

static void what_changes_is_noted(void **state)
{
    struct command_more said = {.tags = bytes_of("a=b")};
    struct base b;

    (void)state;
    init(&b, true);
    put(&b, "k");
    assert_int_equal(changes(&b), 1);
    see(&b, "k", 900);
    assert_int_equal(changes(&b), 0);
    assert_int_equal(at(&b, "k"), 900);
    put(&b, "k");
    command_object_set(&b.command, COMMAND_OBJECT_TAGS, "b", "k", &said, 300);
    assert_int_equal(go(&b), 0);
    drop(&b, "k", META_VERSION_CURRENT); /* a marker comes */
    assert_int_equal(changes(&b), 3);
    assert_int_equal(at(&b, "k"), 900);
    see(&b, "k", 0); /* nothing will ever end it */
    assert_int_equal(at(&b, "k"), -1);
    assert_int_equal(changes(&b), 0);
    base_close(&b);
}

static void what_changed_meanwhile_stays_noted(void **state)
{
    uint64_t before;
    struct base b;

    (void)state;
    init(&b, false);
    put(&b, "k");
    before = position(&b);
    put(&b, "k");
    assert_int_equal(see_at(&b, "k", 900, before), 0);
    assert_int_equal(changes(&b), 1);
    see(&b, "k", 901);
    /* Who saw less comes late. */
    assert_int_equal(see_at(&b, "k", 0, before), ERR_PRECONDITION);
    assert_int_equal(at(&b, "k"), 901);
    base_close(&b);
}

/* Two servers may think that they lead. */
static void who_has_looked_before_comes_late(void **state)
{
    struct command_due never = {BYTES("k"), 0};
    uint64_t before, then;
    struct base b;

    (void)state;
    init(&b, false);
    put(&b, "k");
    before = position(&b);
    put(&b, "k");
    then = position(&b);
    put(&b, "other");
    /* It has seen the change, and will say so when it has seen the others. */
    COMMAND(&b.command, DUE_TIMES, .bucket = bytes_of("b"), .position = then,
            .items = COMMAND_LIST((&(struct command_due){BYTES("k"), 900}), 1));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, DUE_TIMES, .bucket = bytes_of("b"), .position = before,
            .items = COMMAND_LIST(&never, 1));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(at(&b, "k"), 900);
    /* Nor may it say that all keys have their times. */
    say_rules(&b, META_DUE_FILLING);
    COMMAND(&b.command, DUE_RULES, .bucket = bytes_of("b"), .rules = RULES + 1,
            .position = then);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT due FROM bucket"), META_DUE_FILLING);
    base_close(&b);
}

static void a_new_bucket_has_not_the_rules_of_its_namesake(void **state)
{
    struct base b;

    (void)state;
    init(&b, false);
    say_rules(&b, META_DUE_FILLING);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    put(&b, "k");
    COMMAND(&b.command, DUE_RULES, .bucket = bytes_of("b"), .rules = RULES,
            .position = position(&b));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT due FROM bucket"), META_DUE_NONE);
    base_close(&b);
}

static void many_versions_of_a_key_are_one_change(void **state)
{
    const char *keys[] = {"k", "k", "other", "k"}, *none[4] = {NULL};
    uint64_t versions[4] = {0};
    struct command_more more = {.versions =
                                    bytes_at(versions, sizeof versions)};
    struct base b;

    (void)state;
    init(&b, true);
    for (int i = 0; i < 4; i++) {
        put(&b, keys[i]);
        versions[i] = put(&b, keys[i]);
    }
    see(&b, "k", 900);
    encode_objects_delete(&b.command, "b", keys, none, 4, 200);
    command_add_more(&b.command, 0, &more);
    assert_int_equal(go(&b), 0);
    assert_int_equal(changes(&b), 3);
    base_close(&b);
}

static void what_is_gone_has_no_time(void **state)
{
    uint64_t first, second, marker;
    struct base b;

    (void)state;
    init(&b, false);
    put(&b, "k");
    see(&b, "k", 900);
    drop(&b, "k", META_VERSION_CURRENT);
    assert_int_equal(at(&b, "k"), -1);
    see(&b, "k", 900); /* somebody read it before */
    assert_int_equal(at(&b, "k"), -1);
    base_close(&b);

    init(&b, true);
    first = put(&b, "k");
    second = put(&b, "k");
    drop(&b, "k", META_VERSION_CURRENT);
    marker = number(&b, "SELECT max(seq) FROM history");
    see(&b, "k", 900);
    drop(&b, "k", second);
    drop(&b, "k", first); /* the marker is alone now */
    assert_int_equal(changes(&b), 2);
    assert_int_equal(at(&b, "k"), 900);
    drop(&b, "k", marker);
    assert_int_equal(at(&b, "k"), -1);
    base_close(&b);
}

static void what_was_there_before_the_rules_gets_a_time(void **state)
{
    struct base b;

    (void)state;
    init(&b, false);
    say_rules(&b, META_DUE_NONE);
    put(&b, "old");
    assert_int_equal(changes(&b), 0);
    see(&b, "old", 900); /* there is nothing to have times for */
    assert_int_equal(at(&b, "old"), -1);
    say_rules(&b, META_DUE_FILLING);
    put(&b, "new");
    see(&b, "old", 900);
    assert_int_equal(at(&b, "old"), 900);
    say_rules(&b, RULES);
    assert_int_equal(number(&b, "SELECT due FROM bucket"), RULES);
    base_close(&b);
}

static void without_rules_nothing_is_left(void **state)
{
    char key[16];
    struct base b;

    (void)state;
    init(&b, false);
    for (int i = 0; i < META_DELETE_MAX + 1; i++) {
        snprintf(key, sizeof key, "%d", i);
        put(&b, key);
        see(&b, key, 900);
    }
    put(&b, "k");
    say_rules(&b, META_DUE_NONE);
    assert_int_equal(b.body, 1); /* once more */
    assert_int_equal(number(&b, "SELECT count(*) FROM due"), 1);
    assert_int_equal(number(&b, "SELECT due FROM bucket"), META_DUE_FILLING);
    say_rules(&b, META_DUE_NONE);
    assert_int_equal(b.body, 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM due"), 0);
    assert_int_equal(changes(&b), 0);
    assert_int_equal(number(&b, "SELECT due FROM bucket"), META_DUE_NONE);
    COMMAND(&b.command, DUE_RULES, .bucket = bytes_of("gone"), .rules = RULES);
    assert_int_equal(go(&b), ERR_NO_BUCKET);
    base_close(&b);
}

static void a_bucket_takes_its_changes_along(void **state)
{
    struct base b;

    (void)state;
    init(&b, false);
    put(&b, "k");
    drop(&b, "k", META_VERSION_CURRENT);
    assert_int_equal(changes(&b), 1);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(changes(&b), 0);
    base_close(&b);
}

/* Nothing else is applied while rows are removed. */
static void a_million_changes_go_some_at_a_time(void **state)
{
    const struct command_clock time = {.time_ms = 5};
    struct base b;

    (void)state;
    for (int removed = 0; removed < 2; removed++) {
        init(&b, false);
        assert_int_equal(
            sqlite3_exec(b.db.sqlite,
                         "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL"
                         " SELECT i + 1 FROM n WHERE i < 12000)"
                         " INSERT INTO changed SELECT b.id, i, x'61' FROM n,"
                         " bucket b",
                         NULL, NULL, NULL),
            SQLITE_OK);
        if (removed) {
            COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
            assert_int_equal(go(&b), 0);
        } else {
            say_rules(&b, META_DUE_NONE);
            assert_int_equal(b.body, 0);
            say_rules(&b, META_DUE_FILLING);
            put(&b, "k"); /* is not one of those */
        }
        assert_int_equal(changes(&b), 12000 - DUE_SWEEP_MAX + !removed);
        for (int i = 0; i < 2; i++) {
            COMMAND(&b.command, CLOCK_VOTE, .votes = COMMAND_LIST(&time, 1));
            assert_int_equal(go(&b), 0);
        }
        assert_int_equal(changes(&b), !removed);
        assert_int_equal(number(&b, "SELECT count(*) FROM due"), 0);
        base_close(&b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_changes_is_noted),
        cmocka_unit_test(what_changed_meanwhile_stays_noted),
        cmocka_unit_test(who_has_looked_before_comes_late),
        cmocka_unit_test(a_new_bucket_has_not_the_rules_of_its_namesake),
        cmocka_unit_test(many_versions_of_a_key_are_one_change),
        cmocka_unit_test(what_is_gone_has_no_time),
        cmocka_unit_test(what_was_there_before_the_rules_gets_a_time),
        cmocka_unit_test(without_rules_nothing_is_left),
        cmocka_unit_test(a_bucket_takes_its_changes_along),
        cmocka_unit_test(a_million_changes_go_some_at_a_time),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
