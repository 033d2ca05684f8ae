#include "node/drive.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/mman.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/files/direct_io.h"
#include "base/files/disk.h"
#include "base/files/fs.h"
#include "base/mem.h"

struct drive_file {
    unsigned magic;
    int fd;
};

#define DRIVE_FILE_MAGIC 0x64726676u

/* A drive on a read-only file system is a full one. */
static int full_if_read_only(int status)
{
    return status == ERR_READ_ONLY ? ERR_FULL : status;
}

/* Describes errno after a change of @path, which may be "". A drive that may
 * not be written can still be read, like a full one. */
static int write_error(struct err *err, const char *verb, const char *path)
{
    bool refused = errno == EROFS || errno == EACCES || errno == EPERM;
    int status = err_errno(err, "%s%s%s", verb, *path != '\0' ? " " : "", path);

    return refused ? ERR_FULL : status;
}

static int open_error(struct err *err, const char *path, unsigned flags)
{
    if (errno == EMFILE || errno == ENFILE) {
        return err_set(err, ERR_BUSY, "open %s: too many open files", path);
    }
    if (flags & DRIVE_WRITE) {
        return write_error(err, "open", path);
    }
    return err_errno(err, "open %s", path);
}

static int posix_make_dir(void *data, const char *dir, struct err *err)
{
    (void)data;
    return fs_mkdirs(dir, err);
}

static int posix_list(void *data, const char *dir,
                      void (*fn)(void *arg, const char *name), void *arg,
                      struct err *err)
{
    DIR *d = opendir(dir);
    struct dirent *entry;
    int number;

    (void)data;
    if (d == NULL) {
        return err_errno(err, "open folder %s", dir);
    }
    errno = 0;
    while ((entry = readdir(d)) != NULL) {
        if (strcmp(entry->d_name, ".") != 0 &&
            strcmp(entry->d_name, "..") != 0) {
            fn(arg, entry->d_name);
        }
        errno = 0;
    }
    number = errno;
    closedir(d);
    if (number != 0) {
        errno = number;
        return err_errno(err, "list folder %s", dir);
    }
    return 0;
}

static int posix_sync_dir(void *data, const char *dir, struct err *err)
{
    (void)data;
    return full_if_read_only(fs_sync_dir(dir, err));
}

static int posix_space(void *data, const char *dir, uint64_t *free_bytes,
                       uint64_t *size_bytes, struct err *err)
{
    int status = fs_space(dir, free_bytes, size_bytes, err);

    (void)data;
    if (status == ERR_READ_ONLY) {
        return err_set(err, ERR_FULL,
                       "%s: Read-only file system: remount it writable; until "
                       "then it is listed as full",
                       dir);
    }
    return status == 0
               ? 0
               : err_wrap(err, status, "cannot get the free space of %s", dir);
}

static int posix_rename(void *data, const char *dir, const char *from,
                        const char *to, struct err *err)
{
    char *a = mem_printf("%s/%s", dir, from);
    char *b = mem_printf("%s/%s", dir, to);
    int status = 0;

    (void)data;
    if (rename(a, b) != 0) {
        status = write_error(err, "rename", a);
    }
    free(a);
    free(b);
    return status;
}

static int posix_unlink(void *data, const char *dir, const char *name,
                        struct err *err)
{
    char *path = mem_printf("%s/%s", dir, name);
    int status = 0;

    (void)data;
    if (unlink(path) != 0) {
        status = write_error(err, "remove", path);
    }
    free(path);
    return status;
}

/* Open, without O_DIRECT where the file system has none (tmpfs). */
static int open_fd(const char *path, unsigned flags)
{
    int mode = O_CLOEXEC | ((flags & DRIVE_WRITE) ? O_RDWR : O_RDONLY) |
               ((flags & DRIVE_CREATE) ? O_CREAT : 0);
    int fd = -1;

    if (flags & DRIVE_DIRECT) {
        fd = open(path, mode | O_DIRECT, 0600);
        if (fd >= 0 || errno != EINVAL) {
            return fd;
        }
    }
    return open(path, mode, 0600);
}

/* Locks the file @path, which is open as *@fd. NFS locks only what is open for
 * writing (flock(2), "NFS details"), so there *@fd is replaced. Elsewhere a
 * read-only drive can be locked too. */
