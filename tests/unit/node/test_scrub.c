/* Goal: every shard is read within the interval, and what is bad is reported
 * with what is needed to rebuild it.
 *
 * Method: a short interval, and bytes changed or made unreadable in a disk in
 * memory.
 */
#include <semaphore.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "tests/lib/fake_disk.h"
#include "tests/lib/shard_inside.h"
#include "tests/lib/shard_wait.h"

#define MIB ((uint64_t)1 << 20)
#define LENGTH 5000u
#define SPAN 8192u

struct seen {
    pthread_mutex_t mutex;
    unsigned count[50];
    struct shard_info last;
};

static struct fake_disk *disk;
static struct shard_store *store;
static struct seen seen;

static void on_bad(void *arg, const struct shard_info *bad)
{
    struct seen *s = arg;

    pthread_mutex_lock(&s->mutex);
    s->count[bad->key.lo]++;
    s->last = *bad;
    pthread_mutex_unlock(&s->mutex);
}

static unsigned reports(unsigned n)
{
    unsigned count;

    pthread_mutex_lock(&seen.mutex);
    count = seen.count[n];
    pthread_mutex_unlock(&seen.mutex);
    return count;
}

static bool wait_for_report(unsigned n)
{
    for (int i = 0; i < 1000 && reports(n) == 0; i++) {
        clock_sleep_ms(10);
    }
    return reports(n) > 0;
}

static uint64_t scrubbed(void)
{
    struct shard_store_stats stats;

    shard_store_stats(store, &stats);
    return stats.scrubbed_bytes;
}

static uint64_t opened_ms;

static void open_store(uint64_t interval_ms)
{
    struct shard_store_options o = {
        .path = "fake",
        .drive = 3,
        .segment_bytes = MIB,
        .scrub_interval_ms = interval_ms,
        .ops = fake_disk_ops(disk),
    };

    opened_ms = clock_mono_ms();
    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
    shard_store_on_bad(store, on_bad, &seen);
}

