/* lane.h: per-thread copies of state that every request uses.
 *
 * A lock or counter that every request touches is slow on a machine with many
 * cores, even if no thread has to wait, because its cache line moves between
 * the cores. Such state is therefore kept in LANES copies. A thread's "lane" is
 * the index of the copy that it uses. Each HTTP I/O loop has its own lane; all
 * other threads share lane 0.
 *
 * Cached users, bucket policies and signing keys are kept per lane, as are the
 * connections to the catalogue. After a change, each loop therefore reloads its
 * own copy. Each copy still has a lock, which is cheap as long as only one
 * thread takes it.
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
