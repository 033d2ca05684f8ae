/* test_command_golden.c: the bytes of the commands on buckets and objects.
 *
 * Goal: no command changes its bytes in the log or what they decode to, and no
 * command lacks a sample. test_command_golden_admin.c has the other commands.
 * Method: a sample of each variant of each encoding, decoded and compared with
 * a golden file. New samples go at the end, so that the file only grows.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "crypto/digest.h"
#include "meta/command/command_away.h"
#include "meta/command/command_bundle.h"
#include "meta/command/command_erase_again.h"
#include "meta/command/command_link.h"
#include "meta/command/command_mend.h"
#include "meta/command/command_move.h"
#include "meta/command/command_record.h"
#include "meta/command/command_usage.h"
#include "meta/command/event.h"
#include "meta/command/partition.h"
#include "tests/lib/command_golden.h"

#define GOLDEN "tests/golden/commands-all-data-v9.bin"
#define GOLDEN_ADMIN "tests/golden/commands-all-admin-v9.bin"

/* Commands look only at a manifest's version, run and slice. */
#define MANIFEST "\1 a manifest of version one, with its run"
#define OLD_MANIFEST                   \
    "\1 header"                        \
    "\x31\x77\x66\x55\x44\x33\x22\x11" \
    "\x32\x77\x66\x55\x44\x33\x22\x11"
#define SLICE \
    "\3 a manifest of version three, which is a slice of a shared chunk"
/* U64(0x31) and U64(0x32) in the log. */
#define VERSIONS \
    "\x31\x77\x66\x55\x44\x33\x22\x11\x32\x77\x66\x55\x44\x33\x22\x11"

/* Fields that many samples decode to. */
#define BUCKET .bucket = B("bucket")
#define OBJECT BUCKET, .key = B("key"), .time_ms = TIME
#define CONDITION .if_match = B("match"), .if_none_match = B("none-match")
#define WRITTEN OBJECT, .etag = B("etag"), .attrs = B("attrs")
#define INLINE .kind = COMMAND_INLINE, .size_bytes = 6, .content = B("inline")
#define STORED(m) \
    .kind = COMMAND_MANIFEST, .size_bytes = U64(1), .content = B(m)
#define REPLICA                                                       \
    .site = U64(0x11), .origin = U64(0x12), .modified_ms = NEAR_TIME, \
    .here = U64(0x13), .stamp = U64(0x14)
#define PLACE                                                      \
    OBJECT, .version = U64(1), .body = U64(2), .value = B("read"), \
            .attrs = B("attrs"), .number = 0x1234
#define MOVED                                      \
    .kind = COMMAND_MANIFEST, .run_hi = U64(0x31), \
    .run_lo = UINT64_C(0x1122334455000000)

static const struct meta_condition condition = {"match", "none-match"};
static const struct meta_content empty = {.size_bytes = 0};
static const struct meta_content small = {.size_bytes = 6,
                                          .inline_bytes = "inline"};
static const struct meta_content large = {U64(1), NULL, BLOB(MANIFEST)};
static const struct meta_content slice = {U64(1), NULL, BLOB(SLICE)};
static const struct command_actor actor = {U32(1), "request", "user",
                                           "access-key", "address"};

static void check_actor(void)
{
    const struct command_bytes want[] = {B("request"), B("user"),
                                         B("access-key"), B("address")};
    struct command_bytes have[4];
    uint32_t server;

    assert_true(command_read_actor(&samples.last, &server, have));
    assert_int_equal(server, U32(1));
    for (int i = 0; i < 4; i++) {
        check_field(same_bytes(have[i], want[i]), "actor");
    }
}

