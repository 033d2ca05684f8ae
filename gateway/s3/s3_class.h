/* s3_class.h: what S3 requests need to know of storage classes. RestoreObject
 * is here, too.
 *
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_CLASS_H
#define GODWIT_GATEWAY_S3_CLASS_H

#include <stdbool.h>

struct buf;
struct meta_object;
struct request;

/* Adds x-amz-restore to the reply if @o is restored or being restored. */
void s3_class_reply(struct request *r, const struct meta_object *o);

/* Checks that the lifecycle @document names only classes of AWS and defined
 * ones. Returns false if an error reply was sent. It blocks. */
bool s3_class_rules_fit(struct request *r, const struct buf *document);

#endif
