/* Goal: the self-test passes with the libraries that this program has loaded.
 * tests/e2e/storage/test_self_test.py gives it wrong ones.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "erasure/codec_check.h"

static void every_code_has_its_known_answers(void **state)
{
    struct err err = {{0}};

    (void)state;
    if (codec_check(&err) != 0) {
        fail_msg("%s", err.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_code_has_its_known_answers)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
