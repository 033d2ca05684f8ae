/* test_raft_room.c: the Raft log on a disk that has no room.
 *
 * Goal: a log that is there opens and is read whole; a change that found no
 * room is made later by the same call, once; what waits is shown, and given up
 * when the process ends.
 * Method: the log's files refuse as a full or a read-only disk does, from any
 * call on and for any number of calls; the log is read again after each.
 */
#include <errno.h>
#include <fcntl.h>
#include <glob.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/threads/workers.h"
#include "meta/disk/meta_reserve.h"
#include "meta/raft/raft_log.h"
#include "meta/raft/raft_room.h"
#include "tests/lib/temp_dir.h"

#define SEGMENT RAFT_LOG_SEGMENT_MIN
#define NEVER 1000000

/* ---- files that refuse ---- */

static const struct raft_log_files *posix = &raft_log_files_posix;
static struct raft_log_files files;
static int good;    /* writes until the disk has no room */
static int refused; /* and for how many */
static int number;  /* ENOSPC or EROFS */

static bool refuses(void)
{
    if (good-- > 0 || refused <= 0) {
        return false;
    }
    refused--;
    errno = number;
    return true;
}

static int maybe_open(void *data, const char *path, int flags)
{
    bool writes = (flags & O_ACCMODE) != O_RDONLY;
    bool makes = (flags & O_CREAT) != 0;

    return (makes || (writes && number == EROFS)) && refuses()
               ? -1
               : posix->open(data, path, flags);
}

static ssize_t maybe_pwrite(void *data, int fd, const void *p, size_t n,
                            off_t at)
{
    return refuses() ? -1 : posix->pwrite(data, fd, p, n, at);
}

static int maybe_rename(void *data, const char *from, const char *to)
{
    return refuses() ? -1 : posix->rename(data, from, to);
}

static int setup(void **state)
{
    (void)state;
    files = *posix;
    files.open = maybe_open;
    files.pwrite = maybe_pwrite;
    files.rename = maybe_rename;
    return 0;
}

static void has_room(void)
{
    good = NEVER;
    refused = 0;
}

/* ---- a log on them: entry i has i as its term ---- */

static int see(void *last, const struct raft_log_entry *e, struct err *err)
{
    (void)err;
    assert_int_equal(e->index, *(uint64_t *)last + 1);
    assert_int_equal(e->term, e->index);
    assert_int_equal(e->len, 5000);
    *(uint64_t *)last = e->index;
    return 0;
}

static struct raft_log *must_open(const char *dir, uint64_t last)
{
    struct raft_log_options o = {
        .dir = dir, .segment_bytes = SEGMENT, .files = &files};
    struct err err = {{0}};
    struct raft_log *l;
    uint64_t seen = 0;

    if (raft_log_open(&o, see, &seen, &l, &err) != 0) {
        fail_msg("%s", err.text);
    }
    assert_int_equal(seen, last);
    assert_int_equal(raft_log_last(l), last);
    return l;
}

/* Append until it succeeds; how often there was no room. */
static int append(struct raft_log *l, uint64_t first, size_t n)
{
    struct raft_log_entry entries[40];
    uint8_t data[5000] = {1};
    struct err err;
    int rc, times = 0;

    for (size_t i = 0; i < n; i++) {
        entries[i] = (struct raft_log_entry){.term = first + i,
                                             .index = first + i,
                                             .type = 1,
                                             .data = data,
                                             .len = sizeof data};
    }
    while ((rc = raft_log_append(l, entries, n, &err)) != 0) {
        assert_true(err_is_no_room(rc));
        times++;
    }
    return times;
}

static void expect_wiped_spares(const char *dir)
{
    static const uint8_t zeros[SEGMENT];
    char *pattern = mem_printf("%s/spare-*", dir);
    glob_t found;

    assert_int_equal(glob(pattern, 0, NULL, &found), 0);
    for (size_t i = 0; i < found.gl_pathc; i++) {
        struct buf b = {0};
        assert_int_equal(fs_read(found.gl_pathv[i], SEGMENT, &b, NULL), 0);
        assert_memory_equal(b.data, zeros, b.len);
        buf_free(&b);
    }
    globfree(&found);
    free(pattern);
}

/* ---- tests ---- */

static void an_append_finds_room_later(void **state)
{
    static const int numbers[] = {ENOSPC, EROFS};

    (void)state;
    for (int i = 0; i < 80; i++) {
        char *dir = temp_dir_new();
        struct raft_log *l;
        has_room();
        l = must_open(dir, 0);
        number = numbers[i % 2];
        good = i / 2;
        refused = 3;
        append(l, 1, 30); /* more than a segment has */
        append(l, 31, 2);
        assert_int_equal(raft_log_last(l), 32);
        has_room();
        raft_log_close(l);
        raft_log_close(must_open(dir, 32));
        temp_dir_free(dir);
    }
}

static void a_log_opens_without_room_and_is_written_later(void **state)
{
    static const int numbers[] = {ENOSPC, EROFS};

    (void)state;
    for (int i = 0; i < 20; i++) {
        char *dir = temp_dir_new();
        struct raft_log *l;
        has_room();
        l = must_open(dir, 0);
        append(l, 1, 30);
        raft_log_close(l);
        number = numbers[i % 2];
        good = i / 2;
        refused = NEVER;
        raft_log_close(must_open(dir, 30));
        l = must_open(dir, 30);
        refused = 2;
        append(l, 31, 5);
        assert_int_equal(raft_log_truncate(l, 33, NULL), 0);
        has_room();
        raft_log_close(l);
        raft_log_close(must_open(dir, 32));
        temp_dir_free(dir);
    }
}

/* Who gave up waiting for room, as the server stops, goes on with what comes
 * next. That must not be taken for what the log still has there. */
