/* Goal: a failed self-test names the right release of isa-l.
 * Method: the names that Debian's and conda-forge's builds give its file.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/known_answer.h"

static void check_version(const char *path, const char *version)
{
    struct library isal = known_answer_isal_of(path);

    assert_string_equal(isal.version, version);
}

static void both_ways_to_number_the_file_give_the_release(void **state)
{
    (void)state;
    check_version("/usr/lib/libisal.so.2.0.31", "2.31");
    check_version("/opt/lib/libisal.so.2.30.0", "2.30");
}

static void a_file_without_the_release_gives_no_number(void **state)
{
    (void)state;
    check_version("/usr/lib/libisal.so.2", "of an unknown version");
    check_version("", "of an unknown version");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(both_ways_to_number_the_file_give_the_release),
        cmocka_unit_test(a_file_without_the_release_gives_no_number),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
