/* test_apply_erase.c: what is erased, and what keeps it.
 *
 * Goal: a request's passes remove what was seen and nothing else; hold beats
 * retention, retention of either mode beats erasure, and what was blocked goes
 * when the block has ended; counts, digest and list say what was erased.
 * Method: commands on a database in memory, verified after each test; every
 * pair of hold, mode and time in a table; the digest computed here once more.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/erasures/meta_erase.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define NOW 5000
#define KEY META_ERASED_KEY
#define RELEASED META_ERASED_BYTES

static void clock_is(struct base *b, uint64_t time_ms)
{
    struct command_clock vote = {1, time_ms};

    COMMAND(&b->command, CLOCK_VOTE, .votes = COMMAND_LIST(&vote, 1));
    assert_int_equal(go(b), 0);
}

static void init(struct base *b)
{
    struct command_more more = {.locked = true};

    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    command_add_more(&b->command, 0, &more);
    assert_int_equal(go(b), 0);
    clock_is(b, NOW);
}

static uint64_t put(struct base *b, const char *key, const char *bytes,
                    const struct command_more *more)
{
    struct meta_content content = {.size_bytes = strlen(bytes),
                                   .inline_bytes = bytes};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .content = command_content(&content),
            .etag = bytes_of("etag"), .time_ms = 100);
    if (more != NULL) {
        command_add_more(&b->command, 0, more);
    }
    assert_int_equal(go(b), 0);
    return b->version;
}

static uint64_t ask(struct base *b)
{
    struct command_erase e = {.bucket = BYTES("b"),
                              .selector = META_ERASE_PREFIX,
                              .key = BYTES(""),
                              .field = BYTES(""),
                              .value = BYTES(""),
                              .reason = BYTES("he asked"),
                              .by = BYTES("root")};

    COMMAND(&b->command, ERASE_BEGIN, .erase = e, .time_ms = 7);
    assert_int_equal(go(b), 0);
    return b->body;
}

static int pass(struct base *b, uint64_t request, struct command_erased *items,
                size_t count, bool begin, bool end)
{
    COMMAND(&b->command, ERASE_SOME, .request = request,
            .flags = command_erase_flags(begin, end),
            .items = COMMAND_LIST(items, count), .time_ms = NOW);
    return go(b);
}

static uint64_t field(struct base *b, const char *name)
{
    char sql[100];

    snprintf(sql, sizeof sql, "SELECT %s FROM erasure WHERE id = 1", name);
    return number(b, sql);
}

static uint64_t rows(struct base *b)
{
    return number(b,
                  "SELECT (SELECT count(*) FROM version) +"
                  " (SELECT count(*) FROM history)");
}

static void what_was_seen_goes_for_good_and_nothing_else(void **state)
{
    struct base b;
    uint64_t v1, v2;

    (void)state;
    init(&b);
    v1 = put(&b, "k", "one", NULL);
    v2 = put(&b, "k", "second", NULL);
    put(&b, "other", "x", NULL);
    assert_int_equal(ask(&b), 1);
    assert_int_equal(field(&b, "state"), META_ERASE_RUNNING);
    struct command_erased items[] = {
        {BYTES("k"), v2, 100, 6, KEY},       {BYTES("k"), v1, 100, 3, RELEASED},
        {BYTES("k"), v1 + 999, 100, 3, KEY}, /* not there */
        {BYTES("other"), v1, 100, 1, KEY},   /* nor this */
        {BYTES("k"), v2, 101, 6, KEY},
        /* nor as it was seen */};
    assert_int_equal(pass(&b, 1, items, 5, true, true), 0);
    assert_int_equal(rows(&b), 1);
    assert_int_equal(field(&b, "state"), META_ERASE_DONE);
    assert_int_equal(field(&b, "versions"), 2);
    assert_int_equal(field(&b, "keys"), 1);
    assert_int_equal(field(&b, "bytes"), 9);
    assert_int_equal(field(&b, "done"), NOW);
    assert_true(field(&b, "entry") > 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM erased"), 2);
    /* It is done: nothing more by it. */
    assert_int_equal(pass(&b, 1, items, 1, true, true), ERR_PRECONDITION);
    base_close(&b);
}

