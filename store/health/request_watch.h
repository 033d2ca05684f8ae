/* request_watch.h: measures for how long one kind of request has only failed or
 * waited. One success ends both, so a server that is merely busy, or that has
 * some bad objects, shows neither.
 *
 * Times are those of clock_mono_ms.
 *
 * Threads: any. While all is well, a success costs one read of a flag.
 */
#ifndef GODWIT_STORE_REQUEST_WATCH_H
#define GODWIT_STORE_REQUEST_WATCH_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

/* The failures of fewer objects may be the fault of those objects. */
#define REQUEST_WATCH_OBJECTS 3
/* When clients give up, no success shows that the cause has ended. So failures
 * are reported only for this long after the last one. */
#define REQUEST_WATCH_FAILURE_MS 30000
/* A wait has ended unless it is noted again within this time. */
#define REQUEST_WATCH_WAIT_MS 2500

struct request_record {
    uint64_t failing_ms; /* from the first failure to the last */
    uint64_t waiting_ms;
};

struct request_span {
    bool has_begun;
    uint64_t first_ms, last_ms;
};

struct request_watch {
    atomic_bool is_troubled;
    pthread_mutex_t mutex; /* guards the rest */
    struct request_span failures, waits;
    uint32_t objects[REQUEST_WATCH_OBJECTS];
    unsigned object_count;
};

#define REQUEST_WATCH_INIT                 \
    {                                      \
        .mutex = PTHREAD_MUTEX_INITIALIZER \
    }

/* Forgets all failures and waits. */
void request_watch_reset(struct request_watch *w);
/* Forgets the waits, because a transfer has advanced. */
void request_watch_progress(struct request_watch *w);
/* @object is a hash of what the request names. */
void request_watch_failure(struct request_watch *w, uint32_t object,
                           uint64_t now_ms);
void request_watch_wait(struct request_watch *w, uint64_t now_ms);
struct request_record request_watch_read(struct request_watch *w,
                                         uint64_t now_ms);

#endif
