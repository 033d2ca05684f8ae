/* link_receipt.h: finds out what an erasure's receipt may say about replicas.
 *
 * It asks the bucket's remotes each time, because one of them may have been
 * restored from a backup since the last time.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_RECEIPT_H
#define GODWIT_STORE_LINK_RECEIPT_H

#include "store/remotes/links/link_destinations.h"

struct buf;
struct meta_erase;

struct link_receipt {
    const char *replicas; /* REPLICATION.md has the values */
    struct link_destinations may_remain;
    /* A confirmation covers these destinations and no store behind them. Those
     * of @passed_on are known to replicate, or to have replicated, further. */
    struct link_destinations confirmed, passed_on;
    bool reachable; /* the bucket has destinations, and each has answered */
};

/* Free @out, even after a failure. */
int link_receipt_of(struct store *store, const struct meta_erase *e,
                    struct link_receipt *out, struct err *err);
void link_receipt_free(struct link_receipt *r);

/* ---- without asking a remote ---- */

/* In the answer to DeleteBucketReplication: link_outlook_abandoned. */
#define LINK_ABANDONED_HEADER "x-godwit-abandoned"

/* What the catalogue knows about the replicas of one bucket. */
struct link_outlook;
[[nodiscard]] int link_outlook_new(struct store *store, const char *bucket,
                                   struct link_outlook **out, struct err *err);
void link_outlook_free(struct link_outlook *o);

/* Returns "none", "sent", "unknown" or "pending" (docs/openapi.yaml) for an
 * erasure in that bucket. For the last two, it adds the places that it knows to
 * the empty @may_remain. */
const char *link_outlook_of(const struct link_outlook *o,
                            const struct meta_erase *e,
                            struct link_destinations *may_remain);

/* Appends a notice that names the erasures which removing the link of @bucket
 * would abandon, if there are any. */
[[nodiscard]] int link_outlook_abandoned(struct store *store,
                                         const char *bucket, struct buf *out,
                                         struct err *err);

#endif
