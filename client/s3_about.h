/* s3_about.h: collects an object's metadata, in order to copy the object.
 *
 * It collects user metadata, tags, and the headers that S3 stores unchanged,
 * except Content-Type, which struct s3_put has separately. It leaves out what
 * belongs to the source store: version, dates, retention, legal hold, ACL,
 * storage class and encryption.
 *
 * Source: AWS S3 API Reference, PutObject and GetObjectTagging.
 * Threads: as s3_client.h.
 */
#ifndef GODWIT_CLIENT_S3_ABOUT_H
#define GODWIT_CLIENT_S3_ABOUT_H

#include "client/s3_client.h"

#define S3_ABOUT_MORE 8

struct s3_about {
    /* Tags and the headers from s3_about_add come last. */
    struct http_header headers[HTTP_HEADERS_MAX + S3_ABOUT_MORE];
    size_t count;
};

/* Collects the metadata from the headers of a GET or HEAD response. These do
 * not include tags. */
void s3_about_take(const struct http_response *r, struct s3_about *out);
/* Also collects retention and legal hold, for a target bucket with Object Lock.
 */
void s3_about_take_lock(const struct http_response *r, struct s3_about *out);
/* Adds a header. Call it at most S3_ABOUT_MORE - 4 times. */
void s3_about_add(struct s3_about *a, const char *name, const char *value);
void s3_about_free(struct s3_about *a);

/* Fetches the tags of an object, or of @version if that is not NULL, and adds
 * them as x-amz-tagging. */
int s3_client_take_tags(struct s3_client *c, const char *bucket,
                        const char *key, const char *version,
                        struct s3_about *out, struct err *err);

#endif
