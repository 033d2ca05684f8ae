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
#include "meta/command/partition.h"
#include "meta/tables/buckets/command_record.h"
#include "meta/tables/classes/command_away.h"
#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/events/event.h"
#include "meta/tables/moves/command_move.h"
#include "meta/tables/objects/command_bundle.h"
#include "meta/tables/replication/command_link.h"
#include "meta/tables/replication/command_mend.h"
#include "meta/tables/usage/command_usage.h"
#include "tests/lib/command_golden.h"
#include "tests/lib/commands.h"

#define GOLDEN "tests/golden/commands/all-data-v9.bin"
#define GOLDEN_ADMIN "tests/golden/commands/all-admin-v9.bin"

/* Commands look only at a manifest's version, run and slice. */
#define MANIFEST "\1 a manifest of version one, with its run"
#define OLD_MANIFEST                   \
    "\1 header"                        \
    "\x31\x77\x66\x55\x44\x33\x22\x11" \
    "\x32\x77\x66\x55\x44\x33\x22\x11"
#define SLICE \
    "\3 a manifest of version three, which is a slice of a shared chunk"
/* U64(0x31) and U64(0x32) in the log. */

#define REPLICA                                                       \
    .site = U64(0x11), .origin = U64(0x12), .modified_ms = NEAR_TIME, \
    .here = U64(0x13), .stamp = U64(0x14)

static const struct meta_condition condition = {"match", "none-match"};
static const struct meta_content empty = {.size_bytes = 0};
static const struct meta_content small = {.size_bytes = 6,
                                          .inline_bytes = "inline"};
static const struct meta_content large = {U64(1), NULL, BLOB(MANIFEST)};
static const struct meta_content slice = {U64(1), NULL, BLOB(SLICE)};
static const struct command_actor actor = {U32(1),       "request", "user",
                                           "access-key", "address", NULL};

static void buckets(void)
{
    COMMAND(out, BUCKET_CREATE, .bucket = bytes_of("bucket"),
            .owner = bytes_of("owner"), .time_ms = TIME);
    sample();
    COMMAND(out, BUCKET_CREATE, .bucket = bytes_of("bucket"),
            .owner = bytes_of("owner"), .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.locked = true});
    sample();
    COMMAND(out, BUCKET_CREATE, .bucket = bytes_of("bucket"),
            .owner = bytes_of("owner"), .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.versioned = true});
    sample();
    COMMAND(out, BUCKET_DELETE, .bucket = bytes_of("bucket"));
    sample();
    for (int named = 0; named <= 1; named++) {
        COMMAND(out, BUCKET_DELETE, .bucket = bytes_of("bucket"));
        command_add_more(out, 0, &(struct command_more){.ticket = U64(1)});
        if (named) {
            command_add_actor(out, 0, &actor);
        }
        sample();
    }
    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of("bucket"),
            .kind = META_CONFIG_CORS, .value = bytes_of("value"));
    sample();
    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of("bucket"),
            .kind = META_CONFIG_CORS);
    sample();
    COMMAND(out, BUCKET_CLOSE, .bucket = bytes_of("bucket"), .ticket = U64(1));
    sample();
    COMMAND(out, BUCKET_SHARE, .bucket = bytes_of("bucket"), .site = U64(1));
    sample();
    COMMAND(out, MOVE_WATCH, .bucket = bytes_of("bucket"), .on = true);
    sample();
    COMMAND(out, MOVE_WATCH, .bucket = bytes_of("bucket"));
    sample();
}

static void records(void)
{
    uint8_t digest[DIGEST_MAX];

    digest_of(DIGEST_SHA256, BLOB("read"), digest);
    command_bucket_record(out, "bucket", META_RECORD_MOVE, BUF("read"),
                          BUF("value"), "note", TIME);
    sample();
    digest_of(DIGEST_SHA256, BLOB(""), digest);
    command_bucket_record(out, "bucket", META_RECORD_POLICY, &(struct buf){0},
                          BUF("value"), "note", TIME);
    sample();
}