static void buckets(void)
{
    struct buf plain = {0};

    command_bucket_create(out, "bucket", "owner", TIME);
    SAMPLE(BUCKET_CREATE, BUCKET, .owner = B("owner"), .time_ms = TIME);
    command_bucket_create(out, "bucket", "owner", TIME);
    command_add_more(out, 0, &(struct command_more){.locked = true});
    SAMPLE(BUCKET_CREATE, BUCKET, .owner = B("owner"), .time_ms = TIME,
           .locked = true);
    command_bucket_create(out, "bucket", "owner", TIME);
    command_add_more(out, 0, &(struct command_more){.versioned = true});
    SAMPLE(BUCKET_CREATE, BUCKET, .owner = B("owner"), .time_ms = TIME,
           .versioned = true);
    command_bucket_delete(out, "bucket");
    SAMPLE(BUCKET_DELETE, BUCKET);
    command_bucket_delete(&plain, "bucket");
    command_with_ticket(out, plain.data, plain.len, U64(1));
    SAMPLE(BUCKET_DELETE, BUCKET, .ticket = U64(1));
    command_add_actor(&plain, 0, &actor);
    command_with_ticket(out, plain.data, plain.len, U64(1));
    SAMPLE(BUCKET_DELETE, BUCKET, .ticket = U64(1));
    check_actor();
    buf_free(&plain);
    command_bucket_config(out, "bucket", META_CONFIG_CORS, BLOB("value"));
    SAMPLE(BUCKET_CONFIG, BUCKET, .config = 7, .content = B("value"));
    command_bucket_config(out, "bucket", META_CONFIG_CORS, NULL, 0);
    SAMPLE(BUCKET_CONFIG, BUCKET, .config = 7, .content = B(""));
    command_bucket_close(out, "bucket", U64(1));
    SAMPLE(BUCKET_CLOSE, BUCKET, .ticket = U64(1));
    command_bucket_share(out, "bucket", U64(1));
    SAMPLE(BUCKET_SHARE, BUCKET, .replica.here = U64(1));
    command_move_watch(out, "bucket", true);
    SAMPLE(MOVE_WATCH, BUCKET, .begin = true);
    command_move_watch(out, "bucket", false);
    SAMPLE(MOVE_WATCH, BUCKET);
}

static void records(void)
{
    uint8_t digest[DIGEST_MAX];

    digest_of(DIGEST_SHA256, BLOB("read"), digest);
    command_bucket_record(out, "bucket", META_RECORD_MOVE, BUF("read"),
                          BUF("value"), "note", TIME);
    SAMPLE(BUCKET_RECORD, BUCKET, .number = 101, .code = digest,
           .content = B("value"), .note = B("note"), .time_ms = TIME);
    digest_of(DIGEST_SHA256, BLOB(""), digest);
    command_bucket_record(out, "bucket", META_RECORD_POLICY, &(struct buf){0},
                          BUF("value"), "note", TIME);
    SAMPLE(BUCKET_RECORD, BUCKET, .number = 3, .code = digest,
           .content = B("value"), .note = B("note"), .time_ms = TIME);
}

#define SHADOW BUCKET, .revision = U64(1), .state = 2, .flags = 0x35

static void shadows(void)
{
    const struct command_shadow bare = {.bucket = "bucket",
                                        .revision = U64(1),
                                        .state = META_SHADOW_CLOSED,
                                        .flags = 0x35};
    struct command_shadow s = bare;

    command_bucket_shadow(out, &s);
    SAMPLE(BUCKET_SHADOW, SHADOW, .content = B(""));
    s.owner = "owner";
    command_bucket_shadow(out, &s);
    SAMPLE(BUCKET_SHADOW, SHADOW, .content = B(""), .owner = B("owner"));
    s = bare;
    s.policy = "policy";
    s.policy_len = 6;
    command_bucket_shadow(out, &s);
    SAMPLE(BUCKET_SHADOW, SHADOW, .content = B(""), .settings = B("policy"));
    s = bare;
    s.rules = "rules";
    s.rules_len = 5;
    command_bucket_shadow(out, &s);
    SAMPLE(BUCKET_SHADOW, SHADOW, .content = B(""), .rules = B("rules"));
    s.lock = ID("lock");
    s.policy = "policy";
    s.policy_len = 6;
    s.owner = "owner";
    command_bucket_shadow(out, &s);
    SAMPLE(BUCKET_SHADOW, SHADOW, .content = B("lock-012"), .rules = B("rules"),
           .settings = B("policy"), .owner = B("owner"));
}

