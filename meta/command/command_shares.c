#include "meta/command/command_shares.h"

#include "meta/command/command_internal.h"

void command_shares_renew(struct buf *out)
{
    command_put_head(out, COMMAND_SHARES_RENEW);
}

void decode_shares(struct decoder *d, struct command *c)
{
    (void)d;
    (void)c;
}
