#include "edge-agent/source/tail.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/source/tail_place.h"

/* A file is recognized by so many bytes before the offset. Inode numbers are
 * reused, and a truncated file may have grown again. */
#define CHECK_BYTES 256
#define COPY_NS ((uint64_t)60 * 1000000000) /* see holds_place */
#define READ_BYTES (2 * LINES_TEXT_MAX)

struct tail {
    struct loop *loop;
    struct lines *lines;
    char *data, *name, *path;
    struct loop_timer timer;
    int fd;                   /* of the file being read, or -1 */
    struct tail_place at;     /* in that file */
    struct tail_place taken;  /* after the last line that was added */
    struct tail_place stored; /* after the last line that is in the spool */
    struct tail_place before; /* the same before the latest object */
    uint64_t left_inode;      /* of the previous file */
    bool leaving;             /* the next file has begun */
    int error;                /* the errno that was logged last */
};

/* An open file that may be the one to read. */
struct candidate {
    int fd; /* -1 if there is none */
    uint64_t inode, size, changed_ns;
};

static bool describe(int fd, struct candidate *out)
{
    struct stat st;

    if (fstat(fd, &st) != 0 || !S_ISREG(st.st_mode)) {
        return false;
    }
    *out = (struct candidate){fd, st.st_ino, (uint64_t)st.st_size,
                              (uint64_t)st.st_mtim.tv_sec * 1000000000 +
                                  (uint64_t)st.st_mtim.tv_nsec};
    return true;
}

static void drop(struct candidate *c)
{
    if (c->fd >= 0) {
        close(c->fd);
    }
    c->fd = -1;
}

/* Sets errno if there is no regular file. Only the configured path may be a
 * link: whoever can write to its folder must not choose what is uploaded. */
static struct candidate open_file(int folder, const char *name)
{
    int flags = O_RDONLY | O_NONBLOCK | O_CLOEXEC;
    struct candidate c = {
        .fd = openat(folder, name,
                     folder == AT_FDCWD ? flags : flags | O_NOFOLLOW)};

    if (c.fd >= 0 && !describe(c.fd, &c)) {
        drop(&c);
        errno = EINVAL;
    }
    return c;
}

const char *tail_outage(const struct tail *t)
{
    return t->error == 0        ? NULL
           : t->error == EINVAL ? "not a regular file"
                                : strerror(t->error);
}

static void note_error(struct tail *t, int error)
{
    bool changed = error != t->error;

    t->error = error;
    if (error != 0 && changed) {
        log_line(LOG_WARN, "cannot read a followed file; trying again", "path",
                 t->path, "err", tail_outage(t), NULL);
    }
}

/* ---- finding the file ---- */

static size_t check_len(uint64_t offset)
{
    return offset < CHECK_BYTES ? (size_t)offset : CHECK_BYTES;
}

/* Returns true if the file has the bytes that were read before @place. */
static bool continues(int fd, const struct tail_place *place)
{
    char bytes[CHECK_BYTES];
    size_t len = check_len(place->offset);

    return len > 0 &&
           pread(fd, bytes, len, (off_t)(place->offset - len)) ==
               (ssize_t)len &&
           spool_hash(bytes, len) == place->check;
}

static bool is_rotated(const char *name, const char *base)
{
    size_t len = strlen(base);

    return strncmp(name, base, len) == 0 &&
           (name[len] == '.' || name[len] == '-') && name[len + 1] != '\0' &&
           name[len + strspn(name + len, "0123456789.-_")] == '\0';
}

/* Returns true if the rotated file @c holds t->at, and is a better choice than
 * @best. A copy may be older than the last line that was read, if the log grew
 * between logrotate's copying and its truncating. */
static bool holds_place(const struct tail *t, const struct candidate *c,
                        const struct candidate *best)
{
    return continues(c->fd, &t->at) &&
           c->changed_ns + COPY_NS >= t->at.changed_ns &&
           (best->fd < 0 || c->inode == t->at.inode ||
            (best->changed_ns < t->at.changed_ns &&
             best->inode != t->at.inode && c->changed_ns > best->changed_ns));
}

