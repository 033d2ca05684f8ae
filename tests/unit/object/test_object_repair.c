/* test_object_repair.c: rebuilding shards that drives miss.
 *
 * Goal: a shard written again is byte for byte the one that was lost; repair
 * waits for a drive that is away and is not held up by one that hangs; the
 * queue has its bound; many shards share a sync; what is deleted is not brought
 * back. Method: six fake disks; the queue is filled through the internal
 * header.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/drive_pulse.h"
#include "object/object_internal.h"
#include "object/object_move.h"
#include "tests/lib/object_world.h"

static int setup(void **state)
{
    *state = world_new((struct ec_policy){.k = 4, .m = 2});
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static struct manifest decoded(const struct buf *b)
{
    struct manifest m;

    assert_int_equal(manifest_decode(b->data, b->len, &m, NULL), 0);
    return m;
}

static void each_shard_of_each_shape_is_rebuilt_as_it_was(void **state)
{
    static const uint64_t sizes[] = {1,      65536,  65537,      131072,
                                     140000, 262144, MIB - 4095, MIB + 1};
    struct world *w = *state;

    world_open(w, 0);
    for (uint64_t i = 0; i < sizeof sizes / sizeof sizes[0]; i++) {
        struct buf manifest = {0};
        struct manifest m;
        struct chunk_ref chunk;
        assert_int_equal(world_put(w, i, sizes[i], 8 * MIB, &manifest, NULL),
                         0);
        m = decoded(&manifest);
        chunk = object_chunk_ref(&m, 0);
        for (unsigned slot = 0; slot < 6; slot++) {
            struct chunk_shape shape = geometry_shape(m.policy, chunk.bytes);
            uint32_t before_bytes, after_bytes;
            uint8_t *before, *after;
            if (geometry_shard_bytes(&shape, slot) == 0) {
                continue;
            }
            before = world_shard_bytes(w, &m, slot, &before_bytes);
            world_delete_shard(w, &m, slot);
            assert_int_equal(
                object_repair_shard(w->objects, &chunk, slot, NULL), 0);
            after = world_shard_bytes(w, &m, slot, &after_bytes);
            assert_int_equal(after_bytes, before_bytes);
            assert_memory_equal(after, before, before_bytes);
            free(before);
            free(after);
        }
        manifest_free(&m);
        buf_free(&manifest);
    }
    world_close(w);
}

static void a_read_queues_what_it_found_missing(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    m = decoded(&manifest);
    world_delete_shard(w, &m, 0);
    world_delete_shard(w, &m, 2);
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), 0);
    assert_true(world_heals(w, &manifest));
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static void what_cannot_be_written_yet_waits(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;
    unsigned slot;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    m = decoded(&manifest);
    slot = world_slot_of(w, &m, 5);
    world_delete_shard(w, &m, slot);
    fake_disk_set_present(w->disks[5], false);
    world_await(w, 5, DRIVE_FAILED);
    struct chunk_ref chunk = object_chunk_ref(&m, 0);
    object_repair_queue(w->objects, &chunk, 1u << slot);
    clock_sleep_ms(300);
    assert_int_equal(world_stats(w).shards_repaired, 0);
    fake_disk_set_present(w->disks[5], true);
    world_await(w, 5, DRIVE_UP);
    assert_true(world_heals(w, &manifest));
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

/* Returns the count of repaired shards once only @left repairs are queued. A
 * shard can be read before it is counted, but its repair ends afterwards. */
static uint64_t repaired_with_queue_at(struct world *w, uint64_t left)
{
    while (world_stats(w).repairs_waiting > left) {
        clock_sleep_ms(1);
    }
    return world_stats(w).shards_repaired;
}

static void a_hung_drive_does_not_hold_up_the_others(void **state)
{
    struct world *w = *state;
    struct buf first = {0}, second = {0};
    struct manifest m1, m2;
    struct chunk_ref c1, c2;
    uint64_t before;

    w->options.put_timeout_ms = 3600 * 1000; /* no timeout ends the hang */
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &first, NULL), 0);
    assert_int_equal(world_put(w, 2, MIB, MIB, &second, NULL), 0);
    /* A put needs only a quorum, and a late shard would undo its deletion. */
    assert_true(world_heals(w, &first));
    assert_true(world_heals(w, &second));
    before = repaired_with_queue_at(w, 0);
    m1 = decoded(&first);
    m2 = decoded(&second);
    c1 = object_chunk_ref(&m1, 0);
    c2 = object_chunk_ref(&m2, 0);
    world_delete_shard(w, &m1, world_slot_of(w, &m1, 0));
    world_delete_shard(w, &m2, world_slot_of(w, &m2, 1));
    fake_disk_hang(w->disks[0], true);
    object_repair_queue(w->objects, &c1, 1u << world_slot_of(w, &m1, 0));
    object_repair_queue(w->objects, &c2, 1u << world_slot_of(w, &m2, 1));
    assert_true(world_heals(w, &second));
    assert_int_equal(repaired_with_queue_at(w, 1) - before, 1);
    fake_disk_hang(w->disks[0], false);
    assert_true(world_heals(w, &first));
    manifest_free(&m1);
    manifest_free(&m2);
    buf_free(&first);
    buf_free(&second);
    world_close(w);
}

