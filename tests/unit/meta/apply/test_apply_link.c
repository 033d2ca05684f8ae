/* test_apply_link.c: what other stores must still hear.
 *
 * Goal: a change of a linked bucket is owed from its own transaction until it
 * is confirmed, and no longer; of a key one change may be sent at a time, the
 * oldest first; a change that comes while another is sent stays; what failed
 * holds up its key alone. Buckets that are not linked owe nothing.
 * Method: commands applied to a database in memory, one by one and by seeds;
 * meta_verify after each test.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "meta/format.h"
#include "meta/tables/history/command_timeline.h"
#include "meta/tables/replication/command_folder.h"
#include "meta/tables/replication/command_link.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"
#include "tests/lib/sweep.h"

#define OWED "SELECT count(*) FROM owed"
#define READY "SELECT count(*) FROM owed WHERE next < 9223372036854775807"
#define LINKED "SELECT flags & 64 <> 0 FROM bucket"

static int add_remote(struct base *b, const char *name)
{
    const struct command_remote r = {.name = bytes_of(name),
                                     .url = BYTES("https://there"),
                                     .region = BYTES("us-east-1"),
                                     .access_key = BYTES("key"),
                                     .secret = bytes_of("sealed"),
                                     .users = BYTES("me")};

    command_remote_put(&b->command, &r, NULL, 1);
    return go(b);
}

static int keep_versions(struct base *b, uint8_t state)
{
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("b"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&state, 1));
    return go(b);
}

/* @remote NULL: no more. */
static int link_bucket(struct base *b, const char *bucket, const char *remote)
{
    struct buf value = {0};
    int rc;

    if (remote != NULL) {
        command_link_begin(&value, remote);
        buf_str(&value, "<x/>");
    }
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_REPLICATION, .value = bytes_of_buf(&value));
    rc = go(b);
    buf_free(&value);
    return rc;
}

static int link_to(struct base *b, const char *remote)
{
    return link_bucket(b, "b", remote);
}

static void begin(struct base *b)
{
    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(b), 0);
    assert_int_equal(keep_versions(b, META_VERSIONING_ENABLED), 0);
    assert_int_equal(add_remote(b, "dr"), 0);
    assert_int_equal(link_to(b, "dr"), 0);
}

static uint64_t put(struct base *b, const char *key)
{
    struct meta_content c = {.size_bytes = 3, .inline_bytes = "abc"};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("b"),
            .key = bytes_of(key), .content = command_content(&c),
            .etag = bytes_of("e"), .attrs = bytes_of("at"), .time_ms = 2);
    assert_int_equal(go(b), 0);
    return b->version;
}

static int set_tags(struct base *b, const char *key, uint64_t version)
{
    struct command_more more = {.version = version, .tags = bytes_of("a=b")};

    command_object_set(&b->command, COMMAND_OBJECT_TAGS, "b", key, &more, 3);
    return go(b);
}

static int drop(struct base *b, const char *key, uint64_t version)
{
    struct command_more more = {.version = version};

    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("b"),
            .key = bytes_of(key), .time_ms = 3);
    if (version != 0) {
        command_add_more(&b->command, 0, &more);
    }
    return go(b);
}

/* The first that may be sent. */
static struct command_owed next_of(struct base *b, char key[32])
{
    struct command_owed o = {.key = BYTES(""), .trouble = BYTES("")};
    const struct sql_value values[] = {U64(number(b, "SELECT id FROM bucket")),
                                       U64(1000), U64(1)};
    struct query q = base_query(b, "ORDER BY next, number LIMIT ?3", values);

    if (query_next(&q)) {
        column_text(q.row, 0, key, 31);
        o.key = bytes_of(key);
        o.version = column_u64(q.row, 1);
        o.number = column_u64(q.row, 2);
    }
    assert_int_equal(query_close(&q), 0);
    return o;
}

static int told(struct base *b, const struct command_owed *o)
{
    COMMAND(&b->command, OWED_TOLD, .bucket = bytes_of("b"), .owed = *o);
    return go(b);
}

/* ---- tests ---- */

static void a_change_is_owed_until_it_is_confirmed(void **state)
{
    struct command_owed o;
    struct base b;
    uint64_t version;
    char key[32];

    (void)state;
    begin(&b);
    version = put(&b, "k");
    assert_int_equal(number(&b, OWED), 1);
    assert_int_equal(number(&b, "SELECT bytes FROM link"), 3);
    o = next_of(&b, key);
    assert_int_equal(o.version, version);
    assert_string_equal((const char *)o.key.p, "k");
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(number(&b, OWED), 0);
    assert_int_equal(told(&b, &o), 0); /* once more is nothing */
    base_close(&b);
}

