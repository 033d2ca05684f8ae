/* test_tally.c: frequent events are logged as summaries.
 *
 * Goal: the log grows by a line a minute, and its counts add up to the events.
 * Method: a clock that the test sets, and the captured log.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "edge-agent/intake/tally.h"

static uint64_t now_ms = 1000000, lines, counted;

static uint64_t real_ms(void *data)
{
    (void)data;
    return now_ms;
}

static uint64_t mono_us(void *data)
{
    return real_ms(data) * 1000;
}

static void on_line(const char *line, void *arg)
{
    (void)arg;
    lines++;
    counted += strtoull(strstr(line, "count=") + 6, NULL, 10);
}

static void an_hour_of_events_takes_a_line_a_minute(void **state)
{
    static const struct clock_ops clock = {.real_ms = real_ms,
                                           .mono_us = mono_us};
    struct tally t = {.level = LOG_WARN, .message = "shed"};
    uint64_t wait_ms;

    (void)state;
    clock_use(&clock);
    log_capture(on_line, NULL);
    for (int i = 0; i < 36000; i++, now_ms += 100) {
        tally_add(&t, "key", 3, "why");
    }
    assert_int_equal(lines, TALLY_BURST + 59);
    wait_ms = tally_tick(&t);
    assert_in_range(wait_ms, 1, TALLY_MS);
    now_ms += wait_ms;
    assert_true(tally_tick(&t) == UINT64_MAX);
    assert_int_equal(counted, 36000);
    now_ms += TALLY_MS; /* after a quiet minute each is told again */
    tally_add(&t, "key", 3, "why");
    tally_add(&t, "key", 3, "why");
    assert_int_equal(counted, 36002);
    log_capture(NULL, NULL);
    clock_use(NULL);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_hour_of_events_takes_a_line_a_minute),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
