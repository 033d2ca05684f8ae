/* link_remote.h: finds out what kind of store a remote is, and whether a bucket
 * can be replicated ("linked") to it.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_REMOTE_H
#define GODWIT_STORE_LINK_REMOTE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_remote;
struct s3_client;
struct store;

/* The kind of store that a remote is. Unlike a plain S3 store, Godwit and MinIO
 * give a replica the version id, time and ETag of the original. */
enum remote_kind { REMOTE_PLAIN, REMOTE_GODWIT, REMOTE_MINIO };
/* Returns "S3", "Godwit" or "MinIO". */
const char *remote_kind_name(enum remote_kind kind);

/* Checks that the remote store answers and accepts the access key in @r, and
 * finds out what kind of store the remote is. If the access key is not allowed
 * to list buckets, the kind cannot be determined, and *@kind is set to
 * REMOTE_PLAIN. Blocks for a few seconds at most. */
int remote_try(struct store *store, const struct meta_remote *r,
               enum remote_kind *kind, struct err *err);

struct remote_bucket {
    enum remote_kind kind;
    /* The number that identifies the remote bucket in replication requests
     * (store/documents/replica_name.h). It is meaningful only if the remote
     * store is another Godwit. */
    uint64_t site;
    bool versioned;
};
/* Finds out what kind of store @client connects to, and whether @bucket is
 * versioned there. */
int remote_ask_bucket(struct s3_client *client, const char *bucket,
                      struct remote_bucket *out, struct err *err);
/* Like remote_ask_bucket, but returns ERR_BUCKET_STATE if the remote @bucket is
 * not versioned, because overwritten objects would be lost there. */
int remote_try_bucket(struct store *store, const struct meta_remote *r,
                      const char *bucket, struct remote_bucket *out,
                      struct err *err);
/* Makes @bucket at the remote fit for a link: creates it if it is missing, with
 * Object Lock if @locked, and enables its versioning. Sets *@created. */
int remote_prepare_bucket(struct store *store, const struct meta_remote *r,
                          const char *bucket, bool locked, bool *created,
                          struct err *err);

#endif
