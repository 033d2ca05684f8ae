/* codec.h: computes parity shards and rebuilds lost shards, using isa-l.
 *
 * The codes are k+m Reed-Solomon and local reconstruction codes, over GF(2^8).
 * Reed-Solomon uses Cauchy matrices (gf_gen_cauchy1_matrix), because with them
 * any k of the k+m shards are enough to compute the rest. The alternative,
 * gf_gen_rs_matrix, does not guarantee that. A codec processes at most 256 KiB
 * of input at a time, so that the input stays in the CPU cache. A codec never
 * changes after it is created.
 *
 * In a local reconstruction code (lrc.h), the data shards form l local groups.
 * Each of the first l parity shards is the XOR of one group, and the other
 * parity shards cover all data. With such a code, not every set of k shards is
 * enough to compute the rest, but a single lost shard of a group is simply the
 * XOR of the others in that group.
 *
 * Source: J. Bloemer et al., "An XOR-Based Erasure-Resilient Coding Scheme",
 * ICSI TR-95-048 (Cauchy matrices).
 * Threads: any. Several threads may use the same codec at the same time.
 */
#ifndef GODWIT_ERASURE_CODEC_H
#define GODWIT_ERASURE_CODEC_H

#include <stddef.h>
#include <stdint.h>

#include "erasure/geometry.h"

struct err;
struct codec;

/* Returns the Reed-Solomon codec for @pieces data shards (1..GEOMETRY_K_MAX)
 * and @m parity shards (0..GEOMETRY_M_MAX). Codecs are cached and never
 * freed. */
const struct codec *codec_get(unsigned pieces, unsigned m);

/* Returns the codec for a local reconstruction code with @k data shards, @l
 * local groups and @g global parity shards. The numbers must form a valid
 * erasure code (geometry.h), with m = l + g. */
const struct codec *codec_get_local(unsigned k, unsigned l, unsigned g);

/* Returns the right codec for a chunk of this shape. */
const struct codec *codec_of(const struct chunk_shape *shape);

/* Chooses the fewest shards among @have from which codec_rebuild can compute
 * the shards in @want, and stores them in *@read. All three are bit masks.
 * Returns ERR_UNAVAILABLE if the shards in @have are not sufficient. */
int codec_plan(const struct codec *c, uint32_t have, uint32_t want,
               uint32_t *read, struct err *err);
/* Does the same with the further shards that it takes to check the result
 * (lrc_plan_checked). Returns false if those in @have are too few. */
bool codec_plan_checked(const struct codec *c, uint32_t have, uint32_t want,
                        uint32_t *read);

/* Computes the parity shards from the data shards; each shard has @len bytes.
 * If there is only one data shard, the parity shards are copies of it. The
 * buffers need not be aligned, but alignment to 64 bytes is fastest. */
void codec_encode(const struct codec *c, size_t len, const uint8_t *const *data,
                  uint8_t *const *parity);

/* Rebuilds missing shards from available ones. @shards points to the buffers of
 * all data shards, followed by those of all parity shards. The bit mask @have
 * marks the valid shards, and @want marks the shards to compute. The masks must
 * not overlap, and each wanted shard must have a buffer. Only the shards that
 * codec_plan chooses are read. Returns ERR_UNAVAILABLE if the shards in @have
 * are not sufficient. If @want is empty, the call succeeds. */
int codec_rebuild(const struct codec *c, size_t len, uint8_t *const *shards,
                  uint32_t have, uint32_t want, struct err *err);

#endif
