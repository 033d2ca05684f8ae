/* apply_syntax.h: finds and locates mistakes in the form of the file of `godwit
 * apply`.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_APPLY_SYNTAX_H
#define GODWIT_CLI_APPLY_SYNTAX_H

#include "base/json/json_tree.h"

struct err;

#define EACH(n, parent)                                                 \
    for (const struct json_node *n = (parent) != NULL ? (parent)->first \
                                                      : NULL;           \
         n != NULL; n = n->next)

/* Follows the path with which @text begins, such as "rules[1].name: ...". */
const struct json_node *apply_follow(const struct json_node *n,
                                     const char *text);
/* Each of @members is a name after a mark for a value that it may have: '{',
 * '[', '"', or '?' for a string or a boolean. */
int apply_check_shape(const struct json_node *n, const char *const *members,
                      struct err *err);
/* Returns what people have written in the place of JSON, or NULL. */
const char *apply_other_syntax(const char *text);

#endif