static void walk_second(struct base *b, uint64_t id)
{
    COMMAND(&b->command, OWED_HISTORY, .bucket = bytes_of("b"),
            .id = id | META_OWED_SECOND, .reached = bytes_of(""), .end = true,
            .time_ms = 4);
    assert_int_equal(go(b), 0);
}

static void each_queue_is_confirmed_by_itself(void **state)
{
    static const char second[] = OWED " WHERE bucket >> 62";
    struct command_owed o = {.key = BYTES("k"), .trouble = BYTES("")};
    struct base b;

    (void)state;
    begin(&b);
    put(&b, "before");
    walk_second(&b, 7);
    o.version = put(&b, "k") | META_OWED_SECOND;
    o.number = number(&b, "SELECT number FROM owed WHERE bucket >> 62");
    assert_int_equal(drop(&b, "k", put(&b, "k")), 0);
    assert_int_equal(number(&b, second), 2); /* a version and a removal */
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(number(&b, second), 1);
    assert_int_equal(number(&b, OWED), 4);
    assert_int_equal(number(&b, READY " AND bucket >> 62"), 1);

    walk_second(&b, 0);
    put(&b, "closed");
    walk_second(&b, 7);
    assert_int_equal(link_to(&b, NULL), 0);
    assert_int_equal(link_to(&b, "dr"), 0);
    put(&b, "linked again");
    assert_int_equal(number(&b, second), 1);
    base_close(&b);
}

static void of_a_key_the_oldest_change_goes_first(void **state)
{
    struct command_owed o;
    struct base b;
    uint64_t versions[3];
    char key[32];

    (void)state;
    begin(&b);
    versions[0] = put(&b, "k");
    versions[1] = put(&b, "k");
    assert_int_equal(drop(&b, "k", 0), 0);
    versions[2] = b.version & ~META_VERSION_MARKER;
    put(&b, "other");
    assert_int_equal(number(&b, OWED), 4);
    assert_int_equal(number(&b, READY), 2);
    for (int i = 0; i < 3; i++) {
        o = next_of(&b, key);
        while (strcmp(key, "k") != 0) {
            assert_int_equal(told(&b, &o), 0);
            o = next_of(&b, key);
        }
        assert_int_equal(o.version, versions[i]);
        assert_int_equal(told(&b, &o), 0);
    }
    base_close(&b);
}

static void what_changes_while_it_is_sent_stays_owed(void **state)
{
    struct command_owed o;
    struct base b;
    uint64_t version;
    char key[32];

    (void)state;
    begin(&b);
    version = put(&b, "k");
    o = next_of(&b, key);
    assert_int_equal(set_tags(&b, "k", version), 0);
    assert_int_equal(number(&b, OWED), 1);
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(number(&b, "SELECT what FROM owed"), META_OWED_TAGS);
    o = next_of(&b, key);
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(number(&b, OWED), 0);
    base_close(&b);
}

static void what_is_sent_may_get_behind_an_older_version(void **state)
{
    struct command_owed sent, failed;
    struct base b;
    uint64_t old, new;
    char key[32];

    (void)state;
    begin(&b);
    old = put(&b, "k");
    sent = next_of(&b, key);
    assert_int_equal(told(&b, &sent), 0);
    new = put(&b, "k");
    sent = next_of(&b, key);
    assert_int_equal(set_tags(&b, "k", old), 0);
    assert_int_equal(next_of(&b, key).version, old);
    failed = sent;
    failed.again_ms = 5;
    failed.fails = 1;
    failed.trouble = bytes_of("no");
    assert_int_equal(told(&b, &failed), 0);
    assert_int_equal(next_of(&b, key).version, old);
    assert_int_equal(sent.version, new);
    assert_int_equal(told(&b, &sent), 0);
    assert_int_equal(number(&b, OWED), 1);
    base_close(&b);
}

static void what_failed_holds_up_its_key_alone(void **state)
{
    struct command_owed o;
    struct base b;
    char key[32];

    (void)state;
    begin(&b);
    put(&b, "k");
    put(&b, "k");
    o = next_of(&b, key);
    o.again_ms = 5000;
    o.fails = 3;
    o.trouble = bytes_of("no");
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(next_of(&b, key).version, 0);
    put(&b, "other");
    next_of(&b, key);
    assert_string_equal(key, "other");
    assert_int_equal(number(&b, "SELECT fails FROM owed WHERE trouble = 'no'"),
                     3);
    base_close(&b);
}

