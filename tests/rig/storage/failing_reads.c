/* failing_reads.c: a library for LD_PRELOAD that makes reads of segments fail
 * with EIO, although their bytes are intact.
 *
 * The segments of a drive fail for as long as the file "FOLDER.fails" exists
 * beside its folder. Each read that fails appends a byte to that file.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <string.h>
#include <sys/syscall.h>
#include <sys/uio.h>
#include <unistd.h>

#define NEXT(name) (__extension__(__typeof__(&name)) dlsym(RTLD_NEXT, #name))

static bool fails(int fd)
{
    char link[64], path[PATH_MAX + 8] = "";
    ssize_t len;
    int flag;

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    len = readlink(link, path, PATH_MAX);
    if (len < 4 || strcmp(path + len - 4, ".seg") != 0) {
        return false;
    }
    strcpy(strrchr(path, '/'), ".fails");
    flag = (int)syscall(SYS_openat, AT_FDCWD, path,
                        O_WRONLY | O_APPEND | O_CLOEXEC);
    if (flag < 0) {
        return false;
    }
    syscall(SYS_write, flag, "x", 1);
    close(flag);
    errno = EIO;
    return true;
}

ssize_t preadv64(int fd, const struct iovec *iov, int count, off64_t at)
{
    return fails(fd) ? -1 : NEXT(preadv64)(fd, iov, count, at);
}

ssize_t preadv64v2(int fd, const struct iovec *iov, int count, off64_t at,
                   int flags)
{
    return fails(fd) ? -1 : NEXT(preadv64v2)(fd, iov, count, at, flags);
}
