/* Preloaded into a server: the sync of a downloaded copy of the catalogue
 * waits for as long as the file named by GODWIT_TEST_HOLD exists. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

int fsync(int fd)
{
    char link[32], path[4096] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    if (readlink(link, path, sizeof path - 1) > 0 &&
        strstr(path, "/copy.in") != NULL) {
        while (access(getenv("GODWIT_TEST_HOLD"), F_OK) == 0) {
            usleep(20000);
        }
    }
    return (int)syscall(SYS_fsync, fd);
}
