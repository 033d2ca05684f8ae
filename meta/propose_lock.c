#include "meta/propose_lock.h"

#include "meta/meta.h"
#include "meta/propose.h"

uint8_t lock_setter_option(struct meta *m, enum lock_setter setter)
{
    if (meta_format(m) < META_FORMAT_LOCK_SETTERS) {
        return LOCK_BY_UNKNOWN;
    }
    return (uint8_t)setter;
}

int lock_setter_propose_for_rule(struct meta *m, struct buf *command,
                                 struct err *err)
{
    const struct command_more more = {.lock_setter =
                                          lock_setter_option(m, LOCK_BY_RULE)};

    if (more.lock_setter != LOCK_BY_UNKNOWN) {
        command_add_more(command, 0, &more);
    }
    return propose_and_free(m, command, err);
}
