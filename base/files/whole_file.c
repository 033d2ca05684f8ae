#include "base/files/whole_file.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/xattr.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/files/fs.h"
#include "base/files/special.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/text.h"

#define SUFFIX ".godwit-part"
#define TAIL (17 + sizeof SUFFIX - 1) /* ".<16 hex>" and SUFFIX */
#define ACL "system.posix_acl_access"
#define ACL_BYTES_MAX 65536 /* of any extended attribute */
#define NO_REPLACE 1        /* RENAME_NOREPLACE, which not every libc has */

/* Returns false if @path has an ACL that @fd did not get. */
static bool inherit_acl(int fd, const char *path)
{
    char *acl = mem_realloc(NULL, ACL_BYTES_MAX);
    ssize_t len = getxattr(path, ACL, acl, ACL_BYTES_MAX);
    bool done = len > 0 ? fsetxattr(fd, ACL, acl, (size_t)len, 0) == 0 : true;

    if (len <= 0) {
        (void)fremovexattr(fd, ACL); /* which its folder may have given it */
    }
    free(acl);
    return done;
}

void whole_file_inherit(int fd, const char *path, unsigned more)
{
    struct stat old;
    mode_t mode;

    if (stat(path, &old) != 0 || !S_ISREG(old.st_mode)) {
        return;
    }
    mode = (old.st_mode & 0777) | more;
    /* Another group gets no more than everybody had. With an ACL, the group's
     * bits are only its mask. */
    if ((fchown(fd, old.st_uid, old.st_gid) != 0 &&
         fchown(fd, (uid_t)-1, old.st_gid) != 0) ||
        !inherit_acl(fd, path)) {
        mode &= ~(mode_t)S_IRWXG | (mode & S_IRWXO) << 3;
    }
    (void)fchmod(fd, mode); /* some file systems have no modes */
}

char *whole_file_part_path(const char *path, uint64_t number)
{
    const char *slash = strrchr(path, '/');
    size_t start = slash != NULL ? (size_t)(slash - path) + 1 : 0;
    size_t len = strlen(path);
    char *folder = mem_printf("%.*s.", (int)start, path);
    long told = pathconf(folder, _PC_NAME_MAX);
    size_t max = told > 0 && told < NAME_MAX ? (size_t)told : NAME_MAX;

    /* Some disks refuse a name that ends inside a character. */
    while (len > start + 1 &&
           (len - start + TAIL > max || (path[len] & 0xc0) == 0x80)) {
        len--;
    }
    free(folder);
    return mem_printf("%.*s.%016llx" SUFFIX, (int)len, path,
                      (unsigned long long)number);
}

bool whole_file_is_part(const char *name)
{
    size_t len = strlen(name);

    return len > TAIL && text_ends(name, SUFFIX) && name[len - TAIL] == '.' &&
           strspn(name + len - TAIL + 1, "0123456789abcdef") == 16;
}

/* Sets errno if it fails. */
static bool rename_to_new(const char *part, const char *path)
{
    int fd, why;

    if (syscall(SYS_renameat2, AT_FDCWD, part, AT_FDCWD, path, NO_REPLACE) ==
        0) {
        return true;
    }
    /* NFS and most of FUSE lack that flag, but can reserve a name. */
    fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        return false;
    }
    close(fd);
    if (rename(part, path) == 0) {
        return true;
    }
    why = errno;
    unlink(path);
    errno = why;
    return false;
}

/* Makes the name @path survive a power cut. It is no failure that a folder may
 * not be read, or that its file system has no such sync. */
