/* link_status.h: the replication status of a version.
 *
 * Threads: any for link_status, which reads the local copy of the catalogue
 * without waiting. link_needs may block.
 */
#ifndef GODWIT_STORE_LINK_STATUS_H
#define GODWIT_STORE_LINK_STATUS_H

#include <stdbool.h>

struct err;
struct meta_list_entry;
struct meta_object;
struct s3_replication;
struct store;

/* Returns the S3 replication status of the version @o: "REPLICA", "PENDING",
 * "COMPLETED" or "FAILED". Returns "" if no replication rule covers the
 * version, or if the remote cannot take it any more. @rules may be NULL. */
const char *link_status(struct store *store, const struct s3_replication *rules,
                        const char *bucket, const char *key,
                        const struct meta_object *o);

/* Sets *@needs to whether the link may have yet to send the version @e, or a
 * change of it. Such a version must not expire. */
int link_needs(struct store *store, const struct s3_replication *rules,
               const char *bucket, const struct meta_list_entry *e, bool *needs,
               struct err *err);

#endif
