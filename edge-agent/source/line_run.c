#include "edge-agent/source/line_run.h"

#include <ctype.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "edge-agent/intake/redact_line.h"

static const char BLANKS[] = " \t\r\n";

/* The tokens of JSON with which a text ends. */
struct piece {
    ptrdiff_t opened;
    char first, last; /* or 0 if there are none */
    bool has_value, is_indented;
    bool is_member; /* It begins with a name. */
};

static bool is_one_of(char c, const char *set)
{
    return c != '\0' && strchr(set, c) != nullptr;
}

/* Returns the length of the string, number or literal that begins @p, or 0. */
static size_t measure_scalar(const char *p, size_t len)
{
    static const char *const words[] = {"true", "false",    "null",
                                        "NaN",  "Infinity", "-Infinity"};
    size_t n = 1;

    if (*p == '"') {
        while (n < len && p[n] != '"') {
            n += 1 + (p[n] == '\\');
        }
        return n < len ? n + 1 : 0;
    }
    for (size_t i = 0; i < sizeof words / sizeof *words; i++) {
        if (len >= strlen(words[i]) &&
            memcmp(p, words[i], strlen(words[i])) == 0) {
            return strlen(words[i]);
        }
    }
    while (n < len && is_one_of(p[n], "+-.0123456789Ee")) {
        n++;
    }
    return is_one_of(*p, "-0123456789") && is_one_of(p[n - 1], "0123456789")
               ? n
               : 0;
}

/* Returns the length of the token at @p if it may follow @last, or else 0. */
static size_t measure_token(const char *p, size_t len, char last)
{
    if (*p == ':') {
        return last == '"';
    }
    if (is_one_of(*p, "}],")) {
        return 1;
    }
    if (last != '\0' && !is_one_of(last, "{[,:")) {
        return 0;
    }
    return is_one_of(*p, "{[") ? 1 : measure_scalar(p, len);
}

/* Reads tokens from @at on, and returns where they end. */
static size_t read_tokens(const char *p, size_t at, size_t len,
                          struct piece *out)
{
    unsigned count = 0;

    *out = (struct piece){};
    for (size_t n = 1; at < len; at += n, n = 1) {
        if (is_one_of(p[at], BLANKS)) {
            continue;
        }
        n = measure_token(p + at, len - at, out->last);
        /* A time such as [  12.5] is a logger's, if a blank follows it. */
        if (n == 0 || (count == 3 && out->first == '[' && out->last == ']' &&
                       p[at - 1] == ' ')) {
            break;
        }
        out->first = count == 0 ? p[at] : out->first;
        out->is_member |= count++ == 1 && p[at] == ':';
        out->has_value |= !is_one_of(p[at], "{}[],:");
        out->opened += is_one_of(p[at], "{[") - is_one_of(p[at], "}]");
        out->last = p[at];
    }
    CHECK(at <= len);
    return at;
}

bool line_run_is_fragment(const char *p, size_t len)
{
    struct piece piece;

    return read_tokens(p, 0, len, &piece) == len &&
           (piece.opened < 0 || piece.last == ',');
}

/* A colour ends with a digit and an m. */
static bool ends_with_word(const char *p, size_t len)
{
    CHECK(len > 0);
    return islower((unsigned char)p[len - 1]) &&
           (len == 1 || !isdigit((unsigned char)p[len - 2]));
}

/* A logger's prefix ends with one space, and not with a word as a sentence
 * does. Further blanks are the program's indentation. */
static struct piece find_piece(const char *p, size_t len)
{
    for (size_t at = 0, blanks = 0; at < len;) {
        if (is_one_of(p[at], BLANKS)) {
            blanks++;
            at++;
            continue;
        }
        const bool is_first = blanks == at;
        const bool is_indented =
            blanks > !is_first || (blanks > 0 && p[at - 1] == '\t');
        const bool may_begin = is_first || is_indented ||
                               (blanks == 1 && !ends_with_word(p, at - 1));
        struct piece piece;
        const size_t end = may_begin ? read_tokens(p, at, len, &piece) : at;

        if (end == len) {
            piece.is_indented = is_indented;
            return piece;
        }
        at = end > at ? end : at + 1;
        for (blanks = 0; is_one_of(p[at - 1 - blanks], BLANKS);) {
            blanks++; /* It ends at the byte that was just tried. */
        }
    }
    return (struct piece){};
}

static bool is_whole(struct piece piece)
{
    return piece.opened == 0 && !piece.is_member &&
           !is_one_of(piece.last, ",:");
}

/* Returns true if its indentation and its shape put it within brackets. */
static bool is_inner(struct piece piece)
{
    return piece.is_indented &&
           (piece.is_member || (piece.last == ',' && piece.opened <= 0));
}

/* Decodes the contents of a string as far as its shape depends on that. */
static void unescape(const char *p, size_t len, struct buf *out)
{
    buf_clear(out);
    for (size_t at = 0; at < len; at++) {
        char c = p[at];

        if (c == '\\' && at + 1 < len) {
            c = p[++at];
            c = c == 't' ? '\t' : c;
            c = is_one_of(c, "nr") ? '\n' : c;
        }
        buf_char(out, c);
    }
}

/* Finds a string of the record @p that ends with a piece of JSON, as "log" in
 * Docker's records may. Returns false if there is none. */
static bool unwrap(const char *p, size_t len, struct buf *text,
                   struct piece *out)
{
    for (size_t at = 0, n = 1; at < len; at += n, n = 1) {
        if (p[at] != '"') {
            continue;
        }
        n = measure_scalar(p + at, len - at);
        if (n == 0) {
            return false;
        }
        unescape(p + at + 1, n - 2, text);
        const struct piece piece =
            find_piece((const char *)text->data, text->len);

        if (!is_whole(piece)) {
            *out = piece;
            return true;
        }
    }
    return false;
}

/* Brackets may also open after a word. One that a torn line has left open is
 * forgotten in the end. Returns true if the line closes one too many. */
static bool follow_depth(struct line_run *run, const char *p, size_t len)
{
    const ptrdiff_t opened =
        redact_line_count_opened(&(struct redact_line){.text = p, .len = len});

    if (opened == 0) {
        run->age += run->age < REDACT_OPEN_LINES_MAX;
        run->depth = run->age < REDACT_OPEN_LINES_MAX ? run->depth : 0;
        return false;
    }
    run->age = 0;
    run->depth += opened;
    if (run->depth >= 0) {
        return false;
    }
    run->depth = 0;
    return true;
}

enum line_role line_run_step(struct line_run *run, const char *p, size_t len)
{
    [[gnu::cleanup(buf_wipe)]] struct buf text = {};
    struct piece piece = find_piece(p, len);
    const bool was_outside = run->depth == 0;
    const bool overshoots = follow_depth(run, p, len);

    if (piece.last == '}' && is_whole(piece)) {
        (void)unwrap(p, len, &text, &piece); /* or it is an item by itself */
    }
    if (piece.first == '\0') {
        return LINE_APART;
    }
    const bool joins = (run->awaits || is_one_of(piece.first, "}],")) &&
                       run->lines < REDACT_OPEN_LINES_MAX;

    run->lines = joins ? run->lines + 1 : 1;
    run->awaits = is_one_of(piece.last, "{[,:");
    run->is_stray = (joins && run->is_stray) ||
                    (overshoots && piece.opened < 0) ||
                    (was_outside && is_inner(piece) &&
                     (run->depth == 0 || run->depth == piece.opened));
    if (!joins) {
        return LINE_BEGINS;
    }
    return piece.has_value ? LINE_JOINS : LINE_JOINS_EMPTY;
}
