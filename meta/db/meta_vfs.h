/* meta_vfs.h: how SQLite's files reach the disk.
 *
 * Four things differ from SQLite's default VFS:
 *
 * In a database with checksums (page_sum.h), every page gets its checksum when
 * it is written, and is verified when it is read. SQLite itself sees zeros in
 * that place. A read of a damaged page fails with SQLITE_IOERR_DATA, and the
 * damage is noted (db_damage.h). A checkpoint that would meet a damaged page in
 * the WAL fails before it has changed the database.
 *
 * Database files keep no remains of deleted rows. SQLite overwrites the rows
 * that it deletes (PRAGMA secure_delete), but not the old bytes of rows that
 * move when pages split or merge; in a test, 3 of 300 erased keys were found
 * there. So the unused middle of each B-tree page is written as zeros
 * (tree_page.h), which is cheaper than a VACUUM for each erasure.
 *
 * A sync that fails, of a database, its WAL or its journal, ends the process
 * with the reason. What was to be synced may never reach the disk, and no later
 * sync would say so, while SQLite would try again and go on. Opening the
 * catalogue writes it anew (db_files.h).
 *
 * A disk that is full or read-only fails no commit and no read (meta_wal.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_META_META_VFS_H
#define GODWIT_META_META_VFS_H

#include <sqlite3.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

/* The name for sqlite3_open_v2; registers it at the first call. */
const char *meta_vfs(void);
/* The same, but an empty file becomes a database with checksums. The caller
 * must make SQLite reserve the bytes for them. */
const char *meta_vfs_with_sums(void);
bool meta_vfs_has_sums(sqlite3 *db);

/* Verifies @count pages of @db, from page @first on, as the disk has them, and
 * calls @report for each damaged one. Pages whose newest version is in the WAL
 * are passed over. @db must have checksums, and must have been read from. */
void meta_vfs_scrub(sqlite3 *db, uint32_t first, uint32_t count,
                    void (*report)(void *arg, const char *what), void *arg);

/* Zero the unused middle of page @number of a database if it is a B-tree page;
 * no other page is changed. */
void meta_vfs_clear(uint8_t *page, size_t size, uint64_t number);

/* ---- checkpoints, with SQLite's codes ---- */

/* meta_vfs_land, then copy all that the WAL of @db has at this moment into the
 * database, steadily (write_out.h), and sync it. Commits go on meanwhile. */
int meta_vfs_copy_wal(sqlite3 *db);
/* Copy what came since, in memory, between two transactions: nothing waits for
 * the disk, and the next commit begins the WAL anew. Then meta_vfs_land must
 * follow. SQLITE_BUSY: not now. For who writes. */
int meta_vfs_end_checkpoint(sqlite3 *db);
/* Bring that to the disk, if there is anything; commits go on meanwhile. On
 * failure it stays in memory, and this is to be tried again. */
int meta_vfs_land(sqlite3 *db);

#endif
