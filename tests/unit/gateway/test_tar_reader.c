/* test_tar_reader.c: tape archives, read and written.
 *
 * Goal: what is written is read, and by others (tests/e2e has Python's); what
 * is cut or lies is refused; no path leads out. Method: archives of our own,
 * every cut of one, headers changed by hand.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "base/buf.h"
#include "base/err.h"
#include "fleet/tar.h"
#include "gateway/s3/upload/tar_reader.h"

static int fetch(void *arg, uint64_t offset, size_t len, const uint8_t **p,
                 struct err *err)
{
    const struct buf *b = arg;

    (void)err;
    assert_true(offset + len <= b->len);
    *p = b->data + offset;
    return 0;
}

static void put_file(struct buf *tar, const char *path, const char *text)
{
    tar_header(tar, path, strlen(text), 1700000000);
    buf_str(tar, text);
    tar_pad(tar, strlen(text));
}

/* The sum of the header at @at. */
static void fix(struct buf *tar, size_t at)
{
    unsigned sum = 0;
    char text[8];

    memset(tar->data + at + 148, ' ', 8);
    for (size_t i = 0; i < TAR_BLOCK; i++) {
        sum += tar->data[at + i];
    }
    snprintf(text, sizeof text, "%06o", sum);
    memcpy(tar->data + at + 148, text, 7);
}

static int read_all(struct buf *tar, size_t *count, struct err *err)
{
    static struct tar_member m;
    struct tar_reader *r = tar_reader_new(fetch, tar, tar->len);
    bool more = true;
    int code = 0;

    *count = 0;
    while (code == 0 && more) {
        code = tar_reader_next(r, &m, &more, err);
        *count += code == 0 && more ? 1 : 0;
    }
    tar_reader_free(r);
    return code;
}

static void what_is_written_is_read(void **state)
{
    char lengths[300];
    struct buf tar = {0};
    static struct tar_member m;
    struct tar_reader *r;
    bool more;

    (void)state;
    for (size_t len = 1; len < sizeof lengths; len++) {
        memset(lengths, 'p', len);
        lengths[len] = '\0';
        put_file(&tar, lengths, len % 3 == 0 ? "" : lengths);
        if (len + 1 == sizeof lengths) {
            break;
        }
    }
    tar_end(&tar);
    r = tar_reader_new(fetch, &tar, tar.len);
    for (size_t len = 1; len < sizeof lengths; len++) {
        assert_int_equal(tar_reader_next(r, &m, &more, NULL), 0);
        assert_true(more);
        assert_int_equal(m.type, TAR_FILE);
        assert_int_equal(strlen(m.path), len);
        assert_int_equal(m.size, len % 3 == 0 ? 0 : len);
        assert_int_equal(m.mtime_s, 1700000000);
        assert_memory_equal(tar.data + m.offset, m.path, m.size);
    }
    assert_int_equal(tar_reader_next(r, &m, &more, NULL), 0);
    assert_false(more);
    tar_reader_free(r);
    buf_free(&tar);
}

static void every_cut_ends_or_is_refused(void **state)
{
    struct buf tar = {0};
    size_t count;

    (void)state;
    put_file(&tar, "a", "text of a");
    put_file(&tar, "b", "text of b");
    tar_end(&tar);
    for (size_t len = 0; len <= tar.len; len++) {
        struct buf part = {tar.data, len, len};
        struct err err = {{0}};
        int code = read_all(&part, &count, &err);
        /* Only zeros may be missing behind a member. */
        bool whole =
            len == 0 || (len >= 521 && len <= 1024) || len >= 1024 + 521;
        bool first = len >= 521;
        assert_int_equal(code, whole ? 0 : ERR_BAD_INPUT);
        assert_true(count >= (first ? 1 : 0));
    }
    buf_free(&tar);
}

static void what_lies_is_refused(void **state)
{
    struct buf tar = {0};
    struct err err = {{0}};
    size_t count;

    (void)state;
    put_file(&tar, "a", "text of a");
    tar_end(&tar);
    tar.data[0] ^= 1;
    assert_int_equal(read_all(&tar, &count, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, "byte 0 of the tar: "));
    fix(&tar, 0);
    assert_int_equal(read_all(&tar, &count, &err), 0);
    memcpy(tar.data + 124, "77777777777", 12); /* 8 GiB */
    fix(&tar, 0);
    assert_int_equal(read_all(&tar, &count, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, "truncated"));
    memset(tar.data + 124, 0xff, 12); /* a negative one */
    fix(&tar, 0);
    assert_int_equal(read_all(&tar, &count, &err), ERR_BAD_INPUT);
    memset(tar.data + 124, 0, 12);
    tar.data[124] = 0x80; /* binary */
    tar.data[135] = 9;
    fix(&tar, 0);
    assert_int_equal(read_all(&tar, &count, &err), 0);
    assert_int_equal(count, 1);
    buf_free(&tar);
}

static void put_pax(struct buf *tar, char type, const char *records)
{
    size_t at = tar->len;

    tar_header(tar, "pax", strlen(records), 0);
    tar->data[at + 156] = (uint8_t)type;
    fix(tar, at);
    buf_str(tar, records);
    tar_pad(tar, strlen(records));
}

