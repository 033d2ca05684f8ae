/* sigv4.h: creates and verifies AWS Signature Version 4, as pure functions.
 *
 * It covers signatures in headers, presigned URLs, and the chunks and trailers
 * of aws-chunked streams. The caller passes the current time. For services
 * other than S3, such as STS, the caller also passes the service's name and the
 * body's hash. As S3 requires, the path is decoded once and encoded once, and
 * "//" and ".." are not normalized.
 *
 * Source: AWS "Authenticating Requests (AWS Signature Version 4)": header,
 * query string, "Signature calculations for the authorization header:
 * transferring payload in multiple chunks", and its trailer variant.
 * Threads: any; sigv4_keys has its own lock.
 */
#ifndef GODWIT_CRYPTO_REQUESTS_SIGV4_H
#define GODWIT_CRYPTO_REQUESTS_SIGV4_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;

#define SIGV4_SKEW_MAX_MS ((uint64_t)15 * 60 * 1000)
#define SIGV4_EXPIRES_MAX_S 604800 /* seven days */
#define SIGV4_ACCESS_KEY_MAX 128
#define SIGV4_SIGNATURE_HEX 64
/* What is signed in the place of a body that is not signed, or is empty. */
#define SIGV4_UNSIGNED "UNSIGNED-PAYLOAD"
#define SIGV4_EMPTY_SHA256 \
    "e3b0c44298fc1c149afbf4c8996fb92427ae41e4649b934ca495991b7852b855"
/* The maximum length of the SignedHeaders list, in bytes. A request has at most
 * 8 KiB of headers. Each name in the list appears a second time as the name of
 * a header, so the list can take up at most half of those 8 KiB. */
#define SIGV4_SIGNED_HEADERS_MAX 4096

struct sigv4_header {
    const char *name; /* any case */
    const char *value;
};

struct sigv4_request {
    const char *method;
    /* The URL's path exactly as it was sent, without the query string. */
    const char *path;
    /* The query string exactly as it was sent, without the leading '?'. It is
     * "" if the URL has no query. */
    const char *query;
    const struct sigv4_header *headers;
    size_t header_count;
    /* The service that the credential scope must name; NULL means "s3". */
    const char *service;
    /* The body's SHA-256 in hex. Set it for services that do not use the header
     * x-amz-content-sha256. If this field is NULL, the request must have that
     * header. */
    const char *body_sha256;
    /* If true, the credential scope may have an empty region, which is what
     * MinIO's tools send. */
    bool regionless;
};

enum sigv4_payload {
    /* The request states the SHA-256 of its body, and the body must match that
     * hash (the field payload_sha256). */
    SIGV4_PAYLOAD_SHA256,
    SIGV4_PAYLOAD_UNSIGNED,         /* UNSIGNED-PAYLOAD */
    SIGV4_PAYLOAD_CHUNKED,          /* STREAMING-AWS4-HMAC-SHA256-PAYLOAD */
    SIGV4_PAYLOAD_CHUNKED_TRAILER,  /* ...-PAYLOAD-TRAILER */
    SIGV4_PAYLOAD_UNSIGNED_TRAILER, /* STREAMING-UNSIGNED-PAYLOAD-TRAILER */
};

/* The result of parsing or verifying a signature. The comments name the S3
 * error code to which the gateway maps each failure. */
enum sigv4_status {
    SIGV4_OK,
    SIGV4_ANONYMOUS,  /* no signature at all */
    SIGV4_MALFORMED,  /* AuthorizationHeaderMalformed,
                         AuthorizationQueryParametersError */
    SIGV4_BAD_SCHEME, /* InvalidArgument: another signature scheme */
    SIGV4_BAD_DATE,   /* AccessDenied: date missing or invalid */
    SIGV4_BAD_REGION, /* AuthorizationHeaderMalformed: wrong region */
    /* AccessDenied: the Host header or an x-amz-* header is not signed. */
    SIGV4_UNSIGNED_HEADER,
    SIGV4_BAD_PAYLOAD, /* InvalidArgument: bad x-amz-content-sha256 */
    SIGV4_SKEWED,      /* RequestTimeTooSkewed */
    SIGV4_NOT_YET,     /* AccessDenied: presigned URL not yet valid */
    SIGV4_EXPIRED,     /* AccessDenied: Request has expired */
    SIGV4_MISMATCH,    /* SignatureDoesNotMatch */
};

