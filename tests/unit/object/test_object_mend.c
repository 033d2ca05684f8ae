/* test_object_mend.c: shards that drives lost, rebuilt unasked.
 *
 * Goal: a drive that comes up empty is filled again from the manifests, what
 * scrub finds bad is rebuilt, and nothing is looked for without a cause (P3).
 * Method: fake disks that are wiped while the store is closed or the folder is
 * away; damage found by the stores' own scrub.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "object/object_internal.h"
#include "object/repair/object_mend.h"
#include "tests/lib/object_world.h"

#define RUNS 6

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

static void put_runs(struct world *w, struct buf *manifests)
{
    for (uint64_t i = 0; i < RUNS; i++) {
        assert_int_equal(
            world_put(w, i, 1 + i * 300000, MIB, &manifests[i], NULL), 0);
    }
}

/* As the janitor does. */
static void mend(struct world *w, const struct buf *manifests)
{
    for (unsigned i = 0; i < RUNS; i++) {
        object_mend(w->objects, manifests[i].data, manifests[i].len, NULL,
                    NULL);
    }
}

static void all_heal(struct world *w, struct buf *manifests)
{
    for (uint64_t i = 0; i < RUNS; i++) {
        assert_true(world_heals(w, &manifests[i]));
        buf_free(&manifests[i]);
    }
}

static void it_is_wanted_once_after_each_start_and_return(void **state)
{
    struct world *w = *state;

    world_open(w, 0);
    assert_true(object_mend_wanted(w->objects));
    assert_false(object_mend_wanted(w->objects));
    fake_disk_set_present(w->disks[4], false);
    world_await(w, 4, DRIVE_FAILED);
    assert_false(object_mend_wanted(w->objects));
    fake_disk_set_present(w->disks[4], true);
    world_await(w, 4, DRIVE_UP);
    assert_true(object_mend_wanted(w->objects));
    assert_false(object_mend_wanted(w->objects));
    world_close(w);
}

static void drives_that_start_empty_are_filled(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};

    world_open(w, 0);
    put_runs(w, manifests);
    world_close(w);
    fake_disk_wipe(w->disks[1]);
    fake_disk_wipe(w->disks[2]);
    world_open(w, 0);
    assert_int_equal(world_shards_on(w, 1), 0);
    assert_true(object_mend_wanted(w->objects));
    mend(w, manifests);
    all_heal(w, manifests);
    world_close(w);
}

static void await_wanted(struct world *w)
{
    for (int i = 0; i < 3000; i++) {
        if (object_mend_wanted(w->objects)) {
            return;
        }
        clock_sleep_ms(20);
    }
    fail_msg("no mending is wanted");
}

static void what_scrub_finds_bad_is_rebuilt(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};
    struct manifest m;

    w->scrub_interval_ms = 500;
    world_open(w, 0);
    put_runs(w, manifests);
    object_mend_wanted(w->objects); /* of the start */
    assert_int_equal(
        manifest_decode(manifests[5].data, manifests[5].len, &m, NULL), 0);
    world_damage(w, world_drive_of(w, &m, 3), manifest_shard(&m, 0, 3), 99);
    await_wanted(w);
    mend(w, manifests);
    all_heal(w, manifests);
    manifest_free(&m);
    world_close(w);
}

static void a_walk_that_did_not_reach_its_end_is_wanted_again(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};
    struct manifest m;

    w->scrub_interval_ms = 500;
    world_open(w, 0);
    put_runs(w, manifests);
    assert_true(object_mend_wanted(w->objects)); /* of the start */
    object_mend_ended(w->objects, true);
    assert_int_equal(
        manifest_decode(manifests[5].data, manifests[5].len, &m, NULL), 0);
    world_damage(w, world_drive_of(w, &m, 3), manifest_shard(&m, 0, 3), 99);
    await_wanted(w);
    for (unsigned i = 0; i < 6; i++) { /* no other scrub tells it again */
        shard_store_on_bad(w->stores[i], NULL, NULL);
    }
    object_mend_wanted(w->objects);
    object_mend_ended(w->objects, false);
    assert_false(object_mend_wanted(w->objects));
    await_wanted(w);
    mend(w, manifests);
    all_heal(w, manifests);
    manifest_free(&m);
    world_close(w);
}

static atomic_bool asked;

