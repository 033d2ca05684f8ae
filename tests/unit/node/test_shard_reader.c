/* Goal: shard_store_get_now gives what a get gives or nothing: never a byte
 * that was not checked, and never by waiting.
 *
 * Method: a disk in memory, of which the test says how much the system "has in
 * memory"; every byte of a record is changed in turn, the file is cut short,
 * and the drive fails; shards come and go while several threads read them.
 */
#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include <cmocka.h>

#include "base/log.h"
#include "base/mem.h"
#include "node/drive.h"
#include "tests/lib/fake_disk.h"
#include "tests/lib/shard_inside.h"
#include "tests/lib/shard_wait.h"

#define MIB ((uint64_t)1 << 20)
#define LENGTH 300000

static struct fake_disk *disk;
static struct drive_ops ops;
static struct shard_store *store;
static uint8_t *data, *out;
static atomic_ullong in_memory; /* of each file, from its beginning */

static int read_now(void *arg, struct drive_file *file, const struct iovec *iov,
                    int count, uint64_t offset, size_t *got)
{
    uint64_t end = atomic_load(&in_memory);
    int rc = fake_disk_read_now(arg, file, iov, count, offset, got);

    if (rc == 0 && offset + *got > end) {
        *got = offset < end ? end - offset : 0;
    }
    return rc;
}

/* A page cache for one file, which only cache_page fills. */
static atomic_bool page_is_cached[16 * MIB / MEM_PAGE];
static atomic_uint direct_opens;
static atomic_bool no_descriptors;

static bool is_uncached(void *arg, struct drive_file *file, uint64_t offset)
{
    (void)arg;
    (void)file;
    return !atomic_load(&page_is_cached[offset / MEM_PAGE]);
}

static void cache_page(void *arg, struct drive_file *file, uint64_t offset)
{
    (void)arg;
    (void)file;
    atomic_store(&page_is_cached[offset / MEM_PAGE], true);
}

static void evict_all(void)
{
    for (size_t i = 0; i < 16 * MIB / MEM_PAGE; i++) {
        atomic_store(&page_is_cached[i], false);
    }
}

static int open_counted(void *arg, const char *dir, const char *name,
                        unsigned flags, struct drive_file **file,
                        struct err *err)
{
    if (flags == DRIVE_DIRECT && atomic_load(&no_descriptors)) {
        return err_set(err, ERR_BUSY, "too many open files");
    }
    atomic_fetch_add(&direct_opens, flags == DRIVE_DIRECT);
    return fake_disk_ops(disk)->open(arg, dir, name, flags, file, err);
}

