/* test_replay.c: applying a copied log to a stopped database.
 *
 * Goal: a recovery needs no more room for its WAL if the log is longer, and
 * going back keeps the changes that reached a server late.
 * Method: a source that makes up puts, and the size of the WAL's file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <sys/stat.h>

#include <cmocka.h>

#include "meta/raft/raft_entry.h"
#include "meta/raft/raft_log.h"
#include "meta/restore/replay.h"
#include "meta/restore/source.h"
#include "meta/tables/audit/audit_stamp.h"
#include "tests/lib/apply_base.h"
#include "tests/lib/temp_dir.h"

static void encode(uint64_t index, struct buf *command)
{
    static const char bytes[4000];
    const struct meta_content content = {.size_bytes = sizeof bytes,
                                         .inline_bytes = bytes};
    char key[24];

    snprintf(key, sizeof key, "%llu", (unsigned long long)index);
    if (index == 1) {
        COMMAND(command, BUCKET_CREATE, .bucket = bytes_of("b"),
                .owner = bytes_of("me"), .time_ms = 1);
    } else {
        COMMAND(command, OBJECT_PUT, .bucket = bytes_of("b"),
                .key = bytes_of(key), .content = command_content(&content),
                .etag = bytes_of("e"), .time_ms = 1);
    }
}

static int give_entries(void *puts, unsigned partition, uint64_t after,
                        meta_source_fn *fn, void *arg, struct err *err)
{
    (void)partition;
    for (uint64_t i = after + 1; i <= *(uint64_t *)puts + 1; i++) {
        struct raft_log_entry e = {.index = i, .type = RAFT_ENTRY_COMMAND};
        struct buf command = {0};
        uint8_t *entry;
        encode(i, &command);
        e.len = command_batch_size(1, command.len);
        e.data = entry = mem_alloc(e.len);
        command_batch_put(command_batch_head(entry, 1), command.data,
                          command.len);
        assert_int_equal(fn(arg, &e, 1, err), 0);
        buf_free(&command);
        free(entry);
    }
    return 0;
}

static uint64_t wal_bytes_after(uint64_t puts)
{
    const struct meta_source source = {.arg = &puts, .entries = give_entries};
    char *dir = temp_dir_new();
    char *path = mem_printf("%s/db", dir), *wal = mem_printf("%s/db-wal", dir);
    uint64_t entries = 0, as_of_ms = 0;
    struct base b = {.next = 0};
    struct stat st;

    assert_int_equal(meta_db_create(path, NULL), 0);
    assert_int_equal(meta_db_open(&b.db, path, META_DB_WRITER, NULL), 0);
    assert_int_equal(meta_apply_init(&b.apply, &b.db, NULL), 0);
    assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
    assert_int_equal(replay_source(&b.apply, &source, 1, &entries, &as_of_ms,
                                   &(enum replay_end){REPLAY_EXHAUSTED}, NULL),
                     0);
    assert_int_equal(meta_apply_commit(&b.apply, NULL), 0);
    assert_int_equal(stat(wal, &st), 0);
    assert_int_equal(number(&b, "SELECT count(*) FROM version"), puts);
    base_close(&b);
    free(wal);
    free(path);
    temp_dir_free(dir);
    return (uint64_t)st.st_size;
}

static void a_longer_log_needs_no_longer_wal(void **state)
{
    (void)state;
    assert_in_range(wal_bytes_after(4400), 0, wal_bytes_after(1100) * 5 / 4);
}

#define MOMENT_MS 100
#define SOON_MS 500   /* an arrival that shows no lag */
#define LATE_MS 90000 /* an arrival at a server that was away */

/* A log ends with the kind END. */
struct made {
    enum {
        END,
        UPLOAD,  /* carries the time at which its request began */
        SETTING, /* carries the time at which it was proposed */
        UNDATED,
        NOTHING,
    } kind;
    uint64_t made_ms, logged_ms;
};

static void encode_made(const struct made *m, struct buf *out)
{
    struct buf plain = {0};

    if (m->kind == UPLOAD) {
        const struct meta_content content = {.size_bytes = 1,
                                             .inline_bytes = "x"};
        COMMAND(out, OBJECT_PUT, .bucket = bytes_of("b"), .key = bytes_of("k"),
                .content = command_content(&content), .etag = bytes_of("e"),
                .time_ms = m->made_ms);
    } else if (m->kind == SETTING) {
        COMMAND(&plain, USER_REMOVE, .name = bytes_of("ann"));
        assert_true(audit_stamp_add(&plain, m->made_ms, 14, out));
    } else {
        COMMAND(out, USER_REMOVE, .name = bytes_of("ann"));
    }
    buf_free(&plain);
}