static bool first_is_wanted(void *arg, uint64_t hi, uint64_t lo)
{
    const struct manifest *m = arg;

    atomic_store(&asked, true);
    return hi == m->id_hi && lo == m->id_lo;
}

static void await_lost(struct world *w, uint64_t lost)
{
    for (int i = 0; i < 3000 && world_stats(w).chunks_lost != lost; i++) {
        clock_sleep_ms(20);
    }
    assert_int_equal(world_stats(w).chunks_lost, lost);
}

static void what_is_lost_is_told_unless_it_was_deleted(void **state)
{
    struct world *w = *state;
    struct buf manifests[2] = {{0}};
    struct manifest first;

    world_open(w, 0);
    for (uint64_t i = 0; i < 2; i++) {
        assert_int_equal(world_put(w, i, MIB, MIB, &manifests[i], NULL), 0);
    }
    assert_int_equal(
        manifest_decode(manifests[0].data, manifests[0].len, &first, NULL), 0);
    world_close(w);
    for (unsigned i = 0; i < 3; i++) { /* one more than the code bears */
        fake_disk_wipe(w->disks[i]);
    }
    w->options.retry_ms = 1;
    w->options.is_wanted = first_is_wanted;
    w->options.arg = &first;
    world_open(w, 0);
    assert_true(object_mend_wanted(w->objects));
    for (unsigned i = 0; i < 2; i++) {
        object_mend(w->objects, manifests[i].data, manifests[i].len, NULL,
                    NULL);
    }
    world_await_repairs(w);
    assert_int_equal(world_stats(w).chunks_lost, 1);
    assert_true(atomic_load(&asked));
    /* A look for other reasons counts anew. */
    fake_disk_set_present(w->disks[4], false);
    world_await(w, 4, DRIVE_FAILED);
    assert_false(object_mend_wanted(w->objects));
    fake_disk_set_present(w->disks[4], true);
    world_await(w, 4, DRIVE_UP);
    assert_true(object_mend_wanted(w->objects));
    world_await_repairs(w);
    assert_int_equal(world_stats(w).chunks_lost, 0);
    manifest_free(&first);
    buf_free(&manifests[0]);
    buf_free(&manifests[1]);
    world_close(w);
}

static bool is_named(void *arg, uint64_t hi, uint64_t lo)
{
    (void)hi;
    (void)lo;
    return atomic_load((atomic_bool *)arg);
}

/* A run of one chunk of which four shards are gone; its repair is queued. */
static void lose_a_chunk(struct world *w)
{
    struct buf manifest = {0};
    struct manifest m;

    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    for (unsigned slot = 0; slot < 4; slot++) {
        world_delete_shard(w, &m, slot);
    }
    object_mend(w->objects, manifest.data, manifest.len, NULL, NULL);
    manifest_free(&m);
    buf_free(&manifest);
}

/* Another server deletes the shards, and this one still has its repairs. */
static void what_was_deleted_is_not_called_lost(void **state)
{
    atomic_bool named = false;
    struct world *w = *state;
    struct object_store_stats s;

    w->options.is_wanted = is_named;
    w->options.arg = &named;
    world_open(w, 0);
    object_mend_wanted(w->objects); /* of the start */
    lose_a_chunk(w);
    do { /* long before it would be given up */
        object_store_stats(w->objects, &s);
        assert_int_equal(s.chunks_lost, 0);
    } while (s.repairs_waiting > 0);
    /* One that is lost, and then deleted. */
    atomic_store(&named, true);
    lose_a_chunk(w);
    do {
        clock_sleep_ms(1);
        object_store_stats(w->objects, &s);
    } while (s.chunks_lost == 0);
    assert_false(object_mend_wanted(w->objects));
    assert_int_equal(world_stats(w).chunks_lost, 1);
    atomic_store(&named, false);
    assert_false(object_mend_wanted(w->objects));
    assert_int_equal(world_stats(w).chunks_lost, 0);
    world_close(w);
}

static void slots_that_keep_coming_do_not_put_it_off(void **state)
{
    uint64_t now = 1000, due = object_mend_due(now, now, 1000);

    (void)state;
    assert_true(due > now);
    assert_true(object_mend_due(now, now, 1) < due); /* a walk costs little */
    assert_true(object_mend_due(now, now + 3000, 1000) > due);
    while (now < due) { /* one each 3 seconds */
        now += 3000;
        due = object_mend_due(1000, now, 1000);
        assert_true(now < 100000);
    }
}

