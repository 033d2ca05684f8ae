/* test_drive_order.c: which folder is which drive.
 *
 * Goal: a drive finds its place in any order, an empty folder keeps the one it
 * had, and folders that endanger data are refused.
 * Method: a table of folders, for a server with the drives 7, 8 and 9.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "store/open/drive_order.h"

static const uint8_t cluster[16] = {1};
static const struct drive_places places = {cluster, 3, {7, 8, 9}};

/* A folder is a digit for that drive, "x" for drive 7 of another store, "-" for
 * a new empty folder, or a letter from "a" for an empty one with a last place.
 */
static int decide(const char *text, struct drive_order *out, struct err *err)
{
    struct drive_folder folders[8];

    for (size_t i = 0; i < strlen(text); i++) {
        char c = text[i];
        bool ours = c >= '0' && c <= '9';
        folders[i] = (struct drive_folder){
            .path = "folder",
            .peek = {.is_drive = ours || c == 'x',
                     .id = (uint16_t)(ours ? c - '0' : 7),
                     .cluster = {ours}},
            .last_place =
                (uint16_t)(c >= 'a' && c <= 'c' ? c - 'a' : DRIVE_ORDER_NONE)};
    }
    return drive_order_decide(&places, folders, strlen(text), out, err);
}

static void folders_find_their_places(void **state)
{
    static const char *const rows[][3] = {
        /* given, the folders in order, their places */
        {"789", "789", "012"},    {"978", "789", "012"},
        {"-97", "7-9", "012"},    {"c8a", "a8c", "012"},
        {"a97", "7a9", "012"},    {"-987", "789-", "0123"},
        {"-a97", "7a9-", "0123"}, {"98", "89.", "120"},
        {"c7", "7c.", "021"},     {"", "...", "012"},
    };

    (void)state;
    for (size_t r = 0; r < sizeof rows / sizeof rows[0]; r++) {
        char folders[8] = {0}, numbers[8] = {0};
        struct drive_order order;
        assert_int_equal(decide(rows[r][0], &order, NULL), 0);
        for (size_t i = 0; i < order.count; i++) {
            size_t n = order.folders[i], place = order.places[i];
            folders[i] = (char)(n == DRIVE_ORDER_NONE ? '.' : rows[r][0][n]);
            numbers[i] = (char)('0' + place);
            assert_int_equal(order.ids[i],
                             place < 3 ? 7 + place : DRIVE_ORDER_NONE);
        }
        assert_string_equal(folders, rows[r][1]);
        assert_string_equal(numbers, rows[r][2]);
    }
}

static void copies_and_strangers_are_refused(void **state)
{
    static const char *const rows[][2] = {
        {"787", "both hold drive 7"},
        {"x89", "a drive of another cluster"},
        {"738", "holds drive 3, which is not among this server's 3 drives"},
    };

    (void)state;
    for (size_t r = 0; r < sizeof rows / sizeof rows[0]; r++) {
        struct drive_order order;
        struct err err;
        assert_int_equal(decide(rows[r][0], &order, &err), ERR_MISMATCH);
        assert_non_null(strstr(err.text, rows[r][1]));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(folders_find_their_places),
        cmocka_unit_test(copies_and_strangers_are_refused),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