static int give_log(void *log, unsigned partition, uint64_t after,
                    meta_source_fn *fn, void *arg, struct err *err)
{
    const struct made *all = log;
    int rc = 0;

    (void)partition;
    for (uint64_t i = after; all[i].kind != END && rc == 0; i++) {
        struct raft_log_entry e = {.index = i + 1, .type = RAFT_ENTRY_COMMAND};
        struct buf command = {0};
        uint8_t *entry;
        encode_made(&all[i], &command);
        e.type = all[i].kind == NOTHING ? RAFT_ENTRY_NOTHING : e.type;
        e.len = command_batch_size(1, command.len);
        e.data = entry = mem_alloc(e.len);
        command_batch_put(command_batch_head(entry, 1), command.data,
                          command.len);
        rc = fn(arg, &e, all[i].logged_ms, err);
        buf_free(&command);
        free(entry);
    }
    return rc;
}

static void assert_goes_to(const struct made *log, bool may_lag, uint64_t index,
                           enum replay_end expected)
{
    const struct meta_source source = {
        .arg = (void *)log, .may_lag = may_lag, .entries = give_log};
    char *dir = temp_dir_new(), *path = mem_printf("%s/db", dir);
    uint64_t entries = 0, as_of_ms = 0;
    struct base b = {.next = 0};
    enum replay_end end;

    assert_int_equal(meta_db_create(path, NULL), 0);
    assert_int_equal(meta_db_open(&b.db, path, META_DB_WRITER, NULL), 0);
    assert_int_equal(meta_apply_init(&b.apply, &b.db, NULL), 0);
    assert_int_equal(meta_apply_begin(&b.apply, NULL), 0);
    assert_int_equal(replay_source(&b.apply, &source, MOMENT_MS, &entries,
                                   &as_of_ms, &end, NULL),
                     0);
    assert_int_equal(meta_apply_commit(&b.apply, NULL), 0);
    assert_int_equal(b.apply.state.applied, index);
    assert_int_equal(end, expected);
    assert_in_range(as_of_ms, 10, MOMENT_MS);
    base_close(&b);
    free(path);
    temp_dir_free(dir);
}

static void a_clock_that_reaches_the_moment_twice_is_noticed(void **state)
{
    static const struct made set_back[] = {{UPLOAD, 10, 10},
                                           {UPLOAD, LATE_MS, LATE_MS},
                                           {UPLOAD, 50, 50},
                                           {END, 0, 0}};
    static const struct made adjusted[] = {{UPLOAD, 10, 10},
                                           {UPLOAD, SOON_MS, SOON_MS},
                                           {UPLOAD, 50, 50},
                                           {END, 0, 0}};

    (void)state;
    assert_goes_to(set_back, false, 1, REPLAY_REPEATED);
    assert_goes_to(set_back, true, 1, REPLAY_REPEATED);
    assert_goes_to(adjusted, false, 1, REPLAY_PASSED);
}

static void a_change_that_arrived_late_counts_from_its_own_time(void **state)
{
    struct made log[8] = {{UPLOAD, 10, 10},       {UNDATED, 0, LATE_MS},
                          {SETTING, 80, LATE_MS}, {NOTHING, 0, LATE_MS},
                          {UPLOAD, 90, LATE_MS},  {UPLOAD, 110, LATE_MS},
                          {UPLOAD, 95, LATE_MS}};

    (void)state;
    assert_goes_to(log, true, 5, REPLAY_PASSED);
    assert_goes_to(log, false, 1, REPLAY_PASSED);
    log[5].kind = END;
    assert_goes_to(log, true, 5, REPLAY_EXHAUSTED);
}

static void a_running_upload_keeps_no_later_change(void **state)
{
    struct made log[5] = {{UPLOAD, 10, 10},
                          {SETTING, 200, SOON_MS},
                          {UPLOAD, 50, SOON_MS},
                          {SETTING, 300, SOON_MS}};

    (void)state;
    assert_goes_to(log, true, 1, REPLAY_PASSED);
    log[1].kind = UNDATED;
    assert_goes_to(log, true, 1, REPLAY_PASSED);
}

static void a_server_that_was_away_may_be_unable_to_tell(void **state)
{
    struct made log[6] = {{UPLOAD, 10, 10},
                          {UNDATED, 0, LATE_MS},
                          {UPLOAD, 50, LATE_MS},
                          {UPLOAD, 200, LATE_MS},
                          {SETTING, 300, LATE_MS}};

    (void)state;
    assert_goes_to(log, true, 1, REPLAY_UNSURE);
    log[1] = (struct made){SETTING, 200, LATE_MS};
    assert_goes_to(log, true, 1, REPLAY_PASSED);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_longer_log_needs_no_longer_wal),
        cmocka_unit_test(a_clock_that_reaches_the_moment_twice_is_noticed),
        cmocka_unit_test(a_change_that_arrived_late_counts_from_its_own_time),
        cmocka_unit_test(a_running_upload_keeps_no_later_change),
        cmocka_unit_test(a_server_that_was_away_may_be_unable_to_tell),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