static void records_are_read_strictly(void **state)
{
    static const struct {
        const char *text;
        int code;
    } rows[] = {
        {"13 path=a/b/c\n", ERR_BAD_INPUT}, {"14 path=a/b/c\n", 0},
        {"14 path=a/b/c", ERR_BAD_INPUT},   {"999 path=a\n", ERR_BAD_INPUT},
        {"path=a\n", ERR_BAD_INPUT},        {"0 path=a\n", ERR_BAD_INPUT},
        {"5 abc\n", ERR_BAD_INPUT},         {"12 size=-10\n", ERR_BAD_INPUT},
        {"21 mtime=-1.23456789\n", 0},      {"8 a=b=c\n", 0},
    };
    size_t count;

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct buf tar = {0};
        struct err err = {{0}};
        put_pax(&tar, 'x', rows[i].text);
        put_file(&tar, "x", "1");
        assert_int_equal(read_all(&tar, &count, &err), rows[i].code);
        buf_free(&tar);
    }
}

static void long_names_and_other_members_are_told(void **state)
{
    static struct tar_member m;
    struct buf tar = {0};
    struct tar_reader *r;
    size_t at, count;
    struct err err;
    bool more;

    (void)state;
    put_pax(&tar, 'g', "14 path=a/b/c\n"); /* for all: not of interest */
    put_pax(&tar, 'L', "long/name");
    put_file(&tar, "short", "1");
    at = tar.len;
    tar_header(&tar, "link", 5, 0); /* a link has no bytes */
    tar.data[at + 156] = '2';
    fix(&tar, at);
    put_file(&tar, "folder/", "");
    put_pax(&tar, 'x', "22 GNU.sparse.size=10\n22 GNU.sparse.map=9,1\n");
    put_file(&tar, "sparse", "1");
    r = tar_reader_new(fetch, &tar, tar.len);
    assert_int_equal(tar_reader_next(r, &m, &more, NULL), 0);
    assert_string_equal(m.path, "long/name");
    assert_int_equal(tar_reader_next(r, &m, &more, NULL), 0);
    assert_int_equal(m.type, TAR_OTHER);
    assert_int_equal(tar_reader_next(r, &m, &more, NULL), 0);
    assert_int_equal(m.type, TAR_FOLDER);
    assert_int_equal(tar_reader_next(r, &m, &more, NULL), 0);
    assert_int_equal(m.type, TAR_OTHER);
    assert_int_equal(m.size, 0);
    tar_reader_free(r);
    buf_free(&tar);

    for (int i = 0; i < 200; i++) {
        put_pax(&tar, 'x', "14 path=a/b/c\n");
    }
    put_file(&tar, "x", "1");
    assert_int_equal(read_all(&tar, &count, &err), ERR_BAD_INPUT);
    buf_free(&tar);
    tar_header(&tar, "x", TAR_HEADERS_MAX + 1, 0);
    tar.data[156] = 'x';
    fix(&tar, 0);
    for (int i = 0; i < 200; i++) {
        tar_end(&tar);
    }
    assert_int_equal(read_all(&tar, &count, &err), ERR_LIMIT);
    buf_free(&tar);
}

/* macOS writes a letter and its accent apart, which is another key. */
static void a_name_keeps_its_bytes(void **state)
{
    static const char *const names[] = {"e\xcc\x81", "\xc3\xa9", "\xfc"};
    static struct tar_member m;
    bool more;

    (void)state;
    for (size_t i = 0; i < 2 * sizeof names / sizeof names[0]; i++) {
        struct buf tar = {};
        struct tar_reader *r;
        char path[200]; /* more than 100 bytes need a pax record */

        snprintf(path, sizeof path, "%0*d%s", i % 2 ? 150 : 1, 0, names[i / 2]);
        put_file(&tar, path, "1");
        r = tar_reader_new(fetch, &tar, tar.len);
        assert_int_equal(tar_reader_next(r, &m, &more, nullptr), 0);
        assert_string_equal(m.path, path);
        tar_reader_free(r);
        buf_free(&tar);
    }
}

static void records_without_their_member_are_refused(void **state)
{
    struct buf tar = {};
    struct err err;
    size_t count;

    (void)state;
    put_file(&tar, "a", "1");
    put_pax(&tar, 'x', "14 path=a/b/c\n");
    assert_int_equal(read_all(&tar, &count, &err), ERR_BAD_INPUT);
    assert_non_null(strstr(err.text, "byte 1024 of the tar"));
    buf_free(&tar);
}

static void no_path_leads_out(void **state)
{
    static const char *const good[][2] = {
        {"a", "a"},
        {"./a/b", "a/b"},
        {"/etc/x", "etc/x"},
        {".//a", "a"},
        {"a/..b", "a/..b"},
        {"..a", "..a"},
        {"a/b../c", "a/b../c"},
        {"a//b", "a//b"},
        {"a/", "a/"},
    };
    static const char *const bad[] = {
        "", ".", "./", "/", "..", "../a", "a/../b", "a/..", "./../a", "/../a"};
    const char *key;

    (void)state;
    for (size_t i = 0; i < sizeof good / sizeof good[0]; i++) {
        assert_null(tar_path_key(good[i][0], &key));
        assert_string_equal(key, good[i][1]);
    }
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        assert_non_null(tar_path_key(bad[i], &key));
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(what_is_written_is_read),
        cmocka_unit_test(every_cut_ends_or_is_refused),
        cmocka_unit_test(what_lies_is_refused),
        cmocka_unit_test(records_are_read_strictly),
        cmocka_unit_test(long_names_and_other_members_are_told),
        cmocka_unit_test(a_name_keeps_its_bytes),
        cmocka_unit_test(records_without_their_member_are_refused),
        cmocka_unit_test(no_path_leads_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
