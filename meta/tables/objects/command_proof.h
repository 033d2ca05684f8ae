/* command_proof.h: the command that records how far the chunks of a partition
 * are proved. The catalogue treats that state as opaque bytes, which
 * store/repair/proof_pass.h describes.
 *
 * Pure functions. Threads: any.
 */
#ifndef GODWIT_META_COMMAND_PROOF_H
#define GODWIT_META_COMMAND_PROOF_H

#include "meta/command/command.h"

/* The state is rewritten often, so it stays small. */
#define META_PROOF_STATE_MAX 4096

/* Replaces the state of the walk @kind in the partition to which the command is
 * proposed. It needs no condition, because each state is true by itself: a late
 * command of a former leader only makes the walk repeat some work. */
struct command_proof_set {
    uint8_t kind;
    struct command_bytes state;
};
FIELD_LIST(proof_set, FIELD_U8(kind, 0, UINT8_MAX),
           FIELD_BLOB(state, 1, META_PROOF_STATE_MAX))

#endif