static void put(const struct meta_condition *c,
                const struct meta_content *content)
{
    command_object_put(out, "bucket", "key", c, content, "etag", BLOB("attrs"),
                       TIME);
}

static void objects(void)
{
    put(&condition, &large);
    SAMPLE(OBJECT_PUT, WRITTEN, CONDITION, STORED(MANIFEST));
    put(&(struct meta_condition){.if_match = "match"}, &small);
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, .if_match = B("match"));
    put(&(struct meta_condition){.if_none_match = "*"}, &slice);
    SAMPLE(OBJECT_PUT, WRITTEN, STORED(SLICE), .if_none_match = B("*"));
    put(NULL, &empty);
    SAMPLE(OBJECT_PUT, WRITTEN, .content = B(""));
    command_object_delete(out, "bucket", "key", &condition, TIME);
    SAMPLE(OBJECT_DELETE, OBJECT, CONDITION);
    command_object_delete(out, "bucket", "key", NULL, TIME);
    SAMPLE(OBJECT_DELETE, OBJECT);
    command_object_copy(out, "from-bucket", "from-key", U64(1), "bucket", "key",
                        &condition, "etag", BLOB("attrs"), TIME);
    SAMPLE(OBJECT_COPY, WRITTEN, CONDITION, .src_bucket = B("from-bucket"),
           .src_key = B("from-key"), .body = U64(1));
    command_object_copy(out, "from-bucket", "from-key", U64(1), "bucket", "key",
                        NULL, "etag", BLOB("attrs"), TIME);
    SAMPLE(OBJECT_COPY, WRITTEN, .src_bucket = B("from-bucket"),
           .src_key = B("from-key"), .body = U64(1));
    command_object_set(out, COMMAND_OBJECT_TAGS, "bucket", "key",
                       &(struct command_more){
                           .version = U64(1), .tags = "tags", .tags_len = 4},
                       TIME);
    SAMPLE(OBJECT_TAGS, OBJECT, .version = U64(1), .tags = B("tags"));
    command_object_set(out, COMMAND_OBJECT_TAGS, "bucket", "key",
                       &(struct command_more){.tags = ""}, TIME);
    SAMPLE(OBJECT_TAGS, OBJECT, .tags = B(""));
    command_object_set(
        out, COMMAND_OBJECT_RETAIN, "bucket", "key",
        &(struct command_more){
            .lock = META_LOCK_GOVERNANCE, .retain_ms = LATER, .bypass = true},
        TIME);
    SAMPLE(OBJECT_RETAIN, OBJECT, .lock = 1, .retain_ms = LATER,
           .bypass = true);
    command_object_set(out, COMMAND_OBJECT_HOLD, "bucket", "key",
                       &(struct command_more){.hold = true}, TIME);
    SAMPLE(OBJECT_HOLD, OBJECT, .hold = true);
    command_object_set(out, COMMAND_OBJECT_HOLD, "bucket", "key",
                       &(struct command_more){.hold = false}, TIME);
    SAMPLE(OBJECT_HOLD, OBJECT);
    command_object_attrs(out, "bucket", "key", U64(1), BLOB("read"),
                         BLOB("attrs"), TIME);
    SAMPLE(OBJECT_ATTRS, OBJECT, .version = U64(1), .content = B("read"),
           .attrs = B("attrs"));
    command_object_attrs(out, "bucket", "key", META_VERSION_CURRENT,
                         BLOB("read"), BLOB("attrs"), TIME);
    SAMPLE(OBJECT_ATTRS, OBJECT, .content = B("read"), .attrs = B("attrs"));
}

#define DELIVERY .device = U64(3), .sequence = U64(4), .floor = U64(5)
/* Options that have the same names in struct command_more and struct command.
 */
#define MANY_OPTIONS                                                     \
    .version = U64(2), .lock = META_LOCK_COMPLIANCE, .retain_ms = LATER, \
    .hold = true, .bypass = true, .locked = true, .versioned = true,     \
    .posted = true, .copied = true, DELIVERY, .mark = U64(6),            \
    .replica = {REPLICA}

