/* test_clip_time.c: which time a clip has recorded.
 *
 * Goal: only what was declared or observed, and is not in doubt, is exact.
 * Method: tables, in seconds since the boot.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "edge-agent/intake/clip_time.h"

#define TIME(begin, end, exact)               \
    {                                         \
        (begin) * 1000LL, (end)*1000LL, exact \
    }
#define CLAIM(kind, start, length)                         \
    {                                                      \
        CLIP_START_##kind, (start)*1000LL, (length)*1000LL \
    }
#define SEEN TIME(900, 1000, true), CLIP_STEADY
#define PAUSED TIME(900, 1000, true), CLIP_PAUSED
#define GUESSED TIME(400, 1000, false), CLIP_UNSEEN
#define AFTER_BOOT TIME(30, 30, false), CLIP_UNSEEN

static void each_kind_of_knowledge_gives_its_period(void **state)
{
    /* clang-format off */
    const struct {
        struct clip_facts facts;
        enum clip_case which;
        struct clip_time result;
    } rows[] = {
        {{SEEN, CLAIM(NONE, 0, 0)}, CLIP_UNDATED, TIME(900, 1000, true)},
        {{SEEN, CLAIM(NONE, 0, 50)}, CLIP_UNDATED, TIME(900, 1000, true)},
        {{PAUSED, CLAIM(NONE, 0, 50)}, CLIP_UNDATED, TIME(900, 1000, false)},
        {{GUESSED, CLAIM(NONE, 0, 0)}, CLIP_UNDATED, TIME(400, 1000, false)},
        {{GUESSED, CLAIM(NONE, 0, 50)}, CLIP_UNDATED, TIME(950, 1000, false)},
        {{GUESSED, CLAIM(SURE, 1001, 0)}, CLIP_UNUSABLE_START, TIME(400, 1000, false)},
        {{GUESSED, CLAIM(SURE, -366 * 86400, 0)}, CLIP_UNUSABLE_START, TIME(400, 1000, false)},
        {{SEEN, CLAIM(NAMED, 4500, 0)}, CLIP_UNUSABLE_START, TIME(900, 1000, false)},
        {{SEEN, CLAIM(NAMED, -2701, 0)}, CLIP_WRONG_ZONE, TIME(900, 1000, false)},
        {{SEEN, CLAIM(NAMED, -18898, 100)}, CLIP_WRONG_ZONE, TIME(900, 1000, false)},
        {{SEEN, CLAIM(NAMED, -2700, 600)}, CLIP_DECLARED, TIME(-2700, -2100, true)},
        {{SEEN, CLAIM(SURE, -2700, 0)}, CLIP_CONTRADICTED, TIME(-2700, 1000, false)},
        {{SEEN, CLAIM(NAMED, 880, 0)}, CLIP_CONTRADICTED, TIME(880, 1000, false)},
        {{SEEN, CLAIM(NAMED, 950, 0)}, CLIP_CONTRADICTED, TIME(900, 1000, false)},
        {{GUESSED, CLAIM(UNSURE, 100, 50)}, CLIP_DOUBTFUL, TIME(100, 1000, false)},
        {{SEEN, CLAIM(UNSURE, 950, 50)}, CLIP_DOUBTFUL, TIME(900, 1000, false)},
        {{PAUSED, CLAIM(NAMED, 899, 50)}, CLIP_DOUBTFUL, TIME(899, 1000, false)},
        {{SEEN, CLAIM(NAMED, 898, 0)}, CLIP_OPEN_ENDED, TIME(898, 1000, true)},
        {{PAUSED, CLAIM(SURE, 898, 0)}, CLIP_OPEN_ENDED, TIME(898, 1000, false)},
        {{GUESSED, CLAIM(SURE, 700, 0)}, CLIP_OPEN_ENDED, TIME(700, 1000, false)},
        {{AFTER_BOOT, CLAIM(NAMED, -40, 60)}, CLIP_ACROSS_BOOT, TIME(-40, 20, false)},
        {{AFTER_BOOT, CLAIM(SURE, -40, 60)}, CLIP_DECLARED, TIME(-40, 20, true)},
        {{GUESSED, CLAIM(NAMED, -40, 60)}, CLIP_DECLARED, TIME(-40, 20, true)},
        {{PAUSED, CLAIM(SURE, 500, 50)}, CLIP_DECLARED, TIME(500, 550, true)},
        {{SEEN, CLAIM(NAMED, 500, 50)}, CLIP_DECLARED, TIME(500, 550, true)},
        {{GUESSED, CLAIM(SURE, 990, 50)}, CLIP_DECLARED, TIME(990, 1000, true)},
    };
    /* clang-format on */

    (void)state;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct clip_time t = clip_time_decide(&rows[i].facts);

        assert_int_equal(clip_case_of(&rows[i].facts), rows[i].which);
        assert_int_equal(t.begin_ms, rows[i].result.begin_ms);
        assert_int_equal(t.end_ms, rows[i].result.end_ms);
        assert_int_equal(t.is_exact, rows[i].result.is_exact);
    }
}

static void a_clip_reaches_to_its_successor_by_half_its_length(void **state)
{
    const struct clip_time t = {1000, 11000, true};

    (void)state;
    assert_int_equal(clip_time_reach(t, 9000), 11000);
    assert_int_equal(clip_time_reach(t, 13000), 13000);
    assert_int_equal(clip_time_reach(t, 16000), 16000);
    assert_int_equal(clip_time_reach(t, 16001), 11000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_kind_of_knowledge_gives_its_period),
        cmocka_unit_test(a_clip_reaches_to_its_successor_by_half_its_length),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
