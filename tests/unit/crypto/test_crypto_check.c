/* Goal: the self-test passes with the libraries that this program has loaded.
 * tests/e2e/storage/test_self_test.py gives it wrong ones.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/err.h"
#include "crypto/crypto_check.h"

static void digests_ciphers_and_gzip_have_their_known_answers(void **state)
{
    struct err err = {{0}};

    (void)state;
    if (crypto_check_digests(&err) != 0 || crypto_check_ciphers(&err) != 0 ||
        crypto_check_gzip(&err) != 0) {
        fail_msg("%s", err.text);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(digests_ciphers_and_gzip_have_their_known_answers)};

    return cmocka_run_group_tests(tests, NULL, NULL);
}
