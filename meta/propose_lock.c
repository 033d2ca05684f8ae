#include "meta/propose_lock.h"

#include "meta/propose.h"
#include "meta/tables/replication/lock_setter.h"

int lock_setter_propose_for_rule(struct meta *m, struct buf *command,
                                 struct err *err)
{
    command_add_more(command, 0,
                     &(struct command_more){.lock_setter = LOCK_BY_RULE});
    return propose_and_free(m, command, err);
}