/* An object of one chunk that misses the shards in @slots. */
static struct manifest harmed(struct world *w, uint64_t seed, uint32_t slots)
{
    struct buf manifest = {0};
    struct manifest m;

    assert_int_equal(world_put(w, seed, MIB, MIB, &manifest, NULL), 0);
    m = decoded(&manifest);
    for (unsigned slot = 0; slot < 6; slot++) {
        if (slots >> slot & 1) {
            world_delete_shard(w, &m, slot);
        }
    }
    buf_free(&manifest);
    return m;
}

static bool has(struct world *w, const struct manifest *m, uint32_t slots)
{
    struct chunk_ref chunk = object_chunk_ref(m, 0);
    bool all = true;

    for (unsigned slot = 0; slot < 6; slot++) {
        if (slots >> slot & 1) {
            struct shard_key key = chunk_key(&chunk, slot);
            struct shard_info info;
            uint16_t drive = object_drive(w->objects, &chunk, slot);
            all = all && shard_store_stat(w->stores[drive], &key, &info);
        }
    }
    return all;
}

static void what_misses_most_is_rebuilt_first(void **state)
{
    struct world *w = *state;
    const uint32_t slots[] = {1, 2, 4, 1 | 8, 16};
    enum { N = 5, WORST = 3 };
    struct manifest m[N];
    unsigned done = 0;

    w->options.repair_rate = MIB / 2; /* the queue is filled meanwhile */
    world_open(w, 0);
    for (unsigned i = 0; i < N; i++) {
        m[i] = harmed(w, i, slots[i]);
    }
    for (unsigned i = 0; i < N; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m[i], 0);
        object_repair_queue(w->objects, &chunk, slots[i]);
    }
    while (done < N) {
        done = 0;
        /* The first is under way when the others come. */
        for (unsigned i = N - 1; i > 0; i--) {
            bool here = has(w, &m[i], slots[i]);
            done += here;
            assert_true(i == WORST || !here || has(w, &m[WORST], slots[WORST]));
        }
        done += has(w, &m[0], slots[0]);
        clock_sleep_ms(1);
    }
    for (unsigned i = 0; i < N; i++) {
        manifest_free(&m[i]);
    }
    world_close(w);
}

static void repairs_keep_their_pace(void **state)
{
    struct world *w = *state;
    struct manifest m[8];
    uint64_t start_ms;

    w->options.repair_rate = 2 * MIB;
    world_open(w, 0);
    for (unsigned i = 0; i < 8; i++) {
        m[i] = harmed(w, i, 1);
    }
    start_ms = clock_mono_ms();
    for (unsigned i = 0; i < 8; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m[i], 0);
        object_repair_queue(w->objects, &chunk, 1);
    }
    for (unsigned i = 0; i < 8; i++) {
        while (!has(w, &m[i], 1)) {
            clock_sleep_ms(1);
        }
        manifest_free(&m[i]);
    }
    /* 2 MiB: the last is written before its own wait, a burst is free. */
    assert_true(clock_mono_ms() - start_ms >= 600);
    w->options.repair_rate = 0;
    world_close(w);
}

static void what_is_late_keeps_no_pace(void **state)
{
    struct world *w = *state;
    struct manifest m[4];

    w->options.repair_rate = 1; /* byte a second: days for each shard */
    w->options.repair_within_ms = 200;
    world_open(w, 0);
    for (unsigned i = 0; i < 4; i++) {
        struct chunk_ref chunk;
        m[i] = harmed(w, i, 1);
        chunk = object_chunk_ref(&m[i], 0);
        object_repair_queue(w->objects, &chunk, 1);
    }
    for (unsigned i = 0; i < 4; i++) {
        for (int ms = 0; ms < 60000 && !has(w, &m[i], 1); ms++) {
            clock_sleep_ms(1);
        }
        assert_true(has(w, &m[i], 1));
        manifest_free(&m[i]);
    }
    w->options.repair_rate = 0;
    w->options.repair_within_ms = 0;
    world_close(w);
}

