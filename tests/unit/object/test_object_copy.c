/* test_object_copy.c: rebuilds and moves ask whether their run is needed.
 *
 * Goal: no shard of erased data is written anywhere, whether the erasure comes
 * before a copy or during it. Deleted data is rebuilt after live data, and
 * never shows in the repair queue. Method: six fake disks with one run, whose
 * need the test sets.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/object_copy.h"
#include "object/object_internal.h"
#include "object/object_move.h"
#include "object/repair/object_deleted.h"
#include "object/repair/object_mend.h"
#include "tests/lib/object_world.h"

#define SHARDS 6
#define DISK_BYTES (24 * MIB)
#define NO_ANSWER (-1)

static struct {
    struct world *w;
    struct buf manifest;
    struct manifest m;
    struct deleted_chunks counts;
    atomic_int need;
    atomic_uint asked;
} t;

static int find_need(void *arg, uint64_t hi, uint64_t lo, enum run_need *out,
                     struct err *err)
{
    int need = atomic_load(&t.need);

    (void)arg;
    CHECK(hi == t.m.id_hi && lo == t.m.id_lo);
    atomic_fetch_add(&t.asked, 1);
    if (need == NO_ANSWER) {
        return err_set(err, ERR_UNAVAILABLE, "no leader");
    }
    *out = (enum run_need)need;
    return 0;
}

static bool go_on(void *arg, uint64_t bytes)
{
    (void)arg;
    (void)bytes;
    return true;
}

static bool go_on_thrice(void *calls, uint64_t bytes)
{
    (void)bytes;
    return ++*(unsigned *)calls <= 3;
}

static int setup(void **state)
{
    (void)state;
    memset(&t, 0, sizeof t);
    t.w = world_new((struct ec_policy){.k = 4, .m = 2});
    t.w->options.find_need = find_need;
    t.w->options.retry_ms = 1;
    t.w->segment_bytes = 2 * MIB;
    for (unsigned i = 0; i < WORLD_DRIVES; i++) {
        fake_disk_set_size(t.w->disks[i], DISK_BYTES);
    }
    world_open(t.w, 0);
    CHECK(world_put(t.w, 1, MIB, MIB, &t.manifest, NULL) == 0);
    CHECK(manifest_decode(t.manifest.data, t.manifest.len, &t.m, NULL) == 0);
    while (world_shards(t.w) < SHARDS) {
        clock_sleep_ms(1); /* a put does not wait for its last shard */
    }
    object_mend_ended(t.w->objects, true);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    world_hold_reads(0);
    world_close(t.w);
    world_free(t.w);
    manifest_free(&t.m);
    buf_free(&t.manifest);
    return 0;
}

static void await_questions(unsigned count)
{
    while (atomic_load(&t.asked) < count) {
        clock_sleep_ms(1);
    }
}

static void *rebuild_deleted(void *arg)
{
    t.counts = (struct deleted_chunks){0};
    object_deleted_rebuild(t.w->objects, t.manifest.data, t.manifest.len,
                           &t.counts, go_on, arg);
    return NULL;
}

static void queue_slot_0(void)
{
    const struct chunk_ref chunk = object_chunk_ref(&t.m, 0);

    object_repair_queue(t.w->objects, &chunk, 1);
}

/* Copies slot 0 to the drive of slot 1. */
static int copy_slot_0(void)
{
    struct object_copied copied;

    return object_copy_slot(
        t.w->objects, t.m.group, 0, world_drive_of(t.w, &t.m, 0),
        world_drive_of(t.w, &t.m, 1), go_on, NULL, &copied, NULL);
}

static void a_slot_moves_without_its_erased_shards(void **state)
{
    (void)state;
    t.need = RUN_ERASED;
    assert_int_equal(copy_slot_0(), 0);
    t.need = RUN_UNDECIDED;
    assert_int_equal(copy_slot_0(), 0);
    t.need = NO_ANSWER;
    assert_int_equal(copy_slot_0(), ERR_UNAVAILABLE);
    assert_int_equal(world_shards(t.w), SHARDS);
    t.need = RUN_UNNEEDED;
    assert_int_equal(copy_slot_0(), 0);
    assert_int_equal(world_shards(t.w), SHARDS + 1);
}

static void an_erased_stray_is_neither_handed_on_nor_deleted(void **state)
{
    static const int refusals[] = {RUN_ERASED, RUN_UNDECIDED, NO_ANSWER};
    uint16_t home = world_drive_of(t.w, &t.m, 0);

    (void)state;
    assert_int_equal(copy_slot_0(), 0);
    world_delete_shard(t.w, &t.m, 0);
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++) {
        t.need = refusals[i];
        assert_int_equal(object_settle(t.w->objects, NULL, NULL, NULL), 1);
        assert_int_equal(world_shards_on(t.w, home), 0);
        assert_int_equal(world_shards(t.w), SHARDS);
    }
    t.need = RUN_DELETED;
    assert_int_equal(object_settle(t.w->objects, NULL, NULL, NULL), 1);
    assert_int_equal(world_shards_on(t.w, home), 1);
}

static void a_queued_repair_waits_for_an_answer(void **state)
{
    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    t.need = NO_ANSWER;
    queue_slot_0();
    await_questions(2);
    assert_int_equal(world_shards(t.w), SHARDS - 1);
    t.need = RUN_LIVE;
    world_await_repairs(t.w);
    assert_int_equal(world_shards(t.w), SHARDS);
}

