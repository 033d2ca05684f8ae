/* readonly.h: a read-only endpoint that needs no store, for S3 or a web site.
 *
 * It parses, authenticates and answers with the gateway's code, on requests
 * whose store, gateway and loop are NULL. Every S3 request must be signed by
 * its one key. It serves a few applications, and its source blocks, so each
 * connection has a thread.
 *
 * Threads: one starts and stops it. A process has one endpoint (tls_cert.h).
 */
#ifndef GODWIT_GATEWAY_READONLY_H
#define GODWIT_GATEWAY_READONLY_H

#include "gateway/readonly/readonly_source.h"
#include "gateway/s3/buckets/s3_cors.h"

struct readonly;
struct readonly_site;

/* Each also needs one to the source, within the usual 1,024 open files. */
#define READONLY_CONNECTIONS_MAX 200u

struct readonly_options {
    const char *listen;
    char *tls_cert, *tls_key;            /* files; both or neither are NULL */
    const char *access_key, *secret_key; /* A site may do without. */
    /* If this is set, it answers instead of S3, and the rest is unused. */
    const struct readonly_site *site;
    struct s3_cors_list origins; /* whose pages may read the answers */
    bool signs_playlists;        /* see readonly_playlist.h */
    struct readonly_source source;
};

/* Keeps the strings of @o. Returns ERR_BAD_INPUT for an address other than the
 * loopback, unless there are a certificate and a key. */
int readonly_start(const struct readonly_options *o, struct readonly **out,
                   struct err *err);
/* Breaks all connections, and waits for the calls of the source. */
void readonly_stop(struct readonly *e);
/* Such as "http://127.0.0.1:9070". */
const char *readonly_url(const struct readonly *e);

#endif
