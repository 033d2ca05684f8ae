#include "edge-agent/spool/spool_disk.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/statvfs.h>
#include <unistd.h>

#include "base/err.h"
#include "base/files/fs.h"
#include "base/mem.h"
#include "base/text.h"
#include "edge-agent/spool/spool_format.h"

struct folder {
    int fd;
};

#define FENCE_SLOT (SPOOL_SLOTS_MAX - 1)
#define NAME_SIZE 32
#define SEGMENT "segment-"

static const char *name_of(uint32_t number, char name[NAME_SIZE])
{
    if (number == SPOOL_CURSOR_FILE) {
        snprintf(name, NAME_SIZE, "cursor");
    } else if (number == SPOOL_NOTES_FILE) {
        snprintf(name, NAME_SIZE, "notes");
    } else if (number == SPOOL_WITNESS_FILE) {
        snprintf(name, NAME_SIZE, "witness");
    } else {
        snprintf(name, NAME_SIZE, SEGMENT "%05u", number);
    }
    return name;
}

static int disk_open(void *data, uint32_t number, bool create, int *file,
                     struct err *err)
{
    const struct folder *f = data;
    char name[NAME_SIZE];
    int fd = openat(f->fd, name_of(number, name),
                    O_CLOEXEC | (create ? O_RDWR | O_CREAT : O_RDONLY), 0600);

    if (fd < 0 && errno == EACCES && !create) {
        return err_set(err, ERR_DENIED,
                       "open %s: Permission denied; give all files in the data "
                       "folder to the agent's user",
                       name);
    }
    if (fd < 0) {
        return err_errno(err, "spool: open %s", name);
    }
    *file = fd;
    return 0;
}

static void disk_close(void *data, int file)
{
    (void)data;
    close(file);
}

static int disk_size(void *data, int file, uint64_t *out, struct err *err)
{
    struct stat st;

    (void)data;
    if (fstat(file, &st) != 0) {
        return err_errno(err, "spool: stat");
    }
    *out = (uint64_t)st.st_size;
    return 0;
}

static int disk_read(void *data, int file, uint64_t at, void *p, size_t len,
                     struct err *err)
{
    uint8_t *to = p;

    (void)data;
    while (len > 0) {
        ssize_t n = pread(file, to, len, (off_t)at);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return err_errno(err, "spool: read");
        }
        if (n == 0) {
            return err_set(err, ERR_CORRUPT, "spool: unexpected end of file");
        }
        to += n;
        at += (uint64_t)n;
        len -= (size_t)n;
    }
    return 0;
}

static void disk_uncache(void *data, int file)
{
    (void)data;
    (void)posix_fadvise(file, 0, 0, POSIX_FADV_DONTNEED);
}

unsigned spool_disk_salvage(const struct spool_disk *d, int file, uint64_t at,
                            uint8_t *p, size_t len)
{
    unsigned bad = 0;

    if (d->read(d->data, file, at, p, len, NULL) == 0) {
        return 0;
    }
    for (size_t i = 0; i < len; i += SPOOL_BLOCK) {
        size_t n = len - i < SPOOL_BLOCK ? len - i : SPOOL_BLOCK;

        if (d->read(d->data, file, at + i, p + i, n, NULL) != 0) {
            memset(p + i, 0, n);
            bad++;
        }
    }
    return bad;
}

static int disk_write(void *data, int file, uint64_t at, const void *p,
                      size_t len, struct err *err)
{
    const uint8_t *from = p;

    (void)data;
    while (len > 0) {
        ssize_t n = pwrite(file, from, len, (off_t)at);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0) {
            return err_errno(err, "spool: write");
        }
        from += n;
        at += (uint64_t)n;
        len -= (size_t)n;
    }
    return 0;
}

static int disk_sync(void *data, int file, struct err *err)
{
    (void)data;
    return fdatasync(file) == 0 ? 0 : err_errno(err, "spool: fdatasync");
}

static int disk_sync_dir(void *data, struct err *err)
{
    const struct folder *f = data;

    return fsync(f->fd) == 0
               ? 0
               : err_errno(err, "spool: fsync of the folder failed");
}

static int disk_remove(void *data, uint32_t number, struct err *err)
{
    const struct folder *f = data;
    char name[NAME_SIZE];

    if (unlinkat(f->fd, name_of(number, name), 0) != 0 && errno != ENOENT) {
        return err_errno(err, "spool: remove %s", name);
    }
    return 0;
}

