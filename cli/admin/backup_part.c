#include "cli/admin/backup_part.h"

#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdint.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"

/* Locks the open file, and returns true if it still has the name @path. SMB
 * forbids reading locked bytes, so the lock lies beyond any backup's end. A
 * file system that has no locks is used without one. */
static bool holds(int fd, const struct stat *opened, const char *path)
{
    struct flock lock = {.l_type = F_WRLCK,
                         .l_whence = SEEK_SET,
                         .l_start = INT64_MAX / 2,
                         .l_len = 1};
    struct stat named;

    if (fcntl(fd, F_OFD_SETLK, &lock) != 0 &&
        (errno == EAGAIN || errno == EACCES)) {
        return false;
    }
    return stat(path, &named) == 0 && named.st_dev == opened->st_dev &&
           named.st_ino == opened->st_ino;
}

static int open_locked(const char *path, int flags, int *out, bool *is_regular,
                       struct err *err)
{
    int fd = open(path, O_WRONLY | O_CLOEXEC | flags, 0600), rc = 0;
    struct stat st;

    if (fd < 0) {
        return err_errno(err, "%s: open", path);
    }
    if (fstat(fd, &st) != 0) {
        rc = err_errno(err, "%s: stat", path);
    } else if (S_ISREG(st.st_mode) && !holds(fd, &st, path)) {
        rc = err_set(err, ERR_BUSY, "%s: another backup is writing this file",
                     path);
    } else {
        *is_regular = S_ISREG(st.st_mode);
        *out = fd;
        return 0;
    }
    close(fd);
    return rc;
}

int backup_part_claim(const char *path, int *fd, struct err *err)
{
    bool is_regular = false;
    int old = -1, rc;

    if (access(path, F_OK) == 0) {
        rc = open_locked(path, 0, &old, &is_regular, err);
        if (rc != 0) {
            return rc;
        }
        if (!is_regular) {
            *fd = old;
            return 0;
        }
        /* It may have other readers, or be a finished backup's second name. */
        unlink(path);
        close(old);
    }
    return open_locked(path, O_CREAT | O_EXCL, fd, &is_regular, err);
}
