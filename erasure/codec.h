/* codec.h: k+m Reed-Solomon and local reconstruction over GF(2^8) by isa-l.
 *
 * It uses Cauchy matrices (gf_gen_cauchy1_matrix), so that any k of the k+m
 * shards are enough to compute the rest. gf_gen_rs_matrix does not guarantee
 * that. Work goes slice by slice (at most 256 KiB of input at a time), so that
 * inputs stay in cache. A codec is immutable once made.
 *
 * With local groups (lrc.h), each of the first l parity shards is the XOR of
 * one group, and the others are global. Then not every set of k shards is
 * enough, but a single lost shard is simply the XOR of the others in its group.
 *
 * Source: J. Bloemer et al., "An XOR-Based Erasure-Resilient Coding Scheme",
 * ICSI TR-95-048 (Cauchy matrices).
 * Threads: any, also at once on the same codec.
 */
#ifndef GODWIT_ERASURE_CODEC_H
#define GODWIT_ERASURE_CODEC_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;
struct codec;

/* Returns the codec for @pieces (1..GEOMETRY_K_MAX) data and @m
 * (0..GEOMETRY_M_MAX) parity shards. Codecs are cached and never freed. */
const struct codec *codec_get(unsigned pieces, unsigned m);

/* Returns the codec for k data shards in @l local groups with @g global parity
 * shards. The numbers must form a valid policy (geometry.h) with m = l + g. */
const struct codec *codec_get_local(unsigned k, unsigned l, unsigned g);

/* Returns the right codec for a chunk of this shape. */
const struct codec *codec_of(const struct chunk_shape *shape);

/* Chooses a smallest subset of the shards in @have from which codec_rebuild can
 * compute @want. Returns ERR_UNAVAILABLE if there is none. */
int codec_plan(const struct codec *c, uint32_t have, uint32_t want,
               uint32_t *read, struct err *err);

/* Computes @m parity shards of @len bytes each from @pieces data shards. With
 * one data shard, the parity shards are copies of it. Buffers need no
 * alignment, but 64 bytes is fastest. */
void codec_encode(const struct codec *c, size_t len, const uint8_t *const *data,
                  uint8_t *const *parity);

/* Rebuilds shards. @shards has pieces + m pointers, data first. The bit mask
 * @have marks valid shards, and @want those to compute; the masks must not
 * overlap, and wanted pointers must not be NULL. Only the shards that
 * codec_plan chooses are read. Returns ERR_UNAVAILABLE if @have is not
 * sufficient, and 0 if nothing is wanted. */
int codec_rebuild(const struct codec *c, size_t len, uint8_t *const *shards,
                  uint32_t have, uint32_t want, struct err *err);

#endif
