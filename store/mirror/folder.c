#include "store/mirror/folder.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/err.h"
#include "base/mem.h"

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

int listing_read(struct listing *l, const char *dir, unsigned number,
                 struct err *err)
{
    DIR *d = opendir(dir);
    int rc = 0;

    if (d == NULL) {
        return errno == ENOENT ? 0 : err_errno(err, "%s: opendir", dir);
    }
    for (;;) {
        struct dirent *e;
        errno = 0;
        e = readdir(d);
        if (e == NULL || add_file(l, d, e->d_name, number) != 0) {
            rc = errno != 0 ? err_errno(err, "%s: readdir", dir) : 0;
            break;
        }
    }
    closedir(d);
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

int fragment_open(const char *dir, const struct stream_name *name, int *fd,
                  struct stream_head *head, struct share *share,
                  struct err *err)
{
    uint8_t bytes[FRAGMENT_HEAD] = {0};
    char *path;
    int file = open_either(dir, name, O_RDONLY, &path), rc;

    if (file < 0 || pread(file, bytes, sizeof bytes, 0) < 0) {
        rc = err_errno(err, "read");
    } else if ((rc = fragment_decode_head(bytes, head, share, err)) == 0 &&
               stream_name_order(&head->name, name) != 0) {
        rc = err_set(err, ERR_CORRUPT, "it has been renamed");
    }
    if (rc == 0) {
        *fd = file;
    } else {
        err_wrap(err, rc, "%s", path);
    }
    if (rc != 0 && file >= 0) {
        close(file);
    }
    mem_wipe(bytes, sizeof bytes);
    free(path);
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
