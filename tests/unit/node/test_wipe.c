/* Goal: after a wipe, no file of the drive has the bytes of a shard that was
 * deleted or replaced before it. A wipe harms no live shard, whenever the power
 * is cut, and it costs little more than the bytes that died since the last one.
 *
 * Method: a disk in memory. Shards are filled with one of two marks, and all
 * files are searched for the mark of those that are deleted.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/log.h"
#include "base/mem.h"
#include "tests/lib/fake_disk.h"
#include "tests/lib/shard_wait.h"

#define MIB ((uint64_t)1 << 20)
#define LARGE 70000u
#define SMALL 900u /* shares its first unit with the record's header */
#define FIRST_SEGMENT "00000000.seg"
#define SECRET "erase me"
#define KEPT "keep me!"
#define MARK 8

static struct fake_disk *disk;
static struct shard_store *store;
static uint64_t segment_bytes;
static uint8_t *secret, *kept, *out;

static void open_store(void)
{
    struct shard_store_options o = {
        .path = "fake",
        .drive = 3,
        .segment_bytes = segment_bytes,
        .compact_bytes_per_s = UINT64_MAX,
        .ops = fake_disk_ops(disk),
    };

    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
}

static void begin(uint64_t seed, uint64_t bytes)
{
    disk = fake_disk_new(seed);
    segment_bytes = bytes;
    open_store();
}

static void end(void)
{
    shard_store_close(store);
    fake_disk_free(disk);
}

static void reopen(void)
{
    shard_store_close(store);
    open_store();
}

static struct shard_key key(uint64_t n)
{
    return (struct shard_key){.hi = 5, .lo = n};
}

static uint32_t length_of(unsigned n)
{
    return n % 3 == 0 ? SMALL : LARGE;
}

static void put(unsigned n, const uint8_t *bytes, uint32_t length)
{
    assert_int_equal(shard_put_wait(store, key(n), bytes, length, NULL), 0);
}

static void drop(unsigned n)
{
    assert_int_equal(shard_delete_wait(store, key(n), NULL), 0);
}

/* So few are secret that compaction has no reason to act. */
static bool is_secret(unsigned n)
{
    return n % 20 == 1;
}

static void fill(unsigned count)
{
    for (unsigned n = 0; n < count; n++) {
        put(n, is_secret(n) ? secret : kept, length_of(n));
    }
}

static void drop_secrets(unsigned count)
{
    for (unsigned n = 0; n < count; n++) {
        if (is_secret(n)) {
            drop(n);
        }
    }
}

static void check_kept(unsigned n, uint32_t length)
{
    assert_int_equal(shard_get_wait(store, key(n), 0, length, out, NULL), 0);
    assert_memory_equal(out, kept, length);
}

static void check_others(unsigned count)
{
    for (unsigned n = 0; n < count; n++) {
        if (!is_secret(n)) {
            check_kept(n, length_of(n));
        }
    }
}

static bool disk_has_secret(void)
{
    bool found = false;

    for (unsigned i = 0; i < 64 && !found; i++) {
        char name[16];
        uint64_t len = 0;
        uint8_t *bytes;
        snprintf(name, sizeof name, "%08x.seg", i);
        bytes = fake_disk_bytes(disk, name, &len);
        found = bytes != NULL && memmem(bytes, len, SECRET, MARK) != NULL;
        free(bytes);
    }
    return found;
}

static int wipe(struct err *err)
{
    int status = 0;

    shard_store_wipe(store);
    while (!shard_store_wipe_ended(store, &status, err)) {
        clock_sleep_ms(1);
    }
    return status;
}

static struct shard_store_stats stats(void)
{
    struct shard_store_stats s;

    shard_store_stats(store, &s);
    return s;
}

static void cut_power(void)
{
    fake_disk_cut_at(disk, 0);
    shard_store_close(store);
    fake_disk_power_on(disk);
    open_store();
}

static void flip_trailer(void)
{
    uint64_t len = 0;

    free(fake_disk_bytes(disk, FIRST_SEGMENT, &len));
    assert_true(fake_disk_flip(disk, FIRST_SEGMENT, len - 4096 + 9));
}

static void dead_records_are_overwritten_in_place(void **state)
{
    (void)state;
    begin(1, MIB);
    fill(62);
    drop_secrets(62);
    put(100, secret, SMALL);
    put(100, kept, SMALL);
    assert_true(disk_has_secret());
    assert_int_equal(wipe(NULL), 0);
    assert_int_equal(stats().compacted_bytes, 0);
    cut_power();
    assert_false(disk_has_secret());
    check_others(62);
    check_kept(100, SMALL);
    assert_false(shard_store_stat(store, &(struct shard_key){5, 61, 0}, NULL));
    end();
}

static void reused_segments_keep_nothing_of_their_earlier_use(void **state)
{
    (void)state;
    begin(1, MIB);
    for (unsigned pass = 0; pass < 8; pass++) {
        for (unsigned n = 0; n < 30; n++) {
            put(n, secret, LARGE);
        }
    }
    for (unsigned n = 0; n < 30; n++) {
        put(n, kept, SMALL);
    }
    assert_int_equal(wipe(NULL), 0);
    cut_power();
    assert_false(disk_has_secret());
    for (unsigned n = 0; n < 30; n++) {
        check_kept(n, SMALL);
    }
    end();
}

