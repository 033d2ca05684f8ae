/* link_transfer.h: sends one change of a linked bucket to its remote.
 *
 * It sends the present state of the version, so ten changes of its tags are one
 * request. A multipart object is sent with its original parts, so that it gets
 * the same ETag. The remote is another Godwit (link_site.c), a MinIO
 * (link_minio.c) or any other S3 store (link_plain.c).
 *
 * Threads: a worker's; it waits for the remote.
 */
#ifndef GODWIT_STORE_LINK_TRANSFER_H
#define GODWIT_STORE_LINK_TRANSFER_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command.h"
#include "object/pace.h"

struct err;
struct link_claims;
struct meta_bucket;
struct meta_owed;
struct s3_client;
struct s3_replication;
struct store;

#define LINK_SITE_UNKNOWN 0 /* the remote has not been asked yet */
#define LINK_SITE_PLAIN 1   /* the remote supports only plain S3 */
#define LINK_SITE_MINIO UINT64_MAX
#define LINK_UPLOADS 16 /* one for each concurrent transfer of a link */

/* What the transfers of a link share. */
struct link_shared {
    /* The remote bucket's site (replica_name.h), or LINK_SITE_*. */
    atomic_ullong site;
    atomic_bool ended;              /* tells waiting transfers to give up */
    atomic_ullong silent_until_ms;  /* skip the next site until then */
    uint64_t own_site;              /* the site id of the local bucket */
    char header[META_USER_MAX + 1]; /* link_header_value */
    uint64_t rate;                  /* bytes a second; 0: no limit */

    pthread_mutex_t mutex; /* guards the fields below */
    struct pace pace;
    /* Multipart uploads that a later attempt may resume. */
    struct link_upload {
        uint64_t version; /* a digest of the key and the version's number */
        uint64_t body;
        char *id; /* NULL: the slot is free */
    } uploads[LINK_UPLOADS];
};
void link_shared_init(struct link_shared *s);
/* Forgets all that was learned of the remote. No transfer may be running. */
void link_shared_reset(struct link_shared *s);
void link_shared_close(struct link_shared *s);

/* Returns the value of REPLICA_LINK_HEADER for a bucket with @rules. */
const char *link_header_value(const struct store *store,
                              const struct meta_bucket *bucket,
                              const struct s3_replication *rules);

struct link_transfer {
    struct store *store;
    struct s3_client *client;
    const struct s3_replication *rules;
    const char *bucket; /* the local bucket */
    struct link_shared *shared;
    const struct meta_owed *owed;
    bool tried; /* the change may have been sent before */

    /* In a group of three sites (link_ring.h); otherwise NULL. */
    struct link_claims *claims;
    /* If @client leads to the previous site, this leads to the next one. It is
     * NULL if the change has waited too long for that site to pass it on. */
    struct s3_client *next_site;
};

/* Not an error: another transfer is expected first, so try again shortly. */
#define LINK_LATER (-1)

/* Returns 0 if the remote has the change, or the rules exclude it. The errors
 * ERR_UNAVAILABLE, ERR_BUSY, ERR_DENIED and ERR_FULL mean that the remote
 * accepts nothing now; other errors concern only this change. It can also
 * return LINK_LATER. */
int link_transfer(const struct link_transfer *t, struct err *err);

#endif