/* Returns true if @c was written after the file of t->at, and before @best. */
static bool comes_next(const struct tail *t, const struct candidate *c,
                       const struct candidate *best)
{
    return c->changed_ns > t->at.changed_ns && c->inode != t->left_inode &&
           (t->fd < 0 || c->inode != t->at.inode) &&
           (best->fd < 0 || c->changed_ns < best->changed_ns);
}

static struct candidate find_rotated(const struct tail *t,
                                     bool (*better)(const struct tail *,
                                                    const struct candidate *,
                                                    const struct candidate *))
{
    const char *base = strrchr(t->path, '/') + 1;
    char *folder = mem_strndup(t->path, (size_t)(base - t->path));
    struct candidate best = {.fd = -1};
    DIR *dir = opendir(folder);

    for (struct dirent *e; dir != NULL && (e = readdir(dir)) != NULL;) {
        struct candidate c = {.fd = -1};
        if (is_rotated(e->d_name, base)) {
            c = open_file(dirfd(dir), e->d_name);
        }
        if (c.fd >= 0 && better(t, &c, &best)) {
            drop(&best);
            best = c;
        } else {
            drop(&c);
        }
    }
    if (dir != NULL) {
        closedir(dir);
    }
    free(folder);
    return best;
}

static void go_to(struct tail *t, const struct candidate *c, bool from_start)
{
    if (t->fd >= 0) {
        close(t->fd);
        t->left_inode = t->at.inode;
    }
    t->fd = c->fd;
    t->leaving = false;
    if (from_start) {
        t->at = (struct tail_place){0};
    }
    t->at.inode = c->inode;
    t->at.changed_ns = c->changed_ns;
}

/* No file is open: opens the one that holds t->at, or else the next one. */
static void locate(struct tail *t)
{
    struct candidate live = open_file(AT_FDCWD, t->path), c = {.fd = -1};
    bool holds = live.fd >= 0 && continues(live.fd, &t->at);

    note_error(t, live.fd < 0 ? errno : 0);
    if (t->at.offset > 0 && (!holds || live.inode != t->at.inode)) {
        c = find_rotated(t, holds_place);
        holds = holds || c.fd >= 0;
    }
    if (t->at.offset > 0 && !holds) {
        c = find_rotated(t, comes_next);
    }
    if (c.fd >= 0) {
        drop(&live);
        live = c;
    }
    if (live.fd < 0) {
        return;
    }
    if (t->at.offset > 0 && !holds) {
        log_line(LOG_WARN,
                 "a followed file was truncated or replaced; any lines that "
                 "the agent had not yet read are lost",
                 "path", t->path, NULL);
    }
    go_to(t, &live, !holds);
}

/* Returns the file after the open one, once its writer has moved on to it. */
static struct candidate find_next(struct tail *t)
{
    struct candidate live = open_file(AT_FDCWD, t->path), next;

    note_error(t, live.fd < 0 ? errno : 0);
    if (live.fd >= 0 && live.inode == t->at.inode) {
        drop(&live);
        return live;
    }
    next = find_rotated(t, comes_next);
    if (next.fd >= 0 || live.size == 0) {
        drop(&live);
        return next;
    }
    return live;
}

/* ---- reading ---- */

enum progress { READ_MORE, READ_ALL, READ_BLOCKED, READ_LOST };

