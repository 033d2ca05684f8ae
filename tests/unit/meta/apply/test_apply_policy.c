/* test_apply_policy.c: what a bucket's policy demands is kept by apply.
 *
 * Goal: there is no way around it: every command that could remove a version,
 * or bring one, is judged, also when no gateway looked at it.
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

#include "base/wire.h"
#include "erasure/map_list.h"
#include "erasure/map_plan.h"
#include "meta/tables/classes/command_away.h"
#include "policy/store_policy.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/commands.h"

#define DAY ((uint64_t)86400000)
#define NOW (100 * DAY)
#define SEALED "OguiaAZ4vTASMVdhx75LPaU" /* docs/internals/SEAL.md */
#define RESIDENT                                                              \
    "{\"version\":1,\"bucket\":\"clinic\",\"residency\":{\"data\":[\"eu\"]}," \
    "\"rules\":[{\"name\":\"a\"}]}"

static void clock_is(struct base *b, uint64_t time_ms)
{
    struct command_clock vote = {1, time_ms};

    COMMAND(&b->command, CLOCK_VOTE, .votes = COMMAND_LIST(&vote, 1));
    assert_int_equal(go(b), 0);
}

static void init(struct base *b)
{
    base_init(b);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of("clinic"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(b), 0);
    clock_is(b, NOW);
}

/* @rules NULL: none any more. */
static int set_policy(struct base *b, const char *rules)
{
    char *text =
        mem_printf("{\"version\":1,\"bucket\":\"clinic\",\"rules\":[%s]}",
                   rules != NULL ? rules : "");

    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of("clinic"),
            .kind = META_CONFIG_STORE_POLICY,
            .value = bytes_at(text, rules != NULL ? strlen(text) : 0));
    free(text);
    return go(b);
}

static int put_with(struct base *b, const char *key, const char *attr)
{
    struct meta_content content = {.size_bytes = 3, .inline_bytes = "abc"};
    struct buf attrs = {0};

    put_u8(&attrs, 1);
    if (attr != NULL) {
        put_text(&attrs, attr);
        put_text(&attrs, "s3 1 xyz");
    }
    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of("clinic"),
            .key = bytes_of(key), .content = command_content(&content),
            .etag = bytes_of("e"), .attrs = bytes_of_buf(&attrs),
            .time_ms = NOW);
    buf_free(&attrs);
    return go(b);
}

static uint64_t put(struct base *b, const char *key)
{
    assert_int_equal(put_with(b, key, NULL), 0);
    return b->version;
}

/* Every way to remove the version; true when each leaves it. */
static bool stays(struct base *b, const char *key, uint64_t version,
                  bool bypass)
{
    struct command_more more = {.version = version, .bypass = bypass};
    const char *keys[] = {key};
    struct command_expiry due = {bytes_of(key), version, NOW, 3, 1};
    struct command_erased erased = {bytes_of(key), version, NOW, 3,
                                    META_ERASED_BYTES};
    struct command_erase erase = {.bucket = BYTES("clinic"),
                                  .selector = META_ERASE_KEY,
                                  .key = bytes_of(key),
                                  .field = BYTES(""),
                                  .value = BYTES(""),
                                  .reason = BYTES(""),
                                  .by = BYTES("")};
    uint64_t before = number(b, "SELECT count(*) FROM body");

    COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of("clinic"),
            .key = bytes_of(key), .time_ms = NOW);
    command_add_more(&b->command, 0, &more);
    if (go(b) != ERR_RETAINED) {
        return false;
    }
    more = (struct command_more){.versions = bytes_at(&version, sizeof version),
                                 .bypass = bypass};
    encode_objects_delete(&b->command, "clinic", keys, NULL, 1, NOW);
    command_add_more(&b->command, 0, &more);
    assert_int_equal(go(b), 0);
    assert_int_equal(b->codes[0], ERR_RETAINED);
    COMMAND(&b->command, EXPIRE, .bucket = bytes_of("clinic"),
            .items = COMMAND_LIST(&due, 1), .time_ms = NOW);
    assert_int_equal(go(b), 0);
    COMMAND(&b->command, ERASE_BEGIN, .erase = erase, .time_ms = NOW);
    assert_int_equal(go(b), 0);
    COMMAND(&b->command, ERASE_SOME, .request = b->body,
            .flags = command_erase_flags(true, true),
            .items = COMMAND_LIST(&erased, 1), .time_ms = NOW);
    assert_int_equal(go(b), 0);
    return number(b, "SELECT count(*) FROM body") == before;
}

