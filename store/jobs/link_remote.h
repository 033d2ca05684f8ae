/* link_remote.h: asks a remote what it is, and whether a bucket can be linked.
 *
 * Threads: any that may block.
 */
#ifndef GODWIT_STORE_LINK_REMOTE_H
#define GODWIT_STORE_LINK_REMOTE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_remote;
struct s3_client;
struct store;

/* Godwit and MinIO keep the ids, times and ETags of replicas. */
enum remote_kind { REMOTE_PLAIN, REMOTE_GODWIT, REMOTE_MINIO };
/* Returns "S3", "Godwit" or "MinIO". */
const char *remote_kind_name(enum remote_kind kind);

/* Checks that the remote store answers and accepts the key, and finds out what
 * it is. A key that may not list buckets leaves that open: *@kind is then
 * REMOTE_PLAIN. Blocks for a few seconds at most. */
int remote_try(struct store *store, const struct meta_remote *r,
               enum remote_kind *kind, struct err *err);

struct remote_bucket {
    enum remote_kind kind;
    uint64_t site; /* in a Godwit: its site (store/documents/replica_name.h) */
    bool versioned;
};
/* Asks the store of @client about its @bucket. */
int remote_ask_bucket(struct s3_client *client, const char *bucket,
                      struct remote_bucket *out, struct err *err);
/* The same, but returns ERR_BUCKET_STATE if the remote @bucket is not
 * versioned, because overwritten objects would be lost there. */
int remote_try_bucket(struct store *store, const struct meta_remote *r,
                      const char *bucket, struct remote_bucket *out,
                      struct err *err);
/* Calls PutBucketReplication for the remote @bucket. */
int remote_put_rules(struct store *store, const struct meta_remote *r,
                     const char *bucket, const char *document, struct err *err);

#endif
