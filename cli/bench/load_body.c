#include "cli/bench/load_body.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"

static uint64_t blocks_of(uint64_t size)
{
    return (size + LOAD_BODY_BLOCK - 1) / LOAD_BODY_BLOCK;
}

/* Much faster than rng_bytes. The generator is SplitMix64. */
static void fill_random(uint8_t *p, size_t len)
{
    uint64_t state = rng_u64();

    for (size_t at = 0; at < len; at += sizeof state) {
        uint64_t v = state += 0x9e3779b97f4a7c15u;
        v = (v ^ v >> 30) * 0xbf58476d1ce4e5b9u;
        v = (v ^ v >> 27) * 0x94d049bb133111ebu;
        v ^= v >> 31;
        memcpy(p + at, &v, sizeof v);
    }
}

void load_body_init(struct load_body *b, uint64_t size)
{
    uint64_t blocks = blocks_of(smaller_u64(size, LOAD_BODY_RANDOM_MAX));

    b->size = size;
    b->first_stamp = rng_u64();
    b->len = (blocks > 0 ? blocks : 1) * LOAD_BODY_BLOCK;
    b->bytes = mem_alloc(b->len);
    fill_random(b->bytes, b->len);
}

void load_body_free(struct load_body *b)
{
    free(b->bytes);
    b->bytes = NULL;
}

struct iovec load_body_piece(struct load_body *b, uint64_t serial, uint64_t at)
{
    uint64_t from = at % b->len;
    uint64_t len = smaller_u64(smaller_u64(b->size - at, b->len - from),
                               LOAD_BODY_PIECE_MAX);
    uint64_t stamp =
        b->first_stamp + serial * blocks_of(b->size) + at / LOAD_BODY_BLOCK;

    CHECK(at <= b->size);
    for (uint64_t block = from - from % LOAD_BODY_BLOCK; block < from + len;
         block += LOAD_BODY_BLOCK) {
        memcpy(b->bytes + block, &stamp, sizeof stamp);
        stamp++;
    }
    return (struct iovec){b->bytes + from, len};
}
