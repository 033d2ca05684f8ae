/* prim.h: the cryptographic primitives that both the agent and the server use.
 *
 * There are two implementations, which pass the same unit test:
 *
 *     crypto/prim.c        libcrypto; part of libcrypto.a, for servers
 *     crypto/mbed/prim.c   mbedtls; part of libcrypto_mbed.a, for the agent
 *
 * Code that uses this header (crypto/seal/seal.c, crypto/seal/age.c) works with
 * either implementation. Randomness comes from base/rng.h, wiping from
 * base/mem.h. In all AEAD functions, @out must either equal @in or not overlap
 * it.
 *
 * Source: FIPS 180-4, RFC 1321, RFC 2104, RFC 5869, RFC 7748, RFC 8439, NIST SP
 * 800-38D.
 * Threads: any, but only one at a time may use a given prim_hash or prim_aead.
 */
#ifndef GODWIT_CRYPTO_PRIM_H
#define GODWIT_CRYPTO_PRIM_H

#include <stddef.h>
#include <stdint.h>

struct err;

#define PRIM_SHA256 32
#define PRIM_MD5 16
#define PRIM_HASH_MAX 32
#define PRIM_X25519 32 /* size of an X25519 key or shared secret */
#define PRIM_KEY 32    /* key size of both AEAD algorithms */
#define PRIM_NONCE 12
#define PRIM_TAG 16
#define PRIM_EXPAND_MAX (255 * (size_t)PRIM_SHA256)

/* ---- digests ---- */

enum prim_hash_kind { PRIM_HASH_SHA256, PRIM_HASH_MD5 };

struct prim_hash {
    enum prim_hash_kind kind;
    void *context; /* the crypto library's own state */
};

void prim_hash_init(struct prim_hash *h, enum prim_hash_kind kind);
void prim_hash_update(struct prim_hash *h, const void *p, size_t len);
/* Writes PRIM_SHA256 or PRIM_MD5 bytes, releases @h, and returns the size. */
size_t prim_hash_final(struct prim_hash *h, uint8_t out[PRIM_HASH_MAX]);
/* Releases @h without computing its hash. Does nothing if prim_hash_final has
 * already released @h, or if @h is all zeros. */
void prim_hash_free(struct prim_hash *h);

void prim_sha256(const void *p, size_t len, uint8_t out[PRIM_SHA256]);
void prim_md5(const void *p, size_t len, uint8_t out[PRIM_MD5]);

/* ---- keyed by SHA-256; @out may be @key ---- */

void prim_hmac(const void *key, size_t key_len, const void *p, size_t len,
               uint8_t out[PRIM_SHA256]);
void prim_hkdf_extract(const void *salt, size_t salt_len, const void *ikm,
                       size_t ikm_len, uint8_t prk[PRIM_SHA256]);
/* Computes HKDF-Expand. @info_len is at most 256, and @out_len at most
 * PRIM_EXPAND_MAX. */
void prim_hkdf_expand(const uint8_t prk[PRIM_SHA256], const void *info,
                      size_t info_len, void *out, size_t out_len);

/* ---- X25519 ---- */

/* Generates a key pair. Any 32 bytes are a valid private key, because RFC 7748
 * clamps them. */
void prim_x25519_keygen(uint8_t private_key[PRIM_X25519],
                        uint8_t public_key[PRIM_X25519]);
void prim_x25519_public(const uint8_t private_key[PRIM_X25519],
                        uint8_t public_key[PRIM_X25519]);
/* Computes the secret that a key pair shares with @peer. Returns ERR_BAD_INPUT
 * if @peer is a low-order point, for which the secret would be zero. */
int prim_x25519_shared(const uint8_t private_key[PRIM_X25519],
                       const uint8_t public_key[PRIM_X25519],
                       const uint8_t peer[PRIM_X25519],
                       uint8_t shared[PRIM_X25519], struct err *err);

/* ---- authenticated encryption ---- */

/* The supported authenticated encryption (AEAD) algorithms. Their numbers are
 * the ones that HPKE assigns (RFC 9180, section 7.3). */
enum prim_algorithm { PRIM_AES_256_GCM = 2, PRIM_CHACHA20_POLY1305 = 3 };

/* Encrypts @len bytes into @len + PRIM_TAG bytes. Never reuse a nonce with the
 * same key. */
void prim_seal(enum prim_algorithm algorithm, const uint8_t key[PRIM_KEY],
               const uint8_t nonce[PRIM_NONCE], const void *ad, size_t ad_len,
               const void *in, size_t len, void *out);
/* Decrypts @len bytes, including the tag, into @len - PRIM_TAG bytes. Returns
 * ERR_MISMATCH if the tag is wrong or the input is shorter than a tag; @out
 * then holds no plaintext. */
int prim_open(enum prim_algorithm algorithm, const uint8_t key[PRIM_KEY],
              const uint8_t nonce[PRIM_NONCE], const void *ad, size_t ad_len,
              const void *in, size_t len, void *out, struct err *err);

/* A cipher context for encrypting many messages with one key. Its functions
 * work like prim_seal and prim_open, but reuse the key schedule. Only
 * prim_aead_new allocates memory. */
struct prim_aead;
struct prim_aead *prim_aead_new(enum prim_algorithm algorithm,
                                const uint8_t key[PRIM_KEY]);
void prim_aead_set_key(struct prim_aead *a, const uint8_t key[PRIM_KEY]);
void prim_aead_free(struct prim_aead *a); /* wipes; accepts NULL */
void prim_aead_seal(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                    const void *ad, size_t ad_len, const void *in, size_t len,
                    void *out);
int prim_aead_open(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                   const void *ad, size_t ad_len, const void *in, size_t len,
                   void *out, struct err *err);

/* ---- base64, for crypto/base64.c ---- */

/* Writes the padded text and a NUL. */
void prim_base64_encode(const void *p, size_t len, char *out);
/* Writes up to @len / 4 * 3 bytes. Not every invalid text is refused. */
[[nodiscard]] bool prim_base64_decode(const char *text, size_t len, void *out);

#endif
