/* test_proof.c: what the digests of a chunk's shards prove.
 *
 * Goal: a proof holds only if all shards are there and right, and any wrong
 * shard is disputed as soon as the others can show it.
 * Method: chunks of several shapes are encoded, and each shard in turn is
 * changed or left out.
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>
#include <stdlib.h>

#include <cmocka.h>

#include "base/mem.h"
#include "base/rng.h"
#include "crypto/digest.h"
#include "erasure/codec.h"
#include "object/object_internal.h"
#include "object/repair/proof.h"

#define SHORT 5000
#define LONG (6 * GEOMETRY_CELL + 777)

static const struct {
    struct ec_policy code;
    uint32_t bytes;
    uint32_t global_shards;
} chunks[] = {
    {{.k = 4, .m = 2}, SHORT, 0},
    {{.k = 4, .m = 2}, GEOMETRY_CELL + 1, 0},
    {{.k = 4, .m = 2}, LONG, 0},
    {{.k = 4, .m = 0}, LONG, 0},
    {{.k = 6, .m = 4, .l = 2}, SHORT, 0},
    {{.k = 6, .m = 4, .l = 2}, 5 * GEOMETRY_CELL, 0},
    {{.k = 6, .m = 4, .l = 2}, LONG, 0x300},
    {{.k = 4, .m = 3, .l = 2}, LONG, 0x40},
};
#define CHUNKS (sizeof chunks / sizeof chunks[0])

struct coded {
    struct chunk_shape shape;
    unsigned count;
    uint32_t all;
    uint64_t crc64;
    uint8_t *shards[GEOMETRY_SLOTS_MAX];
    struct shard_digest digests[GEOMETRY_SLOTS_MAX];
};

static void digest(struct coded *c, unsigned i)
{
    uint32_t length = geometry_shard_bytes(&c->shape, shard_slot(&c->shape, i));

    c->digests[i] =
        (struct shard_digest){.length = length,
                              .crc64 = crc64nvme(0, c->shards[i], length),
                              .summary = summary_of(c->shards[i], length)};
}

/* The caller frees the first shard. */
static struct coded encode(size_t index)
{
    struct coded c = {
        .shape = geometry_shape(chunks[index].code, chunks[index].bytes)};
    uint8_t *bytes = mem_calloc(geometry_buffer_bytes(&c.shape), 1);

    c.count = shape_shards(&c.shape);
    c.all = (1u << c.count) - 1;
    rng_bytes(bytes, c.shape.chunk_bytes);
    c.crc64 = crc64nvme(0, bytes, c.shape.chunk_bytes);
    for (unsigned i = 0; i < c.count; i++) {
        c.shards[i] = bytes + (size_t)i * c.shape.piece_bytes;
    }
    codec_encode(codec_of(&c.shape), c.shape.piece_bytes,
                 (const uint8_t *const *)c.shards, c.shards + c.shape.pieces);
    for (unsigned i = 0; i < c.count; i++) {
        digest(&c, i);
    }
    return c;
}

static void flip(struct coded *c, unsigned i)
{
    c->shards[i][c->digests[i].length - 1] ^= 0x10;
    digest(c, i);
}

static enum proof_verdict judge(const struct coded *c, uint32_t have)
{
    return proof_judge(PROOF_OF_SHARDS, &c->shape, c->crc64, have, c->digests);
}

static void a_proof_needs_every_shard(void **state)
{
    (void)state;
    for (size_t n = 0; n < CHUNKS; n++) {
        struct coded c = encode(n);
        assert_int_equal(proof_shards(PROOF_OF_SHARDS, &c.shape), c.all);
        assert_int_equal(judge(&c, c.all), PROOF_HOLDS);
        for (uint32_t have = 0; have < c.all; have++) {
            assert_int_equal(judge(&c, have), PROOF_INCOMPLETE);
        }
        free(c.shards[0]);
    }
}

static void any_wrong_shard_is_disputed(void **state)
{
    (void)state;
    for (size_t n = 0; n < CHUNKS; n++) {
        struct coded c = encode(n);
        for (unsigned i = 0; i < c.count; i++) {
            flip(&c, i);
            assert_int_equal(judge(&c, c.all), PROOF_DISPUTED);
            assert_int_equal(judge(&c, c.all & ~(1u << i)), PROOF_INCOMPLETE);
            if (c.shape.m > 0) {
                uint32_t away = 1u << (i + 1) % c.count;
                assert_int_equal(judge(&c, c.all & ~away), PROOF_DISPUTED);
            }
            flip(&c, i);
            c.digests[i].length--;
            assert_int_equal(judge(&c, c.all), PROOF_DISPUTED);
            c.digests[i].length++;
        }
        free(c.shards[0]);
    }
}

static void shards_that_agree_on_other_bytes_are_disputed(void **state)
{
    (void)state;
    for (size_t n = 0; n < CHUNKS; n++) {
        struct coded c = encode(n);
        c.crc64 ^= 1;
        assert_int_equal(judge(&c, c.all), PROOF_DISPUTED);
        free(c.shards[0]);
    }
}

static void only_global_parity_is_suspected_of_being_zeros(void **state)
{
    const enum proof_kind kind = PROOF_OF_GLOBAL_PARITY;

    (void)state;
    for (size_t n = 0; n < CHUNKS; n++) {
        struct coded c = encode(n);
        uint32_t globals = chunks[n].global_shards;
        assert_int_equal(proof_shards(kind, &c.shape), globals);
        for (unsigned i = 0; i < c.count; i++) {
            uint32_t others = globals & ~(1u << i);
            bool is_global = others != globals;
            c.digests[i].may_be_zeros = true;
            assert_int_equal(proof_judge(kind, &c.shape, 0, globals, c.digests),
                             is_global ? PROOF_DISPUTED : PROOF_HOLDS);
            assert_int_equal(proof_judge(kind, &c.shape, 0, others, c.digests),
                             is_global ? PROOF_INCOMPLETE : PROOF_HOLDS);
            c.digests[i].may_be_zeros = false;
        }
        free(c.shards[0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_proof_needs_every_shard),
        cmocka_unit_test(any_wrong_shard_is_disputed),
        cmocka_unit_test(shards_that_agree_on_other_bytes_are_disputed),
        cmocka_unit_test(only_global_parity_is_suspected_of_being_zeros),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
