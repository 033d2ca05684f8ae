/* version_lock.h: what keeps a version from being removed.
 *
 * A version is locked by its own Object Lock settings, and by the holds and
 * minimums of its bucket's policy (store_policy_lock). Their union is what the
 * catalogue enforces, what S3 reports, and what a link replicates.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_POLICY_VERSION_LOCK_H
#define GODWIT_POLICY_VERSION_LOCK_H

#include <stdbool.h>
#include <stdint.h>

/* A zeroed struct locks nothing. */
struct version_lock {
    bool hold;
    uint64_t compliance_ms, governance_ms; /* when each retention ends */
};

struct version_lock version_lock_union(struct version_lock a,
                                       struct version_lock b);
/* Returns the parts of @a that, at @now_ms, protect more than @b does. */
struct version_lock version_lock_beyond(struct version_lock a,
                                        struct version_lock b, uint64_t now_ms);
/* Returns true if @a protects anything at @now_ms that @b does not. */
bool version_lock_exceeds(struct version_lock a, struct version_lock b,
                          uint64_t now_ms);
/* Returns the end of the retention, or 0 if none lasts beyond @now_ms. With
 * @bypass, governance mode does not count. */
uint64_t version_lock_until(struct version_lock l, bool bypass,
                            uint64_t now_ms);

/* Retentions that have ended make no difference. */
bool version_lock_differs(struct version_lock a, struct version_lock b,
                          uint64_t now_ms);

#endif
