#include "object/chunk_code.h"

#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "crypto/digest.h"
#include "erasure/codec.h"
#include "erasure/lrc.h"
#include "erasure/summary.h"
#include "object/object_internal.h"

/* Copies need no room: they are sent from where the data is. */
size_t chunk_code_bytes(const struct chunk_shape *shape)
{
    return shape->pieces == 1 ? mem_round_up(shape->chunk_bytes, MEM_PAGE)
                              : geometry_buffer_bytes(shape);
}

/* ---- encoding ---- */

static void encode_copies(const struct chunk_shape *shape, uint8_t *buffer,
                          struct coded_chunk *out)
{
    uint32_t crc = crc32c(0, buffer, shape->chunk_bytes);

    CHECK(shape->piece_bytes == shape->chunk_bytes);
    for (unsigned i = 0; i < shape_shards(shape); i++) {
        out->shards[i] = buffer;
        out->crc32c[i] = crc;
    }
}

/* The order leaves no moment at which a bit could flip unnoticed. The summaries
 * of the pieces are taken first and those of the parity last, and the checksums
 * in between. */
bool chunk_encode(const struct chunk_shape *shape, uint8_t *buffer,
                  struct coded_chunk *out)
{
    size_t piece = shape->piece_bytes, padded = piece * shape->pieces;
    struct summary summaries[GEOMETRY_SLOTS_MAX];
    const uint8_t *data[GEOMETRY_K_MAX];

    CHECK(padded >= shape->chunk_bytes);
    CHECK(padded - shape->chunk_bytes < piece);
    if (shape->pieces == 1) {
        encode_copies(shape, buffer, out);
        return true;
    }
    memset(buffer + shape->chunk_bytes, 0, padded - shape->chunk_bytes);
    for (unsigned i = 0; i < shape_shards(shape); i++) {
        out->shards[i] = buffer + i * piece;
    }
    for (unsigned i = 0; i < shape->pieces; i++) {
        data[i] = out->shards[i];
        summaries[i] = summary_of(data[i], shape_shard_bytes(shape, i));
        out->crc32c[i] = crc32c(0, data[i], shape_shard_bytes(shape, i));
    }
    codec_encode(codec_of(shape), piece, data, out->shards + shape->pieces);
    for (unsigned i = shape->pieces; i < shape_shards(shape); i++) {
        out->crc32c[i] = crc32c(0, out->shards[i], piece);
        summaries[i] = summary_of(out->shards[i], piece);
    }
    return summaries_agree(shape, shape_all_shards(shape), summaries);
}

/* ---- solving ---- */

struct search {
    const struct chunk_shape *shape;
    uint64_t crc64;
    uint8_t *const *shards;
    struct summary summaries[GEOMETRY_SLOTS_MAX];
    uint8_t *buffer; /* of chunk_code_bytes; has the last decoding */
    unsigned decodings;
};

/* Returns true if the shards in @set decode to the chunk. */
static bool decodes_to_chunk(struct search *x, uint32_t set)
{
    const struct chunk_shape *shape = x->shape;
    uint8_t *shards[GEOMETRY_SLOTS_MAX] = {NULL};

    if (!lrc_decodes(shape->pieces, shape->l, (unsigned)shape->m - shape->l,
                     set) ||
        !summaries_agree(shape, set, x->summaries)) {
        return false;
    }
    x->decodings++;
    memcpy(shards, x->shards, shape_shards(shape) * sizeof shards[0]);
    for (unsigned i = 0; i < shape->pieces; i++) {
        shards[i] = x->buffer + (size_t)i * shape->piece_bytes;
        if (set >> i & 1) {
            memcpy(shards[i], x->shards[i], shape->piece_bytes);
        }
    }
    CHECK(codec_rebuild(codec_of(shape), shape->piece_bytes, shards, set,
                        shape_all_pieces(shape) & ~set, NULL) == 0);
    return crc64nvme(0, x->buffer, shape->chunk_bytes) == x->crc64;
}

/* Tries @set without each choice of @count shards from @candidates. */
static bool try_without(struct search *x, uint32_t set, uint32_t candidates,
                        unsigned count)
{
    if (count == 0) {
        return decodes_to_chunk(x, set);
    }
    while (candidates != 0 && x->decodings < CHUNK_DECODINGS_MAX) {
        uint32_t shard = candidates & -candidates;
        candidates &= ~shard;
        if (try_without(x, set & ~shard, candidates, count - 1)) {
            return true;
        }
    }
    return false;
}

/* Few wrong shards are more likely than many, so the large sets come first. */
static bool find_chunk(struct search *x, uint32_t have)
{
    EACH_BIT (i, have) {
        x->summaries[i] = summary_of(x->shards[i], x->shape->piece_bytes);
    }
    for (unsigned count = 0; count + x->shape->pieces <= count_bits(have);
         count++) {
        if (try_without(x, have, have, count)) {
            return true;
        }
    }
    return false;
}

static int find_wrong(struct search *x, uint32_t have, uint32_t *wrong,
                      struct err *err)
{
    struct coded_chunk right;

    if (!find_chunk(x, have)) {
        return err_set(err, ERR_CORRUPT,
                       "its CRC64NVME does not match any decoding of its "
                       "%u readable shards",
                       count_bits(have));
    }
    if (!chunk_encode(x->shape, x->buffer, &right)) {
        return err_set(err, ERR_IO, "the encoder has computed wrong parity");
    }
    *wrong = 0;
    EACH_BIT (i, have) {
        if (memcmp(x->shards[i], right.shards[i], x->shape->piece_bytes) != 0) {
            *wrong |= 1u << i;
        }
    }
    return 0;
}

int chunk_solve(const struct chunk_shape *shape, uint64_t crc64,
                uint8_t *const *shards, uint32_t have, uint8_t *out,
                uint32_t *wrong, struct err *err)
{
    struct search x = {.shape = shape, .crc64 = crc64, .shards = shards};
    int rc;

    CHECK((have & ~shape_all_shards(shape)) == 0);
    x.buffer = mem_pages(chunk_code_bytes(shape));
    if (x.buffer == NULL) {
        return err_set(err, ERR_NOMEM, "no memory to compare its shards");
    }
    rc = find_wrong(&x, have, wrong, err);
    if (rc == 0) {
        memcpy(out, x.buffer, shape->chunk_bytes);
    }
    mem_pages_free(x.buffer, chunk_code_bytes(shape));
    return rc;
}
