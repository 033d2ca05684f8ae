/* object_move.h: moves shards between drives when the map changes.
 *
 * A slot of a placement group changes its drive in four steps:
 *
 *     1. the mover (cluster/mover.c) copies the slot's shards to the new drive,
 *        where nobody looks for them yet. If the old drive is gone, there is
 *        nothing to copy, and the new drive's server rebuilds the shards after
 *        step 3 (object_mend.h);
 *     2. the mover proposes the new layout. It is accepted only if neither the
 *        layout nor the registry of servers and drives has changed since the
 *        move was planned;
 *     3. each server uses the new layout as soon as its copy of the catalogue
 *        has it;
 *     4. the old drive's server cleans up (object_settle). Shards that remain
 *        on the old drive, or that a late put writes there, are called strays.
 *        For each stray, the server asks the new drive to verify its copy, and
 *        sends the shard if that copy is missing or damaged. It deletes the
 *        stray only once the new drive has a good copy.
 *
 * A put that would otherwise miss its write quorum stores a shard on another
 * drive. That shard is a stray too, and step 4 later moves it to its proper
 * drive.
 *
 * Neither step 1 nor step 4 copies a shard that may hold erased bytes
 * (object_copy.h). It stays where it is until store/garbage/ deletes it.
 *
 * Two servers with different layouts may each take their own copy of a shard
 * for the stray. Each marks its copy as leaving (node/peers.h) before it asks
 * about the other, and a leaving copy is never verified. So the server that
 * marks last gets a refusal, and keeps its copy. The job "strays" also fetches
 * the newest layout before each search.
 *
 * Threads: any, but only one thread at a time may call object_settle. Calls may
 * block until they time out.
 */
#ifndef GODWIT_OBJECT_OBJECT_MOVE_H
#define GODWIT_OBJECT_OBJECT_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct object_store;
struct shard_info;

struct object_copied {
    uint64_t shards, bytes;
    /* The number of shards that were not copied because they could not be read
     * from the source drive. */
    uint64_t missed;
};

/* A copy holds this much memory at a time, or one shard if that is more. */
#define OBJECT_COPY_BYTES ((size_t)4 << 20)

/* Copies every shard of @slot in placement group @group from drive @from to
 * drive @to. After each batch it calls @go_on(arg, bytes), and stops with
 * ERR_CLOSED if @go_on returns false. It also stops if either drive fails.
 * Damaged and unreadable shards are skipped and counted in @out->missed; they
 * are rebuilt later. This server keeps the pace, but the shards pass through it
 * only if the server of @from cannot send them itself. */
int object_copy_slot(struct object_store *s, uint32_t group, unsigned slot,
                     uint16_t from, uint16_t to,
                     bool (*go_on)(void *arg, uint64_t bytes), void *arg,
                     struct object_copied *out, struct err *err);

/* A move in progress: the shards in slot @slot of placement group @group are
 * being copied to @drive. The layout does not assign the slot to that drive
 * yet, so the copies look misplaced, but they must not be deleted. */
struct object_arrival {
    uint32_t group;
    uint16_t drive;
    uint8_t slot;
};
#define OBJECT_ARRIVALS_MAX 4096

/* Moves each stray on the local drives to its proper drive, and returns how
 * many strays it found. A stray is a shard that the layout assigns to another
 * drive. Call this function only when this server's copy of the layout is at
 * least as new as the other servers' copies.
 *
 * A shard that is being copied to a local drive looks like a stray. So before
 * the function deletes anything, it calls @ask. The callback must store the
 * moves in progress in @out (at most OBJECT_ARRIVALS_MAX). It must also update
 * the local layout to include all completed moves. If @ask returns false, the
 * strays are kept. @ask may be NULL if slots never move between drives.
 *
 * @may_delete is asked just before each deletion, unless it is NULL. If it
 * returns false, the stray has been copied, but stays. */
uint64_t object_settle(struct object_store *s, bool (*may_delete)(void *arg),
                       bool (*ask)(void *arg, struct object_arrival *out,
                                   size_t *count),
                       void *arg);

/* Returns true if the layout assigns @shard to another drive than @drive. */
bool object_is_stray(const struct object_store *s, uint16_t drive,
                     const struct shard_info *shard);
/* Starts to delete @shard from @drive, if it is still a stray there. It looks
 * for no other copy, so the caller needs evidence of the run's deletion. */
void object_delete_stray(struct object_store *s, uint16_t drive,
                         const struct shard_info *shard);

#endif
