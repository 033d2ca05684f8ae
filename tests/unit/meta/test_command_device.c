/* test_command_device.c: commands of devices as bytes.
 *
 * Goal: what was encoded is decoded; nothing else is; the bytes stay what they
 * are. Method: every field looked at, every cut refused, a golden file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/wire.h"
#include "meta/command/command_decode.h"
#include "meta/format.h"
#include "meta/tables/devices/command_device.h"
#include "tests/lib/commands.h"

#define GOLDEN "tests/golden/commands/device-v1.bin"
#define GOLDEN_FLEET "tests/golden/commands/fleet-v1.bin"
#define KINDS 9
#define KINDS_FLEET 4 /* follow the others */

static const uint8_t code[META_CODE_HASH] = "code";
static const uint8_t key[META_FINGERPRINT] = "key";

static void encode(int i, struct buf *out)
{
    struct command_more more = {.device = 5, .sequence = 9, .floor = 3};
    const struct command_device_group group = {
        BYTES("g"), BYTES("{}"), BYTES("{ }"), code, 77, 500};

    buf_clear(out);
    switch (i) {
        case 0:
            COMMAND(out, DEVICE_PUT, .device.name = bytes_of("dev"),
                    .device.policy = bytes_of("policy"),
                    .device.settings = bytes_of("{}"), .device.code_hash = code,
                    .device.expires_ms = 77, .time_ms = 12);
            break;
        case 1:
            COMMAND(out, DEVICE_PUT, .device.name = bytes_of("dev"),
                    .time_ms = 12);
            break;
        case 2:
            COMMAND(out, DEVICE_ENROLL, .code_hash = code, .fingerprint = key,
                    .time_ms = 13);
            break;
        case 3:
            COMMAND(out, DEVICE_KEY, .number = 5, .fingerprint = key,
                    .time_ms = 14);
            break;
        case 4:
            COMMAND(out, DEVICE_REVOKE, .name = bytes_of("dev"), .time_ms = 15);
            break;
        case 5:
            COMMAND(out, DEVICE_REMOVE, .name = bytes_of("dev"));
            break;
        case 6:
            COMMAND(out, DEVICE_REPORT, .number = 5,
                    .report = bytes_at("{\"a\":1}", 7), .time_ms = 16);
            break;
        case 7:
            COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("bucket"),
                    .key = bytes_of("k"), .time_ms = 17);
            command_add_more(out, 0, &more);
            break;
        case 9:
            COMMAND(out, DEVICE_GROUP_PUT, .group = group, .time_ms = 18);
            break;
        case 10:
            COMMAND(out, DEVICE_GROUP_REMOVE, .name = bytes_of("g"),
                    .time_ms = 19);
            break;
        case 11:
            COMMAND(out, DEVICE_JOIN, .name = bytes_of("dev"),
                    .policy = bytes_of("policy"), .settings = bytes_of("{}"),
                    .code_hash = code, .fingerprint = key, .time_ms = 20);
            break;
        case 12:
            more.mark = 1ull << 62;
            COMMAND(out, OBJECT_DELETE, .bucket = bytes_of("bucket"),
                    .key = bytes_of("k"), .time_ms = 17);
            command_add_more(out, 0, &more);
            break;
        default:
            COMMAND(out, DEVICE_END, .number = 1ull << 40);
    }
}

static void must_decode(const struct buf *b, struct command *c)
{
    struct err err = {0};

    if (command_decode(b->data, b->len, c, &err) != 0) {
        fail_msg("%s", err.text);
    }
}

