/* command_samples.h: one of each kind of the catalogue's commands, for tests.
 *
 * In a header, because only tests that link meta/ may have it; include it after
 * cmocka.h.
 *
 * Threads: one.
 */
#ifndef GODWIT_TESTS_COMMAND_SAMPLES_H
#define GODWIT_TESTS_COMMAND_SAMPLES_H

#include <stdint.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"

#include "tests/lib/commands.h"

/* Version 1 has the kinds 1 to this. */
#define KINDS 23

static const uint8_t upload[META_UPLOAD_ID] = "0123456789abcde";
static uint8_t manifest[40];

static const uint8_t cluster[META_CLUSTER_ID] = "cluster";
static const uint8_t token[META_TOKEN_HASH] = "token";
static const uint8_t fingerprint[META_FINGERPRINT] = "fingerprint";
static const struct command_drive drives[] = {{1000, "uuid-of-drive-0"},
                                              {UINT32_MAX, "uuid-of-drive-1"}};
static const struct command_server server = {
    .name = BYTES("Node-1.example_a"),
    .address = BYTES("10.0.0.1:7000"),
    .endpoint = BYTES("http://[::1]:9000"),
    .zone = BYTES("hall-2"),
    .roles = META_SERVER_ROLES,
    .fingerprint = fingerprint,
    .format = 3,
    .drives = {.count = 2, .array = drives, .item_size = sizeof *drives}};

static inline void encode_cluster(int type, struct buf *out)
{
    struct command_server_update update = {.address = BYTES("host:1"),
                                           .endpoint = BYTES(""),
                                           .roles = META_SERVER_NODE};

    static const struct command_clock votes[] = {{1, 7}, {5, 1ull << 40}};

    switch (type) {
        case COMMAND_CLOCK_VOTE:
            COMMAND(out, CLOCK_VOTE, .votes = COMMAND_LIST(votes, 2));
            break;
        case COMMAND_CLOCK_FOLLOW:
            COMMAND(out, CLOCK_FOLLOW, .votes = COMMAND_LIST(votes, 2));
            break;
        case COMMAND_CLOCK_SET_BACK:
            COMMAND(out, CLOCK_SET_BACK, .latest_ms = 1ull << 41,
                    .time_ms = 23);
            break;
        case COMMAND_CLUSTER_INIT:
            COMMAND(out, CLUSTER_INIT, .cluster = cluster, .server = server,
                    .time_ms = 20);
            break;
        case COMMAND_TOKEN_CREATE:
            COMMAND(out, TOKEN_CREATE, .token = token, .uses = 5,
                    .expires_ms = 22, .note = bytes_of("f\xc3\xbcr die Halle"),
                    .time_ms = 21);
            break;
        case COMMAND_TOKEN_REVOKE:
            COMMAND(out, TOKEN_REVOKE, .token = token);
            break;
        case COMMAND_SERVER_JOIN:
            COMMAND(out, SERVER_JOIN, .token = token, .server = server,
                    .time_ms = 23);
            break;
        case COMMAND_SERVER_RETURN:
            COMMAND(out, SERVER_RETURN, .token = token, .server = 7,
                    .address = server.address,
                    .fingerprint = server.fingerprint, .format = server.format,
                    .time_ms = 23);
            break;
        case COMMAND_SERVER_UPDATE:
            encode_server_update(out, 7, &update);
            break;
        case COMMAND_SERVER_STATE:
            COMMAND(out, SERVER_STATE, .server = 8,
                    .state = META_SERVER_DRAINING);
            break;
        case COMMAND_SERVER_REMOVE:
            COMMAND(out, SERVER_REMOVE, .server = META_SERVER_ID_MAX,
                    .force = true);
            break;
        case COMMAND_DRIVE_ADD:
            COMMAND(out, DRIVE_ADD, .server = 9, .drive = drives[1],
                    .time_ms = 24);
            break;
        case COMMAND_DRIVE_STATE:
            COMMAND(out, DRIVE_STATE, .drive = META_DRIVE_ID_MAX,
                    .state = META_DRIVE_REMOVED, .epoch = 11);
            break;
        case COMMAND_DRIVE_WEIGHT:
            COMMAND(out, DRIVE_WEIGHT, .drive = 3, .weight = 12);
            break;
        default:
            COMMAND(out, LAYOUT_CHANGE, .epoch = 5, .revision = 1ull << 40,
                    .layout = bytes_of("layout"));
    }
}

