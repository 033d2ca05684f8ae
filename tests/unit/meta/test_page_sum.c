/* Goal: no change to a page passes its checksum, and no intact page fails it,
 * whichever way it came to the disk.
 * Method: single pages; then databases that SQLite writes through the VFS,
 * whose files are copied as a kill would leave them, and damaged.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/log.h"
#include "base/rng.h"
#include "meta/db/db_files.h"
#include "meta/db/meta_db.h"
#include "meta/db/meta_vfs.h"
#include "meta/db/meta_wal.h"
#include "meta/db/page_sum.h"
#include "tests/lib/flip.h"
#include "tests/lib/temp_dir.h"

#define PAGE PAGE_SUM_PAGE
#define FRAME ((uint64_t)META_WAL_FRAME_HEADER + PAGE)
#define ROWS 40

static void every_flipped_bit_and_wrong_place_is_noticed(void **state)
{
    uint8_t page[PAGE] = {0};

    (void)state;
    assert_false(page_sum_matches(page, 1));
    rng_bytes(page, sizeof page);
    page_sum_put(page, 7);
    for (size_t bit = 0; bit < 8 * sizeof page; bit++) {
        page[bit / 8] ^= (uint8_t)(1 << bit % 8);
        assert_false(page_sum_matches(page, 7));
        page[bit / 8] ^= (uint8_t)(1 << bit % 8);
    }
    for (uint64_t number = 1; number < 1000; number++) {
        assert_int_equal(page_sum_matches(page, number), number == 7);
    }
    for (size_t at = PAGE_SUM_USABLE; at < PAGE; at += 4) { /* other order */
        uint32_t word;
        memcpy(&word, page + at, 4);
        word = __builtin_bswap32(word);
        memcpy(page + at, &word, 4);
    }
    assert_true(page_sum_matches(page, 7));
}

static void damage_does_not_switch_the_checks_off(void **state)
{
    uint8_t first[PAGE] = "SQLite format 3";

    (void)state;
    assert_false(page_sum_is_expected(first));
    first[20] = PAGE_SUM_BYTES;
    assert_true(page_sum_is_expected(first)); /* its end was lost */
    page_sum_put(first, 1);
    first[20] = 0;
    assert_true(page_sum_is_expected(first));
    memset(first, 0, sizeof first);
    assert_true(page_sum_is_expected(first));
}

/* ---- databases ---- */

struct store {
    char *dir, *path, *wal;
    sqlite3 *db;
};

static void run(sqlite3 *db, const char *sql)
{
    if (sqlite3_exec(db, sql, NULL, NULL, NULL) != SQLITE_OK) {
        fail_msg("%s: %s", sql, sqlite3_errmsg(db));
    }
}

/* Returns -1 if the query fails. */
static int64_t number(sqlite3 *db, const char *sql)
{
    sqlite3_stmt *q = NULL;
    int64_t n = sqlite3_prepare_v2(db, sql, -1, &q, NULL) == SQLITE_OK &&
                        sqlite3_step(q) == SQLITE_ROW
                    ? sqlite3_column_int64(q, 0)
                    : -1;

    sqlite3_finalize(q);
    return n;
}

static sqlite3 *connect_to(const struct store *s, const char *vfs)
{
    sqlite3 *db;

    assert_int_equal(sqlite3_open_v2(s->path, &db, SQLITE_OPEN_READWRITE, vfs),
                     SQLITE_OK);
    return db;
}

static struct store *store_new(void)
{
    struct store *s = mem_alloc(sizeof *s);

    s->dir = temp_dir_new();
    s->path = mem_printf("%s/db", s->dir);
    s->wal = mem_printf("%s-wal", s->path);
    return s;
}

static void store_free(struct store *s)
{
    assert_int_equal(sqlite3_close(s->db), SQLITE_OK);
    temp_dir_free(s->dir);
    free(s->wal);
    free(s->path);
    free(s);
}

static struct store *killed(const struct store *s)
{
    struct store *copy = store_new();

    copy_files(s->dir, copy->dir);
    return copy;
}

/* Each row has a page of its own. The WAL is empty at the end. */
static int set_up(void **state)
{
    struct store *s = store_new();

    assert_int_equal(meta_db_create(s->path, NULL), 0);
    s->db = connect_to(s, meta_vfs());
    assert_true(meta_vfs_has_sums(s->db));
    run(s->db,
        "PRAGMA journal_mode = WAL; PRAGMA synchronous = NORMAL;"
        "PRAGMA wal_autocheckpoint = 0; PRAGMA secure_delete = ON;"
        "CREATE TABLE t (k INTEGER PRIMARY KEY, n, v);"
        "WITH r(k) AS (SELECT 1 UNION ALL SELECT k + 1 FROM r LIMIT 40)"
        " INSERT INTO t SELECT k, 10, randomblob(3000) FROM r;"
        "PRAGMA wal_checkpoint(TRUNCATE)");
    *state = s;
    return 0;
}