static void shadows(void)
{
    struct command_bucket_shadow s = {.bucket = BYTES("bucket"),
                                      .revision = U64(1),
                                      .state = META_SHADOW_CLOSED,
                                      .flags = 0x35};

    encode_shadow(out, &s, NULL);
    sample();
    encode_shadow(out, &s, &(struct command_more){.owner = BYTES("owner")});
    sample();
    encode_shadow(out, &s, &(struct command_more){.policy = BYTES("policy")});
    sample();
    encode_shadow(out, &s, &(struct command_more){.rules = BYTES("rules")});
    sample();
    s.lock = ID("lock");
    encode_shadow(out, &s,
                  &(struct command_more){.rules = BYTES("rules"),
                                         .policy = BYTES("policy"),
                                         .owner = BYTES("owner")});
    sample();
}

static void put(const struct meta_condition *c,
                const struct meta_content *content)
{
    COMMAND(out, OBJECT_PUT, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .condition = command_condition(c),
            .content = command_content(content), .etag = bytes_of("etag"),
            .attrs = bytes_of("attrs"), .time_ms = TIME);
}

static void objects(void)
{
    put(&condition, &large);
    sample();
    put(&(struct meta_condition){.if_match = "match"}, &small);
    sample();
    put(&(struct meta_condition){.if_none_match = "*"}, &slice);
    sample();
    put(NULL, &empty);
    sample();
    COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .condition = command_condition(&condition),
            .time_ms = TIME);
    sample();
    COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .time_ms = TIME);
    sample();
    COMMAND(out, OBJECT_COPY, .src_bucket = bytes_of("from-bucket"),
            .src_key = bytes_of("from-key"), .body = U64(1),
            .bucket = bytes_of("bucket"), .key = bytes_of("key"),
            .condition = command_condition(&condition),
            .etag = bytes_of("etag"), .attrs = bytes_of("attrs"),
            .time_ms = TIME);
    sample();
    COMMAND(out, OBJECT_COPY, .src_bucket = bytes_of("from-bucket"),
            .src_key = bytes_of("from-key"), .body = U64(1),
            .bucket = bytes_of("bucket"), .key = bytes_of("key"),
            .etag = bytes_of("etag"), .attrs = bytes_of("attrs"),
            .time_ms = TIME);
    sample();
    command_object_set(
        out, COMMAND_OBJECT_TAGS, "bucket", "key",
        &(struct command_more){.version = U64(1), .tags = bytes_of("tags")},
        TIME);
    sample();
    command_object_set(out, COMMAND_OBJECT_TAGS, "bucket", "key",
                       &(struct command_more){.tags = bytes_of("")}, TIME);
    sample();
    command_object_set(
        out, COMMAND_OBJECT_RETAIN, "bucket", "key",
        &(struct command_more){
            .lock = META_LOCK_GOVERNANCE, .retain_ms = LATER, .bypass = true},
        TIME);
    sample();
    command_object_set(out, COMMAND_OBJECT_HOLD, "bucket", "key",
                       &(struct command_more){.hold = true}, TIME);
    sample();
    command_object_set(out, COMMAND_OBJECT_HOLD, "bucket", "key",
                       &(struct command_more){.hold = false}, TIME);
    sample();
    encode_object_attrs(out, "bucket", "key", U64(1), BLOB("read"),
                        BLOB("attrs"), TIME);
    sample();
    encode_object_attrs(out, "bucket", "key", META_VERSION_CURRENT,
                        BLOB("read"), BLOB("attrs"), TIME);
    sample();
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
    sample();
    put_with(&(struct command_more){.copied = true});
    sample();
    put_with(&(struct command_more){DELIVERY});
    sample();
    put(NULL, &small);
    command_add_more(out, 0, &(struct command_more){.upload = ID("upload")});
    sample();
    put(NULL, &small);
    command_add_actor(out, 0, &actor);
    sample();
    /* This sample fixes the order of the options. */
    put_with(&(struct command_more){MANY_OPTIONS, .tags = bytes_of("tags")});
    command_add_more(out, 0, &(struct command_more){.upload = ID("upload")});
    command_add_actor(out, 0, &actor);
    sample();
    put_with(&(struct command_more){.replica = r});
    sample();
    assert_int_equal(samples.last.more.replica.name, name);
    r.moved = true;
    encode_object_attrs(out, "bucket", "key", 0, BLOB("read"), BLOB("attrs"),
                        TIME);
    command_add_more(out, 0, &(struct command_more){.replica = r});
    sample();
    COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .time_ms = TIME);
    command_add_more(
        out, 0,
        &(struct command_more){.replica = {REPLICA, .how = REPLICA_ERASE}});
    sample();
}

