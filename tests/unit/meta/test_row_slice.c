/* test_row_slice.c: slices of rows, and reads at one index of the log.
 *
 * Goal: a pass reads each entry of each table and index once and with little
 * work, and its digests depend on the rows and on nothing else.
 * Method: tables are filled with made-up rows, whose keys have long equal
 * beginnings, and nulls where the schema allows them.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/wire.h"
#include "meta/damage/meta_compare.h"
#include "meta/damage/meta_stops.h"
#include "meta/meta_core.h"
#include "meta/read/meta_internal.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define MANY (2 * ROW_SLICE_ROWS + 100)

struct copy {
    char *dir;
    struct meta_db db;
};

static void run(struct meta_db *db, const char *sql)
{
    struct err err;

    if (meta_db_exec(db, sql, &err) != 0) {
        fail_msg("%s: %s", sql, err.text);
    }
}

static uint64_t number(struct meta_db *db, const char *sql)
{
    uint64_t n = 0;

    assert_int_equal(query_number(sql_open_once(db, NULL, sql), &n), 0);
    return n;
}

static void open_copy(struct copy *c, const char *name, struct meta_db *db)
{
    char *path = mem_printf("%s/%s", c->dir, name);

    assert_int_equal(meta_db_open(db, path, META_DB_WRITER, NULL), 0);
    free(path);
}

static int set_up(void **state)
{
    struct copy *c = mem_alloc(sizeof *c);

    c->dir = temp_dir_new();
    open_copy(c, "first.db", &c->db);
    *state = c;
    return 0;
}

static int tear_down(void **state)
{
    struct copy *c = *state;

    meta_db_close(&c->db);
    temp_dir_free(c->dir);
    free(c);
    return 0;
}

static void fill(struct meta_db *db, const char *table, const char *values)
{
    char *sql = mem_printf(
        "WITH RECURSIVE c(n) AS (SELECT 1 UNION ALL SELECT n + 1 FROM c"
        " WHERE n < %d) INSERT INTO %s SELECT %s FROM c",
        MANY, table, values);

    run(db, sql);
    free(sql);
}

/* A descending key, rowids, a partial index, a collation and nulls. */
static void fill_odd_trees(struct meta_db *db)
{
    fill(db, "history",
         "n / 5000, CAST(n / 1500 AS BLOB), n, 0, '', 0, 0, x'', 0, 0, 0, x'',"
         " n % 4 * n, ''");
    fill(db, "garbage", "n, n / 5000, x''");
    fill(db, "user", "iif(n % 2, 'A', 'a') || (n / 2), 0, x''");
    fill(db, "device_group",
         "n, x'', x'', iif(n > 5000, CAST(n AS BLOB), NULL), 0, 0");
}

/* Returns the number of slices, and appends their digests to @digests. */
static size_t read_all(struct meta_db *db, struct buf *digests)
{
    struct row_slice slice = {.shape = 0};
    size_t count = 0;

    put_text(&slice.next, "");
    for (; slice.next.len > 0; count++) {
        struct buf cursor = slice.next;
        struct err err;
        if (row_slice_read(db, cursor.data, cursor.len, &slice, &err) != 0) {
            fail_msg("%s", err.text);
        }
        assert_true((slice.shape == 0) == (count == 0));
        buf_append(digests, slice.digest, sizeof slice.digest);
        buf_free(&cursor);
    }
    return count;
}

static bool have_same_rows(struct meta_db *a, struct meta_db *b)
{
    struct buf x = {0}, y = {0};
    bool same;

    read_all(a, &x);
    read_all(b, &y);
    same = x.len == y.len && memcmp(x.data, y.data, x.len) == 0;
    buf_free(&x);
    buf_free(&y);
    return same;
}

struct work_done {
    uint64_t rows, most_steps;
};

static int on_trace(unsigned event, void *arg, void *statement, void *unused)
{
    struct work_done *w = arg;
    uint64_t steps;

    (void)unused;
    if (strstr(sqlite3_sql(statement), " INDEXED") == NULL) {
        return 0;
    }
    steps = sqlite3_stmt_status(statement, SQLITE_STMTSTATUS_VM_STEP, 0);
    w->rows += event == SQLITE_TRACE_ROW;
    w->most_steps = steps > w->most_steps ? steps : w->most_steps;
    return 0;
}

