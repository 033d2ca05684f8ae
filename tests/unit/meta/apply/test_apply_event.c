/* test_apply_event.c: events are recorded with what they tell of.
 *
 * Goal: each change of an object that a rule fits waits for its target, in
 * order, until that took it; a bucket without rules records nothing; a target
 * without room loses what is new, and that is counted.
 * Method: commands on a database in memory, verified after each test.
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
#include "meta/command/command_decode.h"
#include "meta/tables/events/command_refused.h"
#include "meta/tables/events/command_task.h"
#include "meta/tables/events/event.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define GOLDEN "tests/golden/commands/task-v9.bin"
#define SECRET "0123456789abcdef"
static int target(struct base *b, const char *name, const char *secret,
                  uint64_t room)
{
    COMMAND(&b->command, EVENT_TARGET, .name = bytes_of(name),
            .url = bytes_of("http://a"), .secret = bytes_of(secret),
            .room = room, .time_ms = 5);
    return go(b);
}

/* Let the bucket send @events of keys that begin with @prefix to @name. */
static int rule(struct base *b, const char *name, uint32_t events,
                const char *prefix)
{
    struct event_rule r = {events, bytes_of(name), bytes_of("id"),
                           bytes_of(prefix), bytes_of("")};
    struct buf value = {0};
    int status;

    event_rules_begin(&value, 2); /* twice the same: one event */
    event_rules_add(&value, &r);
    event_rules_add(&value, &r);
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_NOTIFICATION, .value = bytes_of_buf(&value));
    buf_free(&value);
    status = go(b);
    return status;
}

static void init(struct base *b)
{
    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(b), 0);
    assert_int_equal(target(b, "t", SECRET, 100), 0);
}

static void put(struct base *b, const char *key)
{
    struct meta_content empty = {0};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .content = command_content(&empty),
            .etag = bytes_of("etag"), .time_ms = 9);
    assert_int_equal(go(b), 0);
}

static void del(struct base *b, const char *key, uint64_t version)
{
    struct command_more more = {.version = version};

    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 9);
    command_add_more(&b->command, 0, &more);
    assert_int_equal(go(b), 0);
}

/* The types of what waits, in order, as digits. */
static const char *waiting(struct base *b)
{
    static char text[64];
    sqlite3_stmt *s;
    size_t n = 0;

    assert_int_equal(
        sqlite3_prepare_v2(b->db.sqlite,
                           "SELECT content FROM event ORDER BY number", -1, &s,
                           NULL),
        SQLITE_OK);
    while (sqlite3_step(s) == SQLITE_ROW) {
        struct event e;
        assert_true(event_read(sqlite3_column_blob(s, 0),
                               (size_t)sqlite3_column_bytes(s, 0), &e));
        text[n++] = (char)('a' + e.type);
    }
    text[n] = '\0';
    sqlite3_finalize(s);
    return text;
}

static void changes_are_told_in_their_order(void **state)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    struct base b;

    (void)state;
    init(&b);
    put(&b, "in/before");
    assert_string_equal(waiting(&b), "");
    assert_int_equal(
        rule(&b, "t",
             event_set("s3:ObjectCreated:*") | event_set("s3:ObjectRemoved:*"),
             "in/"),
        0);
    put(&b, "in/k");
    put(&b, "out");
    del(&b, "in/k", META_VERSION_CURRENT);
    del(&b, "in/none", META_VERSION_CURRENT);
    assert_string_equal(waiting(&b), "lae"); /* test, put, delete */
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&enabled, 1));
    assert_int_equal(go(&b), 0); /* the rules stay */
    del(&b, "in/before", META_VERSION_CURRENT);
    del(&b, "in/before", b.version & ~META_VERSION_MARKER);
    assert_string_equal(waiting(&b), "laefe"); /* a marker, and it goes */
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_NOTIFICATION);
    assert_int_equal(go(&b), 0);
    put(&b, "in/k");
    assert_string_equal(waiting(&b), "laefe");
    base_close(&b);
}

