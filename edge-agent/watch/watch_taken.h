/* watch_taken.h: remembers the stored files that --watch-leave leaves in place.
 *
 * A file is known by a hash of its key, size and modification time, because FAT
 * keeps nothing else across mounts. One that changes is taken again. A file is
 * forgotten only when a whole scan of its own volume has not found it.
 *
 * DATA/watch-taken is synced before the objects of its newest files could be
 * forgotten. Until then their origins stand in for it (watch_origin.h).
 *
 * An entry has the first 8 bytes of the SHA-256 of the file's size, a space,
 * its modification time in ns, a space and its name with its folder's part of
 * the key; and the hash of its volume (u32). Entries are appended, and the list
 * is written anew when most of them are stale.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_WATCH_TAKEN_H
#define GODWIT_EDGE_WATCH_TAKEN_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct stat;
struct watch_taken;

/* If absent volumes have more files than this, they are all forgotten. */
#define WATCH_TAKEN_ABSENT_MAX 1000000

/* Keeps @data. */
struct watch_taken *watch_taken_new(const char *data);
void watch_taken_free(struct watch_taken *t); /* accepts NULL; syncs */

/* Returns the hash of the file @name, whose keys begin with @below. */
uint64_t watch_taken_hash(const char *below, const char *name,
                          const struct stat *st);
/* Returns true if the file, which is now on @volume, was stored. */
bool watch_taken_find(struct watch_taken *t, uint64_t hash, uint32_t volume);
void watch_taken_add(struct watch_taken *t, uint64_t hash, uint32_t volume);
/* Accepts NULL. A failure is logged, and the next call tries again. */
void watch_taken_sync(struct watch_taken *t);

void watch_taken_begin_scan(struct watch_taken *t);
/* The scan has read all of the @count @volumes. */
void watch_taken_end_scan(struct watch_taken *t, const uint32_t *volumes,
                          size_t count);

#endif