static void copy(struct base *b, const char *from, const char *to,
                 uint64_t body)
{
    COMMAND(&b->command, OBJECT_COPY, .src_bucket = bytes_of("b"),
            .src_key = bytes_of(from), .body = body, .bucket = bytes_of("b"),
            .key = bytes_of(to), .etag = bytes_of("etag"),
            .attrs = bytes_at("\1", 1), .time_ms = 100);
    assert_int_equal(go(b), 0);
}

static void a_key_is_destroyed_with_the_last_copy(void **state)
{
    struct command_erased items[] = {{BYTES("a"), 0, 100, 3, KEY},
                                     {BYTES("b"), 0, 100, 3, KEY},
                                     {BYTES("c"), 0, 100, 3, KEY}};
    struct base b;
    uint64_t body;

    (void)state;
    init(&b);
    items[0].version = put(&b, "a", "one", NULL);
    body = b.body;
    copy(&b, "a", "b", body);
    items[1].version = b.version;
    copy(&b, "a", "c", body);
    items[2].version = b.version;
    ask(&b);
    assert_int_equal(pass(&b, 1, items, 2, true, false), 0);
    assert_int_equal(field(&b, "versions"), 2);
    assert_int_equal(field(&b, "keys"), 0);
    assert_int_equal(number(&b, "SELECT min(how) FROM erased"),
                     META_ERASED_SHARED);
    assert_int_equal(pass(&b, 1, items + 2, 1, false, true), 0);
    assert_int_equal(field(&b, "keys"), 1);
    assert_int_equal(number(&b, "SELECT min(how) FROM erased"), KEY);
    base_close(&b);
}

static void a_pass_leaves_traces_also_when_it_found_no_version(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    ask(&b);
    /* Uploads were aborted by commands of their own. */
    assert_int_equal(pass(&b, 1, NULL, 0, true, true), 0);
    assert_int_equal(field(&b, "state"), META_ERASE_DONE);
    assert_int_equal(field(&b, "entry"), b.next - 1);
    assert_int_equal(b.apply.erased, b.next - 1);
    base_close(&b);
}

static void an_older_version_is_named_again(void **state)
{
    struct base b;
    uint64_t v1, v2;

    (void)state;
    init(&b);
    v1 = put(&b, "k", "one", NULL);
    v2 = put(&b, "k", "two", NULL);
    ask(&b);
    struct command_erased newest = {BYTES("k"), v2, 100, 3, KEY};
    assert_int_equal(pass(&b, 1, &newest, 1, true, true), 0);
    /* One version was asked for: the one before is named again, as after a
     * delete of a version. */
    assert_int_equal(number(&b, "SELECT seq FROM version"), v1);
    assert_int_equal(rows(&b), 1);
    base_close(&b);
}

