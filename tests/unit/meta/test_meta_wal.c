/* test_meta_wal.c: a catalogue database whose disk takes no more.
 *
 * Goal: commits and reads go on, by every connection; no checkpoint takes place
 * before the disk has all of it; then the file is whole for whoever opens it.
 * Method: databases on a disk that refuses on demand (full_disk.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/mem.h"
#include "meta/db/meta_db.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/meta_wal.h"
#include "meta/disk/meta_reserve.h"
#include "tests/lib/full_disk.h"
#include "tests/lib/temp_dir.h"

/* ---- a database on it ---- */

struct world {
    char *dir, *path;
    struct meta_db writer, reader;
};

static void world_open(struct world *w)
{
    struct err err = {{0}};

    if (meta_db_open(&w->writer, w->path, META_DB_WRITER, &err) != 0 ||
        meta_db_open(&w->reader, w->path, META_DB_READER, &err) != 0) {
        fail_msg("%s", err.text);
    }
}

static void world_init(struct world *w)
{
    memset(w, 0, sizeof *w);
    full_for = FULL_FOR_NONE;
    disk_is_read_only = false;
    w->dir = temp_dir_new();
    w->path = mem_printf("%s/catalogue.db", w->dir);
    world_open(w);
    assert_int_equal(
        meta_db_exec(&w->writer, "CREATE TABLE t(a INTEGER, b BLOB)", NULL), 0);
}

static void world_stop(struct world *w)
{
    meta_db_close(&w->reader);
    meta_db_close(&w->writer);
}

static void world_close(struct world *w)
{
    world_stop(w);
    free(w->path);
    temp_dir_free(w->dir);
}

static void add(struct world *w, int rows)
{
    struct err err = {{0}};

    for (int i = 0; i < rows; i++) {
        if (meta_db_exec(&w->writer,
                         "INSERT INTO t VALUES (1, randomblob(20000))",
                         &err) != 0) {
            fail_msg("%s", err.text);
        }
    }
}

static int count(struct meta_db *db)
{
    sqlite3_stmt *s;
    int n;

    assert_int_equal(
        sqlite3_prepare_v2(db->sqlite,
                           "SELECT sum(a) FROM t WHERE length(b) = 20000", -1,
                           &s, NULL),
        SQLITE_OK);
    assert_int_equal(sqlite3_step(s), SQLITE_ROW);
    n = sqlite3_column_int(s, 0);
    sqlite3_finalize(s);
    return n;
}

static int checkpoint(struct world *w)
{
    return sqlite3_wal_checkpoint_v2(w->reader.sqlite, NULL,
                                     SQLITE_CHECKPOINT_PASSIVE, NULL, NULL);
}

/* What a start finds that comes after the power went. */
static int count_after_a_crash(struct world *w)
{
    struct world copy = {.dir = temp_dir_new()};
    char *command;
    int n;

    copy.path = mem_printf("%s/catalogue.db", copy.dir);
    command = mem_printf("cp %s/* %s/", w->dir, copy.dir);
    assert_int_equal(system(command), 0);
    free(command);
    world_open(&copy);
    n = count(&copy.writer);
    world_close(&copy);
    return n;
}

/* ---- tests ---- */

static void a_full_disk_holds_no_commit_back(void **state)
{
    struct world w;

    (void)state;
    world_init(&w);
    add(&w, 10);
    full_for = FULL_FOR_ALL;
    add(&w, 20);
    assert_int_equal(count(&w.writer), 30);
    assert_int_equal(count(&w.reader), 30);
    assert_true(meta_wal_held(w.path) > 20 * 20000);
    assert_int_not_equal(checkpoint(&w), SQLITE_OK);
    full_for = FULL_FOR_NONE;
    assert_int_equal(count_after_a_crash(&w), 10);
    assert_int_equal(checkpoint(&w), SQLITE_OK);
    assert_int_equal(meta_wal_held(w.path), 0);
    add(&w, 5);
    assert_int_equal(count(&w.reader), 35);
    assert_int_equal(count_after_a_crash(&w), 35);
    world_close(&w);
}

static void a_read_only_disk_is_read_and_later_written(void **state)
{
    struct world w;

    (void)state;
    world_init(&w);
    add(&w, 10);
    world_stop(&w); /* leaves no WAL */
    disk_is_read_only = true;
    world_open(&w);
    assert_int_equal(count(&w.reader), 10);
    add(&w, 20);
    assert_int_equal(count(&w.reader), 30);
    assert_int_not_equal(checkpoint(&w), SQLITE_OK);
    disk_is_read_only = false;
    assert_int_equal(count_after_a_crash(&w), 10);
    assert_int_equal(checkpoint(&w), SQLITE_OK);
    add(&w, 5);
    assert_int_equal(count(&w.reader), 35);
    assert_int_equal(count_after_a_crash(&w), 35);
    world_close(&w);
}

