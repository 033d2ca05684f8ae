/* carry.h: copies rows of a later catalogue into an earlier state of it.
 *
 * The earlier state must be in a transaction. Nothing here records an event.
 *
 * Threads: one.
 */
#ifndef GODWIT_META_CARRY_H
#define GODWIT_META_CARRY_H

#include "meta/apply/apply_step.h"
#include "meta/restore/survivor.h"

/* One version in one catalogue. The step has found its bucket. */
struct side {
    struct step step;
    uint64_t bucket;
    struct version_row row;
};

/* Adds the new buckets with Object Lock or a policy, without the settings that
 * grant or send anything, and counts them in *@count. access_buckets.h gives
 * them their access. */
int carry_buckets(struct survivor *later, struct survivor *made,
                  uint64_t *count, struct err *err);
/* Enables Object Lock where it was enabled later, and adds the later holds and
 * minimums to each bucket's policy. Counts those policies in *@count. */
int carry_bucket_locks(struct survivor *later, struct survivor *made,
                       uint64_t *count, struct err *err);
/* Gives a state from before the cluster the registry that the cluster began
 * with: server 1 and its first drives. Does nothing if it has a registry. */
int carry_founding(struct survivor *later, struct survivor *made,
                   struct err *err);
/* Takes the later layout if it only adds erasure codes on the same drives, so
 * that later versions can be read. Sets *@moved if it differs otherwise. */
int carry_layout(struct survivor *later, struct survivor *made, bool *moved,
                 struct err *err);
/* Adds the other stores that have copies since, because receipts must name
 * them: those of links, of continuous backups and of migrations. */
int carry_destinations(struct survivor *later, struct survivor *made,
                       struct err *err);
/* Adds the new master keys. Sets *@lacking if another root key wraps them, or
 * another key has the name and number of one. */
int carry_master_keys(struct survivor *later, struct survivor *made,
                      bool *lacking, struct err *err);
/* The version of @then has data that only the old store of a migration holds.
 * This gives it the data of @now, if that is the same version and is fetched.
 */
[[nodiscard]] int carry_fetched(struct side *now, struct side *then,
                                const struct command_bytes *key);
/* For a version from another branch of the history: sets *@clashes if the
 * catalogue of @then has erased it, or has given its data's id to other data.
 */
int carry_clashes(struct side *now, struct side *then,
                  const struct command_bytes *key, bool *clashes);
/* Adds the version of @now to the catalogue of @then, with its id, its data and
 * its locks. If its data cannot be named there, @then's step gets a status. */
int carry_version(struct side *now, struct side *then,
                  const struct command_bytes *key);

#endif
