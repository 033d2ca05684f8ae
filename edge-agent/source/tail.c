#include "edge-agent/source/tail.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/threads/loop.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/source/gunzip.h"
#include "edge-agent/source/rotated.h"
#include "edge-agent/source/tail_backlog.h"
#include "edge-agent/source/tail_hole.h"
#include "edge-agent/source/tail_place.h"
#include "edge-agent/source/tail_resume.h"
#include "edge-agent/source/tail_trail.h"

#define COPY_NS ((uint64_t)60 * 1000000000) /* see holds_place */
#define TICK_MS 20 /* by which a file's time may lag behind the clock */
#define READ_BYTES (2 * LINES_TEXT_MAX)

_Static_assert(TAIL_CHECK_BYTES + READ_BYTES <= GUNZIP_WINDOW_BYTES,
               "a read can be repeated without decoding the file again");

struct tail {
    struct loop *loop;
    struct intake *intake;
    struct lines *lines;
    char *data, *name, *path;
    struct loop_timer timer;
    struct log_file file;     /* the one being read, if any */
    struct tail_place at;     /* in that file */
    struct tail_place taken;  /* after the last line that was added */
    struct tail_place stored; /* after the last line that is in the spool */
    struct tail_place before; /* the same before the latest object */
    struct tail_place left;   /* the end of the previous file */
    uint64_t unrotated_ns;    /* when the log last had t->at; 0 if not seen */
    uint64_t started_ns;
    uint64_t opened_ns; /* when the file was opened */
    uint32_t target;    /* log_target_hash at that time */
    bool released;      /* the file of t->at was deleted, and read to its end */
    uint64_t cut_inode; /* of the truncated log, while its copy is open; or 0 */
    struct tail_backlog backlog;
    struct old_files old;
    struct tail_trail *trail;
    size_t skipped; /* files counted as lost that the backlog may have too */
    char style;     /* of the name that the file was seen to get when rotated */
    bool leaving;   /* the next file has begun */
    bool begun;     /* the saved place is in the open file */
    uint32_t listed;        /* if not, its hash among the later files, or 0 */
    uint64_t unread;        /* bytes of lines that the latest read has left */
    int error;              /* the errno that was logged last */
    bool flushing, stepped; /* a flush has begun; the file was read since */
    struct log_file goal;   /* the log when that flush began; closed */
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

static void lose_file(struct tail *t, uint64_t unread_bytes)
{
    intake_lost_log(t->intake, lines_account(t->lines), t->path, unread_bytes);
}

/* ---- finding the file ---- */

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
    uint64_t known_ns = larger_u64(at->changed_ns, s->tail->unrotated_ns);
    /* The first copy since then is the rotation's; otherwise the last one. */
    bool is_nearer =
        s->best.changed_ns < known_ns
            ? f->changed_ns > s->best.changed_ns
            : f->changed_ns >= known_ns && f->changed_ns < s->best.changed_ns;

    if (f->gzip != NULL && old_files_have(&s->tail->old, f)) {
        return; /* This spares decoding it. */
    }
    if ((same || f->changed_ns + COPY_NS >= at->changed_ns) &&
        (same || s->best.fd < 0 || (s->best.inode != at->inode && is_nearer)) &&
        tail_place_is_in(at, f)) {
        s->tail->style = style;
        choose(s, f);
    }
}

/* The first file of each card has the same number. */
static bool has_open_inode(const struct tail *t, const struct log_file *f)
{
    return f->inode == t->at.inode && f->device == t->file.device;
}

/* Returns true if @f is the open file, or what gzip or `cp -p` made of it. */
static bool is_open_file(const struct tail *t, const struct log_file *f)
{
    if (t->file.fd < 0) {
        return false;
    }
    return has_open_inode(t, f) ||
           ((f->gzip != NULL || f->changed_ns == t->file.changed_ns) &&
            log_file_is_copy(f, &t->file));
}

/* Returns true if @f is the previous file, which may have grown since. */
static bool is_previous_file(const struct tail *t, const struct log_file *f)
{
    bool may_be = f->gzip != NULL ? t->left.offset >= TAIL_CHECK_BYTES &&
                                        f->size > t->left.offset
                                  : f->inode == t->left.inode;

    return may_be && tail_place_is_in(&t->left, f);
}

