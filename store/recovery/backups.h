/* backups.h: the job that keeps backups of the catalogue usable.
 *
 * After each start, it searches this server's drives for small objects that the
 * catalogue has lost track of (bundle_rescue.h). On the leader, it raises an
 * alarm while the newest backup is spoiled
 * (meta/tables/history/command_backup.h).
 *
 * Threads: any that may wait for the catalogue.
 */
#ifndef GODWIT_STORE_BACKUPS_H
#define GODWIT_STORE_BACKUPS_H

#include <stdbool.h>

struct err;
struct meta_backup_mark;
struct store;

/* Records that a backup which reaches to @mark exists. It may end the alarm. */
int backups_record(struct store *store, const struct meta_backup_mark *mark,
                   struct err *err);
/* Returns true if a server that answers has not finished its search. */
bool backups_are_searching(struct store *store);

#endif
