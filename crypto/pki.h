/* pki.h: the cluster's own certificate authority.
 *
 * A cluster has one CA (ECDSA P-256, 20 years), made at its first start; each
 * server has a key that never leaves it and a certificate (90 days, renewed by
 * cluster/renew.c) that names cluster and server. Before the CA's certificate
 * expires, it is replaced by a new one for the same key (cluster/ca.c).
 *
 * Clocks may be wrong when a certificate is issued or checked. So the CA is
 * valid from the year 2000, and other certificates from 90 days before they are
 * issued. If the clock is earlier than PKI_FLOOR_S, expiry is calculated from
 * PKI_FLOOR_S. Servers and devices of this version ignore the CA's end date
 * (x509_dates.h). They also ignore all start dates, which add no security when
 * only one CA is trusted.
 *
 *     of        subject                               good for
 *     a server  O = <cluster id, 32 hex>, CN = server-<id>   both ends of TLS
 *     a device  ...                       CN = device-<number>   a client only
 *     https     ...                       CN = https             a server only
 *
 * One kind cannot pass for another, because both the name and the key usage are
 * checked. A device is identified by its number and key; the catalogue says
 * whether it has been revoked.
 *
 * Join tokens pin the CA, so a joining server need not trust the network. A
 * device's enrolment code has the same form, with the prefix gwe1:
 *
 *     gwj1.<43 base64url: SHA-256 of the CA's certificate in DER>
 *         .<22 base64url: 16 bytes of secret>
 *
 * The catalogue keeps only the SHA-256 of the secret. Keys and certificates are
 * PEM in struct buf, without a NUL at the end; wipe keys with buf_wipe.
 * Source: RFC 5280, RFC 2986 (requests).
 * Threads: any. The only state is a parsed copy of the CA key used last.
 */
#ifndef GODWIT_CRYPTO_PKI_H
#define GODWIT_CRYPTO_PKI_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define PKI_CLUSTER_ID 16
#define PKI_FINGERPRINT 32
#define PKI_PEM_MAX ((size_t)16 << 10)
#define PKI_CERT_DAYS 90
/* Device certificates last longer: a device may be offline for months, and can
 * be revoked at once. */
#define PKI_DEVICE_DAYS 365
#define PKI_NAMES_MAX 32 /* addresses and names of an https server */
#define PKI_TOKEN_SECRET 16
#define PKI_SECRET_TEXT 23 /* base64url of the secret, with its NUL */
#define PKI_TOKEN_TEXT 72  /* with its NUL */

/* 2026-01-01. A clock that shows an earlier time is treated as not set. */
#define PKI_FLOOR_S ((uint64_t)1767225600)

/* Creates a CA key and certificate. @now_s is in seconds since 1970. */
int pki_ca_new(const uint8_t cluster[PKI_CLUSTER_ID], uint64_t now_s,
               struct buf *key, struct buf *cert, struct err *err);
/* Issues a new certificate for the existing CA key, so certificates issued
 * earlier stay valid. Returns ERR_BAD_INPUT if @key is invalid. */
int pki_ca_again(const struct buf *key, const uint8_t cluster[PKI_CLUSTER_ID],
                 uint64_t now_s, struct buf *cert, struct err *err);
/* Creates a server's key and certificate request. The issuer ignores the names
 * in the request and chooses its own. */
int pki_request_new(struct buf *key, struct buf *request, struct err *err);
/* Creates a request for an existing key. Returns ERR_BAD_INPUT unless it is a
 * P-256 key. */
int pki_request_again(const struct buf *key, struct buf *request,
                      struct err *err);
/* Issues a server's certificate. Returns ERR_BAD_INPUT if the request is
 * malformed, exceeds PKI_PEM_MAX, has no P-256 key, or is not signed by that
 * key. */
int pki_issue(const struct buf *ca_key, const struct buf *ca_cert,
              const void *request, size_t request_len, uint32_t server,
              uint64_t now_s, struct buf *cert, struct err *err);

/* Like pki_issue, for the device @number, which is greater than 0. */
int pki_issue_device(const struct buf *ca_key, const struct buf *ca_cert,
                     const void *request, size_t request_len, uint64_t number,
                     uint64_t now_s, struct buf *cert, struct err *err);
/* Like pki_issue, for an HTTPS port. @names are addresses ("::1") or host names
 * ("*.s3.example.org"); anything else gives ERR_BAD_INPUT. */
int pki_issue_https(const struct buf *ca_key, const struct buf *ca_cert,
                    const void *request, size_t request_len,
                    const char *const *names, size_t count, uint64_t now_s,
                    struct buf *cert, struct err *err);