static void of_a_removed_version_only_the_removal_is_owed(void **state)
{
    struct base b;
    uint64_t first, second;
    char key[32];

    (void)state;
    begin(&b);
    first = put(&b, "k");
    second = put(&b, "k");
    assert_int_equal(drop(&b, "k", first), 0);
    assert_int_equal(next_of(&b, key).version, second);
    assert_int_equal(drop(&b, "k", second), 0);
    assert_int_equal(number(&b, OWED), 2);
    assert_int_equal(number(&b, "SELECT bytes FROM link"), 0);
    assert_int_equal(next_of(&b, key).version, first | META_OWED_REMOVAL);
    COMMAND(&b.command, BUCKET_DELETE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM link"), 0);
    base_close(&b);
}

static void a_walk_takes_what_keys_still_name(void **state)
{
    struct command_walked items[3] = {
        {BYTES("a"), 0}, {BYTES("b"), 0}, {BYTES("none"), 7}};
    struct base b;
    char key[32];

    (void)state;
    begin(&b);
    assert_int_equal(link_to(&b, NULL), 0);
    items[0].version = put(&b, "a");
    items[1].version = put(&b, "b");
    COMMAND(&b.command, OWED_WALK, .bucket = bytes_of("b"), .id = 5,
            .reached = bytes_of("b"), .end = true,
            .items = COMMAND_LIST(items, 3), .time_ms = 4);
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(link_to(&b, "dr"), 0);
    put(&b, "b");
    COMMAND(&b.command, OWED_WALK, .bucket = bytes_of("b"), .id = 5,
            .reached = bytes_of("b"), .end = true,
            .items = COMMAND_LIST(items, 3), .time_ms = 4);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, OWED), 2);
    assert_int_equal(number(&b, "SELECT walk * walked FROM link"), 5);
    assert_int_equal(
        number(&b, "SELECT what FROM owed WHERE key = CAST('a' AS BLOB)"),
        META_OWED_NEW | META_OWED_WALK);
    assert_int_not_equal(next_of(&b, key).version, items[1].version);
    base_close(&b);
}

static void what_cannot_be_linked_is_refused(void **state)
{
    struct base b;

    (void)state;
    base_init(&b);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("b"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    assert_int_equal(link_to(&b, "dr"), ERR_NOT_FOUND);
    assert_int_equal(add_remote(&b, "dr"), 0);
    assert_int_equal(link_to(&b, "dr"), ERR_BUCKET_STATE);
    put(&b, "k");
    assert_int_equal(number(&b, OWED), 0);
    assert_int_equal(keep_versions(&b, META_VERSIONING_ENABLED), 0);
    assert_int_equal(link_to(&b, "dr"), 0);
    assert_int_equal(keep_versions(&b, META_VERSIONING_SUSPENDED),
                     ERR_BUCKET_STATE);
    assert_int_equal(keep_versions(&b, META_VERSIONING_ENABLED), 0);
    assert_int_equal(number(&b, LINKED), 1);
    COMMAND(&b.command, REMOTE_REMOVE, .name = bytes_of("dr"));
    assert_int_equal(go(&b), ERR_PRECONDITION);
    assert_int_equal(link_to(&b, NULL), 0);
    assert_int_equal(number(&b, LINKED), 0);
    COMMAND(&b.command, REMOTE_REMOVE, .name = bytes_of("dr"));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, REMOTE_REMOVE, .name = bytes_of("dr"));
    assert_int_equal(go(&b), ERR_NOT_FOUND);
    base_close(&b);
}

static int go_from(struct base *b, const uint8_t basis[META_BASIS])
{
    command_add_more(&b->command, 0, &(struct command_more){.basis = basis});
    return go(b);
}

static int mark_from(struct base *b, const char *bucket, const char *url,
                     const char *store, const char *row, const char *marks)
{
    uint8_t basis[META_BASIS];

    command_marks_basis(bytes_of(url), bytes_of(store), bytes_of(row),
                        strlen(marks), basis);
    COMMAND(&b->command, REMOTE_IDENTITY, .name = bytes_of("dr"),
            .bucket = bytes_of(bucket), .marks = bytes_of(marks));
    return go_from(b, basis);
}

