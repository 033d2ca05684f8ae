/* stand_in.h: a writable copy of a catalogue that is on a read-only disk.
 *
 * SQLite cannot even read a database with a write-ahead log there.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_STAND_IN_H
#define GODWIT_META_STAND_IN_H

struct err;

/* If the partition's folder @dir is on a read-only file system, copies its
 * files to a private folder in $TMPDIR or /var/tmp, and gives that folder's
 * path. Otherwise *@out is NULL. */
int stand_in_make(const char *dir, char **out, struct err *err);
/* Removes the copy, and frees @path, which may be NULL. */
void stand_in_remove(char *path);

#endif
