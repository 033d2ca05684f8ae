/* help.h: describes a command, as text for --help and as roff for the man page.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_HELP_H
#define GODWIT_CLI_HELP_H

#include <stdio.h>

struct buf;
struct cli_command;
struct cli_verb;

/* Prints "usage: godwit NAME ...", with a line for each form. */
void help_print_forms(FILE *out, const struct cli_command *c);

/* Prints the help of the verb @v, or of the command if @v is NULL. For a
 * command with verbs, that is an overview. It still has a line for each form
 * and each option, because programs look there for what a build supports. */
void help_print(const struct cli_command *c, const struct cli_verb *v);

/* Prints an empty line, and the level of the verb @v, or of the command if @v
 * is NULL. help_print does that itself. */
void help_print_level(const struct cli_command *c, const struct cli_verb *v);

/* Describes the common options, which the help of a verb only names. */
void help_print_common(void);

/* Appends the command's section of the man page. */
void help_man(const struct cli_command *c, struct buf *out);

#endif
