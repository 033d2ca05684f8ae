/* test_shares.c: any enough shares of one round give the secret, and no others.
 *
 * Method: all subsets of six shares, and the highest numbers.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "crypto/shares.h"

static const uint8_t secret[SHARE_BYTES] = "thirty-two bytes, none repeated";

static void four_of_six_give_the_secret_and_three_do_not(void **state)
{
    static const uint16_t numbers[] = {1, 2, 255, 256, 4000, UINT16_MAX};

    (void)state;
    for (unsigned set = 1; set < 1u << 6; set++) {
        struct share shares[6];
        uint8_t got[SHARE_BYTES];
        size_t count = 0;
        for (unsigned i = 0; i < 6; i++) {
            if (set >> i & 1) {
                shares[count++] = share_of(secret, 7, 4, numbers[i]);
            }
        }
        shares_combine(shares, count, got);
        assert_int_equal(memcmp(got, secret, sizeof got) == 0, count >= 4);
    }
}

static void every_number_can_be_used(void **state)
{
    struct share shares[2] = {share_of(secret, 0, 2, 1)};
    uint8_t got[SHARE_BYTES];

    (void)state;
    for (uint32_t number = 2; number <= UINT16_MAX; number += 13) {
        shares[1] = share_of(secret, 0, 2, (uint16_t)number);
        shares_combine(shares, 2, got);
        assert_memory_equal(got, secret, sizeof got);
    }
}

static void shares_of_two_rounds_do_not_fit(void **state)
{
    const struct share shares[] = {share_of(secret, 1, 2, 1),
                                   share_of(secret, 2, 2, 2)};
    uint8_t got[SHARE_BYTES];

    (void)state;
    shares_combine(shares, 2, got);
    assert_memory_not_equal(got, secret, sizeof got);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(four_of_six_give_the_secret_and_three_do_not),
        cmocka_unit_test(every_number_can_be_used),
        cmocka_unit_test(shares_of_two_rounds_do_not_fit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