#define KEEP(mode)                                                            \
    "{\"name\":\"keep\",\"prefix\":\"k/\",\"retention\":{\"minimum\":\"9d\"," \
    "\"mode\":\"" mode "\"}}"

static void a_minimum_holds_for_what_comes_and_what_is_there(void **state)
{
    struct base b;
    uint64_t version;

    (void)state;
    init(&b);
    put(&b, "k/old"); /* the null version of a bucket that kept none */
    /* 16: it has rules for events, and goes on to. */
    assert_int_equal(meta_db_exec(&b.db, "UPDATE bucket SET flags = 16", NULL),
                     0);
    assert_int_equal(set_policy(&b, KEEP("compliance")), 0);
    assert_int_equal(number(&b, "SELECT flags FROM bucket"), 1 + 4 + 16 + 32);
    assert_int_equal(meta_db_exec(&b.db, "UPDATE bucket SET flags = 37", NULL),
                     0);
    version = put(&b, "k/new");
    put(&b, "other");
    for (int bypass = 0; bypass < 2; bypass++) {
        assert_true(stays(&b, "k/old", META_VERSION_NULL, bypass));
        assert_true(stays(&b, "k/new", version, bypass));
    }
    assert_false(stays(&b, "other", b.version, false));
    clock_is(&b, NOW + 9 * DAY - 1);
    assert_true(stays(&b, "k/old", META_VERSION_NULL, true));
    clock_is(&b, NOW + 9 * DAY);
    assert_false(stays(&b, "k/old", META_VERSION_NULL, false));
    assert_false(stays(&b, "k/new", version, false));
    base_close(&b);
}

static void governance_gives_way_to_who_may_bypass_it(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    put(&b, "k/old");
    assert_int_equal(set_policy(&b, KEEP("governance")), 0);
    assert_true(stays(&b, "k/old", META_VERSION_NULL, false));
    assert_false(stays(&b, "k/old", META_VERSION_NULL, true));
    base_close(&b);
}

static void what_came_under_a_rule_outlives_it(void **state)
{
    struct base b;
    uint64_t version;

    (void)state;
    init(&b);
    put(&b, "k/old");
    assert_int_equal(set_policy(&b, KEEP("governance")), 0);
    version = put(&b, "k/new");
    assert_int_equal(set_policy(&b, NULL), 0);
    assert_true(stays(&b, "k/new", version, false));
    assert_false(stays(&b, "k/old", META_VERSION_NULL, false));
    base_close(&b);
}

/* Both hold, each until its own date; neither makes the other longer. */
static void a_short_lock_does_not_shorten_what_outlives_the_rule(void **state)
{
    struct meta_content content = {.size_bytes = 3, .inline_bytes = "abc"};
    struct command_more more = {.lock = META_LOCK_COMPLIANCE,
                                .retain_ms = NOW + 5};
    struct base b;
    uint64_t version;

    (void)state;
    init(&b);
    assert_int_equal(set_policy(&b, KEEP("governance")), 0);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("clinic"),
            .key = bytes_of("k/a"), .content = command_content(&content),
            .etag = bytes_of("e"), .time_ms = NOW);
    command_add_more(&b.command, 0, &more);
    assert_int_equal(go(&b), 0);
    version = b.version;
    put(&b, "k/a"); /* it is in history now */
    assert_int_equal(set_policy(&b, NULL), 0);
    assert_true(stays(&b, "k/a", version, true));
    clock_is(&b, NOW + 5);
    assert_true(stays(&b, "k/a", version, false));
    clock_is(&b, NOW + 9 * DAY - 1);
    assert_true(stays(&b, "k/a", version, false));
    assert_false(stays(&b, "k/a", version, true));
    base_close(&b);
}

