/* test_spool_start.c: objects outlive the power.
 *
 * Goal: what was committed is there after any power cut, byte for byte, and a
 * start is never blocked.
 * Method: a disk in memory (tests/lib/spool_world.h); power is cut in every
 * call of a script.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/log.h"
#include "tests/lib/spool_world.h"
#include "tests/lib/sweep.h"

static void power_may_go_in_any_call(void **state)
{
    (void)state;
    for (long n = 0; n < 200; n += sweep_step(7)) {
        struct world *w = mem_alloc(sizeof *w);
        world_init(w, 7);
        world_open(w);
        w->sim->cut_at = n;
        while (!w->sim->cut && w->next < 400) {
            step(w);
        }
        w->sim->random += (uint64_t)n;
        restart(w);
        world_close(w);
        free(w);
    }
}

static void power_may_go_again_and_again(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed += sweep_step(7)) {
        struct world *w = mem_alloc(sizeof *w);
        world_init(w, seed);
        world_open(w);
        for (int cycle = 0; cycle < 12; cycle++) {
            struct spool_status st;
            w->sim->cut_at = w->sim->calls + (long)(draw(w->sim) % 90);
            while (!w->sim->cut && w->next < NUMBERS) {
                step(w);
            }
            w->sim->cut = true;
            restart(w);
            spool_status(w->spool, &st);
            assert_int_equal(st.counters.damaged_objects, 0);
            /* Room again, as a gateway would make it. */
            deliver(w, 300, true);
        }
        world_close(w);
        free(w);
    }
}

/* Also while it starts, also while it starts again. */
static void power_may_go_while_it_starts(void **state)
{
    (void)state;
    for (long n = 0; n < 12; n++) {
        struct world *w = mem_alloc(sizeof *w);
        struct spool_disk disk;
        world_init(w, (uint64_t)n + 3);
        disk = sim_disk(w->sim);
        w->sim->cut_at = n;
        if (spool_open(&disk, &w->options, &w->spool, NULL) == 0) {
            step(w);
        } else {
            w->spool = NULL;
        }
        w->sim->cut = true;
        restart(w);
        for (int i = 0; i < 20; i++) {
            step(w);
        }
        restart(w);
        world_close(w);
        free(w);
    }
}

/* A kill loses nothing that was written, synced or not: what the next process
 * builds on must be made safe by it. */
static void the_power_may_go_after_a_kill(void **state)
{
    (void)state;
    for (long n = 0; n < 160; n += sweep_step(7)) {
        struct world *w = mem_alloc(sizeof *w);
        struct spool_disk disk;
        world_init(w, (uint64_t)n + 1);
        disk = sim_disk(w->sim);
        w->sim->cut_at = n % 80;
        if (spool_open(&disk, &w->options, &w->spool, NULL) == 0) {
            while (!w->sim->cut) {
                step(w);
            }
            spool_close(w->spool);
        }
        w->waiting_count = 0;
        w->sim->cut = false;
        w->sim->cut_at = -1;
        for (uint32_t i = 0; i < NUMBERS; i++) { /* it may be held again */
            w->fates[i] = w->fates[i] == DROPPED ? SENT : w->fates[i];
        }
        world_open(w);
        for (int i = 0; i < 3; i++) {
            step(w);
        }
        w->sim->cut = true;
        restart(w);
        world_close(w);
        free(w);
    }
}

/* A round that was not synced is read by the next process, which delivers it;
 * then the power goes, and the round with it. */
