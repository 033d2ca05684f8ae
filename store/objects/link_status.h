/* link_status.h: the replication status of a version.
 *
 * Threads: any; it reads the local copy of the catalogue without waiting.
 */
#ifndef GODWIT_STORE_LINK_STATUS_H
#define GODWIT_STORE_LINK_STATUS_H

struct meta_object;
struct s3_replication;
struct store;

/* Returns the S3 replication status of the version @o: "REPLICA", "PENDING",
 * "COMPLETED" or "FAILED". Returns "" if no replication rule covers the
 * version. @rules may be NULL. */
const char *link_status(struct store *store, const struct s3_replication *rules,
                        const char *bucket, const char *key,
                        const struct meta_object *o);

#endif