static void deletions(void)
{
    const char *const keys[] = {"first", "second"}, *const etags[] = {"etag",
                                                                      NULL};
    const uint64_t ids[] = {U64(0x31), U64(0x32)};
    const struct command_expiry expired[] = {
        {BYTES("first"), U64(1), U64(2), U64(3), U64(4)},
        {BYTES("second"), U64(5), U64(6), U64(7), U64(8)}};
    const struct command_due due[] = {{BYTES("first"), U64(3)},
                                      {BYTES("second"), U64(4)}};
    struct buf both = {0};

    encode_objects_delete(out, "bucket", keys, etags, 2, TIME);
    sample();
    encode_objects_delete(&both, "bucket", keys, NULL, 2, TIME);
    command_add_more(
        &both, 0,
        &(struct command_more){.versions = bytes_at(ids, sizeof ids),
                               .bypass = true});
    buf_append(out, both.data, both.len);
    sample();
    command_select(out, &samples.last, (const uint16_t[]){7, 9}, 9);
    sample();
    buf_free(&both);
    COMMAND(out, GARBAGE_DONE, .ids = COMMAND_LIST(ids, 2));
    sample();
    COMMAND(out, EXPIRE, .bucket = bytes_of("bucket"),
            .items = COMMAND_LIST(expired, 2), .time_ms = TIME);
    sample();
    COMMAND(out, DUE_RULES, .bucket = bytes_of("bucket"), .rules = U64(1),
            .position = U64(2));
    sample();
    COMMAND(out, DUE_TIMES, .bucket = bytes_of("bucket"), .position = U64(1),
            .changes = U64(2), .items = COMMAND_LIST(due, 2));
    sample();
}

static void uploads(void)
{
    const struct command_part parts[] = {{0x123, BYTES("first")},
                                         {0x456, BYTES("second")}};

    COMMAND(out, UPLOAD_CREATE, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .upload = ID("upload"),
            .attrs = bytes_of("attrs"), .time_ms = TIME);
    sample();
    COMMAND(out, PART_PUT, .upload = ID("upload"), .number = 0x1234,
            .content = command_content(&large), .etag = bytes_of("etag"),
            .check = bytes_of("check"), .time_ms = TIME);
    sample();
    COMMAND(out, PART_PUT, .upload = ID("upload"), .number = 0x1234,
            .content = command_content(&small), .etag = bytes_of("etag"),
            .time_ms = TIME);
    sample();
    COMMAND(out, PART_PUT, .upload = ID("upload"), .number = 0x1234,
            .content = command_content(&empty), .etag = bytes_of("etag"),
            .time_ms = TIME);
    sample();
    COMMAND(out, UPLOAD_COMPLETE, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .upload = ID("upload"),
            .parts = COMMAND_LIST(parts, 2), .part_min = U64(1),
            .condition = command_condition(&condition),
            .etag = bytes_of("etag"), .attrs = bytes_of("attrs"),
            .time_ms = TIME);
    sample();
    COMMAND(out, UPLOAD_COMPLETE, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .upload = ID("upload"),
            .parts = COMMAND_LIST(parts, 1), .part_min = U64(1),
            .etag = bytes_of("etag"), .attrs = bytes_of("attrs"),
            .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){DELIVERY});
    sample();
    COMMAND(out, UPLOAD_ABORT, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .upload = ID("upload"), .time_ms = TIME);
    sample();
}

static const struct command_bundled bundled[] = {
    {U64(2), U64(3), U64(4), {0x01020304, 0x05060708, U64(5)}},
    {U64(6), U64(7), U64(8), {0x090a0b0c, 0x0d0e0f10, U64(9)}}};

