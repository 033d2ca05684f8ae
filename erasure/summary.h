/* summary.h: checks that shards belong to one code word, without isa-l.
 *
 * A shard is folded into a summary of SUMMARY_BYTES. If b(i) is the shard's
 * i-th block of that size, the summary is the sum of b(i) / 2^i, taken for each
 * byte of the block in GF(2^8). That is linear in the field of the codes. So
 * the summaries of a chunk's shards are a code word of the chunk's code, and
 * checking them costs the same for a chunk of any size. Zeros at the end of a
 * shard do not change its summary, so padding need not be read.
 *
 * A plain XOR of the blocks would be linear too. But it gives zeros for any
 * data that repeats in step with the blocks, and then any parity that repeats
 * would pass. A summary changes with every fault that lies within SUMMARY_BYTES
 * consecutive bytes. It misses another fault only if that cancels out: two
 * equal ones do so at a multiple of 255 blocks from each other. It is no
 * defence against somebody who forges shards.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_SUMMARY_H
#define GODWIT_ERASURE_SUMMARY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

#define SUMMARY_BYTES 64

/* The summary of no bytes is all zeros. */
struct summary {
    uint8_t bytes[SUMMARY_BYTES];
};

/* Adds to @s the @len bytes that a shard has at @offset, which must be a
 * multiple of SUMMARY_BYTES. The parts of a shard may be added in any order. */
void summary_add(struct summary *s, size_t offset, const void *data,
                 size_t len);

struct summary summary_of(const void *data, size_t len);

bool summary_is_zero(const struct summary *s);

/* Returns true if some chunk of this @shape has the given @summaries. They are
 * indexed like the codec's shards, data and then parity, and only those in the
 * bit mask @have count. They may also cover the same range of each shard.
 * Shards among which there is no redundancy always agree. */
bool summaries_agree(const struct chunk_shape *shape, uint32_t have,
                     const struct summary *summaries);

#endif
