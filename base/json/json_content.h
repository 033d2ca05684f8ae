/* json_content.h: parses JSON that is a user's data, such as a reading.
 *
 * Such data may have \u0000 in its strings, which a C string cannot hold. The
 * tree has the visible sign for NUL in its place, so that no name or value is
 * cut short. Whoever passes a value on takes its raw form, which is exact.
 * Never use this for a document that configures something or grants access.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_JSON_JSON_CONTENT_H
#define GODWIT_BASE_JSON_JSON_CONTENT_H

#include "base/json/json_tree.h"

#define JSON_CONTENT_NUL "\u2400"

/* Is as strict as json_tree_read_large in all else. */
int json_content_read(const void *p, size_t len, size_t nodes_max,
                      struct json_tree **out, struct err *err);
/* Also accepts a name that an object repeats. The tree has every occurrence,
 * so the caller must visit them all, and not look a member up by its name. */
int json_content_read_repeats(const void *p, size_t len, struct json_tree **out,
                              struct err *err);

#endif
