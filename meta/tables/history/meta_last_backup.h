/* meta_last_backup.h: what the catalogue knows of its newest backup
 * (meta/tables/history/command_backup.h).
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_META_META_LAST_BACKUP_H
#define GODWIT_META_META_LAST_BACKUP_H

#include <stdint.h>

#include "meta/command/partition.h"

struct err;
struct meta;
struct meta_db;

/* How far a backup reaches. */
struct meta_backup_mark {
    uint64_t made_ms;
    uint64_t entries[META_PARTITIONS_MAX]; /* of each partition's log */
};

/* Records a backup. It fails while the cluster has servers of an older format.
 */
int meta_last_backup_set(struct meta *m, const struct meta_backup_mark *mark,
                         struct err *err);
/* Starts the record, unless that was done. A catalogue without buckets has no
 * backup that could lose objects. Any other may have backups from before the
 * record, and the newest is taken to be of @assumed_ms. */
int meta_last_backup_begin(struct meta *m, uint64_t assumed_ms,
                           struct err *err);
/* Sets *@causes to the set of 1 << enum meta_spoiled that have spoiled the
 * newest backup. It is 0 if there is no backup. */
int meta_last_backup_spoiled(struct meta *m, unsigned *causes, struct err *err);

/* @db was just taken from a backup of @made_ms, which cannot have recorded
 * itself. Records it now. */
int meta_last_backup_restored(struct meta_db *db, uint64_t made_ms,
                              struct err *err);

#endif
