/* access_line.h: a request as a line of its bucket's access log.
 *
 * Source: AWS S3 User Guide, "Amazon S3 server access log format".
 * Threads: the I/O loop of the request.
 */
#ifndef GODWIT_GATEWAY_ACCESS_LINE_H
#define GODWIT_GATEWAY_ACCESS_LINE_H

#include "store/documents/s3_error.h"

struct request;

/* Log @r if its bucket is logged: its answer was sent, or nobody waits for it
 * any more. */
void access_line_request(const struct request *r);

/* An object that a request reads or changes, but that its URL does not name. */
struct access_line_object {
    const char *operation; /* such as "BATCH.DELETE.OBJECT" */
    const char *bucket, *key;
    const char *version; /* or NULL */
    int status;          /* unless there is an @error */
    enum s3_error error;
};
/* Logs @o if its own bucket is logged. A worker may call it. */
void access_line_object(const struct request *r,
                        const struct access_line_object *o);

#endif
