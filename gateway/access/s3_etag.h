/* s3_etag.h: who may make a write or a deletion depend on an ETag.
 *
 * The answer to such a request tells whether the object has a guessed content.
 * So the caller must be allowed to see the ETag, by a read or in a listing.
 *
 * Source: AWS S3 User Guide, "Add preconditions to S3 operations with
 * conditional requests". Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_ETAG_H
#define GODWIT_GATEWAY_S3_ETAG_H

struct request;

/* Returns true if the caller may test @etag against @key in the request's
 * bucket. @etag and @version may be NULL. It sends no reply. */
[[nodiscard]] bool s3_etag_may_test(struct request *r, const char *key,
                                    const char *version, const char *etag);
/* The same for the request's own conditions. False: a reply was made. */
[[nodiscard]] bool s3_etag_require(struct request *r);

#endif
