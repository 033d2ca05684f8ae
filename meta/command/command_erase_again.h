/* command_erase_again.h: gives a restored catalogue an erasure request that it
 * has lost.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_ERASE_AGAIN_H
#define GODWIT_META_COMMAND_ERASE_AGAIN_H

#include "meta/command/command.h"

enum erase_again_mode {
    ERASE_AGAIN_RUN = 1, /* the job "eraser" takes it up at once */
    ERASE_AGAIN_BLOCKED, /* it does so when deletion is not paused */
    ERASE_AGAIN_LISTED,  /* it never does; the proposer names the versions */
};

/* Adds the request @e under its old number @request, to the partition to which
 * the command is proposed. Propose it to the first partition last. If it was
 * made after the backup, it covers all versions that came from the backup, and
 * otherwise those from before @created_ms. ERR_EXISTS if the number is used. */
void command_erase_again(struct buf *out, uint64_t request,
                         enum erase_again_mode mode,
                         const struct command_erase *e, uint64_t created_ms);

#endif
