#include "edge-agent/source/line_stream.h"

#include <errno.h>
#include <poll.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include "base/mem.h"
#include "base/number.h"
#include "base/text.h"
#include "edge-agent/intake/redact.h"

#define READ_BYTES (8U * 1024)
#define CLOSING_READS_MAX 64 /* more than a pipe or a socket usually holds */
#define COUNT_DIGITS_MAX 9
#define JSON_UNQUOTED "{}[]:,\"+-.0123456789Eaeflnrstu"
/* What a TCP sender's own kernel holds cannot be seen. Linux allows 4 MiB. */
#define SENDER_BYTES_MAX (8U * 1024 * 1024)

/* ---- framing ---- */

/* Reads the "LENGTH SP" before a syslog message, which begins with '<'. Returns
 * its size, or 0 if there is none. */
static size_t read_count(const char *p, size_t len, uint64_t *count)
{
    const char *space =
        memchr(p, ' ', len < COUNT_DIGITS_MAX + 1 ? len : COUNT_DIGITS_MAX + 1);
    size_t digits = space != NULL ? (size_t)(space - p) : 0;

    return digits > 0 && digits + 1 < len && space[1] == '<' && *p != '0' &&
                   text_u64_n(p, digits, count)
               ? digits + 1
               : 0;
}

/* As lines_cut, within a counted message. */
static size_t cut_frame(const struct line_stream *s, const char *p, size_t len,
                        struct line *out)
{
    size_t want =
        s->frame_left < LINES_TEXT_MAX ? (size_t)s->frame_left : LINES_TEXT_MAX;

    *out = (struct line){.text = p, .len = want < len ? want : len};
    out->split = out->len < s->frame_left;
    return out->len == want || s->at_end ? out->len : 0;
}

/* As lines_cut, for a syslog message without a count. A NUL ends it unless more
 * of it follows. A sender that uses NUL may have newlines in its messages, such
 * as Python in its tracebacks. */
static size_t cut_message(struct line_stream *s, const char *p, size_t len,
                          struct line *out)
{
    size_t look = len > LINES_TEXT_MAX ? LINES_TEXT_MAX + 1 : len;
    const char *nul = memchr(p, '\0', look);

    while (nul != NULL && nul + 1 < p + len && nul[1] != '<') {
        nul = memchr(nul + 1, '\0', look - (size_t)(nul + 1 - p));
    }
    s->uses_nul |= nul != NULL;
    look = nul != NULL ? (size_t)(nul - p) : look;
    if (!s->uses_nul || memmem(p, look, "\n<", 2) != NULL) {
        return lines_cut(p, len, s->at_end, out);
    }
    if (nul != NULL) {
        *out = (struct line){.text = p, .len = look};
        return look + 1;
    }
    return s->at_end || len > LINES_TEXT_MAX ? lines_cut(p, len, s->at_end, out)
                                             : 0;
}

/* Returns true if the first line that is not blank is complete, and is not the
 * beginning of a JSON value that goes on in the next. */
static bool begins_with_plain_line(const char *p, size_t len)
{
    bool begun = false, is_json = true, in_string = false;
    int depth = 0;

    for (size_t i = redact_mark_len(p, len); i < len; i++) {
        char c = p[i];

        if (c == '\n' && begun) {
            return !is_json || in_string || depth == 0;
        }
        if (in_string) {
            i += c == '\\' && i + 1 < len && p[i + 1] != '\n';
            in_string = c != '"';
        } else if (strchr(" \t\r\n", c) == NULL) {
            is_json &= strchr(depth > 0 ? JSON_UNQUOTED : "{[", c) != NULL &&
                       (depth > 0 || !begun);
            depth += (c == '{' || c == '[') - (c == '}' || c == ']');
            in_string = c == '"';
            begun = true;
        }
    }
    return false;
}

/* Decides whether the stream is one JSON value. Returns false if more bytes are
 * needed for that. */
static bool settle_document(struct line_stream *s)
{
    char *p = (char *)s->bytes.data;

    if (s->bytes.len > LINES_TEXT_MAX) {
        s->in_document = (*p == '{' || *p == '[') && p[1] == '\n';
    } else if (!s->at_end) {
        if (!begins_with_plain_line(p, s->bytes.len)) {
            return false;
        }
    } else if (redact_can_read(&s->bytes)) {
        for (size_t i = 0; i + 1 < s->bytes.len; i++) {
            p[i] = p[i] == '\n' || p[i] == '\r' ? ' ' : p[i];
        }
    }
    s->framing = FRAMING_LINES;
    return true;
}

