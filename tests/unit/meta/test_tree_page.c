/* test_tree_page.c: which pages of a database are B-tree pages.
 *
 * Goal: every B-tree page is known, with its unused middle, and no other page
 * is taken for one, whatever number or bytes it begins with. Method: databases
 * that SQLite made, with rows that come and go, and what SQLite says of each
 * page (dbstat); overflow pages as they are in a database of terabytes; random
 * bytes.
 */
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
#include <sqlite3.h>

#include "base/mem.h"
#include "base/rng.h"
#include "meta/db/tree_page.h"
#include "tests/lib/sweep.h"
#include "tests/lib/temp_dir.h"

static const uint8_t kinds[] = {2, 5, 10, 13};

enum found { OTHER, TREE, OVERFLOW };

struct database {
    char *dir, *path;
    uint8_t *pages;
    enum found *found;
    size_t size, count;
};

static void run(sqlite3 *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK) {
        fail_msg("%s: %s", sql, sqlite3_errmsg(db));
    }
}

/* Rows of all lengths in a table, an index and a table without row numbers, of
 * which many go again. */
static void churn(sqlite3 *db)
{
    run(db,
        "CREATE TABLE a (k INTEGER PRIMARY KEY, v BLOB);"
        "CREATE INDEX i ON a (v);"
        "CREATE TABLE b (k BLOB PRIMARY KEY, v BLOB) WITHOUT ROWID;"
        "CREATE TABLE empty (k INTEGER PRIMARY KEY);");
    for (int i = 0; i < 6; i++) {
        run(db,
            "BEGIN;"
            "WITH RECURSIVE n (x) AS (SELECT 1 UNION ALL SELECT x + 1 FROM n "
            "WHERE x < 400) INSERT OR REPLACE INTO a SELECT abs(random()) % "
            "5000, randomblob(abs(random()) % 900) FROM n;"
            "INSERT INTO a VALUES (NULL, randomblob(300000));"
            "INSERT OR REPLACE INTO b SELECT randomblob(abs(random()) % 60), v "
            "FROM a;"
            "DELETE FROM a WHERE random() % 3 = 0;"
            "DELETE FROM b WHERE random() % 3 = 0;"
            "COMMIT;");
    }
}

static void read_pages(struct database *d)
{
    int fd = open(d->path, O_RDONLY);

    d->pages = mem_alloc(d->size * d->count);
    assert_int_equal(pread(fd, d->pages, d->size * d->count, 0),
                     d->size * d->count);
    close(fd);
}

static void ask_kinds(struct database *d, sqlite3 *db)
{
    sqlite3_stmt *s;

    run(db, "CREATE VIRTUAL TABLE temp.stat USING dbstat");
    assert_int_equal(sqlite3_prepare_v2(db, "SELECT pageno, pagetype FROM stat",
                                        -1, &s, NULL),
                     SQLITE_OK);
    while (sqlite3_step(s) == SQLITE_ROW) {
        size_t number = (size_t)sqlite3_column_int64(s, 0);
        const char *type = (const char *)sqlite3_column_text(s, 1);
        d->found[number - 1] = strcmp(type, "overflow") == 0 ? OVERFLOW : TREE;
    }
    sqlite3_finalize(s);
}

static void make(struct database *d, size_t size, int auto_vacuum)
{
    char sql[128];
    sqlite3 *db;

    d->dir = temp_dir_new();
    d->path = mem_printf("%s/db", d->dir);
    d->size = size;
    assert_int_equal(sqlite3_open(d->path, &db), SQLITE_OK);
    snprintf(sql, sizeof sql,
             "PRAGMA page_size = %zu; PRAGMA auto_vacuum = %d;"
             "PRAGMA synchronous = OFF;",
             size, auto_vacuum);
    run(db, sql);
    churn(db);
    sqlite3_close(db);
    assert_int_equal(sqlite3_open(d->path, &db), SQLITE_OK);
    d->count = 0;
    {
        FILE *f = fopen(d->path, "r");
        fseek(f, 0, SEEK_END);
        d->count = (size_t)ftell(f) / size;
        fclose(f);
    }
    d->found = mem_calloc(d->count, sizeof *d->found);
    ask_kinds(d, db);
    sqlite3_close(db);
    read_pages(d);
}

