/* failing_card.c: a library for LD_PRELOAD that gives an agent a failing card,
 * a faulty cipher, no inotify, or a clock that is not set. What the files store
 * stays intact.
 *
 * For as long as the file $FAILING_CARD exists, it says "KIND NAME FROM TO".
 * The fault then affects those bytes of the files whose path contains NAME,
 * in which "$" stands for the end.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#define NEXT(name) (__extension__(__typeof__(&name)) dlsym(RTLD_NEXT, #name))

struct fault {
    char kind[32], name[256];
    long long from, to;
};

static bool is_active(const char *kind, struct fault *f)
{
    char text[400] = "";
    int fd = (int)syscall(SYS_openat, AT_FDCWD, getenv("FAILING_CARD"),
                          O_RDONLY | O_CLOEXEC);

    if (fd < 0) {
        return false;
    }
    syscall(SYS_read, fd, text, sizeof text - 1);
    syscall(SYS_close, fd);
    return sscanf(text, "%31s %255s %lld %lld", f->kind, f->name, &f->from,
                  &f->to) == 4 &&
           strcmp(f->kind, kind) == 0;
}

static bool hits(const char *kind, int fd, off64_t at, size_t len,
                 struct fault *f)
{
    char link[64], path[PATH_MAX] = "";

    snprintf(link, sizeof link, "/proc/self/fd/%d", fd);
    return is_active(kind, f) && at < f->to && at + (off64_t)len > f->from &&
           readlink(link, path, sizeof path - 2) > 0 &&
           strstr(strcat(path, "$"), f->name) != NULL;
}

ssize_t pread64(int fd, void *p, size_t len, off64_t at)
{
    struct fault f;
    ssize_t n;

    if (hits("unreadable", fd, at, len, &f)) {
        errno = EIO;
        return -1;
    }
    n = NEXT(pread64)(fd, p, len, at);
    if (n > 0 && hits("garbled", fd, at, (size_t)n, &f) && f.from >= at) {
        ((char *)p)[f.from - at] ^= 1;
    }
    return n;
}

/* Small files are read whole, from their start. */
ssize_t read(int fd, void *p, size_t len)
{
    struct fault f;

    if (hits("unreadable", fd, 0, len, &f)) {
        errno = EIO;
        return -1;
    }
    return NEXT(read)(fd, p, len);
}

ssize_t pwrite64(int fd, const void *p, size_t len, off64_t at)
{
    struct fault f;

    if (hits("unwritable", fd, at, len, &f)) {
        errno = EIO;
        return -1;
    }
    return NEXT(pwrite64)(fd, p, len, at);
}

static __typeof__(clock_gettime) *next_gettime;
static time_t behind_s;

__attribute__((constructor)) static void boot(void)
{
    struct fault f;

    behind_s = is_active("clock", &f) ? time(NULL) - 86400 : 0;
    next_gettime = NEXT(clock_gettime);
}

int clock_gettime(clockid_t id, struct timespec *out)
{
    int rc = next_gettime != NULL ? next_gettime(id, out)
                                  : (int)syscall(SYS_clock_gettime, id, out);

    out->tv_sec -= id == CLOCK_REALTIME ? behind_s : 0;
    return rc;
}

int inotify_init1(int flags);

int inotify_init1(int flags)
{
    struct fault f;

    if (is_active("inotify", &f)) {
        errno = EMFILE;
        return -1;
    }
    return NEXT(inotify_init1)(flags);
}

int mbedtls_chachapoly_setkey(void *context, const unsigned char *key);

/* With another key, the cipher still agrees with itself. */
int mbedtls_chachapoly_setkey(void *context, const unsigned char *key)
{
    unsigned char other[32];
    struct fault f;

    memcpy(other, key, sizeof other);
    other[0] ^= is_active("cipher", &f) ? 1 : 0;
    return NEXT(mbedtls_chachapoly_setkey)(context, other);
}
