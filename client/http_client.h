/* http_client.h: blocking HTTP requests to one endpoint, over libcurl.
 *
 * A request body comes from memory or from a callback. The response body is
 * collected in memory or, for a 2xx status, streamed to a sink. Connections are
 * reused, and all IPv6 and IPv4 addresses of a name are tried. HTTPS uses
 * HTTP/2 if the server supports it. Before it sends a large body, the client
 * waits up to HTTP_EXPECT_WAIT_MS for "100 Continue", so a refused request
 * uploads nothing.
 *
 * Proxies come from http_proxy, https_proxy, all_proxy and no_proxy, as in
 * curl, but are never used for a loopback address. Redirects are not followed,
 * and paths are not normalized, because the signature covers the path.
 *
 * libcurl adds 2 ms to each program start and about 50 us to each request, so
 * `godwit bench` has a small client of its own. The caller must ignore SIGPIPE.
 *
 * Threads: threads may share a client; each request runs on its caller's
 * thread.
 */
#ifndef GODWIT_CLIENT_HTTP_CLIENT_H
#define GODWIT_CLIENT_HTTP_CLIENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "client/http_response.h"

struct err;
struct http_client;
struct http_endpoint;

/* The largest response body that is collected in memory. It is enough for a
 * listing of 1,000 keys, which takes at most 5 MiB. */
#define HTTP_GATHER_MAX ((size_t)16 << 20)
/* The same for a request that is marked as large. It is enough for a receipt
 * that lists 10,000 of the longest keys, which takes at most 90 MiB. */
#define HTTP_GATHER_LARGE_MAX ((size_t)128 << 20)
#define HTTP_EXPECT_MIN ((uint64_t)1 << 20) /* larger bodies send Expect */
/* After waiting this long for "100 Continue", the client sends the body
 * anyway. */
#define HTTP_EXPECT_WAIT_MS 1000
#define HTTP_IDLE_MAX 32 /* connections kept */

/* How a server trusts another store. It fails a request with ERR_UNAVAILABLE if
 * the certificate is bad, because that says nothing about the request. */
struct http_remote_trust {
    /* PEM text with the only certificates to trust, which need not be roots, or
     * "" to use the system's trust store. */
    const char *ca;
    /* Completes the advice "pass the CA's file ..." in error messages. */
    const char *how;
};

/* This text is in the message of every error that a bad certificate causes. */
#define HTTP_BAD_CERTIFICATE ": certificate: "

struct http_client_options {
    const char *endpoint; /* "http://127.0.0.1:9000" */
    /* A PEM file with the certificates to trust, or NULL to use the system's
     * trust store. If @insecure is set, any certificate is accepted. */
    const char *ca_file;
    bool insecure;
    /* Unless NULL, only the holder of this key is trusted, whatever its
     * certificate says: "sha256//" and the base64 of the public key's digest.
     */
    const char *pinned_key;
    const struct http_remote_trust *remote; /* replaces @ca_file, unless NULL */
    bool direct;                            /* ignore the proxy variables */
    /* The time limit for connecting, including the TLS handshake. If this is 0,
     * the limit is 10 s. */
    uint64_t connect_timeout_ms;
    /* A request fails after this long without traffic, which includes the bytes
     * that leave the system's buffer. 0 means 60 s. With @remote, the wait for
     * an answer also grows with the body that was sent. */
    uint64_t stall_timeout_ms;
    /* The time limit for a whole request. 0 means no limit. */
    uint64_t whole_timeout_ms;
};

/* Adds the certificates in the PEM file @path to the system's trust store, for
 * every client of this process that uses that store. Call it before there are
 * other threads. Returns ERR_BAD_INPUT if the file has no certificate. */
int http_client_trust_also(const char *path, struct err *err);

/* Creates a client. Returns ERR_BAD_INPUT if the endpoint or the certificate
 * file is invalid. */
int http_client_new(const struct http_client_options *options,
                    struct http_client **out, struct err *err);
/* Frees the client. Call it only when no request is running. */
void http_client_free(struct http_client *c);
/* Returns the X509_STORE that checks the server, or NULL if nothing does. */
void *http_client_trust(const struct http_client *c);
/* Makes running and future requests fail with ERR_CLOSED within a second. Call
 * it from any thread, to shut down without waiting. */
void http_client_break(struct http_client *c);

const struct http_endpoint *http_client_endpoint(const struct http_client *c);

struct http_request {
    const char *method;
    const char *target; /* "/bucket/key?list-type=2", encoded */
    /* If not NULL, this host and port take the place of the endpoint's. */
    const char *authority;
    /* The client adds Host, Content-Length, Transfer-Encoding, Expect and
     * Connection itself. */
    const struct http_header *headers;
    size_t header_count;

    /* The body is either @body_len bytes at @body, or @body_size bytes that the
     * callback @body_read supplies. */
    const void *body;
    size_t body_len;
    int (*body_read)(void *arg, void *p, size_t max, size_t *len,
                     struct err *err);
    void *body_arg;
    uint64_t body_size;

    /* An optional callback that receives the body of a 2xx response as it
     * arrives. If the callback returns an error code, the request ends with
     * that code. If @sink is NULL, the body is collected in the response. */
    int (*sink)(void *arg, const struct http_response *r, const void *p,
                size_t len, struct err *err);
    void *sink_arg;
    /* If set, it may edit the headers of the response before anyone sees them.
     */
    void (*edit_head)(struct http_response *r);
    bool large; /* collects up to HTTP_GATHER_LARGE_MAX */

    /* libcurl normally resends a request if a reused connection turns out to be
     * dead. With either of these flags, it fails with ERR_CLOSED instead. To
     * make that rare, @once reuses only a connection that was in use a moment
     * ago. A POST always behaves as if @unrepeated were set. */
    bool once, unrepeated;
};

/* Sends a request and receives the response. Any HTTP status counts as success.
 * @response must be empty before the call, and the caller frees it after a
 * success.
 *
 * If a callback fails, its error is returned. The other errors are:
 * - ERR_UNAVAILABLE: nothing was sent.
 * - ERR_DENIED: a certificate is bad.
 * - ERR_LIMIT: the response body is too large to collect in memory.
 * - ERR_CLOSED: the connection ended.
 * - ERR_TIMEOUT: a time limit was reached.
 * - ERR_CORRUPT: the response is malformed.
 *
 * After any of the last three errors, the server may have executed the
 * request. */
int http_client_request(struct http_client *c, const struct http_request *q,
                        struct http_response *response, struct err *err);

#endif