static void hold_beats_retention_and_retention_beats_erasure(void **state)
{
    static const struct {
        bool hold;
        enum meta_lock_mode lock;
        uint64_t retain_ms;
        bool goes;
        uint64_t held, retained;
    } table[] = {
        {false, META_LOCK_NONE, 0, true, 0, 0},
        {false, META_LOCK_GOVERNANCE, NOW - 1, true, 0, 0},
        {false, META_LOCK_GOVERNANCE, NOW, true, 0, 0},
        {false, META_LOCK_GOVERNANCE, NOW + 1, false, 0, 1},
        {false, META_LOCK_COMPLIANCE, NOW, true, 0, 0},
        {false, META_LOCK_COMPLIANCE, NOW + 1, false, 0, 1},
        {true, META_LOCK_NONE, 0, false, 1, 0},
        {true, META_LOCK_GOVERNANCE, NOW - 1, false, 1, 0},
        {true, META_LOCK_GOVERNANCE, NOW + 1, false, 1, 0},
        {true, META_LOCK_COMPLIANCE, NOW + 1, false, 1, 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof table / sizeof *table; i++) {
        struct command_more more = {.hold = table[i].hold,
                                    .lock = table[i].lock,
                                    .retain_ms = table[i].retain_ms};
        struct base b;
        uint64_t v;
        init(&b);
        v = put(&b, "k", "abc", &more);
        ask(&b);
        struct command_erased item = {BYTES("k"), v, 100, 3, KEY};
        assert_int_equal(pass(&b, 1, &item, 1, true, true), 0);
        if (rows(&b) != !table[i].goes || field(&b, "held") != table[i].held ||
            field(&b, "retained") != table[i].retained ||
            field(&b, "state") !=
                (table[i].goes ? META_ERASE_DONE : META_ERASE_BLOCKED)) {
            fail_msg("row %zu", i);
        }
        assert_int_equal(field(&b, "until"),
                         table[i].retained > 0 ? NOW + 1 : 0);
        base_close(&b);
    }
}

static void what_is_blocked_goes_when_the_block_has_ended(void **state)
{
    struct command_more held = {.hold = true};
    struct command_more retained = {.lock = META_LOCK_COMPLIANCE,
                                    .retain_ms = NOW + 10};
    struct base b;

    (void)state;
    init(&b);
    struct command_erased items[] = {
        {BYTES("free"), put(&b, "free", "abc", NULL), 100, 3, KEY},
        {BYTES("held"), put(&b, "held", "abc", &held), 100, 3, KEY},
        {BYTES("kept"), put(&b, "kept", "abc", &retained), 100, 3, KEY}};
    ask(&b);
    assert_int_equal(pass(&b, 1, items, 2, true, false), 0);
    assert_int_equal(field(&b, "state"), META_ERASE_RUNNING);
    assert_int_equal(pass(&b, 1, items + 2, 1, false, true), 0);
    assert_int_equal(field(&b, "state"), META_ERASE_BLOCKED);
    assert_int_equal(field(&b, "held"), 1);
    assert_int_equal(field(&b, "retained"), 1);
    assert_int_equal(rows(&b), 2);
    clock_is(&b, NOW + 10);
    assert_int_equal(pass(&b, 1, items, 3, true, true), 0);
    assert_int_equal(field(&b, "state"), META_ERASE_BLOCKED);
    assert_int_equal(field(&b, "retained"), 0);
    assert_int_equal(field(&b, "versions"), 2);
    struct command_more off = {.version = META_VERSION_CURRENT};
    command_object_set(&b.command, COMMAND_OBJECT_HOLD, "b", "held", &off, NOW);
    assert_int_equal(go(&b), 0);
    assert_int_equal(pass(&b, 1, items, 3, true, true), 0);
    assert_int_equal(field(&b, "state"), META_ERASE_DONE);
    assert_int_equal(field(&b, "versions"), 3);
    assert_int_equal(rows(&b), 0);
    base_close(&b);
}

static void the_digest_is_of_all_that_was_erased(void **state)
{
    uint8_t digest[DIGEST_MAX] = {0};
    char hex[2 * META_ERASE_DIGEST + 1], sql[200];
    struct base b;

    (void)state;
    init(&b);
    ask(&b);
    for (unsigned i = 0; i < 3; i++) {
        char key[8];
        struct buf link = {0};
        snprintf(key, sizeof key, "k%u", i);
        struct command_erased item = {bytes_of(key), put(&b, key, "abcd", NULL),
                                      100, 4, i == 1 ? RELEASED : KEY};
        assert_int_equal(pass(&b, 1, &item, 1, i == 0, false), 0);
        buf_append(&link, digest, META_ERASE_DIGEST);
        put_u16(&link, (uint16_t)strlen(key));
        buf_str(&link, key);
        put_u64(&link, item.version);
        put_u64(&link, 4);
        put_u16(&link, 4);
        buf_str(&link, "etag");
        put_u8(&link, (uint8_t)item.how);
        digest_of(DIGEST_SHA256, link.data, link.len, digest);
        buf_free(&link);
    }
    for (size_t i = 0; i < META_ERASE_DIGEST; i++) {
        snprintf(hex + 2 * i, 3, "%02X", digest[i]);
    }
    snprintf(sql, sizeof sql,
             "SELECT count(*) FROM erasure WHERE hex(digest) = '%s'", hex);
    assert_int_equal(number(&b, sql), 1);
    base_close(&b);
}

static void requests_are_numbered_cancelled_and_bounded_by_their_bucket(
    void **state)
{
    struct command_erase e = {
        BYTES("none"), META_ERASE_KEY, BYTES("k"), 0,
        BYTES(""),     BYTES(""),      BYTES(""),  BYTES("")};
    struct base b;

    (void)state;
    init(&b);
    COMMAND(&b.command, ERASE_BEGIN, .erase = e, .time_ms = 1);
    assert_int_equal(go(&b), ERR_NO_BUCKET);
    assert_int_equal(ask(&b), 1);
    assert_int_equal(ask(&b), 2);
    assert_int_equal(pass(&b, 9, NULL, 0, true, true), ERR_NOT_FOUND);
    COMMAND(&b.command, ERASE_CANCEL, .request = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(field(&b, "state"), META_ERASE_CANCELLED);
    COMMAND(&b.command, ERASE_CANCEL, .request = 1);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(pass(&b, 1, NULL, 0, true, true), ERR_PRECONDITION);
    COMMAND(&b.command, ERASE_CANCEL, .request = 9);
    assert_int_equal(go(&b), ERR_NOT_FOUND);
    /* Of a bucket that is gone nothing is left. */
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    struct command_erased item = {BYTES("k"), 1, 1, 1, KEY};
    assert_int_equal(pass(&b, 2, &item, 1, true, true), 0);
    assert_int_equal(number(&b, "SELECT state FROM erasure WHERE id = 2"),
                     META_ERASE_DONE);
    base_close(&b);
}

static void who_is_clean_never_goes_back(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    COMMAND(&b.command, ERASE_CLEAN, .server = 1, .upto = 50);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, ERASE_CLEAN, .server = 1, .upto = 40);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, ERASE_CLEAN, .server = 2, .upto = 10);
    assert_int_equal(go(&b), 0);
    assert_int_equal(
        number(&b, "SELECT upto FROM erase_clean WHERE server = 1"), 50);
    assert_int_equal(number(&b, "SELECT count(*) FROM erase_clean"), 2);
    base_close(&b);
}

