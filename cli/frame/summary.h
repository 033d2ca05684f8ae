/* summary.h: keeps a long report readable on a terminal.
 *
 * A command sorts its rows into kinds, such as "overdue devices". A terminal
 * gets the first rows of each kind and a count of the others, so that a common
 * kind cannot hide a rare one. Pipes and files get every row.
 *
 * Never use it for --json, or for rows that the user cannot ask for again.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_SUMMARY_H
#define GODWIT_CLI_SUMMARY_H

#include <stdbool.h>

#define SUMMARY_ROWS_MAX 200 /* of one kind: a few screens */
#define SUMMARY_HINT "To see all, use --json or a pipe such as | less.\n"

/* Returns true if reports are shortened. */
bool summary_is_on(void);

/* Counts a row, and returns true if the caller is to print it. @kind is in
 * the plural. */
bool summary_shows(const char *kind);
/* The same for a row that is never worth its line in a shortened report. */
bool summary_shows_minor(const char *kind);

/* Prints how many rows of each kind were left out, and forgets all counts. */
void summary_end(void);

#endif
