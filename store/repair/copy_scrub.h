/* copy_scrub.h: compares this server's copy of the catalogue with the others'.
 *
 * A write that a disk has lost leaves a page with a good checksum, so only
 * another copy can show it. A *pass* goes through all tables and indexes of a
 * partition, one slice at a time (copy_poll.h). Each server judges only its own
 * copy:
 *
 *     agreed     the pass goes on, and the alarm ends
 *     unsure     the pass waits at this slice
 *     disputed   the same, with the alarm, which pauses the job "orphans"
 *     outvoted   the alarm is raised, and the server asks for its turn
 *                (replace_turn.h). It fetches the copy of one of the majority,
 *                and takes that if it passes the checks of `godwit verify`.
 *                Otherwise the pass waits at this slice.
 *
 * A fetched copy is confirmed (copy_vote.h) by one whole pass.
 *
 * Threads: the job's; calls block.
 */
#ifndef GODWIT_STORE_COPY_SCRUB_H
#define GODWIT_STORE_COPY_SCRUB_H

#include <stdint.h>

struct copy_scrub;
struct job;
struct store;

/* The passes that a stop of the server has interrupted count as waiting. The
 * job rests a millisecond for each @bytes_per_ms that it has compared. */
struct copy_scrub *copy_scrub_new(struct store *store, struct job *job,
                                  uint64_t bytes_per_ms);
void copy_scrub_free(struct copy_scrub *c);

/* Goes on with the passes that wait. */
void copy_scrub_resume(struct copy_scrub *c);
/* Does the same, and then makes a whole pass wherever none waits. */
void copy_scrub_run(struct copy_scrub *c);
/* Returns after how many milliseconds copy_scrub_resume is due, or UINT64_MAX
 * if no pass waits. */
uint64_t copy_scrub_rest_ms(const struct copy_scrub *c);

#endif