static void what_was_taken_goes(void **state)
{
    struct base b;
    uint64_t second;

    (void)state;
    init(&b);
    assert_int_equal(rule(&b, "t", 1 << EVENT_PUT, ""), 0);
    put(&b, "k");
    put(&b, "k");
    second = number(&b, "SELECT number FROM event ORDER BY number LIMIT 1, 1");
    COMMAND(&b.command, EVENT_SENT, .target = bytes_of("t"),
            .trouble = bytes_of("it answered 500"), .time_ms = 70);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT trouble_since FROM event_target"), 70);
    COMMAND(&b.command, EVENT_SENT, .target = bytes_of("t"),
            .trouble = bytes_of("it answered 503"), .time_ms = 80);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT trouble_since FROM event_target"), 70);
    COMMAND(&b.command, EVENT_SENT, .target = bytes_of("t"), .upto = second,
            .trouble = bytes_of(""), .time_ms = 90);
    assert_int_equal(go(&b), 0);
    assert_string_equal(waiting(&b), "a");
    assert_int_equal(number(&b, "SELECT sent FROM event_target"), 2);
    assert_int_equal(number(&b, "SELECT sent_at FROM event_target"), 90);
    assert_int_equal(number(&b, "SELECT trouble_since FROM event_target"), 0);
    base_close(&b);
}

static void without_room_the_new_is_lost_and_counted(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    assert_int_equal(target(&b, "t", NULL, 2), 0); /* its secret stays */
    assert_int_equal(
        number(&b, "SELECT secret = '" SECRET "' FROM event_target"), 1);
    assert_int_equal(rule(&b, "t", 1 << EVENT_PUT, ""), 0);
    for (int i = 0; i < 4; i++) {
        put(&b, "k");
    }
    assert_string_equal(waiting(&b), "la");
    assert_int_equal(number(&b, "SELECT lost FROM event_target"), 3);
    assert_int_equal(target(&b, "t", NULL, 9), 0); /* seen: count anew */
    assert_int_equal(number(&b, "SELECT lost FROM event_target"), 0);
    base_close(&b);
}

static void a_target_is_there_while_it_is_named(void **state)
{
    struct base b;
    char name[16];

    (void)state;
    init(&b);
    assert_int_equal(rule(&b, "none", 1, ""), ERR_NOT_FOUND);
    assert_int_equal(rule(&b, "t", 1, ""), 0);
    COMMAND(&b.command, EVENT_TARGET_REMOVE, .name = bytes_of("t"));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_NOTIFICATION);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, EVENT_TARGET_REMOVE, .name = bytes_of("t"));
    assert_int_equal(go(&b), 0);
    assert_string_equal(waiting(&b), "");
    COMMAND(&b.command, EVENT_TARGET_REMOVE, .name = bytes_of("t"));
    assert_int_equal(go(&b), ERR_NOT_FOUND);
    assert_int_equal(target(&b, "t", NULL, 1), ERR_BAD_INPUT);
    for (int i = 0; i <= META_EVENT_TARGETS_MAX; i++) {
        snprintf(name, sizeof name, "%d", i);
        assert_int_equal(target(&b, name, SECRET, 1),
                         i < META_EVENT_TARGETS_MAX ? 0 : ERR_LIMIT);
    }
    base_close(&b);
}

static void hold(struct base *b, const char *bucket, enum command_hold mode)
{
    COMMAND(&b->command, EVENT_HOLD, .target = bytes_of("t"),
            .bucket = bytes_of(bucket), .mode = mode);
    assert_int_equal(go(b), 0);
}

static void held_events_have_their_own_room_and_keep_their_order(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    assert_int_equal(target(&b, "t", SECRET, 4), 0);
    assert_int_equal(rule(&b, "t", ~0u >> 16, ""), 0);
    put(&b, "k");
    hold(&b, "bb", HOLD_BEGIN);
    assert_string_equal(waiting(&b), "la");
    hold(&b, "b", HOLD_BEGIN);
    del(&b, "k", META_VERSION_CURRENT);
    put(&b, "k");
    put(&b, "no room");
    assert_string_equal(waiting(&b), "");
    assert_int_equal(number(&b, "SELECT lost FROM event_target"), 1);
    hold(&b, "b", HOLD_RELEASE);
    assert_string_equal(waiting(&b), "la");
    hold(&b, "b", HOLD_BEGIN);
    hold(&b, "b", HOLD_RELEASE);
    hold(&b, "b", HOLD_RELEASE);
    assert_string_equal(waiting(&b), "lae");
    hold(&b, "b", HOLD_RELEASE);
    assert_string_equal(waiting(&b), "laea");
    assert_int_equal(number(&b, "SELECT count(*) FROM event_hold"), 1);
    hold(&b, "b", HOLD_BEGIN);
    hold(&b, "b", HOLD_DROP);
    assert_int_equal(number(&b, "SELECT lost FROM event_target"), 5);
    put(&b, "k");
    assert_string_equal(waiting(&b), "a");
    COMMAND(&b.command, EVENT_HOLD, .target = bytes_of("none"),
            .bucket = bytes_of("b"), .mode = HOLD_BEGIN);
    assert_int_equal(go(&b), ERR_NOT_FOUND);
    base_close(&b);
}

