/* shares.h: splits a secret into shares, of which any @threshold give it back
 * and fewer reveal nothing.
 *
 * Each 16 bits of the secret are the constant term of a polynomial over
 * GF(2^16), with the modulus x^16 + x^12 + x^3 + x + 1. A share is the value of
 * these polynomials at its number. The other coefficients are derived from the
 * secret and a round, so that everybody who has the secret computes shares that
 * fit together. Shares of different rounds do not. The secret must be random.
 *
 * Source: A. Shamir, "How to Share a Secret", CACM 22(11), 1979.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CRYPTO_SHARES_H
#define GODWIT_CRYPTO_SHARES_H

#include <stddef.h>
#include <stdint.h>

#define SHARE_BYTES 32
#define SHARE_THRESHOLD_MAX 16

struct share {
    uint16_t number; /* from 1 */
    uint8_t bytes[SHARE_BYTES];
};

struct share share_of(const uint8_t secret[SHARE_BYTES], uint64_t round,
                      unsigned threshold, uint16_t number);
/* The shares must have different numbers. Too few give a wrong secret. */
void shares_combine(const struct share *shares, size_t count,
                    uint8_t secret[SHARE_BYTES]);

#endif
