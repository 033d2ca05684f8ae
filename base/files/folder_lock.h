/* folder_lock.h: keeps a second process out of a data folder.
 *
 * Two things are locked. The file "lock" is locked with flock, which is what
 * earlier releases do, and what other machines see on NFS. But people delete
 * lock files that look stale, so the folder itself is locked too. That is an
 * open file description lock of fcntl, because flock does not meet those, and
 * scripts run `flock DATA COMMAND` to keep out of each other's way.
 *
 * If the file has been deleted, a running program of release 0.7.0 is still
 * noticed, provided that /proc shows its descriptors. But no program up to
 * 0.7.0 then notices a later one.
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
