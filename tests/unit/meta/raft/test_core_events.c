/* Goal: whatever happens in whatever order, the properties of figure 3.2 of the
 * dissertation hold.
 * Method: many rows of random events in tests/lib/core_world.h, from a seed
 * that is printed; tests/fuzz/fuzz_core.c looks for such rows with more
 * cunning.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>

#include <cmocka.h>

#include "base/clock.h"
#include "base/rng.h"
#include "tests/lib/core_world.h"

#define EVENTS 1000
#define RUN_MS 3000

static void figure_3_2_holds_in_any_order(void **state)
{
    uint64_t seed = rng_u64(), end = clock_mono_ms() + RUN_MS;
    uint8_t bytes[2 * EVENTS];
    struct world *totals = mem_alloc(sizeof *totals);
    uint64_t runs = 0;

    (void)state;
    printf("seed %llu\n", (unsigned long long)seed);
    fflush(stdout);
    for (; runs < 20 || clock_mono_ms() < end; runs++) {
        for (size_t i = 0; i < sizeof bytes; i++) {
            seed = seed * 6364136223846793005ull + 1442695040888963407ull;
            bytes[i] = (uint8_t)(seed >> 56);
        }
        world_run(bytes, sizeof bytes, totals);
    }
    printf(
        "%llu rows: %llu elections, %llu entries applied, %llu changes of "
        "members, %llu snapshots installed\n",
        (unsigned long long)runs, (unsigned long long)totals->elections,
        (unsigned long long)totals->applied,
        (unsigned long long)totals->changes,
        (unsigned long long)totals->installs);
    assert_true(totals->elections > 0 && totals->applied > 0);
    free(totals);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(figure_3_2_holds_in_any_order),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
