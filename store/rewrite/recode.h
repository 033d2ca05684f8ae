/* recode.h: the job that rewrites objects after a bucket's storage settings
 * change.
 *
 * The job runs on the leader. When a bucket's erasure code or compression
 * changes, the job walks the bucket's objects in key order. It looks at each
 * run, which is the data that one upload wrote. A run that was stored with
 * different settings is read, written again with the new settings, and verified
 * on every drive. Only then does the new run replace the old one, and only if
 * the object has not changed meanwhile. Whichever run is left unused is
 * garbage-collected. A copy that shared the old run keeps it.
 *
 * Every walk also rewrites the runs whose chunks are needlessly small
 * (small_shards.h). If nothing else is wrong with such a run, it keeps its code
 * and zones, and the copies that share its body keep sharing it. The job counts
 * these runs when it starts, after a walk, and now and then.
 *
 * When the walk is complete, the job records the completion in the bucket's
 * configuration (RECODED). Buckets take turns, and a walk keeps its place
 * through restarts (store/jobs/walker.h). If an object has failed, another walk
 * follows, which quickly skips the runs that are already recoded. So it does
 * after a copy that may have put old runs behind the walk (recode_copy.h).
 *
 * A bucket's policy can also ask for objects to be recoded at a certain age,
 * and every walk applies those rules too. Once a day, and when a server has
 * started, an extra walk looks at all objects that have reached that age. An
 * object may be that old when it arrives, so its time does not tell whether an
 * earlier walk has seen it.
 *
 * A run that would exceed the limit on space for background work
 * (object/object_space.h) is left to the next walk, which begins once there is
 * space again.
 *
 * INVARIANT (recoding): the catalogue always refers to one complete run of the
 * object. All shards of that run were verified before the run was committed.
 *
 * An upload that began before the settings changed asks for another walk when
 * it ends (recode_copy.h, store_put_close). No multipart upload is completed
 * with a part outside the bucket's zones.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_RECODE_H
#define GODWIT_STORE_RECODE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/err.h"
#include "meta/command/command.h"
#include "store/objects/recode_note.h"

struct recode;

/* Which bucket this server is recoding, and how far it has got. */
struct recode_progress {
    char bucket[META_BUCKET_MAX + 1]; /* "": none */
    uint64_t objects_done, objects;
    /* @bytes is the total size of the objects to check, and @bytes_done is how
     * many of those bytes have been checked so far. */
    uint64_t bytes_done, bytes;
    uint64_t runs_recoded, runs_failed;
    uint64_t eta_s; /* estimate; 0 if unknown */
    /* A bucket whose rewriting waits for space, or "", and the reason. */
    char waiting_bucket[META_BUCKET_MAX + 1];
    struct err waiting_reason;
};
void recode_look(struct recode *r, struct recode_progress *out);
/* Estimates the rest of a walk that has taken @spent_ms so far. It is pure. */
uint64_t recode_eta_s(const struct recode_progress *p, uint64_t spent_ms);

#endif
