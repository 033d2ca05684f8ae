/* Goal: with the cache of footers a start opens few segments, and finds exactly
 * what it would find without, whatever has happened to the cache.
 *
 * Method: a disk in memory, which is also opened through operations that hide
 * the cache. Both volumes must be equal.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/log.h"
#include "node/footer_table.h"
#include "node/recovery.h"
#include "tests/lib/fake_disk.h"
#include "tests/lib/shard_inside.h"
#include "tests/lib/shard_wait.h"

#define TABLE FOOTER_CACHE_TABLE_NAME
#define ENTRIES FOOTER_CACHE_ENTRIES_NAME
#define SHARDS 4 /* of each segment that fill() makes */
#define SHARD_BYTES 100
#define AWAIT(condition)                        \
    for (unsigned ms = 0; !(condition); ms++) { \
        assert_true(ms < SHARD_WAIT_MS);        \
        clock_sleep_ms(1);                      \
    }

static struct fake_disk *disk;
static const struct drive_ops *real;
static struct drive_ops watched; /* counts, and can be read-only */
static struct drive_ops blind;   /* lists no file of the cache */
static struct shard_store *store;
static const uint8_t cluster[16];
static atomic_uint segment_opens, stale_lines, flaw_lines;
static atomic_bool read_only;

static void count_line(const char *line, void *arg)
{
    (void)arg;
    stale_lines += strstr(line, "out of date") != NULL;
    flaw_lines += strstr(line, "header or footer is damaged") != NULL;
}

static int watched_open(void *data, const char *dir, const char *name,
                        unsigned flags, struct drive_file **out,
                        struct err *err)
{
    segment_opens += strstr(name, ".seg") != NULL;
    return read_only && (flags & (DRIVE_WRITE | DRIVE_CREATE))
               ? err_set(err, ERR_FULL, "read-only")
               : real->open(data, dir, name, flags, out, err);
}

static int watched_unlink(void *data, const char *dir, const char *name,
                          struct err *err)
{
    return read_only ? err_set(err, ERR_FULL, "read-only")
                     : real->unlink(data, dir, name, err);
}

struct listing {
    void (*fn)(void *arg, const char *name);
    void *arg;
};

static void unless_cache(void *arg, const char *name)
{
    struct listing *l = arg;

    if (strcmp(name, TABLE) != 0 && strcmp(name, ENTRIES) != 0) {
        l->fn(l->arg, name);
    }
}

static int blind_list(void *data, const char *dir,
                      void (*fn)(void *arg, const char *name), void *arg,
                      struct err *err)
{
    return real->list(data, dir, unless_cache, &(struct listing){fn, arg}, err);
}

static void new_disk(uint64_t seed)
{
    if (disk != NULL) {
        fake_disk_free(disk);
    }
    disk = fake_disk_new(seed);
    real = fake_disk_ops(disk);
    watched = blind = *real;
    watched.open = watched_open;
    watched.unlink = watched_unlink;
    blind.list = blind_list;
    stale_lines = flaw_lines = 0;
    read_only = false;
}

static uint32_t cache_from(const struct drive_ops *ops)
{
    return ops == &blind ? UINT32_MAX : 1;
}

static void open_store(const struct drive_ops *ops)
{
    const struct shard_store_options o = {
        .path = "fake",
        .segment_bytes = SEGMENT_BYTES_MIN,
        .bulk_bytes = 1,
        .reader_threads = 1,
        .cache_from_segments = cache_from(ops),
        .ops = ops};

    assert_int_equal(shard_store_open(&o, &store, NULL), 0);
}

static struct volume *open_volume(const struct drive_ops *ops,
                                  uint64_t reserve_bytes)
{
    const struct recovery_options o = {.ops = ops,
                                       .dir = "fake",
                                       .cluster = cluster,
                                       .cache_from_segments = cache_from(ops),
                                       .reserve_bytes = reserve_bytes};
    struct volume *v;
    bool made;

    assert_int_equal(recovery_open(&o, &v, &made, NULL), 0);
    return v;
}

