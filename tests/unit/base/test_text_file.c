/* test_text_file.c: text files as people save them.
 *
 * Goal: UTF-8 reads as the text that the person saw, and anything else is
 * refused by its cause, unless it counts as stored data.
 * Method: one text in every encoding; files in a folder of the test's own.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/stored_text.h"
#include "base/files/text_file.h"

#define COUNT(a) (sizeof(a) / sizeof(a)[0])

/* Bytes that may have NULs. */
#define BYTES(s) s, sizeof(s) - 1

struct sample {
    const char *bytes;
    size_t len;
    const char *text; /* or the end of the error */
};

static int read_as(typeof(text_file_read) *reader, const struct sample *s,
                   struct buf *out, struct err *err)
{
    char path[] = "/tmp/godwit-test.XXXXXX";
    int fd = mkstemp(path), rc;

    assert_int_equal(write(fd, s->bytes, s->len), s->len);
    close(fd);
    rc = reader(path, 100, out, err);
    unlink(path);
    return rc;
}

static void expect_text(typeof(text_file_read) *reader, const struct sample *s)
{
    struct buf b = {};

    assert_int_equal(read_as(reader, s, &b, nullptr), 0);
    assert_string_equal((char *)b.data, s->text);
    assert_int_equal(b.len, strlen(s->text));
    buf_free(&b);
}

static void expect_refusal(typeof(text_file_read) *reader,
                           const struct sample *s, const char *cause)
{
    struct buf b = {};
    struct err err;

    assert_int_equal(read_as(reader, s, &b, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, cause));
    assert_int_equal(b.len, 0);
}

static void utf8_reads_as_the_text_that_was_seen(void **state)
{
    static const struct sample samples[] = {
        {BYTES(""), ""},
        {BYTES("{}\r\n"), "{}\r\n"},
        {BYTES("\xef\xbb\xbf{\xc3\xa9}"), "{\xc3\xa9}"},
        {BYTES("\xef\xbb\xbf"), ""},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(samples); i++) {
        expect_text(text_file_read, &samples[i]);
        expect_text(text_file_read_bytes, &samples[i]);
        expect_text(stored_text_read, &samples[i]);
    }
}

static void other_encodings_are_read_only_as_stored_data(void **state)
{
    /* "é€𝄞" take 2, 3 and 4 bytes of UTF-8. */
    static const struct sample wide[] = {
        {BYTES("\xff\xfe{\0}\0\r\0\n\0"), "{}\r\n"},
        {BYTES("\xfe\xff\0{\0}\0\n"), "{}\n"},
        {BYTES("{\0}\0"), "{}"},
        {BYTES("\0{\0}"), "{}"},
        {BYTES("\xff\xfe\xe9\x00\xac\x20\x34\xd8\x1e\xdd"),
         "\xc3\xa9\xe2\x82\xac\xf0\x9d\x84\x9e"},
        {BYTES("\xfe\xff\x00\xe9\x20\xac\xd8\x34\xdd\x1e"),
         "\xc3\xa9\xe2\x82\xac\xf0\x9d\x84\x9e"},
    };
    static const struct sample latin = {BYTES("# M\xfcller"), "# M\xfcller"};
    static const struct sample mac = {BYTES("# a\rb\r"), "# a\nb\n"};

    (void)state;
    for (size_t i = 0; i < COUNT(wide); i++) {
        expect_refusal(text_file_read, &wide[i], TEXT_FILE_NOT_UTF8);
        expect_refusal(text_file_read_bytes, &wide[i], TEXT_FILE_NOT_UTF8);
        expect_text(stored_text_read, &wide[i]);
    }
    expect_refusal(text_file_read, &latin, TEXT_FILE_NOT_UTF8);
    expect_text(text_file_read_bytes, &latin);
    expect_text(stored_text_read, &latin);
    expect_refusal(text_file_read, &mac, "CR alone");
    expect_text(stored_text_read, &mac);
}

static void what_is_no_text_is_refused(void **state)
{
    static const struct sample samples[] = {
        {BYTES("a\nb\nc\0d"), nullptr},
        {BYTES("\xff\xfe{\0\n\0}"), nullptr},
        {BYTES("\xff\xfe\x34\xd8x\0"), nullptr},
        {BYTES("\xff\xfex\0\x34\xd8"), nullptr},
        {BYTES("\xff\xfex\0\x1e\xdd"), nullptr},
    };

    (void)state;
    for (size_t i = 0; i < COUNT(samples); i++) {
        expect_refusal(text_file_read, &samples[i], TEXT_FILE_NOT_UTF8);
        expect_refusal(stored_text_read, &samples[i], TEXT_FILE_NOT_UTF8);
    }
}

static void a_value_stands_without_what_nobody_sees(void **state)
{
    static const struct sample samples[] = {
        {BYTES("a b"), "a b"},
        {BYTES("\xc2\xa0 a\xc2\xa0"
               "b\t\xe2\x80\x8b\xc2\xa0\r\n\n"),
         "a\xc2\xa0"
         "b"},
        {BYTES("!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"),
         "!\"#$%&'()*+,-./:;<=>?@[\\]^_`{|}~"},
    };
    char folder[] = "/tmp/godwit-test.XXXXXX", path[64];
    struct err err = {{0}};
    struct buf b = {0};

    (void)state;
    assert_non_null(mkdtemp(folder));
    snprintf(path, sizeof path, "%s/secret", folder);
    for (size_t i = 0; i < COUNT(samples); i++) {
        assert_int_equal(
            fs_write(path, samples[i].bytes, samples[i].len, 0600, NULL), 0);
        assert_int_equal(text_file_value(path, 40, &b, &err), 0);
        assert_string_equal((char *)b.data, samples[i].text);
        buf_wipe(&b);
    }
    assert_int_equal(text_file_value(path, 20, &b, &err), ERR_LIMIT);
    assert_non_null(strstr(err.text, "larger than 20 bytes"));
    assert_int_equal(fs_write(path, "\xef\xbb\xbf \n", 5, 0600, NULL), 0);
    assert_int_equal(text_file_value(path, 20, &b, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, "/secret: is empty"));
    buf_wipe(&b);
    unlink(path);
    rmdir(folder);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(utf8_reads_as_the_text_that_was_seen),
        cmocka_unit_test(other_encodings_are_read_only_as_stored_data),
        cmocka_unit_test(what_is_no_text_is_refused),
        cmocka_unit_test(a_value_stands_without_what_nobody_sees),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
