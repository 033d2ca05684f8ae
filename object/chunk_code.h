/* chunk_code.h: encodes a chunk in memory, and finds it again among shards of
 * which some may be wrong.
 *
 * Neither function relies on isa-l alone. Parity is checked by summaries
 * (erasure/summary.h), and decoded bytes by the chunk's CRC64NVME.
 *
 * No I/O. Threads: any.
 */
#ifndef GODWIT_OBJECT_CHUNK_CODE_H
#define GODWIT_OBJECT_CHUNK_CODE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;

/* How many sets of shards chunk_solve decodes at most, which takes a second or
 * two. That covers every set for a code of up to ten shards, and any two wrong
 * shards for every code. */
#define CHUNK_DECODINGS_MAX 1024

/* Both arrays are indexed like the codec's shards, data and then parity. */
struct coded_chunk {
    uint8_t *shards[GEOMETRY_SLOTS_MAX];
    uint32_t crc32c[GEOMETRY_SLOTS_MAX];
};

/* Returns the size of a buffer for a chunk and its parity. */
size_t chunk_code_bytes(const struct chunk_shape *shape);

/* Pads the chunk at the start of @buffer, and computes its parity behind it.
 * Returns false if the parity does not fit the data. A bit that flips in
 * @buffer during or after the call either causes that, or makes its shard
 * differ from the checksum in @out. */
bool chunk_encode(const struct chunk_shape *shape, uint8_t *buffer,
                  struct coded_chunk *out);

/* Looks for a set of the shards in @have that decodes to a chunk with the
 * checksum @crc64, and writes that chunk to @out. Each of the @shards is padded
 * with zeros to the size of a piece. Sets *@wrong to the shards in @have that
 * are not those of the chunk. Returns ERR_CORRUPT if it finds no such set,
 * ERR_IO if the encoder fails its check, and ERR_NOMEM. */
int chunk_solve(const struct chunk_shape *shape, uint64_t crc64,
                uint8_t *const *shards, uint32_t have, uint8_t *out,
                uint32_t *wrong, struct err *err);

#endif
