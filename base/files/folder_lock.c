#include "base/files/folder_lock.h"

#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <sys/file.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"

int folder_lock_take(struct folder_lock *lock, const char *dir, struct err *err)
{
    char *path = mem_printf("%s/lock", dir);
    int fd = open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc;

    /* Where a folder cannot be locked, the file alone has to do. */
    if (fd >= 0 && flock(fd, LOCK_EX | LOCK_NB) != 0 && errno == EWOULDBLOCK) {
        rc = err_set(err, ERR_LOCKED, "%s: in use by another process", path);
    } else {
        rc = fs_lock(path, &lock->file_fd, err);
    }
    free(path);
    if (rc == 0) {
        lock->is_held = true;
        lock->folder_fd = fd;
    } else if (fd >= 0) {
        close(fd);
    }
    return rc;
}

void folder_lock_close(struct folder_lock *lock)
{
    if (!lock->is_held) {
        return;
    }
    if (lock->folder_fd >= 0) {
        close(lock->folder_fd);
    }
    close(lock->file_fd);
    lock->is_held = false;
}

bool folder_is_locked(const char *dir)
{
    return fs_is_locked(dir, "lock") || fs_is_locked(dir, ".");
}
