#include "store/health/request_watch.h"

#include <sys/param.h>

/* A client that sends one request at a time may need a time-out for each
 * failure. Failures that are further apart than this are unrelated. */
#define FAILURE_GAP_MS 120000

static bool is_recent(const struct request_span *s, uint64_t now_ms,
                      uint64_t age_max_ms)
{
    return s->has_begun && now_ms <= s->last_ms + age_max_ms;
}

/* Returns true if the span begins anew. */
static bool extend(struct request_span *s, uint64_t now_ms, uint64_t gap_max_ms)
{
    if (!is_recent(s, now_ms, gap_max_ms)) {
        *s = (struct request_span){true, now_ms, now_ms};
        return true;
    }
    /* Threads read the clock before they get the mutex. */
    s->last_ms = MAX(s->last_ms, now_ms);
    return false;
}

static void add_object(struct request_watch *w, uint32_t object)
{
    for (unsigned i = 0; i < w->object_count; i++) {
        if (w->objects[i] == object) {
            return;
        }
    }
    if (w->object_count < REQUEST_WATCH_OBJECTS) {
        w->objects[w->object_count++] = object;
    }
}

void request_watch_reset(struct request_watch *w)
{
    if (!atomic_load_explicit(&w->is_troubled, memory_order_relaxed)) {
        return;
    }
    pthread_mutex_lock(&w->mutex);
    w->failures = w->waits = (struct request_span){0};
    atomic_store(&w->is_troubled, false);
    pthread_mutex_unlock(&w->mutex);
}

void request_watch_progress(struct request_watch *w)
{
    pthread_mutex_lock(&w->mutex);
    w->waits = (struct request_span){0};
    pthread_mutex_unlock(&w->mutex);
}

void request_watch_failure(struct request_watch *w, uint32_t object,
                           uint64_t now_ms)
{
    pthread_mutex_lock(&w->mutex);
    if (extend(&w->failures, now_ms, FAILURE_GAP_MS)) {
        w->object_count = 0;
    }
    /* Requests that time out have been failing since they began to wait. */
    if (is_recent(&w->waits, now_ms, REQUEST_WATCH_WAIT_MS)) {
        w->failures.first_ms = MIN(w->failures.first_ms, w->waits.first_ms);
    }
    add_object(w, object);
    atomic_store(&w->is_troubled, true);
    pthread_mutex_unlock(&w->mutex);
}

void request_watch_wait(struct request_watch *w, uint64_t now_ms)
{
    pthread_mutex_lock(&w->mutex);
    extend(&w->waits, now_ms, REQUEST_WATCH_WAIT_MS);
    atomic_store(&w->is_troubled, true);
    pthread_mutex_unlock(&w->mutex);
}

struct request_record request_watch_read(struct request_watch *w,
                                         uint64_t now_ms)
{
    struct request_record r = {0};

    pthread_mutex_lock(&w->mutex);
    if (is_recent(&w->failures, now_ms, REQUEST_WATCH_FAILURE_MS) &&
        w->object_count == REQUEST_WATCH_OBJECTS) {
        r.failing_ms = w->failures.last_ms - w->failures.first_ms;
    }
    if (is_recent(&w->waits, now_ms, REQUEST_WATCH_WAIT_MS)) {
        r.waiting_ms = w->waits.last_ms - w->waits.first_ms;
    }
    pthread_mutex_unlock(&w->mutex);
    return r;
}
