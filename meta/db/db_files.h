/* db_files.h: a database is more than one file.
 *
 * SQLite keeps a WAL (-wal), its index (-shm) or a journal (-journal) beside a
 * database, and takes what has the right name for its own: laid over another
 * database it makes wrong rows without any error. So whoever makes, replaces or
 * removes a database file does it here, and nothing of another database is
 * beside it at any moment at which the process may be killed.
 *
 * Threads: any; nobody has the databases open.
 */
#ifndef GODWIT_META_DB_FILES_H
#define GODWIT_META_DB_FILES_H

struct err;

/* Remove the database at @path and all that stands beside it, if there is any.
 */
void db_files_remove(const char *path);
/* Only what stands beside it: a database is about to be made there. */
void db_files_remove_beside(const char *path);

/* The database file at @path becomes durable. ERR_PRECONDITION: it is not whole
 * without its WAL or journal, as the last connection could not empty it. */
int db_files_sync(const char *path, struct err *err);

/* The database at @from, which is whole and durable, takes the place of the one
 * at @to in the same folder, durably. That one must be whole without its WAL,
 * after a checkpoint of all of it: ERR_PRECONDITION if not, and nothing has
 * changed. */
int db_files_replace(const char *from, const char *to, struct err *err);

/* Like db_files_replace, but the database at @to is damaged, and need not be
 * whole without its WAL. Its files get other names only once the new database
 * is durable under a name by which db_files_recover knows it. */
int db_files_displace(const char *from, const char *to, struct err *err);
/* Overwrites and removes the files that were displaced from @path, if any. */
void db_files_wipe_displaced(const char *path);
/* At a start: finishes a db_files_displace that was interrupted, and wipes. */
int db_files_recover(const char *path, struct err *err);

/* Write the WAL of the database at @path again. The process that wrote it may
 * have ended because it could not be synced: then it can be read, but no sync
 * writes it any more, and the next checkpoint counts on it. */
int db_files_rewrite_wal(const char *path, struct err *err);

#endif
