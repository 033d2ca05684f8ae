/* s3_head.h: what the headers of a store's answer prove about an object.
 *
 * Stores differ from AWS in small ways, and these functions are the one place
 * that knows how.
 *
 * Source: AWS S3 API Reference, HeadObject; RFC 9110, section 14.4; the answers
 * of Garage 2.2 and rclone 1.73.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLIENT_S3_HEAD_H
#define GODWIT_CLIENT_S3_HEAD_H

#include <stdbool.h>
#include <stdint.h>

struct http_response;
struct s3_info;
struct s3_object;

/* Gets the offset at which the body begins, and the size of the whole object.
 * Returns false if the answer does not say. */
bool s3_head_extent(const struct http_response *r, uint64_t *offset,
                    uint64_t *size_bytes);

/* Returns the value of @header, such as "x-amz-checksum-crc32", if it is a
 * checksum of the object's bytes. Returns NULL if there is none, or if it may
 * be a checksum of the parts' checksums. */
const char *s3_head_checksum(const struct http_response *r, const char *header);

/* Returns false for an ETag that is missing, or has only its quotes. rclone
 * gives that to every object if it has no hashes. */
bool s3_head_is_etag(const char *etag);
/* Returns true if @now shows another object than @seen. Their times count only
 * if one of them has no ETag. */
bool s3_head_differs(const struct s3_info *now, const struct s3_object *seen);

/* Returns true if the object must be restored before it can be read. */
bool s3_head_is_archived(const struct http_response *r);

/* Returns true if the store repeats all headers of the upload, whether or not
 * it has acted on them. They then prove neither encryption nor a lock. */
bool s3_head_echoes_upload(const struct http_response *r);

/* Returns true if the answer comes from a device's agent. */
bool s3_head_is_device(const struct http_response *r);

/* Returns @etag in quotes, which some stores omit in listings or in headers.
 * The caller frees it. */
char *s3_head_quote_etag(const char *etag);
/* Gives the header ETag of @r those quotes. */
void s3_head_normalize(struct http_response *r);

#endif
