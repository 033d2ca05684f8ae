/* mbed.h: hides the differences between mbedtls 2.28, 3.6 and 4.
 *
 * Godwit's code is written for 3.6. In the other versions, some functions have
 * other names or take no random generator; this header maps them. It includes
 * the headers of mbedtls itself, because the names must be mapped after them.
 *
 * Threads: one, because mbedtls is usually built without locks for its keys.
 */
#ifndef GODWIT_CRYPTO_MBED_H
#define GODWIT_CRYPTO_MBED_H

#include <stdbool.h>

#include <mbedtls/error.h>
#include <mbedtls/md.h>
#include <mbedtls/oid.h>
#include <mbedtls/pem.h>
#include <mbedtls/pk.h>
#include <mbedtls/ssl.h>
#include <mbedtls/version.h>
#include <mbedtls/x509_crt.h>
#include <mbedtls/x509_csr.h>

/* Before 3.6.3, TLS 1.3 fails with servers that split handshake messages, and
 * 3.6.0 even skips the session's check of the certificate. */
#if defined(MBEDTLS_SSL_PROTO_TLS1_3) && MBEDTLS_VERSION_NUMBER >= 0x03060300
#define MBED_HAS_TLS13 1
#else
#define MBED_HAS_TLS13 0
#endif

#if MBEDTLS_VERSION_MAJOR != 3
#define mbedtls_pk_parse_key(key, text, len, password, password_len, rng, arg) \
    mbedtls_pk_parse_key(key, text, len, password, password_len)
#endif

#if MBEDTLS_VERSION_MAJOR < 3
#define mbedtls_pk_check_pair(public, private, rng, arg) \
    mbedtls_pk_check_pair(public, private)
#define mbedtls_ssl_conf_min_tls_version(config, version) \
    mbedtls_ssl_conf_min_version(config, MBEDTLS_SSL_MAJOR_VERSION_3, version)
#define mbedtls_ssl_conf_max_tls_version(config, version) \
    mbedtls_ssl_conf_max_version(config, MBEDTLS_SSL_MAJOR_VERSION_3, version)
#define MBEDTLS_SSL_VERSION_TLS1_2 MBEDTLS_SSL_MINOR_VERSION_3
#define MBEDTLS_ERR_SSL_BAD_CERTIFICATE MBEDTLS_ERR_SSL_BAD_HS_CERTIFICATE
#endif

#if MBEDTLS_VERSION_MAJOR >= 4
#define mbedtls_ssl_conf_rng(config, rng, arg) ((void)0)
#define mbedtls_x509write_csr_pem(csr, out, size, rng, arg) \
    mbedtls_x509write_csr_pem(csr, out, size)
#endif

/* Call this before any other function of mbedtls. Repeated calls are cheap. */
void mbed_start(void);
/* Is base/rng.h, in the form in which mbedtls takes a generator. */
int mbed_random(void *unused, unsigned char *out, size_t len);
/* Fills the empty @key with a new P-256 key, or returns an error of mbedtls. */
int mbed_generate_p256(mbedtls_pk_context *key);
bool mbed_is_elliptic(const mbedtls_pk_context *private_key);
bool mbed_is_pair(mbedtls_pk_context *public_key,
                  mbedtls_pk_context *private_key);
/* Is mbedtls_ssl_read, but passes over the session tickets of TLS 1.3. */
int mbed_read(mbedtls_ssl_context *ssl, void *p, size_t len);

#endif
