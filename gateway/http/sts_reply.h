/* sts_reply.h: answers in the form of STS and IAM, which is not that of S3.
 *
 * Source: AWS Security Token Service and IAM API References, "Common errors".
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_STS_REPLY_H
#define GODWIT_GATEWAY_STS_REPLY_H

#include <stdbool.h>

#include "gateway/http/s3_ops.h"
#include "store/documents/s3_error.h"

struct buf;
struct request;

/* Returns true if @op is answered in this form. */
bool sts_answers(enum s3_op op);

/* An answer in the form of both: sts_begin, what it says, sts_end. */
struct buf *sts_begin(struct request *r, const char *action);
void sts_end(struct request *r, const char *action);
/* Reply with an error in the form and by the codes of STS. */
void sts_reply_error(struct request *r, enum s3_error e, const char *message);

#endif