static void bodies(void)
{
    COMMAND(out, BODY_RECODE, .body = U64(2), .part = 0x1234, .run_hi = U64(3),
            .run_lo = U64(4), .content = command_content(&large),
            .time_ms = TIME);
    sample();
    COMMAND(out, BUNDLE_MOVE, .content = command_content(&slice),
            .bodies = COMMAND_LIST(bundled, 2), .time_ms = TIME);
    sample();
    COMMAND(out, BUNDLE_REWRITE, .content = command_content(&slice),
            .bodies = COMMAND_LIST(bundled, 2), .time_ms = TIME);
    sample();
    COMMAND(out, BUNDLE_HOLE, .partition_id = partition_mark(0, 0xc5),
            .content = command_content(&slice), .time_ms = TIME);
    sample();
}

#define PASS_FLAGS_AT 10

static void erasures(void)
{
    const struct command_erase e = {
        BYTES("bucket"), META_ERASE_SUBJECT, BYTES("key"),    U64(2),
        BYTES("field"),  BYTES("value"),     BYTES("reason"), BYTES("by")};
    const struct command_erased items[] = {
        {BYTES("first"), U64(2), U64(3), U64(4), META_ERASED_BYTES},
        {BYTES("second"), U64(5), U64(6), U64(7), META_ERASED_MARKER}};
    const uint16_t of[] = {7, 9};

    COMMAND(out, ERASE_BEGIN, .erase = e, .time_ms = TIME);
    sample();
    COMMAND(out, ERASE_AGAIN, .request = U64(1), .mode = ERASE_AGAIN_LISTED,
            .erase = e, .created_ms = TIME);
    sample();
    COMMAND(out, ERASE_SOME, .request = U64(1),
            .flags = command_erase_flags(true, false),
            .items = COMMAND_LIST(items, 2), .time_ms = TIME);
    sample();
    command_erase_share(out, &samples.last.as_ERASE_SOME, "bucket", of, 9,
                        false);
    sample();
    COMMAND(out, ERASE_SOME, .request = U64(1),
            .flags = command_erase_flags(false, true),
            .items = COMMAND_LIST(items, 2), .time_ms = TIME);
    sample();
    command_erase_share(out, &samples.last.as_ERASE_SOME, "bucket", of, 7,
                        true);
    sample();
    /* Older logs lack the flag for copies, which the encoder always sets. */
    COMMAND(out, ERASE_SOME, .request = U64(1),
            .flags = command_erase_flags(true, true),
            .items = COMMAND_LIST(items, 1), .time_ms = TIME);
    out->data[PASS_FLAGS_AT] = 3;
    sample();
    COMMAND(out, ERASE_PLACE, .bucket = bytes_of("bucket"), .request = U64(1));
    sample();
    COMMAND(out, ERASE_CANCEL, .request = U64(1));
    sample();
    COMMAND(out, ERASE_CLEAN, .server = U32(1), .upto = U64(2));
    sample();
}

#define AWAY                                                    \
    .id = {1, 2, 3, 4, 5, 6, 7, 8, 0, 0, 0, 9, 10, 11, 12, 13}, \
    .bytes = U32(1), .place = "place", .remote = "remote",      \
    .bucket = "far-bucket", .key = "far-key"

static struct command_version_place place(struct command_bytes manifest)
{
    struct command_version_place p = {.bucket = BYTES("bucket"),
                                      .key = BYTES("key"),
                                      .version = U64(1),
                                      .body = U64(2),
                                      .read_attrs = BYTES("read"),
                                      .attrs = BYTES("attrs"),
                                      .part = 0x1234,
                                      .time_ms = TIME};

    command_place_swap(&p, bytes_of(OLD_MANIFEST), manifest);
    return p;
}

