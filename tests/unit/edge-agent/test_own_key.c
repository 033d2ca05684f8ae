/* test_own_key.c: the keys of watched files.
 *
 * Goal: a watched file takes its first key only where that is safe, and its own
 * key keeps the folder and the extension.
 * Method: tables of the store's answers, and of keys. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "base/buf.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/sync/sync_own_key.h"

static void test_only_evidence_frees_a_key_or_ends_a_delivery(void **state)
{
    static const struct {
        struct own_key_look look;
        enum own_key_state expected;
    } cases[] = {
        {{.status = 404}, OWN_KEY_FREE},
        {{.status = 200}, OWN_KEY_RENAMED},
        {{.status = 200, .has_same_nonce = true}, OWN_KEY_DELIVERED},
        {{.status = 200, .has_same_nonce = true, .was_refused = true},
         OWN_KEY_DELIVERED},
        {{.status = 403, .has_same_nonce = true}, OWN_KEY_FREE},
        {{.status = 501}, OWN_KEY_FREE},
        {{.status = 403, .was_refused = true}, OWN_KEY_RENAMED},
        {{.status = 404, .was_refused = true}, OWN_KEY_RENAMED},
        {{.status = 403, .lacks_conditions = true}, OWN_KEY_RENAMED},
        {{.status = 404, .lacks_conditions = true}, OWN_KEY_FREE},
        {{.status = 429}, OWN_KEY_UNTRIED},
        {{.status = 503, .was_refused = true}, OWN_KEY_UNTRIED},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        assert_int_equal(own_key_decide(cases[i].look), cases[i].expected);
    }
}

static void test_the_time_and_the_nonce_precede_the_extension(void **state)
{
#define OWN "~20231114T221320Z-0123abcd"
    static const char *const cases[][2] = {
        {"b/cam/clip0001.mp4", "b/cam/clip0001" OWN ".mp4"},
        {"b/v1.2/README", "b/v1.2/README" OWN},
        {"a.tar.gz", "a.tar" OWN ".gz"},
    };

    (void)state;
    assert_int_equal(strlen(OWN), INTAKE_OWN_KEY_BYTES);
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        struct buf key = {};

        own_key_make(cases[i][0], strlen(cases[i][0]), 1700000000123,
                     0x0123abcd00000001, &key);
        assert_string_equal(key.data, cases[i][1]);
        buf_free(&key);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_evidence_frees_a_key_or_ends_a_delivery),
        cmocka_unit_test(test_the_time_and_the_nonce_precede_the_extension),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