#define TEST(f) cmocka_unit_test(f)

static void no_key_protects_bytes_in_an_old_store(void **state)
{
    const struct meta_away a = {.bytes = 3,
                                .place = "move/b",
                                .remote = "old",
                                .bucket = "b",
                                .key = "k",
                                .object_bytes = 3};
    struct command_erased item = {BYTES("k"), 0, 100, 3, KEY};
    struct buf manifest = {0};
    struct base b;

    (void)state;
    init(&b);
    command_away_encode(&a, &manifest);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k"),
            .content = command_content(
                &(struct meta_content){3, NULL, manifest.data, manifest.len}),
            .etag = bytes_of("etag"), .time_ms = 100);
    assert_int_equal(go(&b), 0);
    item.version = b.version;
    assert_int_equal(pass(&b, ask(&b), &item, 1, true, true), 0);
    assert_int_equal(field(&b, "versions"), 1);
    assert_int_equal(field(&b, "keys"), 0);
    assert_int_equal(number(&b, "SELECT how FROM erased"), RELEASED);
    buf_free(&manifest);
    base_close(&b);
}

/* Proposes to give @version of "k", as it was with @body, more bytes. */
static int reseal(struct base *b, uint64_t version, uint64_t body)
{
    const struct command_object_put put = {
        .bucket = BYTES("b"),
        .key = BYTES("k"),
        .etag = BYTES("new"),
        .content = {COMMAND_INLINE, 6, BYTES("longer")},
        .time_ms = NOW};

    COMMAND(&b->command, OBJECT_RESEAL, .put = put,
            .old = {version, body, BYTES("")});
    return go(b);
}

static void a_reseal_neither_escapes_nor_undoes_an_erasure(void **state)
{
    struct base b;
    uint64_t version, body;

    (void)state;
    init(&b);
    version = put(&b, "k", "one", NULL);
    body = b.body;
    ask(&b);
    struct command_erased seen = {BYTES("k"), version, 100, 3, RELEASED};
    assert_int_equal(reseal(&b, version, body + 1), ERR_PRECONDITION);
    assert_int_equal(reseal(&b, version, body), 0);
    body = b.body;
    assert_int_equal(pass(&b, 1, &seen, 1, true, true), 0);
    assert_int_equal(rows(&b), 0);
    assert_int_equal(reseal(&b, version, body), ERR_PRECONDITION);
    version = put(&b, "k", "held", &(struct command_more){.hold = true});
    assert_int_equal(reseal(&b, version, b.body), ERR_RETAINED);
    base_close(&b);
}