static int tear_down(void **state)
{
    store_free(*state);
    return 0;
}

static void count(void *arg, const char *what)
{
    (void)what;
    ++*(int *)arg;
}

static int damaged_pages(sqlite3 *db)
{
    int n = 0;

    meta_vfs_scrub(db, 1, (uint32_t)number(db, "PRAGMA page_count"), count, &n);
    return n;
}

/* Release 0.2.0 does this before it sees that the format is too new. The small
 * cache makes SQLite overwrite frames of its own transaction. */
static void any_sqlite_can_recover_and_copy_the_wal(void **state)
{
    struct store *s = *state, *copy;
    sqlite3 *plain;

    run(s->db,
        "PRAGMA cache_size = 5; BEGIN; UPDATE t SET n = n + 1;"
        "UPDATE t SET n = n + 1; COMMIT");
    assert_true(size_of(s->wal) < FRAME * 2 * ROWS);
    copy = killed(s);
    plain = connect_to(copy, NULL);
    assert_int_equal(number(plain, "SELECT sum(n) FROM t"), 12 * ROWS);
    sqlite3_close(plain);
    assert_int_equal(size_of(copy->wal), 0);
    copy->db = connect_to(copy, meta_vfs());
    assert_int_equal(number(copy->db, "SELECT sum(n) FROM t"), 12 * ROWS);
    assert_int_equal(damaged_pages(copy->db), 0);
    store_free(copy);
}

static void a_read_of_part_of_a_page_is_verified(void **state)
{
    struct store *s = *state;
    sqlite3_file *f = NULL;
    uint8_t part[10];

    sqlite3_file_control(s->db, "main", SQLITE_FCNTL_FILE_POINTER, &f);
    assert_int_equal(f->pMethods->xRead(f, part, 10, 5 * PAGE + 4), SQLITE_OK);
    flip(s->path, 5 * PAGE + 2000, 1);
    assert_int_equal(f->pMethods->xRead(f, part, 10, 5 * PAGE + 4),
                     SQLITE_IOERR_DATA);
}

static void a_damaged_frame_is_neither_read_nor_copied(void **state)
{
    struct store *s = *state;
    sqlite3 *other = connect_to(s, meta_vfs());
    struct store *copy;

    run(s->db, "UPDATE t SET n = 11");
    flip(s->wal, size_of(s->wal) - 100, 1);
    assert_int_equal(number(other, "SELECT sum(n) FROM t"), -1);
    assert_int_equal(sqlite3_extended_errcode(other), SQLITE_IOERR_DATA);
    assert_int_not_equal(meta_vfs_copy_wal(s->db), SQLITE_OK);
    copy = killed(s);
    copy->db = connect_to(copy, meta_vfs());
    assert_int_equal(number(copy->db, "SELECT sum(n) FROM t"), 10 * ROWS);
    store_free(copy);
    sqlite3_close(other);
}

/* The first transaction's pages must not cover those of the second. */
static void old_frames_are_not_laid_over_a_newer_database(void **state)
{
    struct store *s = *state;

    run(s->db, "UPDATE t SET n = 11 WHERE k = 1; UPDATE t SET n = 12");
    assert_int_equal(meta_vfs_copy_wal(s->db), SQLITE_OK);
    for (uint64_t at = 5; at < size_of(s->wal); at += 3 * FRAME + 7) {
        struct store *copy = killed(s);
        if (at % 2 == 0) {
            flip(copy->wal, at, 1);
        } else {
            assert_int_equal(truncate(copy->wal, (off_t)at), 0);
        }
        copy->db = connect_to(copy, meta_vfs());
        assert_int_equal(number(copy->db, "SELECT sum(n) FROM t"), 12 * ROWS);
        store_free(copy);
    }
}

static void expect_refusal_if_flipped(const struct store *s, int64_t sum)
{
    struct store *copy = killed(s);
    sqlite3 *db;

    flip(copy->wal, 100, 1);
    assert_int_not_equal(
        sqlite3_open_v2(copy->path, &db, SQLITE_OPEN_READWRITE, meta_vfs()),
        SQLITE_OK);
    assert_int_equal(sqlite3_extended_errcode(db), SQLITE_IOERR_DATA);
    sqlite3_close(db);
    flip(copy->wal, 100, 1); /* nothing was thrown away */
    copy->db = connect_to(copy, meta_vfs());
    assert_int_equal(number(copy->db, "SELECT sum(n) FROM t"), sum);
    store_free(copy);
}

