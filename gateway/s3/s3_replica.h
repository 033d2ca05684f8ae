/* s3_replica.h: accepts the changes that another Godwit replicates to this one.
 *
 * New versions come by PutObject or CompleteMultipartUpload, with the header of
 * replica_name.h. All other changes come by POST /BUCKET/KEY?godwit-replica,
 * which s3_replica answers (docs/WIRE.md).
 *
 * Threads: a worker's.
 */
#ifndef GODWIT_GATEWAY_S3_REPLICA_H
#define GODWIT_GATEWAY_S3_REPLICA_H

#include <stdbool.h>

struct command_more;
struct request;

/* Returns true if the request has the header. Any thread may ask. */
bool s3_replica_asked(const struct request *r);
/* Sets @more->replica from the header, if the request has one and may write
 * replicas. Returns false if an error reply was sent. */
bool s3_replica_take(struct request *r, struct command_more *more);
/* Replies and returns true if @rc means that the replica is already known. */
bool s3_replica_reply_known(struct request *r, int rc);

#endif