static int lock_fd(const char *path, unsigned flags, int *fd, struct err *err)
{
    int rc = flock(*fd, LOCK_EX | LOCK_NB);

    if (rc != 0 && errno == EBADF) {
        int writable = open_fd(path, flags | DRIVE_WRITE);
        if (writable < 0) {
            return err_errno(err, "lock %s: NFS locks only writable files",
                             path);
        }
        close(*fd);
        *fd = writable;
        rc = flock(*fd, LOCK_EX | LOCK_NB);
    }
    if (rc != 0 && errno == EWOULDBLOCK) {
        return err_set(err, ERR_LOCKED, "%s is in use by another process",
                       path);
    }
    return rc == 0 ? 0 : err_errno(err, "lock %s", path);
}

static int posix_open(void *data, const char *dir, const char *name,
                      unsigned flags, struct drive_file **out, struct err *err)
{
    char *path = mem_printf("%s/%s", dir, name);
    struct drive_file *file;
    int status = 0;
    int fd;

    (void)data;
    if (flags & DRIVE_CREATE) {
        flags |= DRIVE_WRITE;
    }
    fd = open_fd(path, flags);
    if (fd < 0) {
        status = open_error(err, path, flags);
        goto err_after_path;
    }
    if (flags & DRIVE_LOCK) {
        status = lock_fd(path, flags, &fd, err);
    }
    if (status != 0) {
        close(fd);
        goto err_after_path;
    }
    if (flags & DRIVE_FRESH) {
        posix_fadvise(fd, 0, 0, POSIX_FADV_DONTNEED);
    }
    if (!(flags & (DRIVE_WRITE | DRIVE_DIRECT))) {
        posix_fadvise(fd, 0, 0, POSIX_FADV_RANDOM); /* no read-ahead */
    }
    file = mem_alloc(sizeof *file);
    file->magic = DRIVE_FILE_MAGIC;
    file->fd = fd;
    *out = file;
err_after_path:
    free(path);
    return status;
}

static void posix_close(void *data, struct drive_file *file)
{
    (void)data;
    if (file == NULL) {
        return;
    }
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    close(file->fd);
    file->magic = 0;
    free(file);
}

static int posix_check_writable(void *data, const char *dir, const char *name,
                                struct err *err)
{
    struct drive_file *file = NULL;
    int status;

    if (faccessat(AT_FDCWD, dir, W_OK, AT_EACCESS) != 0) {
        return write_error(err, "write in", dir);
    }
    /* A file system that an error has made read-only may tell only now. */
    status = posix_open(data, dir, name, DRIVE_WRITE, &file, err);
    posix_close(data, file);
    return status;
}

static int posix_size(void *data, struct drive_file *file, uint64_t *bytes,
                      struct err *err)
{
    struct stat st;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    if (fstat(file->fd, &st) != 0) {
        return err_errno(err, "fstat");
    }
    *bytes = (uint64_t)st.st_size;
    return 0;
}

static bool posix_is_replaced(void *data, struct drive_file *file,
                              const char *dir, const char *name)
{
    char *path = mem_printf("%s/%s", dir, name);
    struct stat opened, named;
    bool replaced;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    replaced = fstat(file->fd, &opened) == 0 && stat(path, &named) == 0 &&
               (opened.st_dev != named.st_dev || opened.st_ino != named.st_ino);
    free(path);
    return replaced;
}

/* Drop the first @done bytes of the run; gives the pieces left. */
static int skip(struct iovec *iov, int count, size_t done)
{
    int i = 0;

    while (i < count && done >= iov[i].iov_len) {
        done -= iov[i].iov_len;
        i++;
    }
    if (i < count) {
        iov[i].iov_base = (char *)iov[i].iov_base + done;
        iov[i].iov_len -= done;
    }
    memmove(iov, iov + i, (size_t)(count - i) * sizeof *iov);
    return count - i;
}

static int posix_write(void *data, struct drive_file *file,
                       const struct iovec *iov, int count, uint64_t offset,
                       struct err *err)
{
    MEM_UNZEROED struct iovec left[DRIVE_IOV_MAX];
    ssize_t n;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    CHECK(count > 0 && count <= DRIVE_IOV_MAX);
    memcpy(left, iov, (size_t)count * sizeof *iov);
    while (count > 0) {
        n = direct_io_pwritev(file->fd, left, count, (off_t)offset);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n <= 0) {
            errno = n == 0 ? EIO : errno;
            return write_error(err, "write", "");
        }
        offset += (uint64_t)n;
        count = skip(left, count, (size_t)n);
    }
    return 0;
}

