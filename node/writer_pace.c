#include "node/writer_pace.h"

#include <pthread.h>
#include <sys/param.h>

#include "base/check.h"
#include "base/clock.h"

static pthread_mutex_t mutex = PTHREAD_MUTEX_INITIALIZER; /* innermost */
static struct list_node writing = {&writing, &writing};

uint64_t writer_pace_wait_ms(const struct writer_facts *facts)
{
    bool is_busy = facts->chunks > 1 && facts->waiting_bytes > 0;
    uint64_t behind_others_us =
        facts->batch_us * facts->other_writers / (facts->other_writers + 1);

    if (!is_busy || facts->waiting_bytes >= WRITER_PACE_ENOUGH_BYTES) {
        return 0;
    }
    return MIN(behind_others_us / 1000, WRITER_PACE_WAIT_MS_MAX);
}

void writer_pace_begin(struct writer_pace *pace, uint64_t file_system)
{
    pace->file_system = file_system;
    pace->began_us = clock_mono_us();
    pthread_mutex_lock(&mutex);
    list_push(&writing, &pace->node);
    pthread_mutex_unlock(&mutex);
}

void writer_pace_end(struct writer_pace *pace, struct writer_facts *facts)
{
    uint64_t took_us = clock_mono_us() - pace->began_us;

    pace->batch_us = (pace->batch_us * 7 + took_us) / 8;
    facts->batch_us = pace->batch_us;
    facts->other_writers = 0;
    pthread_mutex_lock(&mutex);
    CHECK(!list_empty(&writing));
    list_remove(&pace->node);
    LIST_EACH (node, &writing) {
        const struct writer_pace *other =
            LIST_OF(node, struct writer_pace, node);
        facts->other_writers +=
            pace->file_system != 0 && other->file_system == pace->file_system;
    }
    pthread_mutex_unlock(&mutex);
}
