/* test_proof_pass.c: the state of a pass, and what follows from it.
 *
 * Goal: a pass succeeds only once every body is proved, goes on from its stored
 * bytes, and is due neither early nor never.
 * Method: passes over numbered bodies, and a table of plans.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/units.h"
#include "store/repair/proof_pass.h"
#include "tests/lib/golden.h"

#define BEGAN (1000 * DAY_MS)
#define BODIES 1000
#define ERA 7

static struct proof_pass begun(void)
{
    struct proof_pass p = {.era = ERA};

    proof_pass_begin(&p, BEGAN, BODIES);
    return p;
}

static struct proof_pass restarted(const struct proof_pass *p, uint64_t era)
{
    struct buf bytes = {0};
    struct proof_pass read;

    proof_pass_encode(p, &bytes);
    read = proof_pass_decode(bytes.data, bytes.len, era);
    buf_free(&bytes);
    return read;
}

/* Walks a lap with a restart after each body, and misses the multiples of
 * @failing unless that is 0. Counts the visits in @visits. */
static void walk_lap(struct proof_pass *p, uint64_t failing, unsigned *visits)
{
    while (proof_pass_is_walking(p)) {
        uint64_t body = p->ahead.items[0].first;
        struct meta_place next = {.body = META_WALK_BODY_MAX + 1};
        assert_int_equal(p->proved_ms, 0);
        if (body <= BODIES) {
            visits[body]++;
            next.body = body + 1;
        }
        if (body <= BODIES && failing != 0 && body % failing == 0) {
            proof_pass_miss(p, (struct proof_span){body, body});
        }
        proof_pass_advance(p, next, 0);
        *p = restarted(p, ERA);
    }
}

static void a_lap_without_a_miss_proves_the_time_of_its_beginning(void **state)
{
    struct proof_pass p = begun();
    unsigned visits[BODIES + 1] = {0};

    (void)state;
    walk_lap(&p, 0, visits);
    for (size_t body = 0; body <= BODIES; body++) {
        assert_int_equal(visits[body], 1);
    }
    assert_int_equal(p.proved_ms, BEGAN);
    proof_pass_begin(&p, BEGAN + DAY_MS, BODIES);
    assert_int_equal(p.proved_ms, BEGAN);
    assert_int_equal(p.first_ms, BEGAN);
}

static void further_laps_return_to_every_miss(void **state)
{
    static const struct {
        uint64_t failing;
        bool is_exact; /* the spans suffice */
    } cases[] = {{100, true}, {16, true}, {7, false}, {1, false}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct proof_pass p = begun();
        unsigned visits[BODIES + 1] = {0};
        walk_lap(&p, cases[i].failing, visits);
        proof_pass_retry(&p);
        walk_lap(&p, cases[i].failing, visits);
        assert_true(proof_pass_is_resting(&p));
        assert_int_equal(p.proved_ms, 0);
        proof_pass_retry(&p);
        walk_lap(&p, 0, visits);
        assert_int_equal(p.proved_ms, BEGAN);
        for (size_t body = 0; body <= BODIES; body++) {
            if (body % cases[i].failing == 0) {
                assert_int_equal(visits[body], 3);
            } else if (cases[i].is_exact) {
                assert_int_equal(visits[body], 1);
            }
        }
    }
}

static void beyond_its_end_a_pass_takes_only_older_runs(void **state)
{
    const struct proof_pass p = begun();

    (void)state;
    assert_true(proof_pass_covers(&p, BODIES, BEGAN + DAY_MS));
    assert_true(proof_pass_covers(&p, BODIES + 1, BEGAN));
    assert_false(proof_pass_covers(&p, BODIES + 1, BEGAN + 1));
}

static void other_eras_and_invalid_bytes_prove_nothing(void **state)
{
    struct proof_pass p = begun();
    struct buf bytes = {0};

    (void)state;
    p.proved_ms = BEGAN - DAY_MS;
    p.is_unaffected = true;
    p.step_ms = BEGAN + 1;
    p.cost = 4096;
    proof_pass_miss(&p, (struct proof_span){3, 9});
    proof_pass_advance(&p, (struct meta_place){20, 0xabcdef}, 5);
    proof_pass_encode(&p, &bytes);
    assert_golden("tests/golden/proof-pass-v1.bin", &bytes);
    assert_int_equal(restarted(&p, ERA).hash, 0xabcdef);
    assert_int_equal(restarted(&p, ERA).chunk, 5);
    assert_int_equal(restarted(&p, ERA).proved_ms, BEGAN - DAY_MS);
    assert_int_equal(restarted(&p, ERA + 1).proved_ms, 0);
    assert_int_equal(restarted(&p, ERA + 1).began_ms, 0);
    assert_true(restarted(&p, ERA + 1).is_unaffected);
    for (size_t len = 0; len < bytes.len; len++) {
        const struct proof_pass read = proof_pass_decode(bytes.data, len, ERA);
        assert_int_equal(read.proved_ms, 0);
        assert_false(read.is_unaffected);
    }
    p.missed.items[0].last = 2;
    assert_int_equal(restarted(&p, ERA).proved_ms, 0);
    buf_free(&bytes);
}

