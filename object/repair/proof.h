/* proof.h: decides from the digests of a chunk's shards (node/shard_store.h)
 * whether the chunk has its full redundancy.
 *
 * A chunk is proved if the CRC64s of its pieces combine to the manifest's, and
 * the summaries of all its shards are a code word (erasure/summary.h). The
 * first shows that the data is right, and the second that the parity fits it.
 *
 * Digests and masks are indexed by the codec's shards: data, and then parity.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_OBJECT_REPAIR_PROOF_H
#define GODWIT_OBJECT_REPAIR_PROOF_H

#include <stdint.h>

#include "erasure/geometry.h"

struct shard_digest;

/* What is to be proved. The numbers are stored in the catalogue. */
enum proof_kind {
    PROOF_OF_SHARDS = 0, /* all shards are right */
    /* No global parity is the zeros that releases before 0.8.0 wrote with some
     * versions of isa-l. The headers of those shards are enough to tell. */
    PROOF_OF_GLOBAL_PARITY = 1,
};

enum proof_verdict {
    PROOF_HOLDS,
    PROOF_INCOMPLETE, /* nothing is known to be wrong, but digests are lacking
                       */
    PROOF_DISPUTED,   /* only a comparison of the shards' bytes can tell */
};

/* Returns the mask of the shards whose digests a proof needs. It is 0 if there
 * is nothing to prove. */
uint32_t proof_shards(enum proof_kind kind, const struct chunk_shape *shape);

/* Judges a chunk whose manifest has the checksum @crc64. Only the @digests in
 * the mask @have are read. */
enum proof_verdict proof_judge(enum proof_kind kind,
                               const struct chunk_shape *shape, uint64_t crc64,
                               uint32_t have,
                               const struct shard_digest *digests);

#endif
