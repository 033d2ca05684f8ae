/* s3_reseal.h: requests that replace the bytes of a version in place, so that
 * its owner can seal it to other recipients (docs/internals/WIRE.md).
 *
 * The server cannot open either the old or the new bytes. So it cannot tell
 * whether they hold the same text, and treats the change like a deletion and a
 * backdated write: it needs both rights, and locks forbid it. A link's reseal
 * of a replica is the same request, with the headers of a replica.
 *
 * Threads: a worker's, except for s3_reseal_asked.
 */
#ifndef GODWIT_GATEWAY_S3_RESEAL_H
#define GODWIT_GATEWAY_S3_RESEAL_H

#include "store/documents/reseal_stamp.h"

struct buf;
struct command_object_put;
struct command_upload_complete;
struct meta_object;
struct meta_upload;
struct request;

bool s3_reseal_asked(const struct request *r);

/* Answers a link that offers other bytes for the version @o, which is nullptr
 * if it is not here. */
void s3_reseal_offered(struct request *r, const struct meta_object *o);

/* These return false if an error reply was sent. */

/* If the CreateMultipartUpload is for a reseal, this replaces @attrs by those
 * of the version, so that an erasure finds the upload too. */
bool s3_reseal_upload_begin(struct request *r, struct buf *attrs);
/* Refuses to complete an upload for a reseal as a new version, which could
 * bring back a deleted one, and an ordinary upload as a reseal. */
bool s3_reseal_upload_fits(struct request *r, const struct meta_upload *u);
/* Both take the command that would make a new version of the bytes, and write
 * the command that reseals instead to r->command. */
bool s3_reseal_put(struct request *r, const struct command_object_put *put);
bool s3_reseal_complete(struct request *r,
                        const struct command_upload_complete *complete);

#endif
