/* command_folder.h: notes the folders in which a bucket has deleted versions
 * whose replicas may stay.
 *
 * The folders of the key "a/b/c" are "a" and "a/b". A store that takes keys for
 * paths may omit a folder's replicas from its listings, and nothing else here
 * remembers a deleted version (store/remotes/links/link_unlisted.h).
 *
 * The table left_folder has a row for each such folder, with the hash of its
 * name (command_replica_key), in the partition of the deleted key. The rows go
 * only with their bucket, because the replicas can stay as long.
 *
 * A partition notes folders only if the bucket has a row for the empty name.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_FOLDER_H
#define GODWIT_META_COMMAND_FOLDER_H

#include "meta/tables/replication/command_link.h"

/* The deepest folder that has a row of its own. One command deletes up to 1,000
 * versions, and each key can have 511 folders, which would take seconds. */
#define META_FOLDER_DEPTH_MAX 32

/* Returns how many of the @len bytes of the folder @name its row stands for.
 * Deeper folders share one row, whose name ends with the slash after their
 * ancestor at META_FOLDER_DEPTH_MAX. */
size_t command_folder_noted_len(const void *name, size_t len);

/* From now on, the partition notes the bucket's folders, even while the bucket
 * has no link. Fails with ERR_NO_BUCKET. */
struct command_folders_note {
    struct command_bytes bucket;
};
FIELD_LIST(folders_note, FIELD_BUCKET(bucket))

#endif
