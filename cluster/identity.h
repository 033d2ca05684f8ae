/* identity.h: this server's keys and certificates, on disk.
 *
 *     DATA/identity/ca.crt       the cluster's certificate authority
 *     DATA/identity/ca.key       the CA's key, only on catalogue servers
 *     DATA/identity/ca-first.crt the CA certificate that the join token pins,
 *                                if ca.crt has since been replaced
 *     DATA/identity/server.key   this server's key, which is never sent out
 *     DATA/identity/server.csr   the certificate request for joining
 *     DATA/identity/server.crt   this server's certificate, which holds the ids
 *                                of the cluster and of the server
 *     DATA/identity/https.key    the S3 port's key, if --tls auto is used
 *     DATA/identity/https.crt    the S3 port's certificate
 *
 * A standalone server also creates a CA when it needs one. If the server later
 * founds a cluster, that CA becomes the cluster's CA.
 *
 * The folder also holds the files "drives" (see own_drives.c) and "servers".
 * Each line of "servers" has the form "<id> <address>", and names a peer to
 * contact while the catalogue is not readable yet. The file "started" has the
 * version of the last program that opened the catalogue (see versions.c).
 *
 * Keys and certificates are PEM files with mode 0600. server.crt is written
 * last, so the identity is complete once that file exists. An interrupted join
 * is repeated with the same key and request, and so gets the same server id.
 *
 * Renewing a certificate keeps the key. Only one file is replaced, so key and
 * certificate still match after a crash. A server that has lost its certificate
 * can repeat its join.
 *
 * Threads: only one thread at a time may use an identity.
 */
#ifndef GODWIT_CLUSTER_IDENTITY_H
#define GODWIT_CLUSTER_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "crypto/tls/pki.h"

struct err;
struct tls_context;

struct identity {
    char *dir;
    uint8_t cluster[PKI_CLUSTER_ID];
    uint32_t server;     /* 0: not joined yet */
    uint64_t generation; /* of its key */
    struct buf ca_cert, ca_first, ca_key, key, request, cert;
    uint64_t from_s, until_s; /* validity of the certificate */
    struct buf https_key, https_cert;
};

/* Reads DATA/identity. If a file is missing, its field in @out stays empty. If
 * server.crt is missing, @out->server is 0. Returns ERR_CORRUPT if a file is
 * damaged or belongs to another cluster; the error message names the file. */
int identity_load(const char *data, struct identity *out, struct err *err);
void identity_free(struct identity *id); /* wipes */
/* Replaces the file @name in the identity's folder with @b, durably. */
int identity_save(const struct identity *id, const char *name,
                  const struct buf *b, struct err *err);

/* Creates the keys and certificates for the first server (id 1) of the new
 * cluster @cluster. Returns the same errors as identity_ca. */
int identity_found(struct identity *id, const uint8_t cluster[PKI_CLUSTER_ID],
                   uint64_t now_s, struct err *err);
/* Creates the CA of @cluster if the CA is missing, and renews the CA's
 * certificate if needed (identity_ca_renew). Returns ERR_CORRUPT if the CA
 * belongs to another cluster or lacks its key or certificate. */
int identity_ca(struct identity *id, const uint8_t cluster[PKI_CLUSTER_ID],
                uint64_t now_s, struct err *err);
/* Renews the CA's certificate if the certificate is invalid at @now_s or
 * expires within a year. The CA's key stays the same. Does nothing if this
 * server lacks the CA's key. In a cluster, one server renews the certificate
 * and sends it to the others. */
int identity_ca_renew(struct identity *id, uint64_t now_s, bool *renewed,
                      struct err *err);
/* Replaces the CA's certificate. Returns ERR_BAD_INPUT, and writes nothing, if
 * @cert is for another key or cluster. */
int identity_ca_take(struct identity *id, const struct buf *cert,
                     struct err *err);
/* Creates a certificate request for the HTTPS port. It first creates the port's
 * key if that is missing. */
int identity_https_request(struct identity *id, struct buf *request,
                           struct err *err);
/* Stores @cert as this server's HTTPS certificate. Returns ERR_BAD_INPUT if
 * @cert is not an HTTPS certificate, or does not match this server's HTTPS
 * key. */
int identity_https_accept(struct identity *id, const struct buf *cert,
                          struct err *err);
/* Creates the key and certificate request for a join, and stores them durably.
 */
int identity_request(struct identity *id, struct err *err);
/* Stores the CA's certificate, the CA's key and this server's own certificate.
 * The server receives these three when it joins. @ca_key may be empty. Returns
 * ERR_BAD_INPUT, and writes nothing, if @cert does not match @ca_cert and this
 * server's key. */
int identity_accept(struct identity *id, const struct buf *ca_cert,
                    const struct buf *ca_key, const struct buf *cert,
                    struct err *err);
/* Replaces the server's certificate. Returns ERR_BAD_INPUT, and writes nothing,
 * if @cert is for another server, key or cluster. Can return ERR_IO. */
int identity_renew(struct identity *id, const struct buf *cert,
                   struct err *err);
/* Creates the TLS context of the cluster port. */
int identity_tls(const struct identity *id, struct tls_context **out,
                 struct err *err);

#endif
