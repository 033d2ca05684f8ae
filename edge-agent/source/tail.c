#include "edge-agent/source/tail.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/log.h"
#include "base/loop.h"
#include "base/mem.h"
#include "edge-agent/intake/intake.h"
#include "edge-agent/source/rotated.h"
#include "edge-agent/source/tail_place.h"

/* A file is recognized by so many bytes before the offset. Inode numbers are
 * reused, and a truncated file may have grown again. */
#define CHECK_BYTES 256
#define COPY_NS ((uint64_t)60 * 1000000000) /* see holds_place */
#define READ_BYTES (2 * LINES_TEXT_MAX)
/* So many NULs in place of a line are a hole. No encoding of text has them. */
#define HOLE_MIN 16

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
    struct old_files old;
    char style;   /* of the name that the file was seen to get when rotated */
    bool leaving; /* the next file has begun */
    bool unread;  /* the latest read has left lines in the file */
    int error;    /* the errno that was logged last */
    bool flushing, stepped; /* a flush has begun; the file was read since */
    struct tail_place goal; /* the end of the log when that flush began */
};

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

/* A search among the rotated files. */
struct search {
    struct tail *tail;
    bool went_back; /* the clock did, since the file of t->at last changed */
    struct log_file best;
};

static void choose(struct search *s, struct log_file *f)
{
    log_file_close(&s->best);
    s->best = *f;
    f->fd = -1;
}

/* Chooses the file that holds t->at. A copy may be older than the last line
 * that was read, if the log grew between logrotate's copying and truncating. */
static void holds_place(void *arg, struct log_file *f, char style)
{
    struct search *s = arg;
    const struct tail_place *at = &s->tail->at;
    bool same = f->inode == at->inode;

    if (continues(f->fd, at) &&
        (same || f->changed_ns + COPY_NS >= at->changed_ns) &&
        (same || s->best.fd < 0 ||
         (s->best.changed_ns < at->changed_ns && s->best.inode != at->inode &&
          f->changed_ns > s->best.changed_ns))) {
        s->tail->style = style;
        choose(s, f);
    }
}

static void learn_style(void *arg, struct log_file *f, char style)
{
    struct tail *t = arg;

    t->style = f->inode == t->at.inode ? style : t->style;
}

/* Chooses the first file that was written after the file of t->at. A name such
 * as worker-2.log may belong to another log, so it counts only if this log was
 * seen to get such a name. The subtraction wraps around, which puts files from
 * after a step back of the clock last. */
static void comes_next(void *arg, struct log_file *f, char style)
{
    struct search *s = arg;
    const struct tail *t = s->tail;
    uint64_t since = t->at.changed_ns;

    if ((style == ROTATED_SUFFIX || style == t->style) &&
        (f->changed_ns > since || s->went_back) && f->inode != t->left_inode &&
        (t->fd < 0 || f->inode != t->at.inode) &&
        (s->best.fd < 0 ||
         f->changed_ns - since < s->best.changed_ns - since) &&
        !old_files_have(&t->old, f)) {
        choose(s, f);
    }
}

static struct log_file find_rotated(struct tail *t, const struct log_file *live,
                                    void (*fn)(void *, struct log_file *, char))
{
    struct search s = {
        t, live->fd >= 0 && live->changed_ns < t->at.changed_ns, {.fd = -1}};

    /* The file that was being read is known under any name. */
    rotated_each(t->path, fn == holds_place ? t->at.inode : 0, fn, &s);
    return s.best;
}

/* Leaves the open file. With @from_start, all its lines must be in the spool.
 */
static void go_to(struct tail *t, const struct log_file *f, bool from_start)
{
    struct log_file live = log_file_open(t->path);

    if (live.fd >= 0 && live.inode == f->inode) {
        old_files_renew(&t->old, t->path, UINT64_MAX);
    } else if (t->fd >= 0) {
        old_files_add(&t->old, t->fd);
    }
    if (t->fd >= 0) {
        close(t->fd);
        t->left_inode = t->at.inode;
    }
    log_file_close(&live);
    t->fd = f->fd;
    t->leaving = false;
    if (from_start) {
        t->at = (struct tail_place){0};
    }
    t->at.inode = f->inode;
    t->at.changed_ns = f->changed_ns;
}

