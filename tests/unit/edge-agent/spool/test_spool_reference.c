/* test_spool_reference.c: objects in the queue whose bytes lie elsewhere.
 *
 * Goal: they hold the floor through power cuts, neither need nor give room, and
 * take turns with other objects. Method: a disk in memory.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/sync/sync_plan.h"
#include "tests/lib/spool_world.h"

static struct world world;
static struct spool_reference items[4];
static struct spool_references list;
static struct sync_plan plan;
static bool owner_fails;

static bool drop_last(void *arg, struct spool_reference *r,
                      enum spool_fate fate)
{
    (void)arg;
    (void)fate;
    assert_ptr_equal(r, &items[list.count - 1]);
    list.count -= !owner_fails;
    return !owner_fails;
}

static void begin(enum spool_full when_full, uint64_t max_objects)
{
    world_init(&world, 1);
    world.options.max_bytes = SPOOL_BYTES_MIN;
    world.options.when_full = when_full;
    world.options.max_objects = max_objects;
    world_open(&world);
    list = (struct spool_references){.items = items, .drop = drop_last};
    spool_reference_attach(world.spool, &list);
    sync_plan_init(&plan, false);
    plan.references = &list;
}

static uint64_t refer(struct spool_reference r)
{
    assert_int_equal(spool_take_ids(world.spool, 1, &r.id, NULL), 0);
    r.hash = (uint32_t)r.id;
    items[list.count++] = r;
    spool_reference_add(world.spool, &items[list.count - 1]);
    return r.id;
}

/* Its class is the last digit of @number. */
static uint64_t store(uint32_t number)
{
    assert_int_equal(put(&world, number, NULL), 0);
    assert_int_equal(spool_commit(world.spool, NULL), 0);
    return world.ids[number];
}

static uint64_t first_of_batch(uint8_t priority_min)
{
    const struct index_entry *e;

    sync_plan_batch(&plan);
    e = sync_plan_next(&plan, spool_held(world.spool), priority_min,
                       UINT32_MAX);
    return e != NULL ? e->id : 0;
}

static void it_holds_the_floor_through_power_cuts(void **state)
{
    struct spool_status st;
    uint64_t id;

    (void)state;
    begin(SPOOL_REFUSE, 100);
    id = refer((struct spool_reference){0});
    for (uint32_t i = 0; i < 3; i++) {
        assert_int_equal(spool_floor(world.spool), id);
        store(2 * i);
        store(2 * i + 1);
        deliver(&world, 1, true);
        restart(&world); /* It checks that no delivered object is back. */
        spool_reference_attach(world.spool, &list);
    }
    owner_fails = true;
    spool_drop(world.spool, id, SPOOL_DELIVERED);
    assert_int_equal(spool_refused_count(world.spool), 1);
    owner_fails = false;
    spool_drop(world.spool, id, SPOOL_DELIVERED);
    assert_int_equal(spool_save(world.spool, NULL), 0);
    assert_int_equal(spool_floor(world.spool), world.ids[3]);
    spool_status(world.spool, &st);
    assert_int_equal(st.counters.damaged_objects, 0);
    world_close(&world);
}

static void it_needs_no_room(void **state)
{
    (void)state;
    begin(SPOOL_REFUSE, 1);
    refer((struct spool_reference){.stored_size = 1ull << 32});
    store(0);
    assert_int_equal(put(&world, 1, NULL), ERR_FULL);
    refer((struct spool_reference){0});
    assert_int_equal(spool_index_count(spool_held(world.spool)), 3);
    world_close(&world);
}

static void it_is_never_shed(void **state)
{
    uint64_t id;

    (void)state;
    begin(SPOOL_OLDEST, 1000);
    id = refer((struct spool_reference){0});
    spool_refuse(world.spool, id, "no");
    for (uint32_t i = 0; world.sheds < 100; i++) {
        store(i);
    }
    assert_int_equal(spool_floor(world.spool), id);
    world_close(&world);
}

static void it_takes_turns_with_other_objects(void **state)
{
    uint64_t order[5];

    (void)state;
    begin(SPOOL_REFUSE, 100);
    order[1] = refer((struct spool_reference){.class_id = 5});
    order[3] = refer((struct spool_reference){.class_id = 5});
    order[2] = store(1);
    order[4] = store(11);
    order[0] = store(9);
    for (size_t i = 0; i < 5; i++) {
        assert_int_equal(first_of_batch(0), order[i]);
    }
    world_close(&world);
}

static void a_trigger_goes_before_the_requests_of_its_priority(void **state)
{
    uint64_t order[4];

    (void)state;
    begin(SPOOL_REFUSE, 100);
    list.allowance_bytes = UINT32_MAX;
    order[3] = refer((struct spool_reference){.class_id = 5, .limited = true});
    order[1] = refer((struct spool_reference){.class_id = 5});
    order[2] = refer((struct spool_reference){.class_id = 5});
    order[0] = refer((struct spool_reference){.class_id = 6, .limited = true});
    for (size_t i = 0; i < 4; i++) {
        assert_int_equal(first_of_batch(0), order[i]);
    }
    world_close(&world);
}

static void urgency_lifts_all_but_the_allowance_and_a_pause(void **state)
{
    uint64_t limited, urgent;

    (void)state;
    begin(SPOOL_REFUSE, 100);
    refer((struct spool_reference){.class_id = 9});
    limited = refer((struct spool_reference){.urgent = true, .limited = true});
    urgent = refer((struct spool_reference){.urgent = true});
    list.paused = true;
    assert_int_equal(first_of_batch(0), 0);
    list.paused = false;
    assert_int_equal(first_of_batch(SPOOL_CLASSES), urgent);
    assert_int_equal(first_of_batch(SPOOL_CLASSES), 0);
    list.allowance_bytes = SYNC_REQUEST_MIN;
    assert_int_equal(first_of_batch(SPOOL_CLASSES), limited);
    world_close(&world);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_holds_the_floor_through_power_cuts),
        cmocka_unit_test(it_needs_no_room),
        cmocka_unit_test(a_trigger_goes_before_the_requests_of_its_priority),
        cmocka_unit_test(it_is_never_shed),
        cmocka_unit_test(it_takes_turns_with_other_objects),
        cmocka_unit_test(urgency_lifts_all_but_the_allowance_and_a_pause),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
