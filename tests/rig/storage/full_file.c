/* full_file.c: a library for LD_PRELOAD that finds the disk full for one use of
 * one file, and has space again afterwards.
 *
 * The file's path ends in $FULL_FILE. A use lasts from its first write until it
 * is closed, and $FULL_USE is the number of the use that fails, from 1. Each
 * write that fails prints a line to standard error.
 */
#include <errno.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int in_use = -1;
static long uses;

static bool is_the_file(int fd)
{
    const char *end = getenv("FULL_FILE");
    char link[64], path[PATH_MAX + 1] = "";
    ssize_t len;

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    len = readlink(link, path, PATH_MAX);
    return end != NULL && len >= (ssize_t)strlen(end) &&
           strcmp(path + len - strlen(end), end) == 0;
}

ssize_t pwrite64(int fd, const void *bytes, size_t len, off64_t at)
{
    const char *failing = getenv("FULL_USE");

    if (fd != in_use && is_the_file(fd)) {
        in_use = fd;
        uses++;
    }
    if (fd == in_use && failing != NULL && uses == strtol(failing, NULL, 10)) {
        fputs("full_file: a write has failed\n", stderr);
        errno = ENOSPC;
        return -1;
    }
    return syscall(SYS_pwrite64, fd, bytes, len, at);
}

int close(int fd)
{
    if (fd == in_use) {
        in_use = -1;
    }
    return (int)syscall(SYS_close, fd);
}
