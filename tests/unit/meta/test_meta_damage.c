/* Goal: damage to the files of a single server's catalogue is noticed, and
 * never becomes a wrong answer or a backup (P5); what is intact is still
 * served. Method: a real catalogue, whose files are changed while it is closed
 * or open.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/monitor/alarm.h"
#include "base/wire.h"
#include "meta/backup/meta_backup.h"
#include "meta/damage/meta_damage.h"
#include "meta/db/meta_db.h"
#include "tests/lib/flip.h"
#include "tests/lib/meta_store.h"
#include "tests/lib/temp_dir.h"

#define PAGE ((uint64_t)META_DB_PAGE)
#define KEYS 24
#define BODY 3000

/* Waits for something that another thread brings about. */
#define AWAIT(condition)                                    \
    for (int waited_ms = 0; !(condition); waited_ms += 5) { \
        assert_true(waited_ms < STORE_WAIT_MS);             \
        clock_sleep_ms(5);                                  \
    }

struct site {
    char *dir, *path, *wal;
    struct meta *m; /* NULL: closed */
};

static struct site *site_new(void)
{
    struct site *s = mem_alloc(sizeof *s);

    s->dir = temp_dir_new();
    s->path = mem_printf("%s/" META_DB_FILE, s->dir);
    s->wal = mem_printf("%s-wal", s->path);
    return s;
}

static void stop(struct site *s)
{
    meta_close(s->m);
    s->m = NULL;
}

static void site_free(struct site *s)
{
    stop(s);
    temp_dir_free(s->dir);
    free(s->wal);
    free(s->path);
    free(s);
}

struct object {
    char key[16], mark[24], body[BODY + 1];
};

static struct object object_of(int i)
{
    struct object o = {.key = ""};

    snprintf(o.key, sizeof o.key, "k%d", i);
    snprintf(o.mark, sizeof o.mark, "<body %d>", i);
    memset(o.body, 'a' + i % 26, BODY);
    memcpy(o.body, o.mark, strlen(o.mark));
    return o;
}

static int put_number(struct meta *m, int i)
{
    struct object o = object_of(i);

    return put(m, o.key, o.body);
}

static void fill(struct site *s)
{
    s->m = must_open(s->dir);
    assert_int_equal(bucket_create(s->m, "b"), 0);
    for (int i = 0; i < KEYS; i++) {
        assert_int_equal(put_number(s->m, i), 0);
    }
}

/* Returns how many of the objects gave an error. None may be wrong. */
static int failing(struct meta *m)
{
    struct meta_list_query q = {
        .bucket = "b", .prefix = "k", .delimiter = "", .after = "", .max = 999};
    struct meta_list list;
    int failed = 0, rc = meta_list_objects(m, &q, &list, NULL);

    if (rc == 0) {
        assert_int_equal(list.count, KEYS);
        meta_list_free(&list);
    }
    assert_true(rc == 0 || rc == ERR_IO);
    for (int i = 0; i < KEYS; i++) {
        struct object want = object_of(i);
        struct meta_object o;
        rc = meta_object_get(m, "b", want.key, true, &o, NULL);
        if (rc == 0) {
            assert_memory_equal(o.inline_bytes, want.body, BODY);
            meta_object_free(&o);
        } else {
            assert_int_equal(rc, ERR_IO);
            assert_true(meta_damaged(m));
            failed++;
        }
    }
    return failed;
}

static bool has_alarm(const char *name)
{
    struct alarms list = {0};
    bool has = false;

    alarms_list(0, &list);
    for (size_t i = 0; i < list.count; i++) {
        has = has || strcmp(list.items[i].name, name) == 0;
    }
    alarms_free(&list);
    return has;
}

static void scrub(struct meta *m)
{
    struct meta_scrub at = {0};

    while (meta_scrub(m, &at) > 0) {
    }
}

static int back_up(struct meta *m)
{
    static const uint8_t cluster[16];
    struct meta_backup *b = NULL;
    int rc = meta_backup_now(m, cluster, NULL, &b, NULL);

    meta_backup_free(b);
    return rc;
}

static void keep_line(void *arg, const char *what)
{
    err_set(arg, ERR_CORRUPT, "%s", what);
}

static void expect_found(const struct site *s, uint64_t page)
{
    char *text = mem_printf("page %llu at offset", (unsigned long long)page);
    struct err said;

    assert_int_equal(meta_verify_pages(s->dir, 1, keep_line, &said), 1);
    assert_non_null(strstr(said.text, text));
    free(text);
}

static int set_up(void **state)
{
    *state = site_new();
    return 0;
}