static void blocked_requests_leave_room_for_new_ones(void **state)
{
    const struct command_erase e = {BYTES("b"), META_ERASE_PREFIX, BYTES(""),
                                    0,          BYTES(""),         BYTES(""),
                                    BYTES(""),  BYTES("")};
    struct base b;

    (void)state;
    _Static_assert(META_ERASE_OPEN_MAX == 10000, "in the statement below");
    init(&b);
    number(&b,
           "WITH RECURSIVE n (id) AS (SELECT 1 UNION ALL SELECT id + 1 FROM n"
           " WHERE id < 10000) INSERT INTO erasure SELECT id, 'b', 3, x'', 0,"
           " '', '', '', '', 7, 2, 0, 0, 0, 1, 0, 0, zeroblob(32), 0, 0 FROM n"
           " RETURNING id");
    COMMAND(&b.command, ERASE_BEGIN, .erase = e, .time_ms = 7);
    assert_int_equal(go(&b), ERR_LIMIT);
    COMMAND(&b.command, ERASE_REQUEST, .erase = e, .time_ms = 7);
    assert_int_equal(go(&b), 0);
    base_close(&b);
}

static int arrive(struct base *b, const char *id, uint64_t modified_ms)
{
    const struct meta_content content = {.size_bytes = 1, .inline_bytes = "x"};
    const struct command_more more = {.replica = {.site = 5,
                                                  .origin = 9,
                                                  .modified_ms = modified_ms,
                                                  .here = 6,
                                                  .id = id,
                                                  .id_len = strlen(id)}};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of("k"), .content = command_content(&content),
            .etag = bytes_of("etag"), .time_ms = NOW);
    command_add_more(&b->command, 0, &more);
    return go(b);
}

static void the_ledger_refuses_an_erased_version_and_no_other(void **state)
{
    struct command_doomed item = {.key = BYTES("k"), .modified_ms = 100};
    char id[META_VERSION_ID_MAX + 1];
    struct base b;

    (void)state;
    init(&b);
    item.version = put(&b, "k", "x", &(struct command_more){.hold = true});
    for (unsigned unlocked = 0; unlocked < 2; unlocked++) {
        item.unlocked = unlocked;
        COMMAND(&b.command, LEDGER_ERASE, .bucket = bytes_of("b"),
                .items = COMMAND_LIST(&item, 1));
        assert_int_equal(go(&b), 0);
        assert_int_equal(rows(&b), 1 - unlocked);
        assert_int_equal(number(&b, "SELECT count(*) FROM ledger"), unlocked);
    }
    version_name_text(item.version, id);
    assert_int_equal(arrive(&b, id, item.modified_ms), ERR_EXISTS);
    assert_int_equal(arrive(&b, id, item.modified_ms + LISTED_STEP_MS), 0);
    base_close(&b);
}

/* Ids are stored for ever, so their bytes must never change. */
static void an_id_is_as_the_format_says(void **state)
{
    const struct ledger_id id =
        ledger_id_of_version(bytes_of("b"), bytes_of("k"), 7, 2999);

    (void)state;
    assert_memory_equal(
        id.bytes,
        "\xf4\xc6\x07\xbc\x4b\xfa\xf0\x96\x87\x32\xcd\xe9\xec\x95\x13\x17",
        sizeof id.bytes);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(blocked_requests_leave_room_for_new_ones),
        cmocka_unit_test(the_ledger_refuses_an_erased_version_and_no_other),
        cmocka_unit_test(an_id_is_as_the_format_says),
        TEST(what_was_seen_goes_for_good_and_nothing_else),
        TEST(a_pass_leaves_traces_also_when_it_found_no_version),
        TEST(an_older_version_is_named_again),
        TEST(a_key_is_destroyed_with_the_last_copy),
        TEST(hold_beats_retention_and_retention_beats_erasure),
        TEST(what_is_blocked_goes_when_the_block_has_ended),
        TEST(the_digest_is_of_all_that_was_erased),
        TEST(requests_are_numbered_cancelled_and_bounded_by_their_bucket),
        TEST(who_is_clean_never_goes_back),
        TEST(a_reseal_neither_escapes_nor_undoes_an_erasure),
        cmocka_unit_test(no_key_protects_bytes_in_an_old_store),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
