#include "crypto/mbed/cipher.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "crypto/mbed/mbed.h"

#if MBEDTLS_VERSION_MAJOR < 4

#include <mbedtls/chachapoly.h>
#include <mbedtls/ecp.h>
#include <mbedtls/gcm.h>

bool cipher_x25519(const uint8_t scalar[PRIM_X25519],
                   const uint8_t u[PRIM_X25519], uint8_t out[PRIM_X25519])
{
    mbedtls_ecp_group group;
    mbedtls_ecp_point point, product;
    mbedtls_mpi d;
    size_t len;
    bool ok;

    mbedtls_ecp_group_init(&group);
    mbedtls_ecp_point_init(&point);
    mbedtls_ecp_point_init(&product);
    mbedtls_mpi_init(&d);
    CHECK(mbedtls_ecp_group_load(&group, MBEDTLS_ECP_DP_CURVE25519) == 0);
    CHECK(mbedtls_mpi_read_binary_le(&d, scalar, PRIM_X25519) == 0);
    CHECK(mbedtls_ecp_point_read_binary(&group, &point, u, PRIM_X25519) == 0);
    ok =
        mbedtls_ecp_mul(&group, &product, &d, &point, mbed_random, NULL) == 0 &&
        mbedtls_ecp_point_write_binary(&group, &product,
                                       MBEDTLS_ECP_PF_UNCOMPRESSED, &len, out,
                                       PRIM_X25519) == 0;
    mbedtls_mpi_free(&d);
    mbedtls_ecp_point_free(&product);
    mbedtls_ecp_point_free(&point);
    mbedtls_ecp_group_free(&group);
    return ok;
}

struct prim_aead {
    enum prim_algorithm algorithm;
    union {
        mbedtls_gcm_context gcm;
        mbedtls_chachapoly_context chachapoly;
    } u;
};

static void aead_init(struct prim_aead *a, enum prim_algorithm algorithm)
{
    CHECK(algorithm == PRIM_AES_256_GCM || algorithm == PRIM_CHACHA20_POLY1305);
    a->algorithm = algorithm;
    if (algorithm == PRIM_AES_256_GCM) {
        mbedtls_gcm_init(&a->u.gcm);
    } else {
        mbedtls_chachapoly_init(&a->u.chachapoly);
    }
}

static void aead_close(struct prim_aead *a)
{
    if (a->algorithm == PRIM_AES_256_GCM) {
        mbedtls_gcm_free(&a->u.gcm); /* wipes */
    } else {
        mbedtls_chachapoly_free(&a->u.chachapoly); /* wipes */
    }
}

void prim_aead_set_key(struct prim_aead *a, const uint8_t key[PRIM_KEY])
{
    if (a->algorithm == PRIM_AES_256_GCM) {
        CHECK(mbedtls_gcm_setkey(&a->u.gcm, MBEDTLS_CIPHER_ID_AES, key,
                                 8 * PRIM_KEY) == 0);
    } else {
        CHECK(mbedtls_chachapoly_setkey(&a->u.chachapoly, key) == 0);
    }
}

struct prim_aead *prim_aead_new(enum prim_algorithm algorithm,
                                const uint8_t key[PRIM_KEY])
{
    struct prim_aead *a = mem_alloc(sizeof *a);

    aead_init(a, algorithm);
    prim_aead_set_key(a, key);
    return a;
}

void prim_aead_free(struct prim_aead *a)
{
    if (a == NULL) {
        return;
    }
    aead_close(a);
    free(a);
}

void prim_aead_seal(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                    const void *ad, size_t ad_len, const void *in, size_t len,
                    void *out)
{
    uint8_t tag[PRIM_TAG];

    if (a->algorithm == PRIM_AES_256_GCM) {
        CHECK(mbedtls_gcm_crypt_and_tag(&a->u.gcm, MBEDTLS_GCM_ENCRYPT, len,
                                        nonce, PRIM_NONCE, ad, ad_len, in, out,
                                        sizeof tag, tag) == 0);
    } else {
        CHECK(mbedtls_chachapoly_encrypt_and_tag(
                  &a->u.chachapoly, len, nonce, ad, ad_len, in, out, tag) == 0);
    }
    memcpy((uint8_t *)out + len, tag, sizeof tag);
}

bool cipher_open(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                 const void *ad, size_t ad_len, const uint8_t *in, size_t len,
                 void *out)
{
    if (a->algorithm == PRIM_AES_256_GCM) {
        return mbedtls_gcm_auth_decrypt(&a->u.gcm, len, nonce, PRIM_NONCE, ad,
                                        ad_len, in + len, PRIM_TAG, in,
                                        out) == 0;
    }
    return mbedtls_chachapoly_auth_decrypt(&a->u.chachapoly, len, nonce, ad,
                                           ad_len, in + len, in, out) == 0;
}

#endif