static bool describe_entry(void *text, struct index_entry *x)
{
    buf_printf(text, "key %u: state %u in %u at %u, %u bytes, %u stale\n",
               (unsigned)x->lo, (unsigned)x->state, (unsigned)x->segment,
               (unsigned)x->unit, (unsigned)x->length, (unsigned)x->stale);
    return true;
}

/* All that a start finds, as text. */
static char *found_by(const struct drive_ops *ops)
{
    struct volume *v = open_volume(ops, 0);
    struct buf text = {0};

    buf_printf(&text, "used %u\n", (unsigned)v->used_bytes);
    for (uint32_t i = 0; i < v->segment_count; i++) {
        const struct segment *g = v->segments[i];
        if (g != NULL) {
            buf_printf(&text, "segment %u: %d %u %x %u %u %u %u\n", i, g->state,
                       (unsigned)g->header.sequence, (unsigned)g->header.salt,
                       (unsigned)g->header.segment_bytes,
                       (unsigned)g->file_bytes, (unsigned)g->tail,
                       (unsigned)g->live_bytes);
        }
    }
    shard_index_walk(v->index, NULL, describe_entry, &text);
    volume_free(v);
    return (char *)text.data;
}

/* Returns how often the start with the cache has opened a segment. */
static unsigned assert_cache_changes_nothing(void)
{
    char *without = found_by(&blind);
    char *with;

    segment_opens = 0;
    with = found_by(&watched);
    assert_string_equal(with, without);
    free(with);
    free(without);
    return segment_opens;
}

static struct shard_key key(unsigned n)
{
    return (struct shard_key){.lo = n};
}

static void write_whole(const char *name, const void *bytes, uint64_t len)
{
    struct iovec iov = {(void *)bytes, len};
    struct drive_file *file;

    real->unlink(real->data, "fake", name, NULL);
    assert_int_equal(
        real->open(real->data, "fake", name, DRIVE_CREATE, &file, NULL), 0);
    assert_int_equal(real->write(real->data, file, &iov, 1, 0, NULL), 0);
    assert_int_equal(real->sync(real->data, file, NULL), 0);
    assert_int_equal(real->sync_dir(real->data, "fake", NULL), 0);
    real->close(real->data, file);
}

static uint64_t size_of(const char *name)
{
    uint64_t len = 0;

    free(fake_disk_bytes(disk, name, &len));
    return len;
}

/* A wipe ends the segment that is being written. */
static void wipe(void)
{
    int status;

    shard_store_wipe(store);
    AWAIT(shard_store_wipe_ended(store, &status, NULL));
}

/* Puts the keys from @first on, in as many records as fill() gives a segment.
 */
static void put_some(unsigned first)
{
    static const uint8_t bytes[SHARD_BYTES] = {1};

    for (unsigned i = first; i < first + SHARDS; i++) {
        shard_put_wait(store, key(i), bytes, sizeof bytes, NULL);
    }
}

static void delete_some(unsigned first)
{
    for (unsigned i = first; i < first + SHARDS; i++) {
        shard_delete_wait(store, key(i), NULL);
    }
}

static void assert_has(unsigned first, unsigned count)
{
    uint8_t out[SHARD_BYTES];

    for (unsigned i = first; i < first + count; i++) {
        assert_int_equal(
            shard_get_wait(store, key(i), 0, sizeof out, out, NULL), 0);
    }
}

/* Segment n gets the keys from n * SHARDS on. Compaction leaves up to 16 such
 * short segments alone. */
static void fill(const struct drive_ops *ops, unsigned segments)
{
    for (unsigned n = 0; n < segments; n++) {
        open_store(ops);
        put_some(n * SHARDS);
        shard_store_close(store);
    }
}

static void a_start_opens_only_a_sample_of_the_segments(void **state)
{
    (void)state;
    new_disk(1);
    fill(&watched, 4);
    assert_int_equal(assert_cache_changes_nothing(), 3);
    new_disk(1);
    fill(&watched, 16);
    assert_int_equal(assert_cache_changes_nothing(), 5);
    read_only = true;
    assert_int_equal(assert_cache_changes_nothing(), 5);
}

