/* canonical.h: builds and hashes the canonical request of SigV4.
 *
 *     METHOD \n path \n sorted query \n name:value \n ... \n names \n payload
 *
 * A typical request needs no memory allocation, because the canonical text is
 * hashed piece by piece through a small buffer.
 *
 * The rules for S3 are these. The path is decoded once and encoded once; text
 * that contains an invalid percent escape is left unchanged. A '+' means a
 * space in the query, but not in the path. Parameters are sorted by encoded
 * name, then by encoded value. X-Amz-Signature and empty parameters ("&&") are
 * skipped, and a parameter without '=' has an empty value. Header values are
 * trimmed, and runs of spaces become one. Headers of the same name are joined
 * by commas, in the order sent.
 *
 * Source: AWS "Create a signed AWS API request", step 1.
 * Threads: any.
 */
#ifndef GODWIT_CRYPTO_REQUESTS_CANONICAL_H
#define GODWIT_CRYPTO_REQUESTS_CANONICAL_H

#include <stdbool.h>
#include <stddef.h>

struct sigv4_request;

/* One query parameter, not yet decoded. The pointers point into the query
 * string. */
struct canonical_param {
    const char *name;
    size_t name_len;
    const char *value;
    size_t value_len;
};

/* Reads the next query parameter at *@p, and advances *@p. Returns false at the
 * end of the query. */
bool canonical_next_param(const char **p, struct canonical_param *out);

/* Returns true if the string @name equals the @len bytes at @other, ignoring
 * case. The first letter is compared first, so most mismatches are found
 * quickly. */
bool canonical_same_name(const char *name, const char *other, size_t len);

/* What counts as a space in x-amz-meta-* and Content-Disposition. Signers
 * differ: mc and MinIO's Go SDK count all of Unicode's spaces, such as the one
 * in the names of macOS's screenshots. */
enum canonical_spaces { CANONICAL_ASCII_SPACES, CANONICAL_UNICODE_SPACES };

/* Hashes the canonical request. @names holds the names of the signed headers,
 * joined by ';'. */
void canonical_hash(const struct sigv4_request *r, const char *names,
                    const char *payload, enum canonical_spaces spaces,
                    char hex[65]);

#endif