static int sync_name(const char *path, struct err *err)
{
    const char *slash = strrchr(path, '/');
    char *folder =
        mem_printf("%.*s.", slash != NULL ? (int)(slash - path) + 1 : 0, path);
    int fd = open(folder, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    int rc = 0;

    free(folder);
    if (fd < 0) {
        return 0;
    }
    if (fsync(fd) != 0 &&
        (errno == EIO || errno == ENOSPC || errno == EDQUOT)) {
        rc = err_errno(err, "%s: fsync of its folder", path);
    }
    close(fd);
    return rc;
}

int whole_file_rename_unsynced(const char *part, const char *path,
                               bool only_new, struct err *err)
{
    if (only_new ? rename_to_new(part, path) : rename(part, path) == 0) {
        return 0;
    }
    return errno == EEXIST
               ? err_set(err, ERR_EXISTS, "%s: already exists", path)
               : err_errno(err, "%s", path);
}

int whole_file_rename(const char *part, const char *path, bool only_new,
                      struct err *err)
{
    int rc = whole_file_rename_unsynced(part, path, only_new, err);

    if (rc != 0) {
        return rc;
    }
    return sync_name(path, err);
}

int whole_file_open(const char *path, struct whole_file *out, struct err *err)
{
    struct whole_file f = {.part = NULL};

    if (strcmp(path, "-") == 0 || special_is(path)) {
        f.fd = special_open(path);
    } else {
        f.part = whole_file_part_path(path, rng_u64());
        f.fd = open(f.part, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0666);
    }
    if (f.fd < 0) {
        int why = errno;
        int rc = err_errno(err, "%s", f.part != NULL ? f.part : path);
        free(f.part);
        errno = why;
        return rc;
    }
    if (f.part != NULL) {
        whole_file_inherit(f.fd, path, 0);
    }
    f.path = mem_strdup(strcmp(path, "-") != 0 ? path : "standard output");
    *out = f;
    return 0;
}

int whole_file_write(void *file, const void *p, size_t len, struct err *err)
{
    struct whole_file *f = file;

    return fs_write_all(f->fd, p, len) == 0
               ? 0
               : err_errno(err, "write to %s", f->path);
}

static void end(struct whole_file *f)
{
    if (f->fd >= 0) {
        close(f->fd);
    }
    free(f->path);
    free(f->part);
    *f = (struct whole_file){.fd = -1};
}

/* Standard output may be a file on NFS, which tells of a refused write only
 * when a descriptor is closed, and only once. */
static int close_special(struct whole_file *f, struct err *err)
{
    struct stat st;
    int fd = f->fd;

    if (fstat(fd, &st) == 0 && S_ISBLK(st.st_mode) && fdatasync(fd) != 0) {
        return err_errno(err, "%s", f->path);
    }
    f->fd = -1;
    return close(fd) == 0 ? 0 : err_errno(err, "write to %s", f->path);
}

/* A disk may refuse only at a sync what was written. */
int whole_file_commit(struct whole_file *f, struct err *err)
{
    int rc = 0;

    if (f->part != NULL) {
        rc = fdatasync(f->fd) != 0
                 ? err_errno(err, "%s", f->path)
                 : whole_file_rename(f->part, f->path, f->only_new, err);
        if (rc != 0) {
            unlink(f->part);
        }
    } else {
        rc = close_special(f, err);
    }
    end(f);
    return rc;
}

void whole_file_abort(struct whole_file *f)
{
    if (f->part != NULL) {
        unlink(f->part);
    }
    end(f);
}

int whole_file_end(struct whole_file *f, int rc, struct err *err)
{
    if (rc == 0) {
        return whole_file_commit(f, err);
    }
    whole_file_abort(f);
    return rc;
}

int whole_file_create(const char *path, const struct buf *b, unsigned mode,
                      struct err *err)
{
    int fd = open(path, O_WRONLY | O_CREAT | O_EXCL | O_CLOEXEC, mode);
    int rc = 0;

    if (fd < 0) {
        bool exists = errno == EEXIST;
        rc = err_errno(err, "%s", path);
        return exists ? ERR_EXISTS : rc;
    }
    if (fs_write_all(fd, b->data, b->len) != 0 ||
        (fsync(fd) != 0 && errno != EINVAL)) {
        rc = err_errno(err, "%s", path);
    }
    if (close(fd) != 0 && rc == 0) {
        rc = err_errno(err, "%s", path);
    }
    if (rc == 0) {
        rc = sync_name(path, err);
    }
    if (rc != 0) {
        unlink(path);
    }
    return rc;
}