static void put_with(const struct command_more *more)
{
    put(NULL, &small);
    command_add_more(out, 0, more);
}

static void options(void)
{
    const uint64_t name = version_name_of(BLOB("another-store.version-id"));
    struct command_replica r = {REPLICA, .id = "another-store.version-id",
                                .id_len = 24};

    put_with(&(struct command_more){.posted = true});
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, .posted = true);
    put_with(&(struct command_more){.copied = true});
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, .copied = true);
    put_with(&(struct command_more){DELIVERY});
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, DELIVERY);
    put(NULL, &small);
    command_add_upload(out, 0, ID("upload"));
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, .upload = ID("upload"));
    put(NULL, &small);
    command_add_actor(out, 0, &actor);
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE);
    check_actor();
    /* This sample fixes the order of the options. */
    put_with(
        &(struct command_more){MANY_OPTIONS, .tags = "tags", .tags_len = 4});
    command_add_upload(out, 0, ID("upload"));
    command_add_actor(out, 0, &actor);
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, MANY_OPTIONS, .tags = B("tags"),
           .upload = ID("upload"));
    check_actor();
    put_with(&(struct command_more){.replica = r});
    r.name = name;
    SAMPLE(OBJECT_PUT, WRITTEN, INLINE, .replica = r);
    r.moved = true;
    command_move_attrs(out, "bucket", "key", &r,
                       &(struct command_bytes)B("read"), BUF("attrs"), TIME);
    SAMPLE(OBJECT_ATTRS, OBJECT, .content = B("read"), .attrs = B("attrs"),
           .replica = r);
    command_object_delete(out, "bucket", "key", NULL, TIME);
    command_add_more(
        out, 0,
        &(struct command_more){.replica = {REPLICA, .how = REPLICA_ERASE}});
    SAMPLE(OBJECT_DELETE, OBJECT, .replica = {REPLICA, .how = 3});
}

static void deletions(void)
{
    const char *const keys[] = {"first", "second"}, *const etags[] = {"etag",
                                                                      NULL};
    const uint64_t ids[] = {U64(0x31), U64(0x32)};
    const struct command_expiry expired[] = {
        {"first", U64(1), U64(2), U64(3), U64(4)},
        {"second", U64(5), U64(6), U64(7), U64(8)}};
    const struct command_due due[] = {{"first", U64(3)}, {"second", U64(4)}};
    struct buf both = {0};

    command_objects_delete(out, "bucket", keys, etags, 2, TIME);
    SAMPLE(OBJECTS_DELETE, BUCKET, .time_ms = TIME, .count = 2);
    ITEMS({.key = B("first"), .etag = B("etag")}, {.key = B("second")});
    command_objects_delete(&both, "bucket", keys, NULL, 2, TIME);
    command_add_more(&both, 0,
                     &(struct command_more){.versions = ids, .bypass = true});
    buf_append(out, both.data, both.len);
    SAMPLE(OBJECTS_DELETE, BUCKET, .time_ms = TIME, .count = 2,
           .versions = B(VERSIONS), .bypass = true);
    ITEMS({.key = B("first")}, {.key = B("second")});
    command_select(out, both.data, both.len, (const uint16_t[]){7, 9}, 9);
    SAMPLE(OBJECTS_DELETE, BUCKET, .time_ms = TIME, .count = 1,
           .versions = B("\x32\x77\x66\x55\x44\x33\x22\x11"), .bypass = true);
    ITEMS({.key = B("second")});
    buf_free(&both);
    command_garbage_done(out, ids, 2);
    SAMPLE(GARBAGE_DONE, .count = 2);
    ITEMS({.id = U64(0x31)}, {.id = U64(0x32)});
    command_expire(out, "bucket", expired, 2, TIME);
    SAMPLE(EXPIRE, BUCKET, .time_ms = TIME, .count = 2);
    ITEMS({.key = B("first"),
           .version = U64(1),
           .modified_ms = U64(2),
           .size_bytes = U64(3),
           .due_ms = U64(4)},
          {.key = B("second"),
           .version = U64(5),
           .modified_ms = U64(6),
           .size_bytes = U64(7),
           .due_ms = U64(8)});
    command_due_rules(out, "bucket", U64(1), U64(2));
    SAMPLE(DUE_RULES, BUCKET, .revision = U64(1), .after = U64(2));
    command_due_times(out, "bucket", U64(1), U64(2), due, 2);
    SAMPLE(DUE_TIMES, BUCKET, .after = U64(1), .upto = U64(2), .count = 2);
    ITEMS({.key = B("first"), .due_ms = U64(3)},
          {.key = B("second"), .due_ms = U64(4)});
}

