/* s3_bypass.h: may a governance retention be bypassed?
 *
 * Source: AWS S3 User Guide, "Bypassing governance mode". Threads: as
 * request.h.
 */
#ifndef GODWIT_GATEWAY_S3_BYPASS_H
#define GODWIT_GATEWAY_S3_BYPASS_H

#include <stdbool.h>

struct request;

/* Does the header x-amz-bypass-governance-retention ask for it? Returns false
 * if an error reply was sent. */
bool s3_bypass_header(struct request *r, bool *bypass);
/* Like s3_bypass_header, but sets *@bypass to false in a bucket without Object
 * Lock, because some programs send the header with every request. */
bool s3_bypass_asked(struct request *r, bool *bypass);
/* Like s3_bypass_asked, and also requires the permission to bypass the
 * retention of the request's key. */
bool s3_bypass(struct request *r, bool *bypass);

#endif