static void users_follow_whole_names_and_go_with_their_target(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    COMMAND(&b.command, TARGET_USERS, .target = bytes_of("t"),
            .users = bytes_of("a,a,ab,b/a,c,a"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, USERS_FOLLOW, .from = bytes_of("a"),
            .to = bytes_of(""));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, USERS_FOLLOW, .from = bytes_of("b/a"),
            .to = bytes_of("b/d"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT users = 'ab,b/d,c' FROM event_users"),
                     1);
    COMMAND(&b.command, EVENT_TARGET_REMOVE, .name = bytes_of("t"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM event_users"), 0);
    base_close(&b);
}

static void the_commands_of_tasks_keep_their_encoding(void **state)
{
    struct buf all = {0}, have = {0}, bad = {0};
    struct command c;

    (void)state;
    COMMAND(&all, TARGET_USERS, .target = bytes_of("t"),
            .users = bytes_of("ann,/bob"));
    COMMAND(&all, USERS_FOLLOW, .from = bytes_of("/bob"),
            .to = bytes_of("/rob"));
    COMMAND(&all, EVENT_HOLD, .target = bytes_of("t"), .bucket = bytes_of("b"),
            .mode = HOLD_RELEASE);
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN, all.data, all.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(GOLDEN, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, all.len);
    assert_memory_equal(have.data, all.data, all.len);
    COMMAND(&bad, USERS_FOLLOW, .from = bytes_of("/bob"),
            .to = bytes_of("/bob,ann"));
    assert_int_equal(command_decode(bad.data, bad.len, &c, NULL),
                     ERR_BAD_INPUT);
    buf_clear(&bad);
    COMMAND(&bad, EVENT_HOLD, .target = bytes_of("t"), .bucket = bytes_of("b"),
            .mode = HOLD_MODES);
    assert_int_equal(command_decode(bad.data, bad.len, &c, NULL),
                     ERR_BAD_INPUT);
    buf_free(&all);
    buf_free(&have);
    buf_free(&bad);
}

#define REFUSED "SELECT count(*) FROM event_refused"

static void a_retry_during_a_delivery_loses_nothing(void **state)
{
    uint64_t first, last;
    struct base b;

    (void)state;
    init(&b);
    assert_int_equal(rule(&b, "t", event_set("s3:ObjectCreated:*"), ""), 0);
    put(&b, "k");
    first = number(&b, "SELECT min(number) FROM event");
    last = number(&b, "SELECT max(number) FROM event");
    for (int i = 0; i < 2; i++) { /* the first answer may have been lost */
        COMMAND(&b.command, EVENT_SET_ASIDE, .target = bytes_of("t"),
                .number = first, .reason = bytes_of("no"), .time_ms = 9);
        assert_int_equal(go(&b), 0);
    }
    COMMAND(&b.command, EVENT_REQUEUE, .target = bytes_of("t"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, EVENT_DROP, .target = bytes_of("t"), .partition = 1,
            .number = first, .time_ms = 9); /* another partition's */
    assert_int_equal(go(&b), 0);
    assert_string_equal(waiting(&b), "a");
    assert_int_equal(number(&b, REFUSED), 1);

    COMMAND(&b.command, EVENT_RETRY, .target = bytes_of("t"), .number = first,
            .time_ms = 9);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, EVENT_SENT, .target = bytes_of("t"), .upto = last,
            .trouble = bytes_of(""), .time_ms = 9);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, EVENT_REQUEUE, .target = bytes_of("t"));
    assert_int_equal(go(&b), 0);
    assert_string_equal(waiting(&b), "l");
    assert_int_equal(number(&b, REFUSED), 0);
    assert_int_equal(number(&b, "SELECT waiting FROM event_target"), 1);
    COMMAND(&b.command, EVENT_DROP, .target = bytes_of("none"), .time_ms = 9);
    assert_int_equal(go(&b), ERR_NOT_FOUND);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(changes_are_told_in_their_order),
        cmocka_unit_test(what_was_taken_goes),
        cmocka_unit_test(without_room_the_new_is_lost_and_counted),
        cmocka_unit_test(a_target_is_there_while_it_is_named),
        cmocka_unit_test(held_events_have_their_own_room_and_keep_their_order),
        cmocka_unit_test(users_follow_whole_names_and_go_with_their_target),
        cmocka_unit_test(the_commands_of_tasks_keep_their_encoding),
        cmocka_unit_test(a_retry_during_a_delivery_loses_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
