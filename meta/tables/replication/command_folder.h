/* command_folder.h: the notes of folders that release 0.8.0 has kept.
 *
 * Nothing reads them. But that release's log must replay, and its servers must
 * have the same rows as the others during an upgrade.
 *
 * The table left_folder has the hash (command_replica_key) of each folder in
 * which a bucket has deleted a version whose replica may stay: "a" and "a/b"
 * for the key "a/b/c". A partition notes folders only if the bucket has a row
 * for the empty name.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_FOLDER_H
#define GODWIT_META_COMMAND_FOLDER_H

#include "meta/tables/replication/command_link.h"

/* From now on, the partition notes the bucket's folders, even while the bucket
 * has no link. Fails with ERR_NO_BUCKET. */
struct command_folders_note {
    struct command_bytes bucket;
};
FIELD_LIST(folders_note, FIELD_BUCKET(bucket))

/* Removes up to @rows notes from the partition to which it is proposed. */
struct command_folders_forget {
    uint32_t rows;
};
FIELD_LIST(folders_forget, FIELD_U32(rows, 1, UINT16_MAX))

#endif
