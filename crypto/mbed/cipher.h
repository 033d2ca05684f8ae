/* cipher.h: the part of crypto/prim.h that depends on the version of mbedtls.
 *
 * Version 4 offers ciphers and curves only through the PSA interface
 * (cipher_psa.c). Earlier versions may be built without PSA, and their own
 * interface copies less (cipher_classic.c). Each file has these functions, and
 * prim_aead_new, prim_aead_set_key, prim_aead_free and prim_aead_seal.
 *
 * Threads: as mbed.h.
 */
#ifndef GODWIT_CRYPTO_MBED_CIPHER_H
#define GODWIT_CRYPTO_MBED_CIPHER_H

#include <stdbool.h>

#include "crypto/prim.h"

/* Computes X25519(@scalar, @u) of RFC 7748 with a clamped @scalar. It may
 * return false where the result is zero. */
bool cipher_x25519(const uint8_t scalar[PRIM_X25519],
                   const uint8_t u[PRIM_X25519], uint8_t out[PRIM_X25519]);

/* Decrypts @len bytes. Returns false if the tag that follows them is wrong. */
bool cipher_open(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                 const void *ad, size_t ad_len, const uint8_t *in, size_t len,
                 void *out);

#endif
