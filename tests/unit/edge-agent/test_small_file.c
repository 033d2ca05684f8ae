/* test_small_file.c: the agent's small binary files.
 *
 * Goal: each layout has the bytes that released agents wrote, and every kind of
 * damage is noticed. Method: real files, of which each byte is flipped or cut.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/link/small_file.h"
#include "tests/lib/temp_dir.h"

#define BODY "abcdefgh"

static const struct small_format list = {
    .damage = "a list is damaged", .bytes_max = 16, .entry_bytes = 4};
static const struct small_format summed = {.damage = "a table is damaged",
                                           .bytes_max = 16,
                                           .sum = SMALL_FILE_SUM_FIRST,
                                           .head_bytes = 8};
static const struct small_format marked = {.damage = "a record is damaged",
                                           .bytes_max = 32,
                                           .magic = 0x54535754, /* "TWST" */
                                           .sum = SMALL_FILE_SUM_LAST};

static char *folder, *path;
static struct buf file;

static int set_up(void **state)
{
    (void)state;
    folder = temp_dir_new();
    path = mem_printf("%s/file", folder);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    buf_free(&file);
    free(path);
    temp_dir_free(folder);
    return 0;
}

static void save(const struct small_format *f)
{
    struct buf body = {0};

    buf_str(&body, BODY);
    assert_int_equal(small_file_save(f, folder, path, &body, NULL), 0);
    buf_free(&body);
    buf_clear(&file);
    assert_int_equal(fs_read(path, 100, &file, NULL), 0);
}

/* Loads the first @len bytes of the file. */
static void expect(const struct small_format *f, size_t len, int code,
                   const char *text)
{
    struct buf body = {0};

    assert_int_equal(fs_write(path, file.data, len, 0600, NULL), 0);
    assert_int_equal(small_file_load(f, path, &body, NULL), code);
    assert_string_equal(body.len > 0 ? (char *)body.data : "", text);
    buf_free(&body);
}

static void each_layout_has_its_released_bytes(void **state)
{
    (void)state;
    save(&list);
    assert_string_equal((char *)file.data, BODY);
    expect(&list, 8, 0, BODY);
    save(&summed);
    assert_int_equal(load_u32(file.data), crc32c(0, BODY, 8));
    assert_string_equal((char *)file.data + 4, BODY);
    expect(&summed, 12, 0, BODY);
    save(&marked);
    assert_memory_equal(file.data, "TWST\1\0\0\0" BODY, 16);
    assert_int_equal(load_u32(file.data + 16), crc32c(0, file.data, 16));
    expect(&marked, 20, 0, BODY);
}

static void a_checksum_finds_each_flip_and_each_cut(void **state)
{
    const struct small_format *formats[] = {&summed, &marked};

    (void)state;
    for (size_t i = 0; i < 2; i++) {
        save(formats[i]);
        for (size_t at = 0; at < file.len; at++) {
            expect(formats[i], at, ERR_CORRUPT, "");
            file.data[at] ^= 1;
            expect(formats[i], file.len, ERR_CORRUPT, "");
            file.data[at] ^= 1;
        }
    }
}

static void a_cut_list_keeps_its_whole_entries(void **state)
{
    (void)state;
    save(&list);
    expect(&list, 7, 0, "abcd");
    buf_str(&file, BODY "more");
    expect(&list, file.len, ERR_CORRUPT, "");
}

static void a_missing_or_newer_file_is_not_damaged(void **state)
{
    struct buf body = {0};

    (void)state;
    assert_int_equal(small_file_load(&marked, path, &body, NULL),
                     ERR_NOT_FOUND);
    assert_false(small_file_overwrite(&marked, path, &body, false));
    save(&marked);
    file.data[4] = 2;
    store_u32(file.data + 16, crc32c(0, file.data, 16));
    expect(&marked, file.len, ERR_VERSION, "");
}

static void a_number_comes_back_unless_it_is_too_large(void **state)
{
    struct buf numbers = {0};
    struct small_codec c = {.out = &numbers};

    (void)state;
    assert_int_equal(small_file_number(&c, 7, 7), 7);
    assert_int_equal(small_file_number(&c, 8, 8), 8);
    c.out = NULL;
    wire_init(&c.in, numbers.data, numbers.len);
    assert_int_equal(small_file_number(&c, 0, 7), 7);
    assert_true(wire_ok(&c.in));
    assert_int_equal(small_file_number(&c, 1, 7), 0);
    assert_false(wire_ok(&c.in));
    buf_free(&numbers);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(each_layout_has_its_released_bytes),
        TEST(a_checksum_finds_each_flip_and_each_cut),
        TEST(a_cut_list_keeps_its_whole_entries),
        TEST(a_missing_or_newer_file_is_not_damaged),
        cmocka_unit_test(a_number_comes_back_unless_it_is_too_large),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