/* Returns true if @f is a copy that somebody has made of the open file, or has
 * unpacked from an old one. Contents alone cannot tell, since a program may
 * write the same lines again. But a later file of the log is written after the
 * open one was last seen as the log, and gets its rotated name after that one.
 */
static bool is_spare_copy(const struct tail *t, const struct log_file *f)
{
    bool was_there = f->changed_ns < t->unrotated_ns;
    bool named_before;

    if (t->file.fd < 0) {
        return (was_there || t->at.offset == 0) &&
               f->size >= TAIL_CHECK_BYTES && old_files_have_like(&t->old, f);
    }
    named_before = log_file_was_named_before(f, &t->file);
    if (log_file_is_copy(f, &t->file)) {
        return (was_there || named_before) && tail_place_is_in(&t->at, f);
    }
    /* Of an old file, only the size and the first bytes are known. Those may be
     * a heading. Otherwise enough of them suffice, because an unpacked file is
     * renamed together with the others. */
    return old_files_have_like(&t->old, f) &&
           (was_there || ((named_before || f->size >= TAIL_CHECK_BYTES) &&
                          !log_file_shares_head(&t->file, f)));
}

static void learn_style(void *arg, struct log_file *f, char style)
{
    struct tail *t = arg;

    if (is_open_file(t, f)) {
        t->style = style;
    }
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
    /* Files that are compressed in one go may get the same time. */
    bool later =
        f->changed_ns > since || (f->changed_ns == since && t->file.fd >= 0);

    if ((style == ROTATED_SUFFIX || style == t->style) &&
        (later || s->went_back) &&
        (s->best.fd < 0 ||
         f->changed_ns - since < s->best.changed_ns - since) &&
        !is_open_file(t, f) && !old_files_have(&t->old, f) &&
        !is_previous_file(t, f) && (s->went_back || !is_spare_copy(t, f))) {
        choose(s, f);
    }
}

static struct rotated_gap gap_before(const struct tail *t,
                                     const struct log_file *f)
{
    return (struct rotated_gap){&t->file, f, &t->at, t->unrotated_ns, t->style};
}

static struct log_file find_rotated(struct tail *t, const struct log_file *live,
                                    void (*fn)(void *, struct log_file *, char))
{
    struct search s = {
        t, live->fd >= 0 && live->changed_ns < t->at.changed_ns, {.fd = -1}};

    /* The file that was being read is known under any name. */
    rotated_each(t->path, fn == holds_place ? t->at.inode : 0, fn, &s);
    if (fn == comes_next && t->file.fd >= 0 && s.best.fd < 0) {
        const struct rotated_gap gap = gap_before(t, live);
        rotated_each_in_gap(t->path, &gap, fn, &s);
    }
    return s.best;
}

static void unlist_open_file(struct tail *t)
{
    tail_backlog_forget(&t->backlog, t->listed);
    t->listed = 0;
}

/* Call on reaching the newest file: what has not come by then never will. */
static void count_missing_files(struct tail *t)
{
    for (size_t i = t->skipped; i < t->backlog.count; i++) {
        lose_file(t, t->backlog.later[i].size);
    }
    t->skipped = 0;
    tail_backlog_clear(&t->backlog);
}

/* Returns how many files after t->at have lines that the agent may not read. */
static size_t count_denied_files(struct tail *t, const struct log_file *live,
                                 uint64_t until_ns, bool skips)
{
    struct denied_search s = {
        .old = &t->old,
        .style = t->style,
        .inode = t->at.inode,
        .offset = t->at.offset,
        .is_open = t->file.fd >= 0,
        .after_ns = t->at.changed_ns != 0 ? t->at.changed_ns : t->started_ns,
        .until_ns = until_ns,
        .skips = skips,
        .expects_copy = t->file.fd < 0 && live->inode == t->at.inode};

    if (!rotated_count_denied(t->path, &s) && !s.is_open && s.offset > 0) {
        log_line(
            LOG_WARN,
            "cannot list a followed file's folder; rotated lines may be lost",
            "path", t->path, NULL);
        account_doubt(lines_account(t->lines));
    }
    return s.count;
}

