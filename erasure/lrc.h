/* lrc.h: local reconstruction codes: the matrix, and which shards to read.
 *
 * The k data shards form l local groups of k/l. They are followed by l local
 * parity shards, each the XOR of one group, and by g = 1 or 2 global parity
 * shards. With c(i, j) = 2^(j + 17 i) for the data shard i of group j, global
 * row r has c^r (r = 1, 2), in GF(2^8) modulo x^8 + x^4 + x^3 + x^2 + 1.
 *
 * The powers of 2^17 are GF(16) without 0, so the coefficients of each group
 * lie in one of the 17 multiples of GF(16), which have only 0 in common. That
 * makes the code maximally recoverable: what any code of this shape could
 * decode, it decodes. Proof: after each group has repaired one loss with its
 * own parity, at most g losses remain.
 * - If they are in one group, their columns (1, c, c^2) form a Vandermonde
 *   matrix, and so does any choice of rows, because squaring is one to one.
 * - If they are in two groups, their columns are (s, s^2) and (t, t^2). Here s
 *   is the c of a single loss, or the sum of two in one group. Neither s nor t
 *   is 0, and they differ, because the groups' sets share only 0.
 *
 * So a chunk can be decoded exactly when its available shards add up to k,
 * counting at most k/l for each group, plus the global ones. Only within its
 * local group can a shard be rebuilt from fewer than k others. Such a repair
 * reads only that group, so it checks each shard's own checksums, but not that
 * of the whole chunk.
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
    uint32_t read; /* a smallest sufficient set of shards, excluding @want */
    unsigned reads;
    /* True if each wanted shard is the XOR of the other shards of its group. */
    bool local;
};

/* Writes the (k + l + g) x k matrix, with the identity on top. k, l and g must
 * form a valid policy. */
void lrc_matrix(unsigned k, unsigned l, unsigned g, uint8_t *out);

/* Returns the mask of all shards in the local group of @shard, including its
 * parity, or 0 for a global parity shard. */
uint32_t lrc_group(unsigned k, unsigned l, unsigned shard);

/* Returns true if all shards can be computed from those in @have. With l = 0,
 * any k are enough. */
bool lrc_decodes(unsigned k, unsigned l, unsigned g, uint32_t have);

/* Chooses which shards of the mask @have to read in order to compute @want;
 * shards in both need no work. With l = 0, any k do, and data shards are
 * preferred. Returns ERR_UNAVAILABLE if @have is not sufficient. */
int lrc_plan(unsigned k, unsigned l, unsigned g, uint32_t have, uint32_t want,
             struct lrc_plan *out, struct err *err);

#endif