static void a_whole_store_gives_nothing_to_do(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};
    struct object_store_stats stats;

    world_open(w, 0);
    put_runs(w, manifests);
    object_mend_wanted(w->objects);
    mend(w, manifests);
    world_await_repairs(w);
    object_store_stats(w->objects, &stats);
    assert_int_equal(stats.shards_repaired, 0);
    object_mend(w->objects, "no manifest", 11, NULL, NULL);
    all_heal(w, manifests);
    world_close(w);
}

static void a_drive_that_is_away_is_not_waited_for(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};
    struct object_store_stats stats;

    world_open(w, 0);
    put_runs(w, manifests);
    fake_disk_set_present(w->disks[0], false);
    world_await(w, 0, DRIVE_FAILED);
    object_mend_wanted(w->objects);
    mend(w, manifests);
    object_store_stats(w->objects, &stats);
    assert_int_equal(stats.repairs_waiting, 0);
    fake_disk_set_present(w->disks[0], true);
    world_await(w, 0, DRIVE_UP);
    all_heal(w, manifests);
    world_close(w);
}

static void a_drive_passed_over_is_looked_at_when_it_is_back(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};

    world_open(w, 0);
    put_runs(w, manifests);
    assert_true(object_mend_wanted(w->objects)); /* of the start */
    fake_disk_set_present(w->disks[0], false);
    world_await(w, 0, DRIVE_FAILED);
    mend(w, manifests);
    fake_disk_set_present(w->disks[0], true);
    world_await(w, 0, DRIVE_UP);
    /* It was up at both looks, but not for the walk between. */
    assert_true(object_mend_wanted(w->objects));
    assert_false(object_mend_wanted(w->objects));
    all_heal(w, manifests);
    world_close(w);
}

static void harm(struct world *w, const struct buf *manifest, uint32_t slots)
{
    struct manifest m;

    assert_int_equal(manifest_decode(manifest->data, manifest->len, &m, NULL),
                     0);
    for (unsigned slot = 0; slot < 6; slot++) {
        if (slots >> slot & 1) {
            world_delete_shard(w, &m, slot);
        }
    }
    manifest_free(&m);
}

static void what_misses_one_does_not_hold_up_what_misses_two(void **state)
{
    enum { MANY = 2000 };
    struct world *w = *state;
    struct chunk_ref chunk = {
        .shape = geometry_shape((struct ec_policy){4, 2, 0}, 1000),
        .bytes = 1000};
    struct buf one = {0}, two = {0}, whole = {0};

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &one, NULL), 0);
    assert_int_equal(world_put(w, 2, MIB, MIB, &two, NULL), 0);
    assert_int_equal(world_put(w, 3, MIB, MIB, &whole, NULL), 0);
    harm(w, &one, 1);
    harm(w, &two, 1 | 2);
    assert_true(object_mend_wanted(w->objects));
    assert_false(object_mend_urgent(w->objects, "no manifest", 11, NULL, NULL));
    /* A queue of what can never be read. */
    for (uint32_t i = 0; i < MANY + 10; i++) {
        chunk.id_hi = i + 1;
        object_repair_queue(w->objects, &chunk, 1);
    }
    assert_true(object_mend_urgent(w->objects, one.data, one.len, NULL, NULL));
    assert_false(object_mend_urgent(w->objects, two.data, two.len, NULL, NULL));
    assert_false(
        object_mend_urgent(w->objects, whole.data, whole.len, NULL, NULL));
    assert_true(world_heals(w, &two));
    for (uint32_t i = 0; i < MANY + 10; i++) {
        object_repair_forget(w->objects, i + 1, 0);
    }
    object_mend(w->objects, one.data, one.len, NULL,
                NULL); /* the second walk */
    assert_true(world_heals(w, &one));
    buf_free(&one);
    buf_free(&two);
    buf_free(&whole);
    world_close(w);
}

/* The slot of group 0 that @drive has. */
static unsigned slot_on(const struct world *w, uint16_t drive)
{
    unsigned slot = 0;

    while (w->groups[0].slots[slot] != drive) {
        slot++;
    }
    return slot;
}

