/* Preloaded into a server: for as long as the file named by GODWIT_TEST_HOLD
 * exists, the server cannot finish a copy of the catalogue that it makes, nor
 * sync one that it has downloaded. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static void hold(int fd, const char *name)
{
    char link[32], path[4096] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0 &&
        strstr(path, name) != NULL) {
        while (access(getenv("GODWIT_TEST_HOLD"), F_OK) == 0) {
            usleep(20000);
        }
    }
}

int fsync(int fd)
{
    hold(fd, "/copy.in");
    return (int)syscall(SYS_fsync, fd);
}

ssize_t pread64(int fd, void *p, size_t n, off64_t at)
{
    hold(fd, "/copy.out");
    return syscall(SYS_pread64, fd, p, n, at);
}
