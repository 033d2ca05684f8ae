/* test_expiry_wait.c: how long expiry waits for other stores.
 *
 * Goal: it waits for what is arriving, but not for ever for what is not.
 * Method: histories of answers, with the times in minutes.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "store/remotes/guard/expiry_wait.h"

#define MINUTE_MS 60000

static void expect(struct expiry_wait *w, uint64_t minute,
                   struct expiry_news news, enum expiry_verdict verdict)
{
    assert_int_equal(expiry_wait_judge(w, &news, minute * MINUTE_MS), verdict);
}

static void silence_delays_expiry_by_ten_minutes(void **state)
{
    const struct expiry_news silent = {.silent = true};
    struct expiry_wait w = {0};

    (void)state;
    expect(&w, 9, silent, EXPIRY_WAITS);
    expect(&w, 10, silent, EXPIRY_OVERDUE);
    expect(&w, 60, silent, EXPIRY_OVERDUE);
    expect(&w, 61, (struct expiry_news){.pending = true, .progress = 5},
           EXPIRY_WAITS);
    expect(&w, 62, (struct expiry_news){0}, EXPIRY_CURRENT);
}

static void only_a_backlog_that_moves_extends_the_wait(void **state)
{
    struct expiry_news backlog = {.pending = true};
    struct expiry_wait w = {0};

    (void)state;
    for (uint64_t minute = 9; minute <= 90; minute += 9) {
        backlog.progress++;
        expect(&w, minute, backlog, EXPIRY_WAITS);
    }
    expect(&w, 95, (struct expiry_news){.silent = true}, EXPIRY_WAITS);
    expect(&w, 99, backlog, EXPIRY_WAITS);
    expect(&w, 100, backlog, EXPIRY_OVERDUE);
}

static void rules_that_are_known_to_be_stale_never_delete(void **state)
{
    struct expiry_wait w = {0};

    (void)state;
    expect(&w, 600, (struct expiry_news){.stale = true}, EXPIRY_WAITS);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(silence_delays_expiry_by_ten_minutes),
        cmocka_unit_test(only_a_backlog_that_moves_extends_the_wait),
        cmocka_unit_test(rules_that_are_known_to_be_stale_never_delete),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
