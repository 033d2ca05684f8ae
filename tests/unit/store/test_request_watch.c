/* test_request_watch.c: when requests count as failing or waiting. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/health/request_watch.h"

/* One request fails each second, for ten seconds. Returns the last one's time.
 */
static uint64_t fail_from(struct request_watch *w, uint64_t start_ms,
                          uint32_t objects)
{
    for (uint32_t i = 0; i <= 10; i++) {
        request_watch_failure(w, i % objects, start_ms + i * 1000);
    }
    return start_ms + 10000;
}

static void a_few_bad_objects_are_no_outage(void **state)
{
    struct request_watch w = REQUEST_WATCH_INIT;
    uint64_t now = fail_from(&w, 0, REQUEST_WATCH_OBJECTS - 1);

    (void)state;
    assert_int_equal(request_watch_read(&w, now).failing_ms, 0);
    request_watch_failure(&w, 77, now);
    assert_int_equal(request_watch_read(&w, now).failing_ms, 10000);
}

static void failures_end_with_a_success_or_with_silence(void **state)
{
    struct request_watch w = REQUEST_WATCH_INIT;
    uint64_t now = fail_from(&w, 0, 9) + REQUEST_WATCH_FAILURE_MS;

    (void)state;
    request_watch_progress(&w);
    assert_int_equal(request_watch_read(&w, now).failing_ms, 10000);
    assert_int_equal(request_watch_read(&w, now + 1).failing_ms, 0);
    now = fail_from(&w, 3600000, 9);
    assert_int_equal(request_watch_read(&w, now).failing_ms, 10000);
    request_watch_reset(&w);
    assert_int_equal(request_watch_read(&w, now).failing_ms, 0);
    now = fail_from(&w, now, 1);
    assert_int_equal(request_watch_read(&w, now).failing_ms, 0);
}

static void waits_count_while_they_last_and_nothing_advances(void **state)
{
    struct request_watch w = REQUEST_WATCH_INIT;

    (void)state;
    request_watch_wait(&w, 1000);
    request_watch_wait(&w, 3000);
    request_watch_wait(&w, 2999);
    assert_int_equal(request_watch_read(&w, 2990).waiting_ms, 2000);
    assert_int_equal(request_watch_read(&w, 6000).waiting_ms, 0);
    request_watch_progress(&w);
    request_watch_wait(&w, 4000);
    assert_int_equal(request_watch_read(&w, 4000).waiting_ms, 0);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_few_bad_objects_are_no_outage),
        cmocka_unit_test(failures_end_with_a_success_or_with_silence),
        cmocka_unit_test(waits_count_while_they_last_and_nothing_advances),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
