/* link_locks.h: replication to a bucket that has no Object Lock.
 *
 * Such a bucket refuses whatever mentions a lock. So a bucket with locks gets
 * no link to it, unless the operator accepts that the replicas lose them. If
 * the two meet all the same, a version that only a policy locks is sent
 * unlocked, under an alarm. One with a lock of its own then fails, as on S3.
 *
 * Threads: as link_transfer.h.
 */
#ifndef GODWIT_STORE_LINK_LOCKS_H
#define GODWIT_STORE_LINK_LOCKS_H

#include <stdbool.h>

struct err;
struct link_shared;
struct link_transfer;
struct meta_object;
struct s3_replication;
struct store;

/* Returns true if the operator has accepted that loss for the remote. */
bool link_locks_may_be_lost(struct store *store,
                            const struct s3_replication *rules);
/* Returns true if a transfer of @o would mention a lock, or the end of one, but
 * may do without. */
bool link_locks_are_optional(const struct link_transfer *t,
                             const struct meta_object *o);
/* Makes such an @o look as if it had never been locked. */
void link_locks_strip(struct meta_object *o);

/* Returns true if the destination has no Object Lock, by its @refusal of a
 * change, which may be NULL, or by the remote's record, which this renews. */
bool link_locks_unsupported(const struct link_transfer *t,
                            const struct err *refusal);

/* These set link_shared.omits_locks, and the alarm unless that is accepted. */
void link_locks_raise_alarm(const struct link_transfer *t);
void link_locks_clear_alarm(struct link_shared *s);

/* Returns ERR_PRECONDITION if the destination of @rules says that it has no
 * Object Lock, and that is not accepted. Silence refuses nothing, because a
 * hold must be possible during an outage. */
[[nodiscard]] int link_locks_validate(struct store *store,
                                      const struct s3_replication *rules,
                                      struct err *err);

#endif