static void a_pass_reads_each_entry_once_with_little_work(void **state)
{
    struct copy *c = *state;
    struct work_done empty = {0}, full = {0};
    const unsigned events = SQLITE_TRACE_ROW | SQLITE_TRACE_PROFILE;
    struct buf digests = {0};

    sqlite3_trace_v2(c->db.sqlite, events, on_trace, &empty);
    assert_int_equal(read_all(&c->db, &digests),
                     number(&c->db,
                            "SELECT 1 + count(*) FROM sqlite_schema"
                            " WHERE name <> 'sqlite_sequence'"));
    fill_odd_trees(&c->db);
    sqlite3_trace_v2(c->db.sqlite, events, on_trace, &full);
    read_all(&c->db, &digests);
    sqlite3_trace_v2(c->db.sqlite, 0, NULL, NULL);
    assert_int_equal(
        full.rows - empty.rows,
        7 * MANY + number(&c->db, "SELECT count(*) FROM history WHERE name"));
    assert_true(full.most_steps < 25 * ROW_SLICE_ROWS);
    buf_free(&digests);
}

static int note_statement(unsigned event, void *arg, void *statement,
                          void *unused)
{
    const char *sql = sqlite3_sql(statement);

    (void)event;
    (void)unused;
    if (strstr(sql, " INDEXED") != NULL) {
        put_text(arg, sql);
    }
    return 0;
}

/* Appends the statements that go on after a key of @tree. */
static void note_ranges(struct meta_db *db, const char *tree, struct buf *texts)
{
    struct buf cursor = {0};
    struct row_slice slice;
    int rc = ERR_BAD_INPUT;

    put_text(&cursor, tree);
    sqlite3_trace_v2(db->sqlite, SQLITE_TRACE_STMT, note_statement, texts);
    while (rc == ERR_BAD_INPUT && cursor.len < 1000) {
        put_u8(&cursor, SQLITE_INTEGER);
        put_u64(&cursor, 0);
        rc = row_slice_read(db, cursor.data, cursor.len, &slice, NULL);
    }
    sqlite3_trace_v2(db->sqlite, 0, NULL, NULL);
    assert_int_equal(rc, 0);
    buf_free(&slice.next);
    buf_free(&cursor);
}

/* A range that is scanned or sorted would make a pass quadratic. */
static void expect_seek(struct meta_db *db, const char *sql)
{
    char *explain = mem_printf("EXPLAIN QUERY PLAN %s", sql);
    struct query q = sql_open_once(db, NULL, explain);

    while (query_next(&q)) {
        const char *step = (const char *)sqlite3_column_text(q.row, 3);
        if (strncmp(step, "SEARCH", 6) != 0) {
            fail_msg("%s: %s", sql, step);
        }
    }
    assert_int_equal(query_close(&q), 0);
    free(explain);
}

static void every_tree_is_resumed_by_seeks(void **state)
{
    struct copy *c = *state;
    struct query q = sql_open_once(
        &c->db, NULL,
        "SELECT name FROM sqlite_schema WHERE name <> 'sqlite_sequence'");
    struct buf texts = {0};
    struct wire_reader in;

    while (query_next(&q)) {
        note_ranges(&c->db, (const char *)sqlite3_column_text(q.row, 0),
                    &texts);
    }
    assert_int_equal(query_close(&q), 0);
    assert_true(texts.len > 0);
    for (wire_init(&in, texts.data, texts.len); in.left > 0;) {
        char *sql = get_text(&in, texts.len);
        expect_seek(&c->db, sql);
        free(sql);
    }
    buf_free(&texts);
}

/* VACUUM may renumber the rowids of any other table. */
static void every_table_has_a_primary_key(void **state)
{
    struct copy *c = *state;

    assert_int_equal(
        number(&c->db,
               "SELECT count(*) FROM sqlite_schema s WHERE type = 'table'"
               " AND name <> 'sqlite_sequence' AND sql NOT LIKE"
               " '%WITHOUT ROWID%' AND sql NOT LIKE '%INTEGER PRIMARY KEY%'"),
        0);
}

static void only_the_rows_count(void **state)
{
    struct copy *c = *state;
    char *rewrite = mem_printf(
        "PRAGMA page_size = 8192; VACUUM INTO '%s/second.db'", c->dir);
    struct meta_db other;

    fill_odd_trees(&c->db);
    run(&c->db, rewrite);
    open_copy(c, "second.db", &other);
    run(&other, "UPDATE state SET applied = 9; ANALYZE");
    assert_true(have_same_rows(&c->db, &other));
    run(&other, "UPDATE history SET tags = x'00' WHERE seq = 8000");
    assert_false(have_same_rows(&c->db, &other));
    meta_db_close(&other);
    free(rewrite);
}

static struct row_slice first_slice(struct meta_db *db, const char *tree)
{
    struct buf cursor = {0};
    struct row_slice slice;

