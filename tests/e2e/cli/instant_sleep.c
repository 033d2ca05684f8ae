/* instant_sleep.c: by LD_PRELOAD, a sleep returns at once, and the monotonic
 * clock jumps ahead by its length. It is for a program with one thread. */
#include <dlfcn.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define SECOND_NS 1000000000LL

static long long slept_ns;

int nanosleep(const struct timespec *length, struct timespec *left)
{
    (void)left;
    slept_ns += length->tv_sec * SECOND_NS + length->tv_nsec;
    return 0;
}

static int next_gettime(clockid_t id, struct timespec *out)
{
    int (*next)(clockid_t, struct timespec *) = (int (*)(
        clockid_t, struct timespec *))dlsym(RTLD_NEXT, "clock_gettime");

    return next(id, out);
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    /* A sanitizer's allocator asks too, and dlsym would call it again. */
    int rc = id == CLOCK_MONOTONIC ? (int)syscall(SYS_clock_gettime, id, out)
                                   : next_gettime(id, out);

    if (rc == 0 && id == CLOCK_MONOTONIC) {
        long long now_ns = out->tv_sec * SECOND_NS + out->tv_nsec + slept_ns;
        out->tv_sec = now_ns / SECOND_NS;
        out->tv_nsec = now_ns % SECOND_NS;
    }
    return rc;
}
