/* test_object_recheck.c: uploads that outlast a change of drives.
 *
 * Goal: a commit repairs what replaced drives have lost, and fails only if a
 * chunk is beyond repair (P1).
 * Method: an open put with three chunks on 4+2 loses shards or drives.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/repair/object_mend.h"
#include "object/repair/object_recheck.h"
#include "tests/lib/object_world.h"

#define CHUNK ((uint32_t)300000)
#define CHUNKS 3
#define SIZE ((uint64_t)CHUNKS * CHUNK)

static struct world *w;
static struct object_put *put;
static struct buf manifest;

static int setup(void **state)
{
    (void)state;
    w = world_new((struct ec_policy){.k = 4, .m = 2});
    world_open(w, 0);
    assert_int_equal(world_begin(w, 1, SIZE, CHUNK, &put, NULL), 0);
    assert_true(world_pool_empties(w)); /* so all shards are stored */
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    buf_free(&manifest);
    world_close(w);
    world_free(w);
    return 0;
}

/* Leaves the drive as a new disk would be, for the first @chunks chunks. */
static void empty(unsigned drive, size_t chunks)
{
    struct shard_info shards[CHUNKS];

    assert_int_equal(shard_store_list(w->stores[drive], NULL, shards, chunks),
                     chunks);
    for (size_t i = 0; i < chunks; i++) {
        assert_int_equal(
            shard_delete_wait(w->stores[drive], shards[i].key, NULL), 0);
    }
}

static void commit(void)
{
    assert_int_equal(object_put_commit(put, SIZE, &manifest, NULL), 0);
    object_put_close(put, true);
}

static void a_commit_repairs_before_it_succeeds(void **state)
{
    (void)state;
    object_doubt_puts(w->objects);
    world_await_repairs(w);
    empty(0, CHUNKS);
    empty(1, CHUNKS);
    assert_int_equal(object_put_commit(put, SIZE, &manifest, NULL), 0);
    assert_int_equal(world_shards(w), 6 * CHUNKS);
    object_put_close(put, true);
    assert_int_equal(world_defects(w, &manifest), 0);
}

static void a_commit_fails_if_a_chunk_is_lost(void **state)
{
    struct err err;

    (void)state;
    for (unsigned drive = 0; drive < 3; drive++) {
        empty(drive, CHUNKS);
    }
    object_doubt_puts(w->objects);
    assert_int_equal(object_put_commit(put, SIZE, &manifest, &err),
                     ERR_UNAVAILABLE);
    assert_non_null(strstr(err.text, "replaced or removed"));
    object_put_abort(put);
    assert_int_equal(world_shards(w), 0);
}

static void shards_on_drives_that_are_away_count(void **state)
{
    (void)state;
    empty(0, CHUNKS);
    for (unsigned drive = 1; drive < 3; drive++) {
        fake_disk_set_present(w->disks[drive], false);
        world_await(w, drive, DRIVE_FAILED);
    }
    object_doubt_puts(w->objects);
    commit();
    for (unsigned drive = 1; drive < 3; drive++) {
        fake_disk_set_present(w->disks[drive], true);
        world_await(w, drive, DRIVE_UP);
    }
    assert_int_equal(world_get_all(w, &manifest, 1, NULL), 0);
}

static void an_open_put_outlasts_one_replacement_after_another(void **state)
{
    (void)state;
    for (unsigned drive = 0; drive < 4; drive++) {
        empty(drive, CHUNKS);
        object_doubt_puts(w->objects);
        world_await_repairs(w);
    }
    commit();
    assert_int_equal(world_defects(w, &manifest), 0);
}

static void nothing_is_asked_if_no_drive_has_changed(void **state)
{
    (void)state;
    empty(0, 1); /* unnoticed, which only a check would find */
    commit();
    world_await_repairs(w);
    assert_int_equal(world_shards(w), 6 * CHUNKS - 1);
    assert_int_equal(object_doubted_ms(w->objects), 0);
}

static void late_repairs_are_left_to_the_queue(void **state)
{
    struct manifest m;

    (void)state;
    commit();
    empty(0, CHUNKS);
    fake_disk_hang(w->disks[0], true);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    assert_int_equal(object_recheck(w->objects, &m, 0, NULL), 0);
    assert_int_equal(world_stats(w).repairs_waiting, CHUNKS);
    fake_disk_hang(w->disks[0], false);
    assert_true(world_heals(w, &manifest));
    manifest_free(&m);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_commit_repairs_before_it_succeeds),
        TEST(a_commit_fails_if_a_chunk_is_lost),
        TEST(shards_on_drives_that_are_away_count),
        TEST(an_open_put_outlasts_one_replacement_after_another),
        TEST(nothing_is_asked_if_no_drive_has_changed),
        TEST(late_repairs_are_left_to_the_queue),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
