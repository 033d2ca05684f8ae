/* kept_headers.h: request headers that are kept with an object, and given back.
 *
 * Source: AWS "Working with object metadata" (2 KiB of user metadata).
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_KEPT_HEADERS_H
#define GODWIT_GATEWAY_KEPT_HEADERS_H

#include <stdbool.h>
#include <stddef.h>

struct buf;
struct request;

#define S3_USER_METADATA_MAX 2048

/* Append the attrs of @r's headers to @out; false: a reply was made
 * (MetadataTooLarge, InvalidArgument, InvalidStorageClass). */
bool kept_headers_from(struct request *r, struct buf *out);

/* Reply headers for GET and HEAD: all attrs; checksums only when
 * @with_checksum. */
void kept_headers_reply(struct request *r, const void *attrs, size_t len,
                        bool with_checksum);

#endif
