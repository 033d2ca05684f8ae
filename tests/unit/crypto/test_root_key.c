/* test_root_key.c: the keys that wrap master keys, as text.
 *
 * Goal: keys come back as they were written, in order, for their owner alone;
 * of what is replaced nothing stays; a text that holds none is refused by its
 * line. Method: files in a folder of the test's own; scrypt against a vector
 * that Python's hashlib gave.
 */
#include <fcntl.h>
#include <linux/capability.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "crypto/root_key.h"
#include "tests/lib/temp_dir.h"

static char *make_dir(void)
{
    return temp_dir_new();
}

static void keys_come_back_as_they_were(void **state)
{
    char *dir = make_dir(), *path = mem_printf("%s/master.key", dir);
    struct root_keys keys = {.count = 2}, got;
    struct stat st;

    (void)state;
    for (int i = 0; i < ROOT_KEY; i++) {
        keys.key[0][i] = (uint8_t)(7 * i);
        keys.key[1][i] = (uint8_t)(9 * i);
    }
    assert_int_equal(root_keys_load(path, NULL, &got, NULL), ERR_NOT_FOUND);
    assert_int_equal(root_keys_save(path, &keys, NULL), 0);
    assert_int_equal(root_keys_load(path, NULL, &got, NULL), 0);
    assert_int_equal(got.count, 2);
    assert_memory_equal(got.key, keys.key, (size_t)2 * ROOT_KEY);
    assert_int_equal(stat(path, &st), 0);
    assert_int_equal(st.st_mode & 0777, 0600);
    assert_int_equal(st.st_size, 2 * 65);
    temp_dir_free(dir);
    free(path);
}

/* Replaces a file of this @mode, and returns whether its bytes are zeros. */
static bool is_overwritten(mode_t mode)
{
    static const uint8_t zeros[65];
    char *dir = make_dir(), *path = mem_printf("%s/master.key", dir);
    struct root_keys keys = {.count = 1, .key = {{1, 2, 3}}};
    uint8_t old[100];
    int fd;

    assert_int_equal(root_keys_save(path, &keys, NULL), 0);
    assert_int_equal(chmod(path, mode), 0);
    fd = open(path, O_RDONLY); /* to look at it afterwards */
    keys.key[0][0] = 9;
    assert_int_equal(root_keys_save(path, &keys, NULL), 0);
    assert_int_equal(read(fd, old, sizeof old), sizeof zeros);
    close(fd);
    temp_dir_free(dir);
    free(path);
    return memcmp(old, zeros, sizeof zeros) == 0;
}

/* Root may write to any file, so the test gives up that right for a while. */
static void what_is_replaced_is_overwritten(void **state)
{
    struct __user_cap_header_struct head = {_LINUX_CAPABILITY_VERSION_3, 0};
    struct __user_cap_data_struct before[2], fewer[2];

    (void)state;
    assert_int_equal(syscall(SYS_capget, &head, before), 0);
    memcpy(fewer, before, sizeof fewer);
    fewer[0].effective &= ~(1u << CAP_DAC_OVERRIDE);
    assert_int_equal(syscall(SYS_capset, &head, fewer), 0);
    assert_true(is_overwritten(0600));
    assert_true(is_overwritten(0400));
    assert_int_equal(syscall(SYS_capset, &head, before), 0);
}

static void a_copy_by_a_hard_link_keeps_its_key(void **state)
{
    char *dir = make_dir(), *path = mem_printf("%s/master.key", dir);
    char *copy = mem_printf("%s/copy", dir);
    struct root_keys keys = {.count = 1, .key = {{1, 2, 3}}}, got;

    (void)state;
    assert_int_equal(root_keys_save(path, &keys, NULL), 0);
    assert_int_equal(link(path, copy), 0);
    keys.key[0][0] = 9;
    assert_int_equal(root_keys_save(path, &keys, NULL), 0);
    assert_int_equal(root_keys_load(copy, NULL, &got, NULL), 0);
    assert_int_equal(got.key[0][0], 1);
    temp_dir_free(dir);
    free(copy);
    free(path);
}

static void what_an_interrupted_save_left_is_overwritten(void **state)
{
    static const char *const strangers[] = {
        "master.key.tmp", "master.key.my-copy-of-today.tmp",
        "master.key.0123456789abcdef.tmp.kept",
        "second.key.0123456789abcdef.tmp"};
    char *dir = make_dir(), *path = mem_printf("%s/master.key", dir);
    char *left = mem_printf("%s.0123456789abcdef.tmp", path);
    char *link_path = mem_printf("%s/old", dir);
    struct root_keys keys = {.count = 1, .key = {{1, 2, 3}}};
    struct buf old = {0};

    (void)state;
    assert_int_equal(fs_write(left, "key", 3, 0600, NULL), 0);
    assert_int_equal(link(left, link_path), 0); /* to look at it afterwards */
    for (size_t i = 0; i < sizeof strangers / sizeof strangers[0]; i++) {
        char *other = mem_printf("%s/%s", dir, strangers[i]);
        assert_int_equal(fs_write(other, "key", 3, 0600, NULL), 0);
        free(other);
    }
    assert_int_equal(root_keys_save(path, &keys, NULL), 0);
    assert_true(fs_lacks(left));
    assert_int_equal(fs_read(link_path, 100, &old, NULL), 0);
    assert_int_equal(old.len, 3);
    assert_memory_equal(old.data, "\0\0\0", 3);
    for (size_t i = 0; i < sizeof strangers / sizeof strangers[0]; i++) {
        assert_true(fs_has(dir, strangers[i]));
    }
    buf_free(&old);
    temp_dir_free(dir);
    free(link_path);
    free(left);
    free(path);
}