static void drop(struct database *d)
{
    free(d->pages);
    free(d->found);
    free(d->path);
    temp_dir_free(d->dir);
}

static void check(const struct database *d)
{
    size_t trees = 0, start, end;

    for (size_t i = 0; i < d->count; i++) {
        bool is = tree_page_middle(d->pages + i * d->size, d->size, i + 1,
                                   &start, &end);
        if (is != (d->found[i] == TREE)) {
            fail_msg("page %zu of %zu bytes: taken for %s", i + 1, d->size,
                     is ? "a B-tree page" : "another kind");
        }
        trees += is;
    }
    assert_true(trees > 10);
}

/* 0 and 2: without and with pages of a pointer map, of which many begin with 2
 * or 5. */
static void every_page_is_known_by_its_kind(void **state)
{
    (void)state;
    for (size_t size = TREE_PAGE_MIN; size <= TREE_PAGE_MAX; size *= 2) {
        for (int auto_vacuum = 0; auto_vacuum <= 2; auto_vacuum += 2) {
            struct database d;
            make(&d, size, auto_vacuum);
            check(&d);
            drop(&d);
        }
    }
}

/* The database is as good without the middles. */
static void sqlite_does_not_miss_the_middle(void **state)
{
    struct database d;
    size_t start, end;
    sqlite3_stmt *s;
    sqlite3 *db;
    int fd;

    (void)state;
    make(&d, 8192, 0);
    for (size_t i = 0; i < d.count; i++) {
        uint8_t *page = d.pages + i * d.size;
        if (tree_page_middle(page, d.size, i + 1, &start, &end)) {
            memset(page + start, 0xee, end - start);
        }
    }
    fd = open(d.path, O_WRONLY);
    assert_int_equal(pwrite(fd, d.pages, d.size * d.count, 0),
                     d.size * d.count);
    close(fd);
    assert_int_equal(sqlite3_open(d.path, &db), SQLITE_OK);
    assert_int_equal(
        sqlite3_prepare_v2(db, "PRAGMA integrity_check", -1, &s, NULL),
        SQLITE_OK);
    assert_int_equal(sqlite3_step(s), SQLITE_ROW);
    assert_string_equal((const char *)sqlite3_column_text(s, 0), "ok");
    sqlite3_finalize(s);
    sqlite3_close(db);
    drop(&d);
}

/* From page 0x02000000 on the number of the next page can begin as a B-tree
 * page does; so can that of the next page of the freelist. */
static void no_number_makes_an_overflow_page_a_tree_page(void **state)
{
    struct database d;
    size_t start, end, seen = 0;

    (void)state;
    make(&d, 8192, 0);
    for (size_t i = 0; i < d.count; i++) {
        uint8_t *page = d.pages + i * d.size;
        for (unsigned k = 0; d.found[i] != TREE && k < 4 * 256; k++) {
            page[0] = kinds[k % 4];
            page[1] = k % 8 < 4 ? 0 : (uint8_t)rng_u64();
            page[2] = k % 8 < 4 ? 0 : (uint8_t)rng_u64();
            page[3] = (uint8_t)(k / 4);
            assert_false(tree_page_middle(page, d.size, i + 1, &start, &end));
            seen++;
        }
    }
    assert_true(seen > 10000);
    drop(&d);
}

static void random_bytes_are_no_tree_page(void **state)
{
    uint8_t *page = mem_alloc(TREE_PAGE_MIN); /* on the heap, for ASan */
    size_t start, end;

    (void)state;
    for (unsigned i = 0; i < 50000; i += sweep_step(5)) {
        rng_bytes(page, TREE_PAGE_MIN);
        page[0] = kinds[i % 4];
        page[3] = 0;
        page[4] %= 8;
        page[5] %= 2;
        assert_false(tree_page_middle(page, TREE_PAGE_MIN, 2, &start, &end));
    }
    free(page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_page_is_known_by_its_kind),
        cmocka_unit_test(sqlite_does_not_miss_the_middle),
        cmocka_unit_test(no_number_makes_an_overflow_page_a_tree_page),
        cmocka_unit_test(random_bytes_are_no_tree_page),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
