/* spool_trim.h: gives back the disk space that a past backlog took.
 *
 * A new segment must be zeroed, which wears the flash. So the spool keeps as
 * many as it has needed lately, and a daily backlog costs no further writes.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_TRIM_H
#define GODWIT_EDGE_SPOOL_TRIM_H

#include <stdint.h>

#include "base/units.h"

struct err;
struct spool;

#define SPOOL_TRIM_MS (25 * HOUR_MS) /* a daily cycle fits into this */

/* Call this often, with a clock that never steps. Once in SPOOL_TRIM_MS, at a
 * moment when the spool is empty, it removes the segments that were not needed
 * in that time. It returns the errors of the disk. */
int spool_trim(struct spool *s, uint64_t now_ms, struct err *err);

#endif
