/* clock_shim.c: a wall clock that tests move, by LD_PRELOAD.
 *
 * CLOCK_SHIM_SECONDS is added to the time of day and to the times of files, as
 * if the whole machine ran at another date.
 *
 * GODWIT_TEST_CLOCK names a file of two int64: more nanoseconds to add to the
 * time of day, and whether a time server keeps it right. It is mapped, so a
 * write to it moves the clock of a running server at once.
 *
 * The monotonic clock stays as it is, as it does on real machines when somebody
 * sets the time. (A time namespace moves only the other two clocks, and only
 * before the start.) */
#undef _FILE_OFFSET_BITS /* it would give stat the name of stat64 */
#include <dlfcn.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/time.h>
#include <sys/timex.h>
#include <time.h>
#include <unistd.h>

#define SECOND 1000000000LL

static int64_t date_shift_s;
static const volatile int64_t *shift;
static int (*real_gettime)(clockid_t, struct timespec *);

__attribute__((constructor)) static void clock_shim_open(void)
{
    const char *path = getenv("GODWIT_TEST_CLOCK");
    const char *seconds = getenv("CLOCK_SHIM_SECONDS");
    date_shift_s = seconds ? atoll(seconds) : 0;
    void *found = dlsym(RTLD_NEXT, "clock_gettime");
    real_gettime = (int (*)(clockid_t, struct timespec *))found;
    int fd = path ? open(path, O_RDONLY | O_CLOEXEC) : -1;
    if (fd < 0)
        return;
    void *map = mmap(NULL, 2 * sizeof *shift, PROT_READ, MAP_SHARED, fd, 0);
    close(fd);
    if (map != MAP_FAILED)
        shift = map;
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    int is_time_of_day = id == CLOCK_REALTIME || id == CLOCK_REALTIME_COARSE;

    /* A sanitizer's allocator asks during the start, and dlsym would call that
     * allocator again. */
    if (!real_gettime && !is_time_of_day)
        return (int)syscall(SYS_clock_gettime, id, out);
    if (!real_gettime) /* called by another library's start */
        clock_shim_open();
    int rc = real_gettime(id, out);
    if (rc == 0 && is_time_of_day) {
        int64_t now =
            out->tv_sec * SECOND + out->tv_nsec + (shift ? *shift : 0);
        out->tv_sec = now / SECOND + date_shift_s;
        out->tv_nsec = now % SECOND;
    }
    return rc;
}

int adjtimex(struct timex *t)
{
    if (!shift)
        return (int)syscall(SYS_adjtimex, t);
    t->status = shift[1] ? 0 : STA_UNSYNC;
    return t->status ? TIME_ERROR : TIME_OK;
}

int gettimeofday(struct timeval *restrict out, void *restrict zone)
{
    struct timespec now;
    (void)zone;
    int rc = clock_gettime(CLOCK_REALTIME, &now);
    out->tv_sec = now.tv_sec;
    out->tv_usec = now.tv_nsec / 1000;
    return rc;
}

time_t time(time_t *out)
{
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    if (out)
        *out = now.tv_sec;
    return now.tv_sec;
}

/* Portable builds of Python wait for a lock until a time of day, which the
 * kernel compares with its own clock. */
int sem_timedwait(sem_t *restrict semaphore,
                  const struct timespec *restrict deadline)
{
    struct timespec real = *deadline;

    real.tv_sec -= date_shift_s;
    return sem_clockwait(semaphore, CLOCK_REALTIME, &real);
}

/* ---- the times of files, which the kernel sets by its own clock ---- */

/* Installed files keep their times, or Python would compile its modules anew at
 * each start. */
static int is_installed(const char *path)
{
    return strncmp(path, "/usr/", 5) == 0 || strstr(path, "/lib/python3.");
}

/* Defines @name to call the C library's, and to move the times in *st. */
#define STAT(name, parameters, arguments, file) \
    int name parameters                         \
    {                                           \
        static __typeof__(name) *_Atomic real;  \
        if (!real)                              \
            real = dlsym(RTLD_NEXT, #name);     \
        int rc = real arguments;                \
        if (rc == 0 && !is_installed(file)) {   \
            st->st_atim.tv_sec += date_shift_s; \
            st->st_mtim.tv_sec += date_shift_s; \
            st->st_ctim.tv_sec += date_shift_s; \
        }                                       \
        return rc;                              \
    }
#define STATS(n)                                                             \
    STAT(stat##n, (const char *path, struct stat##n *st), (path, st), path)  \
    STAT(lstat##n, (const char *path, struct stat##n *st), (path, st), path) \
    STAT(fstat##n, (int fd, struct stat##n *st), (fd, st), "")               \
    STAT(fstatat##n,                                                         \
         (int fd, const char *path, struct stat##n *st, int flags),          \
         (fd, path, st, flags), path)
STATS()
STATS(64)

/* Portable builds of Python use these older calls, and the ThreadSanitizer of
 * clang 14 turns fstat64 into one. */
#define OLD_STAT(name, parameters, call) \
    int name parameters;                 \
    int name parameters                  \
    {                                    \
        (void)version;                   \
        return call;                     \
    }
OLD_STAT(__xstat64, (int version, const char *path, struct stat64 *st),
         fstatat64(AT_FDCWD, path, st, 0))
OLD_STAT(__lxstat64, (int version, const char *path, struct stat64 *st),
         fstatat64(AT_FDCWD, path, st, AT_SYMLINK_NOFOLLOW))
OLD_STAT(__fxstat64, (int version, int fd, struct stat64 *st),
         fstatat64(fd, "", st, AT_EMPTY_PATH))
OLD_STAT(__fxstatat64,
         (int version, int fd, const char *path, struct stat64 *st, int flags),
         fstatat64(fd, path, st, flags))

static int set_times(int fd, const char *path, const struct timespec *times,
                     int flags)
{
    struct timespec real[2];

    for (int i = 0; times && i < 2; i++) {
        real[i] = times[i];
        real[i].tv_sec -= date_shift_s;
    }
    return (int)syscall(SYS_utimensat, fd, path, times ? real : NULL, flags);
}

int utimensat(int fd, const char *path, const struct timespec times[2],
              int flags)
{
    return set_times(fd, path, times, flags);
}

int futimens(int fd, const struct timespec times[2])
{
    return set_times(fd, NULL, times, 0);
}

int utimes(const char *path, const struct timeval times[2])
{
    struct timespec exact[2] = {{0}, {0}};

    for (int i = 0; times && i < 2; i++) {
        exact[i] = (struct timespec){times[i].tv_sec, times[i].tv_usec * 1000};
    }
    return set_times(AT_FDCWD, path, times ? exact : NULL, 0);
}
