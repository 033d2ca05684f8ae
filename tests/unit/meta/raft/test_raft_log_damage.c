/* test_raft_log_damage.c: a Raft log whose files are damaged.
 *
 * Goal: damage that can be told from a torn tail is reported with file and
 * offset and never skipped over. Method: bytes of real files changed by hand.
 */
#include <errno.h>
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/files/fs.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "meta/raft/raft_log_format.h"
#include "tests/lib/raft_log_model.h"
#include "tests/lib/temp_dir.h"

#define FORGED_SALT 0x0123456789abcdefull

/* A log of @n entries, each of one block, closed. */
static void build(const char *dir, struct model *m, size_t n)
{
    struct raft_log *l = must_open(dir, m);

    for (size_t i = 0; i < n; i++) {
        assert_int_equal(append(l, m, 1, 100, i, NULL), 0);
    }
    raft_log_close(l);
}

static void expect_corrupt(const char *dir, const struct model *m,
                           const char *file, const char *offset)
{
    struct raft_log *l;
    struct seen s;
    struct err err = {0};

    assert_int_equal(open_log(dir, NULL, m, m->after, &s, &l, &err),
                     ERR_CORRUPT);
    assert_non_null(strstr(err.text, file));
    assert_non_null(strstr(err.text, offset));
}

static void a_torn_last_record_is_not_part_of_the_log(void **state)
{
    char *dir = temp_dir_new();
    char path[300];
    struct model *m = model_new();

    (void)state;
    build(dir, m, 5);
    segment_name(path, dir, 1);
    flip(path, RAFT_LOG_BLOCK * 5 + 60); /* in the data of record 5 */
    m->last = 4;
    raft_log_close(must_open(dir, m));
    /* Seen as torn once, it stays away. */
    raft_log_close(must_open(dir, m));
    free(m);
    temp_dir_free(dir);
}

static void damage_before_later_records_is_reported(void **state)
{
    (void)state;
    /* In head and in data of each record but the last. */
    for (unsigned i = 1; i < 5; i++) {
        for (unsigned at = 0; at < 120; at += 17) {
            char *dir = temp_dir_new();
            char path[300], offset[64];
            struct model *m = model_new();
            build(dir, m, 5);
            segment_name(path, dir, 1);
            flip(path, RAFT_LOG_BLOCK * i + at);
            snprintf(offset, sizeof offset, "offset %u", RAFT_LOG_BLOCK * i);
            expect_corrupt(dir, m, path, offset);
            free(m);
            temp_dir_free(dir);
        }
    }
}

static void damage_that_a_later_segment_counts_on_is_reported(void **state)
{
    char *dir = temp_dir_new();
    char path[300], offset[64];
    struct model *m = model_new();

    (void)state;
    build(dir, m, 3);
    raft_log_close(must_open(dir, m)); /* a second segment, from record 4 on */
    segment_name(path, dir, 1);
    flip(path, RAFT_LOG_BLOCK * 3 + 50); /* the last record of the first */
    snprintf(offset, sizeof offset, "offset %d", RAFT_LOG_BLOCK * 3);
    expect_corrupt(dir, m, path, offset);
    free(m);
    temp_dir_free(dir);
}

static void damaged_short_and_missing_files_are_reported(void **state)
{
    char *dir = temp_dir_new();
    char path[300];
    struct model *m = model_new();

    (void)state;
    build(dir, m, 40); /* several segments */
    segment_name(path, dir, 1);
    flip(path, 20);
    expect_corrupt(dir, m, path, "offset 0");
    flip(path, 20);
    assert_int_equal(truncate(path, SEGMENT / 2), 0);
    expect_corrupt(dir, m, path, "offset 0");
    assert_int_equal(truncate(path, 100), 0);
    expect_corrupt(dir, m, path, "offset 0");
    assert_int_equal(unlink(path), 0);
    expect_corrupt(dir, m, dir, "starts with record");
    temp_dir_remove(dir);
    assert_int_equal(fs_mkdirs(dir, NULL), 0);
    m->after = 3;
    expect_corrupt(dir, m, dir, "no log");
    free(m);
    temp_dir_free(dir);
}