/* Waiting for the right to read them would hold up all later lines. */
static void lose_denied_files(struct tail *t, const struct log_file *live,
                              uint64_t until_ns)
{
    size_t count = count_denied_files(t, live, until_ns, true);

    if (count > 0) {
        log_line(LOG_WARN, "cannot open a rotated file; check its rights",
                 "path", t->path, NULL);
    }
    /* The known rest of the file of t->at is counted already. */
    for (size_t i = t->file.fd < 0 && t->unread > 0; i < count; i++) {
        lose_file(t, 0);
        t->skipped++;
    }
}

/* Counts the files after t->at that cannot be decompressed. */
static void count_opaque_files(struct tail *t, uint64_t until_ns,
                               const struct log_file *live)
{
    size_t count = old_files_skip_opaque(&t->old, t->path, t->style,
                                         t->at.changed_ns, until_ns);
    /* The first may be the file of t->at. Its known rest is counted already,
     * and copytruncate gives it a new time even without new lines. */
    bool spares_first =
        t->file.fd < 0 && (t->unread > 0 || live->inode == t->at.inode);

    for (size_t i = spares_first; i < count; i++) {
        lose_file(t, 0);
        t->skipped++;
    }
}

/* Leaves the open file. With @from_start, all its lines must be in the spool.
 */
static void go_to(struct tail *t, const struct log_file *f, bool from_start)
{
    struct log_file live = log_file_open(t->path);
    uint64_t until_ns = f->inode == live.inode ? UINT64_MAX : f->changed_ns;

    if (t->file.gzip != NULL && gunzip_is_damaged(t->file.gzip)) {
        lose_file(t, 0);
    }
    if (from_start && t->at.changed_ns != 0) {
        const struct rotated_gap gap = gap_before(t, f);
        count_opaque_files(t, until_ns, &live);
        if (rotated_warn_of_gap(t->path, &gap)) {
            account_doubt(lines_account(t->lines));
        }
    }
    if (from_start) {
        lose_denied_files(t, &live, until_ns);
    }
    unlist_open_file(t);
    tail_backlog_remove(&t->backlog, f);
    if (live.fd >= 0 && live.inode == f->inode) {
        count_missing_files(t);
        old_files_renew(&t->old, t->path, UINT64_MAX);
    } else if (t->file.fd >= 0) {
        old_files_add(&t->old, &t->file);
    }
    if (t->file.fd >= 0) {
        log_file_close(&t->file);
        t->left = t->at;
    }
    log_file_close(&live);
    t->file = *f;
    t->opened_ns = clock_real_ms() * 1000000;
    t->target = log_target_hash(t->path);
    t->leaving = t->released = false;
    lines_account(t->lines)->is_recovering = false;
    tail_trail_change_file(t->trail);
    if (from_start) {
        t->at = (struct tail_place){.changed_ns = f->changed_ns,
                                    .marks = t->at.marks};
        t->begun = false;
        t->unrotated_ns = t->cut_inode = 0;
        tail_backlog_set_current(&t->backlog, 0, 0);
    }
    t->at.inode = f->inode;
    t->at.born_ns = file_birth_ns(f->fd, "");
}

/* Call if no file has the saved place. Goes on after the last line that was
 * stored and is still there, and returns true, if the log has lost its end, or
 * is an earlier one. */
static bool resume(struct tail *t)
{
    struct account *account = lines_account(t->lines);
    const struct tail_resume search = {
        t->trail, &t->old, t->at,
        account->is_recovering && account_was_sudden(account),
        account->is_recovering ? account->previous_ms * 1000000 : UINT64_MAX};
    struct tail_place place = {0};
    bool is_short = false;
    struct log_file f = tail_resume_find(&search, t->path, &place, &is_short);

    if (f.fd < 0) {
        return false;
    }
    if (is_short) {
        log_line(
            LOG_WARN,
            "a followed file has lost its end; going on after the last stored "
            "line that it still has",
            "path", t->path, NULL);
        account_note_lost_end(account,
                              (f.inode == t->at.inode &&
                               file_birth_ns(f.fd, "") == t->at.born_ns) ||
                                  f.changed_ns <= t->at.changed_ns);
    }
    if (t->unread > 0) {
        lose_file(t, t->unread);
        t->unread = 0;
    }
    go_to(t, &f, false);
    place.born_ns = t->at.born_ns;
    t->at = t->taken = t->stored = place;
    tail_place_save(t->data, t->name, &place, 0, &place);
    return true;
}

