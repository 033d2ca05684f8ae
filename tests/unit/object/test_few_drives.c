/* test_few_drives.c: writes while drives are away and few are left.
 *
 * Goal: a store that survives the loss of a drive takes writes while one is
 * away, if two are left, and each such write survives one more loss (P3).
 * Deletions reach the substitutes, and drained drives stay empty if they can.
 * Method: many codes and sizes on two to six drives.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "erasure/spread.h"
#include "object/object_internal.h"
#include "object/object_move.h"
#include "tests/lib/object_world.h"

/* One piece, two, three, and as many as a code has. */
static const uint32_t sizes[] = {5000, 100000, 190000, 600000};
#define SIZES (sizeof sizes / sizeof sizes[0])

/* Opens a store on @drives drives, without those in the mask @away. */
static void open_on(struct world *w, unsigned drives, uint32_t away)
{
    world_open(w, away | UINT32_MAX << drives);
    for (uint32_t i = 0; i < WORLD_GROUPS; i++) {
        place_group(&w->groups[i], drives);
    }
    assert_int_equal(
        object_store_set_groups(w->objects, w->groups, WORLD_GROUPS, NULL), 0);
}

static struct world *new_world(struct ec_policy code)
{
    struct world *w = world_new(code);

    w->segment_bytes = MIB;
    return w;
}

static void end_world(struct world *w)
{
    world_close(w);
    world_free(w);
}

/* Returns true if the first chunk is whole without the drive @lost. */
static bool is_whole_without(struct world *w, const struct buf *manifest,
                             unsigned lost)
{
    struct chunk_shape shape;
    struct manifest m;
    uint32_t slots = 0;

    assert_int_equal(manifest_decode(manifest->data, manifest->len, &m, NULL),
                     0);
    shape = geometry_shape(m.policy, m.chunks[0].bytes);
    for (unsigned drive = 0; drive < WORLD_DRIVES; drive++) {
        for (unsigned slot = 0; slot < GEOMETRY_SLOTS_MAX; slot++) {
            struct shard_key key = manifest_shard(&m, 0, slot);
            struct shard_info info;
            if (drive != lost && w->stores[drive] != NULL &&
                shard_store_stat(w->stores[drive], &key, &info)) {
                slots |= 1u << slot;
            }
        }
    }
    manifest_free(&m);
    return spread_decodes(&shape, slots);
}

static void write_with_one_away(struct ec_policy code, unsigned drives)
{
    struct world *w = new_world(code);

    open_on(w, drives, 1);
    assert_false(object_put_lacks_quorum(w->objects));
    for (unsigned i = 0; i < 2 * SIZES; i++) {
        uint32_t size = sizes[i % SIZES];
        struct buf manifest = {0};
        struct err err;
        if (world_put(w, i, size, size, &manifest, &err) != 0) {
            fail_msg("%u+%u on %u drives: %s", code.k, code.m, drives,
                     err.text);
        }
        for (unsigned lost = 1; lost < drives; lost++) {
            if (!is_whole_without(w, &manifest, lost)) {
                fail_msg("%u+%u on %u drives: %u bytes need drive %u", code.k,
                         code.m, drives, size, lost);
            }
        }
        buf_free(&manifest);
    }
    end_world(w);
}

static void each_write_survives_one_more_lost_drive(void **state)
{
    static const struct ec_policy codes[] = {{1, 1, 0}, {1, 2, 0}, {2, 1, 0},
                                             {2, 2, 0}, {4, 2, 0}, {6, 4, 0},
                                             {4, 3, 2}, {6, 4, 2}};
    unsigned shapes = 0;

    (void)state;
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        unsigned slots = (unsigned)codes[i].k + codes[i].m;
        for (unsigned drives = 3; drives <= WORLD_DRIVES; drives++) {
            if (drives * ec_policy_tolerates(codes[i]) >= slots) {
                write_with_one_away(codes[i], drives);
                shapes++;
            }
        }
    }
    assert_int_equal(shapes, 30);
}

static void either_of_two_drives_gives_the_whole_object(void **state)
{
    struct world *w = new_world((struct ec_policy){.k = 4, .m = 2});
    struct buf manifest = {0};

    (void)state;
    open_on(w, 3, 1);
    assert_int_equal(world_put(w, 1, 900000, 300000, &manifest, NULL), 0);
    object_settle(w->objects, NULL, NULL, NULL); /* which must keep them */
    assert_int_equal(world_shards_on(w, 1), 3 * 4);
    assert_int_equal(world_shards_on(w, 2), 3 * 4);
    for (unsigned lost = 1; lost <= 2; lost++) {
        world_close(w);
        open_on(w, 3, 1u | 1u << lost);
        assert_int_equal(world_get_all(w, &manifest, 1, NULL), 0);
    }

    world_close(w);
    open_on(w, 3, 0);
    while (object_settle(w->objects, NULL, NULL, NULL) > 0) {
        clock_sleep_ms(20); /* deletes are not waited for */
    }
    assert_int_equal(world_shards(w), 3 * 6);
    assert_int_equal(world_defects(w, &manifest), 0);
    buf_free(&manifest);
    end_world(w);
}

