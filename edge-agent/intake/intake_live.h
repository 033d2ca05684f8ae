/* intake_live.h: gives the newest gathered lines to whoever follows them.
 *
 * A live piece (fleet/live.h) has lines of an open group that are durable, and
 * that have not been taken yet. It is sealed anew from the group's memory. So a
 * slow link gets fewer and larger pieces, and nothing queues up for it.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_INTAKE_LIVE_H
#define GODWIT_EDGE_INTAKE_LIVE_H

#include "edge-agent/intake/intake.h"

/* Of a piece's lines. A longer line reaches followers only with its object. */
constexpr size_t INTAKE_LIVE_PIECE_MAX = 32 * 1024;
/* If more of a group's lines have not been taken, the oldest are left out. */
constexpr size_t INTAKE_LIVE_LAG_MAX = 64 * 1024;

/* Gets a piece, which it borrows. Returns false if it has no room for another.
 */
typedef bool intake_live_fn(void *arg, const struct intake_what *what,
                            const struct buf *sealed);

/* Returns true if the rules may gather readings. */
[[nodiscard]] bool intake_live_is_possible(const struct intake *in);
/* Makes the lines of the open groups count as not taken. */
void intake_live_rewind(struct intake *in);
/* Passes pieces to @fn until none is left or it has no room. */
void intake_live_take(struct intake *in, intake_live_fn *fn, void *arg);

#endif