/* Only a spool of the greatest size has a segment in the place of the fence. */
static bool fills_all_slots(const struct folder *f)
{
    char name[NAME_SIZE];

    return faccessat(f->fd, name_of(FENCE_SLOT - 1, name), F_OK, 0) == 0;
}

static int disk_segments(void *data, uint32_t *count, struct err *err)
{
    const struct folder *f = data;
    int fd = openat(f->fd, ".", O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    DIR *dir = fd >= 0 ? fdopendir(fd) : NULL;
    uint32_t n = 0;

    if (dir == NULL) {
        int code = err_errno(err, "spool: read the folder");
        if (fd >= 0) {
            close(fd);
        }
        return code;
    }
    for (struct dirent *e; errno = 0, (e = readdir(dir)) != NULL;) {
        uint64_t number;
        if (text_starts(e->d_name, SEGMENT) &&
            text_u64(e->d_name + strlen(SEGMENT), &number) &&
            number < SPOOL_SLOTS_MAX && number >= n &&
            (number != FENCE_SLOT || fills_all_slots(f))) {
            n = (uint32_t)number + 1;
        }
    }
    if (errno != 0) { /* a segment not seen would be written over */
        int code = err_errno(err, "spool: read the folder");
        closedir(dir);
        return code;
    }
    closedir(dir);
    *count = n;
    return 0;
}

uint64_t spool_disk_free_bytes(int fd)
{
    struct statvfs st;

    if (fstatvfs(fd, &st) != 0 || st.f_blocks == 0) {
        return UINT64_MAX;
    }
    return (uint64_t)(geteuid() == 0 ? st.f_bfree : st.f_bavail) * st.f_frsize;
}

static uint64_t disk_free_bytes(void *data)
{
    const struct folder *f = data;

    return spool_disk_free_bytes(f->fd);
}

const struct spool_disk spool_disk_files = {.close = disk_close,
                                            .size = disk_size,
                                            .read = disk_read,
                                            .write = disk_write,
                                            .sync = disk_sync,
                                            .uncache = disk_uncache};

static int write_fence(struct folder *f, struct err *err)
{
    uint8_t head[SPOOL_HEAD];
    int file = -1;
    int code = disk_open(f, FENCE_SLOT, true, &file, err);

    if (code != 0) {
        return code;
    }
    spool_fence_write(head);
    code = disk_write(f, file, 0, head, sizeof head, err);
    /* Older agents pass over a segment that is too short. */
    if (code == 0 &&
        (ftruncate(file, SPOOL_SEGMENT) != 0 || fsync(file) != 0)) {
        code = err_errno(err, "spool: write the fence");
    }
    close(file);
    if (code != 0) {
        return code;
    }
    return disk_sync_dir(f, err);
}

int spool_disk_fence(const char *path, bool wanted, struct err *err)
{
    struct folder f = {open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC)};
    int code = 0;

    if (f.fd < 0) {
        return err_errno(err, "open %s", path);
    }
    if (!fills_all_slots(&f)) {
        code = wanted ? write_fence(&f, err) : disk_remove(&f, FENCE_SLOT, err);
    }
    close(f.fd);
    return code;
}

int spool_disk_open(const char *path, struct spool_disk *out, struct err *err)
{
    struct folder *f;
    int code = fs_mkdirs(path, err);
    int fd;

    if (code != 0) {
        return code;
    }
    fd = open(path, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0) {
        return err_errno(err, "open %s", path);
    }
    f = mem_alloc(sizeof *f);
    f->fd = fd;
    *out = (struct spool_disk){
        .data = f,
        .open = disk_open,
        .close = disk_close,
        .size = disk_size,
        .read = disk_read,
        .write = disk_write,
        .sync = disk_sync,
        .sync_dir = disk_sync_dir,
        .remove = disk_remove,
        .segments = disk_segments,
        .free_bytes = disk_free_bytes,
        .uncache = disk_uncache,
    };
    return 0;
}

void spool_disk_close(struct spool_disk *d)
{
    struct folder *f = d->data;

    if (f != NULL) {
        close(f->fd);
        free(f);
        d->data = NULL;
    }
}