static void the_first_start_makes_the_cache_unless_space_is_short(void **state)
{
    (void)state;
    new_disk(1);
    fill(&blind, 8);
    volume_free(open_volume(&watched, UINT64_MAX));
    assert_int_equal(size_of(TABLE) + size_of(ENTRIES), 0);
    assert_int_equal(assert_cache_changes_nothing(), 2 * 8);
    assert_int_equal(assert_cache_changes_nothing(), 4);
}

static void damage_to_the_cache_costs_one_slower_start(void **state)
{
    (void)state;
    new_disk(1);
    fill(&watched, 8);
    for (uint64_t at = 0; at < 9 * FOOTER_ROW_BYTES; at += 13) {
        assert_true(fake_disk_flip(disk, TABLE, at));
        assert_cache_changes_nothing();
        assert_int_equal(assert_cache_changes_nothing(), 4);
    }
    for (unsigned how = 0; how < 4; how++) {
        assert_int_equal(real->unlink(real->data, "fake", TABLE, NULL), 0);
        assert_int_equal(assert_cache_changes_nothing(), 2 * 8);
        if (how == 0) {
            assert_true(fake_disk_flip(disk, ENTRIES, 5));
        } else if (how == 1) {
            write_whole(ENTRIES, "short", 5);
        } else if (how == 2) {
            assert_int_equal(real->unlink(real->data, "fake", ENTRIES, NULL),
                             0);
        } else {
            fake_disk_bad_place(disk, ENTRIES, 5);
        }
        assert_true(assert_cache_changes_nothing() > 4);
        assert_int_equal(assert_cache_changes_nothing(), 4);
    }
    assert_int_equal(stale_lines, 0);
}

/* Behind the cache, a new segment with the keys from 100 on replaces segment 1.
 * Its file is moved there, because the number that it would get after a
 * compaction depends on the order of the threads. */
static void reuse_a_segment(void)
{
    struct volume *v;
    int moved = 0;

    open_store(&blind);
    put_some(100);
    shard_store_close(store);
    v = open_volume(&blind, 0);
    for (uint32_t i = 2; i < v->segment_count; i++) {
        const struct segment *g = v->segments[i];
        uint64_t len;
        void *bytes;

        if (g == NULL || g->header.sequence + 1 != v->next_sequence) {
            continue;
        }
        bytes = fake_disk_bytes(disk, g->name, &len);
        assert_int_equal(real->unlink(real->data, "fake", g->name, NULL), 0);
        write_whole("00000001.seg", bytes, len);
        free(bytes);
        moved++;
    }
    volume_free(v);
    assert_int_equal(moved, 1);
}

static void an_earlier_release_voids_the_cache(void **state)
{
    (void)state;
    new_disk(1);
    fill(&watched, 8);
    assert_int_equal(real->unlink(real->data, "fake", "drive.test", NULL), 0);
    reuse_a_segment();
    assert_cache_changes_nothing();
    assert_int_equal(stale_lines, 0);
}

/* Only the sample, a write to the segment, or the keeper's watch can tell. */
static void a_segment_that_changed_behind_the_cache_is_kept(void **state)
{
    (void)state;
    for (unsigned how = 0; how < 4; how++) {
        new_disk(1);
        fill(&watched, how == 0 ? 2 : 8);
        reuse_a_segment();
        open_store(&watched);
        assert_int_equal(stale_lines, how == 0);
        if (how == 1) {
            put_some(SHARDS); /* so that segment 1 seems empty */
            shard_store_compact_now(store);
        } else if (how == 2) {
            wipe();
        }
        AWAIT(how == 0 || shard_store_losses(store).opens > 1);
        assert_true(shard_wait_state(store, DRIVE_UP, NULL));
        assert_has(100, SHARDS);
        shard_store_close(store);
        assert_cache_changes_nothing();
    }
}

static void a_start_with_time_to_spare_compares_every_segment(void **state)
{
    const struct recovery_options o = {.ops = &watched,
                                       .dir = "fake",
                                       .cluster = cluster,
                                       .cache_from_segments = 1,
                                       .confirm_ms = UINT32_MAX};
    struct volume *v;
    bool made;

    (void)state;
    new_disk(1);
    fill(&watched, 8);
    reuse_a_segment();
    assert_int_equal(recovery_open(&o, &v, &made, NULL), 0);
    assert_int_equal(stale_lines, 1);
    volume_free(v);
}

