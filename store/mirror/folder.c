#include "store/mirror/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/buf.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/threads/patience.h"

/* Returns the place of @name, or of the first stream that follows it. */
static size_t place_of(const struct listing *l, const struct stream_name *name)
{
    size_t low = 0, high = l->count;

    while (low < high) {
        size_t middle = low + (high - low) / 2;
        if (stream_name_order(&l->items[middle].name, name) < 0) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

const struct listed *listing_find(const struct listing *l,
                                  const struct stream_name *name)
{
    size_t at = place_of(l, name);

    return at < l->count && stream_name_order(&l->items[at].name, name) == 0
               ? &l->items[at]
               : NULL;
}

const struct listed *listing_newest(const struct listing *all,
                                    enum stream_kind kind, unsigned partition)
{
    for (size_t i = all->count; i-- > 0;) {
        const struct listed *s = &all->items[i];
        if (s->name.kind == kind && s->name.partition == partition &&
            s->finished != 0) {
            return s;
        }
    }
    return NULL;
}

static void add(struct listing *l, const struct listed *more)
{
    size_t at = place_of(l, &more->name);
    struct listed *s;

    if (listing_find(l, &more->name) == NULL) {
        l->items = mem_realloc(l->items, (l->count + 1) * sizeof *l->items);
        memmove(l->items + at + 1, l->items + at,
                (l->count++ - at) * sizeof *l->items);
        l->items[at] = *more;
        return;
    }
    s = &l->items[at];
    s->finished |= more->finished;
    s->unfinished |= more->unfinished;
    s->bytes += more->bytes;
    s->uneven |= more->uneven || more->fragment_bytes != s->fragment_bytes;
}

void listing_merge(struct listing *l, const struct listing *more)
{
    for (size_t i = 0; i < more->count; i++) {
        add(l, &more->items[i]);
    }
}

static int add_file(struct listing *l, DIR *d, const char *name,
                    unsigned number)
{
    struct listed s = {.finished = 0};
    bool unfinished = false;
    struct stat file;

    if (!fragment_parse_name(name, &s.name, &unfinished)) {
        return 0;
    }
    if (fstatat(dirfd(d), name, &file, 0) != 0) {
        return errno == ENOENT ? 0 : -1;
    }
    s.finished = (uint64_t)!unfinished << number;
    s.unfinished = (uint64_t)unfinished << number;
    s.bytes = s.fragment_bytes = (uint64_t)file.st_size;
    add(l, &s);
    return 0;
}

/* @out gets the items of a listing. */
static int list(const char *dir, void *number, struct buf *out, struct err *err)
{
    struct listing l = {0};
    DIR *d = opendir(dir);
    int rc = 0;

    if (d == NULL) {
        return errno == ENOENT ? 0 : err_errno(err, "%s: opendir", dir);
    }
    for (;;) {
        struct dirent *e;
        errno = 0;
        e = readdir(d);
        if (e == NULL || add_file(&l, d, e->d_name, *(unsigned *)number) != 0) {
            rc = errno != 0 ? err_errno(err, "%s: readdir", dir) : 0;
            break;
        }
    }
    closedir(d);
    buf_append(out, l.items, l.count * sizeof *l.items);
    listing_free(&l);
    return rc;
}

int listing_read(struct listing *l, const char *dir, unsigned number,
                 struct err *err)
{
    struct buf items = {0};
    int rc = patience_call(dir, list, &number, sizeof number, &items, err);

    listing_merge(
        l, &(struct listing){(void *)items.data, items.len / sizeof *l->items});
    buf_free(&items);
    return rc;
}

void listing_free(struct listing *l)
{
    free(l->items);
    *l = (struct listing){0};
}

char *fragment_path(const char *dir, const struct stream_name *name,
                    bool unfinished)
{
    char text[FRAGMENT_NAME_MAX];

    fragment_name(name, unfinished, text);
    return mem_printf("%s/%s", dir, text);
}

/* The caller frees *@path in any case. */
static int open_either(const char *dir, const struct stream_name *name,
                       int flags, char **path)
{
    int fd;

    *path = fragment_path(dir, name, false);
    fd = open(*path, flags | O_CLOEXEC);
    if (fd < 0 && errno == ENOENT) {
        free(*path);
        *path = fragment_path(dir, name, true);
        fd = open(*path, flags | O_CLOEXEC);
    }
    return fd;
}

struct opening {
    struct stream_name name;
    int fd;
};

/* @out gets the path. */
static int open_to_read(const char *dir, void *state, struct buf *out,
                        struct err *err)
{
    struct opening *o = state;
    char *path;
    int rc;

    o->fd = open_either(dir, &o->name, O_RDONLY, &path);
    rc = o->fd >= 0 ? 0 : err_errno(err, "read");
    buf_str(out, path);
    free(path);
    return rc;
}

int fragment_open(const char *dir, const struct stream_name *name, int *fd,
                  struct stream_head *head, struct share *share,
                  struct err *err)
{
    static const uint8_t zeros[FRAGMENT_HEAD];
    struct opening o = {*name, -1};
    struct buf path = {0}, bytes = {0};
    int rc = patience_call(dir, open_to_read, &o, sizeof o, &path, err);

    rc =
        rc == 0 ? patience_pread(dir, o.fd, 0, FRAGMENT_HEAD, &bytes, err) : rc;
    buf_append(&bytes, zeros, FRAGMENT_HEAD - bytes.len);
    if (rc == 0 &&
        (rc = fragment_decode_head(bytes.data, head, share, err)) == 0 &&
        stream_name_order(&head->name, name) != 0) {
        rc = err_set(err, ERR_CORRUPT, "it has been renamed");
    }
    if (rc == 0) {
        *fd = o.fd;
    } else if (path.len > 0) {
        err_wrap(err, rc, "%s", (const char *)path.data);
    }
    if (rc != 0 && o.fd >= 0) {
        close(o.fd);
    }
    buf_wipe(&bytes);
    buf_free(&path);
    return rc;
}

int fragment_destroy(const char *dir, const struct stream_name *name,
                     struct err *err)
{
    static const uint8_t zeros[FRAGMENT_HEAD];
    char *path;
    int fd = open_either(dir, name, O_WRONLY, &path), rc = 0;

    if (fd < 0) {
        rc = errno == ENOENT ? 0 : err_errno(err, "%s: open", path);
    } else {
        /* A full disk may refuse even this, and the file must go to make room.
         */
        if ((pwrite(fd, zeros, sizeof zeros, 0) < 0 || fdatasync(fd) != 0) &&
            errno != ENOSPC && errno != EDQUOT) {
            rc = err_errno(err, "%s: write", path);
        } else if (unlink(path) != 0) {
            rc = err_errno(err, "%s: unlink", path);
        }
        close(fd);
    }
    free(path);
    return rc;
}
