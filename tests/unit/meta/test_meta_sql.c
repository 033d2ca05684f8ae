/* test_meta_sql.c: how SQLite carries out the catalogue's statements.
 *
 * Goal: statements that run after every commit do not read a whole backlog or
 * all buckets.
 * Method: EXPLAIN QUERY PLAN on an empty catalogue, which has no statistics,
 * just like a full one.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/mem.h"
#include "meta/db/meta_sql.h"
#include "tests/lib/temp_dir.h"

struct catalogue {
    char *dir;
    struct meta_db db;
};

static int open_catalogue(void **state)
{
    struct catalogue *c = mem_alloc(sizeof *c);
    char *path;
    int rc;

    c->dir = temp_dir_new();
    path = mem_printf("%s/catalogue.db", c->dir);
    rc = meta_db_open(&c->db, path, META_DB_WRITER, NULL);
    free(path);
    *state = c;
    return rc;
}

static int close_catalogue(void **state)
{
    struct catalogue *c = *state;

    meta_db_close(&c->db);
    temp_dir_free(c->dir);
    free(c);
    return 0;
}

static bool plan_has(struct catalogue *c, const char *sql, const char *text)
{
    char *explain = mem_printf("EXPLAIN QUERY PLAN %s", sql);
    sqlite3_stmt *s;
    bool has = false;

    assert_int_equal(sqlite3_prepare_v2(c->db.sqlite, explain, -1, &s, NULL),
                     SQLITE_OK);
    while (!has && sqlite3_step(s) == SQLITE_ROW) {
        has = strstr((const char *)sqlite3_column_text(s, 3), text) != NULL;
    }
    sqlite3_finalize(s);
    free(explain);
    return has;
}

static void failed_changes_are_found_without_reading_the_backlog(void **state)
{
    unsigned checked = 0;

    for (int i = 0; i < STMT_COUNT; i++) {
        if (strstr(meta_sql[i], "FROM owed") == NULL ||
            strstr(meta_sql[i], "trouble <> ''") == NULL) {
            continue;
        }
        checked++;
        if (!plan_has(*state, meta_sql[i], "owed_failed")) {
            fail_msg("this reads the whole backlog: %s", meta_sql[i]);
        }
    }
    assert_true(checked > 0);
}

static void links_are_listed_without_reading_all_buckets(void **state)
{
    assert_true(plan_has(*state, meta_sql[STMT_LINK_LIST], "SEARCH b"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(failed_changes_are_found_without_reading_the_backlog),
        cmocka_unit_test(links_are_listed_without_reading_all_buckets),
    };

    return cmocka_run_group_tests(tests, open_catalogue, close_catalogue);
}
