/* test_command_batch.c: commands of one entry of the log, and their options.
 *
 * Goal: a batch gives its commands in order, a damaged one none; the bytes of a
 * version never change.
 * Method: golden files of all kinds, as one entry each: the first twelve, and
 * those of the registry; one of the options that stand behind the fields.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "tests/lib/command_samples.h"
#include "tests/lib/commands.h"

#define GOLDEN "tests/golden/commands/v1.bin"
#define GOLDEN_CLUSTER "tests/golden/commands/cluster-v1.bin"
#define GOLDEN_CLOCK "tests/golden/commands/clock-v3.bin"
#define GOLDEN_BUNDLE "tests/golden/commands/bundle-v4.bin"
#define GOLDEN_REWRITE "tests/golden/commands/rewrite-v9.bin"
#define GOLDEN_BACKUP "tests/golden/commands/backup-v9.bin"
#define GOLDEN_PURGE "tests/golden/commands/purge-v9.bin"
#define GOLDEN_FOLLOW "tests/golden/commands/follow-v9.bin"
#define GOLDEN_REMOTE_CA "tests/golden/commands/remote-ca-v9.bin"
#define GOLDEN_RETURN "tests/golden/commands/return-v9.bin"
#define GOLDEN_LINK "tests/golden/commands/link-v5.bin"
#define GOLDEN_MORE "tests/golden/commands/more-v1.bin"
#define FIRST_CLUSTER 13

/* Kinds @from..@to as one entry. */
static uint8_t *batch_of(int from, int to, size_t *len)
{
    struct buf commands[KINDS] = {{0}};
    size_t count = (size_t)(to - from + 1);
    size_t bytes = 0;
    uint8_t *p, *at;

    for (size_t i = 0; i < count; i++) {
        encode(from + (int)i, &commands[i]);
        bytes += commands[i].len;
    }
    *len = command_batch_size(count, bytes);
    p = mem_alloc(*len);
    at = command_batch_head(p, count);
    for (size_t i = 0; i < count; i++) {
        at = command_batch_put(at, commands[i].data, commands[i].len);
        buf_free(&commands[i]);
    }
    assert_true((size_t)(at - p) <= *len);
    return p;
}

static void a_batch_gives_its_commands_in_order(void **state)
{
    size_t len;
    uint8_t *p = batch_of(1, KINDS, &len);
    struct command_batch b;
    struct command_bytes bytes;
    int n = 0;

    (void)state;
    assert_int_equal(len % 8, 0);
    assert_int_equal(command_batch_open(&b, p, len, NULL), 0);
    while (command_batch_next(&b, &bytes)) {
        struct command c;
        n++;
        assert_int_equal(command_decode(bytes.p, bytes.len, &c, NULL), 0);
        assert_int_equal(c.type, n);
    }
    assert_int_equal(n, KINDS);
    free(p);
}

static void a_damaged_batch_is_corrupt(void **state)
{
    size_t len;
    uint8_t *p = batch_of(1, KINDS, &len);
    struct command_batch b;

    (void)state;
    for (size_t n = 0; n + 8 < len; n++) {
        assert_int_equal(command_batch_open(&b, p, n, NULL), ERR_CORRUPT);
    }
    p[0] ^= 1;
    assert_int_equal(command_batch_open(&b, p, len, NULL), ERR_CORRUPT);
    p[0] ^= 1;
    store_u32(p + 4, 0);
    assert_int_equal(command_batch_open(&b, p, len, NULL), ERR_CORRUPT);
    store_u32(p + 4, COMMAND_BATCH_MAX + 1);
    assert_int_equal(command_batch_open(&b, p, len, NULL), ERR_CORRUPT);
    store_u32(p + 4, KINDS - 1); /* something is left over */
    assert_int_equal(command_batch_open(&b, p, len, NULL), ERR_CORRUPT);
    free(p);
}

