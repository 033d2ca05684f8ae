/* test_name_file.c: a device's name from a file.
 *
 * Goal: the files that boards really have give a name, and no file gives a name
 * that many devices would share. Method: tables of contents.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "edge-agent/name_file.h"

struct row {
    const char *bytes;
    size_t len;
    const char *result;
};
#define ROW(bytes, result) {bytes, sizeof bytes - 1, result}
#define SIXTEEN "0123456789abcdef"
#define LONGEST SIXTEEN SIXTEEN SIXTEEN SIXTEEN

static void real_files_give_their_names(void **)
{
    static const struct row rows[] = {
        ROW("10000000a1b2c3d4\0", "10000000a1b2c3d4"),
        ROW("1421021012345\0\0\0", "1421021012345"),
        ROW("PF2ABCDE        \n", "PF2ABCDE"),
        ROW("\xef\xbb\xbf SN_7.1\r\n", "SN_7.1"),
        ROW("SN7\n\0\xff\xff\xff", "SN7"),
        ROW("b8:27:eb:00:00:01\n", "b8-27-eb-00-00-01"),
        ROW(LONGEST "\n", LONGEST),
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char name[NAME_FILE_NAME_MAX + 1];

        assert_int_equal(
            name_file_parse(rows[i].bytes, rows[i].len, name, nullptr), 0);
        assert_string_equal(name, rows[i].result);
    }
}

static void other_files_are_refused_with_the_reason(void **)
{
    static const struct row rows[] = {
        ROW("", "no name"),
        ROW("\0\n\xff", "no name"),
        ROW("To Be Filled By O.E.M.\n", "one word"),
        ROW("one\ntwo\n", "one word"),
        ROW("raspberrypi\0bcm2711\0", "one word"),
        ROW("a/b", "one word"),
        ROW("..", "one word"),
        ROW(LONGEST "0", "one word"),
        ROW("0000000000000000\0", "placeholder"),
        ROW("00:00:00:00:00:00\n", "placeholder"),
        ROW("uninitialized\n", "placeholder"),
    };

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        char name[NAME_FILE_NAME_MAX + 1] = "untouched";
        struct err err = {};

        assert_int_equal(
            name_file_parse(rows[i].bytes, rows[i].len, name, &err),
            ERR_BAD_INPUT);
        assert_non_null(strstr(err.text, rows[i].result));
        assert_string_equal(name, "untouched");
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(real_files_give_their_names),
        cmocka_unit_test(other_files_are_refused_with_the_reason),
    };

    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