/* Otherwise an older record would count, once the cache is found out. */
static void new_segments_follow_those_that_the_cache_hides(void **state)
{
    struct volume *v;
    uint64_t next;

    (void)state;
    new_disk(1);
    fill(&watched, 8);
    reuse_a_segment();
    v = open_volume(&blind, 0);
    next = v->next_sequence;
    volume_free(v);
    v = open_volume(&watched, 0);
    assert_int_equal(stale_lines, 0);
    assert_true(v->next_sequence >= next);
    volume_free(v);
}

static void a_missing_segment_voids_the_cache(void **state)
{
    (void)state;
    new_disk(1);
    fill(&watched, 8);
    assert_int_equal(real->unlink(real->data, "fake", "00000001.seg", NULL), 0);
    assert_int_equal(assert_cache_changes_nothing(), 2 * 7);
}

static void a_damaged_header_or_footer_is_found_and_left_behind(void **state)
{
    (void)state;
    new_disk(1);
    fill(&watched, 8);
    assert_true(fake_disk_flip(disk, "00000001.seg", 10));
    assert_true(fake_disk_flip(disk, "00000002.seg",
                               size_of("00000002.seg") - 2 * SEGMENT_UNIT));
    open_store(&watched);
    AWAIT(flaw_lines == 2);
    shard_store_compact_now(store);
    assert_has(0, 8 * SHARDS);
    assert_int_equal(shard_store_losses(store).opens, 1);
    shard_store_close(store);
    open_store(&watched);
    wipe(); /* it reads every header and footer */
    shard_store_close(store);
    assert_int_equal(flaw_lines, 2);
}

static void churn(unsigned rounds)
{
    for (unsigned i = 0; i < rounds; i++) {
        delete_some(i * 3 % 8 * SHARDS);
        put_some(i % 8 * SHARDS);
        if (i % 2 == 0) {
            shard_store_compact_now(store);
        } else {
            wipe();
        }
    }
}

static void the_cache_follows_what_the_drive_has(void **state)
{
    (void)state;
    new_disk(1);
    fill(&watched, 8);
    open_store(&watched);
    churn(60); /* 15 KiB of entries */
    shard_store_compact_now(store);
    shard_store_close(store);
    assert_int_equal(size_of(ENTRIES), SEGMENT_UNIT);
    assert_in_range(assert_cache_changes_nothing(), 1, 6);
}

static void no_power_cut_or_failed_call_leaves_a_wrong_row(void **state)
{
    const long step = getenv("GODWIT_SEEDS") != NULL ? 1 : 11;
    bool reached = true;

    (void)state;
    for (long n = 0; reached; n += step) {
        long before;
        new_disk((uint64_t)n);
        fill(&watched, 4);
        before = fake_disk_calls(disk);
        if (n % 3 == 0) {
            fake_disk_fail(disk, n, n % 2 == 0 ? ERR_IO : ERR_FULL, false);
        } else {
            fake_disk_cut_at(disk, n);
        }
        open_store(&watched);
        churn(6);
        reached = fake_disk_calls(disk) - before > n;
        fake_disk_cut_at(disk, 0);
        shard_store_close(store);
        fake_disk_fail(disk, -1, 0, false);
        fake_disk_power_on(disk);
        stale_lines = 0; /* a sample that cannot be read counts as one */
        assert_cache_changes_nothing();
        assert_int_equal(stale_lines, 0); /* nor has the sample hidden one */
    }
}

static void a_row_that_cannot_be_removed_is_an_error(void **state)
{
    struct volume *v;

    (void)state;
    new_disk(1);
    fill(&watched, 2);
    v = open_volume(&watched, 0);
    read_only = true;
    assert_int_equal(footer_cache_forget(v->cache, 1, NULL), ERR_FULL);
    assert_int_equal(footer_cache_forget(v->cache, 1, NULL), ERR_FULL);
    read_only = false;
    assert_int_equal(footer_cache_forget(v->cache, 1, NULL), 0);
    volume_free(v);
    fake_disk_power_on(disk);
    assert_int_equal(size_of(TABLE), 0);
}

