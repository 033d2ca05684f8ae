/* readonly_s3.h: the S3 operations of a read-only endpoint.
 *
 * Threads: the connection's, which it blocks.
 */
#ifndef GODWIT_GATEWAY_READONLY_S3_H
#define GODWIT_GATEWAY_READONLY_S3_H

#include <stdatomic.h>

struct readonly_options;
struct request;

/* Makes the reply to @r, which is parsed and authenticated. Browsers and
 * players do not retry, so it starts over for a while after a passing failure
 * of the source, unless *@is_stopping. */
void readonly_s3_answer(struct request *r, const struct readonly_options *o,
                        const atomic_bool *is_stopping);

#endif
