/* link_transfer.h: sends one change of a linked bucket to its remote.
 *
 * It sends the present state of the version, so ten changes of its tags are one
 * request. Objects go in their own parts, which gives them the same ETag. The
 * remote is either another Godwit (link_site.c) or any S3 store (link_plain.c).
 *
 * Threads: a worker's; it waits for the remote.
 */
#ifndef GODWIT_STORE_LINK_TRANSFER_H
#define GODWIT_STORE_LINK_TRANSFER_H

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

struct err;
struct meta_owed;
struct s3_client;
struct s3_replication;
struct store;

#define LINK_SITE_UNKNOWN 0 /* the remote has not been asked yet */
#define LINK_SITE_PLAIN 1   /* it only speaks S3 */

struct link_transfer {
    struct store *store;
    struct s3_client *client;
    const struct s3_replication *rules;
    const char *bucket; /* here */
    uint64_t own_site;  /* of that bucket */
    /* The remote bucket's site (replica_name.h), or LINK_SITE_*. The transfers
     * of a link share it, so that they need not each ask. */
    atomic_ullong *site;
    const struct meta_owed *owed;
    bool tried; /* it may have been sent before */
};

/* Returns 0 if the remote has the change, or the rules exclude it.
 * ERR_UNAVAILABLE, ERR_BUSY, ERR_DENIED and ERR_FULL mean that the remote
 * accepts nothing now; other errors concern only this change. */
int link_transfer(const struct link_transfer *t, struct err *err);

#endif