/* Takes the lines in @bytes, from @at on. What precedes @at is the check. */
static enum progress take_lines(struct tail *t, const char *bytes, size_t at,
                                size_t len, bool at_end)
{
    size_t first = at;

    for (;;) {
        struct line line;
        size_t used = lines_cut(bytes + at, len - at, at_end, &line), back;
        if (used == 0) {
            return at > first ? READ_MORE : READ_ALL;
        }
        if (!lines_room(t->lines, line.len)) {
            return READ_BLOCKED;
        }
        line.split = line.split || (at > 0 && bytes[at - 1] != '\n');
        at += used;
        t->at.offset += used;
        back = check_len(t->at.offset);
        t->at.check = spool_hash(bytes + at - back, back);
        t->taken = t->at;
        lines_add(t->lines, &line);
    }
}

/* The check is read together with the new bytes, so both are of one file. */
static enum progress read_some(struct tail *t)
{
    size_t back = check_len(t->at.offset);
    char *bytes = mem_alloc(back + READ_BYTES);
    enum progress progress = READ_BLOCKED;
    struct candidate now = {.fd = -1};
    /* The time comes first, so that it is never that of a later truncation. */
    ssize_t n = describe(t->fd, &now) ? pread(t->fd, bytes, back + READ_BYTES,
                                              (off_t)(t->at.offset - back))
                                      : -1;

    if (n < 0) {
        note_error(t, errno);
        progress = t->error == ESTALE ? READ_LOST : READ_BLOCKED;
    } else if ((size_t)n < back ||
               (back > 0 && spool_hash(bytes, back) != t->at.check)) {
        progress = READ_LOST;
    } else {
        t->at.changed_ns = now.changed_ns;
        progress = take_lines(t, bytes, back, (size_t)n,
                              t->leaving && (size_t)n < back + READ_BYTES);
    }
    mem_wipe(bytes, n > 0 ? (size_t)n : 0);
    free(bytes);
    return progress;
}

/* Returns true if there may be more to do at once. A rotated file is left one
 * poll after the next has begun, so that late writes to it are read. */
static bool step(struct tail *t)
{
    enum progress progress;
    struct candidate next;

    if (t->fd < 0) {
        locate(t);
    }
    progress = t->fd >= 0 ? read_some(t) : READ_BLOCKED;
    if (progress == READ_LOST) {
        close(t->fd);
        t->fd = -1;
    }
    if (progress != READ_ALL) {
        return progress == READ_MORE;
    }
    next = find_next(t);
    if (next.fd >= 0 && t->leaving) {
        go_to(t, &next, true);
        return true;
    }
    t->leaving = next.fd >= 0;
    drop(&next);
    return false;
}

static void on_timer(struct loop_timer *timer)
{
    struct tail *t = LIST_OF(timer, struct tail, timer);

    loop_timer_set(t->loop, timer, step(t) ? 1 : TAIL_POLL_MS);
}

/* ---- life ---- */

static void on_store(void *arg, uint64_t id)
{
    struct tail *t = arg;

    if (id != 0) {
        t->before = t->stored;
    }
    t->stored = id != 0 ? t->taken : t->before;
    tail_place_save(t->data, t->name, &t->before, id, &t->stored);
}

struct tail *tail_new(const struct lines_options *o, struct lines *lines,
                      const char *data, const char *name, const char *path)
{
    struct tail *t = mem_alloc(sizeof *t);

    t->loop = o->loop;
    t->lines = lines;
    t->data = mem_strdup(data);
    t->name = mem_strdup(name);
    t->path = mem_strdup(path);
    t->fd = -1;
    tail_place_load(data, name, spool_coming_id(intake_spool(o->intake)),
                    &t->stored);
    t->at = t->taken = t->stored;
    lines_on_store(lines, on_store, t);
    loop_timer_init(&t->timer, on_timer);
    loop_timer_set(t->loop, &t->timer, 0);
    return t;
}

void tail_free(struct tail *t)
{
    if (t == NULL) {
        return;
    }
    lines_flush(t->lines);
    lines_discard(t->lines); /* the next start reads them again */
    loop_timer_clear(&t->timer);
    if (t->fd >= 0) {
        close(t->fd);
    }
    free(t->data);
    free(t->name);
    free(t->path);
    free(t);
}
