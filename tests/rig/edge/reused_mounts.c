/* reused_mounts.c: for LD_PRELOAD; statx answers as before Linux 6.8, which has
 * no ids of mounts that are unique. */
#include <dlfcn.h>
#include <stdarg.h>
#include <sys/syscall.h>
#include <unistd.h>

constexpr long UNIQUE_MOUNT_ID = 0x4000;

long syscall(long number, ...)
{
    __typeof__(syscall) *next = dlsym(RTLD_NEXT, "syscall");
    long a[6];
    va_list ap;

    va_start(ap, number);
    for (int i = 0; i < 6; i++) {
        a[i] = va_arg(ap, long);
    }
    va_end(ap);
    if (number == SYS_statx) {
        a[3] &= ~UNIQUE_MOUNT_ID;
    }
    return next(number, a[0], a[1], a[2], a[3], a[4], a[5]);
}