static int tear_down(void **state)
{
    site_free(*state);
    return 0;
}

/* In turn a flipped bit, zeros, and the contents of the page before. */
static void damage(const struct site *s, const struct buf *file, uint64_t page)
{
    static const uint8_t zeros[PAGE];
    uint64_t at = (page - 1) * PAGE;

    if (page % 3 == 1) {
        flip(s->path, at + page * 131 % PAGE, 4);
    } else {
        overwrite(s->path, at, page % 3 == 0 ? zeros : file->data + at - PAGE,
                  PAGE);
    }
}

static void no_damaged_page_gives_a_wrong_answer(void **state)
{
    struct site *s = *state;
    struct meta_options look = {.dir = s->dir, .look_only = true};
    struct buf file = {0};
    int failed = 0, kept = 0;

    fill(s);
    stop(s);
    assert_int_equal(fs_read(s->path, SIZE_MAX, &file, NULL), 0);
    for (uint64_t page = 1; page <= file.len / PAGE; page++) {
        int rc;
        damage(s, &file, page);
        expect_found(s, page);
        rc = meta_open(&look, &s->m, NULL);
        if (rc == 0) {
            failed += failing(s->m);
            kept += find_run(s->m, 1, 1 << 24).known &&
                    find_run(s->m, 1, 1 << 24).named;
            scrub(s->m);
            assert_true(meta_damaged(s->m));
            stop(s);
        } else {
            assert_int_equal(rc, ERR_CORRUPT);
        }
        overwrite(s->path, 0, file.data, file.len);
    }
    assert_true(failed >= KEYS);
    assert_int_equal(kept, 1); /* when the table of runs was damaged */
    buf_free(&file);
}

static void a_damaged_header_or_end_is_refused(void **state)
{
    struct site *s = *state;
    uint64_t pages;

    fill(s);
    stop(s);
    for (uint64_t at = 0; at < 100; at++) {
        flip(s->path, at, 16); /* at 20, this leaves no reserved bytes */
        expect_found(s, 1);
        if (at % 20 == 0) {
            assert_int_equal(open_error(s->dir, NULL), ERR_CORRUPT);
        }
        flip(s->path, at, 16);
    }
    pages = size_of(s->path) / PAGE;
    for (uint64_t cut = 1; cut <= PAGE; cut += PAGE - 1) {
        assert_int_equal(truncate(s->path, (off_t)(pages * PAGE - cut)), 0);
        expect_found(s, pages);
    }
    assert_int_equal(open_error(s->dir, NULL), ERR_CORRUPT);
}

static void what_is_intact_is_served_and_written(void **state)
{
    struct site *s = *state, *killed = site_new();

    fill(s);
    stop(s);
    flip(s->path, (uint64_t)offset_of(s->path, object_of(7).mark) + 50, 1);
    s->m = must_open(s->dir);
    assert_int_equal(failing(s->m), 1);
    AWAIT(has_alarm("catalogue-damaged"));
    assert_int_equal(back_up(s->m), ERR_IO);
    assert_int_equal(put(s->m, "k7", "over it"), ERR_UNKNOWN);
    assert_int_equal(put(s->m, "new", "after it"), 0);
    copy_files(s->dir, killed->dir);
    killed->m = must_open(killed->dir);
    assert_int_equal(failing(killed->m), 1);
    expect_text(killed->m, "new", "after it");
    site_free(killed);
}

static void a_scrub_ends_with_its_alarm_raised(void **state)
{
    struct site *s = *state;

    fill(s);
    stop(s);
    s->m = must_open(s->dir);
    flip(s->path, (uint64_t)offset_of(s->path, object_of(7).mark) + 50, 1);
    assert_false(has_alarm("catalogue-damaged"));
    scrub(s->m);
    assert_true(has_alarm("catalogue-damaged"));
}

static void a_damaged_free_page_is_left_behind(void **state)
{
    struct site *s = *state;
    struct buf file = {0};
    uint64_t trunk;

    fill(s);
    for (int i = 0; i < 6; i++) {
        assert_int_equal(
            put(s->m, (char[]){'x', (char)('0' + i), 0}, object_of(99).body),
            0);
    }
    for (int i = 0; i < 6; i++) {
        assert_int_equal(put(s->m, (char[]){'x', (char)('0' + i), 0}, "x"), 0);
    }
    stop(s);
    assert_int_equal(fs_read(s->path, SIZE_MAX, &file, NULL), 0);
    trunk = __builtin_bswap32(load_u32(file.data + 32));
    flip(s->path, (trunk - 1) * PAGE + 3000, 1);
    expect_found(s, trunk);
    s->m = must_open(s->dir);
    scrub(s->m);
    AWAIT(!meta_damaged(s->m));
    assert_int_equal(failing(s->m), 0);
    stop(s);
    assert_int_equal(meta_verify_pages(s->dir, 1, report, NULL), 0);
    buf_free(&file);
}