static inline void encode_bundle(int type, struct buf *out)
{
    static const struct command_bundled moved[] = {
        {99, 0x1234, 1 << 24, {0, 100, 7}},
        {1ull << 40, 0x1235, 5ull << 24, {100, 156, 1ull << 63}}};
    uint8_t sliced[57] = {3, 4, 2, [8] = 9, [24] = 1, [46] = 1}; /* 256 bytes */
    struct meta_content in_chunk = {
        .size_bytes = 100, .manifest = sliced, .manifest_len = sizeof sliced};

    command_slice_set(sliced, &moved[0].slice);
    if (type == COMMAND_BUNDLE_MOVE) {
        COMMAND(out, BUNDLE_MOVE, .content = command_content(&in_chunk),
                .bodies = COMMAND_LIST(moved, 2), .time_ms = 21);
    } else if (type == COMMAND_BUNDLE_REWRITE) {
        COMMAND(out, BUNDLE_REWRITE, .content = command_content(&in_chunk),
                .bodies = COMMAND_LIST(moved, 2), .time_ms = 21);
    } else {
        COMMAND(out, BUNDLE_HOLE, .partition_id = partition_mark(0, 3),
                .content = command_content(&in_chunk), .time_ms = 22);
    }
}

static inline void encode_link(int type, struct buf *out)
{
    static const struct command_remote remote = {
        .name = BYTES("dr"),
        .url = BYTES("https://there:9000"),
        .region = BYTES("eu"),
        .access_key = BYTES("key"),
        .secret = BYTES("sealed"),
        .users = BYTES("me,you")};
    static const struct command_owed owed = {.key = BYTES("b/\xc3\xa4"),
                                             .version = 5ull << 40,
                                             .number = 1ull << 41,
                                             .again_ms = 1ull << 42,
                                             .fails = 3,
                                             .trouble = BYTES("why")};
    static const struct command_walked walked[] = {{BYTES("a"), 1},
                                                   {BYTES("b"), 5ull << 40}};

    switch (type) {
        case COMMAND_REMOTE_PUT:
            command_remote_put(out, &remote, NULL, 21);
            break;
        case COMMAND_REMOTE_PUT_CA:
            command_remote_put(out, &remote, "certificates\n", 21);
            break;
        case COMMAND_REMOTE_REMOVE:
            COMMAND(out, REMOTE_REMOVE, .name = bytes_of("dr"));
            break;
        case COMMAND_OWED_TOLD:
            COMMAND(out, OWED_TOLD, .bucket = bytes_of("bucket"), .owed = owed);
            break;
        default:
            COMMAND(out, OWED_WALK, .bucket = bytes_of("bucket"),
                    .id = 1ull << 33, .reached = bytes_of("b"), .end = true,
                    .items = COMMAND_LIST(walked, 2), .time_ms = 22);
    }
}