/* No file is open: opens the one that holds t->at, or else the next one. */
static void locate(struct tail *t)
{
    struct log_file live = log_file_open(t->path), f = {.fd = -1};
    int error = live.fd < 0 ? errno : 0;
    bool holds = live.fd >= 0 && continues(live.fd, &t->at);

    note_error(t, error);
    if (t->at.offset > 0 && (!holds || live.inode != t->at.inode)) {
        f = find_rotated(t, &live, holds_place);
        holds = holds || f.fd >= 0;
    }
    if (!holds) {
        f = find_rotated(t, &live, comes_next);
    }
    if (f.fd >= 0) {
        log_file_close(&live);
        live = f;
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
    if (t->unread && !holds) {
        lines_reject(t->lines,
                     "a followed file has lost lines that were not yet read");
    }
    t->unread = false;
    go_to(t, &live, !holds);
}

/* Returns the file after the open one, once its writer has moved on to it. */
static struct log_file find_next(struct tail *t)
{
    struct log_file live = log_file_open(t->path), next;

    note_error(t, live.fd < 0 ? errno : 0);
    if (live.fd >= 0 && live.inode == t->at.inode) {
        log_file_close(&live);
        return live;
    }
    rotated_each(t->path, 0, learn_style, t);
    next = find_rotated(t, &live, comes_next);
    if (next.fd >= 0 || live.size == 0) {
        log_file_close(&live);
        return next;
    }
    return live;
}

static void same_inode(void *arg, struct log_file *f, char style)
{
    struct search *s = arg;

    (void)style;
    if (f->inode == s->tail->at.inode) {
        choose(s, f);
    }
}

/* Returns true if @next is a copy that has replaced the open file, and has what
 * was read of it. A file that was rotated is not replaced, however alike the
 * two are. Until a line is complete, the beginning of that line decides. */
static bool replaces(struct tail *t, const struct log_file *next)
{
    struct tail_place place = t->at;
    struct log_file rotated;
    bool gone;

    if (place.offset == 0) {
        char bytes[CHECK_BYTES];
        ssize_t n = pread(t->fd, bytes, sizeof bytes, 0);
        place.offset = n > 0 ? (uint64_t)n : 0;
        place.check = spool_hash(bytes, (size_t)place.offset);
    }
    if (!continues(next->fd, &place)) {
        return false;
    }
    rotated = find_rotated(t, next, same_inode);
    gone = rotated.fd < 0;
    log_file_close(&rotated);
    return gone;
}

/* ---- reading ---- */

enum progress { READ_MORE, READ_ALL, READ_BLOCKED, READ_LOST, READ_HOLE };

static size_t count_nuls(const char *p, size_t len)
{
    size_t n = 0;

    while (n < len && p[n] == '\0') {
        n++;
    }
    return n;
}

static bool begins_line(const char *bytes, size_t at)
{
    return at == 0 || bytes[at - 1] == '\n' ||
           (at >= HOLE_MIN &&
            count_nuls(bytes + at - HOLE_MIN, HOLE_MIN) == HOLE_MIN);
}

/* A writer without O_APPEND leaves a hole when its log is truncated, and a
 * power cut may leave one too. A hole at the end is not passed, because it may
 * be room that the writer has reserved. @bytes has room for READ_BYTES. */
static enum progress pass_hole(struct tail *t, char *bytes)
{
    off_t end = (off_t)t->at.offset;
    size_t back;
    ssize_t n, nuls;

    do {
        off_t data = lseek(t->fd, end, SEEK_DATA);
        if (data < 0 && errno == ENXIO) {
            return READ_ALL;
        }
        end = data > end ? data : end;
        n = pread(t->fd, bytes, READ_BYTES, end);
        nuls = n > 0 ? (ssize_t)count_nuls(bytes, (size_t)n) : 0;
        end += nuls;
    } while (n > 0 && nuls == n);
    back = check_len((uint64_t)end);
    if (n <= 0 ||
        pread(t->fd, bytes, back, end - (off_t)back) != (ssize_t)back) {
        return n == 0 ? READ_ALL : READ_BLOCKED;
    }
    t->at.offset = (uint64_t)end;
    t->at.check = spool_hash(bytes, back);
    return READ_MORE;
}

/* Takes the lines in @bytes, from @at on. What precedes @at is the check. */
static enum progress take_lines(struct tail *t, const char *bytes, size_t at,
                                size_t len, bool at_end)
{
    size_t first = at;

    for (;;) {
        struct line line;
        size_t used = lines_cut(bytes + at, len - at, at_end, &line), back;
        if (begins_line(bytes, at) &&
            count_nuls(bytes + at, len - at) >= HOLE_MIN) {
            return READ_HOLE;
        }
        if (used == 0) {
            return at > first ? READ_MORE : READ_ALL;
        }
        if (!lines_room(t->lines, line.len)) {
            return READ_BLOCKED;
        }
        line.split = line.split || !begins_line(bytes, at);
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
    struct log_file now = {.fd = -1};
    /* The time comes first, so that it is never that of a later truncation. */
    ssize_t n = log_file_describe(t->fd, &now)
                    ? pread(t->fd, bytes, back + READ_BYTES,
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
        /* NULs may be room that the writer has reserved. */
        t->unread = progress == READ_BLOCKED ||
                    (progress == READ_MORE && (size_t)n == back + READ_BYTES &&
                     now.size > t->at.offset && bytes[n - 1] != '\0');
    }
    if (progress == READ_HOLE) {
        progress = pass_hole(t, bytes);
        n = READ_BYTES + (ssize_t)back;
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
    struct log_file next;

    if (t->fd < 0) {
        locate(t);
    }
    progress = t->fd >= 0 ? read_some(t) : READ_BLOCKED;
    t->stepped = progress != READ_LOST;
    if (progress == READ_LOST) {
        close(t->fd);
        t->fd = -1;
    }
    if (progress == READ_BLOCKED && !lines_blocked(t->lines)) {
        t->flushing = false; /* the file cannot be read */
    }
    if (progress != READ_ALL) {
        return progress == READ_MORE;
    }
    next = find_next(t);
    if (next.fd >= 0 && replaces(t, &next)) {
        go_to(t, &next, false);
        return true;
    }
    if (next.fd >= 0 && t->leaving) {
        lines_flush(t->lines);
    }
    if (next.fd >= 0 && t->leaving && lines_waiting(t->lines) == 0) {
        go_to(t, &next, true);
        return true;
    }
    t->leaving = next.fd >= 0;
    t->flushing = t->flushing && t->leaving;
    log_file_close(&next);
    return false;
}

static void on_timer(struct loop_timer *timer)
{
    struct tail *t = LIST_OF(timer, struct tail, timer);

    loop_timer_set(t->loop, timer, step(t) ? 1 : TAIL_POLL_MS);
}

uint64_t tail_unread(const struct tail *t)
{
    struct log_file now = {.fd = -1};

    if (t->fd < 0 || !log_file_describe(t->fd, &now) ||
        now.size < t->at.offset) {
        return 0;
    }
    return now.size - t->at.offset;
}

void tail_flush(struct tail *t)
{
    struct log_file live = log_file_open(t->path);

    t->flushing = true;
    t->stepped = false;
    t->goal = (struct tail_place){.inode = live.inode, .offset = live.size};
    log_file_close(&live);
    if (!t->leaving) { /* that pause is for late writes */
        loop_timer_set(t->loop, &t->timer, 0);
    }
}

/* The goal ends a flush of a log that grows as fast as it is read. */
bool tail_is_behind(const struct tail *t)
{
    return t->flushing && (t->at.inode != t->goal.inode ||
                           t->at.offset < t->goal.offset || !t->stepped);
}

bool tail_hides_lines(const struct tail *t)
{
    return t->error != 0 && t->error != ENOENT;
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
    if (!old_files_load(&t->old, data, name)) {
        old_files_renew(&t->old, path,
                        t->at.offset > 0 ? t->at.changed_ns : UINT64_MAX);
    }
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
    old_files_free(&t->old);
    free(t->data);
    free(t->name);
    free(t->path);
    free(t);
}
