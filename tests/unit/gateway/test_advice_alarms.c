/* test_advice_alarms.c: which alarms are only advice.
 *
 * Goal: the program and the manual agree for every kind of alarm.
 * Method: the rows of ALARMS.md, in a program that is linked with all jobs.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "base/files/fs.h"
#include "base/monitor/alarm.h"
#include "base/text.h"
#include "store/jobs/jobs.h"

#define ROW "\n| `"

/* Only the kinds of linked files are known, and this brings in all of them. */
void (*const links_all_jobs)(struct store *store) = jobs_start;

static void the_manual_marks_exactly_the_kinds_that_are_advice(void **state)
{
    struct buf page = {0};
    size_t advice = 0;

    (void)state;
    assert_int_equal(fs_read("docs/reference/ALARMS.md", 1 << 20, &page, NULL),
                     0);
    for (char *at = (char *)page.data; (at = strstr(at, ROW)) != NULL;) {
        const char *name = at + strlen(ROW);

        at = strchr(name, '`');
        *at++ = '\0';
        if (alarm_is_advice(name) != text_starts(at, " (advice)")) {
            fail_msg("%s: the program and the manual differ", name);
        }
        advice += alarm_is_advice(name);
    }
    assert_true(advice > 0);
    assert_false(alarm_is_advice("of-a-later-release"));
    buf_free(&page);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_manual_marks_exactly_the_kinds_that_are_advice),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