static void a_reader_sees_no_commit_that_came_later(void **state)
{
    struct world w;

    (void)state;
    world_init(&w);
    add(&w, 3);
    assert_int_equal(meta_db_exec(&w.reader, "BEGIN", NULL), 0);
    assert_int_equal(count(&w.reader), 3);
    full_for = FULL_FOR_ALL;
    add(&w, 10);
    assert_int_equal(count(&w.reader), 3);
    full_for = FULL_FOR_NONE;
    assert_int_equal(meta_db_exec(&w.writer, "PRAGMA wal_checkpoint", NULL), 0);
    assert_int_equal(count(&w.reader), 3);
    assert_int_equal(meta_db_exec(&w.reader, "COMMIT", NULL), 0);
    assert_int_equal(count(&w.reader), 13);
    world_close(&w);
}

/* DATA may be a relative path, or have a symbolic link in it. */
static void what_is_held_is_found_by_any_name_of_the_folder(void **state)
{
    struct world w;
    char *link, *path;

    (void)state;
    world_init(&w);
    link = mem_printf("%s.link", w.dir);
    path = mem_printf("%s/catalogue.db", link);
    assert_int_equal(symlink(w.dir, link), 0);
    full_for = FULL_FOR_ALL;
    add(&w, 1);
    assert_true(meta_wal_held(path) > 0);
    full_for = FULL_FOR_NONE;
    assert_int_equal(unlink(link), 0);
    free(path);
    free(link);
    world_close(&w);
}

static void the_reserve_is_given_in_pieces_and_grows_back(void **state)
{
    char *dir = temp_dir_new();
    struct err err;

    (void)state;
    assert_false(meta_reserve_give(dir, 100));
    assert_int_equal(meta_reserve_fill(dir, 300000, &err), 0);
    assert_int_equal(meta_reserve_left(dir), 300000);
    assert_true(meta_reserve_give(dir, 200000));
    assert_int_equal(meta_reserve_left(dir), 100000);
    assert_true(meta_reserve_give(dir, 200000));
    assert_false(meta_reserve_give(dir, 200000));
    assert_int_equal(meta_reserve_fill(dir, 300000, &err), 0);
    assert_int_equal(meta_reserve_left(dir), 300000);
    temp_dir_free(dir);
}

static void a_transaction_is_one_write(void **state)
{
    struct world w;
    unsigned before;

    (void)state;
    world_init(&w);
    before = full_disk_writes;
    add(&w, 1); /* of more than one page */
    assert_int_equal(full_disk_writes, before + 1);
    world_close(&w);
}

static void a_checkpoint_writes_adjacent_pages_together(void **state)
{
    struct world w;
    unsigned before;

    (void)state;
    world_init(&w);
    assert_int_equal(checkpoint(&w), SQLITE_OK);
    add(&w, 100); /* about 490 pages */
    before = full_disk_writes;
    assert_int_equal(meta_vfs_copy_wal(w.reader.sqlite), SQLITE_OK);
    assert_in_range(full_disk_writes - before, 1, 40);
    add(&w, 1); /* overwrites the WAL */
    assert_int_equal(count(&w.reader), 101);
    assert_int_equal(count_after_a_crash(&w), 101);
    world_close(&w);
}

/* Returns with the pages of @change in the WAL, after a failed checkpoint. */
static void fail_to_copy(struct world *w, const char *change)
{
    world_init(w);
    add(w, 1);
    assert_int_equal(meta_db_exec(&w->writer, "UPDATE t SET a = 10", NULL), 0);
    assert_int_equal(count(&w->reader), 10);
    assert_int_equal(checkpoint(w), SQLITE_OK);
    assert_int_equal(meta_db_exec(&w->writer, change, NULL), 0);
    full_for = FULL_FOR_ALL;
    assert_int_equal(meta_vfs_copy_wal(w->reader.sqlite), SQLITE_FULL);
}

/* The first change is one page, so the write that fails is the checkpoint's
 * last, which SQLite does not check. The second fails earlier. */
static void a_checkpoint_that_the_disk_refuses_loses_nothing(void **state)
{
    static const char *const changes[] = {
        "UPDATE t SET a = 11", "INSERT INTO t VALUES (1, randomblob(20000))"};
    struct world w;

    (void)state;
    for (size_t i = 0; i < sizeof changes / sizeof changes[0]; i++) {
        fail_to_copy(&w, changes[i]);
        assert_int_equal(count(&w.reader), 11);
        full_for = FULL_FOR_NONE;
        add(&w, 3);
        assert_int_equal(count(&w.reader), 14);
        assert_int_equal(count_after_a_crash(&w), i == 0 ? 11 : 14);
        assert_int_equal(meta_vfs_copy_wal(w.reader.sqlite), SQLITE_OK);
        add(&w, 1);
        assert_int_equal(count_after_a_crash(&w), 15);
        world_close(&w);
    }
}

/* SQLite writes frames before the end of a transaction that has more pages than
 * its cache, and writes others over them when it is rolled back. */
