/* identity.h: this server's keys and certificates, on disk.
 *
 *     DATA/identity/ca.crt       the cluster's certificate authority
 *     DATA/identity/ca.key       its key; servers that keep the catalogue only
 *     DATA/identity/ca-first.crt the CA certificate that the join token pins,
 *                                if ca.crt has since been replaced
 *     DATA/identity/server.key   this server's key; never leaves it
 *     DATA/identity/server.csr   the request made with it, to join
 *     DATA/identity/server.crt   its certificate, which names cluster and id
 *     DATA/identity/https.key    key of the S3 port, with --tls auto
 *     DATA/identity/https.crt    its certificate
 *
 * A standalone server also creates a CA when it needs one. If it later founds a
 * cluster, that CA becomes the cluster's.
 *
 * The folder also has the files "drives" (own_drives.c) and "servers", whose
 * "<id> <address>" lines name the peers to call before the catalogue is
 * readable.
 *
 * Keys and certificates are PEM files with mode 0600. server.crt is written
 * last and completes the identity. An interrupted join is repeated with the
 * same key and request, and so yields the same server.
 *
 * Renewal keeps the key, so only one file is replaced and a crash always leaves
 * a matching pair. A server that lost its certificate can repeat its join.
 *
 * Threads: one at a time.
 */
#ifndef GODWIT_CLUSTER_IDENTITY_H
#define GODWIT_CLUSTER_IDENTITY_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"
#include "crypto/pki.h"

struct err;
struct tls_context;

struct identity {
    char *dir;
    uint8_t cluster[PKI_CLUSTER_ID];
    uint32_t server; /* 0: not joined yet */
    struct buf ca_cert, ca_first, ca_key, key, request, cert;
    uint64_t from_s, until_s; /* validity of the certificate */
    struct buf https_key, https_cert;
};

/* Reads DATA/identity. If files are missing, their fields stay empty and
 * @out->server is 0. Returns ERR_CORRUPT, naming the file, if one is damaged or
 * belongs to another cluster. */
int identity_load(const char *data, struct identity *out, struct err *err);
void identity_free(struct identity *id); /* wipes */

/* Creates the identity of server 1 of the new cluster @cluster. Returns the
 * errors of identity_ca. */
int identity_found(struct identity *id, const uint8_t cluster[PKI_CLUSTER_ID],
                   uint64_t now_s, struct err *err);
/* Creates the CA of @cluster if it is missing, and renews its certificate if
 * needed (identity_ca_renew). Returns ERR_CORRUPT if the CA belongs to another
 * cluster or lacks its key or certificate. */
int identity_ca(struct identity *id, const uint8_t cluster[PKI_CLUSTER_ID],
                uint64_t now_s, struct err *err);
/* Issues a new CA certificate for the same key if the current one is invalid at
 * @now_s or expires within a year, and this server has the key. In a cluster
 * one server does this and sends the result to the others. */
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
/* Stores the HTTPS certificate. Returns ERR_BAD_INPUT if it is not an HTTPS
 * certificate for this key. */
int identity_https_accept(struct identity *id, const struct buf *cert,
                          struct err *err);
/* Creates the key and certificate request for a join, and stores them durably.
 */
int identity_request(struct identity *id, struct err *err);
/* Stores the answer to a join. @ca_key may be empty. Returns ERR_BAD_INPUT, and
 * writes nothing, if the parts do not match. */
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
