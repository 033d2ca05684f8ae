/* test_link_parts.c: the parts in which a link sends an object.
 *
 * Goal: standard parts keep every store's limits, up to the largest object.
 * A run's checksum is taken from its manifest only if it is that of the bytes.
 * Method: the pure functions, at the sizes where a limit begins.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/buf.h"
#include "crypto/digest.h"
#include "object/manifest.h"
#include "store/remotes/links/link_parts.h"

#define MIB ((uint64_t)1 << 20)

static void each_limit_is_a_trait(void **state)
{
    struct {
        uint64_t sizes[3];
        uint32_t count;
        unsigned traits;
    } cases[] = {
        {{0}, 1, 0},
        {{5 * MIB, 5 * MIB, 1}, 3, 0},
        {{5 * MIB - 1, 1}, 2, LINK_PARTS_SMALL},
        {{5 * MIB, 6 * MIB}, 2, LINK_PARTS_UNEQUAL},
        {{6 * MIB, 5 * MIB, 1}, 3, LINK_PARTS_UNEQUAL},
        {{6 * MIB, MIB, 1}, 3, LINK_PARTS_SMALL | LINK_PARTS_UNEQUAL},
        {{5120 * MIB}, 1, 0},
        {{5120 * MIB + 1}, 1, LINK_PARTS_HUGE},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct link_parts parts = {cases[i].sizes, cases[i].count};
        assert_int_equal(link_parts_traits(&parts), cases[i].traits);
    }
}

static void standard_parts_keep_all_limits(void **state)
{
    static const struct {
        uint64_t size;
        uint32_t count;
    } cases[] = {{0, 1},
                 {8 * MIB, 1},
                 {8 * MIB + 1, 2},
                 {80000 * MIB, 10000},
                 {80000 * MIB + 1, 8889},
                 {5120 * MIB * 10000, 10000}};

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct link_parts parts = link_parts_standard(cases[i].size);
        uint64_t sum = 0;
        for (uint32_t n = 0; n < parts.count; n++) {
            sum += parts.sizes[n];
        }
        assert_int_equal(sum, cases[i].size);
        assert_int_equal(parts.count, cases[i].count);
        assert_int_equal(link_parts_traits(&parts), 0);
        free(parts.sizes);
    }
}

static bool crc64_of(const struct manifest *m, uint64_t size, uint64_t *out)
{
    struct buf encoded = {0};
    struct manifest valid;
    bool known;

    manifest_encode(m, &encoded);
    assert_int_equal(manifest_decode(encoded.data, encoded.len, &valid, NULL),
                     0);
    manifest_free(&valid);
    known = link_run_crc64(encoded.data, encoded.len, size, out);
    buf_free(&encoded);
    return known;
}

static void a_checksum_is_known_only_for_a_whole_plain_run(void **state)
{
    struct manifest_chunk chunks[] = {{5, .crc64 = crc64nvme(0, "12345", 5)},
                                      {4, .crc64 = crc64nvme(0, "6789", 4)}};
    struct manifest m = {
        .policy = {.k = 4, .m = 2}, .count = 2, .chunks = chunks};
    uint32_t block_bytes = 5;
    uint64_t crc64 = 0;

    (void)state;
    assert_true(crc64_of(&m, 9, &crc64));
    assert_int_equal(crc64, crc64nvme(0, "123456789", 9));
    assert_false(crc64_of(&m, 5, &crc64));
    assert_false(link_run_crc64(NULL, 0, 0, &crc64));
    m.count = 1;
    m.slice = (struct manifest_slice){.at = 1, .bytes = 3};
    assert_false(crc64_of(&m, 3, &crc64));
    m.slice = (struct manifest_slice){.bytes = 0};
    m.shift = 16;
    m.block_count = 1;
    m.blocks = &block_bytes;
    chunks[0].plain = 1000;
    assert_false(crc64_of(&m, 1000, &crc64));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_limit_is_a_trait),
        cmocka_unit_test(standard_parts_keep_all_limits),
        cmocka_unit_test(a_checksum_is_known_only_for_a_whole_plain_run),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
