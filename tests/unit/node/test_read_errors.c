/* Goal: no failed or short read costs an acknowledged shard, lets a wipe claim
 * too much, or makes a drive forget damage. What a drive could not read is
 * there again when the error has passed.
 *
 * Method: a disk in memory whose reads fail on demand. A sweep lets them begin
 * to fail at the nth read, for each n, while the drive is opened, compacted and
 * wiped.
 */
#include <limits.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/log.h"
#include "tests/lib/fake_disk.h"
#include "tests/lib/shard_inside.h"
#include "tests/lib/shard_wait.h"

#define KEYS 12
#define LENGTH 5000u
#define SPAN 8192u
#define FIRST "00000000.seg"
#define SECRET "erase me"
#define FOR_EVER INT_MAX

static struct fake_disk *disk;
static struct drive_ops ops;
static struct shard_store *store;

/* The reads whose numbers are in [fail_from, fail_to) fail, or are short. The
 * drive's identity, which has 64 bytes, stays readable: so it is never the
 * whole drive that fails. */
static atomic_long reads, fail_from, fail_to;
static atomic_bool are_short;

static int read_or_fail(void *data, struct drive_file *file,
                        const struct iovec *iov, int count, uint64_t offset,
                        size_t *got, struct err *err)
{
    long n = iov[0].iov_len == 64 ? -1 : reads++;

    if (n < fail_from || n >= fail_to) {
        return fake_disk_ops(disk)->read(data, file, iov, count, offset, got,
                                         err);
    }
    if (are_short && iov[0].iov_len % 4096 == 0) {
        *got = 0;
        return 0;
    }
    return err_set(err, ERR_IO, "read: Input/output error");
}

static void fail_reads(long after, long count)
{
    fail_to = 0;
    fail_from = reads + after;
    fail_to = fail_from + count;
}

static void open_store(void)
{
    struct shard_store_options o = {.path = "fake",
                                    .drive = 3,
                                    .segment_bytes = 1 << 20,
                                    .scrub_interval_ms = UINT64_MAX / 2,
                                    .compact_bytes_per_s = UINT64_MAX,
                                    .ops = &ops};

    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
}

/* Spares the test the second between two attempts to open the drive. */
static void wait_until_up(void)
{
    for (int i = 0; i < SHARD_WAIT_MS && shard_store_state(store) != DRIVE_UP;
         i++) {
        pthread_cond_broadcast(&store->keeper_cond);
        clock_sleep_ms(1);
    }
    assert_int_equal(shard_store_state(store), DRIVE_UP);
}

static void reopen(void)
{
    shard_store_close(store);
    open_store();
    wait_until_up();
}

/* The active segment gets no footer. */
static void kill_store(void)
{
    fake_disk_fail(disk, 0, ERR_IO, true);
    shard_store_close(store);
    fake_disk_fail(disk, -1, 0, false);
    fake_disk_process_end(disk);
}

static struct shard_key key(unsigned n)
{
    return (struct shard_key){.hi = 5, .lo = n};
}

/* Shard 0 is all zeros, which is what an unfilled buffer holds too. */
static const uint8_t *content(unsigned n)
{
    static uint8_t bytes[LENGTH];

    memset(bytes, (int)n, sizeof bytes);
    return bytes;
}

static void put(unsigned n)
{
    assert_int_equal(shard_put_wait(store, key(n), content(n), LENGTH, NULL),
                     0);
}

static int get(unsigned n)
{
    static uint8_t out[LENGTH];
    int status = shard_get_wait(store, key(n), 0, LENGTH, out, NULL);

    if (status == 0) {
        assert_memory_equal(out, content(n), LENGTH);
    }
    return status;
}

static void expect_all(void)
{
    for (unsigned n = 0; n < KEYS; n++) {
        assert_int_equal(get(n), 0);
    }
}

/* The first segment gets the shards, and then one large secret. Deleting that
 * makes the segment worth compacting. */
static void begin(void)
{
    static const uint8_t secret[200000] = SECRET;

    disk = fake_disk_new(1);
    ops = *fake_disk_ops(disk);
    ops.read = read_or_fail;
    fail_reads(0, 0);
    open_store();
    for (unsigned n = 0; n < KEYS; n++) {
        put(n);
    }
    assert_int_equal(
        shard_put_wait(store, key(KEYS), secret, sizeof secret, NULL), 0);
}

