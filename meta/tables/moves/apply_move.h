/* apply_move.h: the table gone (meta/tables/moves/command_move.h).
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_MOVE_H
#define GODWIT_META_APPLY_MOVE_H

#include "meta/apply/apply_step.h"

/* Records that the command deletes the version @which of @key, if the bucket is
 * being moved in. @which is its name or META_VERSION_NULL. @modified_ms is its
 * time, or 0 if it is not here. */
int move_note_gone(struct step *s, uint64_t bucket,
                   const struct command_bytes *key, uint64_t which,
                   uint64_t modified_ms);
/* Sets *@gone to whether the command moves in a version whose deletion is
 * recorded. Sets a status if its proposer has not seen all erasures. */
int move_is_gone(struct step *s, uint64_t bucket, bool *gone);
/* Removes all rows of a bucket. */
int move_forget(struct step *s, uint64_t bucket);

#endif
