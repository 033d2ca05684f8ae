/* fs.h: reads small files, and replaces them atomically and durably.
 *
 * Use base/files/text_file.h for files that people edit. Object data and the
 * Raft log have their own I/O (node/drive.h, meta/raft/raft_log.h).
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_FILES_FS_H
#define GODWIT_BASE_FILES_FS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/types.h>

struct buf;
struct err;

/* Creates the folder @path and any missing parents, with mode 0700. */
int fs_mkdirs(const char *path, struct err *err);

/* Appends the file's bytes to @out. Returns ERR_LIMIT if it is larger than
 * @size_max. */
int fs_read(const char *path, size_t size_max, struct buf *out,
            struct err *err);

/* Writes all @len bytes, and waits for room even if @fd is non-blocking.
 * Returns 0, or -1 with errno set. */
int fs_write_all(int fd, const void *p, size_t len);

/* Replaces @path atomically and durably: it writes and syncs a temporary file,
 * renames it, and syncs the folder. Returns ERR_BAD_INPUT for a special file
 * (special.h). */
int fs_write(const char *path, const void *p, size_t len, mode_t mode,
             struct err *err);

/* Rewrites a file with its own contents and syncs it. This is needed if an
 * fsync of the file failed in an earlier process. After such a failure, Linux
 * still serves the data from the page cache but marks the pages clean, so no
 * later fsync would write them. Returns ERR_NOT_FOUND if the file is
 * missing. */
int fs_rewrite(const char *path, struct err *err);

/* Overwrites the file with zeros, syncs it, and removes it. The file is removed
 * even if overwriting it failed. A missing file is not an error. */
int fs_wipe(const char *path, struct err *err);
/* Removes and overwrites the temporary files that a crash in fs_write has left
 * beside @path. A call of fs_write for @path that is under way may then fail,
 * but leaves @path whole. */
int fs_wipe_leftovers(const char *path, struct err *err);

/* Atomically swaps two paths on one file system. Returns 0, or -1 with errno
 * set; EINVAL or ENOSYS means that the kernel or the file system does not
 * support such a swap. */
int fs_exchange(const char *a, const char *b);

/* Syncs the folder @path, so that its directory entries are durable. */
int fs_sync_dir(const char *path, struct err *err);

/* Takes an exclusive lock on @path, creating the file if needed, and returns
 * its descriptor in *@fd. Returns ERR_LOCKED if another process holds the lock.
 * An existing file can be locked even on a read-only file system. */
int fs_lock(const char *path, int *fd, struct err *err);
/* Returns true if another process holds such a lock on @name in @dir. */
bool fs_is_locked(const char *dir, const char *name);

/* Sets *@size_bytes to the size of the file system that holds @path, and
 * *@free_bytes to the space available to an unprivileged user. Returns
 * ERR_READ_ONLY if the file system is mounted read-only. */
int fs_space(const char *path, uint64_t *free_bytes, uint64_t *size_bytes,
             struct err *err);

/* Returns true only if @path certainly does not exist. What lies in a folder
 * that may not be read, or behind a link to a missing disk, may exist. */
bool fs_lacks(const char *path);
/* Returns true if @a and @b lead to one file. @a may be NULL. */
bool fs_same_file(const char *a, const char *b);
/* Returns true unless the folder @dir certainly lacks @name. */
bool fs_has(const char *dir, const char *name);

/* Returns the mount point that contains the folder @path, as an absolute path
 * without symbolic links, or NULL if the folder does not exist. The caller
 * frees it. */
char *fs_mount_point(const char *path);

#endif
