/* watches.h: the requests that wait on this server for those who trace them.
 *
 * Each watcher has a filter and a bounded queue of lines, and collects the
 * lines several times a second. A line that does not fit is only counted, so no
 * request waits for a watcher. A watch that is not collected ends by itself.
 *
 * Times are those of clock_mono_ms.
 * Threads: any.
 */
#ifndef GODWIT_GATEWAY_WATCHES_H
#define GODWIT_GATEWAY_WATCHES_H

#include <pthread.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#include "base/buf.h"

struct err;

#define WATCHES_MAX 16 /* each costs every request a comparison */
/* About 4,000 lines, which is 20,000 requests a second at the usual pace. */
#define WATCH_BYTES_MAX ((size_t)1 << 20)
/* It outlasts a round of questions in which another server times out. */
#define WATCH_LAPSE_MS 5000
#define WATCH_TEXT_MAX 255 /* more than the name of any bucket or user */

/* An empty text matches everything. */
struct watch_filter {
    char bucket[WATCH_TEXT_MAX + 1];
    char user[WATCH_TEXT_MAX + 1];
    char status[WATCH_TEXT_MAX + 1]; /* such as "403,5xx" */
    uint64_t least_us;
    bool public_routes; /* probes, metrics and the console's files, too */
};

/* What a filter is asked about. */
struct watch_facts {
    const char *bucket, *user;
    int status;
    uint64_t duration_us;
    bool is_public_route;
};

bool watch_status_is_valid(const char *list);
bool watch_filter_matches(const struct watch_filter *f,
                          const struct watch_facts *facts);

struct watch_batch {
    uint64_t queue;   /* random; it differs if the watch has begun anew */
    uint64_t matched; /* since it began, including the lines that were lost */
    struct buf lines; /* separated by commas */
};

struct watches {
    atomic_uint count;
    pthread_mutex_t mutex; /* guards the watches, and changes of @count */
    struct watch *items[WATCHES_MAX];
};

struct watches *watches_new(void);
void watches_free(struct watches *w); /* accepts NULL */

/* This is all that a request pays while nobody watches. */
static inline bool watches_any(const struct watches *w)
{
    return atomic_load_explicit(&w->count, memory_order_relaxed) > 0;
}

/* Ends the watches that have lapsed, and returns the number of the others. */
unsigned watches_count(struct watches *w, uint64_t now_ms);
/* The same, but returns whether any of the others wants such a request. */
bool watches_want(struct watches *w, const struct watch_facts *facts,
                  uint64_t now_ms);
void watches_add(struct watches *w, const struct watch_facts *facts,
                 const struct buf *line);

/* Takes what has been queued for @watcher and @filter, which together identify
 * a watch, and gives its queue @room bytes from now on. If there is no such
 * watch, it begins one and sets *@began. The caller frees @out->lines. Returns
 * ERR_LIMIT if there are too many watches. */
int watches_collect(struct watches *w, uint64_t watcher,
                    const struct watch_filter *filter, size_t room,
                    uint64_t now_ms, struct watch_batch *out, bool *began,
                    struct err *err);

#endif
