/* syntax.h: a command's verbs, and the options that belong to each.
 *
 * The help, the man page, completion and the reference all ask here. A verb
 * refuses the options of the others.
 *
 * In a command with verbs, an option's help has a line for each meaning, which
 * begins with the verbs that it holds for:
 *
 *     "restore, recover: move the catalogue aside.\n"
 *     "resume: give up small objects."
 *
 * A line that begins with a capital letter names no verbs. It holds for the
 * command's forms without a verb, or for all verbs if there are no such forms.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_CLI_SYNTAX_H
#define GODWIT_CLI_SYNTAX_H

#include <stdbool.h>

#include "cli/frame/cli.h"

struct err;

#define SYNTAX_NAME_SIZE 32

#define SYNTAX_EACH_VERB(v, c)                                                 \
    for (const struct cli_verb *v = (c)->verbs; v != NULL && v->usage != NULL; \
         v++)
#define SYNTAX_EACH_OPTION(r, c)                                               \
    for (const struct config_row *r = (c)->table; r != NULL && r->key != NULL; \
         r++)

/* Returns all forms of @c, separated by " | ". The caller frees them. */
char *syntax_usage(const struct cli_command *c);

/* Writes the verb's name, such as "ls" or "target add", and returns @out. */
char *syntax_verb_name(const struct cli_verb *v, char out[SYNTAX_NAME_SIZE]);

/* Returns the verb that the @count @words after the command's name select, or
 * NULL. The words may include options and their values. */
const struct cli_verb *syntax_find_verb(const struct cli_command *c,
                                        char *const *words, int count);

/* Returns the option that "NAME", "no-NAME" or "NAME=VALUE" sets after its
 * dashes, or NULL. */
const struct config_row *syntax_option(const struct cli_command *c,
                                       const char *text);

/* Returns true for --json, --data and the options that find the server, unless
 * the command gives them a meaning of its own. */
bool syntax_is_common(const struct config_row *option);

/* Returns what @option means with the verb @v, or without a verb if @v is NULL.
 * Returns NULL if it means nothing there. The caller frees the text. */
char *syntax_meaning(const struct cli_command *c, const struct cli_verb *v,
                     const struct config_row *option);

/* Returns the verbs that the help of @option names, such as "add, set", or "".
 * The caller frees them. */
char *syntax_verbs_of(const struct config_row *option);

/* Returns ERR_BAD_INPUT if an option among the @count @words after the
 * command's name means nothing with the verb that they select. */
[[nodiscard]] int syntax_check_options(const struct cli_command *c,
                                       char *const *words, int count,
                                       struct err *err);

#endif