/* Readers make both checkpoints leave out the page of row 1. */
static void a_database_that_needs_its_damaged_wal_is_refused(void **state)
{
    struct store *s = *state;
    sqlite3 *early = connect_to(s, meta_vfs());
    sqlite3 *late = connect_to(s, meta_vfs());

    run(s->db, "UPDATE t SET n = 11");
    run(early, "BEGIN; SELECT count(*) FROM t");
    run(s->db, "UPDATE t SET n = 12 WHERE k = 2");
    run(late, "BEGIN; SELECT count(*) FROM t");
    run(s->db, "UPDATE t SET n = 12 WHERE k = 1");
    assert_int_equal(meta_vfs_copy_wal(s->db), SQLITE_OK);
    expect_refusal_if_flipped(s, 11 * ROWS + 2);
    sqlite3_close(early);
    assert_int_equal(meta_vfs_copy_wal(s->db), SQLITE_OK);
    expect_refusal_if_flipped(s, 11 * ROWS + 2);
    sqlite3_close(late);
}

/* A power cut may tear any page that the WAL has, even the first. */
static void a_page_that_the_wal_repairs_is_no_damage(void **state)
{
    struct store *s = *state, *copy;

    run(s->db, "INSERT INTO t VALUES (99, 10, zeroblob(9000))");
    copy = killed(s);
    flip(copy->path, 3000, 1);
    copy->db = connect_to(copy, meta_vfs());
    assert_int_equal(number(copy->db, "SELECT count(*) FROM t"), ROWS + 1);
    assert_int_equal(damaged_pages(copy->db), 0);
    assert_int_equal(meta_vfs_copy_wal(copy->db), SQLITE_OK);
    assert_int_equal(damaged_pages(copy->db), 0);
    flip(copy->path, 3000, 1);
    assert_int_equal(damaged_pages(copy->db), 1);
    store_free(copy);
}

struct scrubber {
    sqlite3 *db;
    atomic_bool stop;
    atomic_int passes;
    int damaged;
};

static void *scrub_on(void *arg)
{
    struct scrubber *s = arg;

    while (!atomic_load(&s->stop)) {
        s->damaged += damaged_pages(s->db);
        atomic_fetch_add(&s->passes, 1);
    }
    return NULL;
}

static void checkpoints_do_not_mislead_the_scrubber(void **state)
{
    struct store *s = *state;
    struct scrubber scrubber = {.db = connect_to(s, meta_vfs())};
    pthread_t thread;

    sqlite3_busy_timeout(scrubber.db, META_DB_BUSY_MS);
    assert_int_equal(pthread_create(&thread, NULL, scrub_on, &scrubber), 0);
    for (int i = 0; i < 30 || atomic_load(&scrubber.passes) < 30; i++) {
        run(s->db, "UPDATE t SET v = randomblob(3000) WHERE k <= 40");
        if (i < 30) {
            run(s->db, "INSERT INTO t VALUES (NULL, 0, randomblob(9000))");
        }
        if (i % 2 == 0) {
            meta_vfs_end_checkpoint(s->db);
        } else {
            meta_vfs_copy_wal(s->db);
        }
    }
    atomic_store(&scrubber.stop, true);
    pthread_join(thread, NULL);
    assert_int_equal(meta_vfs_land(s->db), SQLITE_OK);
    assert_int_equal(scrubber.damaged, 0);
    sqlite3_close(scrubber.db);
}

/* The process is killed after none, one, two or three renames of the rest. */
static void an_interrupted_replacement_is_finished(void **state)
{
    static const char *const renames[][2] = {
        {"db", "db-damaged"}, {"db-wal", "db-damaged-wal"}, {"db-next", "db"}};
    struct store *s = *state, *good = killed(s);

    run(s->db, "UPDATE t SET n = 11 WHERE k = 1");
    for (size_t done = 0; done <= 3; done++) {
        struct store *copy = killed(s), *next = killed(good);
        int dir = open(copy->dir, O_RDONLY);
        assert_int_equal(renameat(AT_FDCWD, next->path, dir, "db-next"), 0);
        for (size_t i = 0; i < done; i++) {
            assert_int_equal(renameat(dir, renames[i][0], dir, renames[i][1]),
                             0);
        }
        assert_int_equal(db_files_recover(copy->path, NULL), 0);
        for (size_t i = 0; i < 2; i++) {
            assert_int_not_equal(faccessat(dir, renames[i][1], F_OK, 0), 0);
        }
        copy->db = connect_to(copy, meta_vfs());
        assert_int_equal(number(copy->db, "SELECT sum(n) FROM t"), 10 * ROWS);
        close(dir);
        store_free(next);
        store_free(copy);
    }
    store_free(good);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_flipped_bit_and_wrong_place_is_noticed),
        cmocka_unit_test(damage_does_not_switch_the_checks_off),
        TEST(any_sqlite_can_recover_and_copy_the_wal),
        TEST(a_read_of_part_of_a_page_is_verified),
        TEST(a_damaged_frame_is_neither_read_nor_copied),
        TEST(old_frames_are_not_laid_over_a_newer_database),
        TEST(a_database_that_needs_its_damaged_wal_is_refused),
        TEST(a_page_that_the_wal_repairs_is_no_damage),
        TEST(checkpoints_do_not_mislead_the_scrubber),
        TEST(an_interrupted_replacement_is_finished),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
