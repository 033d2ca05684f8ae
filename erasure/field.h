/* field.h: arithmetic in GF(2^8), and the matrices of the codes, in plain C.
 *
 * The field is that of isa-l, modulo x^8 + x^4 + x^3 + x^2 + 1. Nothing here
 * calls that library, so these functions can check what it computes. They are
 * too slow for whole shards.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_ERASURE_FIELD_H
#define GODWIT_ERASURE_FIELD_H

#include <stddef.h>
#include <stdint.h>

/* The field's polynomial without its highest term. */
#define FIELD_REDUCTION 0x1d
/* The number of elements besides 0, each of which is a power of 2. */
#define FIELD_ORDER 255

uint8_t field_mul(uint8_t a, uint8_t b);
/* @a must not be 0. */
uint8_t field_inverse(uint8_t a);
uint8_t field_power_of_2(size_t exponent);

/* Adds @factor times each of the @len bytes of @from to the bytes of @to. */
void field_add_scaled(uint8_t *to, const uint8_t *from, uint8_t factor,
                      size_t len);

/* Writes the generator matrix of the Reed-Solomon code with @k data and @m
 * parity shards to @out. It has k + m rows and k columns, and its first k rows
 * are the identity matrix. If @k is 1, every shard is a copy. lrc.h has the
 * matrices of the other codes. */
void field_cauchy_matrix(unsigned k, unsigned m, uint8_t *out);

#endif