    put_text(&cursor, tree);
    assert_int_equal(row_slice_read(db, cursor.data, cursor.len, &slice, NULL),
                     0);
    buf_free(&cursor);
    buf_free(&slice.next);
    return slice;
}

static void another_schema_is_another_shape(void **state)
{
    struct copy *c = *state;
    uint32_t shape = first_slice(&c->db, "run").shape;

    run(&c->db, "ALTER TABLE run ADD COLUMN later INTEGER NOT NULL DEFAULT 0");
    assert_int_not_equal(first_slice(&c->db, "run").shape, shape);
    assert_int_equal(first_slice(&c->db, "unknown").shape, 0);
}

static void large_rows_end_a_slice_early(void **state)
{
    struct copy *c = *state;

    fill(&c->db, "garbage", "n, 0, zeroblob(iif(n < 20, 100000, 0))");
    assert_in_range(first_slice(&c->db, "garbage").bytes, ROW_SLICE_BYTES,
                    ROW_SLICE_BYTES + 100100);
}

static void an_invalid_cursor_is_refused(void **state)
{
    static const uint8_t cursor[] = {3, 0, 0, 0, 'r', 'u', 'n', 1, 7};
    struct copy *c = *state;
    struct row_slice slice;

    for (size_t len = 0; len <= sizeof cursor; len += len == 6 ? 2 : 1) {
        assert_int_equal(row_slice_read(&c->db, cursor, len, &slice, NULL),
                         ERR_BAD_INPUT);
    }
}

/* ---- at one index ---- */

struct reader {
    struct meta *m;
    uint64_t index, at, applied;
    int status;
};

static void *read_at(void *arg)
{
    struct reader *r = arg;
    struct meta_db *db;

    r->status =
        meta_read_begin_at(r->m, r->index, STORE_WAIT_MS, &db, &r->at, NULL);
    if (r->status == 0) {
        r->applied = number(db, "SELECT applied FROM state");
        meta_read_end(r->m, db);
    }
    return NULL;
}

static void await_stop(struct meta *m)
{
    bool is_listed = false;

    while (!is_listed) {
        clock_sleep_ms(1);
        pthread_mutex_lock(&m->apply_mutex);
        is_listed = m->stops != NULL;
        pthread_mutex_unlock(&m->apply_mutex);
    }
}

/* The entries reach the apply thread together, as they do under load. */
static void hand_over_empty(struct meta *m, uint64_t first, uint64_t last)
{
    pthread_mutex_lock(&m->apply_mutex);
    for (uint64_t index = first; index <= last; index++) {
        struct meta_entry *e = mem_alloc(sizeof *e);
        e->index = index;
        *m->entries_tail = e;
        m->entries_tail = &e->next;
    }
    pthread_cond_signal(&m->apply_more);
    pthread_mutex_unlock(&m->apply_mutex);
}

/* Returns the index of the last entry that the reader's snapshot has. */
static uint64_t stop_at(struct meta *m, uint64_t index, uint64_t first,
                        uint64_t last)
{
    struct reader r = {.m = m, .index = index};
    pthread_t thread;

    assert_int_equal(pthread_create(&thread, NULL, read_at, &r), 0);
    await_stop(m);
    hand_over_empty(m, first, last);
    pthread_join(thread, NULL);
    assert_int_equal(r.status, 0);
    assert_int_equal(r.at, index);
    assert_true(meta_wait_applied(m, last));
    return r.applied;
}

static void a_reader_gets_the_index_it_asked_for_or_is_told(void **state)
{
    struct copy *c = *state;
    struct meta *m = must_open(c->dir);
    struct meta_db *db;
    uint64_t now, at;

    assert_int_equal(bucket_create(m, "b"), 0);
    now = meta_compare_place(m).index;
    assert_int_equal(stop_at(m, now + 3, now + 1, now + 5), now + 3);
    /* The log has no commands at that index. */
    assert_int_equal(stop_at(m, now + 7, now + 8, now + 9), now + 5);
    for (uint64_t index = now; index <= now + 20; index += 20) {
        assert_int_equal(meta_read_begin_at(m, index, 1, &db, &at, NULL), 0);
        assert_int_equal(at, now + 9);
        meta_read_end(m, db);
    }
    meta_close(m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(a_pass_reads_each_entry_once_with_little_work),
        TEST(every_tree_is_resumed_by_seeks),
        TEST(every_table_has_a_primary_key),
        TEST(only_the_rows_count),
        TEST(another_schema_is_another_shape),
        TEST(large_rows_end_a_slice_early),
        TEST(an_invalid_cursor_is_refused),
        TEST(a_reader_gets_the_index_it_asked_for_or_is_told),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