/* One of each kind, with every field set. */
static inline void encode(int type, struct buf *out)
{
    struct meta_condition condition = {.if_match = "*", .if_none_match = "abc"};
    struct meta_content in_row = {.size_bytes = 3, .inline_bytes = "abc"};
    struct meta_content in_run = {.size_bytes = 1 << 20,
                                  .manifest = manifest,
                                  .manifest_len = sizeof manifest};
    const char *keys[] = {"a", "b/\xc3\xa4"};
    const char *etags[] = {NULL, "e2"};
    struct command_part parts[] = {{1, BYTES("p1")}, {7, BYTES("p7")}};
    struct command_expiry expiries[] = {
        {BYTES("a"), META_VERSION_CURRENT, 1, 2, 3},
        {BYTES("b/\xc3\xa4"), 5ull << 40, 1ull << 41, 1ull << 42, UINT64_MAX}};
    struct command_due times[] = {{BYTES("a"), 0},
                                  {BYTES("b/\xc3\xa4"), 1ull << 41}};
    struct command_erase erase = {
        BYTES("bucket"), META_ERASE_SUBJECT, BYTES("key"), 5,
        BYTES("field"),  BYTES("value"),     BYTES("why"), BYTES("who")};
    struct command_erased erased[] = {
        {BYTES("a"), META_VERSION_NULL, 1, 2, META_ERASED_BYTES},
        {BYTES("b"), 5ull << 40, 1ull << 41, 1ull << 42, META_ERASED_KEY}};
    struct command_bucket_shadow shadow = {.bucket = BYTES("bucket"),
                                           .revision = 1ull << 37,
                                           .state = META_SHADOW_CLOSED,
                                           .flags = 5,
                                           .lock = upload};
    uint64_t ids[] = {5, 1ull << 40};
    struct buf some = {0};
    struct command c;

    for (size_t i = 0; i < sizeof manifest; i++) {
        manifest[i] = (uint8_t)i;
    }
    switch (type) {
        case COMMAND_BUCKET_CREATE:
            COMMAND(out, BUCKET_CREATE, .bucket = bytes_of("bucket"),
                    .owner = bytes_of("owner"), .time_ms = 11);
            break;
        case COMMAND_BUCKET_DELETE:
            COMMAND(out, BUCKET_DELETE, .bucket = bytes_of("bucket"));
            break;
        case COMMAND_BUCKET_SHADOW:
            encode_shadow(out, &shadow, NULL);
            break;
        case COMMAND_BUCKET_CLOSE:
            COMMAND(out, BUCKET_CLOSE, .bucket = bytes_of("bucket"),
                    .ticket = 1ull << 36);
            break;
        case COMMAND_BUCKET_CONFIG:
            COMMAND(out, BUCKET_CONFIG, .bucket = bytes_of("bucket"),
                    .kind = META_CONFIG_TAGGING, .value = bytes_of("tags"));
            break;
        case COMMAND_BODY_RECODE:
            COMMAND(out, BODY_RECODE, .body = 99, .part = 7, .run_hi = 0x1234,
                    .run_lo = 1 << 24, .content = command_content(&in_run),
                    .time_ms = 20);
            break;
        case COMMAND_BUNDLE_MOVE:
        case COMMAND_BUNDLE_HOLE:
        case COMMAND_BUNDLE_REWRITE:
            encode_bundle(type, out);
            break;
        case COMMAND_PURGE_ASK:
            COMMAND(out, PURGE_ASK, .task = META_PURGE_WIPE,
                    .upto = 1ull << 35);
            break;
        case COMMAND_PURGE_TELL:
            COMMAND(out, PURGE_TELL, .server = 70000, .step = 1ull << 45,
                    .waiting = bytes_of("drive 3 is down"));
            break;
        case COMMAND_FOLLOW_SET:
            COMMAND(out, FOLLOW_SET, .remote = bytes_of("dr"),
                    .url = bytes_of("https://dr"),
                    .path = bytes_of("bucket/prefix"),
                    .author = bytes_of_buf(
                        &(struct buf){.data = (uint8_t *)"ann", .len = 3}),
                    .time_ms = 1ull << 41);
            break;
        case COMMAND_FOLLOW_STOP:
            COMMAND(out, FOLLOW_STOP, .time_ms = 1ull << 41);
            break;
        case COMMAND_FOLLOW_DONE:
            COMMAND(out, FOLLOW_DONE, .url = bytes_of("https://dr"),
                    .path = bytes_of("bucket"), .copied_ms = 1ull << 41,
                    .wiped = 1ull << 35, .whole = true);
            break;
        case COMMAND_SHARES_RENEW:
            COMMAND(out, SHARES_RENEW, 0);
            break;
        case COMMAND_BACKUP_MADE:
            COMMAND(out, BACKUP_MADE, .entry = 1ull << 35,
                    .made_ms = 1ull << 41);
            break;
        case COMMAND_REMOTE_PUT:
        case COMMAND_REMOTE_PUT_CA:
        case COMMAND_REMOTE_REMOVE:
        case COMMAND_OWED_TOLD:
        case COMMAND_OWED_WALK:
            encode_link(type, out);
            break;
        case COMMAND_OBJECT_PUT:
            COMMAND(out, OBJECT_PUT, .bucket = bytes_of("bucket"),
                    .key = bytes_of("key"),
                    .condition = command_condition(&condition),
                    .content = command_content(&in_row),
                    .etag = bytes_of("etag"), .attrs = bytes_of("attrs"),
                    .time_ms = 12);
            break;
        case COMMAND_OBJECT_DELETE:
            COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("bucket"),
                    .key = bytes_of("key"), .time_ms = 13);
            break;
        case COMMAND_EXPIRE:
            COMMAND(out, EXPIRE, .bucket = bytes_of("bucket"),
                    .items = COMMAND_LIST(expiries, 2), .time_ms = 14);
            break;
        case COMMAND_DUE_RULES:
            COMMAND(out, DUE_RULES, .bucket = bytes_of("bucket"),
                    .rules = 1ull << 63, .position = 1ull << 35);
            break;
        case COMMAND_DUE_TIMES:
            COMMAND(out, DUE_TIMES, .bucket = bytes_of("bucket"),
                    .position = 1ull << 35, .changes = 5,
                    .items = COMMAND_LIST(times, 2));
            break;
        case COMMAND_ERASE_BEGIN:
            COMMAND(out, ERASE_BEGIN, .erase = erase, .time_ms = 21);
            break;
        case COMMAND_ERASE_SOME:
            COMMAND(out, ERASE_SOME, .request = 1ull << 33,
                    .flags = command_erase_flags(true, false),
                    .items = COMMAND_LIST(erased, 2), .time_ms = 22);
            break;
        case COMMAND_ERASE_SHARE:
            COMMAND(&some, ERASE_SOME, .request = 1ull << 33,
                    .flags = command_erase_flags(false, true),
                    .items = COMMAND_LIST(erased, 2), .time_ms = 22);
            assert_int_equal(command_decode(some.data, some.len, &c, NULL), 0);
            command_erase_share(out, &c.as_ERASE_SOME, "bucket",
                                (uint16_t[]){4, 7}, 7, true);
            buf_free(&some);
            break;
        case COMMAND_ERASE_PLACE:
            COMMAND(out, ERASE_PLACE, .bucket = bytes_of("bucket"),
                    .request = 1ull << 32);
            break;
        case COMMAND_ERASE_CANCEL:
            COMMAND(out, ERASE_CANCEL, .request = 1ull << 34);
            break;
        case COMMAND_ERASE_CLEAN:
            COMMAND(out, ERASE_CLEAN, .server = 70000, .upto = 1ull << 35);
            break;
        case COMMAND_OBJECTS_DELETE:
            encode_objects_delete(out, "bucket", keys, etags, 2, 14);
            break;
        case COMMAND_OBJECT_COPY:
            COMMAND(out, OBJECT_COPY, .src_bucket = bytes_of("from"),
                    .src_key = bytes_of("source"), .body = 99,
                    .bucket = bytes_of("bucket"), .key = bytes_of("key"),
                    .condition = command_condition(&condition),
                    .etag = bytes_of("etag"), .attrs = bytes_of("at"),
                    .time_ms = 15);
            break;
        case COMMAND_UPLOAD_CREATE:
            COMMAND(out, UPLOAD_CREATE, .bucket = bytes_of("bucket"),
                    .key = bytes_of("key"), .upload = upload,
                    .attrs = bytes_of("at"), .time_ms = 16);
            break;
        case COMMAND_PART_PUT:
            COMMAND(out, PART_PUT, .upload = upload, .number = 3,
                    .content = command_content(&in_run),
                    .etag = bytes_of("etag"), .check = bytes_of("check"),
                    .time_ms = 17);
            break;
        case COMMAND_UPLOAD_COMPLETE:
            COMMAND(out, UPLOAD_COMPLETE, .bucket = bytes_of("bucket"),
                    .key = bytes_of("key"), .upload = upload,
                    .parts = COMMAND_LIST(parts, 2), .part_min = 5 << 20,
                    .condition = command_condition(&condition),
                    .etag = bytes_of("etag-2"), .time_ms = 18);
            break;
        case COMMAND_UPLOAD_ABORT:
            COMMAND(out, UPLOAD_ABORT, .bucket = bytes_of("bucket"),
                    .key = bytes_of("key"), .upload = upload, .time_ms = 19);
            break;
        case COMMAND_GARBAGE_DONE:
            COMMAND(out, GARBAGE_DONE, .ids = COMMAND_LIST(ids, 2));
            break;
        case COMMAND_LAYOUT_SET:
            COMMAND(out, LAYOUT_SET, .epoch = 4, .layout = bytes_of("layout"));
            break;
        default:
            encode_cluster(type, out);
    }
}

static inline void assert_bytes(const struct command_bytes *b, const char *want)
{
    assert_int_equal(b->len, strlen(want));
    assert_memory_equal(b->p, want, b->len);
}

static inline void must_decode(const struct buf *b, struct command *c)
{
    struct err err = {0};

    if (command_decode(b->data, b->len, c, &err) != 0) {
        fail_msg("%s", err.text);
    }
}

#endif
