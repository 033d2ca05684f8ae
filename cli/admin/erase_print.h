/* erase_print.h: the words for the server's answers about erasures.
 *
 * Threads: the main thread.
 */
#ifndef GODWIT_CLI_ERASE_PRINT_H
#define GODWIT_CLI_ERASE_PRINT_H

#include <stdio.h>

struct json_node;

/* Prints what the erasure or receipt @e selects. */
void erase_print_target(const struct json_node *e);
/* Returns the clause that says which step of @e is outstanding. */
const char *erase_what_waits(const struct json_node *e);
/* Says what an erasure has not reached. Keys are quoted, so that they stay
 * text. */
void erase_print_left(const struct json_node *json, FILE *to);
void erase_print_list(const struct json_node *json);

#endif
