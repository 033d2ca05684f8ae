#include "base/files/folder_lock.h"

#include <dirent.h>
#include <fcntl.h>
#include <limits.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/check.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"

#define LOCK_FILE "lock"

static int open_folder(const char *dir)
{
    return open(dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
}

/* A folder cannot be opened for writing, so it can only get a shared lock.
 * Where even that fails, the file alone has to do. */
static void add_shared_lock(int folder_fd)
{
    struct flock range = {.l_type = F_RDLCK, .l_whence = SEEK_SET};

    (void)fcntl(folder_fd, F_OFD_SETLK, &range);
}

/* The lock of @folder_fd itself does not count. */
static bool has_other_lock(int folder_fd)
{
    struct flock range = {.l_type = F_WRLCK, .l_whence = SEEK_SET};

    return fcntl(folder_fd, F_OFD_GETLK, &range) == 0 &&
           range.l_type != F_UNLCK;
}

/* Returns true if the process @pid has a descriptor that /proc calls @name. */
static bool has_open(const char *pid, const char *name)
{
    char *path = mem_printf("/proc/%s/fd", pid);
    DIR *fds = opendir(path);
    char target[PATH_MAX];
    struct dirent *e;
    bool has = false;

    free(path);
    if (fds == NULL) {
        return false;
    }
    while (!has && (e = readdir(fds)) != NULL) {
        ssize_t len = readlinkat(dirfd(fds), e->d_name, target, sizeof target);
        has = len == (ssize_t)strlen(name) && memcmp(target, name, len) == 0;
    }
    closedir(fds);
    return has;
}

static bool is_open_anywhere(const char *name)
{
    DIR *processes = opendir("/proc");
    struct dirent *e;
    bool is_open = false;

    if (processes == NULL) {
        return false;
    }
    while (!is_open && (e = readdir(processes)) != NULL) {
        is_open = has_open(e->d_name, name);
    }
    closedir(processes);
    return is_open;
}

/* Release 0.7.0 locks the folder with flock, as a script may do too. Once its
 * lock file is deleted, only its descriptor of that file tells them apart. */
static bool is_held_by_release_0_7(const char *dir)
{
    char real[PATH_MAX];
    char *deleted;
    bool is_held;

    if (fs_has(dir, LOCK_FILE) || !fs_is_locked(dir, ".") ||
        realpath(dir, real) == NULL) {
        return false;
    }
    deleted = mem_printf("%s/" LOCK_FILE " (deleted)", real);
    is_held = is_open_anywhere(deleted);
    free(deleted);
    return is_held;
}

static int refuse(const char *path, struct err *err)
{
    return err_set(err, ERR_LOCKED, "%s: in use by another process", path);
}

/* The file's lock picks one of several processes that start together. If the
 * file is deleted between two of them, the later one sees the folder's lock. */
static int lock_both(const char *dir, const char *path, int folder_fd,
                     int *file_fd, struct err *err)
{
    int rc;

    if (has_other_lock(folder_fd) || is_held_by_release_0_7(dir)) {
        return refuse(path, err);
    }
    rc = fs_lock(path, file_fd, err);
    if (rc != 0) {
        return rc;
    }
    add_shared_lock(folder_fd);
    if (has_other_lock(folder_fd)) {
        close(*file_fd);
        return refuse(path, err);
    }
    return 0;
}

int folder_lock_take(struct folder_lock *lock, const char *dir, struct err *err)
{
    char *path = mem_printf("%s/" LOCK_FILE, dir);
    int folder_fd = open_folder(dir), file_fd = -1;
    int rc = lock_both(dir, path, folder_fd, &file_fd, err);

    free(path);
    if (rc == 0) {
        CHECK(file_fd >= 0);
        *lock = (struct folder_lock){
            .is_held = true, .file_fd = file_fd, .folder_fd = folder_fd};
    } else if (folder_fd >= 0) {
        close(folder_fd);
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
    int folder_fd = open_folder(dir);
    bool is_locked = has_other_lock(folder_fd);

    if (folder_fd >= 0) {
        close(folder_fd);
    }
    return is_locked || fs_is_locked(dir, LOCK_FILE) ||
           is_held_by_release_0_7(dir);
}