static void await_shard(struct world *w, const struct manifest *m,
                        unsigned slot)
{
    struct shard_key key = manifest_shard(m, 0, slot);
    struct shard_info info;

    for (int i = 0; i < 6000; i++) {
        if (shard_store_stat(w->stores[world_drive_of(w, m, slot)], &key,
                             &info)) {
            return;
        }
        clock_sleep_ms(10);
    }
    fail_msg("the shard in slot %u is not rebuilt", slot);
}

struct between {
    struct world *w;
    const struct buf *worse;
};

/* As the mender does when something is lost during a long walk. */
static bool walks_between(void *arg)
{
    const struct between *b = arg;

    assert_false(object_mend_urgent(b->w->objects, b->worse->data,
                                    b->worse->len, NULL, NULL));
    return false;
}

static void a_walk_for_the_worst_may_come_between(void **state)
{
    enum { MANY = 2000 };
    struct world *w = *state;
    struct chunk_ref chunk = {
        .shape = geometry_shape((struct ec_policy){4, 2, 0}, 1000),
        .bytes = 1000};
    struct buf one = {0}, two = {0};
    struct between between = {.w = w, .worse = &two};

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &one, NULL), 0);
    assert_int_equal(world_put(w, 2, MIB, MIB, &two, NULL), 0);
    harm(w, &one, 1);
    harm(w, &two, 1 | 2);
    for (uint32_t i = 0; i < MANY + 10; i++) { /* can never be read */
        chunk.id_hi = i + 1;
        object_repair_queue(w->objects, &chunk, 1);
    }
    object_mend(w->objects, one.data, one.len, walks_between, &between);
    assert_true(world_heals(w, &two));
    buf_free(&one);
    buf_free(&two);
    world_close(w);
}

static bool ends_at_third(void *arg)
{
    return ++*(unsigned *)arg < 3;
}

