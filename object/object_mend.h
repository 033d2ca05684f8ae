/* object_mend.h: automatically rebuilds shards that drives have lost (P3, P5).
 *
 * A drive may come up empty or miss recent writes, and a scrub may find damage.
 * Only the manifests say which shards should exist. So the background job
 * "mender" polls object_mend_wanted. When that returns true, the job makes a
 * walk: it passes every manifest to object_mend, and then calls
 * object_mend_ended.
 *
 * Threads: any, but one at a time. The go_on callback may start another walk.
 */
#ifndef GODWIT_OBJECT_OBJECT_MEND_H
#define GODWIT_OBJECT_OBJECT_MEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct object_store;

/* Returns true if a walk over all manifests is due: once after a start, after a
 * local drive comes up or a server becomes reachable again, shortly after local
 * drives were given new slots, and after a scrub has found damage. */
bool object_mend_wanted(struct object_store *s);

/* Ends a walk. @whole says whether the walk covered every manifest. If it did
 * not, another walk for the same shards becomes due after a pause. */
void object_mend_ended(struct object_store *s, bool whole);

/* Queues the rebuilding of those shards of a run that are missing from working
 * local drives, or that a scrub found damaged. It waits while the repair queue
 * is long; repairs that wait for a drive do not count. It stops if the optional
 * @go_on(arg) returns false. A damaged manifest is skipped; object_verify
 * reports it. */
void object_mend(struct object_store *s, const void *manifest, size_t len,
                 bool (*go_on)(void *arg), void *arg);

/* Like object_mend, for a quick first walk: while the queue is long, it skips
 * chunks that miss only one shard. Returns true if it skipped any; then walk
 * again with object_mend. */
bool object_mend_urgent(struct object_store *s, const void *manifest,
                        size_t len, bool (*go_on)(void *arg), void *arg);

/* The placement group slots that may lack shards although their drives are
 * up. */
struct object_owed {
    uint32_t count;  /* number of placement groups */
    uint32_t *slots; /* one bit mask per group; the caller frees it */
    uint64_t chunks_lost;
    /* True if object_mend_wanted has not been called for several seconds. */
    bool idle;
};

/* Reports the local slots that were moved from a lost drive, or whose drive has
 * just come up. A slot is reported until a later walk and its repairs have
 * completed. Any thread may call it. */
void object_owed_look(struct object_store *s, struct object_owed *out);

#endif
