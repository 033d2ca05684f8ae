/* checksum.h: checks bytes against the checksums that a request's headers
 * claim.
 *
 * Source: AWS "Checking object integrity", and the headers Content-MD5,
 * x-amz-content-sha256 and x-amz-checksum-*.
 * Threads: a check belongs to its caller.
 */
#ifndef GODWIT_EDGE_CHECKSUM_H
#define GODWIT_EDGE_CHECKSUM_H

#include <stddef.h>

struct buf;
struct checksum;
struct err;
struct http_head;

/* Which headers count. They differ only in CompleteMultipartUpload, where
 * x-amz-checksum-* describes the object and the others describe the XML. */
#define CHECKSUM_OF_BODY 1u
#define CHECKSUM_OF_OBJECT 2u

/* *@out is NULL if nothing is claimed; all functions below accept that. Borrows
 * from @h. ERR_BAD_INPUT: a malformed value; ERR_UNSUPPORTED: an unknown
 * algorithm, or an aws-chunked body. */
int checksum_new(const struct http_head *h, unsigned of, struct checksum **out,
                 struct err *err);
void checksum_free(struct checksum *c);
void checksum_update(struct checksum *c, const void *p, size_t len);
/* Call once, at the end. Returns NULL if every claim holds; otherwise S3's
 * error code, and @err names the header. */
const char *checksum_judge(struct checksum *c, struct err *err);
/* Appends the x-amz-checksum-* headers that were checked, for the answer. */
void checksum_fields(const struct checksum *c, struct buf *out);

#endif
