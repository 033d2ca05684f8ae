#include "base/files/fs.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <sys/syscall.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/special.h"
#include "base/mem.h"
#include "base/names.h"
#include "base/rng.h"
#include "base/text.h"

/* A temporary file of fs_write is called PATH.DIGITS.tmp. */
#define TEMPORARY_DIGITS 16
#define TEMPORARY_SUFFIX ".tmp"
#define READ_STEP 65536
#define REWRITE_STEP ((size_t)1 << 20)
#define ZERO_STEP ((size_t)1 << 20)
/* Of linux/fs.h; renameat2(2) has no wrapper in musl 1.2.3. */
#define EXCHANGE (1u << 1)

static int open_retry(const char *path, int flags, mode_t mode)
{
    int fd;

    do {
        fd = open(path, flags | O_CLOEXEC, mode);
    } while (fd < 0 && errno == EINTR);
    return fd;
}

/* The folder that holds @path; caller frees. */
static char *parent_of(const char *path)
{
    size_t len = strlen(path);

    while (len > 1 && path[len - 1] == '/') {
        len--;
    }
    while (len > 0 && path[len - 1] != '/') {
        len--;
    }
    while (len > 1 && path[len - 1] == '/') {
        len--;
    }
    return len == 0 ? mem_strdup(".") : mem_strndup(path, len);
}

static int check_dir(const char *path, struct err *err)
{
    struct stat st;

    if (stat(path, &st) != 0) {
        return err_errno(err, "%s: stat", path);
    }
    if (!S_ISDIR(st.st_mode)) {
        errno = ENOTDIR;
        return err_errno(err, "%s", path);
    }
    return 0;
}

/* One level; a new folder's name is made durable in its parent. */
static int make_dir(const char *path, struct err *err)
{
    char *parent;
    int rc;

    if (mkdir(path, 0700) != 0) {
        int number = errno;
        struct stat st;
        /* EROFS, EACCES and the like do not matter for what is there. */
        if (stat(path, &st) == 0) {
            return check_dir(path, err);
        }
        errno = number;
        return err_errno(err, "%s: mkdir", path);
    }
    parent = parent_of(path);
    rc = fs_sync_dir(parent, err);
    free(parent);
    if (rc != 0) {
        rmdir(path); /* or the next call would take it for durable */
    }
    return rc;
}

int fs_mkdirs(const char *path, struct err *err)
{
    char *part = mem_strdup(path);
    size_t len = strlen(part);
    int rc = 0;

    for (size_t i = 1; i < len && rc == 0; i++) {
        if (part[i] == '/' && part[i - 1] != '/') {
            part[i] = 0;
            rc = make_dir(part, err);
            part[i] = '/';
        }
    }
    if (rc == 0 && (len == 0 || part[len - 1] != '/')) {
        rc = make_dir(part, err);
    }
    free(part);
    return rc;
}

int fs_read(const char *path, size_t size_max, struct buf *out, struct err *err)
{
    size_t start = out->len;
    int fd = open_retry(path, O_RDONLY, 0);
    int rc;

    if (fd < 0) {
        bool busy = errno == EMFILE || errno == ENFILE;

        rc = err_errno(err, "%s: open", path);
        return busy ? ERR_BUSY : rc;
    }
    for (;;) {
        ssize_t n;
        buf_reserve(out, READ_STEP);
        n = read(fd, out->data + out->len, READ_STEP);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            rc = err_errno(err, "%s: read", path);
            goto err_after_open;
        }
        if (n == 0) {
            break;
        }
        out->len += (size_t)n;
        if (out->len - start > size_max) {
            rc = err_set(err, ERR_LIMIT, "%s: larger than %zu bytes", path,
                         size_max);
            goto err_after_open;
        }
    }
    out->data[out->len] = 0;
    close(fd);
    return 0;

err_after_open:
    /* What was read may be half of a secret. */
    mem_wipe(out->data + start, out->len - start);
    out->len = start;
    out->data[start] = 0;
    close(fd);
    return rc;
}

int fs_write_all(int fd, const void *p, size_t len)
{
    const uint8_t *from = p;

    while (len > 0) {
        ssize_t n = write(fd, from, len);
        if (n < 0 && errno == EAGAIN) {
            /* Any process that shares a pipe can make it non-blocking. */
            n = poll(&(struct pollfd){.fd = fd, .events = POLLOUT}, 1, -1) < 0
                    ? -1
                    : 0;
        }
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return -1;
        }
        from += n;
        len -= (size_t)n;
    }
    return 0;
}

