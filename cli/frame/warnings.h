/* warnings.h: prints a command's warnings, its own and the server's.
 *
 * Threads: any may show a warning; one collects them.
 */
#ifndef GODWIT_CLI_WARNINGS_H
#define GODWIT_CLI_WARNINGS_H

struct buf;
struct json_node;

/* Prints a line that begins with "warning: " on standard error. Its text may
 * come from anybody, because a terminal gets no control character of it. */
void warnings_print(const char *format, ...)
    __attribute__((format(printf, 1, 2)));
/* The same, but the line begins with "godwit COMMAND: ". */
void warnings_print_as(const char *command, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

/* Prints the server's @text, unless it is empty or was printed before. A
 * dry run, its slices and the change itself all repeat their warnings. */
void warnings_show(const char *text);
/* The same for each of @lines. */
void warnings_show_lines(const struct buf *lines);
/* Shows the "notices" of an answer. Every request of answer.h does that. */
void warnings_show_answer(const struct json_node *root);
/* From now on, appends warnings to @lines instead of printing them. It keeps
 * @lines until it is called with NULL. */
void warnings_collect(struct buf *lines);

#endif