struct sigv4_auth {
    bool presigned;
    char access_key[SIGV4_ACCESS_KEY_MAX + 1];
    char date[9]; /* the date in the credential scope, such as 20261123 */
    char region[64];
    char service[16];
    uint64_t time_ms;
    /* How long a presigned URL stays valid after time_ms. */
    uint64_t expires_ms;
    char signature[SIGV4_SIGNATURE_HEX + 1];
    enum sigv4_payload payload;
    char payload_text[72]; /* x-amz-content-sha256 as sent */
    uint8_t payload_sha256[32];
    /* True if a presigned request has an x-amz-content-sha256 header that is
     * not signed. The signature is then computed over "UNSIGNED-PAYLOAD"
     * instead of payload_text. */
    bool payload_not_signed;
    /* The names of the signed headers, joined by ';'. This field comes last
     * because it is large. */
    char signed_headers[SIGV4_SIGNED_HEADERS_MAX + 1];
};

/* Returns true if the body is aws-chunked (crypto/requests/aws_chunked.h). */
static inline bool sigv4_is_streaming(const struct sigv4_auth *a)
{
    return a->payload == SIGV4_PAYLOAD_CHUNKED ||
           a->payload == SIGV4_PAYLOAD_CHUNKED_TRAILER ||
           a->payload == SIGV4_PAYLOAD_UNSIGNED_TRAILER;
}

/* Finds and parses the signature of @r. An error message names the invalid
 * field and the reason.
 *
 * The signature of a presigned URL normally covers the text "UNSIGNED-PAYLOAD"
 * instead of the body's hash. If the request has X-Amz-Content-Sha256 as a
 * query parameter or a signed header, the signature covers that value instead.
 *
 * A presigned request may also send X-Amz-Content-Sha256 as an unsigned header.
 * The body must then still match the hash in that header. An unsigned value
 * that starts with "STREAMING-" is refused. */
enum sigv4_status sigv4_parse(const struct sigv4_request *r,
                              struct sigv4_auth *out, struct err *err);

/* Parses the value of x-amz-content-sha256 into @a. */
enum sigv4_status sigv4_parse_payload(const char *text, struct sigv4_auth *a,
                                      struct err *err);

/* Verifies the scope, time and signature that sigv4_parse found. The scope must
 * name @region. @signing_key comes from sigv4_signing_key for that scope. */
enum sigv4_status sigv4_verify(const struct sigv4_request *r,
                               const struct sigv4_auth *auth,
                               const char *region,
                               const uint8_t signing_key[32], uint64_t now_ms,
                               struct err *err);

void sigv4_signing_key(const char *secret, const char *date, const char *region,
                       const char *service, uint8_t out[32]);

/* A small cache of signing keys, which saves four HMACs per request. A cached
 * key is returned only if it was derived from the same secret that the caller
 * passes. */
struct sigv4_keys;
struct sigv4_keys *sigv4_keys_new(void);
void sigv4_keys_free(struct sigv4_keys *k); /* wipes */
void sigv4_keys_get(struct sigv4_keys *keys, const char *access_key,
                    const char *secret, const char *date, const char *region,
                    const char *service, uint8_t out[32]);

/* Computes the signature of one chunk of an aws-chunked body. On entry,
 * @previous holds the previous chunk's signature, or the request's signature
 * for the first chunk. On return, it holds this chunk's signature. */
void sigv4_chunk_signature(const struct sigv4_auth *auth,
                           const uint8_t signing_key[32],
                           char previous[SIGV4_SIGNATURE_HEX + 1],
                           const uint8_t chunk_sha256[32]);
/* Computes the signature of the trailers. @trailer holds one line
 * "name:value\n" for each trailer, in the order in which they were sent. */
void sigv4_trailer_signature(const struct sigv4_auth *auth,
                             const uint8_t signing_key[32],
                             char previous[SIGV4_SIGNATURE_HEX + 1],
                             const void *trailer, size_t len);

/* Signs the request @r for a client, and appends the value of its Authorization
 * header to @out. All headers of @r are signed. They must include Host and
 * X-Amz-Date. They must also include X-Amz-Content-Sha256, unless
 * @r->body_sha256 is set. */
void sigv4_sign(const struct sigv4_request *r, const char *access_key,
                const char *secret, const char *region, uint64_t time_ms,
                struct buf *out);
/* Appends the query string of a presigned URL for @r to @out: first @r->query,
 * then the signature's parameters ("X-Amz-Algorithm=..."). Host must be the
 * only header of @r. */
void sigv4_presign(const struct sigv4_request *r, const char *access_key,
                   const char *secret, const char *region, uint64_t time_ms,
                   uint64_t expires_s, struct buf *out);

#endif
