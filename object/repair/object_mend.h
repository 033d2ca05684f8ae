/* object_mend.h: automatically rebuilds shards that drives have lost. This
 * helps to keep two promises in docs/internals/ARCHITECTURE.md: objects survive
 * the loss of drives (P3), and damaged blocks are rebuilt (P5).
 *
 * Shards need rebuilding if a drive comes back empty, if it missed writes while
 * it was down, or if a scrub finds damage. Only the manifests say which shards
 * should exist, so finding the missing shards takes a pass over all manifests,
 * called a walk. The background job "mender" polls object_mend_wanted. When
 * that returns true, the job passes every manifest to object_mend_urgent. If
 * object_mend_urgent skipped any chunks, the job then passes every manifest to
 * object_mend. Finally the job calls object_mend_ended.
 *
 * A shard that a write has skipped is known to the writer's repair queue. A
 * walk finds it again if that knowledge is lost; cluster/survey.h says how the
 * servers of a cluster agree on that.
 *
 * Threads: any, but one at a time. A new walk may be started from inside the
 * go_on callback of object_mend.
 */
#ifndef GODWIT_OBJECT_REPAIR_OBJECT_MEND_H
#define GODWIT_OBJECT_REPAIR_OBJECT_MEND_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct lost_chunk;
struct object_store;

/* Returns true if it is time to check all manifests for shards that need
 * rebuilding. That is the case:
 * - once after the server starts;
 * - after a local drive comes up;
 * - after any drive returns, if chunks cannot be read;
 * - shortly after the layout has assigned new slots to local drives;
 * - after a local drive has found a damaged shard;
 * - after the repair queue has overflowed;
 * - after object_mend_request.
 * If it returns true, it has called object_doubt_puts. */
bool object_mend_wanted(struct object_store *s);

/* Says that a job will poll object_mend_wanted. Whenever it stops doing so,
 * uploads check their own shards (object_recheck.h). */
void object_mend_attach(struct object_store *s);

/* Asks for a walk at once. */
void object_mend_request(struct object_store *s);

/* Queues a check of the shards of each open put, and makes the put check them
 * again when it ends. A walk cannot do that, because the manifest is not in the
 * catalogue yet. Any thread may call this function. */
void object_doubt_puts(struct object_store *s);

/* Returns a number that grows whenever the other servers must walk too, because
 * this one has opened a drive or has given up repairs. Any thread may call this
 * function. */
uint64_t object_mend_mishaps(struct object_store *s);

/* Call this at the end of a pass over the manifests. @whole says whether the
 * pass covered every manifest. If the pass was incomplete, object_mend_wanted
 * returns true again after a pause, so that the next pass looks for the same
 * missing shards. */
void object_mend_ended(struct object_store *s, bool whole);
/* Returns how many passes have covered every manifest since the start. Any
 * thread may call this function. */
uint64_t object_mend_walks(struct object_store *s);

/* Checks the shards in @manifest, and queues a repair for each shard that is
 * missing from a working local drive or was found damaged there. A damaged
 * manifest is skipped, because object_verify reports it.
 *
 * If the repair queue is long, the call waits for it to shrink. (Repairs that
 * are waiting for an unavailable drive are not counted.) While waiting, the
 * function repeatedly calls @go_on(arg), and skips the rest of the manifest if
 * @go_on returns false. @go_on may be NULL. */
void object_mend(struct object_store *s, const void *manifest, size_t len,
                 bool (*go_on)(void *arg), void *arg);

/* Like object_mend, but for a quick first pass that repairs the most endangered
 * chunks. While the repair queue is long, it skips chunks that are missing only
 * one shard. Returns true if it skipped any, in which case the caller must make
 * a second pass with object_mend. It also has the shards of unsolved chunks
 * (object/lost.h) compared again. */
bool object_mend_urgent(struct object_store *s, const void *manifest,
                        size_t len, bool (*go_on)(void *arg), void *arg);

/* These return the lost chunks, or only the unsolved ones, in the order of
 * their ids. The caller frees the array. Any thread may call them. */
struct lost_chunk *object_lost_list(struct object_store *s, size_t *count);
struct lost_chunk *object_unsolved_list(struct object_store *s, size_t *count);
size_t object_lost_count(struct object_store *s);
/* Counts a chunk as lost that was unsolved before this server started. */
void object_unsolved_add(struct object_store *s, uint64_t hi, uint64_t lo);

/* What this server knows of missing shards. If all fields but @paused are zero,
 * it knows of none, and has no reason to look for any. */
struct object_report {
    bool unchecked; /* a walk is needed, or has not ended yet */
    bool paused;    /* the job that walks has shown no recent activity */
    bool cut_off;   /* a drive that has slots has failed or is unreachable */
    uint64_t chunks_queued, chunks_lost;
};

/* Any thread may call this function, which does no I/O. */
void object_mend_report(struct object_store *s, struct object_report *out);

/* The rebuilding that may still be outstanding. For each placement group, this
 * struct lists the slots whose drive is up but may still lack some shards. */
struct object_owed {
    uint32_t count; /* number of placement groups */
    /* For each placement group, a bit mask of the slots that may lack shards.
     * The caller frees the array. */
    uint32_t *slots;
    uint64_t chunks_lost;
    /* True if the repair job seems not to be running, because it has shown no
     * activity for several seconds. */
    bool idle;
    /* No check has reached its end since the start. So all slots are listed,
     * without a sign that any lacks a shard. */
    bool unchecked;
};

/* Reports which slots on this server's drives may still lack shards. These
 * slots include those taken over from a lost drive, and those on a drive that
 * has just come up. A slot is reported until all manifests have been checked
 * for its missing shards, and the resulting repairs have finished. Any thread
 * may call this function. */
void object_owed_look(struct object_store *s, struct object_owed *out);
/* Returns true if @drive hangs (drive_pulse.h). Any thread may call this. */
bool object_drive_hangs(struct object_store *s, uint16_t drive);

#endif
