/* replica_name.h: how a version is identified in replication requests.
 *
 * A *site* is one bucket in one cluster. A version is identified by three
 * decimal numbers: the id of the site that created it, its version number at
 * that site, and its modification time:
 *
 *     x-amz-godwit-replica: SITE/NUMBER/MILLISECONDS
 *
 * A second header carries the S3 version id, which the replica keeps.
 * docs/internals/WIRE.md describes the requests that carry these headers.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_STORE_REPLICA_NAME_H
#define GODWIT_STORE_REPLICA_NAME_H

#include <stdbool.h>
#include <stdint.h>

struct command_replica;
struct meta_bucket;

#define REPLICA_HEADER "x-amz-godwit-replica"
#define REPLICA_ID_HEADER "x-amz-godwit-version-id"
#define REPLICA_ETAG_HEADER "x-amz-godwit-etag"
/* This header says that the request's body is already encrypted with SSE-C (see
 * sse_make_sealed). The header's name deliberately begins with
 * x-amz-server-side-encryption. Because of that prefix, a server that does not
 * know the header refuses the request instead of ignoring the header. */
#define REPLICA_SEALED_HEADER "x-amz-server-side-encryption-godwit-sealed"
/* This header carries the checksum to store with the replica, in the form
 * "x-amz-checksum-crc32:VALUE". */
#define REPLICA_CHECKSUM_HEADER "x-amz-godwit-checksum"
/* This header marks a request as part of two-way replication. Its value is
 * normally REPLICA_BOTH. A site group (a set of clusters that replicate all
 * their buckets to each other) sends the name of the bucket's owner instead, so
 * that buckets with the same name but different owners never exchange objects.
 * If root owns the bucket, that name is META_ROOT_USER. */
#define REPLICA_LINK_HEADER "x-amz-godwit-link"
#define REPLICA_BOTH "*"
/* From release 0.9.0 on, the epoch of the account that it names, or 0, comes
 * with it, because two sites may have different accounts of one name. */
#define REPLICA_EPOCH_HEADER "x-amz-godwit-epoch"
/* How many milliseconds ago something happened, so that two sites need not
 * agree on the time. The site that created a version sends the version's age
 * with it. In GetBucketVersioning it asks for REPLICA_BACKLOG_HEADER, which is
 * "1" if a linked bucket has yet to send a version of at least that age, or
 * else "0". */
#define REPLICA_AGE_HEADER "x-amz-godwit-age"
#define REPLICA_BACKLOG_HEADER "x-godwit-backlog"
/* These two come with that answer: the site's time in milliseconds, and "1" if
 * it has been restored from a backup within that age. */
#define REPLICA_CLOCK_HEADER "x-godwit-clock"
#define REPLICA_RESTORED_HEADER "x-godwit-restored"
/* So does the number of destinations that the bucket has ever replicated to. */
#define REPLICA_DESTINATIONS_HEADER "x-godwit-destinations"
/* In the answer to a request that ends a two-way link: the other half could not
 * be removed. Its value is "REMOTE/BUCKET: REASON". */
#define REPLICA_WAY_BACK_HEADER "x-godwit-way-back"
/* In PutBucketReplication, and again in its answer: "true" if the link is to
 * delete the replicas of what the bucket's policy expires, or else "false". */
#define REPLICA_EXPIRY_HEADER "x-godwit-expiry"
#define REPLICA_SUBRESOURCE "godwit-replica"
#define REPLICA_SITE_HEADER "x-godwit-site" /* in GetBucketVersioning */
/* In every answer to a Godwit: replica_store (docs/internals/WIRE.md). */
#define REPLICA_STORE_HEADER "x-godwit-store"
#define REPLICA_DRILL_HEADER "x-godwit-drill" /* with it, from a drill */
/* These are the two response bodies for a request that replicates a change to
 * an existing version. The receiver sends REPLICA_KNOWN if it knows the
 * version, and REPLICA_UNKNOWN if it does not. */
#define REPLICA_KNOWN "known\n"
#define REPLICA_UNKNOWN "unknown\n"
#define REPLICA_NAME_MAX 64

/* Returns the site id, the number that identifies this cluster's @bucket in
 * replication. The id is at least 2. A bucket that is deleted and created again
 * gets a new id, so its replication partners treat it as a new site. This lets
 * the new bucket receive even the versions that originated in the deleted
 * bucket. */
uint64_t replica_site(const uint8_t cluster_id[16],
                      const struct meta_bucket *bucket);

/* Returns the number, never 0, by which a cluster names itself to others. */
uint64_t replica_store(const uint8_t cluster_id[16]);

const char *replica_name_text(const struct command_replica *r,
                              char out[REPLICA_NAME_MAX]);
/* Parses @text, the value of REPLICA_HEADER, into the fields site, origin and
 * modified_ms of @out. Returns false if @text is invalid. */
bool replica_name_parse(const char *text, struct command_replica *out);
/* Sets the S3 version id of the replica @out to @id. The string is not copied,
 * so it must stay valid while @out is in use. Returns false if @id is not a
 * valid version id. */
bool replica_keep_id(const char *id, struct command_replica *out);
/* Use this function when a replicated version arrives from a store other than
 * Godwit, such as MinIO. It fills @out with the values that identify the
 * version, based on its S3 version id @id and its modification time. @here is
 * the site id (see replica_site) of the receiving bucket. Returns false if @id
 * or @modified_ms is invalid. */
bool replica_foreign(uint64_t here, const char *id, uint64_t modified_ms,
                     struct command_replica *out);

#endif