static void assert_golden(const char *path, int from, int to)
{
    struct buf have = {0};
    size_t len;
    uint8_t *p = batch_of(from, to, &len);

    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(path, p, len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(path, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, len);
    assert_memory_equal(have.data, p, len);
    buf_free(&have);
    free(p);
}

static void the_golden_files_are_written_and_read_the_same(void **state)
{
    (void)state;
    assert_golden(GOLDEN, 1, FIRST_CLUSTER - 1);
    assert_golden(GOLDEN_CLUSTER, FIRST_CLUSTER, KINDS);
    assert_golden(GOLDEN_CLOCK, COMMAND_CLOCK_VOTE, COMMAND_CLOCK_SET_BACK);
    assert_golden(GOLDEN_BUNDLE, COMMAND_BUNDLE_MOVE, COMMAND_BUNDLE_HOLE);
    assert_golden(GOLDEN_REWRITE, COMMAND_BUNDLE_REWRITE,
                  COMMAND_BUNDLE_REWRITE);
    assert_golden(GOLDEN_BACKUP, COMMAND_BACKUP_MADE, COMMAND_BACKUP_MADE);
    assert_golden(GOLDEN_FOLLOW, COMMAND_FOLLOW_SET, COMMAND_FOLLOW_DONE);
    assert_golden(GOLDEN_PURGE, COMMAND_PURGE_ASK, COMMAND_PURGE_TELL);
    assert_golden(GOLDEN_REMOTE_CA, COMMAND_REMOTE_PUT_CA,
                  COMMAND_REMOTE_PUT_CA);
    assert_golden(GOLDEN_RETURN, COMMAND_SERVER_RETURN, COMMAND_SERVER_RETURN);
    assert_golden(GOLDEN_LINK, COMMAND_REMOTE_PUT, COMMAND_OWED_WALK);
}

static void options_stand_behind_the_fields_of_any_command(void **state)
{
    static const uint64_t versions[] = {META_VERSION_NULL, 77};
    const char *keys[] = {"a", "b"};
    struct command_more more = {.version = 5,
                                .versions = bytes_at(versions, sizeof versions),
                                .tags = bytes_of(""),
                                .lock = META_LOCK_COMPLIANCE,
                                .retain_ms = 9,
                                .hold = true,
                                .bypass = true,
                                .locked = true};
    struct buf b = {0};
    struct command c;
    size_t fields;

    (void)state;
    buf_str(&b, "before"); /* a command may be one of several in a buf */
    encode_objects_delete(&b, "bucket", keys, NULL, 2, 14);
    fields = b.len - 6;
    command_add_more(&b, 6, &more);
    assert_int_equal(command_decode(b.data + 6, b.len - 6, &c, NULL), 0);
    assert_int_equal(c.more.version, 5);
    assert_int_equal(c.more.versions.len, sizeof versions);
    assert_int_equal(load_u64(c.more.versions.p + 8), 77);
    assert_non_null(c.more.tags.p);
    assert_int_equal(c.more.tags.len, 0);
    assert_int_equal(c.more.lock, META_LOCK_COMPLIANCE);
    assert_int_equal(c.more.retain_ms, 9);
    assert_true(c.more.hold && c.more.bypass && c.more.locked);
    /* The first option has 1 + 4 + 8 bytes. */
    for (size_t len = fields + 1; len < fields + 13; len++) {
        assert_int_equal(command_decode(b.data + 6, len, &c, NULL),
                         ERR_BAD_INPUT);
    }
    b.data[6 + fields + 13] = 1; /* the same option again */
    assert_int_equal(command_decode(b.data + 6, b.len - 6, &c, NULL),
                     ERR_BAD_INPUT);
    b.data[6 + fields + 13] = 99;
    assert_int_equal(command_decode(b.data + 6, b.len - 6, &c, NULL),
                     ERR_BAD_INPUT);
    buf_free(&b);

    more.versions = bytes_of(NULL);
    command_object_set(&b, COMMAND_OBJECT_RETAIN, "bucket", "key", &more, 8);
    must_decode(&b, &c);
    assert_int_equal(c.type, COMMAND_OBJECT_RETAIN);
    assert_int_equal(c.time_ms, 8);
    b.data[b.len - 5 - 5 - 5 - 9] = 3; /* the mode */
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_free(&b);
}

/* One of each command that takes options, each option at least once. */
static void encode_more(int i, struct buf *out)
{
    static const uint64_t versions[] = {META_VERSION_NULL, 7 << 20};
    static const enum command_type sets[] = {
        COMMAND_OBJECT_TAGS, COMMAND_OBJECT_RETAIN, COMMAND_OBJECT_HOLD};
    const char *keys[] = {"a", "b"};
    struct command_more more = {.lock = META_LOCK_NONE};

    switch (i) {
        case 0:
            COMMAND(out, BUCKET_CREATE, .bucket = bytes_of("bucket"),
                    .owner = bytes_of("owner"), .time_ms = 1);
            more.locked = true;
            break;
        case 1:
            encode_objects_delete(out, "bucket", keys, NULL, 2, 2);
            more.versions = bytes_at(versions, sizeof versions);
            more.bypass = true;
            break;
        case 2:
            COMMAND(out, UPLOAD_CREATE, .bucket = bytes_of("bucket"),
                    .key = bytes_of("key"), .upload = upload,
                    .attrs = bytes_of("at"), .time_ms = 3);
            more.tags = bytes_of("a=1&b=2");
            more.lock = META_LOCK_COMPLIANCE;
            more.retain_ms = 1798761600000;
            more.hold = true;
            break;
        case 6:
            encode_object_attrs(out, "bucket", "key", 9 << 20, "read", 4,
                                "attrs", 5, 5);
            return;
        default:
            more.version = 9 << 20;
            command_object_set(out, sets[i - 3], "bucket", "key", &more, 4);
            return;
    }
    command_add_more(out, 0, &more);
}

static void the_golden_file_of_options_is_written_and_read_the_same(
    void **state)
{
    struct buf all = {0}, one = {0}, have = {0};

    (void)state;
    for (int i = 0; i < 7; i++) {
        struct command c;
        buf_clear(&one);
        encode_more(i, &one);
        must_decode(&one, &c);
        put_blob(&all, one.data, one.len);
    }
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(GOLDEN_MORE, all.data, all.len, 0644, NULL),
                         0);
    }
    assert_int_equal(fs_read(GOLDEN_MORE, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, all.len);
    assert_memory_equal(have.data, all.data, all.len);
    buf_free(&all);
    buf_free(&one);
    buf_free(&have);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_batch_gives_its_commands_in_order),
        cmocka_unit_test(a_damaged_batch_is_corrupt),
        cmocka_unit_test(the_golden_files_are_written_and_read_the_same),
        cmocka_unit_test(options_stand_behind_the_fields_of_any_command),
        cmocka_unit_test(
            the_golden_file_of_options_is_written_and_read_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