/* An older agent has left no marks, so the bytes before its place get one. */
static void begin_trail(struct tail *t)
{
    char bytes[TAIL_CHECK_BYTES];
    size_t len = tail_place_check_len(t->at.offset);
    uint64_t start = t->at.offset - len;

    if (t->at.marks == 0 && len > 0 &&
        log_file_read(&t->file, bytes, len, start) == (ssize_t)len) {
        tail_trail_add(t->trail, t->at.marks++, &t->file, start, bytes, len);
    }
}

/* No file is open: opens the one that holds t->at, or else the next one. */
static void locate(struct tail *t)
{
    struct log_file live = log_file_open(t->path), f = {.fd = -1};
    int error = live.fd < 0 ? errno : 0;
    bool holds = live.fd >= 0 && tail_place_is_in(&t->at, &live);

    note_error(t, error);
    if (t->at.offset > 0 && (!holds || live.inode != t->at.inode)) {
        f = find_rotated(t, &live, holds_place);
        holds = holds || f.fd >= 0;
        t->cut_inode = f.fd >= 0 && live.inode == t->at.inode ? live.inode : 0;
    }
    if (!holds && lines_account(t->lines)->is_recovering && resume(t)) {
        log_file_close(&live);
        return;
    }
    if (!holds) {
        f = find_rotated(t, &live, comes_next);
    }
    if (f.fd >= 0) {
        log_file_close(&live);
        live = f;
    }
    /* An empty file may yet be filled with a copy of the released one. */
    if (live.fd < 0 || (t->released && live.size == 0)) {
        log_file_close(&live);
        return;
    }
    if (t->at.offset > 0 && !holds && !t->released) {
        log_line(LOG_WARN,
                 "a followed file was truncated or replaced; any lines that "
                 "the agent had not yet read are lost",
                 "path", t->path, NULL);
    }
    if (t->unread > 0 && !holds) {
        lose_file(t, t->unread);
    }
    if (!holds && t->at.offset > 0) {
        lines_orphan(t->lines);
    }
    go_to(t, &live, !holds);
    begin_trail(t);
    t->unread = 0;
}

/* Returns the file after the open one, once its writer has moved on to it. */
static struct log_file find_next(struct tail *t)
{
    uint64_t now_ms = clock_real_ms();
    struct log_file live = log_file_open(t->path), next;
    int error = live.fd < 0 ? errno : 0;

    if (live.fd >= 0 && has_open_inode(t, &live)) {
        note_error(t, 0);
        if (live.changed_ns == t->at.changed_ns && now_ms > TICK_MS) {
            t->unrotated_ns = (now_ms - TICK_MS) * 1000000;
        }
        log_file_close(&live);
        return live;
    }
    rotated_each(t->path, 0, learn_style, t);
    next = find_rotated(t, &live, comes_next);
    /* Until the log goes on, the rights of such a file can still be mended. */
    if (next.fd < 0 && live.size == 0 &&
        count_denied_files(t, &live, UINT64_MAX, false) > 0) {
        error = EACCES;
    }
    note_error(t, error);
    if (next.fd >= 0 || live.size == 0) {
        log_file_close(&live);
        return next;
    }
    return live;
}

static void same_file(void *arg, struct log_file *f, char style)
{
    struct search *s = arg;

    (void)style;
    if (is_open_file(s->tail, f)) {
        choose(s, f);
    }
}

/* Returns true if the open file can only be an early copy of @next, which began
 * after the previous file and before the open one. */
static bool is_original(const struct tail *t, const struct log_file *next)
{
    uint64_t born_ns = file_birth_ns(next->fd, "");

    return t->left.born_ns != 0 && t->left.born_ns < born_ns &&
           born_ns < t->at.born_ns;
}

