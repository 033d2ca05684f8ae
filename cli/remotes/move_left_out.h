/* move_left_out.h: finds the settings of the old store's bucket that a move
 * does not copy.
 *
 * Threads: one.
 */
#ifndef GODWIT_CLI_MOVE_LEFT_OUT_H
#define GODWIT_CLI_MOVE_LEFT_OUT_H

#include "cli/remotes/move_settings.h"

/* Adds a line to b->left_out for each such setting, and for each that cannot
 * be read. */
void move_find_left_out(const struct move_bucket *b);

#endif