/* SQLite drops the frames behind a damaged one, and the log was cut. */
static void a_flipped_bit_in_the_wal_loses_nothing(void **state)
{
    struct site *s = *state;
    struct meta_options o = {.dir = s->dir,
                             .log_segment_bytes = STORE_SEGMENT,
                             .snapshot_entries = KEYS};
    char *snapshot = mem_printf("%s/snapshot", s->dir);

    assert_int_equal(meta_open(&o, &s->m, NULL), 0);
    assert_int_equal(bucket_create(s->m, "b"), 0);
    for (int i = 0; i < KEYS; i++) {
        assert_int_equal(put_number(s->m, i), 0);
    }
    AWAIT(size_of(snapshot) > 0);
    for (uint64_t at = 9; at < size_of(s->wal); at += size_of(s->wal) / 6) {
        struct site *killed = site_new();
        copy_files(s->dir, killed->dir);
        flip(killed->wal, at, 1);
        killed->m = must_open(killed->dir);
        assert_int_equal(failing(killed->m), 0);
        verify(killed->m);
        site_free(killed);
    }
    free(snapshot);
}

static void a_restart_repairs_a_wal_that_was_damaged_in_use(void **state)
{
    struct site *s = *state;

    fill(s);
    flip(s->wal, (uint64_t)offset_of(s->wal, object_of(7).mark) + 50, 1);
    assert_int_equal(failing(s->m), 1);
    AWAIT(has_alarm("catalogue-wal-damaged"));
    assert_int_equal(put(s->m, "new", "refused"), ERR_IO);
    stop(s);
    s->m = must_open(s->dir);
    assert_int_equal(failing(s->m), 0);
    verify(s->m);
}

static bool has_checksums(struct meta *m)
{
    struct meta_stats stats;

    meta_stats(m, &stats);
    return stats.checksums;
}

static void fill_without_checksums(struct site *s)
{
    struct meta_db db;

    assert_int_equal(meta_db_open(&db, s->path, META_DB_WRITER, NULL), 0);
    meta_db_close(&db);
    fill(s);
    assert_false(has_checksums(s->m));
}

static void an_old_database_gets_checksums_while_it_is_written(void **state)
{
    struct site *s = *state;
    struct buf file = {0};
    int written = 0;

    fill_without_checksums(s);
    meta_add_checksums(s->m);
    AWAIT(put_number(s->m, written++ % KEYS) == 0 && has_checksums(s->m));
    assert_int_equal(failing(s->m), 0);
    verify(s->m);
    stop(s);
    assert_int_equal(meta_verify_pages(s->dir, 1, report, NULL), 0);
    assert_int_equal(fs_read(s->path, SIZE_MAX, &file, NULL), 0);
    assert_int_equal(file.data[61], DB_FORMAT_SINCE); /* of user_version */
    flip(s->path, 5 * PAGE - 1, 1);
    expect_found(s, 5);
    buf_free(&file);
}

/* The page's count of cells is lowered, which no query would notice. */
static void a_malformed_old_database_is_not_copied(void **state)
{
    struct site *s = *state;
    uint64_t page;

    fill_without_checksums(s);
    stop(s);
    page = (uint64_t)offset_of(s->path, object_of(7).mark) / PAGE;
    flip(s->path, page * PAGE + 4, 1);
    s->m = must_open(s->dir);
    meta_add_checksums(s->m);
    AWAIT(meta_damaged(s->m));
    assert_int_equal(back_up(s->m), ERR_CORRUPT);
    assert_false(has_checksums(s->m));
}

static void quiet(const char *line, void *arg)
{
    (void)line;
    (void)arg;
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(no_damaged_page_gives_a_wrong_answer),
        TEST(a_damaged_header_or_end_is_refused),
        TEST(what_is_intact_is_served_and_written),
        TEST(a_scrub_ends_with_its_alarm_raised),
        TEST(a_damaged_free_page_is_left_behind),
        TEST(a_flipped_bit_in_the_wal_loses_nothing),
        TEST(a_restart_repairs_a_wal_that_was_damaged_in_use),
        TEST(an_old_database_gets_checksums_while_it_is_written),
        TEST(a_malformed_old_database_is_not_copied),
    };

    log_capture(quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