/* After a truncation every rotated file is a copy, and their times prove
 * nothing. Returns true if @next begins with all lines of the open copy, and
 * these are more than a heading (tail_resume.h). */
static bool is_later_copy(struct tail *t, const struct log_file *next)
{
    struct trail_match m;

    if (t->cut_inode == 0 || next->inode == t->cut_inode ||
        !tail_place_is_in(&t->at, next)) {
        return false;
    }
    tail_trail_sync(t->trail);
    m = tail_trail_match(t->trail, t->at.marks, next);
    return m.offset == t->at.offset && m.different >= TAIL_RESUME_LINES_MIN;
}

/* Returns true if @next is the original of the open file, or a copy that has
 * replaced it, and has what was read of it. A file that was rotated is not
 * replaced, however alike the two are. Until a line is complete, the beginning
 * of that line decides. */
static bool replaces(struct tail *t, const struct log_file *next)
{
    struct tail_place place = t->at;
    struct log_file rotated;
    bool gone;

    if (next->gzip != NULL || t->file.gzip != NULL) {
        return false;
    }
    if (place.offset == 0) {
        char bytes[TAIL_CHECK_BYTES];
        ssize_t n = pread(t->file.fd, bytes, sizeof bytes, 0);
        place.offset = n > 0 ? (uint64_t)n : 0;
        place.check = spool_hash(bytes, (size_t)place.offset);
    }
    if (!tail_place_is_in(&place, next)) {
        return false;
    }
    if (is_original(t, next)) {
        return true;
    }
    rotated = find_rotated(t, next, same_file);
    gone = rotated.fd < 0;
    log_file_close(&rotated);
    return gone;
}

/* An editor leaves nothing of the open file, whereas a rotation keeps it. */
static void tell_of_rewrite(struct tail *t, const struct log_file *next)
{
    struct log_file rotated;
    struct stat st;

    if (t->at.offset == 0 || fstat(t->file.fd, &st) != 0 || st.st_nlink > 0) {
        return;
    }
    rotated = find_rotated(t, next, same_file);
    if (rotated.fd < 0) {
        log_line(LOG_WARN,
                 "a followed file was replaced; any lines that both files have "
                 "are stored twice",
                 "path", t->path, NULL);
    }
    log_file_close(&rotated);
}

/* ---- reading ---- */

/* @at is where t->at is in @bytes. */
static bool begins_line(const struct tail *t, const char *bytes, size_t at)
{
    return at == 0 || t->at.is_torn || bytes[at - 1] == '\n' ||
           (at >= TAIL_HOLE_MIN &&
            tail_count_nuls(bytes + at - TAIL_HOLE_MIN, TAIL_HOLE_MIN) ==
                TAIL_HOLE_MIN);
}

/* Takes the lines in @bytes, from @at on. What precedes @at is the check. */
static enum progress take_lines(struct tail *t, const char *bytes, size_t at,
                                size_t len, bool at_end)
{
    size_t first = at;

    for (;;) {
        struct line line;
        size_t used = lines_cut(bytes + at, len - at, at_end, &line), back;
        if (begins_line(t, bytes, at) &&
            tail_count_nuls(bytes + at, len - at) >= TAIL_HOLE_MIN) {
            return READ_HOLE;
        }
        if (used == 0) {
            return at > first ? READ_MORE : READ_ALL;
        }
        if (!lines_room(t->lines, line.len)) {
            return READ_BLOCKED;
        }
        line.split = line.split || !begins_line(t, bytes, at);
        tail_trail_add(t->trail, t->at.marks++, &t->file, t->at.offset,
                       bytes + at, used);
        t->at.is_torn = false;
        at += used;
        t->at.offset += used;
        back = tail_place_check_len(t->at.offset);
        t->at.check = spool_hash(bytes + at - back, back);
        t->taken = t->at;
        lines_set_place(t->lines, t->at.offset, t->at.check);
        lines_add(t->lines, &line);
    }
}

/* Returns true if the @len bytes that were read show that the file was cut. An
 * empty file with a new time may have been filled and rotated between polls. */
