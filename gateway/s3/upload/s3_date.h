/* s3_date.h: the date of an object whose write was overtaken.
 *
 * An object has the time at which its request began, so that a file which
 * changed during its upload is newer than the object. But the write that ends
 * last becomes current, and a reader who has the object before it must not be
 * told "not modified".
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_DATE_H
#define GODWIT_GATEWAY_S3_DATE_H

struct request;

/* Returns true if the key may have an object of a later second than @r. */
bool s3_date_is_doubtful(const struct request *r);
/* If it has one, this moves r->date_ms to the second after that object's. Call
 * it just before the commit. It blocks if the date is doubtful. Returns false
 * if an error reply was sent. */
[[nodiscard]] bool s3_date_settle(struct request *r);

#endif
