/* test_link_unlisted.c: which objects of a remote may hide a replica.
 *
 * Goal: an object counts only for the erasures that reach below it, and a
 * denied listing is no evidence that there is none.
 * Method: the pure functions, with a row for each case.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "meta/tables/erasures/command_erase.h"
#include "meta/tables/erasures/meta_erase.h"
#include "store/remotes/links/link_unlisted.h"

static void an_erasure_reaches_below_some_keys(void **state)
{
    static const struct {
        struct meta_erase erasure;
        const char *key;
        bool reaches;
    } cases[] = {{{.selector = META_ERASE_SUBJECT, .key = ""}, "a", true},
                 {{.selector = META_ERASE_DEVICE, .key = ""}, "a/b", true},
                 {{.selector = META_ERASE_SUBJECT, .key = "b/"}, "a", false},
                 {{.selector = META_ERASE_PREFIX, .key = "a"}, "a", true},
                 {{.selector = META_ERASE_PREFIX, .key = "a"}, "ab", true},
                 {{.selector = META_ERASE_PREFIX, .key = "a/b"}, "a", true},
                 {{.selector = META_ERASE_PREFIX, .key = "ab/"}, "a", false},
                 {{.selector = META_ERASE_KEY, .key = "a/b"}, "a", true},
                 {{.selector = META_ERASE_KEY, .key = "a"}, "a", false},
                 {{.selector = META_ERASE_VERSION, .key = "a"}, "ab", false},
                 {{.selector = META_ERASE_POLICY, .key = "a/"}, "a", false}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(link_unlisted_reaches(&cases[i].erasure, cases[i].key),
                         cases[i].reaches);
    }
}

static void a_folder_may_hide_unless_something_rules_that_out(void **state)
{
    static const struct {
        struct link_folder folder;
        bool may_hide;
    } cases[] = {{{ANSWER_NO, .is_nearest = true, .is_noted = true}, false},
                 {{.is_object = ANSWER_YES}, true},
                 {{.is_object = ANSWER_FAILED}, true},
                 {{ANSWER_DENIED, .is_noted = true}, false},
                 {{ANSWER_DENIED, .is_nearest = true}, false},
                 {{ANSWER_DENIED, .is_nearest = true, .is_noted = true,
                   .shows_keys = true},
                  false},
                 {{ANSWER_DENIED, .is_nearest = true, .is_noted = true}, true}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(link_unlisted_judge(&cases[i].folder),
                         cases[i].may_hide);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_erasure_reaches_below_some_keys),
        cmocka_unit_test(a_folder_may_hide_unless_something_rules_that_out),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