#define PART \
    .upload = ID("upload"), .number = 0x1234, .etag = B("etag"), .time_ms = TIME

static void uploads(void)
{
    const struct command_part parts[] = {{0x123, "first"}, {0x456, "second"}};

    command_upload_create(out, "bucket", "key", ID("upload"), BLOB("attrs"),
                          TIME);
    SAMPLE(UPLOAD_CREATE, OBJECT, .upload = ID("upload"), .attrs = B("attrs"));
    command_part_put(out, ID("upload"), 0x1234, &large, "etag", "check", TIME);
    SAMPLE(PART_PUT, PART, STORED(MANIFEST), .check = B("check"));
    command_part_put(out, ID("upload"), 0x1234, &small, "etag", NULL, TIME);
    SAMPLE(PART_PUT, PART, INLINE);
    command_part_put(out, ID("upload"), 0x1234, &empty, "etag", NULL, TIME);
    SAMPLE(PART_PUT, PART, .content = B(""));
    command_upload_complete(out, "bucket", "key", ID("upload"), parts, 2,
                            U64(1), &condition, "etag", BLOB("attrs"), TIME);
    SAMPLE(UPLOAD_COMPLETE, WRITTEN, CONDITION, .upload = ID("upload"),
           .part_min = U64(1), .count = 2);
    ITEMS({.number = 0x123, .etag = B("first")},
          {.number = 0x456, .etag = B("second")});
    command_upload_complete(out, "bucket", "key", ID("upload"), parts, 1,
                            U64(1), NULL, "etag", BLOB("attrs"), TIME);
    command_add_more(out, 0, &(struct command_more){DELIVERY});
    SAMPLE(UPLOAD_COMPLETE, WRITTEN, DELIVERY, .upload = ID("upload"),
           .part_min = U64(1), .count = 1);
    ITEMS({.number = 0x123, .etag = B("first")});
    command_upload_abort(out, "bucket", "key", ID("upload"), TIME);
    SAMPLE(UPLOAD_ABORT, OBJECT, .upload = ID("upload"));
}

static const struct command_bundled bundled[] = {
    {U64(2), U64(3), U64(4), {0x01020304, 0x05060708, U64(5)}},
    {U64(6), U64(7), U64(8), {0x090a0b0c, 0x0d0e0f10, U64(9)}}};

static void check_bundled(void)
{
    for (uint32_t i = 0; i < 2; i++) {
        struct command_bundled body;
        const struct command_bundled *have = &body, *want = &bundled[i];

        command_bundled_at(&samples.last, i, &body);
        SAME(body);
        SAME(run_hi);
        SAME(run_lo);
        SAME(slice.at);
        SAME(slice.bytes);
        SAME(slice.crc64);
    }
}

static void bodies(void)
{
    command_body_recode(out, U64(2), 0x1234, U64(3), U64(4), &large, TIME);
    SAMPLE(BODY_RECODE, STORED(MANIFEST), .body = U64(2), .number = 0x1234,
           .run_hi = U64(3), .run_lo = U64(4), .time_ms = TIME);
    command_bundle_move(out, &slice, bundled, 2, TIME);
    SAMPLE(BUNDLE_MOVE, STORED(SLICE), .body = U64(2), .count = 2,
           .time_ms = TIME);
    check_bundled();
    command_bundle_rewrite(out, &slice, bundled, 2, TIME);
    SAMPLE(BUNDLE_REWRITE, STORED(SLICE), .body = U64(2), .count = 2,
           .time_ms = TIME);
    check_bundled();
    command_bundle_hole(out, 0xc5, &slice, TIME);
    SAMPLE(BUNDLE_HOLE, STORED(SLICE), .body = partition_mark(0, 0xc5),
           .time_ms = TIME);
}

