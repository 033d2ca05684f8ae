/* propose.h: proposes a command in one call (meta/meta.h).
 *
 * Threads: any. Only propose_later does not wait.
 */
#ifndef GODWIT_META_PROPOSE_H
#define GODWIT_META_PROPOSE_H

#include "meta/command/command.h"

struct meta;

/* A proposal of another server reaches the leader within this time. It is twice
 * the time after which that server gives up. */
#define META_ARRIVAL_MS 30000

/* Proposes the command NAME with these members, and returns its status:
 *
 *     rc = PROPOSE(m, err, BUCKET_DELETE, .bucket = bytes_of("photos"));
 */
#define PROPOSE(m, err, NAME, ...)    \
    propose_fields(m, COMMAND_##NAME, \
                   &(const command_struct_##NAME){__VA_ARGS__}, err)
/* @fields is the struct of @type. */
int propose_fields(struct meta *m, enum command_type type, const void *fields,
                   struct err *err);
/* Like meta_propose_wait, but it also frees @command. */
int propose_and_free(struct meta *m, struct buf *command, struct err *err);
/* Proposes a command whose fate does not matter, and leaves @command empty. */
void propose_later(struct meta *m, struct buf *command);

#endif
