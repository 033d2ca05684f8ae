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
#include "meta/command/command.h"
#include "meta/command/command_backup.h"
#include "meta/command/command_bundle.h"
#include "meta/command/command_decode.h"
#include "meta/command/command_follow.h"
#include "meta/command/command_link.h"
#include "meta/command/command_purge.h"
#include "meta/command/command_shares.h"

/* Version 1 has the kinds 1 to this. */
#define KINDS 23

static const uint8_t upload[META_UPLOAD_ID] = "0123456789abcde";
static uint8_t manifest[40];

static const uint8_t cluster[META_CLUSTER_ID] = "cluster";
static const uint8_t token[META_TOKEN_HASH] = "token";
static const uint8_t fingerprint[META_FINGERPRINT] = "fingerprint";
static const struct command_drive drives[] = {{1000, "uuid-of-drive-0"},
                                              {UINT32_MAX, "uuid-of-drive-1"}};
static const struct command_server server = {.name = "Node-1.example_a",
                                             .address = "10.0.0.1:7000",
                                             .endpoint = "http://[::1]:9000",
                                             .zone = "hall-2",
                                             .roles = META_SERVER_ROLES,
                                             .fingerprint = fingerprint,
                                             .format = 3,
                                             .drives = drives,
                                             .drive_count = 2};

static inline void encode_cluster(int type, struct buf *out)
{
    struct command_server_update update = {
        .address = "host:1", .endpoint = "", .roles = META_SERVER_NODE};

    static const struct command_clock votes[] = {{1, 7}, {5, 1ull << 40}};

    switch (type) {
        case COMMAND_CLOCK_VOTE:
            command_clock_vote(out, votes, 2);
            break;
        case COMMAND_CLOCK_FOLLOW:
            command_clock_follow(out, votes, 2);
            break;
        case COMMAND_CLOCK_SET_BACK:
            command_clock_set_back(out, 1ull << 41, 23);
            break;
        case COMMAND_CLUSTER_INIT:
            command_cluster_init(out, cluster, &server, 20);
            break;
        case COMMAND_TOKEN_CREATE:
            command_token_create(out, token, 5, 22, "f\xc3\xbcr die Halle", 21);
            break;
        case COMMAND_TOKEN_REVOKE:
            command_token_revoke(out, token);
            break;
        case COMMAND_SERVER_JOIN:
            command_server_join(out, token, &server, 23);
            break;
        case COMMAND_SERVER_RETURN:
            command_server_return(out, token, 7, &server, 23);
            break;
        case COMMAND_SERVER_UPDATE:
            command_server_update(out, 7, &update);
            break;
        case COMMAND_SERVER_STATE:
            command_server_state(out, 8, META_SERVER_DRAINING);
            break;
        case COMMAND_SERVER_REMOVE:
            command_server_remove(out, META_SERVER_ID_MAX, true);
            break;
        case COMMAND_DRIVE_ADD:
            command_drive_add(out, 9, &drives[1], 24);
            break;
        case COMMAND_DRIVE_STATE:
            command_drive_state(out, META_DRIVE_ID_MAX, META_DRIVE_REMOVED, 11,
                                false);
            break;
        case COMMAND_DRIVE_WEIGHT:
            command_drive_weight(out, 3, 12);
            break;
        default:
            command_layout_change(out, 5, 1ull << 40, "layout", 6);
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
        command_bundle_move(out, &in_chunk, moved, 2, 21);
    } else if (type == COMMAND_BUNDLE_REWRITE) {
        command_bundle_rewrite(out, &in_chunk, moved, 2, 21);
    } else {
        command_bundle_hole(out, 3, &in_chunk, 22);
    }
}