static void who_may_bypass_governance_ends_it_with_another_retention(
    void **state)
{
    struct meta_content content = {.size_bytes = 3, .inline_bytes = "abc"};
    struct command_more more = {.lock = META_LOCK_COMPLIANCE,
                                .retain_ms = NOW + 5};
    struct base b;
    uint64_t version;

    (void)state;
    init(&b);
    assert_int_equal(set_policy(&b, KEEP("governance")), 0);
    COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("clinic"),
            .key = bytes_of("k/a"), .content = command_content(&content),
            .etag = bytes_of("e"), .time_ms = NOW);
    command_add_more(&b.command, 0, &more);
    assert_int_equal(go(&b), 0);
    version = b.version;
    assert_int_equal(set_policy(&b, NULL), 0);
    clock_is(&b, NOW + 5);
    more = (struct command_more){.version = version};
    command_object_set(&b.command, COMMAND_OBJECT_RETAIN, "clinic", "k/a",
                       &more, NOW + 5);
    assert_int_equal(go(&b), 0);
    assert_true(stays(&b, "k/a", version, false));
    more.bypass = true;
    command_object_set(&b.command, COMMAND_OBJECT_RETAIN, "clinic", "k/a",
                       &more, NOW + 5);
    assert_int_equal(go(&b), 0);
    assert_false(stays(&b, "k/a", version, false));
    base_close(&b);
}

static void compliance_is_never_weakened(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    assert_int_equal(set_policy(&b, KEEP("compliance")), 0);
    assert_int_equal(set_policy(&b, KEEP("governance")), ERR_POLICY);
    assert_string_equal(command_refusal_text(b.body),
                        "a policy's compliance retention cannot be weakened");
    assert_int_equal(set_policy(&b, NULL), ERR_POLICY);
    assert_int_equal(set_policy(&b, KEEP("compliance")), 0);
    base_close(&b);
}

static void a_hold_beats_all_and_ends_with_its_rule(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    put(&b, "k");
    assert_int_equal(
        set_policy(&b, "{\"name\":\"suit\",\"retention\":{\"hold\":true}}"), 0);
    assert_true(stays(&b, "k", META_VERSION_NULL, true));
    assert_int_equal(set_policy(&b, NULL), 0);
    assert_false(stays(&b, "k", META_VERSION_NULL, false));
    base_close(&b);
}

static void what_must_be_sealed_comes_sealed(void **state)
{
    static const uint8_t upload[META_UPLOAD_ID] = {1};
    struct command_part part = {1, BYTES("e")};
    struct meta_content content = {.size_bytes = 3, .inline_bytes = "abc"};
    struct base b;
    uint64_t body;

    (void)state;
    init(&b);
    put(&b, "plain");
    body = b.body;
    assert_int_equal(
        set_policy(&b,
                   "{\"name\":\"a\",\"prefix\":\"s/\",\"privacy\":{"
                   "\"sealing\":\"cluster\"}}"),
        0);
    put(&b, "plain");
    body = b.body;
    assert_int_equal(put_with(&b, "s/k", NULL), ERR_POLICY);
    assert_int_equal(put_with(&b, "s/k", "godwit-sse-c-key"), ERR_POLICY);
    assert_int_equal(put_with(&b, "s/k", "godwit-sse-key"), 0);
    COMMAND(&b.command, OBJECT_COPY, .src_bucket = bytes_of("clinic"),
            .src_key = bytes_of("plain"), .body = body,
            .bucket = bytes_of("clinic"), .key = bytes_of("s/copy"),
            .etag = bytes_of("e"), .attrs = bytes_at("\1", 1), .time_ms = NOW);
    assert_int_equal(go(&b), ERR_POLICY);
    COMMAND(&b.command, UPLOAD_CREATE, .bucket = bytes_of("clinic"),
            .key = bytes_of("s/up"), .upload = upload,
            .attrs = bytes_at("\1", 1), .time_ms = NOW);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, PART_PUT, .upload = upload, .number = 1,
            .content = command_content(&content), .etag = bytes_of("e"),
            .time_ms = NOW);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, UPLOAD_COMPLETE, .bucket = bytes_of("clinic"),
            .key = bytes_of("s/up"), .upload = upload,
            .parts = COMMAND_LIST(&part, 1), .etag = bytes_of("e"),
            .attrs = bytes_at("\1", 1), .time_ms = NOW);
    assert_int_equal(go(&b), ERR_POLICY);
    base_close(&b);
}

