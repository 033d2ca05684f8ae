/* Goal: the summaries of a chunk's shards agree if and only if the shards do.
 * Method: isa-l encodes chunks of every code, and the summaries judge them,
 * whole and with a flipped bit in each shard. The fold is compared with its
 * definition.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <string.h>

#include <cmocka.h>

#include "erasure/codec.h"
#include "erasure/field.h"
#include "erasure/summary.h"

#define LEN 1237

static uint8_t bytes[GEOMETRY_SLOTS_MAX][LEN];
static struct summary summaries[GEOMETRY_SLOTS_MAX];

static void fill(uint8_t *p, size_t len)
{
    static uint32_t seed = 1;

    for (size_t i = 0; i < len; i++) {
        seed = seed * 1664525 + 1013904223;
        p[i] = (uint8_t)(seed >> 16);
    }
}

/* Returns the mask of all shards. */
static uint32_t encode(const struct chunk_shape *shape, size_t len)
{
    const uint8_t *data[GEOMETRY_K_MAX];
    uint8_t *parity[GEOMETRY_M_MAX];
    unsigned count = (unsigned)shape->pieces + shape->m;

    for (unsigned i = 0; i < shape->pieces; i++) {
        data[i] = bytes[i];
    }
    for (unsigned j = 0; j < shape->m; j++) {
        parity[j] = bytes[shape->pieces + j];
    }
    codec_encode(codec_of(shape), len, data, parity);
    for (unsigned i = 0; i < count; i++) {
        summaries[i] = summary_of(bytes[i], len);
    }
    return (1u << count) - 1;
}

static void check_code(struct ec_policy code)
{
    struct chunk_shape shape = geometry_shape(code, GEOMETRY_CHUNK_MAX);
    uint32_t all;

    fill(bytes[0], sizeof bytes);
    all = encode(&shape, LEN);
    assert_true(summaries_agree(&shape, all, summaries));
    for (unsigned i = 0; all >> i != 0; i++) {
        struct summary right = summaries[i];
        bytes[i][i * 53] ^= (uint8_t)(1u << i % 8);
        summaries[i] = summary_of(bytes[i], LEN);
        assert_int_equal(summaries_agree(&shape, all, summaries), code.m == 0);
        assert_true(summaries_agree(&shape, all & ~(1u << i), summaries));
        bytes[i][i * 53] ^= (uint8_t)(1u << i % 8);
        summaries[i] = right;
    }
}

static void a_flipped_bit_shows_in_any_shard_of_any_code(void **state)
{
    (void)state;
    for (uint8_t k = 1; k <= GEOMETRY_K_MAX; k++) {
        for (uint8_t m = 0; m <= GEOMETRY_M_MAX; m++) {
            for (uint8_t l = 0; l <= m; l++) {
                if (ec_policy_is_valid((struct ec_policy){k, m, l})) {
                    check_code((struct ec_policy){k, m, l});
                }
            }
        }
    }
}

static void a_local_group_is_checked_without_the_other_shards(void **state)
{
    struct chunk_shape shape =
        geometry_shape((struct ec_policy){6, 4, 2}, GEOMETRY_CHUNK_MAX);

    (void)state;
    fill(bytes[0], sizeof bytes);
    encode(&shape, LEN);
    assert_true(summaries_agree(&shape, 0x47, summaries));
    summaries[1].bytes[9] ^= 1;
    assert_false(summaries_agree(&shape, 0x47, summaries));
    assert_true(summaries_agree(&shape, 0x3f, summaries));
}

static void parity_of_zeros_shows_for_data_that_repeats(void **state)
{
    struct chunk_shape shape =
        geometry_shape((struct ec_policy){6, 4, 2}, GEOMETRY_CHUNK_MAX);
    uint32_t all;

    (void)state;
    memset(bytes, 'x', sizeof bytes);
    all = encode(&shape, 1024);
    assert_true(summaries_agree(&shape, all, summaries));
    summaries[8] = summaries[9] = (struct summary){{0}};
    assert_false(summaries_agree(&shape, all, summaries));
}

static void a_summary_is_as_defined_in_any_parts_and_with_padding(void **state)
{
    static uint8_t shard[40000];
    const size_t len = 33333, cut = 300 * SUMMARY_BYTES;
    struct summary want = {{0}}, parts = {{0}}, whole, padded;

    (void)state;
    fill(shard, len);
    for (size_t i = 0; i < len; i++) {
        uint8_t weight = field_inverse(field_power_of_2(i / SUMMARY_BYTES));
        want.bytes[i % SUMMARY_BYTES] ^= field_mul(weight, shard[i]);
    }
    whole = summary_of(shard, len);
    padded = summary_of(shard, sizeof shard);
    summary_add(&parts, cut, shard + cut, len - cut);
    summary_add(&parts, 0, shard, cut);
    assert_false(summary_is_zero(&want));
    assert_memory_equal(&whole, &want, sizeof want);
    assert_memory_equal(&padded, &want, sizeof want);
    assert_memory_equal(&parts, &want, sizeof want);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_flipped_bit_shows_in_any_shard_of_any_code),
        cmocka_unit_test(a_local_group_is_checked_without_the_other_shards),
        cmocka_unit_test(parity_of_zeros_shows_for_data_that_repeats),
        cmocka_unit_test(a_summary_is_as_defined_in_any_parts_and_with_padding),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
