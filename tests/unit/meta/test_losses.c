/* test_losses.c: a restore's report misses no table of the catalogue.
 *
 * Goal: whatever differs between the two catalogues is reported, unless this
 * file says why it need not be. A new table or column fails until it is one or
 * the other.
 * Method: each table gets one row, whose equal values make all joins match.
 * Then that row is removed, or one column is changed, on either side.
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
#include "meta/restore/losses.h"
#include "tests/lib/temp_dir.h"

/* A word is a table or a column. TABLE+ is a row that only the newer catalogue
 * has, and TABLE- one that only the backup has. *.COLUMN is in any table. */
static const char unreported[] =
    /* The restore keeps these, or other parts of its report name them. */
    " erasure erased erase_waiting ledger revocation root_key layout site_item"
    " erased_copy master_key.wrapped"
    /* These follow from versions, uploads or settings that are compared. */
    " body part run garbage bundled hollow bundle_left bundle_forgotten twin"
    " away away_count replica gone retention_stamp rule_lock lock_setter usage"
    " allowance account zone bucket.flags bucket.shared access_key.user"
    " fetch_member"
    /* These are the queues, progress and records of the store's own work. */
    " state cluster clock clock_latest timeline doubt restored recovered "
    "skipped"
    " undone backup spoiled secrets key_shares server_key purge purge_server"
    " erase_clean changed due rule_scan usage_reached link owed remote_marks"
    " walk migration left_folder"
    " event event_hold event_held event_refused audit audit_checkpoint"
    " audit_state.number audit_state.hash audit_state.base bucket.due"
    " bucket.seen key_terms.used key_terms.service event_target.waiting"
    " event_target.sent event_target.lost event_target.sent_at"
    " event_target.trouble event_target.trouble_since follow.author"
    " follow.since follow.copied follow.wiped follow.whole proof"
    /* Devices and servers report these about themselves. */
    " delivered delivered_mark device_floor device_report device_kept"
    " device_claim"
    " server.address server.endpoint server.format server.fingerprint"
    " server.token"
    /* These are fixed when a row is made, or change with a compared column. */
    " *.created *.expires *.one device.enrolled server.joined drive.uuid"
    " drive.added token.note account_terms.epoch"
    /* No command does these. */
    " audit_state+ audit_state- master_key- server- drive- account_terms-"
    " account_terms.name ";

/* The columns of these are fixed, or have rules that other tests cover. */
static const char only_as_rows[] = " version history upload fetch ";

struct pair {
    struct meta_db newer, backup;
    struct buf missed;
};

static bool has_word(const char *list, const char *table, const char *suffix)
{
    char *word = mem_printf(" %s%s ", table, suffix);
    bool has = strstr(list, word) != NULL;

    free(word);
    return has;
}

/* Frees @sql. */
static void run(struct meta_db *db, char *sql)
{
    if (sqlite3_exec(db->sqlite, sql, NULL, NULL, NULL) != SQLITE_OK) {
        fail_msg("%s: %s", sql, sqlite3_errmsg(db->sqlite));
    }
    free(sql);
}

static const char *text_at(const struct query *q, int column)
{
    return (const char *)sqlite3_column_text(q->row, column);
}

#define TABLES                                     \
    "sqlite_schema s, pragma_table_info(s.name) c" \
    " WHERE s.type = 'table' AND s.name NOT LIKE 'sqlite%'"
#define VALUE(number, letter)                  \
    "CASE c.type WHEN 'INTEGER' THEN '" number \
    "' WHEN 'TEXT' THEN quote('" letter        \
    "')"                                       \
    " ELSE quote(CAST('" letter "' AS BLOB)) END"

static void open_filled(struct meta_db *db, const char *dir, const char *name)
{
    char *path = mem_printf("%s/%s", dir, name);
    struct query q;

    assert_int_equal(meta_db_open(db, path, META_DB_WRITER, NULL), 0);
    run(db, mem_strdup("SAVEPOINT filled"));
    q = sql_open_once(db, NULL,
                      "SELECT s.name, group_concat(" VALUE(
                          "1", "a") ") FROM " TABLES " GROUP BY s.name");
    while (query_next(&q)) {
        if (!has_word(unreported, text_at(&q, 0), "")) {
            run(db, mem_printf("REPLACE INTO %s VALUES (%s)", text_at(&q, 0),
                               text_at(&q, 1)));
        }
    }
    assert_int_equal(query_close(&q), 0);
    run(db, mem_strdup(
                "UPDATE fetch SET ended = NULL, triggered = 0, cancelled = 0;"
                "UPDATE device SET code = x'63';"
                "UPDATE history SET seq = 2; SAVEPOINT change"));
    free(path);
}

static bool is_reported(struct pair *p)
{
    struct losses losses = {0};
    struct buf report = {0};
    struct err err;
    bool any;

    if (losses_add(&losses, 0, &p->newer, &p->backup, &err) != 0 ||
        losses_compare_access(&p->newer, &p->backup, &report, &err) != 0) {
        fail_msg("%s", err.text);
    }
    any = losses_print(&losses, &report) || report.len > 0;
    buf_free(&report);
    losses_free(&losses);
    return any;
}

/* Frees @sql. */
static void try_change(struct pair *p, struct meta_db *db, const char *table,
                       const char *suffix, char *sql)
{
    if (has_word(unreported, table, "") ||
        has_word(unreported, table, suffix) ||
        has_word(unreported, "*", suffix)) {
        free(sql);
        return;
    }
    run(db, sql);
    if (!is_reported(p)) {
        buf_printf(&p->missed, " %s%s", table, suffix);
    }
    run(db, mem_strdup("ROLLBACK TO change"));
}

static void try_all(struct pair *p, struct meta_db *schema)
{
    struct query q = sql_open_once(schema, NULL,
                                   "SELECT s.name, '.' || c.name, " VALUE(
                                       "0", "b") ", c.cid FROM " TABLES);

    while (query_next(&q)) {
        const char *table = text_at(&q, 0), *column = text_at(&q, 1);
        for (int side = 0; side < 2; side++) {
            struct meta_db *db = side == 0 ? &p->backup : &p->newer;
            if (sqlite3_column_int(q.row, 3) == 0) {
                try_change(p, db, table, side == 0 ? "+" : "-",
                           mem_printf("DELETE FROM %s", table));
            }
            if (!has_word(only_as_rows, table, "")) {
                try_change(p, db, table, column,
                           mem_printf("UPDATE %s SET %s = %s", table,
                                      column + 1, text_at(&q, 2)));
            }
        }
    }
    assert_int_equal(query_close(&q), 0);
}

static void every_difference_is_reported_or_has_a_reason(void **state)
{
    char *dir = temp_dir_new();
    struct pair p = {0};
    struct meta_db schema = {0};

    (void)state;
    open_filled(&p.newer, dir, "newer.db");
    open_filled(&p.backup, dir, "backup.db");
    open_filled(&schema, dir, "schema.db");
    assert_false(is_reported(&p));
    try_all(&p, &schema);
    meta_db_close(&schema);
    meta_db_close(&p.backup);
    meta_db_close(&p.newer);
    temp_dir_free(dir);
    if (p.missed.len > 0) {
        fail_msg("no kind in losses.c reports%s", (char *)p.missed.data);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_difference_is_reported_or_has_a_reason),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
