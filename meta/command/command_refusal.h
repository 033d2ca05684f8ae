/* command_refusal.h: words the status with which a command was refused.
 *
 * Only the status travels from the leader, so the server that proposed the
 * command names the limit that it has met.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_REFUSAL_H
#define GODWIT_META_COMMAND_REFUSAL_H

#include <stddef.h>

struct err;

/* Sets @err for the encoded @command and its @status, which is not 0. */
void command_refusal(const void *command, size_t len, int status,
                     struct err *err);

#endif
