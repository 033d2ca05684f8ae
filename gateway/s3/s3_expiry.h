/* s3_expiry.h: response headers that say when a rule ends an object.
 *
 * Source: AWS S3 User Guide, "Expiring objects"; CreateMultipartUpload,
 * x-amz-abort-date.
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_EXPIRY_H
#define GODWIT_GATEWAY_S3_EXPIRY_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct request;

/* Adds x-amz-expiration if a rule of the bucket ends r->key. @tags are as the
 * catalogue keeps them. */
void s3_expiry_reply(struct request *r, uint64_t size_bytes,
                     uint64_t modified_ms, const void *tags, size_t tags_len);
/* The same for the object that the request has just stored with @etag. It reads
 * the catalogue, and adds nothing if the key has another object by now. */
void s3_expiry_reply_stored(struct request *r, const char *etag);
/* Adds x-amz-abort-date and x-amz-abort-rule-id if a rule ends an upload of
 * r->key. */
void s3_expiry_reply_upload(struct request *r, uint64_t begun_ms);
/* Refuses new lifecycle rules of which one can select no object. Returns false
 * if an error reply was sent. */
[[nodiscard]] bool s3_expiry_validate(struct request *r,
                                      const struct buf *document);

#endif
