/* recode.h: the job that rewrites objects after a bucket's storage settings
 * change.
 *
 * It runs on the leader. When a bucket gets another erasure code or
 * compression, the job walks its objects in key order. Each run that differs is
 * read, written with the new settings, and verified on every drive. Only then
 * does it replace the old run, unless the object has changed meanwhile; the
 * unused run becomes garbage. Completion is recorded in the bucket's
 * configuration (RECODED). Until then, a restart or a new leader starts over
 * and quickly skips finished runs.
 *
 * Every walk also applies the policy's rules for recoding by age. Each
 * lifecycle-interval, a further walk looks for objects that have reached that
 * age since the last one; a new leader checks all.
 *
 * INVARIANT (recoding): the catalogue always refers to one complete run of the
 * object, whose shards were all verified before it was committed.
 *
 * The walk misses the parts of unfinished uploads, and uploads that began
 * before the change but finished after the walk.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_RECODE_H
#define GODWIT_STORE_RECODE_H

#include <stdbool.h>
#include <stdint.h>

#include "meta/command/command.h"

struct bucket_rule;
struct store;
struct meta_bucket;
struct recode;

/* Returns true if the bucket needs a recoding walk. */
bool recode_wanted(const struct store *store, const struct meta_bucket *bucket,
                   const struct bucket_rule *rule);

/* Which bucket this server is recoding, and how far it has got. */
struct recode_progress {
    char bucket[META_BUCKET_MAX + 1]; /* "": none */
    uint64_t objects_done, objects;
    /* Object bytes checked so far, and their total. */
    uint64_t bytes_done, bytes;
    uint64_t runs_recoded, runs_failed;
    uint64_t eta_s; /* estimate; 0 if unknown */
};
void recode_look(struct recode *r, struct recode_progress *out);

#endif
