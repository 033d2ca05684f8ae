/* Goal: hedges that gain nothing become rare, and those that pay stay prompt.
 * Method: the rule by itself with a given clock; then reads of fake disks, of
 * which the test decides which answers first.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "object/hedge.h"
#include "object/object_internal.h"
#include "tests/lib/object_world.h"

static void hedge(struct hedges *h, bool paid, uint64_t now_ms)
{
    assert_true(hedge_begin(h));
    hedge_end(h, paid, now_ms);
}

static void the_delay_doubles_and_returns_to_normal(void **state)
{
    static const uint64_t after[] = {100, 200, 400, 800, 800, 800};
    const uint64_t now = 5000;
    struct hedges h = {0};

    (void)state;
    hedge(&h, true, now);
    assert_int_equal(hedge_delay_ms(&h, 50, 9999, now), 50);
    for (size_t i = 0; i < sizeof after / sizeof after[0]; i++) {
        hedge(&h, false, now);
        assert_int_equal(hedge_delay_ms(&h, 50, 9999, now), after[i]);
    }
    assert_int_equal(hedge_delay_ms(&h, 50, 300, now), 300);
    assert_int_equal(hedge_delay_ms(&h, 50, 10, now), 50);
    hedge(&h, true, now);
    assert_int_equal(hedge_delay_ms(&h, 50, 9999, now), 400);
    assert_int_equal(hedge_delay_ms(&h, 50, 9999, now + HEDGE_STEP_MS), 200);
    assert_int_equal(hedge_delay_ms(&h, 50, 9999, now + 3 * HEDGE_STEP_MS), 50);
}

struct reading {
    struct world *w;
    struct buf manifest;
    int rc;
};

static void *read_all(void *arg)
{
    struct reading *r = arg;

    r->rc = world_get_all(r->w, &r->manifest, 1, NULL);
    return NULL;
}

/* Holds all disks until a read hedges, and then all but those in @first. */
static void race(struct reading *r, uint32_t first)
{
    uint64_t hedged = world_stats(r->w).reads_hedged;
    uint64_t end = clock_mono_ms() + 120000;
    pthread_t thread;

    world_hold_reads(0x3f);
    assert_int_equal(pthread_create(&thread, NULL, read_all, r), 0);
    while (world_stats(r->w).reads_hedged == hedged) {
        assert_true(clock_mono_ms() < end);
        clock_sleep_ms(1);
    }
    world_hold_reads(0x3f & ~first);
    pthread_join(thread, NULL);
    world_hold_reads(0);
    assert_int_equal(r->rc, 0);
    assert_true(world_pool_empties(r->w)); /* the others have answered */
}

static void only_a_hedge_that_is_overtaken_raises_the_delay(void **state)
{
    struct world *w = world_new((struct ec_policy){.k = 4, .m = 2});
    struct reading r = {.w = w};
    struct manifest m;
    uint64_t before;
    uint32_t own;

    (void)state;
    w->options.hedge_ms = 10;
    w->options.get_timeout_ms = 3600000;
    world_open(w, 0);
    assert_int_equal(world_put(w, 1, 60000, MIB, &r.manifest, NULL), 0);
    assert_true(world_pool_empties(w)); /* every drive has its shard */
    assert_int_equal(manifest_decode(r.manifest.data, r.manifest.len, &m, NULL),
                     0);
    own = 1u << world_drive_of(w, &m, 0);
    race(&r, ~own);
    assert_int_equal(
        hedge_delay_ms(&w->objects->hedges, 10, 9999, clock_mono_ms()), 10);
    world_reopen(w, 0); /* it forgets which drive was slow */
    before = clock_mono_ms();
    race(&r, own);
    assert_true(hedge_delay_ms(&w->objects->hedges, 10, 9999, before) > 10);
    manifest_free(&m);
    buf_free(&r.manifest);
    world_close(w);
    world_free(w);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_delay_doubles_and_returns_to_normal),
        cmocka_unit_test(only_a_hedge_that_is_overtaken_raises_the_delay),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
