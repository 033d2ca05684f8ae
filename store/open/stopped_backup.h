/* stopped_backup.h: the file DATA/backed-up, by which a backup of a stopped
 * server tells the catalogue of itself once the server runs again.
 *
 * Threads: one, which has the folder.
 */
#ifndef GODWIT_STORE_STOPPED_BACKUP_H
#define GODWIT_STORE_STOPPED_BACKUP_H

struct err;
struct meta_backup;
struct store;

/* Writes the file for the backup @b, which has been saved. A failure is only
 * logged, because the backup itself is good. */
void stopped_backup_save(const struct store *store,
                         const struct meta_backup *b);
/* If there is such a file, records its backup and removes the file. */
int stopped_backup_record(struct store *store, struct err *err);

#endif
