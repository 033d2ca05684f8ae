#include "crypto/prim.h"

#include <mbedtls/base64.h>
#include <stdbool.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/rng.h"
#include "crypto/mbed/cipher.h"
#include "crypto/mbed/mbed.h"

/* ---- digests ---- */

static const mbedtls_md_info_t *hash_info(enum prim_hash_kind kind)
{
    mbed_start();
    return mbedtls_md_info_from_type(kind == PRIM_HASH_MD5 ? MBEDTLS_MD_MD5
                                                           : MBEDTLS_MD_SHA256);
}

void prim_hash_init(struct prim_hash *h, enum prim_hash_kind kind)
{
    h->kind = kind;
    h->context = mem_alloc(sizeof(mbedtls_md_context_t));
    mbedtls_md_init(h->context);
    CHECK(mbedtls_md_setup(h->context, hash_info(kind), 0) == 0);
    CHECK(mbedtls_md_starts(h->context) == 0);
}

void prim_hash_update(struct prim_hash *h, const void *p, size_t len)
{
    CHECK(h->context != NULL);
    CHECK(len == 0 || mbedtls_md_update(h->context, p, len) == 0);
}

size_t prim_hash_final(struct prim_hash *h, uint8_t out[PRIM_HASH_MAX])
{
    CHECK(h->context != NULL);
    CHECK(mbedtls_md_finish(h->context, out) == 0);
    prim_hash_free(h);
    return h->kind == PRIM_HASH_MD5 ? PRIM_MD5 : PRIM_SHA256;
}

void prim_hash_free(struct prim_hash *h)
{
    mbedtls_md_free(h->context); /* It wipes, and accepts NULL. */
    free(h->context);
    h->context = NULL;
}

void prim_sha256(const void *p, size_t len, uint8_t out[PRIM_SHA256])
{
    CHECK(mbedtls_md(hash_info(PRIM_HASH_SHA256), len > 0 ? p : "", len, out) ==
          0);
}

void prim_md5(const void *p, size_t len, uint8_t out[PRIM_MD5])
{
    CHECK(mbedtls_md(hash_info(PRIM_HASH_MD5), len > 0 ? p : "", len, out) ==
          0);
}

/* One of HMAC's two hashes: SHA-256(key ^ pad || p). */
static void keyed_hash(const uint8_t key[64], uint8_t pad, const void *p,
                       size_t len, uint8_t out[PRIM_SHA256])
{
    struct prim_hash h;
    uint8_t block[64];

    for (size_t i = 0; i < sizeof block; i++) {
        block[i] = key[i] ^ pad;
    }
    prim_hash_init(&h, PRIM_HASH_SHA256);
    prim_hash_update(&h, block, sizeof block);
    prim_hash_update(&h, p, len);
    prim_hash_final(&h, out);
    mem_wipe(block, sizeof block);
}

/* RFC 2104. */
void prim_hmac(const void *key, size_t key_len, const void *p, size_t len,
               uint8_t out[PRIM_SHA256])
{
    uint8_t padded[64] = {0}, inner[PRIM_SHA256];

    if (key_len > sizeof padded) {
        prim_sha256(key, key_len, padded);
    } else if (key_len > 0) {
        memcpy(padded, key, key_len);
    }
    keyed_hash(padded, 0x36, p, len, inner);
    keyed_hash(padded, 0x5c, inner, sizeof inner, out);
    mem_wipe(padded, sizeof padded);
    mem_wipe(inner, sizeof inner);
}

/* ---- X25519 ---- */

/* RFC 7748, section 5: X25519(k, u). Returns false if the result is zero. */
static bool x25519(const uint8_t k[PRIM_X25519], const uint8_t u[PRIM_X25519],
                   uint8_t out[PRIM_X25519])
{
    static const uint8_t zero[PRIM_X25519];
    uint8_t scalar[PRIM_X25519], x[PRIM_X25519];
    bool ok;

    memcpy(scalar, k, sizeof scalar);
    scalar[0] &= 248;
    scalar[31] = (uint8_t)((scalar[31] & 127) | 64);

    ok = cipher_x25519(scalar, u, x) && mem_diff(x, zero, sizeof x) != 0;
    if (ok) {
        memcpy(out, x, sizeof x);
    }
    mem_wipe(scalar, sizeof scalar);
    mem_wipe(x, sizeof x);
    return ok;
}

void prim_x25519_public(const uint8_t private_key[PRIM_X25519],
                        uint8_t public_key[PRIM_X25519])
{
    static const uint8_t base[PRIM_X25519] = {9};

    CHECK(x25519(private_key, base, public_key));
}

void prim_x25519_keygen(uint8_t private_key[PRIM_X25519],
                        uint8_t public_key[PRIM_X25519])
{
    rng_bytes(private_key, PRIM_X25519);
    prim_x25519_public(private_key, public_key);
}

int prim_x25519_shared(const uint8_t private_key[PRIM_X25519],
                       const uint8_t[PRIM_X25519],
                       const uint8_t peer[PRIM_X25519],
                       uint8_t shared[PRIM_X25519], struct err *err)
{
    if (!x25519(private_key, peer, shared)) {
        return err_set(err, ERR_BAD_INPUT,
                       "the X25519 public key is invalid (a low-order point)");
    }
    return 0;
}

/* ---- authenticated encryption ---- */

int prim_aead_open(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                   const void *ad, size_t ad_len, const void *in, size_t len,
                   void *out, struct err *err)
{
    if (len < PRIM_TAG) {
        return err_set(
            err, ERR_MISMATCH,
            "encrypted data: %zu bytes are too few for the authentication tag",
            len);
    }
    len -= PRIM_TAG;
    if (!cipher_open(a, nonce, ad, ad_len, in, len, out)) {
        mem_wipe(out, len);
        return err_set(err, ERR_MISMATCH,
                       "encrypted data: the authentication tag does not match");
    }
    return 0;
}

void prim_seal(enum prim_algorithm algorithm, const uint8_t key[PRIM_KEY],
               const uint8_t nonce[PRIM_NONCE], const void *ad, size_t ad_len,
               const void *in, size_t len, void *out)
{
    struct prim_aead *a = prim_aead_new(algorithm, key);

    prim_aead_seal(a, nonce, ad, ad_len, in, len, out);
    prim_aead_free(a);
}

int prim_open(enum prim_algorithm algorithm, const uint8_t key[PRIM_KEY],
              const uint8_t nonce[PRIM_NONCE], const void *ad, size_t ad_len,
              const void *in, size_t len, void *out, struct err *err)
{
    struct prim_aead *a = prim_aead_new(algorithm, key);
    int rc = prim_aead_open(a, nonce, ad, ad_len, in, len, out, err);

    prim_aead_free(a);
    return rc;
}

/* ---- base64 ---- */

void prim_base64_encode(const void *p, size_t len, char *out)
{
    size_t made;

    *out = '\0'; /* mbedtls writes nothing for no bytes */
    CHECK(mbedtls_base64_encode((unsigned char *)out, (len + 2) / 3 * 4 + 1,
                                &made, p, len) == 0);
}

bool prim_base64_decode(const char *text, size_t len, void *out)
{
    size_t made;

    return mbedtls_base64_decode(out, len / 4 * 3, &made,
                                 (const unsigned char *)text, len) == 0;
}
