/* test_meta_sql.c: how SQLite carries out the catalogue's statements.
 *
 * Goal: every statement fits the schema and its arguments, and those that run
 * after every commit do not read a whole backlog or all buckets.
 * Method: EXPLAIN QUERY PLAN on an empty catalogue, which has no statistics,
 * just like a full one. The Makefile links all of meta/ into this program.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/db/query.h"
#include "tests/lib/temp_dir.h"

struct catalogue {
    char *dir;
    struct meta_db db;
};

static int open_catalogue(void **state)
{
    struct catalogue *c = mem_alloc(sizeof *c);
    char *path;
    struct err err;
    int rc;

    c->dir = temp_dir_new();
    path = mem_printf("%s/catalogue.db", c->dir);
    rc = meta_db_open(&c->db, path, META_DB_WRITER, &err);
    if (rc != 0) {
        print_error("%s\n", err.text);
    }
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

/* Expects @plan in the plan of each statement that contains both texts. */
static void expect_plan(struct catalogue *c, const char *one, const char *two,
                        const char *plan)
{
    size_t count, checked = 0;
    const struct statement *all = sql_statements(&count);

    for (size_t i = 0; i < count; i++) {
        const char *sql = all[i].text;
        if (strstr(sql, one) != NULL && strstr(sql, two) != NULL) {
            checked++;
            if (!plan_has(c, sql, plan)) {
                fail_msg("the plan has no \"%s\": %s", plan, sql);
            }
        }
    }
    assert_true(checked > 0);
}

static void every_statement_fits_the_schema_and_its_arguments(void **state)
{
    struct catalogue *c = *state;
    size_t count;
    const struct statement *all = sql_statements(&count);

    assert_true(count > 300);
    for (size_t i = 0; i < count; i++) {
        const char *rest;
        sqlite3_stmt *s;
        if (sqlite3_prepare_v2(c->db.sqlite, all[i].text, -1, &s, &rest) !=
            SQLITE_OK) {
            fail_msg("%s: %s", sqlite3_errmsg(c->db.sqlite), all[i].text);
        }
        if ((size_t)sqlite3_bind_parameter_count(s) != all[i].arguments) {
            fail_msg("%zu arguments for: %s", all[i].arguments, all[i].text);
        }
        assert_string_equal(rest, "");
        sqlite3_finalize(s);
    }
}

static void failures_and_erasures_are_found_without_the_backlog(void **state)
{
    expect_plan(*state, "FROM owed", "trouble <> ''", "owed_failed");
    expect_plan(*state, "FROM owed", "what & 16 ORDER BY", "owed_erased");
}

static void links_are_listed_without_reading_all_buckets(void **state)
{
    expect_plan(*state, "FROM link l", "JOIN bucket b", "SEARCH b");
}

static void erasures_are_found_without_reading_old_receipts(void **state)
{
    expect_plan(*state, "FROM erasure", "state IN (1, 2) AND id > ?1",
                "erasure_open");
    expect_plan(*state, "FROM erasure",
                "state = 3 AND entry >=", "erasure_done");
}

static void orders_are_found_without_reading_all_devices(void **state)
{
    expect_plan(*state, "FROM device_kept", "changed > ?1", "kept_by_change");
    expect_plan(*state, "FROM fetch_member", "WHERE name = ?",
                "fetch_by_member");
    expect_plan(*state, "FROM fetch_member", "m.name = d.name",
                "fetch_by_member");
    expect_plan(*state, "FROM fetch ", "ended < ?1", "fetch_by_end");
}

/* SQLite 3.40 otherwise takes the rows of such a table for damaged. */
static void tables_without_rowid_begin_with_their_key(void **state)
{
    const struct catalogue *c = *state;
    sqlite3_stmt *s;

    assert_int_equal(
        sqlite3_prepare_v2(c->db.sqlite,
                           "SELECT t.name FROM pragma_table_list t,"
                           " pragma_table_info(t.name) c"
                           " WHERE t.wr AND c.pk NOT IN (0, c.cid + 1)",
                           -1, &s, NULL),
        SQLITE_OK);
    if (sqlite3_step(s) != SQLITE_DONE) {
        fail_msg("the table %s does not", sqlite3_column_text(s, 0));
    }
    sqlite3_finalize(s);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_statement_fits_the_schema_and_its_arguments),
        cmocka_unit_test(failures_and_erasures_are_found_without_the_backlog),
        cmocka_unit_test(links_are_listed_without_reading_all_buckets),
        cmocka_unit_test(orders_are_found_without_reading_all_devices),
        cmocka_unit_test(erasures_are_found_without_reading_old_receipts),
        cmocka_unit_test(tables_without_rowid_begin_with_their_key),
    };

    return cmocka_run_group_tests(tests, open_catalogue, close_catalogue);
}
