/* s3_sse.h: what requests ask of server-side encryption (sse.h), and are told.
 *
 * Source: AWS S3 User Guide, "Protecting data with server-side encryption";
 * PutObject, GetObject, HeadObject, CreateMultipartUpload, UploadPart,
 * CopyObject.
 * Threads: as request.h. Who is not on the loop may wait for the catalogue.
 */
#ifndef GODWIT_GATEWAY_S3_SSE_H
#define GODWIT_GATEWAY_S3_SSE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "store/documents/s3_error.h"
#include "store/objects/sse.h"

struct err;
struct meta_object;
struct request;

/* ---- s3_sse_ask.c: what is asked ---- */

/* The three headers as they were sent; NULL: missing. */
struct s3_sse_headers {
    const char *algorithm, *key, *md5;
};
/* S3_OK and the key, or the error that answers with its sentence. */
enum s3_error s3_sse_judge(const struct s3_sse_headers *h,
                           uint8_t key[AEAD_KEY], struct err *err);
/* By @r's headers, else by the default of its bucket, as this server's copy of
 * the catalogue has it. False: a reply was made. */
bool s3_sse_asked(struct request *r, struct sse_how *how);
/* SSE-C: the client's key, where @r has one, for the object or (@source) for
 * the source of a copy. False: a reply was made. */
bool s3_sse_client(struct request *r, bool source, struct sse_how *how);
/* Returns true if the header gives an encryption context that says nothing. */
bool s3_sse_is_empty_context(const char *header, const char *value);

/* ---- what seals ---- */

/* Must the catalogue be asked before bytes of this upload can be sealed, or
 * whether they are? */
bool s3_sse_must_ask(struct request *r);
/* As is asked of @r; *@out is NULL when nothing is. For UploadPart and
 * UploadPartCopy as their upload has it. False: a reply was made. */
bool s3_sse_new(struct request *r, struct sse **out);
/* As @how says, with the data key @key (NULL: a new one). */
bool s3_sse_new_as(struct request *r, const struct sse_how *how,
                   const uint8_t *key, struct sse **out);
/* Checks that the master key of the upload with these @attrs, if it has one, is
 * enabled, and that the bucket does not block its encryption. Returns false if
 * an error reply was sent. */
bool s3_sse_may_complete(struct request *r, const void *attrs, size_t len);
/* What the answer says. */
void s3_sse_reply(struct request *r, const struct sse *s);
/* The same from the attrs of an object or upload. */
void s3_sse_reply_attrs(struct request *r, const void *attrs, size_t len);

/* ---- s3_sse_replica.c: replicas that arrive encrypted with SSE-C ---- */

/* Returns true if the request says that its bytes are already encrypted. */
bool s3_sse_is_replica(const struct request *r);
/* Does for such a request what s3_sse_new does. @upload is how a part's upload
 * is encrypted, and NULL for other requests. Returns false if an error reply
 * was sent. */
bool s3_sse_new_replica(struct request *r, const struct sse_how *upload,
                        struct sse **out);
/* Like s3_upload_checksum, but returns the checksum of the plaintext, which for
 * such a request is its source's. Returns NULL if it is unknown. */
const char *s3_sse_checksum(const struct request *r, const char **header);

/* ---- reads ---- */

/* The data key of @o, if it is sealed and may be opened: by the master keys, or
 * by the client's that @r has; and none if it is not sealed. HEAD and
 * GetObjectAttributes need no master key and get none. @source: for the source
 * of a copy. False: a reply was made. */
bool s3_sse_open(struct request *r, const struct meta_object *o, bool *sealed,
                 uint8_t key[AEAD_KEY]);
bool s3_sse_open_source(struct request *r, const struct meta_object *o,
                        bool *sealed, uint8_t key[AEAD_KEY]);

#endif
