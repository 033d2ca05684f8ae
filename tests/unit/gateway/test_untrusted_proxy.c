/* Goal: the advice lasts for a day after the last request that deserved it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/monitor/alarm.h"
#include "base/units.h"
#include "gateway/access/untrusted_proxy.h"
#include "gateway/http/request.h"

static void note(uint64_t now_ms, bool by_trusted_proxy)
{
    struct request r = {.peer = "10.0.0.1",
                        .by_trusted_proxy = by_trusted_proxy};

    request_add_header(&r, "x-forwarded-for", "192.0.2.7");
    untrusted_proxy_note(&r, now_ms);
}

static bool is_advised_at(uint64_t now_ms)
{
    struct alarms list = {0};
    bool is_advised;

    untrusted_proxy_tick(now_ms);
    alarms_list(0, &list);
    is_advised =
        list.count == 1 && strcmp(list.items[0].name, "proxy-untrusted") == 0;
    alarms_free(&list);
    return is_advised;
}

static void the_advice_ends_after_a_quiet_day_and_can_return(void **state)
{
    const uint64_t first = HOUR_MS, last = 5 * HOUR_MS;

    (void)state;
    assert_false(is_advised_at(first));
    note(first, false);
    assert_true(is_advised_at(first - 1)); /* another thread's older time */
    note(last, false);
    note(last + HOUR_MS, true);
    assert_true(is_advised_at(last + DAY_MS));
    assert_false(is_advised_at(last + DAY_MS + 1));
    note(last + DAY_MS + 2, false);
    assert_true(is_advised_at(last + 2 * DAY_MS));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_advice_ends_after_a_quiet_day_and_can_return),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
