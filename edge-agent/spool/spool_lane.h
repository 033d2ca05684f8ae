/* spool_lane.h: replaces many small objects by one, atomically.
 *
 * Readings must be durable when they are acknowledged, long before the object
 * that gathers them is complete. So they are first written as pieces: objects
 * with the number of a lane. While the lane is open, its pieces are withheld
 * from delivery. Then a whole, which has the content of them all, replaces
 * them. If that fails, or if the agent dies first, the pieces are released and
 * delivered as they are.
 *
 * The cursor decides between the two. It names each lane's last whole: earlier
 * pieces are replaced, and later wholes are void. A lane is not opened again
 * while it has pieces.
 *
 * If a slot of the cursor is invalid, undamaged wholes that are newer than the
 * other slot count, too. A lane is not opened again until the cursor's "done"
 * is past its void wholes.
 *
 * A mark identifies an MQTT message: its u16 packet identifier, and a u32 that
 * is the CRC32C of its bytes plus 0x9e3779b9 times that of its topic. Pieces
 * and wholes have the marks of their messages among the last 1,024 at the end
 * of their metadata, in runs: u8 count, u16 first identifier, and the u32 of
 * each message.
 *
 * Threads: the agent's loop.
 */
#ifndef GODWIT_EDGE_SPOOL_LANE_H
#define GODWIT_EDGE_SPOOL_LANE_H

#include <stdbool.h>
#include <stdint.h>

struct err;
struct spool;

/* Call before writing gathered readings, which release 0.1.0 would misread. It
 * makes sure that they go into segments that that release refuses. Fails as
 * spool_commit does. */
int spool_lanes_begin(struct spool *s, struct err *err);

/* Opens a lane and returns its number, or 0 if none is free. */
uint8_t spool_lane_open(struct spool *s);
/* Returns false if a piece may have been lost to a failed write. No whole may
 * be written then, because the piece's senders will repeat their readings. */
bool spool_lane_intact(const struct spool *s, uint8_t lane);
/* Closes a lane. @whole_id is the object that was ended last, or 0 to release
 * the pieces. A whole is committed, and the cursor is saved; if either fails,
 * the pieces are released instead. */
void spool_lane_close(struct spool *s, uint8_t lane, uint64_t whole_id);

/* Returns true if withheld objects were released since the last call. */
bool spool_lane_released(struct spool *s);

#endif
