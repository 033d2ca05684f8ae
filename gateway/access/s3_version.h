/* s3_version.h: versions of objects, as requests and answers name them.
 *
 * Answers name the version (version_id.h) only where versions are, or were,
 * kept; those to writes only where they are.
 *
 * Source: AWS S3 API Reference, GetObject, PutObject, DeleteObject; S3 User
 * Guide, "Working with delete markers".
 * Threads: those of the request.
 */
#ifndef GODWIT_GATEWAY_S3_VERSION_H
#define GODWIT_GATEWAY_S3_VERSION_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/meta.h"
#include "store/documents/version_id.h"

struct request;

/* That of ?versionId=. False: a reply was made. */
bool s3_version_param(struct request *r, uint64_t *which);

/* Sets the header @name to the id of @o, if its bucket has versions. */
void s3_version_header(struct request *r, const char *name,
                       const struct meta_object *o);
/* x-amz-version-id of what was read. */
void s3_version_reply_read(struct request *r, const struct meta_object *o);
/* x-amz-version-id of the version of @r's key that a command has changed. */
void s3_version_reply(struct request *r, uint64_t version);
/* x-amz-version-id of what was written; none for the null version. */
void s3_version_reply_made(struct request *r, uint64_t version);
/* x-amz-delete-marker and x-amz-version-id of what was deleted. */
void s3_version_reply_deleted(struct request *r, uint64_t version);

/* Read the version of @r's key, which must not be a delete marker. False: a
 * reply was made: for a marker 404 NoSuchKey or, when it was named, 405, with
 * what AWS tells of it. */
bool s3_version_get(struct request *r, uint64_t which, bool with_content,
                    struct meta_object *out);

#endif
