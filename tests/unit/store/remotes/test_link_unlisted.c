/* test_link_unlisted.c: which objects of a remote may hide a replica.
 *
 * Goal: an object counts only for the erasures that reach below it.
 * Method: the pure function, with a row for each case.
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_erasure_reaches_below_some_keys),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
