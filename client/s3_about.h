/* s3_about.h: collects an object's metadata, in order to copy the object.
 *
 * It collects user metadata, tags, and the headers that S3 stores unchanged.
 * Content-Type is left out, because struct s3_put has a field for it. The
 * properties that apply only in the source store are also left out: version,
 * dates, retention, legal hold, ACL, storage class and encryption.
 *
 * Source: AWS S3 API Reference, PutObject and GetObjectTagging.
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_S3_ABOUT_H
#define GODWIT_CLIENT_S3_ABOUT_H

#include "client/s3_client.h"

struct s3_about {
    struct http_header headers[HTTP_HEADERS_MAX + 1]; /* the tags come last */
    size_t count;
};

/* Collects the metadata from the headers of a GET or HEAD response. Such a
 * response does not include the tags. */
void s3_about_take(const struct http_response *r, struct s3_about *out);
/* Returns true if @name is one of the metadata headers that s3_about_take
 * collects for copying an object. */
bool s3_about_is_header(const char *name);
/* Adds a header, and takes @value. Each needs one of the response's that was
 * not collected, to have room. */
void s3_about_add(struct s3_about *a, const char *name, char *value);
void s3_about_free(struct s3_about *a);

/* Fetches an object's tags, and adds them to @out as the header x-amz-tagging.
 * @version selects a version of the object; NULL means the current version.
 * Returns ERR_UNSUPPORTED if the store has no tags. */
int s3_client_take_tags(struct s3_client *c, const char *bucket,
                        const char *key, const char *version,
                        struct s3_about *out, struct err *err);
/* Removes from a value of x-amz-tagging the tags whose keys begin with "aws:",
 * which no client may set. Returns true if there were any. */
bool s3_about_drop_system_tags(struct buf *query);

#endif
