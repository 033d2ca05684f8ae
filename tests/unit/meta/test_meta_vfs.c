/* test_meta_vfs.c: what the catalogue's files have on disk.
 *
 * Goal: the unused middle of every B-tree page is zeros in the database file,
 * and no byte of a row is ever changed, also in a database of more than
 * 0x02000000 pages, where numbers of pages begin as B-tree pages do. Method:
 * databases written by SQLite through this VFS; the large one is a file with a
 * hole.
 */
#include <fcntl.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>
#include <sqlite3.h>

#include "base/mem.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/tree_page.h"
#include "meta/db/write_out.h"
#include "tests/lib/temp_dir.h"

#define PAGE ((size_t)8192)
#define ROWS 500
#define FAR 0x02000000u /* pages: 256 GiB */

struct store {
    char *dir, *path;
    sqlite3 *db;
};

static void run(struct store *s, const char *sql)
{
    if (sqlite3_exec(s->db, sql, NULL, NULL, NULL) != SQLITE_OK) {
        fail_msg("%s: %s", sql, sqlite3_errmsg(s->db));
    }
}

static void reopen(struct store *s)
{
    assert_int_equal(sqlite3_close(s->db), SQLITE_OK);
    assert_int_equal(
        sqlite3_open_v2(s->path, &s->db,
                        SQLITE_OPEN_READWRITE | SQLITE_OPEN_CREATE, meta_vfs()),
        SQLITE_OK);
    run(s,
        "PRAGMA page_size = 8192; PRAGMA journal_mode = WAL;"
        "PRAGMA synchronous = NORMAL; PRAGMA secure_delete = ON;");
}

static int set_up(void **state)
{
    struct store *s = mem_alloc(sizeof *s);

    s->dir = temp_dir_new();
    s->path = mem_printf("%s/db", s->dir);
    reopen(s);
    run(s,
        "CREATE TABLE part (k INTEGER PRIMARY KEY, v BLOB NOT NULL) STRICT,"
        "WITHOUT ROWID;");
    *state = s;
    return 0;
}

static int tear_down(void **state)
{
    struct store *s = *state;

    sqlite3_close(s->db);
    free(s->path);
    temp_dir_free(s->dir);
    free(s);
    return 0;
}

/* Bytes that follow from the key, of which none is zero. */
static void fill(uint8_t *p, size_t len, int key)
{
    uint32_t x = (uint32_t)key * 2654435761u + 1;

    for (size_t i = 0; i < len; i++) {
        x = x * 1664525 + 1013904223;
        p[i] = (uint8_t)(x >> 24 | 1);
    }
}

static void insert(struct store *s, int key, size_t len)
{
    uint8_t *p = mem_alloc(len);
    sqlite3_stmt *q;

    fill(p, len, key);
    assert_int_equal(
        sqlite3_prepare_v2(s->db, "INSERT INTO part VALUES (?1, ?2)", -1, &q,
                           NULL),
        SQLITE_OK);
    sqlite3_bind_int(q, 1, key);
    sqlite3_bind_blob(q, 2, p, (int)len, SQLITE_STATIC);
    assert_int_equal(sqlite3_step(q), SQLITE_DONE);
    sqlite3_finalize(q);
    free(p);
}

static void expect_rows(struct store *s, int count)
{
    sqlite3_stmt *q;
    int seen = 0;

    assert_int_equal(
        sqlite3_prepare_v2(s->db, "SELECT k, v FROM part", -1, &q, NULL),
        SQLITE_OK);
    while (sqlite3_step(q) == SQLITE_ROW) {
        size_t len = (size_t)sqlite3_column_bytes(q, 1);
        uint8_t *want = mem_alloc(len);
        fill(want, len, sqlite3_column_int(q, 0));
        assert_memory_equal(sqlite3_column_blob(q, 1), want, len);
        free(want);
        seen++;
    }
    sqlite3_finalize(q);
    assert_int_equal(seen, count);
}

static void the_middle_of_tree_pages_is_zeros_on_disk(void **state)
{
    struct store *s = *state;
    uint8_t page[PAGE];
    size_t start, end, trees = 0, middles = 0;
    struct stat st;
    int fd;

    for (int i = 0; i < ROWS; i++) { /* so that pages split */
        insert(s, i * 7919 % ROWS, 900);
    }
    reopen(s);
    expect_rows(s, ROWS);
    fd = open(s->path, O_RDONLY);
    assert_int_equal(fstat(fd, &st), 0);
    for (off_t at = 0; at < st.st_size; at += (off_t)PAGE) {
        assert_int_equal(pread(fd, page, PAGE, at), PAGE);
        if (tree_page_middle(page, PAGE, (uint64_t)at / PAGE + 1, &start,
                             &end)) {
            trees++;
            middles += end - start;
            while (start < end) {
                assert_int_equal(page[start++], 0);
            }
        }
    }
    close(fd);
    assert_true(trees > ROWS / 10 && middles > 1000);
}

/* The file gets a hole, as if rows had been there. */
static void grow(struct store *s)
{
    uint8_t head[100];
    int fd;

    assert_int_equal(sqlite3_close(s->db), SQLITE_OK);
    s->db = NULL;
    fd = open(s->path, O_RDWR);
    assert_int_equal(pread(fd, head, sizeof head, 0), sizeof head);
    memcpy(head + 28, (uint8_t[]){FAR >> 24, 0, 0, 0}, 4); /* pages */
    memcpy(head + 92, head + 24, 4); /* and that number counts */
    assert_int_equal(pwrite(fd, head, sizeof head, 0), sizeof head);
    assert_int_equal(ftruncate(fd, (off_t)(FAR * PAGE)), 0);
    close(fd);
    reopen(s);
}

/* Each row takes the pages of the one that went, and then goes on at the end of
 * the file: so pages near the beginning begin with numbers from there. */
static void rows_beyond_256_gib_are_left_alone(void **state)
{
    struct store *s = *state;

    for (int i = 0; i < ROWS; i++) {
        insert(s, i, 24000);
    }
    grow(s);
    for (int i = 0; i < ROWS; i++) {
        char *sql = mem_printf("DELETE FROM part WHERE k = %d", i);
        run(s, sql);
        free(sql);
        insert(s, ROWS + i, 40000);
    }
    reopen(s);
    expect_rows(s, ROWS);
}

/* A failure of write_out_add ends the process, as a write that the disk has
 * lost must. A lack of descriptors is no such failure. */
static void a_checkpoint_needs_no_descriptor_of_its_own(void **state)
{
    struct write_out without = {.fd = -1};

    (void)state;
    assert_int_equal(write_out_add(&without, 0, 1 << 20), 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            the_middle_of_tree_pages_is_zeros_on_disk, set_up, tear_down),
        cmocka_unit_test_setup_teardown(rows_beyond_256_gib_are_left_alone,
                                        set_up, tear_down),
        cmocka_unit_test(a_checkpoint_needs_no_descriptor_of_its_own),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
