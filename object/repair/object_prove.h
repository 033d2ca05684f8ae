/* object_prove.h: proves chunks (proof.h), and repairs those that are wrong.
 *
 * Each drive reads its shard as background work, and answers with a digest, so
 * no shard crosses the network. Only if the digests dispute a chunk are its
 * shards fetched and compared, and the wrong ones written again.
 *
 * Threads: any; the calls block, with deadlines.
 */
#ifndef GODWIT_OBJECT_REPAIR_OBJECT_PROVE_H
#define GODWIT_OBJECT_REPAIR_OBJECT_PROVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "object/repair/proof.h"

struct manifest;
struct object_store;

struct chunk_proof {
    const struct manifest *manifest;
    uint32_t chunk;
    /* The result: the proof holds, or the chunk has been deleted. A chunk that
     * had to be repaired is proved only by a later call. */
    bool is_settled;
};

/* Proves the @count @chunks, several at a time. It returns false, and the
 * results mean nothing, once @go_on has returned false. Any thread may get a
 * call of @go_on. */
bool object_prove(struct object_store *s, enum proof_kind kind,
                  struct chunk_proof *chunks, size_t count,
                  bool (*go_on)(void *arg), void *arg);

/* Returns what a proof of one chunk costs the drives: the bytes that they read,
 * and as many as they could read during their seeks. It is 0 if there is
 * nothing to prove. */
uint64_t object_proof_cost(enum proof_kind kind, const struct manifest *m,
                           uint32_t chunk);
/* Returns the same for all shards of all drives, as those last reported. */
uint64_t object_proof_total_cost(struct object_store *s);

#endif