static void what_was_encoded_is_decoded(void **state)
{
    struct buf b = {0};
    struct command c;

    (void)state;
    encode(0, &b);
    must_decode(&b, &c);
    assert_memory_equal(c.as_DEVICE_PUT.device.name.p, "dev", 3);
    assert_memory_equal(c.as_DEVICE_PUT.device.policy.p, "policy", 6);
    assert_int_equal(c.as_DEVICE_PUT.device.settings.len, 2);
    assert_memory_equal(c.as_DEVICE_PUT.device.code_hash, code, sizeof code);
    assert_int_equal(c.as_DEVICE_PUT.device.expires_ms, 77);
    assert_int_equal(c.time_ms, 12);
    encode(1, &b);
    must_decode(&b, &c);
    assert_null(c.as_DEVICE_PUT.device.code_hash);
    encode(2, &b);
    must_decode(&b, &c);
    assert_memory_equal(c.as_DEVICE_ENROLL.code_hash, code, sizeof code);
    assert_memory_equal(c.as_DEVICE_ENROLL.fingerprint, key, sizeof key);
    encode(3, &b);
    must_decode(&b, &c);
    assert_int_equal(c.as_DEVICE_KEY.number, 5);
    encode(6, &b);
    must_decode(&b, &c);
    assert_int_equal(c.as_DEVICE_REPORT.report.len, 7);
    encode(7, &b);
    must_decode(&b, &c);
    assert_int_equal(c.more.device, 5);
    assert_int_equal(c.more.sequence, 9);
    assert_int_equal(c.more.floor, 3);
    encode(8, &b);
    must_decode(&b, &c);
    assert_int_equal(c.as_DEVICE_END.number, 1ull << 40);
    for (int i = 0; i < KINDS + KINDS_FLEET; i++) {
        encode(i, &b);
        must_decode(&b, &c);
        assert_int_equal(c.format, i < KINDS ? 1 : 7);
    }
    assert_int_equal(c.more.mark, 1ull << 62);
    buf_free(&b);
}

static void nothing_shorter_or_longer_is_a_command(void **state)
{
    struct buf b = {0};
    struct command c;

    (void)state;
    for (int i = 0; i < KINDS + KINDS_FLEET - 1; i++) {
        encode(i, &b);
        for (size_t len = 0; len < b.len; len++) {
            /* a delivery without its device is a command of somebody else */
            if (i != 7 || len != b.len - 29) {
                assert_int_not_equal(command_decode(b.data, len, &c, NULL), 0);
            }
        }
        buf_char(&b, 0);
        assert_int_not_equal(command_decode(b.data, b.len, &c, NULL), 0);
    }
    buf_free(&b);
}

/* The last 24 bytes of a delivery are device, sequence and floor. */
static int with_delivery(uint64_t device, uint64_t sequence, uint64_t floor)
{
    struct buf b = {0};
    struct command c;
    int rc;

    encode(7, &b);
    store_u64(b.data + b.len - 24, device);
    store_u64(b.data + b.len - 16, sequence);
    store_u64(b.data + b.len - 8, floor);
    rc = command_decode(b.data, b.len, &c, NULL);
    buf_free(&b);
    return rc;
}

static void a_delivery_has_a_device_and_a_number(void **state)
{
    struct command_more more = {.device = 5, .sequence = 9, .floor = 3};
    struct buf b = {0};
    struct command c;

    (void)state;
    assert_int_equal(with_delivery(1, 1, 1), 0);
    assert_int_equal(with_delivery(0, 1, 1), ERR_BAD_INPUT);
    assert_int_equal(with_delivery(1, 0, 0), ERR_BAD_INPUT);
    assert_int_equal(with_delivery(1, 2, 3), 0); /* given up meanwhile */
    assert_int_equal(with_delivery(1, 2, UINT64_MAX), ERR_BAD_INPUT);
    assert_int_equal(with_delivery(1, UINT64_MAX, 1), ERR_BAD_INPUT);
    COMMAND(&b, BUCKET_DELETE,
            .bucket = bytes_of("bucket")); /* devices do not do that */
    command_add_more(&b, 0, &more);
    assert_int_equal(command_decode(b.data, b.len, &c, NULL), ERR_BAD_INPUT);
    buf_free(&b);
}

static void assert_golden(const char *path, int from, int to)
{
    struct buf all = {0}, one = {0}, have = {0};

    for (int i = from; i < to; i++) {
        encode(i, &one);
        put_blob(&all, one.data, one.len);
    }
    if (getenv("GOLDEN_WRITE") != NULL) {
        assert_int_equal(fs_write(path, all.data, all.len, 0644, NULL), 0);
    }
    assert_int_equal(fs_read(path, 1 << 20, &have, NULL), 0);
    assert_int_equal(have.len, all.len);
    assert_memory_equal(have.data, all.data, all.len);
    buf_free(&all);
    buf_free(&one);
    buf_free(&have);
}

static void the_golden_file_is_written_and_read_the_same(void **state)
{
    (void)state;
    assert_golden(GOLDEN, 0, KINDS);
    assert_golden(GOLDEN_FLEET, KINDS, KINDS + KINDS_FLEET);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_was_encoded_is_decoded),
        cmocka_unit_test(nothing_shorter_or_longer_is_a_command),
        cmocka_unit_test(a_delivery_has_a_device_and_a_number),
        cmocka_unit_test(the_golden_file_is_written_and_read_the_same),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
