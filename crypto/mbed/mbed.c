#include "crypto/mbed/mbed.h"

#ifdef MBEDTLS_USE_PSA_CRYPTO
#include <psa/crypto.h>
#endif

#include "base/check.h"
#include "base/rng.h"

int mbed_random(void *unused, unsigned char *out, size_t len)
{
    (void)unused;
    rng_bytes(out, len);
    return 0;
}

#ifdef MBEDTLS_PSA_CRYPTO_EXTERNAL_RNG
psa_status_t mbedtls_psa_external_get_random(
    mbedtls_psa_external_random_context_t *context, uint8_t *out, size_t size,
    size_t *len)
{
    (void)context;
    rng_bytes(out, size);
    *len = size;
    return PSA_SUCCESS;
}
#endif

#if MBEDTLS_VERSION_MAJOR >= 4

void mbed_start(void)
{
    CHECK(psa_crypto_init() == PSA_SUCCESS);
}

int mbed_generate_p256(mbedtls_pk_context *key)
{
    psa_key_attributes_t kind = psa_key_attributes_init();
    psa_key_id_t id = 0;
    int rc;

    mbed_start();
    psa_set_key_type(&kind, PSA_KEY_TYPE_ECC_KEY_PAIR(PSA_ECC_FAMILY_SECP_R1));
    psa_set_key_bits(&kind, 256);
    psa_set_key_usage_flags(&kind, PSA_KEY_USAGE_EXPORT);
    rc = psa_generate_key(&kind, &id);
    if (rc != PSA_SUCCESS) {
        return rc;
    }
    rc = mbedtls_pk_copy_from_psa(id, key);
    psa_destroy_key(id);
    return rc;
}

bool mbed_is_elliptic(const mbedtls_pk_context *private_key)
{
    psa_key_attributes_t kind = psa_key_attributes_init();

    return mbedtls_pk_get_psa_attributes(private_key, PSA_KEY_USAGE_SIGN_HASH,
                                         &kind) == 0 &&
           PSA_KEY_TYPE_IS_ECC(psa_get_key_type(&kind));
}

/* In 4.1.0, mbedtls_pk_check_pair refuses every RSA key from a PKCS#8 file. */
bool mbed_is_pair(mbedtls_pk_context *public_key,
                  mbedtls_pk_context *private_key)
{
    static const uint8_t hash[32] = {1};
    uint8_t signature[MBEDTLS_PK_SIGNATURE_MAX_SIZE];
    size_t len = 0;

    return mbedtls_pk_sign(private_key, MBEDTLS_MD_SHA256, hash, sizeof hash,
                           signature, sizeof signature, &len) == 0 &&
           mbedtls_pk_verify(public_key, MBEDTLS_MD_SHA256, hash, sizeof hash,
                             signature, len) == 0;
}

int mbed_read(mbedtls_ssl_context *ssl, void *p, size_t len)
{
    int rc;

    do {
        rc = mbedtls_ssl_read(ssl, p, len);
    } while (rc == MBEDTLS_ERR_SSL_RECEIVED_NEW_SESSION_TICKET);
    return rc;
}

#else

/* Before version 4, TLS 1.3 starts PSA by itself. Nothing else needs it, unless
 * the library was built to use it for keys, certificates and TLS 1.2. */
void mbed_start(void)
{
#ifdef MBEDTLS_USE_PSA_CRYPTO
    CHECK(psa_crypto_init() == PSA_SUCCESS);
#endif
}

int mbed_generate_p256(mbedtls_pk_context *key)
{
    int rc = mbedtls_pk_setup(key, mbedtls_pk_info_from_type(MBEDTLS_PK_ECKEY));

    if (rc != 0) {
        return rc;
    }
    return mbedtls_ecp_gen_key(MBEDTLS_ECP_DP_SECP256R1, mbedtls_pk_ec(*key),
                               mbed_random, NULL);
}

bool mbed_is_elliptic(const mbedtls_pk_context *private_key)
{
    return mbedtls_pk_can_do(private_key, MBEDTLS_PK_ECKEY);
}

bool mbed_is_pair(mbedtls_pk_context *public_key,
                  mbedtls_pk_context *private_key)
{
    return mbedtls_pk_check_pair(public_key, private_key, mbed_random, NULL) ==
           0;
}

int mbed_read(mbedtls_ssl_context *ssl, void *p, size_t len)
{
    return mbedtls_ssl_read(ssl, p, len);
}

#endif