static void place_away(const struct meta_away *a)
{
    struct command_version_place p;
    struct buf manifest = {0};

    command_away_encode(a, &manifest);
    p = place(bytes_of_buf(&manifest));
    command_encode(out, COMMAND_VERSION_PLACE, &p);
    sample();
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
    sample();
    buf_free(&manifest);
    sealed.wrapped = bytes_of("wrapped");
    place_away(&sealed);
    sealed.copy = bytes_of(MANIFEST);
    place_away(&sealed);
    place_away(&plain);
    plain.has_md5 = true;
    memcpy(plain.md5, ID("md5"), sizeof plain.md5);
    place_away(&plain);
    COMMAND(out, AWAY_CHANGE, .place = bytes_of("place"),
            .change = META_AWAY_FIND,
            .ids = bytes_at(ID("ids"), 2 * META_AWAY_ID));
    sample();
    COMMAND(out, AWAY_CHANGE, .place = bytes_of("place"),
            .change = META_AWAY_DAMAGE,
            .ids = bytes_at(ID("ids"), META_AWAY_ID));
    sample();
    COMMAND(out, CLASS_PUT, .name = bytes_of("class"),
            .remote = bytes_of("remote"), .read = bytes_of("read"),
            .document = bytes_of("document"), .time_ms = TIME);
    sample();
}

static void places(void)
{
    const struct command_place_event event = {EVENT_RESTORED, BYTES("class"),
                                              LATER};
    struct command_version_place p = place(bytes_of(MANIFEST));

    command_encode(out, COMMAND_VERSION_PLACE, &p);
    sample();
    COMMAND(out, MOVE_REPAIR, .place = p, .check = bytes_of("check"),
            .proven = true);
    sample();
    COMMAND(out, MOVE_REPAIR, .place = p);
    sample();
    p.flags = PLACE_HAS_EVENT;
    p.event = event;
    command_encode(out, COMMAND_VERSION_PLACE, &p);
    sample();
    p = place(bytes_of(NULL));
    command_encode(out, COMMAND_VERSION_PLACE, &p);
    sample();
}

static void reseals(void)
{
    const struct command_resealed old = {U64(1) >> 2, U64(2), BYTES("read")};
    const struct command_part parts[] = {{1, BYTES("first")},
                                         {2, BYTES("second")}};
    const struct command_object_put put = {
        .bucket = BYTES("bucket"),
        .key = BYTES("key"),
        .etag = BYTES("etag"),
        .attrs = BYTES("attrs"),
        .content = {COMMAND_INLINE, 5, BYTES("bytes")},
        .time_ms = TIME};
    const struct command_upload_complete complete = {
        .bucket = BYTES("bucket"),
        .key = BYTES("key"),
        .etag = BYTES("etag"),
        .attrs = BYTES("attrs"),
        .upload = (const uint8_t *)"0123456789abcdef",
        .part_min = U64(3),
        .time_ms = TIME,
        .parts = COMMAND_LIST(parts, 2)};

    COMMAND(out, OBJECT_RESEAL, .put = put, .old = old);
    sample();
    COMMAND(out, UPLOAD_RESEAL, .complete = complete, .old = old);
    sample();
}

static void replication(void)
{
    const struct command_owed owed = {BYTES("key"), U64(1), U64(2),
                                      U64(3),       U32(4), BYTES("trouble")};
    const struct command_walked items[] = {{BYTES("first"), U64(2)},
                                           {BYTES("second"), U64(3)}};
    const struct command_again again = {BYTES("key"), U64(1), U64(2),
                                        META_OWED_NEW | META_OWED_LOCK};

    COMMAND(out, OWED_TOLD, .bucket = bytes_of("bucket"), .owed = owed);
    sample();
    COMMAND(out, OWED_SKIPPED, .bucket = bytes_of("bucket"), .owed = owed);
    sample();
    for (int end = 0; end <= 1; end++) {
        COMMAND(out, OWED_WALK, .bucket = bytes_of("bucket"), .id = U64(1),
                .reached = bytes_of("reached"), .end = end,
                .items = COMMAND_LIST(items, 2), .time_ms = TIME);
        sample();
        COMMAND(out, OWED_HISTORY, .bucket = bytes_of("bucket"), .id = U64(1),
                .reached = bytes_of("reached"), .end = end,
                .items = COMMAND_LIST(items, 2), .time_ms = TIME);
        sample();
        COMMAND(out, OWED_UNSENT, .bucket = bytes_of("bucket"), .id = U64(1),
                .reached = bytes_of("reached"), .end = end,
                .items = COMMAND_LIST(items, 2), .time_ms = TIME);
        sample();
    }
    COMMAND(out, OWED_AGAIN, .bucket = bytes_of("bucket"), .again = again,
            .time_ms = TIME);
    sample();
    COMMAND(out, REPLICA_MARK, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"),
            .site = (struct command_replica){REPLICA}.site,
            .origin = (struct command_replica){REPLICA}.origin,
            .modified_ms = (struct command_replica){REPLICA}.modified_ms,
            .mark = MARK_ERASED);
    sample();
}

