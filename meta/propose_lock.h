/* propose_lock.h: names the setter in a command that sets or ends a lock.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_PROPOSE_LOCK_H
#define GODWIT_META_PROPOSE_LOCK_H

#include <stdint.h>

#include "meta/tables/replication/lock_setter.h"

struct buf;
struct err;
struct meta;

/* Returns @setter, or LOCK_BY_UNKNOWN until all servers are upgraded. */
uint8_t lock_setter_option(struct meta *m, enum lock_setter setter);
/* Proposes and frees @command, which is an OWED_LOCK or OWED_LOCKS. */
int lock_setter_propose_for_rule(struct meta *m, struct buf *command,
                                 struct err *err);

#endif
