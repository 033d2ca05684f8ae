/* job_clock.c: a clock of the background jobs that a test can advance.
 *
 * It takes the place of store/jobs/job_clock.c in godwit-advancing.
 * GODWIT_TEST_JOB_CLOCK names a file with one uint64: the milliseconds by which
 * this clock is ahead. The file is mapped, so a write to it reaches a running
 * server.
 */
#include "store/jobs/job_clock.h"

#include <fcntl.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <unistd.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/number.h"
#include "base/threads/latch.h"

/* Nothing signals a write to the file, so a waiting job looks this often. */
#define LOOK_MS 100

static _Atomic uint64_t none;
static _Atomic uint64_t *ahead_ms = &none;

__attribute__((constructor)) static void map_file(void)
{
    const char *path = getenv("GODWIT_TEST_JOB_CLOCK");
    void *map;
    int fd;

    if (path == NULL) {
        return;
    }
    fd = open(path, O_RDONLY | O_CLOEXEC);
    CHECK(fd >= 0);
    map = mmap(NULL, sizeof *ahead_ms, PROT_READ, MAP_SHARED, fd, 0);
    CHECK(map != MAP_FAILED);
    close(fd);
    ahead_ms = map;
}

uint64_t job_clock_ms(void)
{
    return clock_mono_ms() + atomic_load(ahead_ms);
}

void job_clock_wait(pthread_cond_t *cond, pthread_mutex_t *mutex, uint64_t ms)
{
    latch_cond_wait(cond, mutex, smaller_u64(ms, LOOK_MS));
}