static int set_up(void **state)
{
    struct shard_store_options o = {.path = "fake",
                                    .drive = 3,
                                    .cluster = "cluster.cluster",
                                    .segment_bytes = 16 * MIB,
                                    .ops = &ops};

    (void)state;
    disk = fake_disk_new(1);
    ops = *fake_disk_ops(disk);
    ops.read_now = read_now;
    ops.is_uncached = is_uncached;
    ops.cache_page = cache_page;
    ops.open = open_counted;
    evict_all();
    atomic_store(&no_descriptors, false);
    atomic_store(&in_memory, UINT64_MAX);
    data = mem_pages(MIB);
    out = mem_pages(MIB);
    for (uint32_t i = 0; i < MIB; i++) {
        data[i] = (uint8_t)(i * 7 + i / 251 + i / 65536);
    }
    return shard_store_open(&o, &store, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    shard_store_close(store);
    fake_disk_free(disk);
    mem_pages_free(data, MIB);
    mem_pages_free(out, MIB);
    return 0;
}

static struct shard_key key(uint64_t n)
{
    return (struct shard_key){.hi = 1, .lo = n, .slot = 2};
}

static bool get_now(uint64_t n, uint32_t offset, uint32_t length)
{
    struct shard_get get = {
        .key = key(n), .offset = offset, .length = length, .out = out};

    return shard_store_get_now(store, &get);
}

/* Put shard 1, and have its segment's file open. */
static void put_one(void)
{
    assert_int_equal(shard_put_wait(store, key(1), data, LENGTH, NULL), 0);
    assert_int_equal(shard_get_wait(store, key(1), 0, 1, out, NULL), 0);
}

static void ranges_give_their_bytes_and_no_more(void **state)
{
    static const uint32_t at[] = {0,      1,      65535,  65536,  65537,
                                  131071, 131072, 196608, 250000, LENGTH - 1};

    (void)state;
    put_one();
    for (unsigned i = 0; i < 10; i++) {
        for (unsigned j = i; j < 10; j++) {
            uint32_t n = at[j] - at[i] + 1;
            memset(out, 0xee, LENGTH + 1);
            assert_true(get_now(1, at[i], n));
            assert_memory_equal(out, data + at[i], n);
            assert_int_equal(out[n], 0xee);
        }
    }
}

/* A read without waiting succeeds only in a segment whose file is open. */
static void few_segments_stay_open_under_a_low_limit(void **state)
{
    struct rlimit before, few;
    unsigned open = 0;

    (void)state;
    assert_int_equal(getrlimit(RLIMIT_NOFILE, &before), 0);
    few = (struct rlimit){128, before.rlim_max};
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &few), 0);
    for (uint64_t n = 0; n < 33; n++) { /* 15 fit into a segment */
        assert_int_equal(shard_put_wait(store, key(n), data, MIB, NULL), 0);
    }
    for (uint64_t n = 0; n < 33; n += 16) {
        assert_int_equal(shard_get_wait(store, key(n), 0, 1, out, NULL), 0);
    }
    for (uint64_t n = 0; n < 33; n += 16) {
        open += get_now(n, 0, 1);
    }
    assert_int_equal(setrlimit(RLIMIT_NOFILE, &before), 0);
    assert_in_range(open, 1, 2);
}

static void what_is_no_range_of_a_shard_is_refused(void **state)
{
    (void)state;
    assert_false(get_now(1, 0, 1));
    put_one();
    assert_false(get_now(2, 0, 1));
    assert_false(get_now(1, 0, 0));
    assert_false(get_now(1, 0, LENGTH + 1));
    assert_false(get_now(1, LENGTH + 1, 1));
    assert_false(get_now(1, 1, UINT32_MAX));
    assert_int_equal(shard_delete_wait(store, key(1), NULL), 0);
    assert_false(get_now(1, 0, 1));
}

static void what_is_not_in_memory_is_left_to_a_get(void **state)
{
    /* header of the segment, of the record, then the data */
    const uint64_t begin = 8192;

    (void)state;
    put_one();
    for (uint64_t end = 0; end < begin + LENGTH; end += 4096) {
        atomic_store(&in_memory, end);
        assert_false(get_now(1, 0, LENGTH));
        assert_int_equal(get_now(1, 0, 65536), end >= begin + 65536);
        assert_int_equal(get_now(1, 70000, 1), end >= begin + 131072);
    }
    assert_int_equal(shard_get_wait(store, key(1), 0, LENGTH, out, NULL), 0);
    assert_memory_equal(out, data, LENGTH);
}

/* Reads a range of shard 1, and returns whether that went past the cache. */
static bool is_read_directly(uint32_t offset, uint32_t length)
{
    unsigned before = atomic_load(&direct_opens);

    memset(out, 0xee, MIB);
    assert_int_equal(shard_get_wait(store, key(1), offset, length, out, NULL),
                     0);
    assert_memory_equal(out, data + offset, length);
    return atomic_load(&direct_opens) > before;
}

static void a_large_range_is_cached_at_its_second_read(void **state)
{
    const uint32_t half = MIB / 2;

    (void)state;
    assert_int_equal(shard_put_wait(store, key(1), data, MIB, NULL), 0);
    assert_true(is_read_directly(0, half));
    assert_false(is_read_directly(0, half));
    assert_true(get_now(1, 0, half));

    assert_false(get_now(1, half, half)); /* which does not count as a read */
    assert_true(is_read_directly(half, half));
    assert_false(is_read_directly(half, half));

    evict_all();
    assert_true(is_read_directly(0, MIB));
}

