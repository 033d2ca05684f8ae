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

#include "base/log.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "tests/lib/fake_disk.h"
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

/* Writes the record that node/scrub.c describes: the scrub stopped
 * @days ago after shard 24, and its last whole pass began a day earlier. */
static void reopen_halfway(uint64_t days, uint64_t interval_ms)
{
    const struct drive_ops *ops = fake_disk_ops(disk);
    uint64_t then_ms = clock_real_ms() - days * DAY_MS;
    uint8_t record[64] = {'G', 'W', 'S', 'C', 1};
    struct iovec iov = {record, sizeof record};
    struct drive_file *file;

    shard_store_close(store);
    store_u64(record + 8, 24 * 0x0500000000000000u);
    store_u64(record + 16, 24);
    store_u64(record + 28, 25 * SPAN);
    store_u64(record + 36, then_ms);
    store_u64(record + 44, then_ms);
    store_u64(record + 52, then_ms - DAY_MS);
    store_u32(record + 60, crc32c(0, record, 60));
    assert_int_equal(
        ops->open(ops->data, "fake", "scrub", DRIVE_CREATE, &file, NULL), 0);
    assert_int_equal(ops->write(ops->data, file, &iov, 1, 0, NULL), 0);
    ops->close(ops->data, file);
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
        TEST(a_late_read_does_not_condemn_the_repaired_shard),
    };

    log_capture(quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