static void nothing_is_stored_before_the_log_was_cut(void **state)
{
    struct raft_log_entry e = {.term = 9, .index = 2, .type = 1, .data = ""};
    char *dir = temp_dir_new();
    struct raft_log *l;

    (void)state;
    has_room();
    l = must_open(dir, 0);
    append(l, 1, 3);
    number = ENOSPC;
    good = 0;
    refused = NEVER;
    assert_int_equal(raft_log_truncate(l, 2, NULL), ERR_FULL);
    has_room();
    assert_int_equal(raft_log_append(l, &e, 1, NULL), ERR_FULL);
    assert_int_equal(raft_log_truncate(l, 2, NULL), 0);
    assert_int_equal(raft_log_append(l, &e, 1, NULL), 0);
    good = 0;
    refused = NEVER;
    assert_int_equal(raft_log_cut(l, 10, NULL), ERR_FULL);
    has_room();
    e.index = 11;
    assert_int_equal(raft_log_append(l, &e, 1, NULL), ERR_FULL);
    raft_log_close(l);
    temp_dir_free(dir);
}

/* On a file system that copies on write, even zeros over a file need room. */
static void a_cut_that_wipes_finds_room_later(void **state)
{
    static const int numbers[] = {ENOSPC, EROFS};

    (void)state;
    for (int i = 0; i < 12; i++) {
        char *dir = temp_dir_new();
        struct raft_log *l;
        int rc;
        has_room();
        l = must_open(dir, 0);
        append(l, 1, 10); /* two segments */
        assert_int_equal(raft_log_forget(l, NULL), 0);
        number = numbers[i % 2];
        good = i / 2;
        refused = 3;
        do {
            rc = raft_log_cut(l, 10, NULL);
        } while (err_is_no_room(rc));
        assert_int_equal(rc, 0);
        assert_true(raft_log_forgot(l));
        assert_int_equal(raft_log_spares(l), 2);
        expect_wiped_spares(dir);
        raft_log_close(l);
        temp_dir_free(dir);
    }
}

static void a_new_log_needs_room(void **state)
{
    char *dir = temp_dir_new();
    struct raft_log_options o = {
        .dir = dir, .segment_bytes = SEGMENT, .files = &files};
    struct raft_log *l;
    uint64_t seen = 0;

    (void)state;
    number = ENOSPC;
    good = 0;
    refused = NEVER;
    assert_int_equal(raft_log_open(&o, see, &seen, &l, NULL), ERR_FULL);
    has_room();
    raft_log_close(must_open(dir, 0));
    temp_dir_free(dir);
}

/* ---- waiting ---- */

struct waiter {
    struct work work;
    struct raft_room *room;
    atomic_int result; /* of the disk */
    atomic_int tries;
    atomic_int rc; /* -1: it waits */
};

static int write_once(void *waiter, struct err *err)
{
    struct waiter *w = waiter;

    atomic_fetch_add(&w->tries, 1);
    return err_set(err, atomic_load(&w->result), "the disk says so");
}

static void write_there(struct work *work)
{
    struct waiter *w = LIST_OF(work, struct waiter, work);
    struct err err;

    struct raft_room_need need = {.bytes = 100};

    atomic_store(&w->rc, raft_room_write(w->room, &need, write_once, w, &err));
}

static void a_write_waits_until_there_is_room_or_the_end(void **state)
{
    char *dir = temp_dir_new();
    struct waiter w = {.work = {.fn = write_there}, .result = ERR_FULL};
    struct workers *workers = workers_new("writer", 1, 1);
    struct err err = {{0}};

    (void)state;
    w.room = raft_room_new(dir);
    for (int turn = 0; turn < 2; turn++) {
        atomic_store(&w.rc, -1);
        atomic_store(&w.result, ERR_FULL);
        assert_true(workers_run(workers, &w.work));
        while (!raft_room_waits(w.room, &err)) {
            clock_sleep_ms(1);
        }
        assert_string_equal(err.text, "the disk says so");
        assert_int_equal(atomic_load(&w.rc), -1);
        if (turn == 0) {
            atomic_store(&w.result, 0);
        } else {
            raft_room_leave(w.room);
        }
        while (atomic_load(&w.rc) == -1) {
            clock_sleep_ms(1);
        }
        assert_int_equal(atomic_load(&w.rc), turn == 0 ? 0 : ERR_FULL);
        assert_false(raft_room_waits(w.room, NULL));
    }
    workers_free(workers);
    raft_room_free(w.room);
    temp_dir_free(dir);
}

static void the_reserve_is_used_before_anybody_waits(void **state)
{
    char *dir = temp_dir_new();
    struct raft_room_need need = {.bytes = 100, .may_fail = true};
    struct waiter w = {.result = ERR_FULL};
    struct err err;

    (void)state;
    assert_int_equal(meta_reserve_fill(dir, 250, &err), 0);
    w.room = raft_room_new(dir);
    assert_int_equal(raft_room_write(w.room, &need, write_once, &w, &err),
                     ERR_FULL);
    assert_int_equal(atomic_load(&w.tries), 4);
    assert_int_equal(meta_reserve_left(dir), 0);
    raft_room_free(w.room);
    temp_dir_free(dir);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_append_finds_room_later),
        cmocka_unit_test(a_log_opens_without_room_and_is_written_later),
        cmocka_unit_test(nothing_is_stored_before_the_log_was_cut),
        cmocka_unit_test(a_cut_that_wipes_finds_room_later),
        cmocka_unit_test(a_new_log_needs_room),
        cmocka_unit_test(a_write_waits_until_there_is_room_or_the_end),
        cmocka_unit_test(the_reserve_is_used_before_anybody_waits),
    };

    return cmocka_run_group_tests(tests, setup, NULL);
}
