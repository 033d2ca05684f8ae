/* mounts.h: detects drives whose disk is not mounted.
 *
 * DATA/mounts lists the mount points of the store's drives, one per line,
 * unless they are all on the disk of DATA itself. If nothing is mounted at a
 * listed point, an empty folder below it is not initialised as a new drive,
 * because the shards rebuilt there would fill the wrong disk. An operator who
 * does want a drive in that folder removes the line. That also works while the
 * server runs.
 *
 * Threads: any for mounts_judge; one at a time for mounts_note.
 */
#ifndef GODWIT_STORE_MOUNTS_H
#define GODWIT_STORE_MOUNTS_H

#include <stddef.h>
#include <stdint.h>

struct err;

/* Adds the current mount points of the folders @drives to DATA/mounts. */
int mounts_note(const char *data, const char *const *drives, size_t count,
                struct err *err);
/* Checks whether the empty or missing folder @path may become a drive. Returns
 * ERR_IO if its disk is not mounted. This is the callback may_make of
 * node/shard_store.h, and @data is the path of the store's data folder. */
int mounts_judge(void *data, const char *path, uint16_t *drive,
                 struct err *err);

#endif
