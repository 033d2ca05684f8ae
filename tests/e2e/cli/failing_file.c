/* failing_file.c: by LD_PRELOAD, a file whose name ends in ".bad" fails with
 * EIO after its first 4 bytes, and such a folder fails at once.
 */
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <limits.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

constexpr off64_t GOOD_BYTES = 4;

static bool is_bad(int fd)
{
    char link[64], path[PATH_MAX];
    ssize_t len;

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    len = readlink(link, path, sizeof path);
    return len >= 4 && memcmp(path + len - 4, ".bad", 4) == 0;
}

/* Shortens *@len to the good bytes, and returns false if there are none. */
static bool admits(int fd, off64_t at, size_t *len)
{
    if (!is_bad(fd)) {
        return true;
    }
    if (at >= GOOD_BYTES) {
        errno = EIO;
        return false;
    }
    if (*len > (size_t)(GOOD_BYTES - at)) {
        *len = (size_t)(GOOD_BYTES - at);
    }
    return true;
}

ssize_t read(int fd, void *p, size_t len)
{
    off64_t at = is_bad(fd) ? lseek64(fd, 0, SEEK_CUR) : 0;

    return admits(fd, at, &len) ? syscall(SYS_read, fd, p, len) : -1;
}

ssize_t pread64(int fd, void *p, size_t len, off64_t at)
{
    typeof(&pread64) next =
        __extension__(typeof(next)) dlsym(RTLD_NEXT, "pread64");

    return admits(fd, at, &len) ? next(fd, p, len, at) : -1;
}

struct dirent64 *readdir64(DIR *dir)
{
    int before = errno;
    typeof(&readdir64) next =
        __extension__(typeof(next)) dlsym(RTLD_NEXT, "readdir64");

    errno = is_bad(dirfd(dir)) ? EIO : before;
    return is_bad(dirfd(dir)) ? nullptr : next(dir);
}