#define REQUEST                                                              \
    BUCKET, .key = B("key"), .state = 4, .version = U64(2),                  \
            .field = B("field"), .value = B("value"), .reason = B("reason"), \
            .by = B("by"), .time_ms = TIME
#define PASS .request = U64(1), .time_ms = TIME
#define ERASED_FIRST                                                 \
    {                                                                \
        .key = B("first"), .version = U64(2), .modified_ms = U64(3), \
        .size_bytes = U64(4), .how = 2                               \
    }
#define ERASED_SECOND                                                 \
    {                                                                 \
        .key = B("second"), .version = U64(5), .modified_ms = U64(6), \
        .size_bytes = U64(7), .how = 3                                \
    }
#define PASS_FLAGS_AT 10

static void erasures(void)
{
    const struct command_erase e = {
        "bucket", META_ERASE_SUBJECT, "key", U64(2), "field",
        "value",  "reason",           "by"};
    const struct command_erased items[] = {
        {"first", U64(2), U64(3), U64(4), META_ERASED_BYTES},
        {"second", U64(5), U64(6), U64(7), META_ERASED_MARKER}};
    const uint16_t of[] = {7, 9};

    command_erase_begin(out, &e, TIME);
    SAMPLE(ERASE_BEGIN, REQUEST);
    command_erase_again(out, U64(1), ERASE_AGAIN_LISTED, &e, TIME);
    SAMPLE(ERASE_AGAIN, REQUEST, .request = U64(1), .flags = 3);
    command_erase_some(out, U64(1), true, false, items, 2, TIME);
    SAMPLE(ERASE_SOME, PASS, .begin = true, .sees_copies = true, .count = 2);
    ITEMS(ERASED_FIRST, ERASED_SECOND);
    command_erase_share(out, &samples.last, "bucket", of, 9, false);
    SAMPLE(ERASE_SHARE, BUCKET, PASS, .begin = true, .sees_copies = true,
           .count = 1);
    ITEMS(ERASED_SECOND);
    command_erase_some(out, U64(1), false, true, items, 2, TIME);
    SAMPLE(ERASE_SOME, PASS, .end = true, .sees_copies = true, .count = 2);
    command_erase_share(out, &samples.last, "bucket", of, 7, true);
    SAMPLE(ERASE_SHARE, BUCKET, PASS, .kept = true, .end = true,
           .sees_copies = true, .count = 1);
    ITEMS(ERASED_FIRST);
    /* Older logs lack the flag for copies, which the encoder always sets. */
    command_erase_some(out, U64(1), true, true, items, 1, TIME);
    out->data[PASS_FLAGS_AT] = 3;
    SAMPLE(ERASE_SOME, PASS, .begin = true, .end = true, .count = 1);
    command_erase_place(out, "bucket", U64(1));
    SAMPLE(ERASE_PLACE, BUCKET, .request = U64(1));
    command_erase_cancel(out, U64(1));
    SAMPLE(ERASE_CANCEL, .request = U64(1));
    command_erase_clean(out, U32(1), U64(2));
    SAMPLE(ERASE_CLEAN, .server = U32(1), .request = U64(2));
}

#define AWAY                                                    \
    .id = {1, 2, 3, 4, 5, 6, 7, 8, 0, 0, 0, 9, 10, 11, 12, 13}, \
    .bytes = U32(1), .place = "place", .remote = "remote",      \
    .bucket = "far-bucket", .key = "far-key"

