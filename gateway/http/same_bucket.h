/* same_bucket.h: keeps a request from changing a later bucket of the name by
 * which it was authorized.
 *
 * A command names its bucket only by name, and a slow upload or a long copy can
 * outlast the deletion of that bucket. So the bucket is identified again just
 * before each proposal. Applying cannot do that, because it would change what
 * stored commands mean (meta/format.h). A bucket that is both deleted and made
 * again between this check and the commit therefore goes unnoticed.
 *
 * Threads: any. The functions that end in _wait may wait for other servers.
 */
#ifndef GODWIT_GATEWAY_SAME_BUCKET_H
#define GODWIT_GATEWAY_SAME_BUCKET_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct request;

/* Returns 0 if, in this server's copy of the catalogue, @bucket is still the
 * one that had this @site (struct access_bucket). Returns ERR_NO_BUCKET if that
 * one is gone, or ERR_UNAVAILABLE if it was replaced before @r arrived, so that
 * @r was judged by an outdated copy. */
int same_bucket(const struct request *r, const char *bucket, uint64_t site,
                struct err *err);
/* Returns true if the copy is too old for that check without a barrier. */
bool same_bucket_needs_barrier(const struct request *r);
/* Passes that barrier, if it is needed. */
int same_bucket_barrier_wait(const struct request *r, struct err *err);

/* Returns true if the commands of @r depend on the bucket in @r->target. */
bool same_target_matters(const struct request *r);
/* The barrier and the check for @r->target, if it matters. */
int same_target_wait(const struct request *r, struct err *err);

#endif
