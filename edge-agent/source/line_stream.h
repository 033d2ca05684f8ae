/* line_stream.h: splits what comes from a pipe or a connection into lines.
 *
 * While the lines have no room, it stops reading, so that the sender waits and
 * nothing is lost.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_LINE_STREAM_H
#define GODWIT_EDGE_LINE_STREAM_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"
#include "base/threads/loop.h"
#include "edge-agent/source/lines.h"

enum line_framing {
    FRAMING_LINES,
    /* The same, but if the whole stream is one JSON value, that is one line. So
     * a stream whose first line leaves a value open is taken at its end. */
    FRAMING_DOCUMENT,
    /* Lines, messages that end in NUL, or "LENGTH SP MESSAGE" (RFC 6587). */
    FRAMING_SYSLOG,
};

/* Set the first five fields, and zero the others. */
struct line_stream {
    struct loop *loop;
    struct lines *lines;
    enum line_framing framing;
    /* Adds one line, for which there is room. */
    void (*take)(struct lines *lines, const struct line *line);
    /* The sender has closed the stream, and all is taken. It may free @s. */
    void (*ended)(struct line_stream *s);

    bool open, paused, at_end;
    bool stopping;       /* lines without room are counted as lost */
    bool uses_nul;       /* the sender has ended a message with NUL */
    bool has_lines;      /* at least one was taken */
    bool in_line;        /* the last line taken goes on */
    bool in_document;    /* these are the lines of a large JSON value */
    uint64_t frame_left; /* bytes of a counted message that are still to come */
    uint64_t owed;       /* a flush waits for at most so many more bytes */
    struct buf bytes;
    struct loop_fd fd;
    struct loop_timer resume;
};

/* Starts reading @fd, which does not block and now belongs to @s. */
void line_stream_open(struct line_stream *s, int fd);
/* Begins a flush. line_stream_is_behind returns true until all that the sender
 * has written by now is taken. */
void line_stream_flush(struct line_stream *s);
bool line_stream_is_behind(struct line_stream *s);
/* For a stop, when the loop no longer runs: takes some of what has arrived, and
 * counts the lines that have no room as lost. Returns true if bytes came. At
 * the end of the stream it closes @s, without calling @ended. */
bool line_stream_drain(struct line_stream *s);
/* Takes what has arrived and closes the stream, without calling @ended. Does
 * nothing if it is not open. */
void line_stream_close(struct line_stream *s);

/* Returns true if a read of @fd, or an accept, would not wait. */
bool line_stream_is_readable(int fd);

#endif