static void the_queue_is_bounded_and_counts_what_it_drops(void **state)
{
    struct world *w = *state;
    struct chunk_ref chunk = {
        .shape = geometry_shape((struct ec_policy){4, 2, 0}, 1000),
        .bytes = 1000};

    world_open(w, 0x3f); /* no drive: all wait */
    for (uint32_t i = 0; i < OBJECT_REPAIRS_MAX + 10; i++) {
        chunk.id_hi = i * 0x123456789abcdefu;
        chunk.id_lo = (uint64_t)i << 24;
        object_repair_queue(w->objects, &chunk, 1);
        object_repair_queue(w->objects, &chunk, 2); /* the same: no new place */
    }
    assert_in_range(world_stats(w).repairs_waiting, OBJECT_REPAIRS_MAX,
                    OBJECT_REPAIRS_MAX + 1);
    assert_in_range(world_stats(w).repairs_dropped, 1, 20);
    for (uint32_t i = 0; i < OBJECT_REPAIRS_MAX + 10; i++) {
        object_repair_forget(w->objects, i * 0x123456789abcdefu,
                             (uint64_t)i << 24);
    }
    for (int i = 0; i < 1000 && world_stats(w).repairs_waiting > 0; i++) {
        clock_sleep_ms(5);
    }
    assert_int_equal(world_stats(w).repairs_waiting, 0);
    world_close(w);
}

static void what_waits_for_a_drive_takes_no_room_from_others(void **state)
{
    struct world *w = *state;
    struct manifest m;
    struct chunk_ref good,
        chunk = {.shape = geometry_shape((struct ec_policy){4, 2, 0}, MIB),
                 .bytes = MIB};
    unsigned away = 0, slot;

    world_open(w, 0);
    while (w->groups[0].slots[away] != 5) {
        away++;
    }
    m = harmed(w, 1, 0);
    slot = world_slot_of(w, &m, 1);
    good = object_chunk_ref(&m, 0);
    fake_disk_set_present(w->disks[5], false);
    world_await(w, 5, DRIVE_FAILED);
    for (uint32_t i = 0; i < OBJECT_REPAIRS_MAX + 10; i++) {
        chunk.id_hi = i + 1;
        object_repair_queue(w->objects, &chunk, 1u << away);
    }
    assert_in_range(world_stats(w).repairs_dropped, 1, 20);
    world_delete_shard(w, &m, slot);
    object_repair_queue(w->objects, &good, 1u << slot);
    for (int i = 0; i < 6000 && !has(w, &m, 1u << slot); i++) {
        clock_sleep_ms(10);
    }
    assert_true(has(w, &m, 1u << slot));
    manifest_free(&m);
    world_close(w);
}

static void what_is_deleted_is_not_brought_back(void **state)
{
    struct world *w = *state;

    world_open(w, 0);
    for (uint64_t i = 0; i < 30; i++) {
        struct buf manifest = {0};
        struct manifest m;
        struct chunk_ref chunk;
        assert_int_equal(world_put(w, i, MIB, MIB, &manifest, NULL), 0);
        m = decoded(&manifest);
        chunk = object_chunk_ref(&m, 0);
        world_delete_shard(w, &m, 1);
        world_delete_shard(w, &m, 4);
        object_repair_queue(w->objects, &chunk, 1u << 1 | 1u << 4);
        clock_sleep_ms(i % 10); /* some are under way, some done */
        assert_int_equal(
            object_delete(w->objects, manifest.data, manifest.len, NULL), 0);
        manifest_free(&m);
        buf_free(&manifest);
    }
    /* The last repair may still have to see that its chunk is gone. */
    for (int i = 0; i < 1000 &&
                    (world_shards(w) > 0 || world_stats(w).repairs_waiting > 0);
         i++) {
        clock_sleep_ms(10);
    }
    assert_int_equal(world_shards(w), 0);
    assert_int_equal(world_stats(w).repairs_waiting, 0);
    world_close(w);
}

static struct shard_store_stats drive_stats(struct world *w, unsigned drive)
{
    struct shard_store_stats stats;

    shard_store_stats(w->stores[drive], &stats);
    return stats;
}