static void frames_of_a_rollback_harm_no_later_ones(void **state)
{
    struct world w;

    (void)state;
    world_init(&w);
    add(&w, 1);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(meta_db_exec(&w.writer, "BEGIN", NULL), 0);
        add(&w, 400);
        assert_int_equal(meta_db_exec(&w.writer, "UPDATE t SET a = 2", NULL),
                         0);
        assert_int_equal(
            meta_db_exec(&w.writer, i < 2 ? "ROLLBACK" : "COMMIT", NULL), 0);
        add(&w, 1);
        assert_int_equal(count(&w.reader), count_after_a_crash(&w));
    }
    assert_int_equal(count(&w.reader), 2 * 403 + 1);
    world_close(&w);
}

/* ---- SQLite's "WAL-reset bug" ---- */

static struct world *interrupted;

/* A checkpoint calls this just after it has read the header of the index. */
static int commit_meanwhile(sqlite3_file *f, sqlite3_int64 at, void *p)
{
    struct world *w = interrupted;

    (void)f;
    (void)at;
    (void)p;
    interrupted = NULL;
    if (w != NULL) {
        add(w, 1);
    }
    return SQLITE_OK;
}

/* All of the WAL is copied, so the commit would like to begin it anew. */
static void a_commit_at_the_start_of_a_checkpoint_is_not_lost(void **state)
{
    const sqlite3_io_methods *methods;
    sqlite3_io_methods interrupting;
    sqlite3_file *file = NULL;
    struct world w;

    (void)state;
    world_init(&w);
    add(&w, 20);
    assert_int_equal(checkpoint(&w), SQLITE_OK);

    sqlite3_file_control(w.reader.sqlite, "main", SQLITE_FCNTL_FILE_POINTER,
                         &file);
    methods = file->pMethods;
    interrupting = *methods;
    interrupting.iVersion = 3;
    interrupting.xUnfetch = commit_meanwhile;
    file->pMethods = &interrupting;
    interrupted = &w;
    assert_int_equal(checkpoint(&w), SQLITE_OK);
    file->pMethods = methods;
    assert_null(interrupted);

    add(&w, 40);
    assert_int_equal(checkpoint(&w), SQLITE_OK);
    add(&w, 1);
    assert_int_equal(count(&w.reader), 62);
    assert_int_equal(count_after_a_crash(&w), 62);
    world_close(&w);
}

static void a_checkpoint_and_a_reset_exclude_each_other(void **state)
{
    enum { CHECKPOINT = 1, READ_MARKS = 4, READ_MARK_COUNT = 4 };
    const int take = SQLITE_SHM_LOCK | SQLITE_SHM_EXCLUSIVE;
    const int give = SQLITE_SHM_UNLOCK | SQLITE_SHM_EXCLUSIVE;
    struct meta_wal *w = meta_wal_get("none", 4);
    struct meta_wal_locks keeper = {0}, writer = {0};

    (void)state;
    assert_int_equal(
        meta_wal_lock(w, &writer, READ_MARKS, READ_MARK_COUNT, take),
        SQLITE_OK);
    assert_int_equal(meta_wal_lock(w, &keeper, CHECKPOINT, 1, take),
                     SQLITE_BUSY);
    meta_wal_lock(w, &writer, READ_MARKS, READ_MARK_COUNT, give);

    assert_int_equal(meta_wal_lock(w, &keeper, CHECKPOINT, 1, take), SQLITE_OK);
    assert_int_equal(
        meta_wal_lock(w, &writer, READ_MARKS, READ_MARK_COUNT, take),
        SQLITE_BUSY);
    /* A reader may still set its mark, and the checkpoint itself may reset. */
    assert_int_equal(meta_wal_lock(w, &writer, READ_MARKS, 1, take), SQLITE_OK);
    meta_wal_lock(w, &writer, READ_MARKS, 1, give);
    assert_int_equal(
        meta_wal_lock(w, &keeper, READ_MARKS, READ_MARK_COUNT, take),
        SQLITE_OK);
    meta_wal_release(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_transaction_is_one_write),
        cmocka_unit_test(a_checkpoint_writes_adjacent_pages_together),
        cmocka_unit_test(a_checkpoint_that_the_disk_refuses_loses_nothing),
        cmocka_unit_test(frames_of_a_rollback_harm_no_later_ones),
        cmocka_unit_test(a_full_disk_holds_no_commit_back),
        cmocka_unit_test(a_read_only_disk_is_read_and_later_written),
        cmocka_unit_test(a_reader_sees_no_commit_that_came_later),
        cmocka_unit_test(what_is_held_is_found_by_any_name_of_the_folder),
        cmocka_unit_test(the_reserve_is_given_in_pieces_and_grows_back),
        cmocka_unit_test(a_commit_at_the_start_of_a_checkpoint_is_not_lost),
        cmocka_unit_test(a_checkpoint_and_a_reset_exclude_each_other),
    };

    return cmocka_run_group_tests(tests, full_disk_register, NULL);
}