static int put_from(struct base *b, const struct command_remote *old,
                    const char *old_ca, const struct command_remote *r,
                    const char *ca)
{
    uint8_t basis[META_BASIS];

    command_remote_basis(old, bytes_of(old_ca), basis);
    command_remote_put(&b->command, r, ca, 1);
    return go_from(b, basis);
}

static void a_remote_is_written_only_from_what_is_stored(void **state)
{
    const char *url = "https://there";
    const struct command_remote none = {.name = BYTES("dr")};
    const struct command_remote r = {BYTES("dr"),     bytes_of(url),
                                     BYTES("region"), BYTES("key"),
                                     BYTES("sealed"), BYTES("me")};
    struct base b;

    (void)state;
    base_init(&b);
    assert_int_equal(put_from(&b, &none, "", &r, "ca"), 0);
    assert_int_equal(put_from(&b, &none, "", &r, ""), ERR_PRECONDITION);
    assert_int_equal(put_from(&b, &r, "", &r, ""), ERR_PRECONDITION);
    assert_int_equal(put_from(&b, &r, "ca", &r, ""), 0);

    assert_int_equal(mark_from(&b, "", url, "", "", "s1"), 0);
    assert_int_equal(mark_from(&b, "", url, "", "", "s2"), ERR_PRECONDITION);
    assert_int_equal(mark_from(&b, "b", url, "", "", "b1"), ERR_PRECONDITION);
    assert_int_equal(mark_from(&b, "b", "https://old", "s1", "", "b1"),
                     ERR_PRECONDITION);
    assert_int_equal(mark_from(&b, "b", url, "s1", "", "b1"), 0);
    assert_int_equal(mark_from(&b, "b", url, "s1", "", "b2"), ERR_PRECONDITION);
    /* Other releases know more marks, or fewer. */
    assert_int_equal(mark_from(&b, "b", url, "s1", "b1", "b2+"), 0);
    assert_int_equal(mark_from(&b, "b", url, "s1", "b2", "b3"), 0);

    COMMAND(&b.command, REMOTE_REMOVE, .name = bytes_of("dr"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(put_from(&b, &r, "", &r, ""), ERR_PRECONDITION);
    assert_int_equal(mark_from(&b, "", url, "", "", "s1"), ERR_PRECONDITION);
    assert_int_equal(number(&b, "SELECT count(*) FROM remote"), 0);
    base_close(&b);
}

static int keep_in_a_zone(struct base *b)
{
    static const char policy[] =
        "{\"version\":1,\"bucket\":\"abc\",\"rules\":[{\"name\":\"all\"}],"
        "\"residency\":{\"data\":[\"eu\"]}}";

    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("abc"),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_of(policy));
    return go(b);
}

/* R11, whichever comes first. */
static void data_that_must_stay_in_its_zones_is_not_linked(void **state)
{
    static const uint8_t enabled = META_VERSIONING_ENABLED;
    struct base b;

    (void)state;
    begin(&b);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("abc"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("abc"),
            .kind = META_CONFIG_VERSIONING, .value = bytes_at(&enabled, 1));
    assert_int_equal(go(&b), 0);
    assert_int_equal(link_bucket(&b, "abc", "dr"), 0);
    assert_int_equal(keep_in_a_zone(&b), ERR_POLICY);
    assert_int_equal(link_bucket(&b, "abc", NULL), 0);
    assert_int_equal(keep_in_a_zone(&b), 0);
    assert_int_equal(link_bucket(&b, "abc", "dr"), ERR_POLICY);
    base_close(&b);
}

/* ---- what programs of format 8 do not do ---- */

static void upgrade(struct base *b)
{
    COMMAND(&b->command, TIMELINE_BEGIN, .id = 7, .time_ms = 1);
    assert_int_equal(go(b), 0);
}

static void removals_wait_for_each_other_only_until_the_upgrade(void **state)
{
    (void)state;
    for (int upgraded = 0; upgraded <= 1; upgraded++) {
        uint64_t versions[3];
        struct command_owed o;
        struct base b;
        char key[32];
        begin(&b);
        if (upgraded) {
            upgrade(&b);
        }
        for (int i = 0; i < 3; i++) {
            versions[i] = put(&b, "k");
        }
        assert_int_equal(drop(&b, "k", versions[0]), 0);
        assert_int_equal(drop(&b, "k", versions[1]), 0);
        assert_int_equal(number(&b, READY), 1);
        o = next_of(&b, key);
        assert_int_equal(o.version, versions[2]);
        assert_int_equal(told(&b, &o), 0);
        o = next_of(&b, key);
        o.again_ms = 5000;
        assert_int_equal(told(&b, &o), 0);
        assert_int_equal(number(&b, READY), 1 + upgraded);
        base_close(&b);
    }
}

static void a_change_that_came_meanwhile_is_not_parked_or_skipped(void **state)
{
    struct command_owed o;
    struct base b;
    char key[32];

    (void)state;
    begin(&b);
    upgrade(&b);
    put(&b, "k");
    o = next_of(&b, key);
    assert_int_equal(set_tags(&b, "k", o.version), 0);
    COMMAND(&b.command, OWED_SKIPPED, .bucket = bytes_of("b"), .owed = o);
    assert_int_equal(go(&b), 0);
    o.again_ms = META_OWED_PARKED_BY(UINT64_MAX);
    assert_int_equal(told(&b, &o), 0);
    o = next_of(&b, key);
    assert_int_not_equal(o.version, 0);

    o.again_ms = META_OWED_PARKED_BY(0);
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(next_of(&b, key).version, 0);
    assert_int_equal(set_tags(&b, "k", o.version), 0);
    assert_int_equal(next_of(&b, key).version, o.version);
    base_close(&b);
}

static void a_confirmation_does_not_answer_a_later_walk(void **state)
{
    struct command_walked item = {.key = BYTES("k")};
    struct command_owed o;
    struct base b;
    char key[32];

    (void)state;
    begin(&b);
    upgrade(&b);
    item.version = put(&b, "k");
    o = next_of(&b, key);
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(set_tags(&b, "k", item.version), 0);
    o = next_of(&b, key);
    COMMAND(&b.command, OWED_HISTORY, .bucket = bytes_of("b"), .id = 5,
            .reached = bytes_of("k"), .end = true,
            .items = COMMAND_LIST(&item, 1), .time_ms = 4);
    assert_int_equal(go(&b), 0);
    assert_int_equal(told(&b, &o), 0);
    assert_int_equal(number(&b, "SELECT what & 1 FROM owed"), META_OWED_NEW);
    base_close(&b);
}

static void a_scan_is_audited_only_until_the_upgrade(void **state)
{
    static const char entries[] = "SELECT count(*) FROM audit";
    struct base b;
    uint64_t before;

    (void)state;
    begin(&b);
    before = number(&b, entries);
    walk_second(&b, 5);
    assert_int_equal(number(&b, entries), before + 1);
    upgrade(&b);
    walk_second(&b, 6);
    assert_int_equal(number(&b, entries), before + 1);
    base_close(&b);
}

/* ---- by seeds ---- */

#define KEYS 4
#define SEEDS 60
#define STEPS 150

static uint64_t draw(uint64_t *seed, uint64_t below)
{
    *seed = *seed * 6364136223846793005u + 1442695040888963407u;
    return (*seed >> 33) % below;
}

/* One change, or one answer of the other store. @sent: of each key the last
 * version that it has taken. */
static void step(struct base *b, uint64_t *seed, uint64_t sent[KEYS],
                 uint64_t last[KEYS])
{
    uint64_t k = draw(seed, KEYS);
    char key[32] = {(char)('a' + k), '\0'};
    struct command_owed o;

    switch (draw(seed, 8)) {
        case 0:
        case 1:
            last[k] = put(b, key);
            break;
        case 2:
            assert_int_equal(drop(b, key, 0), 0);
            break;
        case 3:
            if (last[k] != 0) {
                assert_int_equal(drop(b, key, last[k]), 0);
            }
            break;
        case 4:
            if (last[k] != 0) {
                set_tags(b, key, last[k]);
            }
            break;
        default:
            o = next_of(b, key);
            if (o.version == 0) {
                break;
            }
            k = (uint64_t)(key[0] - 'a');
            o.again_ms = draw(seed, 4) == 0 ? 1 + draw(seed, 2000) : 0;
            o.trouble = bytes_of(o.again_ms != 0 ? "no" : "");
            assert_int_equal(told(b, &o), 0);
            if (o.again_ms == 0 && o.version > sent[k]) {
                sent[k] = o.version;
            }
    }
}

static void every_change_gets_there_in_order(void **state)
{
    (void)state;
    for (uint64_t n = 1; n <= SEEDS; n += sweep_step(7)) {
        uint64_t seed = n, sent[KEYS] = {0}, last[KEYS] = {0};
        struct command_owed o;
        struct base b;
        char key[32];
        begin(&b);
        for (int i = 0; i < STEPS; i++) {
            step(&b, &seed, sent, last);
        }
        assert_int_equal(meta_verify_on(&b.db, report, NULL), 0);
        assert_int_equal(meta_db_exec(&b.db,
                                      "UPDATE owed SET next = min(next, 1)"
                                      " WHERE next < 9223372036854775807",
                                      NULL),
                         0);
        for (o = next_of(&b, key); o.version != 0; o = next_of(&b, key)) {
            assert_int_equal(told(&b, &o), 0);
        }
        assert_int_equal(number(&b, OWED), 0);
        base_close(&b);
    }
}

static void folders_are_noted_until_they_are_forgotten(void **state)
{
    static const char folders[] = "SELECT count(*) FROM left_folder";
    struct command_expiry expiry = {BYTES("e/k"), 0, 2, 3, 0};
    struct base b;

    (void)state;
    begin(&b);
    assert_int_equal(drop(&b, "old/k", put(&b, "old/k")), 0);
    assert_int_equal(number(&b, folders), 0);
    COMMAND(&b.command, FOLDERS_NOTE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(drop(&b, "top", put(&b, "top")), 0);
    assert_int_equal(number(&b, folders), 1);

    assert_int_equal(drop(&b, "a/b/1", put(&b, "a/b/1")), 0);
    assert_int_equal(drop(&b, "a/b/2", put(&b, "a/b/2")), 0);
    assert_int_equal(number(&b, folders), 3);

    expiry.version = put(&b, "e/k");
    put(&b, "e/k");
    COMMAND(&b.command, EXPIRE, .bucket = bytes_of("b"),
            .items = COMMAND_LIST(&expiry, 1), .time_ms = 900);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, folders), 4);

    assert_int_equal(link_to(&b, NULL), 0);
    assert_int_equal(drop(&b, "u/k", put(&b, "u/k")), 0);
    assert_int_equal(number(&b, folders), 5);

    COMMAND(&b.command, FOLDERS_FORGET, .rows = 3);
    assert_int_equal(go(&b), 0);
    assert_int_equal(number(&b, folders), 2);
    COMMAND(&b.command, FOLDERS_FORGET, .rows = 3);
    assert_int_equal(go(&b), 0);
    assert_int_equal(drop(&b, "v/k", put(&b, "v/k")), 0);
    assert_int_equal(number(&b, folders), 0);
    base_close(&b);
}

