/* watch_taken.h: remembers the stored files that --watch-leave leaves in place.
 *
 * A file is known by a hash of its key, size and modification time, because FAT
 * keeps nothing else across mounts. It is forgotten when another version of it
 * is stored, or when a whole scan of its own volume has not found it. So the
 * list has only what the store has as the latest content of each file.
 *
 * DATA/watch-taken is synced before the objects of its newest files could be
 * forgotten. Until then their origins stand in for it (watch_origin.h).
 *
 * An entry has the first 8 bytes of the SHA-256 of the file's size, a space,
 * its modification time in ns, a space and its name with its folder's part of
 * the key. A u32 follows: the inverted id of its volume, or 0 if the file is
 * forgotten. The last entry of a file counts. Entries are appended, and the
 * list is written anew when most of them are stale.
 *
 * Release 0.7.0 wrote the id of the watched folder's volume instead, even for a
 * card that was mounted further down. So such an entry counts as that of an
 * absent volume until its file is found.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_TAKEN_H
#define GODWIT_EDGE_WATCH_TAKEN_H

#include <stdbool.h>

struct watch_taken;
struct watch_tree;
struct watched;

/* If absent volumes have more files than this, they are all forgotten. */
#define WATCH_TAKEN_ABSENT_MAX 1000000
/* The same for the missing files that 0.7.0 has noted for a present volume. */
#define WATCH_TAKEN_FORMER_MAX 100000

/* Returns false only if no file has ever been left. */
[[nodiscard]] bool watch_taken_may_exist(const char *data);
struct watch_taken *watch_taken_new(const char *data);

/* Returns true if the file, whose key begins with @below, was stored. */
bool watch_taken_find(struct watch_taken *t, const char *below,
                      const struct watched *f);
void watch_taken_add(struct watch_taken *t, const char *below,
                     const struct watched *f);

/* The others accept NULL. A sync logs its failure, and the next one tries
 * again. */
void watch_taken_sync(struct watch_taken *t);
void watch_taken_begin_scan(struct watch_taken *t);
void watch_taken_end_scan(struct watch_taken *t, const struct watch_tree *tree);
void watch_taken_free(struct watch_taken *t); /* syncs */

#endif
