/* lrc.h: builds the matrix of a local reconstruction code, and chooses the
 * shards to read for a repair.
 *
 * The k data shards form l local groups of k/l shards each. They are followed
 * by l local parity shards, each the XOR of one group, and by g = 1 or 2 global
 * parity shards. Arithmetic is in GF(2^8) modulo x^8 + x^4 + x^3 + x^2 + 1.
 * Data shard i of group j has the coefficient c = 2^(j + 17 i). In the matrix
 * row of global parity shard r (r = 1, 2), that data shard has the entry c^r.
 *
 * These coefficients make the code maximally recoverable: it decodes every
 * pattern of losses that any code with the same k, l and g could decode.
 *
 * Proof: the powers of 2^17 are the nonzero elements of the subfield GF(16). So
 * the coefficients of group j all lie in the set 2^j * GF(16). There are 17
 * such sets, and any two have only 0 in common. In a pattern that some code can
 * decode, at most g losses remain after each group has repaired one loss with
 * its local parity. There are two cases, and in both the matrix columns of the
 * lost shards are linearly independent:
 * - The remaining losses are in one group. Their columns (1, c, c^2) form a
 *   Vandermonde matrix. Any subset of its rows is a Vandermonde matrix too,
 *   because distinct coefficients have distinct squares.
 * - The remaining losses are in two groups. Their columns then have the form
 *   (s, s^2) and (t, t^2). Here s is the coefficient of the first group's lost
 *   shard, or the sum of the coefficients if that group lost two, and t is
 *   defined likewise for the second group. Neither s nor t is 0, and they
 *   differ, because they lie in different sets 2^j * GF(16).
 *
 * A simple count therefore tells whether a chunk can be decoded. Count the
 * available shards of each local group, including its parity shard, up to a
 * maximum of k/l per group. Add the available global parity shards. The chunk
 * can be decoded if and only if the total is at least k.
 *
 * The only way to rebuild a shard from fewer than k others is to use its local
 * group. Nothing in that group can check the result, so a repair also needs the
 * checksums of the other data shards (object/repair/object_rebuild.h).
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
    /* A bit mask of the shards to read. It is the smallest set that is
     * sufficient, and includes none of the shards that are to be rebuilt. */
    uint32_t read;
    unsigned reads;
    /* True if each wanted shard can be rebuilt from its local group alone, as
     * the XOR of the other shards in that group. */
    bool local;
};

/* Writes the code's generator matrix to @out. It has k + l + g rows and k
 * columns, and its first k rows are the identity matrix. @k, @l and @g must
 * form a valid code (geometry.h). */
void lrc_matrix(unsigned k, unsigned l, unsigned g, uint8_t *out);

/* Returns a bit mask of all shards in the local group of @shard, including the
 * group's parity shard. Returns 0 if @shard is a global parity shard. */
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

/* Like lrc_plan, but chooses so many shards for *@read that the wanted ones can
 * be computed without any one of them. So if the chosen shards agree with each
 * other, no single wrong shard has changed the result. Returns false if the
 * available shards are too few for that. */
bool lrc_plan_checked(unsigned k, unsigned l, unsigned g, uint32_t have,
                      uint32_t want, uint32_t *read);

#endif
