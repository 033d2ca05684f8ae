/* s3_sign.h: makes and checks signatures of AWS Signature Version 4, for S3.
 *
 * The agent signs the method, the path, the query, Host, every field x-amz-*,
 * and the body's SHA-256.
 *
 * Source: AWS "Create a signed AWS API request". Threads: any.
 */
#ifndef GODWIT_EDGE_S3_SIGN_H
#define GODWIT_EDGE_S3_SIGN_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct err;
struct http_head;

#define S3_SIGN_ALGORITHM "AWS4-HMAC-SHA256"

struct s3_keys {
    char *access, *secret, *region;
};

/* Two lines of a file: the access key, the secret key. ERR_BAD_INPUT, and what
 * stored_text_read gives. */
int s3_keys_read(const char *path, const char *region, struct s3_keys *out,
                 struct err *err);
void s3_keys_free(struct s3_keys *k); /* wipes */

struct s3_sign_request {
    const char *method;
    const char *path;   /* escaped, with its query */
    const char *host;   /* as in the field Host */
    const char *fields; /* lines that end in CR LF; NULL: none */
    const void *body;
    size_t body_len;
    uint64_t time_ms;
};
/* Append the request's fields and those that sign it, as lines. */
void s3_sign(const struct s3_keys *k, const struct s3_sign_request *r,
             struct buf *out);

/* Returns true if the field Authorization of @h has a signature of that request
 * by @secret. Any access key and any region will do. So will any time, because
 * a device's clock may be unset. The caller compares the body with the field
 * x-amz-content-sha256. */
[[nodiscard]] bool s3_sign_matches(const struct http_head *h,
                                   const char *secret);

#endif
