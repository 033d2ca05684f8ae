/* test_event_pace.c: a target that needs time for each event gets them all.
 *
 * Method: a model of a target, which fails a message that takes over 10 s.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/events/event_pace.h"

#define ANSWER_MS 10000

static void a_slow_target_rarely_gets_too_much(void **state)
{
    (void)state;
    for (uint64_t each_ms = 1; each_ms < ANSWER_MS; each_ms += 7) {
        struct event_pace p = EVENT_PACE_START;
        unsigned failures = 0;
        for (unsigned n = 0; n < 10 * EVENT_PACE_WARY_MESSAGES; n++) {
            uint64_t took_ms = p.batch_max * each_ms;
            if (took_ms > ANSWER_MS) {
                event_pace_failed(&p, p.batch_max, ANSWER_MS);
                failures++;
            } else {
                event_pace_accepted(&p, took_ms);
            }
        }
        assert_true(failures <= 4 + 10); /* the descent, and the probes */
    }
}

static void a_quick_failure_changes_nothing(void **state)
{
    struct event_pace p = EVENT_PACE_START;

    (void)state;
    event_pace_failed(&p, EVENT_PACE_BATCH_MAX, 20);
    assert_int_equal(p.batch_max, EVENT_PACE_BATCH_MAX);
}

static void a_slow_failure_is_forgotten(void **state)
{
    struct event_pace p = EVENT_PACE_START;

    (void)state;
    event_pace_failed(&p, 1, 600);
    assert_int_equal(p.batch_max, 1);
    for (unsigned n = 0; n < EVENT_PACE_WARY_MESSAGES + 7; n++) {
        event_pace_accepted(&p, 500);
    }
    assert_int_equal(p.batch_max, EVENT_PACE_BATCH_MAX);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_slow_target_rarely_gets_too_much),
        cmocka_unit_test(a_quick_failure_changes_nothing),
        cmocka_unit_test(a_slow_failure_is_forgotten),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
