/* redact.h: members of a JSON object are left out.
 *
 * A name is a path from the top: "a.b" is the member "b" of "a", or of each
 * item if "a" is an array. It is also a member that is itself called "a.b".
 * Names are compared as they are meant ("g\u0070s" is "gps"). All else stays as
 * it came, to the byte, except for blanks in the objects and arrays that lose
 * something.
 *
 * Threads: any.
 */
#ifndef GODWIT_EDGE_REDACT_H
#define GODWIT_EDGE_REDACT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct buf;
struct config_list;
struct err;
struct json_tree;

#define BYTE_ORDER_MARK "\xef\xbb\xbf"

/* Append @json without the members of these names. What is no object has no
 * members, and comes as it is. Other names may be repeated.
 * ERR_BAD_INPUT: it is no JSON, or repeats one of these names; ERR_LIMIT: too
 * deep or too many values (base/json/json_tree.h). */
int redact_json(const void *json, size_t len, const struct config_list *names,
                struct buf *out, struct err *err);

/* Returns the length of the byte order mark at @p, or 0. */
size_t redact_mark_len(const void *p, size_t len);
/* Parses @text after any such mark. Returns NULL unless that is JSON without
 * repeated names. */
struct json_tree *redact_parse(const struct buf *text);
/* Returns true if @text is JSON after any such mark, even with repeated names.
 */
bool redact_can_read(const struct buf *text);

/* Returns true for the types of JSON and JSON Lines, with any parameters. */
bool redact_is_json(const char *content_type);

#endif