static void a_missing_middle_segment_is_reported(void **state)
{
    char *dir = temp_dir_new();
    char path[300];
    struct model *m = model_new();

    (void)state;
    build(dir, m, 40);
    segment_name(path, dir, 2);
    assert_int_equal(unlink(path), 0);
    segment_name(path, dir, 1);
    expect_corrupt(dir, m, path, "damaged or missing");
    free(m);
    temp_dir_free(dir);
}

static struct dirent *fail_readdir(void *data, DIR *d)
{
    (void)data;
    (void)d;
    errno = EIO;
    return NULL;
}

static void a_folder_that_cannot_be_listed_is_no_empty_log(void **state)
{
    struct raft_log_files files = raft_log_files_posix;
    char *dir = temp_dir_new();
    struct model *m = model_new();
    struct raft_log *l;
    struct seen s;
    struct err err = {0};

    (void)state;
    build(dir, m, 3);
    files.readdir = fail_readdir;
    assert_int_equal(open_log(dir, &files, m, 0, &s, &l, &err), ERR_IO);
    assert_non_null(strstr(err.text, "readdir"));
    raft_log_close(must_open(dir, m));
    free(m);
    temp_dir_free(dir);
}

static void an_unknown_version_is_refused(void **state)
{
    char *dir = temp_dir_new();
    char path[300];
    uint8_t block[RAFT_LOG_BLOCK];
    struct model *m = model_new();
    struct raft_log *l;
    struct seen s;
    struct err err;
    int fd;

    (void)state;
    build(dir, m, 1);
    segment_name(path, dir, 1);
    fd = open(path, O_RDWR);
    assert_int_equal(pread(fd, block, sizeof block, 0), sizeof block);
    block[8] = 9;
    store_u32(block + RAFT_LOG_BLOCK - 4, crc32c(0, block, RAFT_LOG_BLOCK - 4));
    assert_int_equal(pwrite(fd, block, sizeof block, 0), sizeof block);
    close(fd);
    assert_int_equal(open_log(dir, NULL, m, 0, &s, &l, &err), ERR_VERSION);
    free(m);
    temp_dir_free(dir);
}

static void what_a_user_wrote_never_looks_like_a_record(void **state)
{
    char *dir = temp_dir_new();
    char path[300];
    struct model *m = model_new();
    struct raft_log *l = must_open(dir, m);
    struct raft_log_entry e = {.term = 7, .index = 1, .type = 1};
    struct raft_log_entry forged = {.term = 9, .index = 50, .type = 1};
    uint8_t *p = mem_alloc(3 * RAFT_LOG_BLOCK);
    struct seen s;
    struct err err = {0};

    (void)state;
    /* A forged record where a block of the file starts, in a write whose head
     * is torn: it would be taken for damage if it were believed. */
    raft_log_record_encode(p + RAFT_LOG_BLOCK - RAFT_LOG_RECORD_HEAD, &forged,
                           FORGED_SALT, 50);
    e.data = p;
    e.len = 2 * RAFT_LOG_BLOCK;
    assert_int_equal(raft_log_append(l, &e, 1, NULL), 0);
    raft_log_close(l);
    segment_name(path, dir, 1);
    flip(path, RAFT_LOG_BLOCK + 30);
    assert_int_equal(open_log(dir, NULL, NULL, 0, &s, &l, &err), 0);
    assert_int_equal(raft_log_last(l), 0);
    raft_log_close(l);
    free(p);
    free(m);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_torn_last_record_is_not_part_of_the_log),
        cmocka_unit_test(damage_before_later_records_is_reported),
        cmocka_unit_test(damage_that_a_later_segment_counts_on_is_reported),
        cmocka_unit_test(damaged_short_and_missing_files_are_reported),
        cmocka_unit_test(a_missing_middle_segment_is_reported),
        cmocka_unit_test(a_folder_that_cannot_be_listed_is_no_empty_log),
        cmocka_unit_test(an_unknown_version_is_refused),
        cmocka_unit_test(what_a_user_wrote_never_looks_like_a_record),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