static bool was_truncated(const struct tail *t, const char *bytes, size_t len)
{
    size_t back = tail_place_check_len(t->at.offset);

    if (back == 0) {
        return len == 0 && t->file.changed_ns != t->at.changed_ns;
    }
    return len < back || spool_hash(bytes, back) != t->at.check;
}

/* The check is read together with the new bytes, so both are of one file. */
static enum progress read_some(struct tail *t)
{
    size_t back = tail_place_check_len(t->at.offset);
    char *bytes = mem_alloc(back + READ_BYTES);
    enum progress progress = READ_BLOCKED;
    /* The time comes first, so that it is never that of a later truncation. */
    ssize_t n = log_file_stat(&t->file)
                    ? log_file_read(&t->file, bytes, back + READ_BYTES,
                                    t->at.offset - back)
                    : -1;

    if (n < 0) {
        note_error(t, errno);
        progress = t->error == ESTALE ? READ_LOST : READ_BLOCKED;
    } else if (was_truncated(t, bytes, (size_t)n)) {
        progress = READ_LOST;
    } else {
        bool has_more;

        /* The time of a compression may be later than that of the next file. */
        if (t->file.gzip == NULL) {
            t->at.changed_ns = t->file.changed_ns;
        }
        progress = take_lines(t, bytes, back, (size_t)n,
                              t->leaving && (size_t)n < back + READ_BYTES);
        /* NULs may be room that the writer has reserved. */
        has_more = progress == READ_BLOCKED ||
                   (progress == READ_MORE && (size_t)n == back + READ_BYTES &&
                    bytes[n - 1] != '\0');
        t->unread = has_more ? tail_unread(t) : 0;
    }
    if (progress == READ_HOLE) {
        progress = tail_pass_hole(&t->at, &t->file, bytes, READ_BYTES);
        n = READ_BYTES + (ssize_t)back;
    }
    mem_wipe(bytes, n > 0 ? (size_t)n : 0);
    free(bytes);
    return progress;
}

/* While the tail is behind, it keeps an eye on the newest file too. */
static void note_backlog(struct tail *t)
{
    struct log_file live;

    if (t->unread == 0 && !lines_blocked(t->lines)) {
        tail_backlog_set_current(&t->backlog, 0, 0);
        return;
    }
    if (lines_blocked(t->lines) && t->begun) {
        tail_backlog_set_current(&t->backlog, t->stored.inode,
                                 t->at.offset + t->unread);
    } else if (lines_blocked(t->lines) && t->at.offset > 0 && t->listed == 0) {
        /* To the next start, this is a later file. */
        t->listed = tail_backlog_add(&t->backlog, &t->file);
    }
    live = log_file_open(t->path);
    if (live.fd >= 0 && !has_open_inode(t, &live)) {
        tail_backlog_add(&t->backlog, &live);
    }
    log_file_close(&live);
}

/* Returns true if @next may have been read before: it is on another card, or a
 * link has been switched to it and it is not new. */
static bool may_be_back(const struct tail *t, const struct log_file *next)
{
    return next->device != t->file.device ||
           (log_target_hash(t->path) != t->target &&
            file_birth_ns(next->fd, "") < t->opened_ns);
}

/* Frees the space of a deleted file, once all its lines are in the spool. */
static void release(struct tail *t)
{
    lines_flush(t->lines);
    t->released = t->leaving && lines_waiting(t->lines) == 0;
    t->leaving = !t->released;
    if (t->released) {
        log_file_close(&t->file);
        t->at.inode = 0; /* The next file may get that number. */
    }
}

/* Returns true if there may be more to do at once. A rotated file is left one
 * poll after the next has begun, so that late writes to it are read. */