static void a_drive_that_hangs_counts_as_away(void **state)
{
    struct world *w = new_world((struct ec_policy){.k = 4, .m = 2});
    struct buf manifest = {0};

    (void)state;
    open_on(w, 3, 0);
    fake_disk_hang(w->disks[0], true);
    assert_int_equal(world_put(w, 1, 300000, 300000, &manifest, NULL), 0);
    assert_true(is_whole_without(w, &manifest, 1));
    assert_true(is_whole_without(w, &manifest, 2));
    fake_disk_hang(w->disks[0], false);
    buf_free(&manifest);
    end_world(w);
}

static void a_single_drive_takes_no_write_for_two(void **state)
{
    struct world *w = new_world((struct ec_policy){.k = 2, .m = 2});
    struct buf manifest = {0};

    (void)state;
    open_on(w, 2, 1);
    assert_true(object_put_lacks_quorum(w->objects));
    assert_int_equal(world_put(w, 1, 300000, 300000, &manifest, NULL),
                     ERR_UNAVAILABLE);
    assert_int_equal(world_shards(w), 0);
    end_world(w);
}

static void a_deletion_reaches_the_substitutes(void **state)
{
    static const struct {
        unsigned drives;
        uint32_t away;
    } stores[] = {{3, 1}, {4, 1}, {6, 3}, {6, 7}};

    (void)state;
    for (size_t i = 0; i < sizeof stores / sizeof stores[0]; i++) {
        struct world *w = new_world((struct ec_policy){.k = 4, .m = 2});
        struct buf kept = {0}, gone = {0};
        uint64_t shards;

        open_on(w, stores[i].drives, stores[i].away);
        assert_int_equal(world_put(w, 1, 300000, 300000, &kept, NULL), 0);
        shards = world_shards(w);
        assert_int_equal(world_put(w, 2, 605000, 300000, &gone, NULL), 0);
        assert_int_equal(object_delete(w->objects, gone.data, gone.len, NULL),
                         0);
        assert_int_equal(world_shards(w), shards);
        assert_int_equal(world_get_all(w, &kept, 1, NULL), 0);
        buf_free(&kept);
        buf_free(&gone);
        end_world(w);
    }
}

/* Opens a store whose groups use the first @drives drives. The next drive works
 * too, and the drives in the mask @away do not. */
static void open_with_a_spare(struct world *w, unsigned drives, uint32_t away)
{
    open_on(w, drives, away);
    world_open_drive(w, drives);
}

static int put_and_forget(struct world *w, uint32_t size)
{
    struct buf manifest = {0};
    int rc = world_put(w, 1, size, size, &manifest, NULL);

    buf_free(&manifest);
    return rc;
}

static void a_retiring_drive_stays_empty_while_others_can_serve(void **state)
{
    (void)state;
    for (uint16_t drives = 3; drives <= 4; drives++) {
        struct world *w = new_world((struct ec_policy){.k = 4, .m = 2});
        enum peer_retirement why = drives == 3 ? PEER_DRAINED : PEER_REMOVED;

        open_with_a_spare(w, drives, 1);
        peers_note_retiring(w->peers, drives, why, true);
        for (unsigned i = 0; i < 4 * SIZES; i++) {
            assert_int_equal(put_and_forget(w, sizes[i % SIZES]), 0);
        }
        assert_int_equal(world_shards_on(w, drives), 0);
        peers_note_retiring(w->peers, drives, why, false);
        for (unsigned i = 0; i < 100 && world_shards_on(w, drives) == 0; i++) {
            assert_int_equal(put_and_forget(w, 300000), 0);
        }
        assert_true(world_shards_on(w, drives) > 0);
        end_world(w);
    }
}

/* Returns how many puts needed the spare drive. */
static unsigned compare_with_a_drained_spare(struct ec_policy code,
                                             unsigned drives, uint32_t away)
{
    struct world *w = new_world(code);
    unsigned needed = 0;

    open_with_a_spare(w, drives, away);
    for (uint32_t i = 0; i < WORLD_GROUPS;
         i++) { /* so that all puts are alike */
        memcpy(w->groups[i].slots, w->groups[0].slots,
               i > 0 ? sizeof w->groups[i].slots : 0);
    }
    assert_int_equal(
        object_store_set_groups(w->objects, w->groups, WORLD_GROUPS, NULL), 0);
    for (unsigned i = 0; i < SIZES; i++) {
        uint64_t before;
        peers_note_retiring(w->peers, (uint16_t)drives, PEER_DRAINED, false);
        if (put_and_forget(w, sizes[i]) != 0) {
            continue;
        }
        before = world_shards_on(w, drives);
        peers_note_retiring(w->peers, (uint16_t)drives, PEER_DRAINED, true);
        if (put_and_forget(w, sizes[i]) != 0) {
            fail_msg("%u+%u on %u drives without %x: %u bytes are refused",
                     code.k, code.m, drives, away, sizes[i]);
        }
        needed += world_shards_on(w, drives) > before;
    }
    end_world(w);
    return needed;
}

