/* s3_link.h: buckets whose objects go to another store, too.
 *
 * Source: AWS S3 API Reference, PutBucketReplication, HeadObject.
 * Threads: those of the request.
 */
#ifndef GODWIT_GATEWAY_S3_LINK_H
#define GODWIT_GATEWAY_S3_LINK_H

#include <stdbool.h>

struct buf;
struct meta_bucket;
struct meta_object;
struct request;

/* Can the bucket be linked as @value (META_CONFIG_REPLICATION) says? Asks the
 * other store. A bucket that is linked there already stays so since then.
 * Appends the author to @value. False: a reply was made. */
bool s3_link_fits(struct request *r, struct buf *value);

/* Call it when the bucket that was @before has got the rules @value, which are
 * empty if its link was removed. If that ends a two-way link, it removes the
 * other half, or else adds REPLICA_WAY_BACK_HEADER to the reply. */
void s3_link_changed(struct request *r, const struct meta_bucket *before,
                     const struct buf *value);

/* These return false, after an error reply, if a site group forbids removing
 * the bucket's link, or deleting the bucket. An empty bucket may be deleted
 * once it has sent its last changes; the second waits a while for that. The
 * first adds LINK_ABANDONED_HEADER to the reply. */
bool s3_link_may_end(struct request *r);
bool s3_link_may_delete(struct request *r);

/* x-amz-replication-status: PENDING, FAILED or COMPLETED, if the object is to
 * go to another store. */
void s3_link_reply(struct request *r, const struct meta_object *o);

#endif
