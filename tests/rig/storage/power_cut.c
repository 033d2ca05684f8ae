/* power_cut.c: a power cut, or a failing drive, by LD_PRELOAD. power_cut.py
 * drives it through the folder $POWER_CUT.
 *
 * A step is a write, sync, rename or removal of a path that contains
 * $POWER_CUT_PATHS. While the file "armed" exists, steps are listed in "steps",
 * and "armed" says what else happens:
 *
 *   a number  the process is killed before the step with that number
 *   "fail"    steps fail with EIO
 *   "hang"    steps wait until the file is gone
 *
 * "undo-INODE" has what each write has replaced since the file's last sync: the
 * old size, an offset and a length (64 bits each), and then the old bytes.
 */
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <pthread.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/uio.h>
#include <unistd.h>

#define REAL(name) ((__typeof__(&name))dlsym(RTLD_NEXT, #name))
#define HANG_LOOK_US 20000

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER;
static long steps;

static int open_own(const char *name, int flags)
{
    char path[PATH_MAX];

    snprintf(path, sizeof path, "%s/%s", getenv("POWER_CUT"), name);
    return open(path, flags | O_CLOEXEC, 0600);
}

static bool is_armed(char how[static 32])
{
    int fd = open_own("armed", O_RDONLY);
    ssize_t n = fd >= 0 ? read(fd, how, 31) : 0;

    how[n > 0 ? n : 0] = '\0';
    if (fd >= 0) {
        close(fd);
    }
    return n > 0;
}

static bool is_watched(const char *path)
{
    return strstr(path, getenv("POWER_CUT_PATHS")) != NULL;
}

/* Returns false if the step fails. Otherwise the mutex is held. */
static bool begin(const char *what, const char *path)
{
    char how[32];

    pthread_mutex_lock(&mutex);
    if (is_armed(how)) {
        int fd = open_own("steps", O_WRONLY | O_APPEND | O_CREAT);
        dprintf(fd, "%s %s\n", what, path);
        close(fd);
        if (++steps == strtol(how, NULL, 10)) {
            kill(getpid(), SIGKILL);
            pause();
        }
    }
    while (strcmp(how, "hang") == 0) {
        pthread_mutex_unlock(&mutex);
        usleep(HANG_LOOK_US);
        pthread_mutex_lock(&mutex);
        is_armed(how);
    }
    if (strcmp(how, "fail") == 0) {
        pthread_mutex_unlock(&mutex);
        errno = EIO;
        return false;
    }
    return true;
}

static ssize_t end(ssize_t result)
{
    pthread_mutex_unlock(&mutex);
    return result;
}

struct file {
    char link[32], path[PATH_MAX];
    struct stat stat;
};

static bool watches(int fd, struct file *f)
{
    ssize_t n;

    snprintf(f->link, sizeof f->link, "/proc/self/fd/%d", fd);
    n = readlink(f->link, f->path, sizeof f->path - 1);
    f->path[n > 0 ? n : 0] = '\0';
    return is_watched(f->path) && fstat(fd, &f->stat) == 0 &&
           f->stat.st_nlink > 0;
}

static void undo_path(const struct stat *file, char out[static PATH_MAX])
{
    snprintf(out, PATH_MAX, "%s/undo-%llu", getenv("POWER_CUT"),
             (unsigned long long)file->st_ino);
}

static void remember(const struct file *f, off_t at, size_t len)
{
    uint64_t *record = malloc(3 * sizeof *record + len);
    int in = open(f->link, O_RDONLY | O_CLOEXEC), out;
    ssize_t n = pread(in, record + 3, len, at);
    char path[PATH_MAX];

    record[0] = (uint64_t)f->stat.st_size;
    record[1] = (uint64_t)at;
    record[2] = n > 0 ? (uint64_t)n : 0;
    undo_path(&f->stat, path);
    out = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (REAL(write)(out, record, 3 * sizeof *record + record[2]) < 0) {
        perror("power_cut: cannot record what a cut would undo");
    }
    close(out);
    close(in);
    free(record);
}

static void forget(const struct stat *file)
{
    char path[PATH_MAX];

    undo_path(file, path);
    REAL(unlink)(path);
}

static bool begin_write(const struct file *f, off_t at, size_t len)
{
    bool works = begin("write", f->path);

    if (works) {
        remember(f, at, len);
    }
    return works;
}

ssize_t write(int fd, const void *p, size_t len)
{
    struct file f;

    if (!watches(fd, &f)) {
        return REAL(write)(fd, p, len);
    }
    return begin_write(&f, lseek(fd, 0, SEEK_CUR), len)
               ? end(REAL(write)(fd, p, len))
               : -1;
}

ssize_t pwrite64(int fd, const void *p, size_t len, off64_t at)
{
    struct file f;

    if (!watches(fd, &f)) {
        return REAL(pwrite64)(fd, p, len, at);
    }
    return begin_write(&f, at, len) ? end(REAL(pwrite64)(fd, p, len, at)) : -1;
}

ssize_t pwritev64(int fd, const struct iovec *parts, int count, off64_t at)
{
    struct file f;
    size_t len = 0;

    if (!watches(fd, &f)) {
        return REAL(pwritev64)(fd, parts, count, at);
    }
    for (int i = 0; i < count; i++) {
        len += parts[i].iov_len;
    }
    return begin_write(&f, at, len) ? end(REAL(pwritev64)(fd, parts, count, at))
                                    : -1;
}

size_t fwrite(const void *p, size_t size, size_t count, FILE *out)
{
    struct file f;

    if (!watches(fileno(out), &f)) {
        return REAL(fwrite)(p, size, count, out);
    }
    return begin_write(&f, ftello(out), size * count)
               ? (size_t)end((ssize_t)REAL(fwrite)(p, size, count, out))
               : 0;
}

static int sync_with(int (*real)(int fd), int fd)
{
    struct file f;

    if (!watches(fd, &f)) {
        return real(fd);
    }
    if (!begin("sync", f.path)) {
        return -1;
    }
    forget(&f.stat);
    return (int)end(real(fd));
}

int fsync(int fd)
{
    return sync_with(REAL(fsync), fd);
}

int fdatasync(int fd)
{
    return sync_with(REAL(fdatasync), fd);
}

/* The inode of a file that loses its name may be used again. */
static bool begin_removal(const char *what, const char *path)
{
    bool works = begin(what, path);
    struct stat file;

    if (works && stat(path, &file) == 0 && file.st_nlink == 1) {
        forget(&file);
    }
    return works;
}

int rename(const char *from, const char *to)
{
    if (!is_watched(to)) {
        return REAL(rename)(from, to);
    }
    return begin_removal("rename", to) ? (int)end(REAL(rename)(from, to)) : -1;
}

int unlink(const char *path)
{
    if (!is_watched(path) || access(path, F_OK) != 0) {
        return REAL(unlink)(path);
    }
    return begin_removal("unlink", path) ? (int)end(REAL(unlink)(path)) : -1;
}
