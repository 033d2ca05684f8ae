/* test_clip_time.c: which time a clip has recorded.
 *
 * Goal: only what was declared or observed is exact. Method: a table.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/intake/clip_time.h"

static void each_kind_of_knowledge_gives_its_period(void **state)
{
    const struct clip_time seen = {900, 1000, true},
                           guessed = {400, 1000, false};
    const struct {
        struct clip_time own;
        struct clip_claim claim;
        struct clip_time result;
    } rows[] = {{seen, {CLIP_START_NONE, 0, 0}, seen},
                {seen, {CLIP_START_NONE, 0, 50}, seen},
                {seen, {CLIP_START_SURE, 880, 0}, {880, 1000, true}},
                {seen, {CLIP_START_SURE, 500, 50}, {500, 550, true}},
                {guessed, {CLIP_START_NONE, 0, 0}, guessed},
                {guessed, {CLIP_START_NONE, 0, 50}, {950, 1000, false}},
                {guessed, {CLIP_START_SURE, 700, 0}, {700, 1000, false}},
                {guessed, {CLIP_START_SURE, -700, 50}, {-700, -650, true}},
                {guessed, {CLIP_START_SURE, 990, 50}, {990, 1000, true}},
                {guessed, {CLIP_START_SURE, 1001, 0}, guessed},
                {guessed, {CLIP_START_SURE, -CLIP_DELAY_MAX_MS, 0}, guessed},
                {guessed, {CLIP_START_UNSURE, 100, 50}, {100, 1000, false}},
                {seen, {CLIP_START_UNSURE, 950, 50}, {900, 1000, false}}};

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct clip_time t = clip_time_decide(rows[i].own, rows[i].claim);

        assert_int_equal(t.begin_ms, rows[i].result.begin_ms);
        assert_int_equal(t.end_ms, rows[i].result.end_ms);
        assert_int_equal(t.is_exact, rows[i].result.is_exact);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_knowledge_gives_its_period),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