static int posix_read(void *data, struct drive_file *file,
                      const struct iovec *iov, int count, uint64_t offset,
                      size_t *got, struct err *err)
{
    MEM_UNZEROED struct iovec left[DRIVE_IOV_MAX];
    size_t total = 0;
    ssize_t n;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    CHECK(count > 0 && count <= DRIVE_IOV_MAX);
    memcpy(left, iov, (size_t)count * sizeof *iov);
    while (count > 0) {
        n = direct_io_preadv(file->fd, left, count, (off_t)(offset + total));
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return err_errno(err, "read");
        }
        if (n == 0) {
            break;
        }
        total += (size_t)n;
        count = skip(left, count, (size_t)n);
    }
    *got = total;
    return 0;
}

static int posix_read_now(void *data, struct drive_file *file,
                          const struct iovec *iov, int count, uint64_t offset,
                          size_t *got)
{
    ssize_t n;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    n = preadv2(file->fd, iov, count, (off_t)offset, RWF_NOWAIT);
    *got = n > 0 ? (size_t)n : 0;
    return n >= 0 ? 0 : ERR_BUSY;
}

static bool posix_is_uncached(void *data, struct drive_file *file,
                              uint64_t offset)
{
    uint64_t page_bytes = (uint64_t)sysconf(_SC_PAGESIZE);
    unsigned char resident = 0;
    bool known;
    void *page;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    page = mmap(NULL, page_bytes, PROT_NONE, MAP_SHARED, file->fd,
                (off_t)(offset - offset % page_bytes));
    if (page == MAP_FAILED) {
        return false;
    }
    known = mincore(page, page_bytes, &resident) == 0;
    munmap(page, page_bytes);
    return known && (resident & 1) == 0;
}

static void posix_cache_page(void *data, struct drive_file *file,
                             uint64_t offset)
{
    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    posix_fadvise(file->fd, (off_t)offset, 1, POSIX_FADV_WILLNEED);
}

static int posix_sync(void *data, struct drive_file *file, struct err *err)
{
    struct stat st;

    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    if (fdatasync(file->fd) != 0) {
        return full_if_read_only(err_errno(err, "fdatasync"));
    }
    /* A removed file takes writes as before, and loses them. */
    if (fstat(file->fd, &st) != 0) {
        return full_if_read_only(err_errno(err, "fstat"));
    }
    if (st.st_nlink == 0) {
        return err_set(err, ERR_IO, "the file was removed from its folder");
    }
    return 0;
}

/* A file system that cannot gives space when it is written to. */
static int posix_allocate(void *data, struct drive_file *file, uint64_t offset,
                          uint64_t bytes, struct err *err)
{
    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    if (fallocate(file->fd, 0, (off_t)offset, (off_t)bytes) != 0 &&
        (errno != EOPNOTSUPP ||
         ftruncate(file->fd, (off_t)(offset + bytes)) != 0)) {
        return write_error(err, "allocate", "");
    }
    return 0;
}

static int posix_truncate(void *data, struct drive_file *file, uint64_t bytes,
                          struct err *err)
{
    (void)data;
    CHECK_OBJ(file, DRIVE_FILE_MAGIC);
    if (ftruncate(file->fd, (off_t)bytes) != 0) {
        return write_error(err, "truncate", "");
    }
    return 0;
}

const struct drive_ops *drive_posix(void)
{
    static const struct drive_ops ops = {
        .make_dir = posix_make_dir,
        .list = posix_list,
        .sync_dir = posix_sync_dir,
        .space = posix_space,
        .measure = disk_measure,
        .check_writable = posix_check_writable,
        .rename = posix_rename,
        .unlink = posix_unlink,
        .open = posix_open,
        .allocate = posix_allocate,
        .close = posix_close,
        .size = posix_size,
        .is_replaced = posix_is_replaced,
        .write = posix_write,
        .read = posix_read,
        .read_now = posix_read_now,
        .is_uncached = posix_is_uncached,
        .cache_page = posix_cache_page,
        .sync = posix_sync,
        .truncate = posix_truncate,
    };

    return &ops;
}
