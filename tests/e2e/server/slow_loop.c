/* slow_loop.c: an I/O loop that waits late, by LD_PRELOAD.
 *
 * While the file GODWIT_TEST_SLOW exists, half a second passes in the threads
 * called "http" before each wait for events: what comes in the microseconds
 * between a decision of the loop and its wait comes every time. */
#include <dlfcn.h>
#include <pthread.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <unistd.h>

#define LATE_US 500000

int epoll_wait(int fd, struct epoll_event *events, int max, int timeout_ms)
{
    void *found = dlsym(RTLD_NEXT, "epoll_wait");
    int (*real)(int, struct epoll_event *, int, int) =
        (int (*)(int, struct epoll_event *, int, int))found;
    const char *path = getenv("GODWIT_TEST_SLOW");
    char name[16] = "";

    pthread_getname_np(pthread_self(), name, sizeof name);
    if (timeout_ms != 0 && strcmp(name, "http") == 0 && path != NULL &&
        access(path, F_OK) == 0) {
        usleep(LATE_US);
    }
    return real(fd, events, max, timeout_ms);
}