static void what_comes_says_what_for(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    assert_int_equal(
        set_policy(&b,
                   "{\"name\":\"a\",\"prefix\":\"s/\",\"privacy\":{"
                   "\"purpose\":[\"care\",\"s3 1 xyz\"]}},"
                   "{\"name\":\"b\",\"prefix\":\"s/care/\",\"privacy\":{"
                   "\"purpose\":[\"care\"]}}"),
        0);
    put(&b, "elsewhere");
    assert_int_equal(put_with(&b, "s/k", NULL), ERR_POLICY);
    assert_int_equal(put_with(&b, "s/k", "x-amz-meta-purpose"), 0);
    assert_int_equal(put_with(&b, "s/care/k", "x-amz-meta-purpose"),
                     ERR_POLICY);
    base_close(&b);
}

static void no_readable_name_comes_in(void **state)
{
    static const uint8_t upload[META_UPLOAD_ID] = {1};
    const char *keys[] = {"p/new", "p/old"};
    struct base b;

    (void)state;
    init(&b);
    put(&b, "p/old");
    assert_int_equal(set_policy(&b,
                                "{\"name\":\"a\",\"prefix\":\"p/\","
                                "\"privacy\":{\"names\":\"sealed\"},"
                                "\"retention\":{\"minimum\":\"1d\"}}"),
                     0);
    put(&b, "elsewhere");
    put(&b, "p/" SEALED "/" SEALED);
    assert_int_equal(put_with(&b, "p/" SEALED "/ann", NULL), ERR_POLICY);
    assert_int_equal(put_with(&b, "p/old", NULL), ERR_POLICY);
    COMMAND(&b.command, OBJECT_COPY, .src_bucket = bytes_of("clinic"),
            .src_key = bytes_of("elsewhere"), .bucket = bytes_of("clinic"),
            .key = bytes_of("p/ann"), .etag = bytes_of("e"),
            .attrs = bytes_at("\1", 1), .time_ms = NOW);
    assert_int_equal(go(&b), ERR_POLICY);
    COMMAND(&b.command, UPLOAD_CREATE, .bucket = bytes_of("clinic"),
            .key = bytes_of("p/up"), .upload = upload,
            .attrs = bytes_at("\1", 1), .time_ms = NOW);
    assert_int_equal(go(&b), ERR_POLICY);
    /* A marker is a name, too; what is there can be deleted, also twice. */
    for (int i = 0; i < 2; i++) {
        encode_objects_delete(&b.command, "clinic", keys, NULL, 2, NOW);
        assert_int_equal(go(&b), 0);
        assert_int_equal(b.codes[0], ERR_POLICY);
        assert_int_equal(b.codes[1], META_CODE_MADE_MARKER);
    }
    base_close(&b);
}

/* ---- when rules and wishes collide ---- */

enum wish { WISH_DELETE, WISH_DELETE_BYPASS, WISH_EXPIRE, WISH_ERASE, WISHES };

/* All that may keep a version, of itself and by a rule; modes as 0 none, 1
 * governance, 2 compliance, and whether that has ended. */
struct keeps {
    bool hold, rule_hold;
    unsigned mode, rule_mode;
    bool ended, rule_ended;
};

/* The declared order: hold beats retention, and both beat every wish. Only who
 * may bypass governance gets around that, and only around that. */
static bool model(const struct keeps *k, enum wish wish)
{
    unsigned least = wish == WISH_DELETE_BYPASS ? 2 : 1;

    return k->hold || k->rule_hold || (k->mode >= least && !k->ended) ||
           (k->rule_mode >= least && !k->rule_ended);
}

static void put_kept(struct base *b, const char *bucket, const char *key,
                     const struct keeps *k, uint64_t time_ms)
{
    struct meta_content content = {.size_bytes = 3, .inline_bytes = "abc"};
    struct command_more more = {.hold = k->hold,
                                .lock = (enum meta_lock_mode)k->mode,
                                .retain_ms = NOW + (k->ended ? 0 : 1)};

    COMMAND(&b->command, OBJECT_PUT, .bucket = bytes_of(bucket),
            .key = bytes_of(key), .content = command_content(&content),
            .etag = bytes_of("e"), .time_ms = time_ms);
    command_add_more(&b->command, 0, &more);
    assert_int_equal(go(b), 0);
}

