/* link_erasure.h: erasures, and the versions that another site has yet to send.
 *
 * An erasure removes the versions that are here, and the link removes their
 * replicas. But the other site's backlog may hold an earlier version, which
 * neither of them has met. Such a version is erased when it arrives, and the
 * erasure's receipt waits for that backlog.
 *
 * Threads: any that is allowed to block.
 */
#ifndef GODWIT_STORE_LINK_ERASURE_H
#define GODWIT_STORE_LINK_ERASURE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct link_check;
struct meta_erase;
struct meta_list_entry;
struct s3_replication;
struct store;

/* Which erasures travel over a link. An older one may have been meant to clear
 * replicas away, so it must not reach their originals. */
struct link_bounds {
    /* Those since the link was made, or the sites of its group first joined. */
    uint64_t all_ms;
    /* Those since the bucket first replicated to that destination travel to
     * the versions that are replicas there. */
    uint64_t replicas_ms;
};
[[nodiscard]] int link_erasure_bounds(struct store *store, const char *bucket,
                                      const struct s3_replication *rules,
                                      struct link_bounds *out, struct err *err);

/* Sets *@covered to whether an erasure covers the replica @e, which is arriving
 * in @bucket. The time of @e must be by this cluster's clock. Only erasures
 * count that were requested while the bucket had its present link, or since the
 * sites of its group first joined. */
int link_erasure_covers(struct store *store, const char *bucket,
                        const struct meta_list_entry *e, bool *covered,
                        struct err *err);

/* Returns true if the link with @rules replicates the erasure @e. */
bool link_erasure_is_carried(const struct s3_replication *rules,
                             const struct meta_erase *e);

/* Returns false if @e selects only keys that the link with @rules has never
 * covered. Its remote is not told of those. */
[[nodiscard]] bool link_erasure_may_reach(const struct s3_replication *rules,
                                          const struct meta_erase *e);

/* The queue carries only what an erasure has found here. It takes a check to
 * erase the versions that only the remote has. */
enum link_erasure_check {
    ERASURE_NEEDS_NO_CHECK,
    ERASURE_NEEDS_CHECK_SOON, /* it is still running */
    ERASURE_NEEDS_CHECK /* a new one, or the end of the one that is running */
};
int link_erasure_needs_check(struct store *store, const char *bucket,
                             const struct s3_replication *rules,
                             const struct link_check *c,
                             enum link_erasure_check *out, struct err *err);

/* Answers another site's link_receipt_of: sets *@owes to whether @bucket has
 * yet to send a version that is at least @age_ms old. Returns ERR_PRECONDITION
 * if the bucket is not linked. */
int link_erasure_backlog(struct store *store, const char *bucket,
                         uint64_t age_ms, bool *owes, struct err *err);

#endif
