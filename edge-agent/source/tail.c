#include "edge-agent/source/tail.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/threads/loop.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/source/gunzip.h"
#include "edge-agent/source/tail_find.h"
#include "edge-agent/source/tail_hole.h"

#define TICK_MS 20 /* by which a file's time may lag behind the clock */
/* A program may begin each log with the same lines, but hardly with so many. */
#define HEADING_BYTES_MAX 4096
#define READ_BYTES (2 * LINES_TEXT_MAX)

_Static_assert(TAIL_CHECK_BYTES + READ_BYTES <= GUNZIP_WINDOW_BYTES,
               "a read can be repeated without decoding the file again");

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

/* ---- changing files ---- */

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

/* Leaves the open file. With @from_start, all its lines must be in the spool.
 */
static void go_to(struct tail *t, const struct log_file *f, bool from_start)
{
    struct log_file live = log_file_open(t->path);

    CHECK(f->fd >= 0);
    if (t->file.gzip != NULL && gunzip_is_damaged(t->file.gzip)) {
        lose_file(t, 0);
    }
    for (size_t n = from_start ? tail_pass_gap(t, &live, f) : 0; n > 0; n--) {
        lose_file(t, 0);
        t->skipped++;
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
                                    .marks = t->at.marks,
                                    .nesting = t->at.nesting};
        t->begun = false;
        t->unrotated_ns = t->cut_inode = 0;
        tail_backlog_set_current(&t->backlog, 0, 0);
    }
    t->at.inode = f->inode;
    t->at.born_ns = f->born_ns;
}

/* Returns true if @f, which has stored lines up to @end, is no new log that
 * begins alike. No cut after a flush ends a file within its heading. */
static bool is_same_log(const struct tail *t, const struct log_file *f,
                        uint64_t end)
{
    if (f->inode == t->at.inode && f->born_ns == t->at.born_ns) {
        return end >= HEADING_BYTES_MAX;
    }
    return end == f->size && f->changed_ns <= t->at.changed_ns;
}

/* Call if no file has the saved place. Goes on after the last line that was
 * stored and is still there, and returns true, if the log has lost its end, or
 * is an earlier one. */
