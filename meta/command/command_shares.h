/* command_shares.h: the command that makes all servers renew the shares of the
 * root key on their drives.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_SHARES_H
#define GODWIT_META_COMMAND_SHARES_H

struct buf;

/* Adds 1 to the number of renewals in the first partition. */
void command_shares_renew(struct buf *out);

#endif