static void what_is_dated_in_the_future_proves_nothing(void **state)
{
    struct proof_pass p = begun();

    (void)state;
    p.proved_ms = BEGAN - 2 * DAY_MS;
    assert_false(proof_pass_drop_future(&p, BEGAN - 1000));
    assert_true(proof_pass_is_walking(&p));
    assert_true(proof_pass_drop_future(&p, BEGAN - DAY_MS));
    assert_false(proof_pass_is_walking(&p));
    assert_int_equal(p.proved_ms, BEGAN - 2 * DAY_MS);
    assert_true(proof_pass_drop_future(&p, BEGAN - 3 * DAY_MS));
    assert_int_equal(p.proved_ms, 0);
    assert_int_equal(p.era, ERA);
    assert_false(proof_pass_drop_future(&p, BEGAN - 3 * DAY_MS));
}

static void steps_are_spread_over_most_of_the_interval(void **state)
{
    const uint64_t batch = proof_pass_batch_cost(0), interval_ms = 32 * DAY_MS;
    struct proof_pass p = begun();

    (void)state;
    proof_pass_charge(&p, BEGAN - 1, batch - 1, batch);
    assert_int_equal(proof_pass_paced_ms(&p, BEGAN, interval_ms, 4 * batch), 0);
    for (uint64_t cost = 1; cost <= batch; cost += batch - 1) {
        proof_pass_charge(&p, BEGAN, cost, batch);
        assert_int_equal(proof_pass_paced_ms(&p, BEGAN, interval_ms, 4 * batch),
                         BEGAN + 7 * DAY_MS);
    }
    assert_int_equal(proof_pass_paced_ms(&p, BEGAN, interval_ms, 1),
                     BEGAN + 28 * DAY_MS);
    assert_int_equal(proof_pass_paced_ms(&p, BEGAN, interval_ms, 0), 0);
    /* The clock has been set back. */
    assert_int_equal(proof_pass_paced_ms(&p, DAY_MS, interval_ms, 1), DAY_MS);
    /* A lap that has ended holds up no other. */
    proof_pass_advance(&p, (struct meta_place){.body = UINT64_MAX}, 0);
    assert_int_equal(proof_pass_paced_ms(&p, BEGAN, interval_ms, 1), 0);
}

enum phase { NEW, WALKING, RESTING, SUCCEEDED };

static void each_state_has_its_next_action(void **state)
{
    /* The last step was an hour after the beginning. */
    enum { STEP = HOUR_MS, PACED = 2 * HOUR_MS };
    static const struct {
        enum phase phase;
        uint64_t lap, age_ms, interval_ms;
        bool slots_move;
        enum proof_action action;
        uint64_t due_ms;
    } cases[] = {
        {NEW, 0, STEP, DAY_MS, false, PROOF_BEGIN, BEGAN + PACED},
        {WALKING, 0, WEEK_MS, DAY_MS, true, PROOF_CONTINUE, BEGAN + PACED},
        {SUCCEEDED, 0, STEP, DAY_MS, false, PROOF_BEGIN, BEGAN + DAY_MS},
        {SUCCEEDED, 0, STEP, 1000, false, PROOF_BEGIN, BEGAN + PACED},
        {SUCCEEDED, 0, STEP, PROOF_NEVER, false, PROOF_BEGIN, PROOF_NEVER},
        {RESTING, 0, WEEK_MS, DAY_MS, false, PROOF_RETRY, 0},
        {RESTING, 1, STEP, DAY_MS, false, PROOF_RETRY, BEGAN + STEP + 1000},
        {RESTING, 4, STEP, DAY_MS, false, PROOF_RETRY, BEGAN + STEP + 8000},
        {RESTING, 999, WEEK_MS, PROOF_NEVER, false, PROOF_RETRY,
         BEGAN + STEP + HOUR_MS},
        {RESTING, 1, WEEK_MS, DAY_MS, false, PROOF_BEGIN, BEGAN + DAY_MS},
        {RESTING, 0, STEP, DAY_MS, true, PROOF_BEGIN, BEGAN + DAY_MS},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        const struct proof_facts f = {.now_ms = BEGAN + cases[i].age_ms,
                                      .interval_ms = cases[i].interval_ms,
                                      .paced_ms = BEGAN + PACED,
                                      .slots_move = cases[i].slots_move};
        const struct proof_pass p = {
            .began_ms = cases[i].phase == NEW ? 0 : BEGAN,
            .step_ms = BEGAN + STEP,
            .lap = cases[i].lap,
            .ahead.count = cases[i].phase == WALKING,
            .missed.count = cases[i].phase == RESTING};
        const struct proof_plan plan = proof_pass_plan(&p, &f);
        assert_int_equal(plan.action, cases[i].action);
        assert_int_equal(plan.due_ms, cases[i].due_ms);
    }
}

/* Objects in the catalogue cost the drives nothing, so no other rest applies.
 */
static void a_step_rests_for_the_rows_that_it_has_read(void **state)
{
    (void)state;
    assert_int_equal(proof_pass_read_rest_ms(20), 0);
    assert_in_range(proof_pass_read_rest_ms(16384), 100, 1000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_lap_without_a_miss_proves_the_time_of_its_beginning),
        cmocka_unit_test(further_laps_return_to_every_miss),
        cmocka_unit_test(beyond_its_end_a_pass_takes_only_older_runs),
        cmocka_unit_test(other_eras_and_invalid_bytes_prove_nothing),
        cmocka_unit_test(what_is_dated_in_the_future_proves_nothing),
        cmocka_unit_test(steps_are_spread_over_most_of_the_interval),
        cmocka_unit_test(each_state_has_its_next_action),
        cmocka_unit_test(a_step_rests_for_the_rows_that_it_has_read),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