static bool resume(struct tail *t)
{
    struct account *account = lines_account(t->lines);
    struct log_file live = log_file_open(t->path);
    struct tail_found found = tail_find(t, &live, true);
    struct log_file *f = &found.file;
    struct tail_place place = {.inode = f->inode,
                               .offset = found.match.offset,
                               .changed_ns = f->changed_ns,
                               .marks = t->at.marks,
                               .nesting = t->at.nesting};

    log_file_close(&live);
    if (found.verdict == LOG_MARKED && found.match.is_short) {
        tail_pass_torn_bytes(&place, f, t->trail,
                             f->changed_ns > t->at.changed_ns);
    }
    if (found.verdict != LOG_MARKED ||
        !tail_place_read_check(f, place.offset, &place.check)) {
        log_file_close(f);
        return false;
    }
    if (found.match.is_short) {
        log_line(
            LOG_WARN,
            "a followed file has lost its end; going on after the last stored "
            "line that it still has",
            "path", t->path, NULL);
        account_note_lost_end(account, is_same_log(t, f, place.offset));
    }
    if (t->unread > 0) {
        lose_file(t, t->unread);
        t->unread = 0;
    }
    go_to(t, f, false);
    t->cut_inode = 0;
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
    struct log_file live = log_file_open(t->path);
    struct tail_found found;
    bool holds, may_resume;

    CHECK(t->file.fd < 0);
    note_error(t, live.fd < 0 ? errno : 0);
    found = tail_find(t, &live, false);
    holds = found.verdict <= LOG_RESTORED || found.verdict == LOG_ADOPTED;
    /* Somebody may have saved a copy of a log that then lost its end. */
    may_resume = !holds || (found.verdict == LOG_ADOPTED &&
                            found.file.size == t->at.offset);
    t->cut_inode = 0;
    if (found.verdict == LOG_ADOPTED ||
        (found.verdict == LOG_COPIED && live.inode == t->at.inode)) {
        t->cut_inode = live.inode;
    }
    log_file_close(&live);
    if ((may_resume && lines_account(t->lines)->is_recovering && resume(t)) ||
        found.file.fd < 0) {
        log_file_close(&found.file);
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
    go_to(t, &found.file, !holds);
    begin_trail(t);
    t->unread = 0;
}

/* Returns the file after the open one, once its writer has moved on to it. */
static struct tail_found find_next(struct tail *t)
{
    uint64_t now_ms = clock_real_ms();
    struct log_file live = log_file_open(t->path);
    struct tail_found next = {.file.fd = -1, .verdict = LOG_SKIP};
    int error = live.fd < 0 ? errno : 0;

    CHECK(t->file.fd >= 0);
    if (live.fd < 0 || !tail_has_open_inode(t, &live)) {
        next = tail_find(t, &live, false);
    } else if (live.changed_ns == t->at.changed_ns && now_ms > TICK_MS) {
        t->unrotated_ns = (now_ms - TICK_MS) * 1000000;
    }
    /* Until the log goes on, the rights of such a file can still be mended. */
    note_error(t, next.file.fd < 0 && next.has_denied ? EACCES : error);
    log_file_close(&live);
    return next;
}

/* An editor leaves nothing of the open file, whereas a rotation keeps it. */
static void tell_of_rewrite(struct tail *t, const struct tail_found *next)
{
    struct stat st;

    if (next->has_vanished && t->at.offset > 0 && fstat(t->file.fd, &st) == 0 &&
        st.st_nlink == 0) {
        log_line(LOG_WARN,
                 "a followed file was replaced; any lines that both files have "
                 "are stored twice",
                 "path", t->path, NULL);
    }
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

/* Returns true if @piece, which begins at t->at, ends in room that the writer
 * has reserved. A place within that room would skip the lines that fill it. */
static bool ends_in_room(const struct tail *t, const struct line *piece)
{
    struct tail_place end = {.offset = t->at.offset + piece->len};
    char bytes[4096];
    bool is_room =
        piece->split && !t->leaving && piece->text[piece->len - 1] == '\0' &&
        tail_pass_hole(&end, &t->file, bytes, sizeof bytes) == READ_ALL;

    mem_wipe(bytes, piece->split ? sizeof bytes : 0);
    return is_room;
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
        if (used == 0 || ends_in_room(t, &line)) {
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
        lines_set_place(t->lines, t->at.offset, t->at.check);
        t->taken = t->at;
        line.nesting = &t->taken.nesting;
        lines_add(t->lines, &line);
        t->at.nesting = t->taken.nesting;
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
        bool has_more, is_in_heading = t->at.offset < HEADING_BYTES_MAX;

        /* The time of a compression may be later than that of the next file. */
        if (t->file.gzip == NULL) {
            t->at.changed_ns = t->file.changed_ns;
        }
        progress = take_lines(t, bytes, back, (size_t)n,
                              t->leaving && (size_t)n < back + READ_BYTES);
        if (is_in_heading &&
            (t->flushing || t->at.offset >= HEADING_BYTES_MAX)) {
            (void)fdatasync(t->file.fd); /* for is_same_log */
        }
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
    if (live.fd >= 0 && !tail_has_open_inode(t, &live)) {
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
            next->born_ns < t->opened_ns);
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
    struct tail_found next;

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
    if (next.file.fd < 0 && log_file_is_abandoned(&t->file)) {
        release(t);
        return false;
    }
    if (next.verdict == LOG_REPLACES) {
        go_to(t, &next.file, false);
        return true;
    }
    if (next.file.fd >= 0 && t->leaving) {
        lines_flush(t->lines);
    }
    if (next.file.fd >= 0 && t->leaving && lines_waiting(t->lines) == 0) {
        if (may_be_back(t, &next.file) && resume(t)) {
            log_file_close(&next.file);
        } else {
            tell_of_rewrite(t, &next);
            go_to(t, &next.file, true);
        }
        return true;
    }
    t->leaving = next.file.fd >= 0;
    t->flushing = t->flushing && t->leaving;
    log_file_close(&next.file);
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
    return t->flushing && (!tail_has_open_inode(t, &t->goal) ||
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

    if (count > 0 && !tail_has_place(t, &end)) {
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
