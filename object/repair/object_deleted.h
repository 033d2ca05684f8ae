/* object_deleted.h: rebuilds the shards of deleted data (RUN_DELETED).
 *
 * That work does not enter the repair queue, whose length says how healthy the
 * store is. It is done one chunk at a time, and only while the queue has
 * nothing to do. A shard is written only to the drive that its placement group
 * assigns it to, and never to a substitute, so it stays within its zones.
 * It never takes the space that is kept for uploads (object_space.h).
 *
 * Threads: any; calls block.
 */
#ifndef GODWIT_OBJECT_REPAIR_OBJECT_DELETED_H
#define GODWIT_OBJECT_REPAIR_OBJECT_DELETED_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct object_store;

/* Counts of the chunks that lacked shards on this server's drives. */
struct deleted_chunks {
    uint64_t rebuilt;
    uint64_t waiting;    /* for a drive, or for space */
    uint64_t undecided;  /* an erasure is under way, and may be wiping them */
    uint64_t unreadable; /* too few of their shards were found */
};

/* Rebuilds the shards of @manifest that are missing from the working local
 * drives, or are damaged there, if its run is RUN_DELETED. It adds what it has
 * found to @counts. Before each rebuild, and while it waits, it calls
 * @go_on(arg, 0), and skips the rest if that returns false. */
void object_deleted_rebuild(struct object_store *s, const void *manifest,
                            size_t len, struct deleted_chunks *counts,
                            bool (*go_on)(void *arg, uint64_t bytes),
                            void *arg);

#endif
