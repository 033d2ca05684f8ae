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
 *     4. what the old drive still has, or still gets from a put by the old
 *        layout, is a stray. Its server has the new drive read its copy whole,
 *        sends the shard if that copy is missing or bad, and deletes the stray
 *        only once the copy was found good (object_settle).
 *
 * A put whose drive does not answer gives the shard to another drive, where it
 * is a stray from the start and comes home by step 4.
 *
 * One race remains. A server that follows a layout late and one that follows it
 * early may each take its own shard for a stray of the other's, and delete it
 * at the same moment. Then the shard is missing until the next mending or read
 * rebuilds it. The job "strays" asks for the newest layout before each walk, to
 * keep that moment short.
 *
 * Threads: any, settle one at a time; calls block, with deadlines.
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
    uint64_t missed; /* the source had them, and could not give them */
};

/* Copies every shard of @slot in @group from drive @from to drive @to. After
 * each batch it calls @go_on(arg, bytes), and returns ERR_CLOSED if that is
 * false. An error of either drive also ends it. Damaged shards are skipped and
 * counted; they are rebuilt later. */
int object_copy_slot(struct object_store *s, uint32_t group, unsigned slot,
                     uint16_t from, uint16_t to,
                     bool (*go_on)(void *arg, uint64_t bytes), void *arg,
                     struct object_copied *out, struct err *err);

/* A slot that is being copied to a drive. Its shards there are not strays. */
struct object_arrival {
    uint32_t group;
    uint16_t drive;
    uint8_t slot;
};
#define OBJECT_ARRIVALS_MAX 4096

/* Sends each stray shard on the local drives to its proper drive, and returns
 * their number. Call it only when the local layout is at least as new as that
 * of other servers. Before strays are deleted, @ask must list all moves in
 * progress, at most OBJECT_ARRIVALS_MAX, and the layout must then include all
 * completed moves. If @ask returns false, the strays are kept. A NULL @ask
 * means that there are no moves. */
uint64_t object_settle(struct object_store *s,
                       bool (*ask)(void *arg, struct object_arrival *out,
                                   size_t *count),
                       void *arg);

#endif
