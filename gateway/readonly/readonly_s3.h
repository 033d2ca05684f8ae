/* readonly_s3.h: the S3 operations of a read-only endpoint.
 *
 * Threads: the connection's, which it blocks.
 */
#ifndef GODWIT_GATEWAY_READONLY_S3_H
#define GODWIT_GATEWAY_READONLY_S3_H

struct readonly_source;
struct request;

/* Makes the reply to @r, which is parsed and authenticated. */
void readonly_s3_answer(struct request *r, struct readonly_source *source);

#endif
