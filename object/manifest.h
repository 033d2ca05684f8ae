/* manifest.h: records where the bytes of one put are stored.
 *
 * Uploading an object or a part (a put) writes one run, which is a sequence of
 * chunks with consecutive ids in one placement group. The run's manifest
 * records that group, and each chunk's length and checksum.
 *
 *     off  len  field
 *       0    1  version: 1, or 2 if a chunk is compressed (3 and 4: below)
 *       1    1  k
 *       2    1  m, all parity shards
 *       3    1  l, the local parity shards among m; 0: Reed-Solomon
 *       4    4  placement group
 *       8    8  chunk id hi: 48 bits of ms since 1970, then 16 random bits
 *      16    8  chunk id lo of the first chunk: 40 random bits, then 24 zero
 *               bits; chunk i has lo + i
 *      24    4  count of chunks, 1..MANIFEST_CHUNKS_MAX
 *      28   12  for each chunk: u32 bytes, u64 CRC64NVME of the bytes
 *
 * Version 2 is for a run with compressed chunks. A chunk is compressed in
 * blocks (pack.h). The fields from offset 28 on are:
 *
 *      28    1  shift: a block has 1 << shift uncompressed bytes, 16..20
 *      29   ..  for each chunk: u32 bytes, u64 CRC64NVME of the bytes, u32
 *               uncompressed bytes, or 0 if it is not compressed; if it is
 *               (pack.h), the u32 stored size of each block follows
 *
 * Version 3 is for a small object that shares one chunk (a bundle) with other
 * objects. The object's bytes are one slice of that chunk. The manifests of the
 * objects in a bundle differ only in bytes 28 to 43. The fields from offset 28
 * on are:
 *
 *      28    4  offset of the slice in the uncompressed chunk
 *      32    4  its length
 *      36    8  CRC64NVME of the slice
 *      44    1  shift as in version 2, or 0: the chunk is not compressed
 *      45   ..  the chunk, as in version 2; with shift 0 as in version 1
 *
 * Version 4 is for an object whose bytes are kept in a remote store
 * (meta/tables/classes/command_away.h). If a restored copy of the object is on
 * the drives, the manifest of that copy is embedded at offset 32, and
 * manifest_decode returns the embedded manifest. Otherwise manifest_decode
 * returns a manifest without chunks.
 *
 * A chunk's length and checksum describe the stored bytes, so the code that
 * moves and rebuilds shards need not know about compression.
 *
 * A manifest is valid if:
 *   1. the version is known;
 *   2. k is 1..16, m is 0..6, and l is 0 or forms a valid code (geometry.h);
 *   3. the count is within its bounds, and matches the manifest's length;
 *   4. each chunk has 1..GEOMETRY_CHUNK_MAX bytes;
 *   5. the low 24 bits of lo are zero;
 *   6. in version 2, at least one chunk is compressed, and the block sizes of
 *      each such chunk are valid (pack_judge);
 *   7. in version 3, the count is 1, and the slice is not empty and lies within
 *      the chunk.
 *
 * The manifest need not list shards, because k, m, l and a chunk's length
 * determine how the chunk is split and coded (geometry.h). The catalogue stores
 * a manifest as opaque bytes, and protects them with the catalogue's own
 * checksums.
 *
 * Threads: any.
 */
#ifndef GODWIT_OBJECT_MANIFEST_H
#define GODWIT_OBJECT_MANIFEST_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"
#include "node/shard_store.h"
#include "object/pack.h"

struct buf;
struct err;

#define MANIFEST_CHUNKS_MAX (1u << 20)
#define MANIFEST_CHUNK_LO_MASK ((uint64_t)0xffffff)

struct manifest_chunk {
    uint32_t bytes; /* size as stored */
    uint64_t crc64;
    uint32_t plain; /* uncompressed size; 0 if not compressed */
    /* The index of the chunk's first block in the manifest's array @blocks. */
    uint32_t block;
};

struct manifest_slice {
    /* If the object shares a chunk with other objects, these are the offset and
     * length of the object's bytes in the uncompressed chunk. @bytes is 0 if
     * the object does not share a chunk. */
    uint32_t at, bytes;
    uint64_t crc64;
};

struct manifest {
    struct ec_policy policy;
    uint32_t group;
    uint64_t id_hi;
    uint64_t id_lo;
    uint32_t count;
    struct manifest_chunk *chunks; /* @count elements */
    /* Chunks are compressed in blocks of 1 << @shift bytes each. @shift is 0 if
     * no chunk is compressed. */
    uint8_t shift;
    uint32_t block_count;
    uint32_t *blocks; /* block sizes of all compressed chunks, in order */
    /* If the object shares its chunk with other objects, this says which part
     * of the chunk is the object's. */
    struct manifest_slice slice;
};

/* Encodes @m and appends the result to @out. */
void manifest_encode(const struct manifest *m, struct buf *out);
/* Decodes a manifest; free it with manifest_free. Returns ERR_CORRUPT if it is
 * invalid; the message names the condition that failed. */
int manifest_decode(const void *p, size_t len, struct manifest *out,
                    struct err *err);
void manifest_free(struct manifest *m);
uint64_t manifest_bytes(const struct manifest *m); /* uncompressed size */

/* Returns the size of a chunk after decompression. */
static inline uint32_t manifest_plain(const struct manifest *m, uint32_t chunk)
{
    const struct manifest_chunk *c = &m->chunks[chunk];

    return c->plain > 0 ? c->plain : c->bytes;
}

/* Returns the block layout of a compressed chunk. The result points into @m. */
static inline struct pack_shape manifest_shape(const struct manifest *m,
                                               uint32_t chunk)
{
    const struct manifest_chunk *c = &m->chunks[chunk];

    return (struct pack_shape){c->plain, m->shift, m->blocks + c->block};
}

static inline struct shard_key manifest_shard(const struct manifest *m,
                                              uint32_t chunk, unsigned slot)
{
    return (struct shard_key){m->id_hi, m->id_lo + chunk, (uint8_t)slot};
}

#endif
