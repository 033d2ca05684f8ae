/* s3_copy_part.h: has a store copy a range of an object into an upload.
 *
 * Source: AWS S3 API Reference, UploadPartCopy.
 * Threads: the rules of s3_client.h apply.
 */
#ifndef GODWIT_CLIENT_S3_COPY_PART_H
#define GODWIT_CLIENT_S3_COPY_PART_H

#include "client/s3_client.h"

struct s3_copy_source {
    const char *bucket;
    const char *key;
    const char *version; /* NULL means the current one */
    const char *etag;    /* that it must still have, or NULL */
};

/* Returns the value of x-amz-copy-source, which the caller frees. */
char *s3_copy_source_header(const struct s3_copy_source *from);

/* Copies @part->size bytes at @offset into the part @part->number, and sets its
 * checksum and its ETag, which the caller frees. Returns ERR_PRECONDITION if
 * the source has another ETag. */
int s3_copy_part_range(struct s3_client *c, const struct s3_client_upload *u,
                       const struct s3_copy_source *from, uint64_t offset,
                       struct s3_part *part, struct err *err);

#endif