static void no_put_is_refused_because_a_drive_is_drained(void **state)
{
    static const struct ec_policy codes[] = {{1, 2, 0}, {2, 1, 0}, {2, 2, 0},
                                             {4, 2, 0}, {6, 4, 0}, {4, 3, 2}};
    unsigned needed = 0;

    (void)state;
    for (size_t i = 0; i < sizeof codes / sizeof codes[0]; i++) {
        for (unsigned drives = 2; drives < WORLD_DRIVES; drives++) {
            for (unsigned away = 1; away < drives; away++) {
                needed += compare_with_a_drained_spare(codes[i], drives,
                                                       (1u << away) - 1);
            }
        }
    }
    assert_true(needed > 0);
}

/* Opens a store with the code 4+2 whose groups all have slot i on drive i. */
static void open_in_order(struct world *w, uint32_t away)
{
    world_open(w, away);
    for (uint32_t i = 0; i < WORLD_GROUPS; i++) {
        for (uint16_t slot = 0; slot < WORLD_DRIVES; slot++) {
            w->groups[i].slots[slot] = slot;
        }
    }
    assert_int_equal(
        object_store_set_groups(w->objects, w->groups, WORLD_GROUPS, NULL), 0);
}

/* Writes a chunk while the drives 0 to 2 are away, so that each of the others
 * gets a second shard. The store is closed afterwards. */
static struct world *write_to_substitutes(struct buf *manifest)
{
    struct world *w = new_world((struct ec_policy){4, 2, 0});

    open_in_order(w, 07);
    assert_int_equal(world_put(w, 1, 600000, MIB, manifest, NULL), 0);
    world_close(w);
    return w;
}

/* Makes the reads of @drive hang, and waits until the store knows that. */
static void hang_reads(struct world *w, uint16_t drive, struct pulse_ask *ask)
{
    world_hold_reads(1u << drive);
    pulse_begin(w->objects->pulse, ask, drive, PULSE_READ);
    pulse_abandon(ask);
    while (!drive_is_hung(w->objects->pulse, drive, PULSE_READ)) {
        clock_sleep_ms(10);
    }
}

static void a_drive_that_hangs_hides_no_substitute(void **state)
{
    struct buf manifest = {0};
    struct world *w = write_to_substitutes(&manifest);
    struct pulse_ask ask;

    (void)state;
    w->options.hedge_ms = 50; /* each range waits so long for the hung drive */
    open_in_order(w, 07);
    hang_reads(w, 3, &ask);
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), 0);
    world_hold_reads(0);
    buf_free(&manifest);
    end_world(w);
}

static void count_lost(void *arg, enum object_defect defect,
                       const struct shard_key *key, uint16_t drive,
                       const char *why)
{
    (void)key;
    (void)drive;
    (void)why;
    *(unsigned *)arg += defect == OBJECT_CHUNK_LOST;
}

static unsigned verify_lost(struct world *w, const struct buf *manifest)
{
    unsigned lost = 0;

    object_verify_and_compare(w->objects, manifest->data, manifest->len, true,
                              count_lost, &lost);
    return lost;
}

static void a_chunk_on_substitutes_is_not_lost(void **state)
{
    struct buf manifest = {0};
    struct world *w = write_to_substitutes(&manifest);

    (void)state;
    open_in_order(w, 030);
    assert_int_equal(verify_lost(w, &manifest), 1);
    world_close(w);
    open_in_order(w, 0);
    assert_int_equal(verify_lost(w, &manifest), 0);
    assert_int_equal(world_defects(w, &manifest), 0);
    buf_free(&manifest);
    end_world(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_write_survives_one_more_lost_drive),
        cmocka_unit_test(either_of_two_drives_gives_the_whole_object),
        cmocka_unit_test(a_drive_that_hangs_counts_as_away),
        cmocka_unit_test(a_single_drive_takes_no_write_for_two),
        cmocka_unit_test(a_deletion_reaches_the_substitutes),
        cmocka_unit_test(a_retiring_drive_stays_empty_while_others_can_serve),
        cmocka_unit_test(no_put_is_refused_because_a_drive_is_drained),
        cmocka_unit_test(a_drive_that_hangs_hides_no_substitute),
        cmocka_unit_test(a_chunk_on_substitutes_is_not_lost),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
