/* link_remote.h: finds out what kind of store a remote is, and whether a bucket
 * can be replicated ("linked") to it.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_REMOTE_H
#define GODWIT_STORE_LINK_REMOTE_H

#include <stdbool.h>
#include <stdint.h>

#include "client/s3_trial.h"

struct err;
struct meta_bucket;
struct meta_remote;
struct s3_client;
struct store;

/* Returns "S3", "Godwit" or "MinIO". */
const char *remote_kind_name(enum remote_kind kind);

/* Checks that the remote store answers and accepts the access key in @r, and
 * finds out which protocol it speaks. The key needs no right for that. Blocks
 * for a few seconds at most. */
int remote_try(struct store *store, const struct meta_remote *r,
               enum remote_kind *kind, struct err *err);
/* Gets the region that the store of @r names, or "". */
[[nodiscard]] int remote_find_region(struct store *store,
                                     const struct meta_remote *r,
                                     char out[S3_REGION_SIZE], struct err *err);

struct remote_bucket {
    enum remote_kind kind;   /* the protocol that the store speaks */
    enum remote_kind naming; /* the one by which links name replicas there */
    /* The number that identifies the remote bucket in replication requests
     * (store/documents/replica_name.h). It is meaningful only if the remote
     * store is another Godwit. */
    uint64_t site;
    bool versioned;
};
/* Gets the recorded protocols of @bucket, and asks whether it is versioned.
 * @out has the protocols even if the store refuses that question. */
int remote_ask_bucket(struct s3_client *client, const char *bucket,
                      struct remote_bucket *out, struct err *err);
/* Like remote_ask_bucket, but returns ERR_BUCKET_STATE if the remote @bucket is
 * not versioned, because overwritten objects would be lost there, or if its
 * versions cannot be listed. */
int remote_try_bucket(struct store *store, const struct meta_remote *r,
                      const char *bucket, struct remote_bucket *out,
                      struct err *err);
/* Makes @bucket at the remote fit for a link: creates it if it is missing, with
 * Object Lock if @locked, and enables its versioning. Sets *@created. */
int remote_prepare_bucket(struct store *store, const struct meta_remote *r,
                          const char *bucket, bool locked, bool *created,
                          struct err *err);

/* Returns true if @bucket has a link, and its destination may have a version of
 * @key. Only a listing can show that it has none. */
bool remote_may_have_key(struct store *store, const struct meta_bucket *bucket,
                         const char *key);

#endif
