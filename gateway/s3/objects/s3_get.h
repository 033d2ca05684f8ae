/* s3_get.h: an object as the answer to a request.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_GET_H
#define GODWIT_GATEWAY_S3_GET_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_object;
struct request;

/* Open the object at @r's key and judge the request's conditions and range.
 * With a @status other than 0 these are ignored, and the whole object is the
 * answer, with that status: an error document. Closes what was open before.
 * Returns false if a reply was already made. */
bool s3_get_open(struct request *r, int status);
/* The row; as long as the request. */
const struct meta_object *s3_get_row(const struct request *r);
/* Answer with what is open: to a HEAD its headers. The last call on @r. */
void s3_get_answer(struct request *r);
/* Like reply_err, for an error of store_get_take. */
void s3_get_reply_err(struct request *r, int rc, const struct err *err);
/* The same for the body of the request's own object. ERR_NOT_FOUND means that
 * it has gone since its row was read, but the key may have a new one. */
void s3_get_reply_body_err(struct request *r, int rc, const struct err *err);

/* For an object that is in no catalogue: judges the request's conditions and
 * range, and adds the reply's headers. Returns the status with which to send
 * *@length bytes from *@offset, or 0 if a reply was made. */
int s3_get_plan(struct request *r, const struct meta_object *o,
                uint64_t *offset, uint64_t *length);

#endif
