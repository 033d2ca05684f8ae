#include "crypto/mbed/cipher.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "crypto/mbed/mbed.h"

#if MBEDTLS_VERSION_MAJOR >= 4

_Static_assert(PRIM_KEY == PRIM_X25519, "import_key takes both");

static psa_key_id_t import_key(psa_key_type_t type, psa_algorithm_t algorithm,
                               psa_key_usage_t usage,
                               const uint8_t key[PRIM_KEY])
{
    psa_key_attributes_t kind = psa_key_attributes_init();
    psa_key_id_t id = 0;

    mbed_start();
    psa_set_key_type(&kind, type);
    psa_set_key_algorithm(&kind, algorithm);
    psa_set_key_usage_flags(&kind, usage);
    CHECK(psa_import_key(&kind, key, PRIM_KEY, &id) == PSA_SUCCESS);
    return id;
}

bool cipher_x25519(const uint8_t scalar[PRIM_X25519],
                   const uint8_t u[PRIM_X25519], uint8_t out[PRIM_X25519])
{
    psa_key_id_t key =
        import_key(PSA_KEY_TYPE_ECC_KEY_PAIR(PSA_ECC_FAMILY_MONTGOMERY),
                   PSA_ALG_ECDH, PSA_KEY_USAGE_DERIVE, scalar);
    size_t len = 0;
    psa_status_t status = psa_raw_key_agreement(
        PSA_ALG_ECDH, key, u, PRIM_X25519, out, PRIM_X25519, &len);

    psa_destroy_key(key);
    return status == PSA_SUCCESS && len == PRIM_X25519;
}

struct prim_aead {
    psa_algorithm_t algorithm;
    psa_key_id_t key;
};

void prim_aead_set_key(struct prim_aead *a, const uint8_t key[PRIM_KEY])
{
    psa_destroy_key(a->key); /* It accepts 0. */
    a->key = import_key(
        a->algorithm == PSA_ALG_GCM ? PSA_KEY_TYPE_AES : PSA_KEY_TYPE_CHACHA20,
        a->algorithm, PSA_KEY_USAGE_ENCRYPT | PSA_KEY_USAGE_DECRYPT, key);
}

struct prim_aead *prim_aead_new(enum prim_algorithm algorithm,
                                const uint8_t key[PRIM_KEY])
{
    struct prim_aead *a = mem_alloc(sizeof *a);

    CHECK(algorithm == PRIM_AES_256_GCM || algorithm == PRIM_CHACHA20_POLY1305);
    a->algorithm =
        algorithm == PRIM_AES_256_GCM ? PSA_ALG_GCM : PSA_ALG_CHACHA20_POLY1305;
    prim_aead_set_key(a, key);
    return a;
}

void prim_aead_free(struct prim_aead *a)
{
    if (a != NULL) {
        psa_destroy_key(a->key);
        free(a);
    }
}

void prim_aead_seal(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                    const void *ad, size_t ad_len, const void *in, size_t len,
                    void *out)
{
    size_t sealed = 0;

    CHECK(psa_aead_encrypt(a->key, a->algorithm, nonce, PRIM_NONCE, ad, ad_len,
                           in, len, out, len + PRIM_TAG,
                           &sealed) == PSA_SUCCESS);
}

bool cipher_open(struct prim_aead *a, const uint8_t nonce[PRIM_NONCE],
                 const void *ad, size_t ad_len, const uint8_t *in, size_t len,
                 void *out)
{
    size_t opened = 0;
    psa_status_t status =
        psa_aead_decrypt(a->key, a->algorithm, nonce, PRIM_NONCE, ad, ad_len,
                         in, len + PRIM_TAG, out, len, &opened);

    /* A lack of memory must not pass for damaged data. */
    CHECK(status == PSA_SUCCESS || status == PSA_ERROR_INVALID_SIGNATURE);
    return status == PSA_SUCCESS;
}

#endif
