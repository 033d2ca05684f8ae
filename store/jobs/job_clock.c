#include "store/jobs/job_clock.h"

#include "base/clock.h"
#include "base/threads/latch.h"

uint64_t job_clock_ms(void)
{
    return clock_mono_ms();
}

void job_clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t ms)
{
    latch_cond_wait(cond, mutex, ms);
}
