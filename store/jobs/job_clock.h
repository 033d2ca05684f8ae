/* job_clock.h: the clock by which background jobs plan their work.
 *
 * Periodic work and retries go by this clock. Safeguards never do: a delay that
 * protects data or limits a rate goes by base/clock.h or by the store's time.
 *
 * In every released program this is the monotonic clock. The test program
 * godwit-advancing is linked with tests/rig/job_clock.c instead.
 *
 * Threads: any.
 */
#ifndef GODWIT_STORE_JOB_CLOCK_H
#define GODWIT_STORE_JOB_CLOCK_H

#include <pthread.h>
#include <stdint.h>

uint64_t job_clock_ms(void);
/* Like latch_cond_wait, for at most @ms of this clock. */
void job_clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t ms);

#endif