static int parse(const char *text, const uint8_t *salt, struct root_keys *out,
                 struct err *err)
{
    return root_keys_parse("F", text, strlen(text), salt, out, err);
}

#define HALF "00112233445566778899aabbccddeeff"
#define KEY HALF HALF

static void lines_are_keys(void **state)
{
    struct root_keys got;

    (void)state;
    assert_int_equal(parse(KEY, NULL, &got, NULL), 0);
    assert_int_equal(got.count, 1);
    assert_int_equal(got.key[0][1], 0x11);
    assert_int_equal(parse("\n" KEY "\r\n\n " KEY " \n", NULL, &got, NULL), 0);
    assert_int_equal(got.count, 2);
    assert_int_equal(parse(KEY "\n" KEY "\n" KEY "\n" KEY "\n" KEY "\n" KEY
                               "\n" KEY "\n" KEY "\n",
                           NULL, &got, NULL),
                     0);
    assert_int_equal(got.count, ROOT_KEYS_MAX);
}

/* What wrapped keys by a passphrase behind a mark still opens them. */
static void a_marked_passphrase_is_the_plain_one_and_the_marked(void **state)
{
    static const char marked[] =
        "\xef\xbb\xbf"
        "correct horse battery\r\n";
    static const uint8_t salt[ROOT_SALT] = {1};
    char *dir = make_dir(), *path = mem_printf("%s/phrase", dir);
    struct root_keys plain, with_mark, got;

    (void)state;
    assert_int_equal(parse(marked + 3, salt, &plain, NULL), 0);
    assert_int_equal(parse(marked, salt, &with_mark, NULL), 0);
    assert_int_equal(fs_write(path, marked, sizeof marked - 1, 0600, NULL), 0);
    assert_int_equal(root_keys_load(path, salt, &got, NULL), 0);
    assert_int_equal(got.count, 2);
    assert_memory_equal(got.key[0], plain.key[0], ROOT_KEY);
    assert_memory_equal(got.key[1], with_mark.key[0], ROOT_KEY);
    temp_dir_free(dir);
    free(path);
}

static void refused(const char *text, const uint8_t *salt, const char *why)
{
    struct root_keys got;
    struct err err;

    assert_int_equal(parse(text, salt, &got, &err), ERR_CORRUPT);
    assert_string_equal(err.text, why);
    for (size_t i = 0; i < sizeof got; i++) {
        assert_int_equal(((uint8_t *)&got)[i], 0);
    }
}

static void what_is_no_key_is_refused(void **state)
{
    static const uint8_t salt[ROOT_SALT] = {1};

    (void)state;
    refused(KEY "0", NULL, "F: line 1: is not 64 hex digits");
    refused(KEY "\n" HALF, NULL, "F: line 2: is not 64 hex digits");
    refused(HALF "x0112233445566778899aabbccddeeff", NULL,
            "F: line 1: is not 64 hex digits");
    refused("# " KEY, NULL, "F: line 1: is not 64 hex digits");
    refused("", NULL, "F: contains no key");
    refused("\n \r\n", NULL, "F: contains no key");
    refused(KEY "\n" KEY "\n" KEY "\n" KEY "\n" KEY "\n" KEY "\n" KEY "\n" KEY
                "\n" KEY,
            NULL, "F: more than 8 keys");
    refused("elevenbytes\n", salt,
            "F: line 1: the passphrase must have at least 12 bytes");
}

/* hashlib.scrypt(b"correct horse battery", salt=bytes(range(16)), n=2**17, r=8,
 * p=1, maxmem=2**28, dklen=32) */
static void a_passphrase_makes_a_key(void **state)
{
    static const char *const want =
        "af5ecdbec02ddf047a3df2b4942e217b0b69c80fd3276e1923abbe0d1c80ea89";
    uint8_t salt[ROOT_SALT];
    char hex[2 * ROOT_KEY + 1];
    struct root_keys got;

    (void)state;
    for (uint8_t i = 0; i < sizeof salt; i++) {
        salt[i] = i;
    }
    assert_int_equal(parse("correct horse battery\n", salt, &got, NULL), 0);
    assert_int_equal(got.count, 1);
    assert_string_equal(text_hex(got.key[0], ROOT_KEY, hex), want);
}

static void marks_tell_keys_apart(void **state)
{
    uint8_t key[ROOT_KEY] = {1}, one[ROOT_MARK], two[ROOT_MARK];

    (void)state;
    root_key_mark(key, one);
    root_key_mark(key, two);
    assert_memory_equal(one, two, sizeof one);
    key[31] = 1;
    root_key_mark(key, two);
    assert_memory_not_equal(one, two, sizeof one);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(keys_come_back_as_they_were),
        cmocka_unit_test(what_is_replaced_is_overwritten),
        cmocka_unit_test(what_an_interrupted_save_left_is_overwritten),
        cmocka_unit_test(a_copy_by_a_hard_link_keeps_its_key),
        cmocka_unit_test(lines_are_keys),
        cmocka_unit_test(a_marked_passphrase_is_the_plain_one_and_the_marked),
        cmocka_unit_test(what_is_no_key_is_refused),
        cmocka_unit_test(a_passphrase_makes_a_key),
        cmocka_unit_test(marks_tell_keys_apart),
    };

    return cmocka_run_group_tests_name("root_key", tests, NULL, NULL);
}
