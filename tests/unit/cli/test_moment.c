/* test_moment.c: times as people type them.
 *
 * Goal: each form gives its moment, and what is ambiguous is refused by cause.
 * Method: tables of texts, in a time zone with summer time.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/err.h"
#include "base/text.h"
#include "cli/frame/moment.h"

#define NOW_MS ((uint64_t)1609459200000) /* 2021-01-01T00:00:00Z */

static void each_form_gives_its_moment(void **state)
{
    static const char *const cases[][2] = {
        {"10m ago", "2020-12-31T23:50:00.000Z"},
        {"1h30m ago", "2020-12-31T22:30:00.000Z"},
        {"1.5h ago", "2020-12-31T22:30:00.000Z"},
        {"2 days 1 second ago", "2020-12-29T23:59:59.000Z"},
        {"2020-01-05 14:05", "2020-01-05T13:05:00.000Z"},
        {"2020-7-5 4:05:06", "2020-07-05T02:05:06.000Z"},
        {"2020-10-25 03:00", "2020-10-25T02:00:00.000Z"},
        {"2020-07-05 14:05:06 UTC", "2020-07-05T14:05:06.000Z"},
        {"2020-07-05T14:05:06.25Z", "2020-07-05T14:05:06.250Z"},
        {"2020-07-05T14:05:06.123456+00:00", "2020-07-05T14:05:06.123Z"},
        {"2020-10-25 02:30 +02", "2020-10-25T00:30:00.000Z"},
        {"2020-07-05 14:05-0330", "2020-07-05T17:35:00.000Z"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        char text[TEXT_TIME_MAX];
        uint64_t ms = 0;
        assert_int_equal(moment_parse(cases[i][0], NOW_MS, &ms, NULL), 0);
        assert_string_equal(text_iso8601(ms, text), cases[i][1]);
    }
}

static void the_rest_is_refused_by_cause(void **state)
{
    static const char *const cases[][2] = {
        {"", "expected a time"},
        {"yesterday", "expected a time"},
        {"10m", "must end with \"ago\""},
        {"10 ago", "the unit"},
        {"2 months ago", "differ in length"},
        {"999999999d ago", "before 1970"},
        {"14:05", "needs a date"},
        {"2020-07-05", "needs a time of day"},
        {"07/05/2020 14:05", "YEAR-MONTH-DAY"},
        {"2020-02-30 14:05", "no such date"},
        {"2020-07-05 14:05 CST", "names of zones"},
        {"2020-07-05 2:05 pm", "24-hour"},
        {"2020-10-25 02:30", "twice"},
        {"2020-03-29 02:30", "skipped"},
        {"2021-01-01 00:01Z", "future"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct err err = {{0}};
        uint64_t ms = 0;
        assert_int_equal(moment_parse(cases[i][0], NOW_MS, &ms, &err),
                         ERR_BAD_INPUT);
        if (strstr(err.text, cases[i][1]) == NULL) {
            fail_msg("%s: %s", cases[i][0], err.text);
        }
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_form_gives_its_moment),
        cmocka_unit_test(the_rest_is_refused_by_cause),
    };

    setenv("TZ", "CET-1CEST,M3.5.0,M10.5.0/3", 1);
    return cmocka_run_group_tests_name("moment", tests, NULL, NULL);
}