static inline void encode_link(int type, struct buf *out)
{
    static const struct command_remote remote = {.name = "dr",
                                                 .url = "https://there:9000",
                                                 .region = "eu",
                                                 .access_key = "key",
                                                 .secret = "sealed",
                                                 .secret_len = 6,
                                                 .users = "me,you"};
    static const struct command_owed owed = {.key = "b/\xc3\xa4",
                                             .version = 5ull << 40,
                                             .number = 1ull << 41,
                                             .again_ms = 1ull << 42,
                                             .fails = 3,
                                             .trouble = "why"};
    static const struct command_walked walked[] = {{"a", 1}, {"b", 5ull << 40}};

    switch (type) {
        case COMMAND_REMOTE_PUT:
            command_remote_put(out, &remote, 21);
            break;
        case COMMAND_REMOTE_PUT_CA: {
            struct command_remote with_ca = remote;
            with_ca.ca = "certificates\n";
            command_remote_put(out, &with_ca, 21);
            break;
        }
        case COMMAND_REMOTE_REMOVE:
            command_remote_remove(out, "dr");
            break;
        case COMMAND_OWED_TOLD:
            command_owed_told(out, "bucket", &owed);
            break;
        default:
            command_owed_walk(out, "bucket", 1ull << 33, "b", true, false,
                              walked, 2, 22);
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
    struct command_part parts[] = {{1, "p1"}, {7, "p7"}};
    struct command_expiry expiries[] = {
        {"a", META_VERSION_CURRENT, 1, 2, 3},
        {"b/\xc3\xa4", 5ull << 40, 1ull << 41, 1ull << 42, UINT64_MAX}};
    struct command_due times[] = {{"a", 0}, {"b/\xc3\xa4", 1ull << 41}};
    struct command_erase erase = {
        "bucket", META_ERASE_SUBJECT, "key", 5, "field", "value", "why", "who"};
    struct command_erased erased[] = {
        {"a", META_VERSION_NULL, 1, 2, META_ERASED_BYTES},
        {"b", 5ull << 40, 1ull << 41, 1ull << 42, META_ERASED_KEY}};
    struct command_shadow shadow = {.bucket = "bucket",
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
            command_bucket_create(out, "bucket", "owner", 11);
            break;
        case COMMAND_BUCKET_DELETE:
            command_bucket_delete(out, "bucket");
            break;
        case COMMAND_BUCKET_SHADOW:
            command_bucket_shadow(out, &shadow);
            break;
        case COMMAND_BUCKET_CLOSE:
            command_bucket_close(out, "bucket", 1ull << 36);
            break;
        case COMMAND_BUCKET_CONFIG:
            command_bucket_config(out, "bucket", META_CONFIG_TAGGING, "tags",
                                  4);
            break;
        case COMMAND_BODY_RECODE:
            command_body_recode(out, 99, 7, 0x1234, 1 << 24, &in_run, 20);
            break;
        case COMMAND_BUNDLE_MOVE:
        case COMMAND_BUNDLE_HOLE:
        case COMMAND_BUNDLE_REWRITE:
            encode_bundle(type, out);
            break;
        case COMMAND_PURGE_ASK:
            command_purge_ask(out, META_PURGE_WIPE, 1ull << 35);
            break;
        case COMMAND_PURGE_TELL:
            command_purge_tell(out, 70000, 1ull << 45, "drive 3 is down");
            break;
        case COMMAND_FOLLOW_SET:
            command_follow_set(
                out, "dr", "https://dr", "bucket/prefix",
                &(struct buf){.data = (uint8_t *)"ann", .len = 3}, 1ull << 41);
            break;
        case COMMAND_FOLLOW_STOP:
            command_follow_stop(out, 1ull << 41);
            break;
        case COMMAND_FOLLOW_DONE:
            command_follow_done(out, "https://dr", "bucket", 1ull << 41,
                                1ull << 35, true);
            break;
        case COMMAND_SHARES_RENEW:
            command_shares_renew(out);
            break;
        case COMMAND_BACKUP_MADE:
            command_backup_made(out, 1ull << 35, 1ull << 41);
            break;
        case COMMAND_REMOTE_PUT:
        case COMMAND_REMOTE_PUT_CA:
        case COMMAND_REMOTE_REMOVE:
        case COMMAND_OWED_TOLD:
        case COMMAND_OWED_WALK:
            encode_link(type, out);
            break;
        case COMMAND_OBJECT_PUT:
            command_object_put(out, "bucket", "key", &condition, &in_row,
                               "etag", "attrs", 5, 12);
            break;
        case COMMAND_OBJECT_DELETE:
            command_object_delete(out, "bucket", "key", NULL, 13);
            break;
        case COMMAND_EXPIRE:
            command_expire(out, "bucket", expiries, 2, 14);
            break;
        case COMMAND_DUE_RULES:
            command_due_rules(out, "bucket", 1ull << 63, 1ull << 35);
            break;
        case COMMAND_DUE_TIMES:
            command_due_times(out, "bucket", 1ull << 35, 5, times, 2);
            break;
        case COMMAND_ERASE_BEGIN:
            command_erase_begin(out, &erase, 21);
            break;
        case COMMAND_ERASE_SOME:
            command_erase_some(out, 1ull << 33, true, false, erased, 2, 22);
            break;
        case COMMAND_ERASE_SHARE:
            command_erase_some(&some, 1ull << 33, false, true, erased, 2, 22);
            assert_int_equal(command_decode(some.data, some.len, &c, NULL), 0);
            command_erase_share(out, &c, "bucket", (uint16_t[]){4, 7}, 7, true);
            buf_free(&some);
            break;
        case COMMAND_ERASE_PLACE:
            command_erase_place(out, "bucket", 1ull << 32);
            break;
        case COMMAND_ERASE_CANCEL:
            command_erase_cancel(out, 1ull << 34);
            break;
        case COMMAND_ERASE_CLEAN:
            command_erase_clean(out, 70000, 1ull << 35);
            break;
        case COMMAND_OBJECTS_DELETE:
            command_objects_delete(out, "bucket", keys, etags, 2, 14);
            break;
        case COMMAND_OBJECT_COPY:
            command_object_copy(out, "from", "source", 99, "bucket", "key",
                                &condition, "etag", "at", 2, 15);
            break;
        case COMMAND_UPLOAD_CREATE:
            command_upload_create(out, "bucket", "key", upload, "at", 2, 16);
            break;
        case COMMAND_PART_PUT:
            command_part_put(out, upload, 3, &in_run, "etag", "check", 17);
            break;
        case COMMAND_UPLOAD_COMPLETE:
            command_upload_complete(out, "bucket", "key", upload, parts, 2,
                                    5 << 20, &condition, "etag-2", NULL, 0, 18);
            break;
        case COMMAND_UPLOAD_ABORT:
            command_upload_abort(out, "bucket", "key", upload, 19);
            break;
        case COMMAND_GARBAGE_DONE:
            command_garbage_done(out, ids, 2);
            break;
        case COMMAND_LAYOUT_SET:
            command_layout_set(out, 4, "layout", 6);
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