static void check_away(const struct meta_away *want)
{
    struct meta_away away;
    const struct meta_away *have = &away;

    assert_true(command_away_decode(samples.last.content.p,
                                    samples.last.content.len, &away));
    SAME_ID(id, sizeof away.id);
    SAME_ID(place, sizeof away.place);
    SAME_ID(remote, sizeof away.remote);
    SAME_ID(bucket, sizeof away.bucket);
    SAME_ID(key, sizeof away.key);
    SAME_ID(version, sizeof away.version);
    SAME_ID(etag, sizeof away.etag);
    SAME_ID(md5, sizeof away.md5);
    SAME(bytes);
    SAME(sealed);
    SAME(offset);
    SAME(object_bytes);
    SAME(has_md5);
    SAME(piece_shift);
    SAME(wrapped.len);
    SAME(copy.len);
    if (want->wrapped.len > 0) {
        SAME_BYTES(wrapped);
    }
    if (want->copy.len > 0) {
        SAME_BYTES(copy);
    }
}

static const struct command_place place = {.bucket = "bucket",
                                           .key = "key",
                                           .version = U64(1),
                                           .body = U64(2),
                                           .read_attrs = B("read"),
                                           .attrs = B("attrs"),
                                           .part = 0x1234,
                                           .read_manifest = B(OLD_MANIFEST),
                                           .manifest = B(MANIFEST)};

static void place_away(const struct meta_away *a)
{
    struct command_place p = place;
    struct buf manifest = {0};

    command_away_encode(a, &manifest);
    p.manifest =
        (struct command_bytes){(const uint8_t *)manifest.data, manifest.len};
    command_version_place(out, &p, TIME);
    SAMPLE(VERSION_PLACE, PLACE, MOVED, .content = p.manifest);
    check_away(a);
    buf_free(&manifest);
}

static void remote_bytes(void)
{
    struct meta_away sealed = {AWAY, .sealed = true, .piece_shift = 23};
    struct meta_away plain = {AWAY, .version = "far-version",
                              .etag = "far-etag", .offset = U64(3),
                              .object_bytes = U64(4) * 2};
    struct buf manifest = {0};

    command_away_encode(&sealed, &manifest);
    command_away_begin(out, &sealed, TIME);
    SAMPLE(AWAY_BEGIN,
           .content = {(const uint8_t *)manifest.data, manifest.len},
           .time_ms = TIME);
    check_away(&sealed);
    buf_free(&manifest);
    sealed.wrapped = (struct command_bytes)B("wrapped");
    place_away(&sealed);
    sealed.copy = (struct command_bytes)B(MANIFEST);
    place_away(&sealed);
    place_away(&plain);
    plain.has_md5 = true;
    memcpy(plain.md5, ID("md5"), sizeof plain.md5);
    place_away(&plain);
    command_away_change(out, "place", META_AWAY_FIND, ID("ids"), 2);
    SAMPLE(AWAY_CHANGE, .name = B("place"), .state = 4,
           .value = {ID("ids"), 2 * META_AWAY_ID});
    command_away_change(out, "place", META_AWAY_DAMAGE, ID("ids"), 1);
    SAMPLE(AWAY_CHANGE, .name = B("place"), .state = 5,
           .value = {ID("ids"), META_AWAY_ID});
    command_class_put(out, "class", "remote", "read", "document", TIME);
    SAMPLE(CLASS_PUT, .name = B("class"), .field = B("remote"),
           .value = B("read"), .content = B("document"), .time_ms = TIME);
}

static void places(void)
{
    const struct command_place_event event = {EVENT_RESTORED, "class", LATER};
    struct command_place p = place;

    command_version_place(out, &p, TIME);
    SAMPLE(VERSION_PLACE, PLACE, MOVED, .content = B(MANIFEST));
    command_move_repair(out, &p, "check", true, TIME);
    SAMPLE(MOVE_REPAIR, PLACE, MOVED, .content = B(MANIFEST),
           .check = B("check"), .begin = true);
    command_move_repair(out, &p, NULL, false, TIME);
    SAMPLE(MOVE_REPAIR, PLACE, MOVED, .content = B(MANIFEST));
    p.event = &event;
    command_version_place(out, &p, TIME);
    SAMPLE(VERSION_PLACE, PLACE, MOVED, .content = B(MANIFEST), .state = 13,
           .name = B("class"), .expires_ms = LATER);
    p.event = NULL;
    p.manifest = (struct command_bytes){NULL, 0};
    command_version_place(out, &p, TIME);
    SAMPLE(VERSION_PLACE, PLACE, .content = B(""));
}