/* Takes the whole lines that were read. Returns false if one has no room. */
static bool take_lines(struct line_stream *s)
{
    char *p = (char *)s->bytes.data;
    size_t at = 0;
    bool room = true;

    if (s->framing == FRAMING_DOCUMENT && !settle_document(s)) {
        return true;
    }
    while (at < s->bytes.len) {
        struct line line;
        size_t used;
        bool goes_on;
        if (s->framing == FRAMING_SYSLOG && s->frame_left == 0 && !s->in_line) {
            at += read_count(p + at, s->bytes.len - at, &s->frame_left);
        }
        used = s->frame_left > 0
                   ? cut_frame(s, p + at, s->bytes.len - at, &line)
               : s->framing == FRAMING_SYSLOG
                   ? cut_message(s, p + at, s->bytes.len - at, &line)
                   : lines_cut(p + at, s->bytes.len - at, s->at_end, &line);
        if (used == 0) {
            break;
        }
        room = lines_room(s->lines, line.len);
        if (!room && !s->stopping) {
            break;
        }
        goes_on = line.split;
        line.split = goes_on || s->in_line || s->in_document;
        s->in_line = goes_on;
        s->frame_left -= s->frame_left > 0 ? used : 0;
        s->has_lines = true;
        if (room) {
            s->take(s->lines, &line);
        } else {
            lines_reject(s->lines,
                         "the agent stopped while its spool was full");
        }
        at += used;
    }
    s->owed -= smaller_u64(s->owed, at);
    if (at == s->bytes.len) {
        buf_wipe(&s->bytes);
    } else {
        memmove(p, p + at, s->bytes.len - at);
        s->bytes.len -= at;
    }
    return room;
}

/* ---- reading ---- */

/* Returns true if bytes came. */
static bool read_more(struct line_stream *s)
{
    char bytes[READ_BYTES];
    ssize_t n = read(s->fd.fd, bytes, sizeof bytes);

    if (n > 0) {
        buf_append(&s->bytes, bytes, (size_t)n);
        mem_wipe(bytes, (size_t)n);
    } else if (n == 0 || (errno != EAGAIN && errno != EINTR)) {
        s->at_end = true;
    }
    return n > 0;
}

static void set_paused(struct line_stream *s, bool paused)
{
    if (paused && !s->paused) {
        loop_remove_fd(s->loop, &s->fd);
    } else if (!paused && s->paused) {
        loop_add_fd(s->loop, &s->fd, EPOLLIN);
    }
    s->paused = paused;
}

static void release(struct line_stream *s)
{
    set_paused(s, true);
    loop_timer_clear(&s->resume);
    close(s->fd.fd);
    buf_wipe(&s->bytes);
    s->open = s->paused = false;
}

static void go_on(struct line_stream *s)
{
    set_paused(s, !take_lines(s));
    if (s->paused) {
        loop_timer_set(s->loop, &s->resume, LINES_RETRY_MS);
    } else if (s->at_end) {
        release(s);
        s->ended(s);
    }
}

static void on_readable(struct loop_fd *f, uint32_t events)
{
    struct line_stream *s = LIST_OF(f, struct line_stream, fd);

    (void)events;
    (void)read_more(s);
    go_on(s);
}

static void on_resume(struct loop_timer *t)
{
    go_on(LIST_OF(t, struct line_stream, resume));
}

void line_stream_open(struct line_stream *s, int fd)
{
    s->fd = (struct loop_fd){fd, on_readable};
    s->open = true;
    loop_timer_init(&s->resume, on_resume);
    loop_add_fd(s->loop, &s->fd, EPOLLIN);
}

bool line_stream_is_readable(int fd)
{
    struct pollfd p = {.fd = fd, .events = POLLIN};

    return poll(&p, 1, 0) > 0;
}

/* The count ends the flush of a sender that never pauses. Its last byte stands
 * for the end of the stream, which completes a line. */
void line_stream_flush(struct line_stream *s)
{
    int arrived = 0;

    if (!s->open) {
        return;
    }
    (void)ioctl(s->fd.fd, FIONREAD, &arrived);
    s->owed = s->bytes.len + (uint64_t)arrived + 1 +
              (s->framing == FRAMING_SYSLOG ? SENDER_BYTES_MAX : 0);
}

bool line_stream_is_behind(struct line_stream *s)
{
    if (!s->open || (!s->paused && !line_stream_is_readable(s->fd.fd))) {
        s->owed = 0;
    }
    return s->owed > 0;
}

bool line_stream_drain(struct line_stream *s)
{
    bool came;

    if (!s->open) {
        return false;
    }
    s->stopping = true;
    came = read_more(s);
    (void)take_lines(s);
    if (s->at_end) {
        release(s);
    }
    return came;
}

void line_stream_close(struct line_stream *s)
{
    int reads = 0;

    while (reads < CLOSING_READS_MAX && line_stream_drain(s)) {
        reads++;
    }
    if (!s->open) {
        return;
    }
    if (reads == CLOSING_READS_MAX) {
        lines_reject(s->lines,
                     "the agent stopped before it had read all lines");
    }
    s->at_end = true;
    (void)take_lines(s);
    release(s);
}