static void end(void)
{
    shard_store_close(store);
    fake_disk_free(disk);
}

static bool has_file(const char *name)
{
    uint64_t len;
    uint8_t *bytes = fake_disk_bytes(disk, name, &len);
    bool has = bytes != NULL;

    free(bytes);
    return has;
}

static bool has_secret(void)
{
    uint64_t len = 0;
    uint8_t *bytes = fake_disk_bytes(disk, FIRST, &len);
    bool has = bytes != NULL && memmem(bytes, len, SECRET, 8) != NULL;

    free(bytes);
    return has;
}

static void delete_secret_and_compact(void)
{
    shard_delete_wait(store, key(KEYS), NULL);
    shard_store_compact_now(store);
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

static bool is_marked(unsigned n)
{
    struct shard_key k = key(n);
    struct shard_info info;

    assert_true(shard_store_stat(store, &k, &info));
    return info.damaged;
}

/* Returns false if the work has ended before its read number @n. */
static bool survives(long n, long count, bool has_footer)
{
    struct shard_key secret = key(KEYS);
    struct shard_info info;
    bool was_reached;

    begin();
    if (has_footer) {
        shard_store_close(store);
    } else {
        kill_store();
    }
    fail_reads(n, count);
    open_store();
    wait_until_up();
    delete_secret_and_compact();
    if (!shard_store_stat(store, &secret, &info) && wipe(NULL) == 0) {
        assert_false(has_secret());
    }
    was_reached = reads > fail_from;
    fail_reads(0, 0);
    reopen();
    expect_all();
    end();
    return was_reached;
}

static void sweep(long count)
{
    for (int kind = 0; kind < 4; kind++) {
        long n = 0;
        are_short = kind & 1;
        while (survives(n, count, kind & 2)) {
            n++;
        }
        assert_true(n > KEYS);
    }
    are_short = false;
}

static void any_two_reads_in_a_row_may_fail(void **state)
{
    (void)state;
    sweep(2);
}

static void reads_may_fail_from_any_one_on(void **state)
{
    (void)state;
    sweep(FOR_EVER);
}

static void a_segment_stays_until_its_unreadable_shard_is_rebuilt(void **state)
{
    long before;

    (void)state;
    for (uint64_t at = 4096; at <= 8192; at += 4096) { /* header, then data */
        begin();
        reopen();
        fake_disk_bad_place(disk, FIRST, at);
        delete_secret_and_compact();
        assert_true(has_file(FIRST) && is_marked(0) && !is_marked(1));
        before = reads;
        shard_store_compact_now(store);
        assert_int_equal(reads, before); /* it does not try again and again */
        put(0);
        shard_store_compact_now(store);
        assert_false(has_file(FIRST));
        fake_disk_bad_place(disk, NULL, 0);
        expect_all();
        end();
    }
}

static void a_wrong_byte_that_passes_is_not_copied(void **state)
{
    (void)state;
    begin();
    reopen();
    assert_true(fake_disk_flip(disk, FIRST, 4096 + SPAN + 3000));
    delete_secret_and_compact();
    assert_true(is_marked(1));
    assert_true(fake_disk_flip(disk, FIRST, 4096 + SPAN + 3000)); /* back */
    expect_all();
    end();
}

static void a_wipe_that_needs_such_a_segment_to_go_says_so(void **state)
{
    struct err err;
    uint64_t len = 0;

    (void)state;
    begin();
    reopen();
    free(fake_disk_bytes(disk, FIRST, &len));
    assert_true(fake_disk_flip(disk, FIRST, len - 4096 + 9)); /* the footer */
    fake_disk_bad_place(disk, FIRST, 4096);
    delete_secret_and_compact();
    assert_int_equal(wipe(&err), ERR_CORRUPT);
    assert_non_null(strstr(err.text, "until its damaged shards are rebuilt"));
    put(0);
    assert_int_equal(wipe(&err), 0);
    assert_false(has_secret());
    end();
}

static void a_hidden_record_comes_back_without_a_restart(void **state)
{
    struct err err;

    (void)state;
    begin();
    kill_store();
    fake_disk_bad_place(disk, FIRST, 4096 + 3 * SPAN);
    open_store();
    wait_until_up();
    assert_int_equal(get(3), ERR_NOT_FOUND);
    delete_secret_and_compact();
    assert_int_equal(wipe(&err), ERR_IO);
    assert_non_null(strstr(err.text, "a part of the file cannot be read"));
    fake_disk_bad_place(disk, NULL, 0);
    for (int i = 0; i < SHARD_WAIT_MS / 10 && get(3) != 0; i++) {
        clock_sleep_ms(10);
    }
    expect_all();
    end();
}

static void unreadable_data_at_a_start_hide_nothing(void **state)
{
    (void)state;
    begin();
    kill_store();
    fake_disk_bad_place(disk, FIRST, 4096 + 3 * SPAN + 4096);
    open_store();
    wait_until_up();
    assert_true(is_marked(3));
    put(3);
    delete_secret_and_compact();
    assert_false(has_file(FIRST));
    fake_disk_bad_place(disk, NULL, 0);
    expect_all();
    end();
}

/* The delete of shard 0 is in the segment with the highest sequence. */
static void a_put_is_newer_than_all_in_an_unread_segment(void **state)
{
    (void)state;
    begin();
    reopen();
    put(1);
    assert_int_equal(shard_delete_wait(store, key(0), NULL), 0);
    reopen();
    put(0);
    assert_int_equal(shard_delete_wait(store, key(0), NULL), 0);
    shard_store_close(store);
    fail_reads(0, FOR_EVER);
    open_store();
    wait_until_up();
    put(0);
    shard_store_close(store);
    fail_reads(0, 0);
    open_store();
    expect_all();
    end();
}

static void the_list_of_damage_outlasts_read_errors(void **state)
{
    (void)state;
    begin();
    assert_true(fake_disk_flip(disk, FIRST, 4096 + SPAN + 3000));
    assert_int_equal(get(1), ERR_CORRUPT);
    shard_store_close(store);
    fake_disk_bad_place(disk, "damaged", 0);
    open_store();
    wait_until_up();
    shard_store_compact_now(store);
    fake_disk_bad_place(disk, NULL, 0);
    reopen();
    assert_true(is_marked(1));
    end();
}

static void an_unreadable_small_file_is_not_an_empty_one(void **state)
{
    static const char *const names[] = {"damage-count", "scrub"};
    struct shard_store_stats stats;

    (void)state;
    begin();
    assert_true(fake_disk_flip(disk, FIRST, 4096 + SPAN + 3000));
    assert_int_equal(get(1), ERR_CORRUPT);
    for (size_t i = 0; i < 2; i++) {
        shard_store_close(store);
        fake_disk_bad_place(disk, names[i], 0);
        open_store();
        shard_store_stats(store, &stats);
        assert_int_equal(stats.state, DRIVE_FAILED);
        assert_non_null(strstr(stats.reason, names[i]));
        fake_disk_bad_place(disk, NULL, 0);
        wait_until_up();
        shard_store_stats(store, &stats);
        assert_int_equal(stats.corrupt, 1);
    }
    end();
}

static void quiet(const char *line, void *arg)
{
    (void)line;
    (void)arg;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(any_two_reads_in_a_row_may_fail),
        cmocka_unit_test(reads_may_fail_from_any_one_on),
        cmocka_unit_test(a_segment_stays_until_its_unreadable_shard_is_rebuilt),
        cmocka_unit_test(a_wrong_byte_that_passes_is_not_copied),
        cmocka_unit_test(a_wipe_that_needs_such_a_segment_to_go_says_so),
        cmocka_unit_test(a_hidden_record_comes_back_without_a_restart),
        cmocka_unit_test(unreadable_data_at_a_start_hide_nothing),
        cmocka_unit_test(a_put_is_newer_than_all_in_an_unread_segment),
        cmocka_unit_test(the_list_of_damage_outlasts_read_errors),
        cmocka_unit_test(an_unreadable_small_file_is_not_an_empty_one),
    };

    log_capture(quiet, NULL);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