static bool step(struct tail *t)
{
    enum progress progress;
    struct log_file next;

    if (t->file.fd < 0) {
        locate(t);
    }
    progress = t->file.fd >= 0 ? read_some(t) : READ_BLOCKED;
    t->stepped = progress != READ_LOST;
    if (progress == READ_LOST) {
        log_file_close(&t->file);
    } else if (t->file.fd >= 0) {
        note_backlog(t);
    }
    if (progress == READ_BLOCKED && !lines_blocked(t->lines)) {
        t->flushing = false; /* the file cannot be read */
    }
    if (progress != READ_ALL) {
        return progress == READ_MORE;
    }
    next = find_next(t);
    if (next.fd < 0 && log_file_is_abandoned(&t->file)) {
        release(t);
        return false;
    }
    if (next.fd >= 0 && (replaces(t, &next) || is_later_copy(t, &next))) {
        go_to(t, &next, false);
        return true;
    }
    if (next.fd >= 0 && t->leaving) {
        lines_flush(t->lines);
    }
    if (next.fd >= 0 && t->leaving && lines_waiting(t->lines) == 0) {
        if (may_be_back(t, &next) && resume(t)) {
            log_file_close(&next);
        } else {
            tell_of_rewrite(t, &next);
            go_to(t, &next, true);
        }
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
    struct log_file now = t->file;

    if (t->file.fd < 0 || !log_file_stat(&now) || now.size < t->at.offset) {
        return 0;
    }
    return now.size - t->at.offset;
}

void tail_flush(struct tail *t)
{
    struct log_file live = log_file_open(t->path);

    t->flushing = true;
    t->stepped = false;
    log_file_close(&live);
    t->goal = live;
    if (!t->leaving) { /* that pause is for late writes */
        loop_timer_set(t->loop, &t->timer, 0);
    }
}

/* The goal ends a flush of a log that grows as fast as it is read. */
bool tail_is_behind(const struct tail *t)
{
    return t->flushing && (!has_open_inode(t, &t->goal) ||
                           t->at.offset < t->goal.size || !t->stepped);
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
        tail_trail_sync(t->trail);
        t->begun = t->at.offset > 0;
        unlist_open_file(t);
    }
    t->stored = id != 0 ? t->taken : t->before;
    tail_place_save(t->data, t->name, &t->before, id, &t->stored);
}

/* Counts the lines that a killed agent had read, if the log no longer has them.
 */
static void count_vanished_lines(struct tail *t)
{
    struct account_held held = {0};
    uint64_t count = lines_left_behind(t->lines, &held);
    const struct tail_place end = {
        .inode = t->at.inode, .offset = held.offset, .check = held.check};

    if (count > 0 && !tail_resume_has(t->path, &end)) {
        account_enter(lines_account(t->lines), ENTRY_VANISHED, count);
    }
}

struct tail *tail_new(const struct lines_options *o, struct lines *lines,
                      const char *data, const char *name, const char *path)
{
    struct tail *t = mem_alloc(sizeof *t);

    t->loop = o->loop;
    t->intake = o->intake;
    t->lines = lines;
    t->data = mem_strdup(data);
    t->name = mem_strdup(name);
    t->path = mem_strdup(path);
    t->file.fd = -1;
    t->started_ns = clock_real_ms() * 1000000;
    tail_place_load(data, name, o->intake, &t->stored);
    t->trail = tail_trail_new(t->data, name);
    t->at = t->taken = t->stored;
    t->begun = t->at.offset > 0;
    tail_backlog_init(&t->backlog, t->data, name);
    if (t->backlog.inode == t->at.inode && t->backlog.size > t->at.offset) {
        t->unread = t->backlog.size - t->at.offset;
    }
    if (!old_files_load(&t->old, t->data, name, path)) {
        old_files_renew(&t->old, path,
                        t->at.offset > 0 ? t->at.changed_ns : UINT64_MAX);
    }
    lines_account(lines)->is_recovering = true;
    count_vanished_lines(t);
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
    if (lines_has_orphans(t->lines)) {
        lose_file(t, 0);
    }
    lines_discard(t->lines); /* the next start reads the others again */
    loop_timer_clear(&t->timer);
    if (t->file.fd >= 0) {
        (void)fdatasync(t->file.fd); /* else a cut could now repeat its lines */
    }
    log_file_close(&t->file);
    tail_backlog_close(&t->backlog);
    old_files_free(&t->old);
    tail_trail_free(t->trail);
    free(t->data);
    free(t->name);
    free(t->path);
    free(t);
}
