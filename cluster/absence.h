/* absence.h: keeps in the catalogue how long each drive has been absent, so
 * that --repair-after adds up over restarts and changes of leader.
 *
 * Only time in which a planner has watched the drive counts, because a store
 * that was switched off says nothing about its drives. A drive that answers
 * starts again at zero. Times are rounded down to a step, which limits the
 * writes; a restart therefore loses less than one step.
 *
 * The record is the byte 1, and for each absent drive its id (u16) and the
 * milliseconds (u64). If more drives are absent than fit, the times are kept
 * only in memory.
 *
 * Threads: the planner's; absence_keep may wait for the catalogue.
 */
#ifndef GODWIT_CLUSTER_ABSENCE_H
#define GODWIT_CLUSTER_ABSENCE_H

#include <stdbool.h>
#include <stdint.h>

#include "base/buf.h"

struct meta;
struct plan_drives;

/* It starts zeroed. */
struct absence {
    bool loaded;
    struct buf stored; /* the record in the catalogue */
};

/* Call it after each look at the drives @p. The first call adds the recorded
 * times to @p, and every call records what has changed. After an error, the
 * next call tries again. */
void absence_keep(struct absence *a, struct meta *m, struct plan_drives *p,
                  uint64_t grace_ms, uint64_t now_ms);
/* Frees @a, and makes the next absence_keep read the record again. */
void absence_forget(struct absence *a);

#endif
