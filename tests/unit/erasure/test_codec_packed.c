/* Goal: the codec assumes nothing about the layout of isa-l's tables.
 * Method: this program defines the two functions of isa-l that use tables, and
 * packs 8 bytes for each coefficient, as isa-l 2.31 does on a processor with
 * GFNI. The parity must be what the code's matrix says.
 */
#include <isa-l/erasure_code.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "erasure/codec.h"
#include "erasure/lrc.h"
#include "tests/rig/storage/packed_tables.c"

#define LEN 333

static void check_code(unsigned k, unsigned l, unsigned g)
{
    static uint8_t bytes[GEOMETRY_SLOTS_MAX][LEN];
    uint8_t matrix[GEOMETRY_SLOTS_MAX * GEOMETRY_K_MAX];
    const uint8_t *data[GEOMETRY_K_MAX];
    uint8_t *parity[GEOMETRY_M_MAX];

    for (unsigned i = 0; i < k; i++) {
        for (unsigned at = 0; at < LEN; at++) {
            bytes[i][at] = (uint8_t)(at * at + 37 * i);
        }
        data[i] = bytes[i];
    }
    for (unsigned j = 0; j < l + g; j++) {
        parity[j] = bytes[k + j];
    }
    codec_encode(codec_get_local(k, l, g), LEN, data, parity);
    lrc_matrix(k, l, g, matrix);
    for (unsigned row = k; row < k + l + g; row++) {
        for (unsigned at = 0; at < LEN; at++) {
            uint8_t sum = 0;
            for (unsigned i = 0; i < k; i++) {
                sum ^= gf_mul(matrix[row * k + i], bytes[i][at]);
            }
            assert_int_equal(bytes[row][at], sum);
        }
    }
}

static void local_codes_have_the_right_parity_with_packed_tables(void **state)
{
    (void)state;
    check_code(4, 2, 1);
    check_code(6, 2, 2);
    check_code(12, 3, 2);
    check_code(16, 4, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(local_codes_have_the_right_parity_with_packed_tables),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
