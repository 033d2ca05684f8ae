/* replica_name.h: how a version is identified in replication requests.
 *
 * A *site* is a bucket of a cluster. A version is named by the site that made
 * it, its number there and its time, all in decimal:
 *
 *     x-amz-godwit-replica: SITE/NUMBER/MILLISECONDS
 *
 * A second header carries the S3 version id, which the replica keeps.
 * docs/WIRE.md describes the requests that carry these headers.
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
/* The body is encrypted with SSE-C (sse_make_sealed). A server that does not
 * know this header refuses it because of its prefix. */
#define REPLICA_SEALED_HEADER "x-amz-server-side-encryption-godwit-sealed"
/* The checksum that the replica keeps: "x-amz-checksum-crc32:VALUE". */
#define REPLICA_CHECKSUM_HEADER "x-amz-godwit-checksum"
/* A link that replicates in both directions sends this header. The value is
 * REPLICA_BOTH, except in a site group, where it is the bucket's owner or
 * META_ROOT_USER. */
#define REPLICA_LINK_HEADER "x-amz-godwit-link"
#define REPLICA_BOTH "*"
#define REPLICA_SUBRESOURCE "godwit-replica"
#define REPLICA_SITE_HEADER "x-godwit-site" /* in GetBucketVersioning */
/* The two response bodies that say whether the remote knew the version. */
#define REPLICA_KNOWN "known\n"
#define REPLICA_UNKNOWN "unknown\n"
#define REPLICA_NAME_MAX 64

/* Returns the site id of @bucket in this cluster, which is at least 2. A bucket
 * that is deleted and created again gets a new id, so other sites replicate the
 * old bucket's versions back to it. */
uint64_t replica_site(const uint8_t cluster_id[16],
                      const struct meta_bucket *bucket);

const char *replica_name_text(const struct command_replica *r,
                              char out[REPLICA_NAME_MAX]);
/* Sets the site, origin and time of @out. Returns false if @text is invalid. */
bool replica_name_parse(const char *text, struct command_replica *out);
/* Stores in @out that the replica keeps the version id @id, which must stay
 * valid as long as @out is in use. Returns false if it is not a valid id. */
bool replica_keep_id(const char *id, struct command_replica *out);
/* Fills @out for a version that goes to the site @here and comes from a store
 * other than a linked Godwit. Returns false if @id or @modified_ms is
 * invalid. */
bool replica_foreign(uint64_t here, const char *id, uint64_t modified_ms,
                     struct command_replica *out);

#endif
