/* command_backup.h: the command that records the newest backup.
 *
 * From the first such command on, a partition also records the last log entry
 * that spoiled earlier backups, for each of the causes below. A backup is
 * spoiled if a restore from it would lose objects that no client has changed.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_BACKUP_H
#define GODWIT_META_COMMAND_BACKUP_H

#include "meta/command/command.h"

/* The numbers are stored in the table "spoiled". */
enum meta_spoiled {
    META_SPOILED_CHUNK = 0, /* a chunk that was kept for backups was deleted */
    META_SPOILED_RECODE = 1,
    META_SPOILED_CLASS = 2,
    META_SPOILED_LAYOUT = 3,
    META_SPOILED_ROOT_KEY = 4,
    META_SPOILED_RESEAL = 5,
    META_SPOILED_CAUSES
};

/* Tells one partition that a backup was made at @made_ms, which holds its log
 * up to the index @entry. Both are 0 to say that no backup was ever made.
 * The command changes nothing if a newer backup is known. */
struct command_backup_made {
    uint64_t entry, made_ms;
};
FIELD_LIST(backup_made, FIELD_U64(entry, FIELD_ANY), FIELD_TIME(made_ms))

#endif
