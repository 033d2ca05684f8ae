/* link_destinations.h: remembers every destination that a bucket has replicated
 * to.
 *
 * Replicas stay where they are when a link is removed, or when it or its remote
 * is led elsewhere. An erasure's receipt must name those destinations. So the
 * sender notes each in a record of the bucket (docs/internals/DISK.md) before
 * it sends anything there.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_DESTINATIONS_H
#define GODWIT_STORE_LINK_DESTINATIONS_H

#include <stdbool.h>

#include "meta/tables/replication/destinations.h"

struct err;
struct s3_replication;
struct store;

/* Returns "URL/BUCKET", which the caller frees. */
char *link_destination_name(const char *url, const char *bucket);

/* Notes that @bucket replicates by @rules to the store at @url. */
int link_destinations_note(struct store *store, const char *bucket,
                           const struct s3_replication *rules, const char *url,
                           struct err *err);
/* Free @out with link_destinations_free, even after a failure. */
int link_destinations_get(struct store *store, const char *bucket,
                          struct link_destinations *out, struct err *err);

/* Sets *@is to whether a bucket other than @bucket has replicated to one named
 * @remote_bucket. Any store counts, because a store can have several URLs. */
int link_destination_is_shared(struct store *store, const char *bucket,
                               const char *remote_bucket, bool *is,
                               struct err *err);

/* Sets *@was to whether @bucket has ever had a link, even one that an earlier
 * release has removed. */
int link_was_linked(struct store *store, const char *bucket, bool *was,
                    struct err *err);

#endif