static void a_wipe_skips_what_the_last_one_has_covered(void **state)
{
    uint64_t before;

    (void)state;
    begin(1, 4 * MIB);
    fill(200);
    drop_secrets(200);
    put(300, secret, LARGE);
    assert_int_equal(wipe(NULL), 0);
    before = stats().wiped_bytes;
    assert_int_equal(wipe(NULL), 0);
    assert_int_equal(stats().wiped_bytes, before);
    drop(300);
    assert_int_equal(wipe(NULL), 0);
    assert_false(disk_has_secret());
    assert_in_range(stats().wiped_bytes - before, LARGE, 2 * LARGE);
    end();
}

/* A scan gives up after 8 MiB without a record's header. */
static void records_behind_wiped_ones_are_found_without_a_footer(void **state)
{
    (void)state;
    begin(1, 128 * MIB);
    for (unsigned n = 0; n < 110; n++) {
        put(n, n < 9 ? secret : kept, MIB);
    }
    for (unsigned n = 0; n < 9; n++) {
        drop(n);
    }
    assert_int_equal(wipe(NULL), 0);
    assert_int_equal(stats().compacted_bytes, 0);
    shard_store_close(store);
    flip_trailer();
    open_store();
    assert_int_equal(stats().shards, 101);
    check_kept(9, MIB);
    end();
}

static void a_segment_that_cannot_be_read_through_is_compacted(void **state)
{
    (void)state;
    for (unsigned bad_place = 0; bad_place < 2; bad_place++) {
        begin(1, MIB);
        fill(62);
        reopen();
        drop_secrets(62);
        if (bad_place) {
            fake_disk_bad_place(disk, FIRST_SEGMENT, 20000);
        } else {
            flip_trailer();
        }
        assert_int_equal(wipe(NULL), 0);
        fake_disk_bad_place(disk, NULL, 0);
        assert_true(stats().compacted_bytes > 0);
        assert_false(disk_has_secret());
        check_others(62);
        end();
    }
}

static void a_file_that_is_left_alone_is_named(void **state)
{
    struct err err = {{0}};

    (void)state;
    begin(1, MIB);
    fill(4);
    shard_store_close(store);
    assert_true(fake_disk_flip(disk, FIRST_SEGMENT, 9));
    assert_true(fake_disk_flip(disk, FIRST_SEGMENT, 4096 + 9));
    flip_trailer();
    open_store();
    assert_int_equal(wipe(&err), ERR_CORRUPT);
    assert_non_null(strstr(err.text, "fake/" FIRST_SEGMENT));
    end();
}

/* Returns false if the wipe ended before its call number @n. */
static bool survives_fault(long n, bool power)
{
    long calls;
    int status;

    begin((uint64_t)n, MIB);
    fill(42);
    drop_secrets(42);
    calls = fake_disk_calls(disk);
    if (power) {
        fake_disk_cut_at(disk, n);
    } else {
        fake_disk_fail(disk, n, ERR_IO, false);
    }
    status = wipe(NULL);
    calls = fake_disk_calls(disk) - calls;
    fake_disk_fail(disk, -1, 0, false);
    if (power) {
        cut_power();
    } else {
        reopen();
    }
    if (status != 0) {
        drop_secrets(42); /* a crash may undo a delete */
        assert_int_equal(wipe(NULL), 0);
    }
    cut_power();
    assert_false(disk_has_secret());
    check_others(42);
    end();
    return calls > n;
}

static void a_fault_at_any_point_loses_nothing_and_is_not_hidden(void **state)
{
    long n = 0;

    (void)state;
    while (survives_fault(n, true) && survives_fault(n, false)) {
        n++;
    }
    assert_true(n > 15);
}

static void puts_and_gets_go_on_during_wipes(void **state)
{
    int status = 0;

    (void)state;
    begin(1, MIB);
    fill(42);
    for (unsigned turn = 0; turn < 20; turn++) {
        put(1, secret, LARGE);
        drop_secrets(42);
        shard_store_wipe(store);
        for (unsigned n = 2; !shard_store_wipe_ended(store, &status, NULL);
             n = 2 + (n + 7) % 19) {
            put(n, kept, length_of(n));
            check_kept(2, LARGE);
        }
        assert_int_equal(status, 0);
        assert_false(disk_has_secret());
    }
    check_others(42);
    assert_int_equal(stats().corrupt, 0);
    end();
}

static void quiet(const char *line, void *arg)
{
    (void)line;
    (void)arg;
}

static uint8_t *marked(const char *mark)
{
    uint8_t *p = mem_pages(MIB);

    for (size_t at = 0; at < MIB; at += MARK) {
        memcpy(p + at, mark, MARK);
    }
    return p;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(dead_records_are_overwritten_in_place),
        cmocka_unit_test(reused_segments_keep_nothing_of_their_earlier_use),
        cmocka_unit_test(a_wipe_skips_what_the_last_one_has_covered),
        cmocka_unit_test(records_behind_wiped_ones_are_found_without_a_footer),
        cmocka_unit_test(a_segment_that_cannot_be_read_through_is_compacted),
        cmocka_unit_test(a_file_that_is_left_alone_is_named),
        cmocka_unit_test(a_fault_at_any_point_loses_nothing_and_is_not_hidden),
        cmocka_unit_test(puts_and_gets_go_on_during_wipes),
    };
    int failed;

    log_capture(quiet, NULL);
    secret = marked(SECRET);
    kept = marked(KEPT);
    out = mem_pages(MIB);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    mem_pages_free(secret, MIB);
    mem_pages_free(kept, MIB);
    mem_pages_free(out, MIB);
    return failed;
}
