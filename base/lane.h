/* lane.h: per-thread copies of state that every request uses.
 *
 * A lock or counter that every request touches is slow on many cores even
 * without waiting, because its cache line moves between them. Such state
 * therefore has LANES copies, and a thread's lane is the index of the copy that
 * it uses. Each HTTP I/O loop has its own lane; all other threads share lane 0.
 * Users, bucket policies, signing keys and catalogue connections are kept this
 * way, so each loop reads them again after a change. A lane's state still has a
 * lock, which is cheap while only one thread takes it.
 *
 * Threads: any.
 */
#ifndef GODWIT_BASE_LANE_H
#define GODWIT_BASE_LANE_H

#define LANES 33 /* further loops share lanes */

/* Gives the calling thread a lane of its own. */
void lane_take(void);
/* Returns the calling thread's lane, a number below LANES. */
unsigned lane_of_thread(void);

#endif
