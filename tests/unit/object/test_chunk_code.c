/* Goal: no wrong parity is stored, no bit flips unnoticed between the encoder
 * and the drive, and a chunk is found again among wrong shards (P1, P5).
 * Method: this program stands between the codec and isa-l, and spoils what the
 * library reads or writes. Every set of wrong shards is tried for small codes.
 */
#include <dlfcn.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stdatomic.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "base/number.h"
#include "crypto/digest.h"
#include "erasure/lrc.h"
#include "object/chunk_code.h"
#include "tests/lib/object_world.h"

enum fault {
    FAULT_NONE,
    FAULT_ZERO_PARITY,
    FAULT_DATA_BEFORE, /* a bit flips before the encoder reads it */
    FAULT_DATA_AFTER,
};

/* It strikes once. */
static _Atomic enum fault next_fault;

void ec_encode_data(int len, int k, int rows, unsigned char *gftbls,
                    unsigned char **data, unsigned char **coding);

void ec_encode_data(int len, int k, int rows, unsigned char *gftbls,
                    unsigned char **data, unsigned char **coding)
{
    enum fault fault = atomic_exchange(&next_fault, FAULT_NONE);
    __typeof__(ec_encode_data) *encode;

    *(void **)&encode = dlsym(RTLD_NEXT, "ec_encode_data");
    data[1][5] ^= fault == FAULT_DATA_BEFORE;
    encode(len, k, rows, gftbls, data, coding);
    data[1][5] ^= fault == FAULT_DATA_AFTER;
    if (fault == FAULT_ZERO_PARITY) {
        memset(coding[rows - 1], 0, (size_t)len);
    }
}

static int setup(void **state)
{
    *state = world_new((struct ec_policy){.k = 4, .m = 2});
    return 0;
}

static int teardown(void **state)
{
    world_free(*state);
    return 0;
}

static void a_put_with_wrong_parity_fails_and_stores_nothing(void **state)
{
    struct world *w = *state;

    world_open(w, 0);
    for (int fault = FAULT_ZERO_PARITY; fault <= FAULT_DATA_BEFORE; fault++) {
        struct buf manifest = {0};
        struct err err = {{0}};
        next_fault = (enum fault)fault;
        assert_int_equal(world_put(w, 1, 3 * MIB, MIB, &manifest, &err),
                         ERR_IO);
        assert_non_null(strstr(err.text, "parity of a chunk failed its check"));
        assert_int_equal(world_shards(w), 0);
    }
    world_close(w);
}

static void a_shard_that_changes_on_its_way_is_rebuilt(void **state)
{
    struct world *w = *state;
    struct buf manifest = {0};

    world_open(w, 0);
    next_fault = FAULT_DATA_AFTER;
    assert_int_equal(world_put(w, 1, MIB, MIB, &manifest, NULL), 0);
    world_await_repairs(w);
    assert_int_equal(world_stats(w).shards_missed, 1);
    assert_int_equal(world_stats(w).shards_repaired, 1);
    assert_int_equal(world_get(w, &manifest, 1, 256 * KIB, 99, MIB, NULL), 0);
    assert_int_equal(world_stats(w).reads_degraded, 0);
    buf_free(&manifest);
    world_close(w);
}

/* Solves with each set of missing and of wrong shards, up to @faults in all.
 * The pieces are short, which the functions do not mind. */
static void solve_all(struct chunk_shape shape, unsigned faults)
{
    static uint8_t buffer[GEOMETRY_SLOTS_MAX * MEM_PAGE], out[sizeof buffer];
    static uint8_t copies[GEOMETRY_SLOTS_MAX][256];
    const unsigned count = (unsigned)shape.pieces + shape.m;
    const uint32_t all = (1u << count) - 1;
    uint8_t *shards[GEOMETRY_SLOTS_MAX];
    struct coded_chunk coded;
    uint64_t crc64;

    shape.piece_bytes = sizeof copies[0];
    shape.chunk_bytes = shape.pieces * shape.piece_bytes - (shape.pieces - 1u);
    world_fill(3, 0, buffer, shape.chunk_bytes);
    crc64 = crc64nvme(0, buffer, shape.chunk_bytes);
    assert_true(chunk_encode(&shape, buffer, &coded));
    for (uint32_t bad = 0; bad <= all; bad++) {
        bool is_solvable = lrc_decodes(shape.pieces, shape.l,
                                       (unsigned)shape.m - shape.l, all & ~bad);
        for (uint32_t wrong = bad; count_bits(bad) <= faults;
             wrong = (wrong - 1) & bad) {
            uint32_t found = 0, have = (all & ~bad) | wrong;
            for (unsigned i = 0; i < count; i++) {
                shards[i] = memcpy(copies[i], coded.shards[i], sizeof *copies);
                copies[i][i] ^= (uint8_t)(bad >> i & 1);
            }
            assert_int_equal(
                chunk_solve(&shape, crc64, shards, have, out, &found, NULL),
                is_solvable ? 0 : ERR_CORRUPT);
            if (is_solvable) {
                assert_int_equal(found, wrong);
                assert_memory_equal(out, buffer, shape.chunk_bytes);
            }
            if (wrong == 0) {
                break;
            }
        }
    }
}

static void a_chunk_is_found_whenever_the_right_shards_decode(void **state)
{
    (void)state;
    solve_all((struct chunk_shape){.pieces = 4, .k = 4, .m = 2}, 3);
    solve_all((struct chunk_shape){.pieces = 2, .k = 4, .m = 2}, 3);
    solve_all((struct chunk_shape){.pieces = 1, .k = 4, .m = 2}, 3);
    solve_all((struct chunk_shape){.pieces = 3, .k = 3, .m = 0}, 1);
    solve_all((struct chunk_shape){.pieces = 6, .k = 6, .m = 4, .l = 2}, 3);
    solve_all((struct chunk_shape){.pieces = 4, .k = 4, .m = 3, .l = 2}, 3);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(
            a_put_with_wrong_parity_fails_and_stores_nothing, setup, teardown),
        cmocka_unit_test_setup_teardown(
            a_shard_that_changes_on_its_way_is_rebuilt, setup, teardown),
        cmocka_unit_test(a_chunk_is_found_whenever_the_right_shards_decode),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
