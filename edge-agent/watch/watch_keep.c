#include "edge-agent/watch/watch_keep.h"

#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_queue.h"
#include "edge-agent/watch/watch_tree.h"
#include "edge-agent/watch/watch_writing.h"

static char *key_of(const struct watch_keep *k, unsigned root, const char *name,
                    const struct stat *st)
{
    char *path = watch_file_own_name(name, st);
    char *key = mem_printf("%s%s%s", k->place, k->names[root].below, path);

    free(path);
    return key;
}

bool watch_keep_covers(const struct watch_keep *k, unsigned root,
                       const char *name, const struct stat *st)
{
    char *key;
    bool covers;

    if (!ring_in_use(intake_ring(k->intake))) {
        return false;
    }
    key = key_of(k, root, name, st);
    covers = intake_keep_rule(k->intake, key, strlen(key)) >= 0;
    free(key);
    return covers;
}

static bool was_observed(const struct watch_keep *k, const struct watched *f,
                         struct stamp *period)
{
    return watch_writing_period(k->writing, watch_tree_dir(k->tree, f->root),
                                f->name, &f->seen, period);
}

struct intake_duration watch_keep_duration(const struct watch_keep *k,
                                           const struct watched *f)
{
    struct intake_duration d = {.kind = DURATION_OF_WRITING};

    if (was_observed(k, f, &d.observed)) {
        d.ms = (uint64_t)(d.observed.end_ms - d.observed.begin_ms);
    } else {
        d = (struct intake_duration){
            .kind = DURATION_OF_WRITING,
            .ms = watch_file_writing_ms(f->fd, "", &f->seen)};
    }
    return d;
}

/* Returns when the file was begun, in milliseconds since the boot. */
static int64_t begun_ms(const struct watch_keep *k, const struct watched *f)
{
    uint64_t date_ms = file_modified_ms(&f->seen), now_ms = clock_real_ms();
    struct timebase *times = ring_timebase(intake_ring(k->intake));
    const char *last = NULL;
    struct stamp period;
    int dir;

    if (was_observed(k, f, &period)) {
        return timebase_same_boot(times, period.epoch,
                                  timebase_now(times).epoch)
                   ? period.begin_ms
                   : -TIMEBASE_MS_MAX;
    }
    dir = watch_file_folder(watch_tree_dir(k->tree, f->root), f->name, &last);
    if (dir >= 0) {
        date_ms -= watch_file_writing_ms(dir, last, &f->seen);
        close(dir);
    }
    return (int64_t)(clock_elapsed_ms() -
                     (now_ms - smaller_u64(date_ms, now_ms)));
}

static bool may_bring(const struct watch_keep *k, const struct watched *f,
                      const struct intake_query *query)
{
    char *key = key_of(k, f->root, f->name, &f->seen);
    struct intake_arrival arrival = {.key = key, .key_len = strlen(key)};
    bool covers = intake_keep_rule(k->intake, key, arrival.key_len) >= 0;

    if (covers) {
        arrival.since_ms = begun_ms(k, f);
        covers = intake_query_covers(query, &arrival);
    }
    free(key);
    return covers;
}

bool watch_keep_may_bring(void *arg, const struct intake_query *query)
{
    struct watch_keep *k = arg;
    int64_t now_ms = (int64_t)clock_elapsed_ms();

    /* Only a scan finds a file that is still being written. */
    if (k->scanned_ms <= query->until_ms && query->until_ms < now_ms) {
        k->scanned_ms = now_ms;
        watch_tree_scan(k->tree);
    }
    LIST_EACH (node, &k->queue->files) {
        const struct watched *f = LIST_OF(node, struct watched, node);
        if (f->state != WATCHED_STORED && f->stuck == NULL &&
            may_bring(k, f, query)) {
            return true;
        }
    }
    return false;
}
