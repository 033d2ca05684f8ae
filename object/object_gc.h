/* object_gc.h: delete runs of chunks, collect orphans, verify.
 *
 * An orphan is a shard that no manifest in the catalogue refers to. It is left
 * by a crash between writing the shard and committing the manifest. Each server
 * collects the orphans on its own drives:
 *
 *     1. it lists the shards of a drive;
 *     2. it skips those younger than orphan-age;
 *     3. it skips those whose put is still in flight on any server
 *        (cluster/flight.c); if a server does not answer, nothing is deleted;
 *     4. it deletes those of the rest that the catalogue does not refer to.
 *
 * ASSUMPTION: chunk ids are never used twice (48 bits of milliseconds, 56
 * random bits).
 * INVARIANT (in flight): a put is listed as in flight from before its first
 * shard is sent until after the catalogue has answered for its manifest.
 *
 * So no referenced shard is deleted. Consider a shard that is listed in step 1
 * and gets its manifest later. If its put is still in flight at step 3, it is
 * skipped. Otherwise the catalogue has already answered, so step 4 finds the
 * manifest. This holds however long a put lasts and however clocks differ. One
 * case depends on orphan-age: a server that dies just after it has handed its
 * manifest to the leader. So orphan-age must be longer than a proposal can
 * take, which is a few seconds.
 *
 * Threads: any; calls block, with deadlines.
 */
#ifndef GODWIT_OBJECT_OBJECT_GC_H
#define GODWIT_OBJECT_OBJECT_GC_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "node/shard_store.h"

struct err;
struct object_store;

/* Deletes every shard of a run. Shards on unreachable drives remain as orphans.
 * Returns ERR_CORRUPT for an invalid manifest. */
int object_delete(struct object_store *s, const void *manifest, size_t len,
                  struct err *err);

/* Returns true if any drive of the cluster is full, or can take less than a
 * tenth of what it holds before only @reserve_bytes are free. It does not
 * block. */
bool object_space_is_short(struct object_store *s, uint64_t reserve_bytes);

/* Returns true if this server is still writing the run. It does not block. */
bool object_put_in_flight(struct object_store *s, uint64_t hi, uint64_t lo);

/* Deletes orphans from all local drives and returns how many it deleted. For
 * each chunk older than orphan_age_ms whose put is not in flight, it asks
 * @known whether the run exists. A run's id is the chunk id with the low 24
 * bits of lo cleared. */
uint64_t object_collect_orphans(struct object_store *s,
                                bool (*known)(void *arg, uint64_t hi,
                                              uint64_t lo),
                                void *arg);

enum object_defect {
    OBJECT_SHARD_MISSING,
    OBJECT_SHARD_CORRUPT,
    OBJECT_SHARD_UNREADABLE, /* the drive does not answer */
    OBJECT_CHUNK_LOST,       /* too few good shards are left */
    OBJECT_MANIFEST_BAD,
};

/* Reads and checks every shard of a run, calls @report for each defect, and
 * returns the number of defects. For defects of a whole chunk, the slot is
 * meaningless. With @repair, it rebuilds what it can. */
uint64_t object_verify(struct object_store *s, const void *manifest, size_t len,
                       bool repair,
                       void (*report)(void *arg, enum object_defect defect,
                                      const struct shard_key *key,
                                      uint16_t drive, const char *why),
                       void *arg);

#endif
