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
struct err;
struct request;

#define S3_USER_METADATA_MAX 2048

/* Append the attrs of @r's headers to @out; false: a reply was made
 * (MetadataTooLarge, InvalidArgument, InvalidStorageClass). */
bool kept_headers_from(struct request *r, struct buf *out);

/* Appends a header of one file of an archive to that file's @attrs. Returns
 * ERR_BAD_INPUT if it is invalid, or is one of S3's that only the whole request
 * can have. Like a request's unknown headers, others are left out. */
[[nodiscard]] int kept_headers_add(struct buf *attrs, const char *name,
                                   const char *value, struct err *err);

/* Reply headers for GET and HEAD: all attrs; checksums only when
 * @with_checksum. */
void kept_headers_reply(struct request *r, const void *attrs, size_t len,
                        bool with_checksum);

#endif
