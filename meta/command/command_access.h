/* command_access.h: which commands change how requests are authorized.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_ACCESS_H
#define GODWIT_META_COMMAND_ACCESS_H

#include <stdbool.h>

#include "meta/command/command.h"

/* Returns true if a client can grant or withdraw access with a command of
 * @type. */
bool command_access_changes(enum command_type type);

#endif
