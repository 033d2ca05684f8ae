/* test_file_volume.c: udev's records give the bytes that the disk itself has.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/link/file_volume.h"

static void a_record_gives_its_uuid_or_nothing(void **state)
{
    static const struct {
        const char *text, *bytes;
        size_t len;
    } rows[] = {
        {"S:disk/by-uuid/x\nE:ID_FS_UUID=12AB-00FF\nE:ID_FS_TYPE=exfat\n",
         "\x12\xab\x00\xff", 4},
        {"E:ID_FS_UUID=00010203-0405-0607-0809-0a0b0c0d0e0f\n",
         "\0\1\2\3\4\5\6\7\10\11\12\13\14\15\16\17", 16},
        {"E:ID_FS_UUID=00010203-0405-0607-0809-0a0b0c0d0e0f10\n", "", 0},
        {"E:ID_FS_UUID_ENC=12AB-00FF\n", "", 0},
        {"E:ID_FS_UUID=12AB-00F\n", "", 0},
        {"E:ID_FS_UUID=12AB-", "", 0},
        {"E:ID_FS_UUID=\n", "", 0},
        {"", "", 0},
    };

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        uint8_t out[FILE_SERIAL_MAX] = {0};

        assert_int_equal(file_volume_parse_udev(rows[i].text, out),
                         rows[i].len);
        assert_memory_equal(out, rows[i].bytes, rows[i].len);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_record_gives_its_uuid_or_nothing),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