enum { LARGE = 12, LARGE_APART = 6000, LARGE_ENTRIES = 40000 };

/* A volume without segment files, whose table and entries take several reads.
 */
static struct volume *large_volume(void)
{
    struct volume *v = volume_new(real, "fake", 0, cluster);

    v->cache = footer_cache_new(v, true);
    for (uint32_t i = 0; i < LARGE; i++) {
        struct segment *g = volume_add_segment(v, i * LARGE_APART);
        g->header.sequence = i + 1;
        g->file_bytes = SEGMENT_BYTES_MAX;
        g->tail = SEGMENT_BYTES_MAX / 2;
    }
    return v;
}

static unsigned count_large_covered(void)
{
    struct volume *v = large_volume();
    unsigned covered = 0;

    assert_true(footer_cache_load(v->cache));
    for (uint32_t i = 0; i < LARGE; i++) {
        struct segment_entry *entries;
        uint32_t count;
        if (footer_cache_read(v->cache, v->segments[i * LARGE_APART], &entries,
                              &count)) {
            assert_int_equal(count, LARGE_ENTRIES);
            assert_int_equal(entries[count - 1].key.hi, i);
            free(entries);
            covered++;
        }
    }
    volume_free(v);
    return covered;
}

static void a_large_cache_closes_its_gaps_in_steps(void **state)
{
    static struct segment_entry entries[LARGE_ENTRIES];
    struct volume *v;

    (void)state;
    new_disk(1);
    volume_free(open_volume(real, 0)); /* it makes the identity */
    v = large_volume();
    for (uint32_t i = 0; i < LARGE; i++) {
        for (uint32_t n = 0; n < LARGE_ENTRIES; n++) {
            entries[n] = (struct segment_entry){.key = {i, n, 0},
                                                .type = RECORD_SHARD,
                                                .length = 1,
                                                .unit = n + 1};
        }
        footer_cache_add(v->cache, v->segments[i * LARGE_APART], entries,
                         LARGE_ENTRIES);
    }
    footer_cache_save(v->cache);
    assert_int_equal(count_large_covered(), LARGE);
    for (uint32_t i = 1; i < LARGE; i += 4) {
        assert_int_equal(footer_cache_tend(v->cache), 0);
        assert_int_equal(footer_cache_forget(v->cache, i * LARGE_APART, NULL),
                         0);
    }
    for (unsigned step = 0; step < 3; step++) {
        assert_int_equal(footer_cache_tend(v->cache) > 0, step < 2);
        assert_int_equal(count_large_covered(), LARGE - 3);
    }
    assert_int_equal(size_of(ENTRIES) / (LARGE_ENTRIES * SEGMENT_ENTRY_BYTES),
                     LARGE - 3);
    volume_free(v);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_start_opens_only_a_sample_of_the_segments),
        cmocka_unit_test(the_first_start_makes_the_cache_unless_space_is_short),
        cmocka_unit_test(damage_to_the_cache_costs_one_slower_start),
        cmocka_unit_test(an_earlier_release_voids_the_cache),
        cmocka_unit_test(a_segment_that_changed_behind_the_cache_is_kept),
        cmocka_unit_test(new_segments_follow_those_that_the_cache_hides),
        cmocka_unit_test(a_missing_segment_voids_the_cache),
        cmocka_unit_test(a_start_with_time_to_spare_compares_every_segment),
        cmocka_unit_test(a_damaged_header_or_footer_is_found_and_left_behind),
        cmocka_unit_test(the_cache_follows_what_the_drive_has),
        cmocka_unit_test(no_power_cut_or_failed_call_leaves_a_wrong_row),
        cmocka_unit_test(a_row_that_cannot_be_removed_is_an_error),
        cmocka_unit_test(a_large_cache_closes_its_gaps_in_steps),
    };
    int failed;

    log_capture(count_line, NULL);
    failed = cmocka_run_group_tests(tests, NULL, NULL);
    fake_disk_free(disk);
    return failed;
}