static void other_ranges_are_cached_at_once(void **state)
{
    const uint32_t half = MIB / 2;

    (void)state;
    assert_int_equal(shard_put_wait(store, key(1), data, MIB, NULL), 0);
    assert_false(is_read_directly(0, half - SHARD_BLOCK));
    assert_false(is_read_directly(MEM_PAGE, half));
    assert_false(is_read_directly(0, half + 1));
    atomic_store(&no_descriptors, true);
    assert_false(is_read_directly(0, half));
}

static void a_read_past_the_cache_is_checked(void **state)
{
    unsigned before = atomic_load(&direct_opens);

    (void)state;
    assert_int_equal(shard_put_wait(store, key(1), data, MIB, NULL), 0);
    assert_true(fake_disk_flip(disk, "00000000.seg", MIB / 2));
    assert_int_equal(shard_get_wait(store, key(1), 0, MIB, out, NULL),
                     ERR_CORRUPT);
    assert_true(atomic_load(&direct_opens) > before);
}

static void no_changed_byte_is_given(void **state)
{
    const uint32_t header = 4096, checked = 128; /* of it, at least */
    struct shard_store_stats stats;

    (void)state;
    put_one();
    for (uint32_t at = header; at < 2 * header + LENGTH;
         at += at < header + checked ? 1 : 997) {
        if (at >= header + checked && at < 2 * header) {
            continue; /* what fills the header's block up means nothing */
        }
        assert_true(fake_disk_flip(disk, "00000000.seg", at));
        if (get_now(1, 0, LENGTH)) { /* perhaps a byte that means nothing */
            assert_true(at < 2 * header);
            assert_memory_equal(out, data, LENGTH);
        }
        assert_true(fake_disk_flip(disk, "00000000.seg", at));
    }
    assert_true(get_now(1, 0, LENGTH));
    shard_store_stats(store, &stats); /* it is a get that tells */
    assert_int_equal(stats.corrupt, 0);
}

static void a_drive_that_failed_gives_nothing(void **state)
{
    struct shard_store_stats stats;

    (void)state;
    put_one();
    fake_disk_set_present(disk, false);
    do { /* its keeper looks each second */
        shard_store_stats(store, &stats);
    } while (stats.state != DRIVE_FAILED);
    assert_false(get_now(1, 0, 1));
}

static atomic_bool over;

static void *read_on(void *arg)
{
    struct shard_get get = {.key = key(1), .length = LENGTH, .out = arg};

    while (!atomic_load(&over)) {
        if (shard_store_get_now(store, &get)) {
            uint8_t turn = ((uint8_t *)arg)[0];
            for (uint32_t i = 0; i < LENGTH; i++) {
                CHECK(((uint8_t *)arg)[i] == turn);
            }
        }
    }
    return NULL;
}

static void shards_may_be_replaced_and_moved_meanwhile(void **state)
{
    pthread_t ids[6]; /* more than there are spare readers */
    uint8_t *outs[6];

    (void)state;
    atomic_store(&over, false);
    for (int i = 0; i < 6; i++) {
        outs[i] = mem_pages(LENGTH);
        assert_int_equal(pthread_create(&ids[i], NULL, read_on, outs[i]), 0);
    }
    for (int turn = 0; turn < 150; turn++) {
        memset(data, turn, LENGTH);
        assert_int_equal(shard_put_wait(store, key(1), data, LENGTH, NULL), 0);
        assert_int_equal(shard_get_wait(store, key(1), 0, 1, out, NULL), 0);
        if (turn % 30 == 29) {
            shard_store_compact_now(store);
        }
    }
    atomic_store(&over, true);
    for (int i = 0; i < 6; i++) {
        pthread_join(ids[i], NULL);
        mem_pages_free(outs[i], LENGTH);
    }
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
        TEST(ranges_give_their_bytes_and_no_more),
        TEST(few_segments_stay_open_under_a_low_limit),
        TEST(what_is_no_range_of_a_shard_is_refused),
        TEST(what_is_not_in_memory_is_left_to_a_get),
        TEST(a_large_range_is_cached_at_its_second_read),
        TEST(other_ranges_are_cached_at_once),
        TEST(a_read_past_the_cache_is_checked),
        TEST(no_changed_byte_is_given),
        TEST(a_drive_that_failed_gives_nothing),
        TEST(shards_may_be_replaced_and_moved_meanwhile),
    };

    log_capture(quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
