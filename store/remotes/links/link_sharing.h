/* link_sharing.h: finds the buckets of this store that replicate into one
 * destination.
 *
 * Replicas keep their keys. So where two buckets have the same key, the object
 * of one hides that of the other at the destination.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_SHARING_H
#define GODWIT_STORE_LINK_SHARING_H

#include "meta/command/command.h"

struct err;
struct s3_replication;
struct store;

/* In PutBucketReplication, "true" accepts a shared destination. */
#define LINK_SHARING_HEADER "x-godwit-shared"
#define LINK_SHARING_EFFECT                                          \
    "where both have an object of the same name, one would replace " \
    "the other there"

/* Gets the name of another bucket that may send the same keys to the same
 * destination as @bucket would by the rules @next, or "". One with which the
 * rules @present share keys already does not count. */
[[nodiscard]] int link_sharing_find(struct store *store, const char *bucket,
                                    const struct s3_replication *next,
                                    const struct s3_replication *present,
                                    char out[META_BUCKET_MAX + 1],
                                    struct err *err);

#endif