static void ask(struct base *b, const char *bucket, const char *key,
                uint64_t version, uint64_t time_ms, enum wish wish)
{
    struct command_more more = {.version = version,
                                .bypass = wish == WISH_DELETE_BYPASS};
    struct command_expiry due = {bytes_of(key), version, time_ms, 3, 1};
    struct command_erased gone = {bytes_of(key), version, time_ms, 3,
                                  META_ERASED_BYTES};
    struct command_erase erase = {.bucket = bytes_of(bucket),
                                  .selector = META_ERASE_KEY,
                                  .key = bytes_of(key),
                                  .field = BYTES(""),
                                  .value = BYTES(""),
                                  .reason = BYTES(""),
                                  .by = BYTES("")};

    if (wish == WISH_EXPIRE) {
        /* It only takes what the key does not name any more. */
        COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of(bucket),
                .key = bytes_of(key), .time_ms = NOW);
        assert_int_equal(go(b), 0);
        COMMAND(&b->command, EXPIRE, .bucket = bytes_of(bucket),
                .items = COMMAND_LIST(&due, 1), .time_ms = NOW);
    } else if (wish == WISH_ERASE) {
        COMMAND(&b->command, ERASE_BEGIN, .erase = erase, .time_ms = NOW);
        assert_int_equal(go(b), 0);
        COMMAND(&b->command, ERASE_SOME, .request = b->body,
                .flags = command_erase_flags(true, true),
                .items = COMMAND_LIST(&gone, 1), .time_ms = NOW);
    } else {
        COMMAND(&b->command, OBJECT_DELETE, .bucket = bytes_of(bucket),
                .key = bytes_of(key), .time_ms = NOW);
        command_add_more(&b->command, 0, &more);
    }
    go(b);
}

static void try_all_wishes(struct base *b, unsigned n, const struct keeps *k)
{
    static const char *const modes[] = {"", "governance", "compliance"};
    uint64_t time_ms = k->rule_ended ? NOW - 9 * DAY : NOW, version[WISHES];
    char bucket[16], key[WISHES][2] = {"0", "1", "2", "3"}, retention[80] = "";
    struct command_more locked = {.locked = true};
    char *policy;

    snprintf(bucket, sizeof bucket, "b%u", 100 + n);
    COMMAND(&b->command, BUCKET_CREATE, .bucket = bytes_of(bucket),
            .owner = bytes_of("me"), .time_ms = 1);
    command_add_more(&b->command, 0, &locked);
    assert_int_equal(go(b), 0);
    for (int w = 0; w < WISHES; w++) {
        put_kept(b, bucket, key[w], k, time_ms);
        version[w] = b->version;
    }
    if (k->rule_mode > 0) {
        snprintf(retention, sizeof retention,
                 ",\"minimum\":\"9d\",\"mode\":\"%s\"", modes[k->rule_mode]);
    }
    policy = mem_printf(
        "{\"version\":1,\"bucket\":\"%s\",\"rules\":[{\"name\":"
        "\"a\",\"retention\":{\"hold\":%s%s}}]}",
        bucket, k->rule_hold ? "true" : "false", retention);
    COMMAND(&b->command, BUCKET_CONFIG, .bucket = bytes_of(bucket),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_of(policy));
    assert_int_equal(go(b), 0);
    for (int w = 0; w < WISHES; w++) {
        uint64_t before = number(b, "SELECT count(*) FROM body"), after;
        ask(b, bucket, key[w], version[w], time_ms, (enum wish)w);
        after = number(b, "SELECT count(*) FROM body");
        if ((after == before) != model(k, (enum wish)w)) {
            fail_msg("wish %d, own hold %d mode %u ended %d, %s", w, k->hold,
                     k->mode, k->ended, policy);
        }
    }
    free(policy);
}

