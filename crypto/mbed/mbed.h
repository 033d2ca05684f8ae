/* mbed.h: hides the differences between mbedtls 2.28 and 3.6.
 *
 * Godwit's code is written for 3.6. In 2.28 some functions have other names or
 * take no random generator; this header maps them. It includes the headers of
 * mbedtls itself, because the version must be checked before them, and the
 * names mapped after them.
 */
#ifndef GODWIT_CRYPTO_MBED_H
#define GODWIT_CRYPTO_MBED_H

#include <mbedtls/version.h>

#if MBEDTLS_VERSION_MAJOR >= 4
#error "The agent needs mbedtls 3.6 or 2.28, not 4: see docs/start/INSTALL.md"
#endif

#include <mbedtls/chachapoly.h>
#include <mbedtls/ecp.h>
#include <mbedtls/error.h>
#include <mbedtls/gcm.h>
#include <mbedtls/md5.h>
#include <mbedtls/oid.h>
#include <mbedtls/pem.h>
#include <mbedtls/pk.h>
#include <mbedtls/sha256.h>
#include <mbedtls/ssl.h>
#include <mbedtls/x509_crt.h>
#include <mbedtls/x509_csr.h>

/* Before 3.6.3, TLS 1.3 fails with servers that split handshake messages, and
 * 3.6.0 even skips the session's check of the certificate. */
#if defined(MBEDTLS_SSL_PROTO_TLS1_3) && MBEDTLS_VERSION_NUMBER >= 0x03060300
#define MBED_HAS_TLS13 1
#else
#define MBED_HAS_TLS13 0
#endif

#if MBEDTLS_VERSION_MAJOR < 3
#define mbedtls_md5 mbedtls_md5_ret
#define mbedtls_md5_starts mbedtls_md5_starts_ret
#define mbedtls_md5_update mbedtls_md5_update_ret
#define mbedtls_md5_finish mbedtls_md5_finish_ret
#define mbedtls_sha256 mbedtls_sha256_ret
#define mbedtls_sha256_starts mbedtls_sha256_starts_ret
#define mbedtls_sha256_update mbedtls_sha256_update_ret
#define mbedtls_sha256_finish mbedtls_sha256_finish_ret
#define mbedtls_pk_parse_key(key, text, len, password, password_len, rng, arg) \
    mbedtls_pk_parse_key(key, text, len, password, password_len)
#define mbedtls_pk_check_pair(public, private, rng, arg) \
    mbedtls_pk_check_pair(public, private)
#define mbedtls_ssl_conf_min_tls_version(config, version) \
    mbedtls_ssl_conf_min_version(config, MBEDTLS_SSL_MAJOR_VERSION_3, version)
#define mbedtls_ssl_conf_max_tls_version(config, version) \
    mbedtls_ssl_conf_max_version(config, MBEDTLS_SSL_MAJOR_VERSION_3, version)
#define MBEDTLS_SSL_VERSION_TLS1_2 MBEDTLS_SSL_MINOR_VERSION_3
#define MBEDTLS_ERR_SSL_BAD_CERTIFICATE MBEDTLS_ERR_SSL_BAD_HS_CERTIFICATE
#endif

#endif
