/* s3_context.h: a request, as policies see it.
 *
 * The keys that conditions may ask for: how the request came (aws:SourceIp,
 * s3:authType), the values of an effect (s3_effect.h), and, when r->existing is
 * set, the tags that the object has. Only keys that a policy uses get a value.
 *
 * Source: Service Authorization Reference, "Condition keys for Amazon S3"; AWS
 * IAM User Guide, "AWS global condition context keys".
 * Threads: as request.h.
 */
#ifndef GODWIT_GATEWAY_S3_CONTEXT_H
#define GODWIT_GATEWAY_S3_CONTEXT_H

#include "gateway/http/s3_ops.h"
#include "store/identity/access_judge.h"

struct buf;
struct request;

/* Returns the value of aws:SourceIp, which may be IAM_UNKNOWN_ADDRESS. */
const char *s3_source_ip(const struct request *r);
/* Fills in who asks, and when. */
void s3_caller(const struct request *r, struct access_question *q);
/* Decides @q for the caller of @r, and notes the rule for the audit log. The
 * keys of the request are added to @q->keys, which may be NULL. */
struct decision s3_judge(struct request *r, struct access_question *q);
/* The same for an effect with @values, apart from those of @q->open_keys.
 * &@r->values stands for s3_effect_of(@r). */
struct decision s3_judge_effect(struct request *r, struct access_question *q,
                                const struct buf *values);

/* Does the operation make an object (or begin one) as its headers say? */
bool s3_is_put(enum s3_op op);
/* Returns true if the request claims to come from the replication of another
 * Godwit or of a MinIO. */
bool s3_is_replica(const struct request *r);

#endif