static void every_collision_ends_as_declared(void **state)
{
    struct base b;

    (void)state;
    init(&b);
    for (unsigned n = 0; n < 2 * 2 * 3 * 3 * 2 * 2; n++) {
        struct keeps k = {.hold = n % 2 != 0,
                          .rule_hold = n / 2 % 2 != 0,
                          .mode = n / 4 % 3,
                          .rule_mode = n / 12 % 3,
                          .ended = n / 36 % 2 != 0,
                          .rule_ended = n / 72 != 0};
        try_all_wishes(&b, n, &k);
    }
    base_close(&b);
}

/* A layout of two groups, the second in zone "eu". */
static void make_layout(struct base *b)
{
    struct map_drive drives[] = {
        {.id = 0, .node = 1, .zone = 1, .weight = 1, .free_bytes = 1},
        {.id = 1, .node = 2, .zone = 2, .weight = 1, .free_bytes = 1}};
    struct map_zones eu = {.count = 1, .ids = {2}};
    struct map_list l = {.count = 1};
    struct ec_policy one = {1, 0, 0};
    struct store_policy *p;
    struct buf bytes = {0};

    assert_int_equal(store_policy_read(RESIDENT, strlen(RESIDENT), &p, NULL),
                     0);
    eu.realm = p->realm;
    store_policy_free(p);
    assert_int_equal(map_make(one, 1, drives, 2, &l.maps[0], NULL), 0);
    assert_int_equal(map_list_add(&l, one, &eu, drives, 2, NULL), 0);
    map_list_encode(&l, &bytes);
    COMMAND(&b->command, LAYOUT_SET, .epoch = 1,
            .layout = bytes_of_buf(&bytes));
    assert_int_equal(go(b), 0);
    buf_free(&bytes);
    map_list_free(&l);
}

/* Of some bytes in a group; 99: in the row. */
static struct meta_content content_in(uint32_t group, uint8_t manifest[40])
{
    memset(manifest, 0, 40);
    store_u32(manifest + 4, group);
    store_u64(manifest + 8, 7);
    store_u64(manifest + 16, (uint64_t)(group + 1) << 24);
    return group == 99
               ? (struct meta_content){.size_bytes = 3, .inline_bytes = "abc"}
               : (struct meta_content){
                     .size_bytes = 3, .manifest = manifest, .manifest_len = 40};
}

static void what_keeps_to_a_zone_is_put_nowhere_else(void **state)
{
    static const uint8_t upload[META_UPLOAD_ID] = {1};
    struct base b;
    uint8_t manifest[40];
    struct meta_content content;
    uint64_t body;

    (void)state;
    init(&b);
    make_layout(&b);
    put(&b, "before");
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("other"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("clinic"),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_of(RESIDENT));
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, UPLOAD_CREATE, .bucket = bytes_of("clinic"),
            .key = bytes_of("up"), .upload = upload, .time_ms = NOW);
    assert_int_equal(go(&b), 0);
    for (int i = 0; i < 4; i++) {
        uint32_t group = (uint32_t[]){0, 2, 99, 1}[i];
        int want = group == 1 ? 0 : ERR_POLICY;
        content = content_in(group, manifest);
        COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("clinic"),
                .key = bytes_of("k"), .content = command_content(&content),
                .etag = bytes_of("e"), .time_ms = NOW);
        assert_int_equal(go(&b), want);
        body = b.body;
        COMMAND(&b.command, PART_PUT, .upload = upload, .number = 1,
                .content = command_content(&content), .etag = bytes_of("e"),
                .time_ms = NOW);
        assert_int_equal(go(&b), want);
    }
    /* Nor does it share bytes with a bucket that does not. */
    COMMAND(&b.command, OBJECT_COPY, .src_bucket = bytes_of("clinic"),
            .src_key = bytes_of("k"), .body = body, .bucket = bytes_of("other"),
            .key = bytes_of("k"), .etag = bytes_of("e"), .time_ms = NOW);
    assert_int_equal(go(&b), ERR_POLICY);
    COMMAND(&b.command, OBJECT_COPY, .src_bucket = bytes_of("clinic"),
            .src_key = bytes_of("k"), .body = body,
            .bucket = bytes_of("clinic"), .key = bytes_of("l"),
            .etag = bytes_of("e"), .time_ms = NOW);
    assert_int_equal(go(&b), 0);
    base_close(&b);
}