/* A run of @count chunks with shards of 64 KiB, which @drive has lost. */
static struct manifest lost_run(struct world *w, uint16_t drive, uint32_t count,
                                struct buf *manifest)
{
    struct manifest m;

    assert_int_equal(
        world_put(w, count, count * 256 * KIB, 256 * KIB, manifest, NULL), 0);
    m = decoded(manifest);
    for (uint32_t i = 0; i < count; i++) {
        struct shard_key key =
            manifest_shard(&m, i, world_slot_of(w, &m, drive));
        assert_int_equal(shard_delete_wait(w->stores[drive], key, NULL), 0);
    }
    return m;
}

/* Returns once the drive, which hangs, holds all shards of the run. */
static void repair_onto_hung(struct world *w, uint16_t drive,
                             const struct manifest *m)
{
    fake_disk_hang(w->disks[drive], true);
    for (uint32_t i = 0; i < m->count; i++) {
        struct chunk_ref chunk = object_chunk_ref(m, i);
        object_repair_queue(w->objects, &chunk,
                            1u << world_slot_of(w, m, drive));
    }
    for (int ms = 0; ms < 60000 && drive_stats(w, drive).waiting < m->count;
         ms++) {
        clock_sleep_ms(1);
    }
    assert_int_equal(drive_stats(w, drive).waiting, m->count);
}

/* The second sync is for a segment that has to grow. */
static void the_shards_that_a_drive_waits_with_share_a_sync(void **state)
{
    struct world *w = *state;

    w->segment_bytes = 64 * MIB;
    world_open(w, 0);
    for (uint32_t count = 12; count <= 48; count *= 4) {
        struct buf manifest = {0};
        struct manifest m = lost_run(w, 0, count, &manifest);
        uint64_t syncs = drive_stats(w, 0).syncs;
        uint64_t read_bytes = world_bytes_read();
        repair_onto_hung(w, 0, &m);
        fake_disk_hang(w->disks[0], false);
        world_await_repairs(w);
        assert_in_range(drive_stats(w, 0).syncs - syncs, 1, 2);
        /* Four shards with their headers. */
        assert_in_range(world_bytes_read() - read_bytes, count * 4 * 64 * KIB,
                        count * 4 * 69 * KIB);
        assert_int_equal(world_defects(w, &manifest), 0);
        manifest_free(&m);
        buf_free(&manifest);
    }
    world_close(w);
}

static void what_is_forgotten_while_it_is_written_is_deleted(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;

    world_open(w, 0);
    m = lost_run(w, 0, 5, &manifest);
    repair_onto_hung(w, 0, &m);
    for (uint32_t i = 1; i < m.count; i++) {
        object_repair_forget(w->objects, m.id_hi, m.id_lo + i);
    }
    fake_disk_hang(w->disks[0], false);
    world_await_repairs(w);
    assert_int_equal(world_shards_on(w, 0), 1);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static bool always(void *arg, uint64_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

static void a_move_gives_a_hung_drive_one_batch_only(void **state)
{
    struct world *w = *state;
    struct object_copied copied;
    struct manifest m;
    uint16_t from, to;

    world_open(w, 0);
    m = harmed(w, 1, 0);
    from = world_drive_of(w, &m, 0);
    to = world_drive_of(w, &m, 1);
    w->options.put_timeout_ms = PULSE_LOST_MS + 100;
    world_reopen(w, 0);
    fake_disk_hang(w->disks[to], true);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(object_copy_slot(w->objects, m.group, 0, from, to,
                                          always, NULL, &copied, NULL),
                         ERR_TIMEOUT);
    }
    assert_int_equal(drive_stats(w, to).waiting, 1);
    fake_disk_hang(w->disks[to], false);
    manifest_free(&m);
    world_close(w);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(each_shard_of_each_shape_is_rebuilt_as_it_was),
        TEST(a_read_queues_what_it_found_missing),
        TEST(what_cannot_be_written_yet_waits),
        TEST(a_hung_drive_does_not_hold_up_the_others),
        TEST(what_misses_most_is_rebuilt_first),
        TEST(repairs_keep_their_pace),
        TEST(what_is_late_keeps_no_pace),
        TEST(the_queue_is_bounded_and_counts_what_it_drops),
        TEST(what_waits_for_a_drive_takes_no_room_from_others),
        TEST(what_is_deleted_is_not_brought_back),
        TEST(the_shards_that_a_drive_waits_with_share_a_sync),
        TEST(what_is_forgotten_while_it_is_written_is_deleted),
        TEST(a_move_gives_a_hung_drive_one_batch_only),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