static int set_up(void **state)
{
    static uint8_t data[LENGTH];

    (void)state;
    memset(&seen, 0, sizeof seen);
    memset(data, 0x5a, sizeof data);
    pthread_mutex_init(&seen.mutex, NULL);
    disk = fake_disk_new(1);
    open_store(100);
    for (unsigned n = 0; n < 50; n++) {
        struct shard_key key = {.hi = n * 0x0500000000000000u, .lo = n};
        if (shard_put_wait(store, key, data, LENGTH, NULL) != 0) {
            return 1;
        }
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    shard_store_close(store);
    fake_disk_free(disk);
    pthread_mutex_destroy(&seen.mutex);
    return 0;
}

static void all_is_read_again_and_again(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    for (int i = 0; i < 1000 && scrubbed() < 3 * 50 * SPAN; i++) {
        clock_sleep_ms(10);
    }
    assert_true(scrubbed() >= 3 * 50 * SPAN);
    shard_store_stats(store, &stats); /* a pass has begun since, and ended */
    assert_true(stats.scrub_age_ms < clock_mono_ms() - opened_ms);
    for (unsigned n = 0; n < 50; n++) {
        assert_int_equal(reports(n), 0);
    }
}

static void a_bad_block_is_reported_wherever_it_is(void **state)
{
    (void)state;
    assert_true(fake_disk_flip(disk, "00000000.seg", 4096 + 100));
    assert_true(fake_disk_flip(disk, "00000000.seg", 4096 + 49 * SPAN + 3000));
    assert_true(wait_for_report(0));
    assert_true(wait_for_report(49));
    assert_int_equal(seen.last.length, LENGTH);
    assert_int_equal(seen.last.group, 7);
    assert_int_equal(reports(20), 0);
}

static void a_place_that_cannot_be_read_is_reported(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    fake_disk_bad_place(disk, "00000000.seg", 4096 + 20 * SPAN + 4500);
    assert_true(wait_for_report(20));
    fake_disk_bad_place(disk, NULL, 0);
    shard_store_stats(store, &stats);
    assert_int_equal(stats.state, DRIVE_UP);
    assert_true(stats.corrupt > 0);
}

static void no_interval_reads_nothing(void **state)
{
    (void)state;
    shard_store_close(store);
    open_store(0);
    clock_sleep_ms(50);
    assert_int_equal(scrubbed(), 0);
}

#define DAY_MS ((uint64_t)24 * 3600 * 1000)

static void write_record(const void *record, size_t len)
{
    const struct drive_ops *ops = fake_disk_ops(disk);
    struct iovec iov = {(void *)record, len};
    struct drive_file *file;

    assert_int_equal(
        ops->open(ops->data, "fake", "scrub", DRIVE_CREATE, &file, NULL), 0);
    assert_int_equal(ops->write(ops->data, file, &iov, 1, 0, NULL), 0);
    ops->close(ops->data, file);
}

/* Writes a record of version 1 (node/scrub.c): the scrub stopped
 * @days ago after shard 24, and its last whole pass began a day earlier. */
static void reopen_halfway(uint64_t days, uint64_t interval_ms)
{
    uint64_t then_ms = clock_real_ms() - days * DAY_MS;
    uint8_t record[64] = {'G', 'W', 'S', 'C', 1};

    shard_store_close(store);
    store_u64(record + 8, 24 * 0x0500000000000000u);
    store_u64(record + 16, 24);
    store_u64(record + 28, 25 * SPAN);
    store_u64(record + 36, then_ms);
    store_u64(record + 44, then_ms);
    store_u64(record + 52, then_ms - DAY_MS);
    store_u32(record + 60, crc32c(0, record, 60));
    write_record(record, sizeof record);
    open_store(interval_ms);
}

static void progress_and_age_survive_a_restart(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    reopen_halfway(400, 1000 * DAY_MS);
    shard_store_stats(store, &stats);
    assert_int_equal(stats.scrub_percent, 50);
    assert_int_equal((stats.scrub_age_ms + DAY_MS / 2) / DAY_MS, 401);
}

static void the_time_before_a_start_counts_towards_a_round(void **state)
{
    (void)state;
    reopen_halfway(31, 30 * DAY_MS);
    for (int i = 0; i < 1000 && scrubbed() < 50 * SPAN; i++) {
        clock_sleep_ms(10);
    }
    assert_true(scrubbed() >= 50 * SPAN);
}

/* ---- passes, in a time that the test moves ---- */

#define INTERVAL_MS (1000 * DAY_MS)

static struct shard_key key_of(unsigned n)
{
    return (struct shard_key){.hi = n * 0x0500000000000000u, .lo = n};
}

static void reopen_at_first_shard(void)
{
    shard_store_close(store);
    write_record("none", 4);
    open_store(INTERVAL_MS);
}

/* Lets this percentage of the interval pass for the scrub, and waits for the
 * keeper's next round. */
static void let_pass(unsigned percent)
{
    uint64_t ms = INTERVAL_MS / 100 * percent;

    shard_store_compact_now(store);
    pthread_mutex_lock(&store->mutex);
    store->scrub.round_ms -= ms;
    store->scrub.loaded_ms -= ms;
    store->scrub.pass_ms -= ms;
    store->scrub.passed_ms -= ms;
    pthread_mutex_unlock(&store->mutex);
    shard_store_compact_now(store);
    shard_store_compact_now(store); /* the first may have been under way */
}

/* Returns the age of the last whole pass, in percent of the interval. */
static uint64_t age_percent(void)
{
    struct shard_store_stats stats;

    shard_store_stats(store, &stats);
    return (stats.scrub_age_ms + DAY_MS) / (INTERVAL_MS / 100);
}

/* Puts 50 shards between two old ones, or behind the last. */
static void upload_after(unsigned n)
{
    static const uint8_t data[LENGTH];
    static unsigned count;

    for (unsigned i = 0; i < 50; i++) {
        struct shard_key key = {.hi = key_of(n).hi + ++count, .lo = 1};
        assert_int_equal(shard_put_wait(store, key, data, LENGTH, NULL), 0);
    }
}

static void examine_all(void)
{
    for (unsigned n = 0; n < 50; n++) {
        struct shard_wait w;
        shard_wait_init(&w);
        w.examine = (struct shard_examine){.key = key_of(n),
                                           .done = shard_wait_examine_done};
        shard_store_examine(store, &w.examine);
        assert_int_equal(shard_wait_for(&w, NULL), 0);
    }
}

static void rot(unsigned n)
{
    assert_true(fake_disk_flip(disk, "00000000.seg", 4096 + n * SPAN + 3000));
}

static void uploads_do_not_hold_a_pass_up(void **state)
{
    (void)state;
    reopen_at_first_shard();
    rot(49);
    upload_after(10);
    upload_after(49);
    let_pass(34); /* which pays for a third of the 150 shards */
    assert_int_equal(reports(49), 1);
    assert_in_range(scrubbed(), 50 * SPAN, 52 * SPAN);
    rot(5);
    let_pass(101);
    assert_int_equal(reports(5), 1);
}

static void a_pass_keeps_its_end_over_a_restart(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    reopen_at_first_shard();
    upload_after(49);
    upload_after(49);
    upload_after(49);
    shard_store_close(store);
    open_store(INTERVAL_MS);
    rot(49);
    let_pass(26);
    assert_int_equal(reports(49), 1);
    shard_store_stats(store, &stats);
    assert_in_range(stats.scrub_percent, 0, 2); /* of the next pass */
}

static void examined_shards_are_not_read_twice(void **state)
{
    (void)state;
    reopen_at_first_shard();
    for (unsigned pass = 1; pass <= 3; pass++) {
        examine_all();
        let_pass(100);
        assert_int_equal(scrubbed(), pass * 50 * SPAN);
        assert_int_equal(age_percent(), 100);
    }
    rot(30);
    let_pass(100); /* without examinations */
    assert_int_equal(scrubbed(), 4 * 50 * SPAN);
    assert_int_equal(reports(30), 1);
}

static void a_shard_that_was_not_checked_holds_the_pass_up(void **state)
{
    (void)state;
    reopen_at_first_shard();
    let_pass(100);
    rot(0);
    fake_disk_fail(disk, 0, ERR_BUSY, true); /* too many files are open */
    let_pass(100);
    assert_int_equal(age_percent(), 200);
    fake_disk_fail(disk, -1, 0, false);
    let_pass(100);
    assert_int_equal(reports(0), 1);
    assert_int_equal(age_percent(), 200); /* since this pass began */
}

/* Both records have come by shard 24. Version 2 ends at shard 39. Their times
 * are in the far future, and so count as now. */
static void reopen_with_golden_record(const char *path)
{
    struct buf record = {0};

    shard_store_close(store);
    assert_int_equal(fs_read(path, 4096, &record, NULL), 0);
    write_record(record.data, record.len);
    buf_free(&record);
    open_store(INTERVAL_MS);
}

static void the_golden_records_are_read(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    reopen_with_golden_record("tests/golden/scrub-v1.bin");
    shard_store_stats(store, &stats);
    assert_int_equal(stats.scrub_percent, 100 * 25 / 50);
    reopen_with_golden_record("tests/golden/scrub-v2.bin");
    shard_store_stats(store, &stats);
    assert_int_equal(stats.scrub_percent, 100 * 25 / 40);
}

static void a_pass_of_version_1_is_not_reported_as_whole(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    reopen_halfway(400, INTERVAL_MS);
    let_pass(20);
    assert_true(scrubbed() >= 25 * SPAN);
    shard_store_stats(store, &stats);
    assert_int_equal((stats.scrub_age_ms + DAY_MS / 2) / DAY_MS, 601);
}

/* Holds the next read of the disk back, after it has its bytes. */
static struct drive_ops holding_ops;
static atomic_bool holds_next;
static sem_t is_held, may_end;

static int read_and_hold(void *data, struct drive_file *file,
                         const struct iovec *iov, int count, uint64_t offset,
                         size_t *got, struct err *err)
{
    int rc =
        fake_disk_ops(disk)->read(data, file, iov, count, offset, got, err);

    if (atomic_exchange(&holds_next, false)) {
        sem_post(&is_held);
        sem_wait(&may_end);
    }
    return rc;
}

static void *read_first_shard(void *status)
{
    static uint8_t out[LENGTH];

    *(int *)status =
        shard_get_wait(store, (struct shard_key){0}, 0, LENGTH, out, NULL);
    return NULL;
}

static void a_late_read_does_not_condemn_the_repaired_shard(void **state)
{
    static const uint8_t data[LENGTH];
    const struct shard_key key = {0};
    struct shard_store_options o = {
        .path = "fake", .drive = 3, .segment_bytes = MIB, .ops = &holding_ops};
    struct shard_info info;
    pthread_t reader;
    int status = 0;

    (void)state;
    shard_store_close(store);
    holding_ops = *fake_disk_ops(disk);
    holding_ops.read = read_and_hold;
    sem_init(&is_held, 0, 0);
    sem_init(&may_end, 0, 0);
    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
    assert_true(fake_disk_flip(disk, "00000000.seg", 4096 + 3000));
    atomic_store(&holds_next, true);
    assert_int_equal(pthread_create(&reader, NULL, read_first_shard, &status),
                     0);
    sem_wait(&is_held);
    assert_int_equal(shard_put_wait(store, key, data, LENGTH, NULL), 0);
    sem_post(&may_end);
    pthread_join(reader, NULL);
    assert_int_equal(status, ERR_CORRUPT);
    assert_true(shard_store_stat(store, &key, &info));
    assert_false(info.damaged);
}

static atomic_bool is_slow;
static atomic_uint reads_during_wipe;

static int read_slowly(void *data, struct drive_file *file,
                       const struct iovec *iov, int count, uint64_t offset,
                       size_t *got, struct err *err)
{
    int status;

    if (atomic_load(&is_slow) && iov->iov_len == SPAN) {
        reads_during_wipe += !shard_store_wipe_ended(store, &status, NULL);
        clock_sleep_ms(30);
    }
    return fake_disk_ops(disk)->read(data, file, iov, count, offset, got, err);
}

/* A whole pass is due at every round, and a wipe takes three of the keeper's
 * turns. */
static void a_scrub_that_is_behind_lets_a_wipe_go_on(void **state)
{
    static struct drive_ops ops;
    struct shard_store_options o = {.path = "fake",
                                    .drive = 3,
                                    .segment_bytes = MIB,
                                    .scrub_interval_ms = 1,
                                    .ops = &ops};
    int status = 0;

    (void)state;
    shard_store_close(store);
    ops = *fake_disk_ops(disk);
    ops.read = read_slowly;
    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
    atomic_store(&is_slow, true);
    while (scrubbed() == 0) {
        clock_sleep_ms(1);
    }
    shard_store_wipe(store);
    while (!shard_store_wipe_ended(store, &status, NULL)) {
        clock_sleep_ms(10);
    }
    atomic_store(&is_slow, false);
    assert_int_equal(status, 0);
    assert_in_range(reads_during_wipe, 0, 2 * 50 - 1);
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
        TEST(all_is_read_again_and_again),
        TEST(a_bad_block_is_reported_wherever_it_is),
        TEST(a_place_that_cannot_be_read_is_reported),
        TEST(no_interval_reads_nothing),
        TEST(progress_and_age_survive_a_restart),
        TEST(the_time_before_a_start_counts_towards_a_round),
        TEST(uploads_do_not_hold_a_pass_up),
        TEST(a_pass_keeps_its_end_over_a_restart),
        TEST(examined_shards_are_not_read_twice),
        TEST(a_shard_that_was_not_checked_holds_the_pass_up),
        TEST(a_scrub_that_is_behind_lets_a_wipe_go_on),
        TEST(the_golden_records_are_read),
        TEST(a_pass_of_version_1_is_not_reported_as_whole),
        TEST(a_late_read_does_not_condemn_the_repaired_shard),
    };

    log_capture(quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
