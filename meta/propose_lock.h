/* propose_lock.h: names a rule as the setter in a command that sets a lock.
 *
 * Threads: any.
 */
#ifndef GODWIT_META_PROPOSE_LOCK_H
#define GODWIT_META_PROPOSE_LOCK_H

struct buf;
struct err;
struct meta;

/* Proposes and frees @command, which is an OWED_LOCK or OWED_LOCKS. */
int lock_setter_propose_for_rule(struct meta *m, struct buf *command,
                                 struct err *err);

#endif
