/* redact.h: leaves named members out of JSON, and out of text that holds JSON.
 *
 * A name counts at any depth, because the device cannot know what has wrapped a
 * record. "a.b" is the member "b" of "a", or of each item if "a" is an array.
 * It is also a member that is itself called "a.b". Names are compared as they
 * are meant ("g\u0070s" is "gps"). A string is read as text, so the objects
 * that it holds lose their members too.
 *
 * Bytes are only ever deleted. All else stays as it came, except for blanks in
 * the objects and arrays that lose something.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_REDACT_H
#define GODWIT_EDGE_REDACT_H

#include <stddef.h>
#include <stdint.h>

struct buf;
struct config_list;
struct err;
struct json_tree;

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* What happens to content that cannot be parsed. */
enum redact_unreadable {
    /* Refuse it if it may hold a named member: it has such a name, is declared
     * as JSON, begins a record with {" or is compressed. Copy it otherwise. */
    REDACT_REFUSE_JSON,
    REDACT_REFUSE,
    REDACT_COPY,
};

struct redact_rules {
    const struct config_list *names;
    enum redact_unreadable unreadable;
    /* The content is a line of a log, where a logger may have put the end of a
     * value whose name is in the line before. */
    bool is_line;
};

/* Appends @json without the named members. *@doubt becomes a reason if a string
 * may still hold such a member's value, and is otherwise untouched. Returns
 * ERR_BAD_INPUT if it is no JSON, and ERR_LIMIT if it is too deep or has too
 * many values (base/json/json_tree.h). */
[[nodiscard]] int redact_json(const void *json, size_t len,
                              const struct redact_rules *rules, struct buf *out,
                              const char **doubt, struct err *err);
/* Does the same for each JSON object in any @text. */
void redact_text(const void *text, size_t len, const struct redact_rules *rules,
                 struct buf *out, const char **doubt);

/* Returns true if the @len bytes at @p begin with a brace and a quote. */
bool redact_begins_record(const void *p, size_t len);
/* Returns the length of the byte order mark at @p, or 0. */
size_t redact_mark_len(const void *p, size_t len);
/* Parses @text without any such mark, and without the NULs that firmware leaves
 * after an object or an array. Returns NULL unless that is JSON without
 * repeated names. */
struct json_tree *redact_parse(const struct buf *text);
/* Returns true if that part of @text is JSON, even with repeated names. */
bool redact_can_read(const struct buf *text);

/* Returns true for the types of JSON and JSON Lines, with any parameters. */
bool redact_is_json(const char *content_type);

#endif