#define TOLD                                                        \
    BUCKET, .key = B("key"), .version = U64(1), .revision = U64(2), \
            .after = U64(3), .number = U32(4), .reason = B("trouble")
#define WALK                                                            \
    BUCKET, .revision = U64(1), .value = B("reached"), .time_ms = TIME, \
            .count = 2
#define WALKED                                \
    {.key = B("first"), .version = U64(2)},   \
    {                                         \
        .key = B("second"), .version = U64(3) \
    }

static void replication(void)
{
    const struct command_owed owed = {"key",  U64(1), U64(2),
                                      U64(3), U32(4), "trouble"};
    const struct command_walked items[] = {{"first", U64(2)},
                                           {"second", U64(3)}};
    const struct command_again again = {"key", U64(1), U64(2),
                                        META_OWED_NEW | META_OWED_LOCK};

    command_owed_told(out, "bucket", &owed);
    SAMPLE(OWED_TOLD, TOLD);
    command_owed_skipped(out, "bucket", &owed);
    SAMPLE(OWED_SKIPPED, TOLD);
    for (int end = 0; end <= 1; end++) {
        command_owed_walk(out, "bucket", U64(1), "reached", end, false, items,
                          2, TIME);
        SAMPLE(OWED_WALK, WALK, .end = end);
        ITEMS(WALKED);
        command_owed_walk(out, "bucket", U64(1), "reached", end, true, items, 2,
                          TIME);
        SAMPLE(OWED_HISTORY, WALK, .end = end);
        ITEMS(WALKED);
        command_owed_unsent(out, "bucket", U64(1), "reached", end, items, 2,
                            TIME);
        SAMPLE(OWED_UNSENT, WALK, .end = end);
        ITEMS(WALKED);
    }
    command_owed_again(out, "bucket", &again, TIME);
    SAMPLE(OWED_AGAIN, OBJECT, .version = U64(1), .revision = U64(2),
           .flags = 5);
    command_replica_mark(out, "bucket", "key",
                         &(struct command_replica){REPLICA}, MARK_ERASED);
    SAMPLE(REPLICA_MARK, BUCKET, .key = B("key"), .revision = U64(0x11),
           .version = U64(0x12), .after = NEAR_TIME, .flags = 1);
}

static void the_samples_are_those_of_the_golden_file(void **state)
{
    (void)state;
    buckets();
    records();
    shadows();
    objects();
    options();
    deletions();
    uploads();
    bodies();
    erasures();
    remote_bytes();
    places();
    replication();
    assert_samples(GOLDEN);
}

static void note_types(const char *path, bool seen[UINT8_MAX + 1])
{
    struct buf file = {0};
    struct wire_reader r;

    assert_int_equal(fs_read(path, 1 << 20, &file, NULL), 0);
    wire_init(&r, file.data, file.len);
    while (r.left > 0) {
        struct command c;
        size_t len = 0;
        const uint8_t *p = get_blob(&r, META_COMMAND_MAX, &len);

        assert_true(wire_ok(&r));
        assert_int_equal(command_decode(p, len, &c, NULL), 0);
        seen[c.type] = true;
    }
    buf_free(&file);
}

static void every_command_has_a_sample(void **state)
{
    static const int types[] = {
#define X(name, number, format, decode, apply) number,
        COMMAND_TABLE(X)
#undef X
    };
    bool seen[UINT8_MAX + 1] = {false};
    int missing = 0;

    (void)state;
    note_types(GOLDEN, seen);
    note_types(GOLDEN_ADMIN, seen);
    for (size_t i = 0; i < sizeof types / sizeof types[0]; i++) {
        if (!seen[types[i]]) {
            print_error("%s has no golden sample\n", command_name(types[i]));
            missing++;
        }
    }
    assert_int_equal(missing, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_samples_are_those_of_the_golden_file),
        cmocka_unit_test(every_command_has_a_sample),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
