/* object_move.h: moves shards between drives when the map changes.
 *
 * A slot of a placement group changes its drive in four steps:
 *
 *     1. the mover (cluster/mover.c) copies the slot's shards to the new drive,
 *        where nobody looks for them yet. If the old drive is gone, there is
 *        nothing to copy: the new drive's server rebuilds them after step 3
 *        (object_mend.h);
 *     2. it proposes the new layout, on condition that neither the registry nor
 *        the layout has changed since the move was planned;
 *     3. each server follows the new layout as soon as its copy of the
 *        catalogue has it;
 *     4. shards left on the old drive, or written there by a late put, are
 *        strays. Their server asks the new drive to verify its copy, sends the
 *        shard if that copy is missing or bad, and deletes the stray only once
 *        the copy is good (object_settle).
 *
 * If a drive does not answer, a put stores its shard on another drive. That
 * shard is a stray too, and step 4 later moves it to its proper drive.
 *
 * One race remains. Two servers with different layouts may each regard their
 * own copy of a shard as a stray, and delete it at the same moment. Then the
 * shard is missing until the mender or a read rebuilds it. The job "strays"
 * asks for the newest layout before each walk, to keep that moment short.
 *
 * Threads: any, but only one at a time in object_settle. Calls block until a
 * deadline.
 */
#ifndef GODWIT_OBJECT_OBJECT_MOVE_H
#define GODWIT_OBJECT_OBJECT_MOVE_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct err;
struct object_store;

struct object_copied {
    uint64_t shards, bytes;
    uint64_t missed; /* shards that the source drive could not read */
};

/* Copies every shard of @slot in @group from drive @from to drive @to. After
 * each batch it calls @go_on(arg, bytes), and returns ERR_CLOSED if that is
 * false. An error of either drive also ends it. Damaged shards are skipped and
 * counted; they are rebuilt later. */
int object_copy_slot(struct object_store *s, uint32_t group, unsigned slot,
                     uint16_t from, uint16_t to,
                     bool (*go_on)(void *arg, uint64_t bytes), void *arg,
                     struct object_copied *out, struct err *err);

/* A slot that is being copied to a drive. The slot's shards on that drive are
 * not strays. */
struct object_arrival {
    uint32_t group;
    uint16_t drive;
    uint8_t slot;
};
#define OBJECT_ARRIVALS_MAX 4096

/* Moves each stray shard on the local drives to its proper drive, and returns
 * the number of such shards. Call it only when the local layout is at least as
 * new as that of the other servers.
 *
 * Before it deletes strays, it calls @ask. That must list the moves in progress
 * (at most OBJECT_ARRIVALS_MAX), and bring the layout up to date with completed
 * moves. If @ask returns false, the strays are kept. Pass NULL if there are no
 * moves. */
uint64_t object_settle(struct object_store *s,
                       bool (*ask)(void *arg, struct object_arrival *out,
                                   size_t *count),
                       void *arg);

#endif
