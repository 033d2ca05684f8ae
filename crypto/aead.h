/* aead.h: encrypts with AES-256-GCM, in one piece or in segments.
 *
 * A long plaintext is encrypted in segments of a fixed size, each with its own
 * nonce and tag. So a range can be decrypted on its own, and truncation and
 * reordering are detected. The nonce is 7 bytes of prefix, the u32 big-endian
 * segment number, and 1 byte that is 1 for the last segment, as in Tink's
 * AES-GCM-HKDF streaming. Servers use libcrypto for this, which was measured to
 * be 15 times as fast as mbedtls.
 *
 * Source: NIST SP 800-38D; Tink "AES-GCM-HKDF streaming AEAD".
 * Threads: only one thread at a time may use a given aead_stream.
 */
#ifndef GODWIT_CRYPTO_AEAD_H
#define GODWIT_CRYPTO_AEAD_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;

#define AEAD_KEY 32
#define AEAD_NONCE 12
#define AEAD_TAG 16
#define AEAD_PREFIX 7
#define AEAD_SEGMENT ((size_t)65536) /* plaintext bytes per segment */

/* Encrypts @len bytes into @len + AEAD_TAG bytes at @out. In all functions
 * here, @out must either equal @in or not overlap it. */
void aead_seal(const uint8_t key[AEAD_KEY], const uint8_t nonce[AEAD_NONCE],
               const void *ad, size_t ad_len, const void *in, size_t len,
               uint8_t *out);
/* Decrypts @len bytes, including the tag. On ERR_MISMATCH, @out is wiped. */
int aead_open(const uint8_t key[AEAD_KEY], const uint8_t nonce[AEAD_NONCE],
              const void *ad, size_t ad_len, const void *in, size_t len,
              void *out, struct err *err);

struct aead_stream; /* a key with its cached AES key schedule */
struct aead_stream *aead_stream_new(const uint8_t key[AEAD_KEY],
                                    const uint8_t prefix[AEAD_PREFIX]);
void aead_stream_free(struct aead_stream *s); /* wipes */
/* Encrypts one segment into @len + AEAD_TAG bytes. @len must be AEAD_SEGMENT,
 * but the last segment may be shorter or empty. Never encrypt different bytes
 * under the same segment number: that breaks GCM. */
void aead_stream_seal(struct aead_stream *s, uint32_t segment, bool last,
                      const void *in, size_t len, uint8_t *out);
/* Decrypts one segment of @len bytes, including the tag. Returns ERR_MISMATCH
 * for a wrong tag or an impossible length. */
int aead_stream_open(struct aead_stream *s, uint32_t segment, bool last,
                     const void *in, size_t len, void *out, struct err *err);

#endif