static void a_deep_key_adds_a_limited_number_of_folders(void **state)
{
    char key[1002] = "k";
    struct base b;

    (void)state;
    for (size_t at = 1; at < sizeof key - 1; at += 2) {
        memcpy(key + at, "/a", 2);
    }
    begin(&b);
    COMMAND(&b.command, FOLDERS_NOTE, .bucket = bytes_of("b"));
    assert_int_equal(go(&b), 0);
    assert_int_equal(drop(&b, key, put(&b, key)), 0);
    assert_int_equal(
        number(&b, "SELECT count(*) FROM left_folder WHERE name <> 0"), 33);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_remote_is_written_only_from_what_is_stored),
        cmocka_unit_test(a_change_is_owed_until_it_is_confirmed),
        cmocka_unit_test(each_queue_is_confirmed_by_itself),
        cmocka_unit_test(a_scan_is_audited_only_until_the_upgrade),
        cmocka_unit_test(removals_wait_for_each_other_only_until_the_upgrade),
        cmocka_unit_test(a_change_that_came_meanwhile_is_not_parked_or_skipped),
        cmocka_unit_test(a_confirmation_does_not_answer_a_later_walk),
        cmocka_unit_test(of_a_key_the_oldest_change_goes_first),
        cmocka_unit_test(what_changes_while_it_is_sent_stays_owed),
        cmocka_unit_test(what_is_sent_may_get_behind_an_older_version),
        cmocka_unit_test(what_failed_holds_up_its_key_alone),
        cmocka_unit_test(of_a_removed_version_only_the_removal_is_owed),
        cmocka_unit_test(a_walk_takes_what_keys_still_name),
        cmocka_unit_test(what_cannot_be_linked_is_refused),
        cmocka_unit_test(data_that_must_stay_in_its_zones_is_not_linked),
        cmocka_unit_test(every_change_gets_there_in_order),
        cmocka_unit_test(folders_are_noted_until_they_are_forgotten),
        cmocka_unit_test(a_deep_key_adds_a_limited_number_of_folders),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
