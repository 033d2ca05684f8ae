/* object_gc.h: deletes the chunks of an upload, removes orphaned shards, and
 * verifies stored shards.
 *
 * An orphan is a shard that no manifest in the catalogue refers to. It is left
 * by a crash between writing the shard and committing the manifest. Each server
 * collects the orphans on its own drives:
 *
 *     1. it lists the shards of a drive;
 *     2. it skips those whose put is still in flight on any server
 *        (cluster/flight.c); if a server does not answer, nothing is deleted;
 *     3. it skips those that the catalogue refers to;
 *     4. it deletes the remaining shards that are older than the setting
 *        orphan-age, if the catalogue's history is known to cover the time when
 *        they were written (store/open/marks.h), and a scan of all manifests
 *        confirms step 3 (store/garbage/unnamed_runs.h).
 *
 * ASSUMPTION: chunk ids are never used twice (48 bits of milliseconds, 56
 * random bits).
 * INVARIANT (in flight): a put is listed as in flight before its first shard is
 * sent, and stays listed until the catalogue has accepted or rejected its
 * manifest.
 *
 * The invariant ensures that a shard is never deleted if a manifest refers to
 * it, now or later. Suppose that step 1 finds a shard whose manifest is not yet
 * committed. If the put is still in flight at step 2, the shard is skipped. If
 * it is no longer in flight, the manifest has been committed by then, so step 3
 * sees the reference. This holds however long a put lasts and however much
 * clocks differ.
 *
 * There is one exception. If a server dies just after it has sent a manifest to
 * the Raft leader, the put is no longer in flight, but the manifest may still
 * be committed. Only the setting orphan-age protects the put's shards then. So
 * orphan-age must be longer than a Raft proposal can take, which is a few
 * seconds. A caller that has waited for all such proposals may call the run
 * abandoned, and its age then does not matter.
 *
 * Threads: any; calls block, with deadlines.
 */
#ifndef GODWIT_OBJECT_OBJECT_GC_H
#define GODWIT_OBJECT_OBJECT_GC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/shard_store.h"

struct buf;
struct err;
struct manifest;
struct object_store;

/* Deletes every shard that @manifest refers to, also from the substitutes of
 * drives that take no shards (object_handoff.h). Shards on unreachable drives
 * are left behind as orphans, which garbage collection removes later. Returns
 * ERR_CORRUPT for an invalid manifest. */
int object_delete(struct object_store *s, const void *manifest, size_t len,
                  struct err *err);
/* Does the same for @count runs, and waits for the drives only once. */
void object_delete_runs(struct object_store *s, const struct manifest *runs,
                        size_t count);

/* Returns true if any drive of the cluster is full or nearly full. A drive is
 * nearly full if its free space is less than @reserve_bytes plus a tenth of its
 * used space. The call does not block. */
bool object_space_is_short(struct object_store *s, uint64_t reserve_bytes);

/* Returns true if this server has an open put for the given run (the chunks of
 * one upload). @hi and @lo are the two halves of the run's id (manifest.h). The
 * call does not block. */
bool object_put_in_flight(struct object_store *s, uint64_t hi, uint64_t lo);
/* Appends the placement group of each open put to @out, as a u32 of wire.h. */
void object_put_list_groups(struct object_store *s, struct buf *out);
/* Returns true unless @drive has failed or is unreachable from here. A drive
 * that is full or hangs may take a shard at any moment. */
bool object_put_may_reach(struct object_store *s, uint16_t drive);

/* The orphans of one drive. */
struct object_orphans {
    uint16_t drive;
    uint64_t attachment; /* struct shard_note */
    uint64_t runs, shards, bytes;
    uint64_t old_runs;   /* those older than orphan_age_ms, or abandoned */
    uint64_t all_shards; /* of the drive, orphans or not */
    /* The struct shard_key of the shards that are to be deleted. Whoever is
     * asked for permission may remove some. */
    struct buf *doomed;
};

/* What the catalogue says of a run. */
enum object_run {
    OBJECT_RUN_UNKNOWN, /* nothing refers to it, and no server is writing it */
    OBJECT_RUN_KNOWN,
    OBJECT_RUN_UNSURE, /* there was no answer */
    /* It is unknown, and no proposal that names it can still be committed. */
    OBJECT_RUN_ABANDONED,
};

/* Searches each local drive for orphans, and returns how many shards it
 * deleted. For each shard whose put is not open here, it asks @known whether
 * the catalogue refers to the shard's run. @known receives the shard's chunk id
 * with the low 24 bits of "lo" cleared (manifest.h). When a whole drive has
 * been searched, its old and its abandoned orphans are deleted if
 * @may_delete agrees. A search takes long, so @known is asked once more just
 * before a run is deleted. OBJECT_RUN_UNSURE ends the work on that drive. */
uint64_t object_collect_orphans(
    struct object_store *s,
    enum object_run (*known)(void *arg, uint64_t hi, uint64_t lo),
    bool (*may_delete)(void *arg, const struct object_orphans *found),
    void *arg);

enum object_defect {
    OBJECT_SHARD_MISSING,
    OBJECT_SHARD_CORRUPT,
    OBJECT_SHARD_UNREADABLE, /* the drive does not answer */
    OBJECT_CHUNK_LOST,       /* too few good shards are left */
    OBJECT_MANIFEST_BAD,
    /* The shard has good checksums, but does not belong to the chunk's bytes.
     */
    OBJECT_SHARD_WRONG,
    /* The shards could not be compared, or those at hand contradict the
     * manifest, and those of other servers might tell which are wrong. */
    OBJECT_CHUNK_UNPROVED,
    OBJECT_DEFECTS
};

/* Reads and checks every shard in @manifest, calls @report for each defect, and
 * returns the number of defects. If a defect concerns a whole chunk, the slot
 * in the reported key has no meaning. If @repair is true, it also rebuilds
 * missing and damaged shards where possible. */
uint64_t object_verify(struct object_store *s, const void *manifest, size_t len,
                       bool repair,
                       void (*report)(void *arg, enum object_defect defect,
                                      const struct shard_key *key,
                                      uint16_t drive, const char *why),
                       void *arg);
/* Like object_verify, but it also fetches the shards of each chunk, and
 * compares them with each other and with the manifest. If @repair is true, it
 * overwrites the wrong ones. */
uint64_t object_verify_and_compare(
    struct object_store *s, const void *manifest, size_t len, bool repair,
    void (*report)(void *arg, enum object_defect defect,
                   const struct shard_key *key, uint16_t drive,
                   const char *why),
    void *arg);

#endif
