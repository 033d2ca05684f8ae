/* erase_preview.h: what an erasure would take, said before it is ordered.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_ERASE_PREVIEW_H
#define GODWIT_CLI_ERASE_PREVIEW_H

#include <stdbool.h>

struct cli_options;
struct err;
struct seal_names;

#define ERASE_PAIRS_MAX 24 /* names and values, and the NULL after them */

struct erase_selection {
    const struct cli_options *options;
    const char *const *pairs; /* the query of the erasure */
    const char *target;       /* as it was typed */
    const char *key;          /* or the prefix; "" for the whole bucket */
    bool is_prefix;           /* or a pattern */
    bool is_pattern;
    const char *field;              /* of --subject FIELD=VALUE, or NULL */
    const struct seal_names *names; /* of --names, or NULL */
};

/* Prints the result of a dry run, with the first names. */
int erase_preview(const struct erase_selection *s, struct err *err);

/* Warns of a selection that matches nothing, or more or less than a folder.
 * Returns an error if it is surely a mistake, or if the user at a terminal does
 * not confirm it. */
int erase_look_first(const struct erase_selection *s, struct err *err);

#endif
