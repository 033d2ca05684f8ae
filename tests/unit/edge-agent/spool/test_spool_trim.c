/* test_spool_trim.c: a spool gives back the segments that it no longer needs.
 *
 * Goal: it waits for a quiet day, and no power cut makes a start see damage or
 * use an id again. Method: a disk in memory (tests/lib/spool_world.h).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "edge-agent/spool/spool_trim.h"
#include "tests/lib/spool_world.h"

#define BACKLOG 7 /* segments */
#define KEPT (SPOOL_BYTES_MIN / SPOOL_SEGMENT)

static uint32_t files_after_day(struct world *w, uint64_t day)
{
    uint32_t count = 0;

    (void)spool_trim(w->spool, day * SPOOL_TRIM_MS, NULL);
    for (size_t i = 0; i < FILES - 1; i++) {
        count += w->sim->files[i].exists;
    }
    return count;
}

static struct world *world_with_backlog(uint64_t seed)
{
    struct world *w = mem_alloc(sizeof *w);

    world_init(w, seed);
    world_open(w);
    assert_int_equal(files_after_day(w, 0), 0);
    for (int i = 0; i < BACKLOG; i++) {
        assert_int_equal(spool_end_segment(w->spool, NULL), 0);
        assert_int_equal(put(w, w->next++, NULL), 0);
    }
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    return w;
}

static void only_a_quiet_day_shrinks_it(void **state)
{
    struct world *w = world_with_backlog(1);
    uint64_t written;

    (void)state;
    deliver(w, BACKLOG - 1, true);
    assert_int_equal(files_after_day(w, 1), BACKLOG);
    assert_int_equal(files_after_day(w, 2), BACKLOG);
    deliver(w, 1, true);
    assert_int_equal(files_after_day(w, 3), BACKLOG);
    assert_int_equal(files_after_day(w, 3), BACKLOG);
    assert_int_equal(files_after_day(w, 4), KEPT);
    written = spool_flash_bytes(w->spool);
    assert_int_equal(files_after_day(w, 5), KEPT);
    assert_int_equal(spool_flash_bytes(w->spool), written);
    assert_int_equal(put(w, w->next++, NULL), 0);
    assert_int_equal(spool_commit(w->spool, NULL), 0);
    restart(w);
    world_close(w);
    free(w);
}

static void the_power_may_go_at_any_step(void **state)
{
    bool cut = true;

    (void)state;
    for (long calls = 0; cut; calls++) {
        struct world *w = world_with_backlog((uint64_t)calls + 1);
        struct spool_status st;

        deliver(w, BACKLOG, true);
        assert_int_equal(files_after_day(w, 1), BACKLOG);
        w->sim->cut_at = w->sim->calls + calls;
        (void)files_after_day(w, 2);
        cut = w->sim->cut;
        restart(w);
        assert_int_equal(spool_coming_id(w->spool), BACKLOG + 1);
        assert_int_equal(put(w, w->next++, NULL), 0);
        assert_int_equal(spool_commit(w->spool, NULL), 0);
        restart(w);
        spool_status(w->spool, &st);
        assert_int_equal(st.objects, 1);
        assert_int_equal(st.counters.damaged_objects, 0);
        world_close(w);
        free(w);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_a_quiet_day_shrinks_it),
        cmocka_unit_test(the_power_may_go_at_any_step),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