/* A new file @path that holds the bytes durably; removed again on failure. */
static int write_new(const char *path, const void *p, size_t len, mode_t mode,
                     struct err *err)
{
    int fd = open_retry(path, O_WRONLY | O_CREAT | O_EXCL, mode & 0777);
    int rc;

    if (fd < 0) {
        return err_errno(err, "%s: create", path);
    }
    /* The mode asked for, whatever the umask. */
    if (fchmod(fd, mode & 0777) != 0) {
        rc = err_errno(err, "%s: chmod", path);
        goto err_after_open;
    }
    if (fs_write_all(fd, p, len) != 0) {
        rc = err_errno(err, "%s: write", path);
        goto err_after_open;
    }
    if (fsync(fd) != 0) {
        rc = err_errno(err, "%s: fsync", path);
        goto err_after_open;
    }
    close(fd);
    return 0;

err_after_open:
    close(fd);
    unlink(path);
    return rc;
}

static int replace(const char *path, const void *p, size_t len, mode_t mode,
                   struct err *err)
{
    char *temporary =
        mem_printf("%s.%0*llx" TEMPORARY_SUFFIX, path, TEMPORARY_DIGITS,
                   (unsigned long long)rng_u64());
    char *parent = parent_of(path);
    int rc = write_new(temporary, p, len, mode, err);

    if (rc != 0) {
        goto done;
    }
    if (rename(temporary, path) != 0) {
        rc = err_errno(err, "%s: rename", path);
        unlink(temporary);
        goto done;
    }
    rc = fs_sync_dir(parent, err);
done:
    free(parent);
    free(temporary);
    return rc;
}

int fs_write(const char *path, const void *p, size_t len, mode_t mode,
             struct err *err)
{
    return special_is(path)
               ? err_set(err, ERR_BAD_INPUT, "%s: " SPECIAL_IS, path)
               : replace(path, p, len, mode, err);
}

static int rewrite(int fd, uint8_t *piece)
{
    off_t at = 0;

    for (;;) {
        ssize_t n = pread(fd, piece, REWRITE_STEP, at);
        if (n == 0) {
            return fsync(fd);
        }
        if (n > 0) {
            n = pwrite(fd, piece, (size_t)n, at);
        }
        if (n < 0 && errno != EINTR) {
            return -1;
        }
        at += n > 0 ? n : 0;
    }
}

int fs_rewrite(const char *path, struct err *err)
{
    int fd = open_retry(path, O_RDWR, 0);
    uint8_t *piece;
    int rc = 0;

    if (fd < 0) {
        return err_errno(err, "%s: open", path);
    }
    piece = mem_alloc(REWRITE_STEP);
    if (rewrite(fd, piece) != 0) {
        rc = err_errno(err, "%s: rewrite", path);
    }
    free(piece);
    close(fd);
    return rc;
}

static int write_zeros(int fd, uint64_t bytes)
{
    uint8_t *zeros = mem_alloc(ZERO_STEP);
    int rc = 0;

    while (bytes > 0 && rc == 0) {
        size_t n = bytes < ZERO_STEP ? (size_t)bytes : ZERO_STEP;
        rc = fs_write_all(fd, zeros, n);
        bytes -= n;
    }
    free(zeros);
    return rc;
}

/* Returns 0 once the file durably holds only zeros, or -1 with errno set. */
static int overwrite(int fd)
{
    struct stat st;

    if (fstat(fd, &st) != 0 || write_zeros(fd, (uint64_t)st.st_size) != 0) {
        return -1;
    }
    return fsync(fd);
}

int fs_wipe(const char *path, struct err *err)
{
    int fd = open_retry(path, O_WRONLY, 0);
    int rc = 0;

    if (fd < 0) {
        return errno == ENOENT ? 0 : err_errno(err, "%s: open", path);
    }
    if (overwrite(fd) != 0) {
        rc = err_errno(err, "%s: write", path);
    }
    close(fd);
    if (unlink(path) != 0 && rc == 0) {
        rc = err_errno(err, "%s: unlink", path);
    }
    return rc;
}

static bool is_temporary_of(const char *name, const char *file)
{
    size_t len = strlen(file);

    if (!text_starts(name, file) || name[len] != '.') {
        return false;
    }
    name += len + 1;
    return strspn(name, "0123456789abcdef") == TEMPORARY_DIGITS &&
           strcmp(name + TEMPORARY_DIGITS, TEMPORARY_SUFFIX) == 0;
}

/* The name goes first. Otherwise a writer that is still at work could rename
 * the zeros into place. */
