/* test_subject_encoding.c: a person's value is recognized in any encoding.
 *
 * Goal: no spelling is missed, and none counts as the value itself.
 * Method: every pair of spellings, and a table of other or broken values.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "policy/subject_encoding.h"

#define NAME "J\xc3\xb6rg M"

static void spellings_match_each_other(void **state)
{
    static const char *const all[] = {
        NAME,
        "J\xf6rg M",
        "J%C3%B6rg%20M",
        "=?UTF-8?B?SsO2cmcgTQ==?=",
        "=?utf-8?q?J=C3=B6rg_M?=",
        "=?ISO-8859-1?Q?J=F6rg?= M",
        "=?UTF-8?Q?J=C3?= =?UTF-8?Q?=B6rg_M?=",
    };

    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        for (size_t k = 0; k < sizeof all / sizeof *all; k++) {
            assert_int_equal(subject_encoding_match(all[i], all[k]),
                             i == k ? ERASE_MATCH_WHOLE : ERASE_MATCH_ENCODED);
        }
    }
    assert_int_equal(subject_encoding_match("ann,J%C3%B6rg M", NAME),
                     ERASE_MATCH_ENCODED);
}

static void other_and_broken_values_do_not_match(void **state)
{
    static const char *const all[] = {
        NULL,       "",          "Jorg M",      "J%C3%B6rg", "%",  "%C",
        "=?",       "=?x?",      "=?x?B",       "=?x?B?",    "?=", "=?x?Q?=?=",
        "=?x?B?S?", "=?x?B?S?=", "=?x?Q?J=C3?", "=?x?Q?\?=",
    };

    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        assert_int_equal(subject_encoding_match(all[i], NAME),
                         ERASE_MATCH_NONE);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(spellings_match_each_other),
        cmocka_unit_test(other_and_broken_values_do_not_match),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
