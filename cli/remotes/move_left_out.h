/* move_left_out.h: finds the settings of the old store's bucket that a move
 * does not copy.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_LEFT_OUT_H
#define GODWIT_CLI_MOVE_LEFT_OUT_H

#include "cli/remotes/move_settings.h"

struct json_node;

/* Adds a line to b->left_out for each such setting, and for each that cannot
 * be read.
 * @usage is the list of that name of an old Godwit, or NULL. */
void move_find_left_out(const struct move_bucket *b,
                        const struct json_node *usage);

#endif