static int wipe_leftover(const char *path, struct err *err)
{
    int fd = open_retry(path, O_WRONLY | O_NOFOLLOW | O_NONBLOCK, 0), rc = 0;

    if (unlink(path) != 0) {
        rc = errno == ENOENT ? 0 : err_errno(err, "%s: unlink", path);
    } else if (fd >= 0 && overwrite(fd) != 0) {
        rc = err_errno(err, "%s: write", path);
    }
    if (fd >= 0) {
        close(fd);
    }
    return rc;
}

int fs_wipe_leftovers(const char *path, struct err *err)
{
    char *parent = parent_of(path);
    struct dirent **list = NULL;
    int count = scandir(parent, &list, NULL, NULL);
    int rc = count < 0 ? err_errno(err, "%s: list", parent) : 0;

    for (int i = 0; i < count; i++) {
        if (rc == 0 && is_temporary_of(list[i]->d_name, name_last(path))) {
            char *leftover = mem_printf("%s/%s", parent, list[i]->d_name);
            rc = wipe_leftover(leftover, err);
            rc = rc == 0 ? fs_sync_dir(parent, err) : rc;
            free(leftover);
        }
        free(list[i]);
    }
    free(list);
    free(parent);
    return rc;
}

int fs_exchange(const char *a, const char *b)
{
    return (int)syscall(SYS_renameat2, AT_FDCWD, a, AT_FDCWD, b, EXCHANGE);
}

int fs_sync_dir(const char *path, struct err *err)
{
    int fd = open_retry(path, O_RDONLY | O_DIRECTORY, 0);
    int rc = 0;

    if (fd < 0) {
        return err_errno(err, "%s: open", path);
    }
    if (fsync(fd) != 0) {
        rc = err_errno(err, "%s: fsync", path);
    }
    close(fd);
    return rc;
}

int fs_lock(const char *path, int *fd, struct err *err)
{
    int new_fd = open_retry(path, O_RDWR | O_CREAT, 0600);
    int rc;

    if (new_fd < 0 && errno == EROFS) {
        new_fd = open_retry(path, O_RDONLY, 0);
    }
    if (new_fd < 0) {
        return err_errno(err, "%s: open", path);
    }
    do {
        rc = flock(new_fd, LOCK_EX | LOCK_NB);
    } while (rc != 0 && errno == EINTR);
    if (rc != 0 && errno == EBADF) {
        close(new_fd);
        return err_set(err, ERR_READ_ONLY,
                       "%s: a read-only NFS mount cannot be locked", path);
    }
    if (rc != 0) {
        rc = errno == EWOULDBLOCK
                 ? err_set(err, ERR_LOCKED, "%s: in use by another process",
                           path)
                 : err_errno(err, "%s: lock", path);
        close(new_fd);
        return rc;
    }
    *fd = new_fd;
    return 0;
}

bool fs_is_locked(const char *dir, const char *name)
{
    char *path = mem_printf("%s/%s", dir, name);
    int fd = open_retry(path, O_RDONLY, 0);
    bool is =
        fd >= 0 && flock(fd, LOCK_SH | LOCK_NB) != 0 && errno == EWOULDBLOCK;

    if (fd >= 0) {
        close(fd);
    }
    free(path);
    return is;
}

int fs_space(const char *path, uint64_t *free_bytes, uint64_t *size_bytes,
             struct err *err)
{
    struct statvfs st;

    if (statvfs(path, &st) != 0) {
        return err_errno(err, "%s: statvfs", path);
    }
    if ((st.f_flag & ST_RDONLY) != 0) {
        errno = EROFS;
        return err_errno(err, "%s", path);
    }
    *free_bytes = (uint64_t)st.f_bavail * st.f_frsize;
    *size_bytes = (uint64_t)st.f_blocks * st.f_frsize;
    return 0;
}

bool fs_lacks(const char *path)
{
    struct stat st;

    return lstat(path, &st) != 0 && (errno == ENOENT || errno == ENOTDIR);
}

bool fs_same_file(const char *a, const char *b)
{
    struct stat x, y;

    return a != NULL && stat(a, &x) == 0 && stat(b, &y) == 0 &&
           x.st_dev == y.st_dev && x.st_ino == y.st_ino;
}

bool fs_has(const char *dir, const char *name)
{
    char *path = mem_printf("%s/%s", dir, name);
    bool has = !fs_lacks(path);

    free(path);
    return has;
}

char *fs_mount_point(const char *path)
{
    char *mount = realpath(path, NULL);
    struct stat own, above;

    if (mount == NULL || stat(mount, &own) != 0) {
        free(mount);
        return NULL;
    }
    while (strcmp(mount, "/") != 0) {
        char *parent = parent_of(mount);
        if (stat(parent, &above) != 0 || above.st_dev != own.st_dev) {
            free(parent);
            break;
        }
        free(mount);
        mount = parent;
    }
    return mount;
}