static void deleted_data_is_rebuilt_as_it_was(void **state)
{
    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    world_delete_shard(t.w, &t.m, 5);
    t.need = RUN_UNNEEDED;
    rebuild_deleted(NULL);
    assert_int_equal(world_shards(t.w), SHARDS - 2);
    t.need = RUN_DELETED;
    rebuild_deleted(NULL);
    assert_int_equal(t.counts.rebuilt, 1);
    assert_int_equal(world_defects(t.w, &t.manifest), 0);
}

static void deleted_data_waits_for_live_data(void **state)
{
    unsigned calls = 0;

    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    t.need = RUN_DELETED;
    object_mend_request(t.w->objects);
    assert_true(object_mend_wanted(t.w->objects));
    object_deleted_rebuild(t.w->objects, t.manifest.data, t.manifest.len,
                           &t.counts, go_on_thrice, &calls);
    assert_int_equal(calls, 4);
    assert_int_equal(world_shards(t.w), SHARDS - 1);
}

static void fill_to_the_limit(uint16_t drive)
{
    while (object_space_takes(t.w->objects, drive, MIB / 4)) {
        struct buf other = {0};
        assert_int_equal(world_put(t.w, 2, MIB, MIB, &other, NULL), 0);
        buf_free(&other);
    }
    assert_int_equal(shard_store_state(t.w->stores[drive]), DRIVE_UP);
}

static void deleted_data_leaves_the_last_space_to_uploads(void **state)
{
    uint16_t home = world_drive_of(t.w, &t.m, 0);

    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    fill_to_the_limit(home);
    t.need = RUN_DELETED;
    rebuild_deleted(NULL);
    assert_int_equal(t.counts.waiting, 1);
}

static void a_full_drive_keeps_no_other_shard_from_its_rebuild(void **state)
{
    uint16_t full = world_drive_of(t.w, &t.m, 0);

    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    world_delete_shard(t.w, &t.m, 1);
    for (unsigned i = 0; i < WORLD_DRIVES; i++) {
        fake_disk_set_size(t.w->disks[i], (i == full ? 1 : 4) * DISK_BYTES);
    }
    fill_to_the_limit(full);
    t.need = RUN_DELETED;
    rebuild_deleted(NULL);
    assert_int_equal(t.counts.waiting, 1);
    assert_int_equal(world_defects(t.w, &t.manifest), 1);
    assert_int_equal(world_stats(t.w).repairs_waiting, 0);
}

static void lost_deleted_data_is_only_counted(void **state)
{
    (void)state;
    for (unsigned slot = 0; slot < 3; slot++) {
        world_delete_shard(t.w, &t.m, slot);
    }
    t.need = RUN_DELETED;
    rebuild_deleted(NULL);
    assert_int_equal(t.counts.unreadable, 1);
    assert_int_equal(world_stats(t.w).repairs_waiting, 0);
    assert_int_equal(world_stats(t.w).chunks_lost, 0);
}

static void no_rebuild_begins_after_an_erasure(void **state)
{
    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    t.need = RUN_UNDECIDED;
    rebuild_deleted(NULL);
    assert_int_equal(t.counts.undecided, 1);
    t.need = RUN_ERASED;
    rebuild_deleted(NULL);
    assert_int_equal(t.counts.undecided, 0);
    queue_slot_0();
    world_await_repairs(t.w);
    assert_int_equal(world_shards(t.w), SHARDS - 1);
}

/* The rebuild has had its answer, and waits for its reads. */
static void assert_purge_waits_for_rebuild(void)
{
    uint64_t mark;

    await_questions(1);
    t.need = RUN_ERASED;
    mark = object_copies_mark(t.w->objects);
    assert_false(object_copies_have_ended(t.w->objects, mark));
    assert_true(object_copies_have_ended(t.w->objects, mark - 1));
    world_hold_reads(0);
    while (!object_copies_have_ended(t.w->objects, mark)) {
        clock_sleep_ms(1);
    }
    assert_int_equal(world_shards(t.w), SHARDS); /* so the purge finds it */
}

static void a_purge_waits_for_a_rebuild_of_deleted_data(void **state)
{
    pthread_t thread;

    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    t.need = RUN_DELETED;
    world_hold_reads(~0u);
    assert_int_equal(pthread_create(&thread, NULL, rebuild_deleted, NULL), 0);
    assert_purge_waits_for_rebuild();
    pthread_join(thread, NULL);
}

static void a_purge_waits_for_a_queued_repair_that_has_begun(void **state)
{
    (void)state;
    world_delete_shard(t.w, &t.m, 0);
    world_hold_reads(~0u);
    queue_slot_0();
    assert_purge_waits_for_rebuild();
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_slot_moves_without_its_erased_shards),
        TEST(an_erased_stray_is_neither_handed_on_nor_deleted),
        TEST(a_queued_repair_waits_for_an_answer),
        TEST(deleted_data_is_rebuilt_as_it_was),
        TEST(deleted_data_waits_for_live_data),
        TEST(deleted_data_leaves_the_last_space_to_uploads),
        TEST(a_full_drive_keeps_no_other_shard_from_its_rebuild),
        TEST(lost_deleted_data_is_only_counted),
        TEST(no_rebuild_begins_after_an_erasure),
        TEST(a_purge_waits_for_a_rebuild_of_deleted_data),
        TEST(a_purge_waits_for_a_queued_repair_that_has_begun),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
