/* redact_line.h: redacts one line of a log, or refuses it.
 *
 * A line may be JSON, or text with JSON objects in it, or a piece of either. A
 * logger wraps each line by itself, so a redacted value can go on in lines that
 * do not have its name.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_REDACT_LINE_H
#define GODWIT_EDGE_REDACT_LINE_H

#include <stddef.h>

#include "edge-agent/intake/redact.h"

/* So many lines are taken for the rest of a value that never closes. */
constexpr unsigned REDACT_OPEN_LINES_MAX = 1000;
/* No logger's pieces are shorter; those of logger(1) have 1 KiB. */
constexpr size_t REDACT_PIECE_BYTES_MIN = 900;

/* A redacted value that an earlier line has left open. It begins as zeros. */
struct redact_open_value {
    ptrdiff_t brackets;
    unsigned lines;
    bool is_cut; /* by a logger, which may go on with pieces of the same size */
};

/* A packed value has at most 40 bits, and is 0 if none is open. */
uint64_t redact_line_pack(struct redact_open_value open);
struct redact_open_value redact_line_unpack(uint64_t packed);

struct redact_line {
    const char *text;
    size_t len;
    bool is_piece;    /* of a longer line or value, whatever it looks like */
    bool claims_json; /* It has members, and no text around them. */
    bool is_wrapped;  /* by the agent, after it was redacted */
    struct redact_open_value *open; /* of its log; may be NULL */
};

/* Returns how many more brackets the line opens than it closes. A logger closes
 * its own, except those that begin a colour, which do not count. */
[[nodiscard]] ptrdiff_t redact_line_count_opened(
    const struct redact_line *line);

/* Appends the redacted line to @out. If the rules let it pass although it could
 * not be parsed, *@unchecked becomes the reason. Returns ERR_BAD_INPUT if they
 * refuse it. No message quotes the line. */
[[nodiscard]] int redact_line(const struct redact_line *line,
                              struct redact_rules rules, struct buf *out,
                              const char **unchecked, struct err *err);

#endif