/* Signs a device policy (fleet/edge_policy.h) with the CA's key. Appends the
 * DER-encoded ECDSA SHA-256 signature of PKI_POLICY_DOMAIN and the bytes.
 * Returns ERR_BAD_INPUT if @ca_key is invalid. */
#define PKI_POLICY_DOMAIN "godwit edge policy 1\n"
#define PKI_SIGNATURE_MAX 80
int pki_sign_policy(const struct buf *ca_key, const void *p, size_t len,
                    struct buf *signature, struct err *err);
/* Returns ERR_DENIED unless this CA signed exactly these bytes. */
int pki_verify_policy(const struct buf *ca_cert, const void *p, size_t len,
                      const void *signature, size_t signature_len,
                      struct err *err);
/* Creates a P-256 key for pki_sign. @point gets its public X and Y. */
#define PKI_POINT 64
void pki_key_new(struct buf *key, uint8_t point[PKI_POINT]);
/* Appends the DER-encoded ECDSA SHA-256 signature of the bytes. Returns
 * ERR_BAD_INPUT unless @key is a P-256 key. */
int pki_sign(const struct buf *key, const void *p, size_t len,
             struct buf *signature, struct err *err);
/* Returns true if @name is an IP address or host name that an HTTPS certificate
 * can contain. */
bool pki_name_ok(const char *name);

struct pki_cert {
    uint8_t cluster[PKI_CLUSTER_ID];
    uint32_t server; /* server id; 0 for other kinds */
    uint64_t not_before_s, not_after_s;
    uint8_t fingerprint[PKI_FINGERPRINT]; /* SHA-256 of the DER */
    uint64_t device;                      /* device number; 0 for other kinds */
    bool ca, https; /* whether it is a CA certificate, or one for HTTPS */
    uint8_t key[PKI_FINGERPRINT]; /* the result of pki_key_fingerprint */
};
/* Parses a certificate. Returns ERR_BAD_INPUT unless it is of a kind listed
 * above. */
int pki_cert_read(const void *pem, size_t len, struct pki_cert *out,
                  struct err *err);
/* Returns true if a certificate with these dates is valid at @now_s. */
bool pki_is_good(uint64_t not_before_s, uint64_t not_after_s, uint64_t now_s);
/* Returns true if a server's certificate is invalid or in the last third of its
 * 90 days. */
bool pki_renewal_due(uint64_t not_before_s, uint64_t not_after_s,
                     uint64_t now_s);
/* Checks that a DER certificate was issued by this CA to a device of its
 * cluster, and is valid at @now_s. ERR_DENIED gives the reason if not. */
int pki_device_verify(const struct buf *ca_cert, const void *der, size_t len,
                      uint64_t now_s, struct pki_cert *out, struct err *err);
/* Computes the SHA-256 of the public key (SubjectPublicKeyInfo in DER) of a
 * certificate or a correctly signed request. Returns ERR_BAD_INPUT if @pem is
 * neither. */
int pki_key_fingerprint(const void *pem, size_t len,
                        uint8_t out[PKI_FINGERPRINT], struct err *err);

struct pki_token {
    uint8_t ca[PKI_FINGERPRINT];
    uint8_t secret[PKI_TOKEN_SECRET];
};
void pki_token_new(const uint8_t ca[PKI_FINGERPRINT], struct pki_token *out);
void pki_token_format(const struct pki_token *t, char out[PKI_TOKEN_TEXT]);
/* Parses a join token. ERR_BAD_INPUT gives the reason, but never quotes the
 * token. */
int pki_token_parse(const char *text, struct pki_token *out, struct err *err);

/* A device's enrolment code is a token with a different prefix. */
void pki_code_format(const struct pki_token *t, char out[PKI_TOKEN_TEXT]);
int pki_code_parse(const char *text, struct pki_token *out, struct err *err);
/* Format and parse only the secret, which is what a device sends. */
void pki_secret_format(const uint8_t secret[PKI_TOKEN_SECRET],
                       char out[PKI_SECRET_TEXT]);
bool pki_secret_parse(const char *text, uint8_t out[PKI_TOKEN_SECRET]);
/* Formats a key for encrypting object names (crypto/seal_name.h). The text is
 * appended to an enrolment code after a '.', and is never sent to a server. */
#define PKI_NAMES_TEXT 44 /* with its NUL */
void pki_names_format(const uint8_t key[32], char out[PKI_NAMES_TEXT]);

#endif
