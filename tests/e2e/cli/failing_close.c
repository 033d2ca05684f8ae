/* failing_close.c: by LD_PRELOAD, closing any descriptor of standard output's
 * file fails, as on an NFS mount whose server has refused the bytes. Like
 * Linux, it reports the error only once.
 */
#include <errno.h>
#include <stdbool.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <unistd.h>

int close(int fd)
{
    static bool was_reported;
    struct stat own, out;
    bool is_output = fstat(fd, &own) == 0 && fstat(STDOUT_FILENO, &out) == 0 &&
                     own.st_dev == out.st_dev && own.st_ino == out.st_ino;
    int rc = (int)syscall(SYS_close, fd);

    if (!is_output || was_reported) {
        return rc;
    }
    was_reported = true;
    errno = EDQUOT;
    return -1;
}
