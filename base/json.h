/* json.h: looks up JSON values by their path.
 *
 * It is meant for small documents, such as those of the admin API. A path is a
 * list of names and indexes separated by dots: "drives.0.path". No tree is
 * built; every lookup scans the document.
 *
 * Source: RFC 8259.
 * Threads: any.
 */
#ifndef GODWIT_BASE_JSON_H
#define GODWIT_BASE_JSON_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define JSON_DEPTH_MAX 32

/* Returns a pointer to a value's raw text inside @json, including any quotes.
 * Returns NULL if the value is missing or if the JSON before the value is
 * malformed. */
const char *json_find(const char *json, const char *path, size_t *len);

/* Returns the unsigned integer at @path, or 0 if there is none. */
uint64_t json_u64(const char *json, const char *path);
/* Returns the unescaped string at @path, or "" if there is none. The caller
 * frees it. */
char *json_text(const char *json, const char *path);
/* Like json_text, but copies the string to @out, which has @size bytes, and
 * truncates it if necessary. */
void json_copy(const char *json, const char *path, char *out, size_t size);
/* Returns true if the string at @path equals @text. A missing string counts as
 * "", and a NULL @json counts as "{}". */
bool json_is(const char *json, const char *path, const char *text);
/* Returns true if the value at @path exists and is true. */
bool json_true(const char *json, const char *path);
/* Returns the length of the array at @path, or 0 if there is none. */
size_t json_count(const char *json, const char *path);
/* Returns the raw text of element @i of the array at @path, or NULL. */
const char *json_item(const char *json, const char *path, size_t i);
/* Returns the element after @item, or NULL after the last. Use it to walk a
 * long array in one pass. */
const char *json_next(const char *item);

#endif