static void a_wait_for_the_queue_can_be_ended(void **state)
{
    enum { MANY = 2000 };
    struct world *w = *state;
    struct chunk_ref chunk = {
        .shape = geometry_shape((struct ec_policy){4, 2, 0}, 1000),
        .bytes = 1000};
    struct buf manifest = {0};
    unsigned times = 0;

    world_open(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    harm(w, &manifest, 1);
    for (uint32_t i = 0; i < MANY + 10; i++) { /* can never be read */
        chunk.id_hi = i + 1;
        object_repair_queue(w->objects, &chunk, 1);
    }
    object_mend(w->objects, manifest.data, manifest.len, ends_at_third, &times);
    assert_int_equal(times, 3);
    buf_free(&manifest);
    world_close(w);
}

static void what_waits_for_a_dead_drive_holds_up_nothing(void **state)
{
    enum { MANY = 12000 }; /* more than any walk lets the queue have */
    struct world *w = *state;
    struct chunk_ref chunk = {
        .shape = geometry_shape((struct ec_policy){4, 2, 0}, MIB),
        .bytes = MIB};
    struct buf runs[2] = {{0}};
    struct manifest m[2];

    world_open(w, 0);
    for (unsigned i = 0; i < 2; i++) {
        assert_int_equal(world_put(w, i, MIB, MIB, &runs[i], NULL), 0);
        assert_int_equal(
            manifest_decode(runs[i].data, runs[i].len, &m[i], NULL), 0);
    }
    assert_true(object_mend_wanted(w->objects));
    fake_disk_set_present(w->disks[0], false);
    world_await(w, 0, DRIVE_FAILED);
    for (uint32_t i = 0; i < MANY; i++) { /* as puts do that miss it */
        chunk.id_hi = i + 1;
        object_repair_queue(w->objects, &chunk, 1u << slot_on(w, 0));
    }
    for (unsigned i = 0; i < 2; i++) {
        world_delete_shard(w, &m[i], world_slot_of(w, &m[i], 1));
    }
    assert_false(
        object_mend_urgent(w->objects, runs[0].data, runs[0].len, NULL, NULL));
    object_mend(w->objects, runs[1].data, runs[1].len, NULL, NULL);
    for (unsigned i = 0; i < 2; i++) {
        await_shard(w, &m[i], world_slot_of(w, &m[i], 1));
        manifest_free(&m[i]);
        buf_free(&runs[i]);
    }
    world_close(w);
}

/* Of the first group; the others owe nothing unless @all. */
static uint32_t owed(struct world *w, bool all)
{
    struct object_owed o;
    uint32_t slots;

    object_owed_look(w->objects, &o);
    assert_int_equal(o.count, WORLD_GROUPS);
    assert_int_equal(o.chunks_lost, 0);
    assert_false(o.idle);
    slots = o.slots[0];
    for (unsigned i = 1; i < WORLD_GROUPS; i++) {
        assert_int_equal(o.slots[i], all ? 0x3f : 0);
    }
    free(o.slots);
    return slots;
}

static void move_slot(struct world *w, unsigned slot, uint16_t drive)
{
    w->groups[0].slots[slot] = drive;
    assert_int_equal(
        object_store_set_groups(w->objects, w->groups, WORLD_GROUPS, NULL), 0);
}

static void what_drives_may_miss_is_owed_until_a_walk_has_ended(void **state)
{
    struct world *w = *state;
    unsigned lost;

    world_open(w, 0);
    assert_int_equal(owed(w, true), 0x3f); /* nobody has looked yet */
    assert_true(object_mend_wanted(w->objects));
    object_mend_ended(w->objects, false);
    assert_int_equal(owed(w, true), 0x3f);
    object_mend_ended(w->objects, true);
    assert_int_equal(owed(w, false), 0);
    move_slot(w, slot_on(w, 1), 2); /* that was copied first */
    assert_int_equal(owed(w, false), 0);
    lost = slot_on(w, 0);
    fake_disk_set_present(w->disks[0], false);
    world_await(w, 0, DRIVE_FAILED);
    move_slot(w, lost, 3);
    assert_int_equal(owed(w, false), 1u << lost);
    object_mend_ended(w->objects, true); /* a walk that began before */
    assert_int_equal(owed(w, false), 1u << lost);
    await_wanted(w);
    assert_int_equal(owed(w, false), 1u << lost);
    object_mend_ended(w->objects, true);
    assert_int_equal(owed(w, false), 0);
    world_close(w);
}

static void what_waits_to_be_rebuilt_is_owed(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct object_owed o;
    struct manifest m;

    world_open(w, 0);
    assert_true(object_mend_wanted(w->objects));
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    harm(w, &manifest, 1 | 2);
    world_hold_reads(0x3f);
    object_mend(w->objects, manifest.data, manifest.len, NULL, NULL);
    object_mend_ended(w->objects, true);
    object_owed_look(w->objects, &o);
    assert_int_equal(o.slots[m.group], 1 | 2);
    free(o.slots);
    world_hold_reads(0);
    world_await_repairs(w);
    object_owed_look(w->objects, &o);
    assert_int_equal(o.slots[m.group], 0);
    free(o.slots);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static bool is_unchecked(struct world *w)
{
    struct object_owed o;

    object_owed_look(w->objects, &o);
    free(o.slots);
    return o.unchecked;
}

static void a_store_is_unchecked_until_its_first_whole_walk(void **state)
{
    struct world *w = *state;

    world_open(w, 0);
    assert_true(object_mend_wanted(w->objects));
    object_mend_ended(w->objects, false);
    assert_true(is_unchecked(w));
    object_mend_ended(w->objects, true);
    assert_false(is_unchecked(w));
    world_close(w);
}

/* Of the group of @m. */
static uint32_t owed_of(struct world *w, const struct manifest *m)
{
    struct object_owed o;
    uint32_t slots;

    object_owed_look(w->objects, &o);
    slots = o.slots[m->group];
    free(o.slots);
    return slots;
}

/* Its state tells who puts that it takes nothing. */
static void fill(struct world *w, unsigned drive)
{
    struct buf manifest = {0};

    fake_disk_set_size(w->disks[drive], fake_disk_used(w->disks[drive]));
    for (uint64_t i = 0; shard_store_state(w->stores[drive]) != DRIVE_FULL;
         i++) {
        assert_true(i < 100);
        buf_clear(&manifest);
        assert_int_equal(world_put(w, 100 + i, MIB, MIB, &manifest, NULL), 0);
    }
    buf_free(&manifest);
}

/* The two drives that are away would be borne, were the third not full. */
static void what_waits_for_room_and_cannot_be_read_is_told(void **state)
{
    atomic_bool named = true;
    struct world *w = *state;
    struct buf run = {0};

    w->options.retry_ms = 1;
    w->options.is_wanted = is_named;
    w->options.arg = &named;
    world_open(w, 0);
    fill(w, 1);
    assert_int_equal(world_put(w, 1, MIB, MIB, &run, NULL), 0);
    for (unsigned drive = 2; drive < 4; drive++) {
        fake_disk_set_present(w->disks[drive], false);
        world_await(w, drive, DRIVE_FAILED);
    }
    assert_int_equal(world_get_all(w, &run, 1, NULL), ERR_UNAVAILABLE);
    await_lost(w, 1);
    object_repair_anew(w->objects); /* as each walk does */
    await_lost(w, 1);
    fake_disk_set_present(w->disks[2], true);
    await_lost(w, 0);
    assert_int_equal(world_get_all(w, &run, 1, NULL), 0);
    buf_free(&run);
    world_close(w);
}

static void what_finds_no_room_is_owed(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct manifest m;
    uint64_t waiting;
    uint32_t slot;

    world_open(w, 0);
    fill(w, 0);
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    slot = 1u << world_slot_of(w, &m, 0);
    assert_true(object_mend_wanted(w->objects));
    object_mend_ended(w->objects, true);
    assert_int_equal(owed_of(w, &m), slot);
    waiting = world_stats(w).repairs_waiting;
    object_repair_forget(w->objects, m.id_hi, m.id_lo); /* as a restart does */
    object_mend(w->objects, manifest.data, manifest.len, NULL, NULL);
    assert_int_equal(world_stats(w).repairs_waiting, waiting);
    fake_disk_set_size(w->disks[0], (uint64_t)1 << 40);
    world_await(w, 0, DRIVE_UP);
    await_wanted(w);
    object_mend(w->objects, manifest.data, manifest.len, NULL, NULL);
    object_mend_ended(w->objects, true);
    assert_true(world_heals(w, &manifest));
    world_await_repairs(w);
    assert_int_equal(owed_of(w, &m), 0);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static struct object_report report(struct world *w)
{
    struct object_report r;

    object_mend_report(w->objects, &r);
    return r;
}

/* Opens the store, and ends the walk that follows a start. */
static void open_checked(struct world *w)
{
    world_open(w, 0);
    assert_true(report(w).unchecked);
    assert_true(object_mend_wanted(w->objects));
    assert_true(report(w).unchecked);
    object_mend_ended(w->objects, true);
    assert_false(report(w).unchecked);
}

/* The drive is up at both looks of the mender. */
static void a_drive_that_was_opened_again_is_unchecked(void **state)
{
    struct world *w = *state;
    uint64_t mishaps;

    open_checked(w);
    mishaps = object_mend_mishaps(w->objects);
    fake_disk_set_present(w->disks[4], false);
    world_await(w, 4, DRIVE_FAILED);
    assert_true(report(w).cut_off);
    fake_disk_set_present(w->disks[4], true);
    world_await(w, 4, DRIVE_UP);
    assert_false(report(w).cut_off);
    assert_true(report(w).unchecked);
    assert_true(object_mend_mishaps(w->objects) > mishaps);
    assert_true(object_mend_wanted(w->objects));
    object_mend_ended(w->objects, false);
    assert_true(report(w).unchecked);
    world_close(w);
}

static void slots_that_were_copied_are_unchecked(void **state)
{
    struct world *w = *state;

    open_checked(w);
    move_slot(w, slot_on(w, 1), 2);
    assert_true(report(w).unchecked);
    await_wanted(w);
    object_mend_ended(w->objects, true);
    assert_false(report(w).unchecked);
    world_close(w);
}

static void dropped_repairs_are_looked_for_once_there_is_room(void **state)
{
    struct world *w = *state;
    struct chunk_ref chunk = {
        .shape = geometry_shape((struct ec_policy){4, 2, 0}, MIB),
        .bytes = MIB};
    uint64_t mishaps;

    open_checked(w);
    fake_disk_set_present(w->disks[0], false);
    world_await(w, 0, DRIVE_FAILED);
    mishaps = object_mend_mishaps(w->objects);
    while (world_stats(w).repairs_dropped == 0) {
        chunk.id_hi++;
        object_repair_queue(w->objects, &chunk, 1u << slot_on(w, 0));
    }
    assert_true(report(w).unchecked);
    assert_false(object_mend_wanted(w->objects));
    assert_int_equal(object_mend_mishaps(w->objects), mishaps);
    for (; chunk.id_hi > 0; chunk.id_hi--) {
        object_repair_forget(w->objects, chunk.id_hi, 0);
    }
    world_await_repairs(w);
    assert_true(report(w).unchecked);
    assert_true(object_mend_wanted(w->objects));
    assert_true(object_mend_mishaps(w->objects) > mishaps);
    object_mend_ended(w->objects, true);
    assert_false(report(w).unchecked);
    world_close(w);
}

static void a_put_that_was_open_during_a_walk_checks_itself(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};
    struct object_put *put;
    struct manifest m;
    void *chunk;

    open_checked(w);
    put = object_put_open(w->objects);
    chunk = pool_get(w->pool, object_buffer_bytes(w->objects, MIB));
    memset(chunk, 7, MIB);
    assert_int_equal(object_put_write(put, chunk, MIB, MIB, NULL, NULL), 0);
    object_mend_request(w->objects);
    assert_true(object_mend_wanted(w->objects));
    object_mend_ended(w->objects, true);
    assert_false(report(w).unchecked); /* a slow upload delays nothing */
    assert_int_equal(object_put_commit(put, MIB, &manifest, NULL), 0);
    assert_true(report(w).unchecked);
    harm(w, &manifest, 1 << 5);
    object_put_close(put, true);
    world_await_repairs(w);
    assert_false(report(w).unchecked);
    assert_int_equal(world_stats(w).shards_repaired, 1);
    assert_int_equal(manifest_decode(manifest.data, manifest.len, &m, NULL), 0);
    await_shard(w, &m, 5);
    manifest_free(&m);
    buf_free(&manifest);
    world_close(w);
}

static void damage_is_rebuilt_after_a_restart_without_a_scrub(void **state)
{
    struct world *w = *state;
    struct buf manifests[RUNS] = {{0}};
    struct manifest m;

    w->scrub_interval_ms = 500;
    open_checked(w);
    put_runs(w, manifests);
    assert_int_equal(
        manifest_decode(manifests[5].data, manifests[5].len, &m, NULL), 0);
    world_damage(w, world_drive_of(w, &m, 5), manifest_shard(&m, 0, 5), 99);
    while (!report(w).unchecked) {
        clock_sleep_ms(10);
    }
    world_close(w);
    w->scrub_interval_ms = 0;
    world_open(w, 0);
    assert_true(object_mend_wanted(w->objects));
    mend(w, manifests);
    world_await_repairs(w);
    assert_int_equal(world_stats(w).shards_repaired, 1);
    all_heal(w, manifests);
    manifest_free(&m);
    world_close(w);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)
    const struct CMUnitTest tests[] = {
        TEST(it_is_wanted_once_after_each_start_and_return),
        TEST(drives_that_start_empty_are_filled),
        TEST(a_store_is_unchecked_until_its_first_whole_walk),
        TEST(what_scrub_finds_bad_is_rebuilt),
        TEST(a_walk_that_did_not_reach_its_end_is_wanted_again),
        TEST(what_is_lost_is_told_unless_it_was_deleted),
        TEST(what_was_deleted_is_not_called_lost),
        TEST(what_waits_for_room_and_cannot_be_read_is_told),
        TEST(slots_that_keep_coming_do_not_put_it_off),
        TEST(a_whole_store_gives_nothing_to_do),
        TEST(a_drive_that_is_away_is_not_waited_for),
        TEST(a_drive_passed_over_is_looked_at_when_it_is_back),
        TEST(what_misses_one_does_not_hold_up_what_misses_two),
        TEST(a_walk_for_the_worst_may_come_between),
        TEST(a_wait_for_the_queue_can_be_ended),
        TEST(what_waits_for_a_dead_drive_holds_up_nothing),
        TEST(what_drives_may_miss_is_owed_until_a_walk_has_ended),
        TEST(what_waits_to_be_rebuilt_is_owed),
        TEST(what_finds_no_room_is_owed),
        TEST(a_drive_that_was_opened_again_is_unchecked),
        TEST(slots_that_were_copied_are_unchecked),
        TEST(dropped_repairs_are_looked_for_once_there_is_room),
        TEST(a_put_that_was_open_during_a_walk_checks_itself),
        TEST(damage_is_rebuilt_after_a_restart_without_a_scrub),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
