/* command_refusal.h: words the status with which a command was refused.
 *
 * Only numbers travel from the leader, so the server that proposed the
 * command names the limit that it has met.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_COMMAND_REFUSAL_H
#define GODWIT_META_COMMAND_REFUSAL_H

#include <stddef.h>
#include <stdint.h>

struct err;

/* Sets @err for the encoded @command and the @status and @body of its answer.
 */
void command_refusal_explain(const void *command, size_t len, int status,
                             uint64_t body, struct err *err);

#endif
