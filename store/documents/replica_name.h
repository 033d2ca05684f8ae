/* replica_name.h: how one Godwit names a version to another.
 *
 * A *site* is a bucket of a cluster. A version is named by the site that made
 * it, its number there and its time, all in decimal:
 *
 *     x-amz-godwit-replica: SITE/NUMBER/MILLISECONDS
 *
 * docs/WIRE.md has the requests that carry this header.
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
#define REPLICA_SUBRESOURCE "godwit-replica"
#define REPLICA_SITE_HEADER "x-godwit-site" /* of GetBucketVersioning */
#define REPLICA_KNOWN "known\n" /* the answer, if it is not REPLICA_UNKNOWN */
#define REPLICA_UNKNOWN "unknown\n"
#define REPLICA_NAME_MAX 64

/* Returns the site that @bucket of this cluster is, which is at least 2. A
 * bucket that is created again is a new site, so it gets back the versions that
 * the old one made. */
uint64_t replica_site(const uint8_t cluster_id[16],
                      const struct meta_bucket *bucket);

const char *replica_name_text(const struct command_replica *r,
                              char out[REPLICA_NAME_MAX]);
/* Sets the site, origin and time of @out. Returns false if @text is invalid. */
bool replica_name_parse(const char *text, struct command_replica *out);

#endif
