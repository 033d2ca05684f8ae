/* lrc.h: local reconstruction codes: the matrix, and which shards to read.
 *
 * The k data shards form l local groups of k/l shards each. They are followed
 * by l local parity shards, each the XOR of one group, and by g = 1 or 2 global
 * parity shards. Arithmetic is in GF(2^8) modulo x^8 + x^4 + x^3 + x^2 + 1.
 * Data shard i of group j has the coefficient c = 2^(j + 17 i). In the matrix
 * row of global parity shard r (r = 1, 2), that data shard has the entry c^r.
 *
 * The powers of 2^17 are the nonzero elements of the subfield GF(16). So the
 * coefficients of each group lie in a different one of the 17 multiples of
 * GF(16), and these multiples have only 0 in common. That makes the code
 * maximally recoverable: it decodes every pattern of losses that any code with
 * the same k, l and g could decode. Proof: in such a pattern, at most g losses
 * remain after each group has repaired one loss with its local parity.
 * - If the remaining losses are in one group, their columns (1, c, c^2) form a
 *   Vandermonde matrix. So does any choice of its rows, because squaring is one
 *   to one.
 * - If they are in two groups, their columns are (s, s^2) and (t, t^2). Here s
 *   is the coefficient of the first group's lost shard, or the sum of the
 *   coefficients if that group lost two; t is the same for the second group.
 *   Neither s nor t is 0, and they differ, because they lie in different
 *   multiples of GF(16).
 *
 * So to decide whether a chunk can be decoded, count its available shards, but
 * at most k/l in each local group, and include the global parity shards. The
 * chunk can be decoded exactly when this count reaches k. The only way to
 * rebuild a shard from fewer than k others is to use its local group. Such a
 * repair reads only that group, so it can verify each shard's own checksums,
 * but not the checksum of the whole chunk.
 *
 * Sources: C. Huang et al., "Erasure Coding in Windows Azure Storage", USENIX
 * ATC 2012 (the codes, and coefficients from two subfields); P. Gopalan et al.,
 * "Explicit Maximally Recoverable Codes with Locality", IEEE Trans. IT 60(9).
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_LRC_H
#define GODWIT_ERASURE_LRC_H

#include <stdbool.h>
#include <stdint.h>

struct err;

/* The shards to read in order to rebuild the wanted ones. */
struct lrc_plan {
    /* A bit mask of the fewest shards that must be read. It includes none of
     * the wanted shards. */
    uint32_t read;
    unsigned reads;
    /* True if each wanted shard is the XOR of the other shards of its group. */
    bool local;
};

/* Writes the code's generator matrix to @out. It has k + l + g rows and k
 * columns, and its first k rows are the identity matrix. @k, @l and @g must
 * form a valid code (geometry.h). */
void lrc_matrix(unsigned k, unsigned l, unsigned g, uint8_t *out);

/* Returns the mask of all shards in the local group of @shard, including its
 * parity, or 0 for a global parity shard. */
uint32_t lrc_group(unsigned k, unsigned l, unsigned shard);

/* Returns true if all shards can be computed from the shards in the bit mask
 * @have. If @l is 0 (Reed-Solomon), any k shards are enough. */
bool lrc_decodes(unsigned k, unsigned l, unsigned g, uint32_t have);

/* Chooses which of the available shards (@have) to read in order to compute the
 * wanted shards (@want). Both are bit masks. A wanted shard that is already
 * available is ignored. If @l is 0 (Reed-Solomon), any k shards are enough, and
 * data shards are preferred. Returns ERR_UNAVAILABLE if the available shards
 * are not sufficient. */
int lrc_plan(unsigned k, unsigned l, unsigned g, uint32_t have, uint32_t want,
             struct lrc_plan *out, struct err *err);

#endif