static void an_id_that_was_told_is_never_used_again(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed += sweep_step(3)) {
        struct world *w = mem_alloc(sizeof *w);
        uint64_t told;
        world_init(w, seed);
        world_open(w);
        assert_int_equal(put(w, 0, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
        assert_int_equal(put(w, 1, NULL), 0);
        w->sim->fail_at = w->sim->calls + 1; /* the sync after the write */
        assert_int_equal(spool_commit(w->spool, NULL), ERR_IO);
        w->sim->cut = true; /* killed */
        spool_close(w->spool);
        w->sim->cut = false;
        world_open(w);
        told = spool_next(w->spool, w->ids[0]);
        assert_int_equal(told, w->ids[1]);
        w->sim->cut = true;
        spool_close(w->spool);
        sim_power_on(w->sim);
        world_open(w);
        assert_true(spool_coming_id(w->spool) > told);
        world_close(w);
        free(w);
    }
}

static void the_floor_that_was_told_never_falls(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed += sweep_step(3)) {
        struct world *w = mem_alloc(sizeof *w);
        uint64_t told;
        world_init(w, seed);
        world_open(w);
        assert_int_equal(put(w, 0, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
        spool_drop(w->spool, w->ids[0], SPOOL_DELIVERED);
        if (seed % 2 == 0) {
            w->sim->cut_at = w->sim->calls + 1; /* killed before the sync */
        } else {
            w->sim->fail_at = w->sim->calls + 1; /* or it fails */
        }
        assert_int_equal(spool_save(w->spool, NULL), ERR_IO);
        w->sim->cut = true;
        spool_close(w->spool);
        w->sim->cut = false;
        w->sim->cut_at = -1;
        world_open(w);
        told = spool_floor(w->spool);
        assert_int_equal(told, w->ids[0] + 1);
        w->sim->cut = true;
        spool_close(w->spool);
        sim_power_on(w->sim);
        world_open(w);
        assert_true(spool_floor(w->spool) >= told);
        world_close(w);
        free(w);
    }
}

/* It is on the disk before the round that it tells of. */
static void a_footer_tells_of_no_torn_round(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed += sweep_step(5)) {
        struct world *w = mem_alloc(sizeof *w);
        world_init(w, seed);
        world_open(w);
        w->sim->footers = (long)(seed % 3);
        while (!w->sim->cut) {
            step(w);
        }
        restart(w);
        world_close(w);
        free(w);
    }
}

static void a_call_that_fails_loses_only_its_round(void **state)
{
    (void)state;
    for (long n = 5; n < 110; n += sweep_step(7)) {
        struct world *w = mem_alloc(sizeof *w);
        world_init(w, 11);
        world_open(w);
        w->sim->fail_at = n;
        while (w->sim->calls < n + 40 && w->next < 500) {
            step(w);
        }
        world_check(w, true);
        restart(w);
        world_close(w);
        free(w);
    }
}

static void one_write_and_one_sync_for_a_round(void **state)
{
    struct world *w = mem_alloc(sizeof *w);
    long calls;

    (void)state;
    world_init(w, 1);
    world_open(w);
    assert_int_equal(put(w, 0, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    calls = w->sim->calls;
    for (uint32_t i = 6; i < 16; i++) {
        assert_int_equal(put(w, i, NULL), 0);
    }
    assert_true(spool_dirty(w->spool));
    assert_int_equal(w->sim->calls, calls);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    assert_int_equal(w->sim->calls, calls + 2);
    assert_false(spool_dirty(w->spool));
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    assert_int_equal(w->sim->calls, calls + 2);
    world_close(w);
    free(w);
}

/* Fill until a put fails; gives its code. */

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(power_may_go_in_any_call),
        cmocka_unit_test(power_may_go_again_and_again),
        cmocka_unit_test(power_may_go_while_it_starts),
        cmocka_unit_test(the_power_may_go_after_a_kill),
        cmocka_unit_test(an_id_that_was_told_is_never_used_again),
        cmocka_unit_test(the_floor_that_was_told_never_falls),
        cmocka_unit_test(a_footer_tells_of_no_torn_round),
        cmocka_unit_test(a_call_that_fails_loses_only_its_round),
        cmocka_unit_test(one_write_and_one_sync_for_a_round),
    };

    log_set_level(LOG_ERROR);
    return cmocka_run_group_tests(tests, NULL, NULL);
}
