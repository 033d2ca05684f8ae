/* lines.h: collects the lines of one source into objects of JSON Lines.
 *
 * Lines wait in memory until the oldest has waited long enough, or until there
 * are enough of them by count or size. They are then stored as one object,
 * PLACE NAME/TIME-ID.jsonl, which is durable before the call returns. While the
 * spool refuses the object, the lines stay, and lines_room returns false. A
 * gather rule joins such objects (edge-agent/intake/gather_log.h).
 *
 * A line that is a JSON object is kept, and gets a member "time" if it has
 * none. Any other becomes {"time":...,"line":"..."}. The rules for redaction
 * apply to each line before it is wrapped, so a refused line costs no other.
 * If the bytes of a line are not text, its strings are percent-encoded, and it
 * gets the member "encoding":"percent".
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_LINES_H
#define GODWIT_EDGE_LINES_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "edge-agent/intake/account.h"

struct buf;
struct intake;
struct lines;
struct loop;
struct unspooled;

/* Longer lines are split. Three times as much must fit into one record of the
 * spool, because a percent-encoded byte takes three. */
#define LINES_TEXT_MAX (16U * 1024)
#define LINES_RETRY_MS 2000 /* after the spool refused an object */

struct lines_options {
    struct loop *loop;
    struct intake *intake;
    const char *place; /* "BUCKET/PREFIX"; copied */
    uint8_t class_id;
    uint64_t wait_ms, count_max;
    uint64_t bytes_max; /* at most INTAKE_SMALL */
};

/* Some bytes of a source, without the end of the line. */
struct line {
    const char *text;
    size_t len;    /* at most LINES_TEXT_MAX */
    bool split;    /* it is a piece of a longer line */
    bool is_aside; /* It is no part of a value that other lines have begun. */
    /* Where a source that reads lines again keeps, with its place, what earlier
     * lines have left open. Otherwise NULL, and the account keeps that. */
    uint64_t *nesting;
};

/* Settles what the previous run had in memory, so call it before an object is
 * accepted. */
struct lines *lines_new(const struct lines_options *o, enum source_kind kind,
                        const char *name);
struct account *lines_account(const struct lines *l);
/* For a log: returns how many lines the previous run had read and not stored,
 * apart from those that it knew to be gone. *@held says where they end. */
uint64_t lines_left_behind(const struct lines *l, struct account_held *held);
/* For a log: notes that the lines end at this place with the next one. */
void lines_set_place(struct lines *l, uint64_t offset, uint64_t check);
/* For a log: notes that no file has the waiting lines any more. */
void lines_orphan(struct lines *l);
bool lines_has_orphans(const struct lines *l);
/* Stores the waiting lines, or counts them as rejected. Accepts NULL. */
void lines_free(struct lines *l);

/* For a source that can read its lines again. @fn is called with the id of an
 * object just before it is written, and once more with 0 if that failed. After
 * a restart, the id tells whether the object is durable (tail_place.h).
 */
void lines_on_store(struct lines *l, void (*fn)(void *arg, uint64_t id),
                    void *arg);

/* Makes room for a line of @len bytes, and must return true before each of the
 * two calls that add one. */
bool lines_room(struct lines *l, size_t len);
void lines_add(struct lines *l, const struct line *line);
/* Adds the JSON object with "time" and then the @members, which each begin with
 * a comma. @percent says that their strings are percent-encoded. */
void lines_add_members(struct lines *l, const struct buf *members,
                       bool percent);
/* Appends ,"NAME":"TEXT" to @members, with the text redacted. Returns false,
 * and counts the line as rejected, if the rules refuse the text. */
bool lines_put_text(struct lines *l, const char *name, const struct line *text,
                    bool percent, struct buf *members);
/* Counts a line that was dropped. */
void lines_reject(struct lines *l, const char *why);

/* Stores the waiting lines now. */
void lines_flush(struct lines *l);
/* Forgets the waiting lines, and counts only the orphans as lost. */
void lines_discard(struct lines *l);
uint64_t lines_waiting(const struct lines *l);
/* Returns true while the spool refuses the waiting lines. */
bool lines_blocked(const struct lines *l);
/* Adds the waiting lines, as the one object that they will be. */
void lines_backlog(const struct lines *l, struct unspooled *sum);

/* ---- pure helpers ---- */

/* Finds the first line in @len bytes, or its first LINES_TEXT_MAX bytes; then
 * out->split is set. Returns how many bytes that takes, or 0 if more are
 * needed. With @at_end the last line needs no newline. */
size_t lines_cut(const char *p, size_t len, bool at_end, struct line *out);
/* Returns true unless the bytes are text: valid UTF-8 without NUL, of which at
 * most a quarter is control characters other than tab and newline. */
bool lines_need_percent(const char *p, size_t len);
/* Appends a JSON string. With @percent, %XX stands for each '%', each such
 * control character and each byte of invalid UTF-8. */
void lines_put_string(struct buf *out, const char *p, size_t len, bool percent);

#endif
