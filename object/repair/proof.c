#include "object/repair/proof.h"

#include "base/check.h"
#include "crypto/digest.h"
#include "erasure/summary.h"
#include "object/object_internal.h"

uint32_t proof_shards(enum proof_kind kind, const struct chunk_shape *shape)
{
    uint32_t all = shape_all_shards(shape);

    if (kind == PROOF_OF_SHARDS) {
        return all;
    }
    CHECK(kind == PROOF_OF_GLOBAL_PARITY);
    if (shape->l == 0) {
        return 0;
    }
    CHECK(shape->pieces == shape->k);
    return all & ~((1u << (shape->k + shape->l)) - 1);
}

static bool lengths_fit(const struct chunk_shape *shape, uint32_t have,
                        const struct shard_digest *digests)
{
    EACH_BIT (i, have) {
        if (digests[i].length != shape_shard_bytes(shape, i)) {
            return false;
        }
    }
    return true;
}

static bool any_may_be_zeros(uint32_t have, const struct shard_digest *digests)
{
    EACH_BIT (i, have) {
        if (digests[i].may_be_zeros) {
            return true;
        }
    }
    return false;
}

/* The shards of a chunk with one piece are copies, so each has its checksum. */
static bool copies_match(uint64_t crc64, uint32_t have,
                         const struct shard_digest *digests)
{
    EACH_BIT (i, have) {
        if (digests[i].crc64 != crc64) {
            return false;
        }
    }
    return true;
}

/* Without all pieces there is nothing to contradict the checksum. */
static bool pieces_match(const struct chunk_shape *shape, uint64_t crc64,
                         uint32_t have, const struct shard_digest *digests)
{
    uint64_t combined;

    if ((shape_all_pieces(shape) & ~have) != 0) {
        return true;
    }
    combined = digests[0].crc64;
    for (unsigned i = 1; i < shape->pieces; i++) {
        combined =
            crc64nvme_combine(combined, digests[i].crc64, digests[i].length);
    }
    return combined == crc64;
}

static bool parity_fits(const struct chunk_shape *shape, uint32_t have,
                        const struct shard_digest *digests)
{
    struct summary summaries[GEOMETRY_SLOTS_MAX] = {{{0}}};

    EACH_BIT (i, have) {
        summaries[i] = digests[i].summary;
    }
    return summaries_agree(shape, have, summaries);
}

static bool is_disputed(enum proof_kind kind, const struct chunk_shape *shape,
                        uint64_t crc64, uint32_t have,
                        const struct shard_digest *digests)
{
    if (!lengths_fit(shape, have, digests)) {
        return true;
    }
    if (kind == PROOF_OF_GLOBAL_PARITY) {
        return any_may_be_zeros(have, digests);
    }
    if (shape->pieces == 1) {
        return !copies_match(crc64, have, digests);
    }
    return !pieces_match(shape, crc64, have, digests) ||
           !parity_fits(shape, have, digests);
}

enum proof_verdict proof_judge(enum proof_kind kind,
                               const struct chunk_shape *shape, uint64_t crc64,
                               uint32_t have,
                               const struct shard_digest *digests)
{
    uint32_t needed = proof_shards(kind, shape);

    CHECK((have & ~needed) == 0);
    if (is_disputed(kind, shape, crc64, have, digests)) {
        return PROOF_DISPUTED;
    }
    return have == needed ? PROOF_HOLDS : PROOF_INCOMPLETE;
}
