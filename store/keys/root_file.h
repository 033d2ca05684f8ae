/* root_file.h: keeps the root key available for the server's next start.
 *
 * A running server has its root key in memory, so it is the last chance to save
 * a key whose file was lost. Two rules hold for DATA/master.key:
 * - it is never replaced if it holds a key that the server does not have;
 * - it never gets a key that this server read from another source.
 *
 * Threads: any; the functions block.
 */
#ifndef GODWIT_STORE_ROOT_FILE_H
#define GODWIT_STORE_ROOT_FILE_H

#include <stdbool.h>

struct err;
struct root_keys;
struct store;

/* Writes @keys to DATA/master.key, and uses them from now on. Returns
 * ERR_PRECONDITION if the file holds anything but the keys that are in use. */
int root_file_write(struct store *store, const struct root_keys *keys,
                    struct err *err);
/* Returns the error that root_file_write would return for the file's content.
 */
int root_file_may_write(struct store *store, struct err *err);
/* Returns true if the operator provides the root key, and DATA/master.key is
 * left from before that, with only keys that wrap nothing any more. Any other
 * file may be the operator's own source, or the last copy of a lost key. */
bool root_file_is_stale(struct store *store);

/* Raises or clears the alarms "root-key-file" and "root-key-none". Returns
 * false if the root key is not in its file. It does not run the command of
 * --master-key-command, and does not read a pipe. */
bool root_file_watch(struct store *store);
/* Returns 0 if DATA has the note that the operator keeps a copy of the current
 * root key. With @confirms, it writes that note. */
int root_file_confirmation(struct store *store, bool confirms, struct err *err);

#endif
