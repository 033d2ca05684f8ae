/* apply_ledger.h: the one way in which a version is erased, and what keeps it
 * from coming back (command_ledger.h).
 *
 * Threads: the apply thread.
 */
#ifndef GODWIT_META_APPLY_LEDGER_H
#define GODWIT_META_APPLY_LEDGER_H

#include "meta/apply/apply_step.h"

/* The number of the next request or interim receipt. */
#define SQL_NEXT_ERASURE                                    \
    "(SELECT max(ifnull(max(id), 0),"                       \
    " (SELECT ifnull(max(erasures), 0) FROM restored)) + 1" \
    " FROM erasure)"

/* These functions work in the bucket that step_bucket has found. */

/* Sets *@erased to whether the command's replica was erased. */
int ledger_has_replica(struct step *s, bool *erased);

/* Call it before @v, the @i-th item of the command, is removed. If an older
 * version would become current, a new delete marker prevents that. If @v is the
 * marker that prevents it, *@stays is set. */
int ledger_hide_older(struct step *s, uint64_t bucket,
                      const struct command_bytes *key, struct version_row *v,
                      uint32_t i, bool *stays);

/* Records that @item is erased. @removed is its row if the command has removed
 * it, and otherwise NULL. */
int ledger_note(struct step *s, uint64_t bucket,
                const struct command_doomed *item,
                const struct version_row *removed);

/* Reads the version that a request has selected. @v->there is false if it is
 * gone, or another one has taken its name. */
int erase_find(struct step *s, uint64_t bucket,
               const struct command_erased *item, struct version_row *v);
/* Adds @w to the versions for which @request waits, or updates its locks. */
int erase_wait_for(struct step *s, uint64_t request,
                   const struct command_waiting *w);

#endif
