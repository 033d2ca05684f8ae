/* command_shares.h: the command that makes all servers renew the shares of the
 * root key on their drives.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_SHARES_H
#define GODWIT_META_COMMAND_SHARES_H

#include "meta/command/command.h"

/* Adds 1 to the number of renewals in the first partition. */
struct command_shares_renew {
    bool unused; /* C has no empty struct */
};
FIELD_LIST(shares_renew, {0})

#endif
