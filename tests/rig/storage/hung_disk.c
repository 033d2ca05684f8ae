/* hung_disk.c: a library for LD_PRELOAD that makes one disk hang.
 *
 * Calls for files below the folder HUNG_DISK wait while somebody holds a lock
 * on the file HUNG_LOCK. HUNG_CALLS lists the kinds that do: "look" for all
 * that take a path, "read", "write", and "sync". HUNG_NAME restricts that to
 * paths that contain it.
 */
#include <dirent.h>
#include <dlfcn.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) (__extension__(__typeof__(&name)) dlsym(RTLD_NEXT, #name))

/* ASan makes its folder of reports before its string functions work. */
static bool has_begun;

__attribute__((constructor)) static void begin(void)
{
    has_begun = true;
}

static void hang(const char *kind, const char *path)
{
    const char *disk = getenv("HUNG_DISK"), *name = getenv("HUNG_NAME");

    if (has_begun && strstr(getenv("HUNG_CALLS"), kind) != NULL &&
        strncmp(path, disk, strlen(disk)) == 0 &&
        (name == NULL || strstr(path, name) != NULL)) {
        int fd = (int)syscall(SYS_openat, AT_FDCWD, getenv("HUNG_LOCK"),
                              O_RDONLY | O_CLOEXEC);
        flock(fd, LOCK_SH);
        close(fd);
    }
}

static void hang_file(const char *kind, int fd)
{
    char link[64], path[PATH_MAX] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0) {
        hang(kind, path);
    }
}

int open64(const char *path, int flags, ...)
{
    va_list more;
    int mode;

    va_start(more, flags);
    mode = flags & O_CREAT ? va_arg(more, int) : 0;
    va_end(more);
    hang("look", path);
    return NEXT(open64)(path, flags, mode);
}

DIR *opendir(const char *path)
{
    hang("look", path);
    return NEXT(opendir)(path);
}

int stat64(const char *path, struct stat64 *out)
{
    hang("look", path);
    return NEXT(stat64)(path, out);
}

int statvfs64(const char *path, struct statvfs64 *out)
{
    hang("look", path);
    return NEXT(statvfs64)(path, out);
}

int access(const char *path, int how)
{
    hang("look", path);
    return NEXT(access)(path, how);
}

int mkdir(const char *path, mode_t mode)
{
    hang("look", path);
    return NEXT(mkdir)(path, mode);
}

ssize_t pread64(int fd, void *out, size_t len, off64_t at)
{
    hang_file("read", fd);
    return NEXT(pread64)(fd, out, len, at);
}

ssize_t preadv64(int fd, const struct iovec *iov, int count, off64_t at)
{
    hang_file("read", fd);
    return NEXT(preadv64)(fd, iov, count, at);
}

ssize_t pwritev64(int fd, const struct iovec *iov, int count, off64_t at)
{
    hang_file("write", fd);
    return NEXT(pwritev64)(fd, iov, count, at);
}

int fsync(int fd)
{
    hang_file("sync", fd);
    return NEXT(fsync)(fd);
}

int fdatasync(int fd)
{
    hang_file("sync", fd);
    return NEXT(fdatasync)(fd);
}