static void what_keeps_to_a_zone_can_be_moved_in(void **state)
{
    static const uint8_t upload[META_UPLOAD_ID] = {1};
    struct base b;

    (void)state;
    for (int layout = 1; layout >= 0; layout--) { /* only partition 0 has one */
        init(&b);
        if (layout) {
            make_layout(&b);
        }
        COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("clinic"),
                .kind = META_CONFIG_STORE_POLICY, .value = bytes_of(RESIDENT));
        assert_int_equal(go(&b), 0);
        COMMAND(&b.command, UPLOAD_CREATE, .bucket = bytes_of("clinic"),
                .key = bytes_of("up"), .upload = upload, .time_ms = NOW);
        assert_int_equal(go(&b), 0);
        for (int sealed = 0; sealed < 2; sealed++) {
            const struct meta_away a = {
                .bytes = 3,
                .place = "move/clinic",
                .remote = "old",
                .bucket = "clinic",
                .key = "k",
                .object_bytes = 3,
                .sealed = sealed,
                .piece_shift = sealed ? META_AWAY_SHIFT_MIN : 0,
                .wrapped = {(const uint8_t *)"key", sealed ? 3 : 0}};
            struct buf manifest = {0};
            struct meta_content content;
            command_away_encode(&a, &manifest);
            content =
                (struct meta_content){3, NULL, manifest.data, manifest.len};
            COMMAND(&b.command, OBJECT_PUT, .bucket = bytes_of("clinic"),
                    .key = bytes_of("k"), .content = command_content(&content),
                    .etag = bytes_of("e"), .time_ms = NOW);
            assert_int_equal(go(&b), sealed ? ERR_POLICY : 0);
            COMMAND(&b.command, PART_PUT, .upload = upload, .number = 1,
                    .content = command_content(&content), .etag = bytes_of("e"),
                    .time_ms = NOW);
            assert_int_equal(go(&b), sealed ? ERR_POLICY : 0);
            buf_free(&manifest);
        }
        base_close(&b);
    }
}

static void a_document_that_is_none_is_refused(void **state)
{
    static const char of_another[] =
        "{\"version\":1,\"bucket\":\"clinic\",\"rules\":[{\"name\":\"a\"}]}";
    struct base b;

    (void)state;
    init(&b);
    assert_int_equal(set_policy(&b, "{\"name\":3}"), ERR_BAD_INPUT);
    COMMAND(&b.command, BUCKET_CREATE, .bucket = bytes_of("other"),
            .owner = bytes_of("me"), .time_ms = 1);
    assert_int_equal(go(&b), 0);
    COMMAND(&b.command, BUCKET_CONFIG, .bucket = bytes_of("other"),
            .kind = META_CONFIG_STORE_POLICY, .value = bytes_of(of_another));
    assert_int_equal(go(&b), ERR_BAD_INPUT);
    assert_int_equal(number(&b, "SELECT sum(flags) FROM bucket"), 0);
    base_close(&b);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_minimum_holds_for_what_comes_and_what_is_there),
        cmocka_unit_test(governance_gives_way_to_who_may_bypass_it),
        cmocka_unit_test(what_came_under_a_rule_outlives_it),
        cmocka_unit_test(a_short_lock_does_not_shorten_what_outlives_the_rule),
        cmocka_unit_test(
            who_may_bypass_governance_ends_it_with_another_retention),
        cmocka_unit_test(compliance_is_never_weakened),
        cmocka_unit_test(a_hold_beats_all_and_ends_with_its_rule),
        cmocka_unit_test(what_must_be_sealed_comes_sealed),
        cmocka_unit_test(what_comes_says_what_for),
        cmocka_unit_test(no_readable_name_comes_in),
        cmocka_unit_test(every_collision_ends_as_declared),
        cmocka_unit_test(what_keeps_to_a_zone_is_put_nowhere_else),
        cmocka_unit_test(what_keeps_to_a_zone_can_be_moved_in),
        cmocka_unit_test(a_document_that_is_none_is_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
