/* folder_lock.h: keeps a second process out of a data folder.
 *
 * Two things are locked. The file "lock" is what earlier releases lock, and
 * what other machines see on NFS. But people delete lock files that look stale,
 * so the folder itself is locked too.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_FILES_FOLDER_LOCK_H
#define GODWIT_BASE_FILES_FOLDER_LOCK_H

#include <stdbool.h>

struct err;

/* A zeroed one holds nothing. */
struct folder_lock {
    bool is_held;
    int file_fd, folder_fd;
};

/* Locks the existing folder @dir. Returns ERR_LOCKED, and changes nothing, if
 * another process holds it. Otherwise it fails as fs_lock does. */
int folder_lock_take(struct folder_lock *lock, const char *dir,
                     struct err *err);
/* Closes this process's descriptors, if it holds @lock. */
void folder_lock_close(struct folder_lock *lock);
/* Returns true if a process holds the lock of @dir. */
bool folder_is_locked(const char *dir);

#endif
