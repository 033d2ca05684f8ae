/* s3_address.h: recognizes that a bucket needs another address.
 *
 * Some stores take a bucket's name only as a part of the host name. The client
 * changes over by itself, because that host is below the one that it was given.
 * It never follows a bucket to another region: where data goes is the user's
 * choice.
 *
 * Source: AWS S3 User Guide, "Virtual hosting of buckets"; the refusals of the
 * stores of Alibaba, Tencent, Huawei and Volcengine.
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLIENT_S3_ADDRESS_H
#define GODWIT_CLIENT_S3_ADDRESS_H

#include <stddef.h>

struct http_response;

/* Returns true if "@bucket.@host" is a host name. @bucket may be NULL. */
bool s3_address_can_be_virtual(const char *bucket, const char *host);
/* Returns true if the error @code refuses a bucket's name in the path. */
bool s3_address_needs_virtual(const char *code);

/* Writes the region that a header or the error document of @r names, or "". */
void s3_address_named_region(const struct http_response *r, char *out,
                             size_t size);

/* Returns NULL unless the refusal @r, with the error @code or "", says that the
 * bucket is not in @region. Otherwise it returns the bucket's region, or "" if
 * the answer does not name it. */
const char *s3_address_other_region(const struct http_response *r,
                                    const char *code, const char *region);
/* This text is in the message of every error that such a refusal causes. */
#define S3_OTHER_REGION "the bucket is in another region"

#endif