static void locks(void)
{
    const struct command_deleted key = {.key = bytes_of("key")};

    COMMAND(out, OWED_LOCK, .bucket = bytes_of("bucket"), .key = key.key,
            .number = 7, .time_ms = TIME);
    sample();
    COMMAND(out, OWED_LOCKS, .bucket = bytes_of("bucket"), .time_ms = TIME);
    sample();
    COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of("bucket"),
            .kind = META_CONFIG_STORE_POLICY);
    command_add_more(out, 0, &(struct command_more){.keeps_link = true});
    sample();
    COMMAND(out, OBJECTS_DELETE, .bucket = bytes_of("bucket"),
            .keys = COMMAND_LIST(&key, 1), .time_ms = TIME);
    command_add_more(out, 0, &(struct command_more){.itemized = true});
    command_add_actor(out, 0, &(struct command_actor){.session = "who"});
    sample();
}

static void ledger(void)
{
    static const uint8_t id[META_ERASE_DIGEST] = "the id of a version";
    const struct command_bytes key = bytes_of("key"), none = bytes_of("");
    const struct command_fact fact = {id, 3, true};
    const struct command_doomed doomed = {key, 4, TIME, 3, false, true};
    const struct command_listed listed = {key, bytes_of("etag"),  5, 4,
                                          6,   META_ERASED_SHARED};
    const struct command_waiting waiting = {
        key, 7, 4, TIME, 6, 8, META_ERASED_BYTES, true};

    COMMAND(out, ERASE_REQUEST, .time_ms = TIME,
            .erase = {bytes_of("bucket"), META_ERASE_KEY, key, 4, none, none,
                      none, none});
    sample();
    COMMAND(out, ERASE_SOME, .request = 3, .flags = ERASE_RECORDS_COPIES - 1,
            .time_ms = TIME);
    sample();
    COMMAND(out, ERASE_RESERVE, .request = 3, .time_ms = TIME);
    sample();
    COMMAND(out, ERASE_INTERIM, .id = 9, .request = 3, .time_ms = TIME);
    sample();
    COMMAND(out, LEDGER_ADD, .items = COMMAND_LIST(&fact, 1));
    sample();
    COMMAND(out, LEDGER_ERASE, .bucket = bytes_of("bucket"), .time_ms = TIME,
            .items = COMMAND_LIST(&doomed, 1));
    sample();
    COMMAND(out, RECEIPT_ERASED, .request = 3,
            .items = COMMAND_LIST(&listed, 1));
    sample();
    COMMAND(out, RECEIPT_WAITING, .request = 3,
            .items = COMMAND_LIST(&waiting, 1));
    sample();
    COMMAND(out, RECEIPT_RESULT, 3, true, META_ERASE_DONE, 4, TIME, TIME + 1, 5,
            6, 7, 8, 9, 10, id);
    sample();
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
    reseals();
    put_with(&(struct command_more){.replica = {REPLICA}, .ordered = true});
    sample();
    locks();
    ledger();
    put_with(&(struct command_more){.replica = {REPLICA}, .with_rules = true});
    sample();
    COMMAND(out, REPLICA_LACKING, .bucket = bytes_of("bucket"),
            .key = bytes_of("key"), .version = 0x31, .lacking = true);
    sample();
    COMMAND(out, FOLDERS_NOTE, .bucket = bytes_of("bucket"));
    sample();
    COMMAND(out, FOLDERS_FORGET, .rows = 7);
    sample();
    COMMAND(out, ERASE_SOME, .request = 3, .flags = ERASE_ALL_FLAGS,
            .time_ms = TIME);
    sample();
    put_with(&(struct command_more){.replica = {REPLICA}, .readmitted = true});
    sample();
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
#define X(name, number, ...) number,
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
            print_error("%s has no golden sample\n",
                        command_row(types[i])->name);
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
