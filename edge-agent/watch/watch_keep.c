#include "edge-agent/watch/watch_keep.h"

#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "base/clock.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/units.h"
#include "edge-agent/intake/intake_keep.h"
#include "edge-agent/link/file_lease.h"
#include "edge-agent/link/file_times.h"
#include "edge-agent/watch/watch_file.h"
#include "edge-agent/watch/watch_growth.h"
#include "edge-agent/watch/watch_name.h"
#include "edge-agent/watch/watch_queue.h"
#include "edge-agent/watch/watch_spare.h"
#include "edge-agent/watch/watch_tree.h"
#include "edge-agent/watch/watch_writing.h"

/* A temporary file that is written for longer is no clip, and must not hold up
 * requests for ever. */
#define CLIP_MAX_MS ((int64_t)HOUR_MS)

/* ---- files that are begun ---- */

static void forget_begun(struct watch_keep *k, size_t index)
{
    free(k->begun[index].name);
    memmove(k->begun + index, k->begun + index + 1,
            (--k->begun_count - index) * sizeof k->begun[0]);
}

/* Returns -1, and forgets the file, if it is gone. */
static int open_begun(struct watch_keep *k, size_t index)
{
    int fd = watch_file_open(watch_tree_dir(k->tree, k->begun[index].root),
                             k->begun[index].name);

    if (fd < 0) {
        forget_begun(k, index);
    }
    return fd;
}

void watch_keep_note(struct watch_keep *k, unsigned root, const char *name,
                     bool is_begun)
{
    for (size_t i = k->begun_count; i-- > 0;) {
        if (k->begun[i].root == root && strcmp(k->begun[i].name, name) == 0) {
            forget_begun(k, i);
        }
    }
    if (!ring_in_use(intake_ring(k->intake))) {
        return;
    }
    watch_tree_tell_writes(k->tree);
    if (!is_begun) {
        return;
    }
    for (size_t i = k->begun_count; k->begun_count == WATCH_BEGUN_MAX;) {
        int fd = open_begun(k, --i);

        if (fd >= 0) {
            close(fd);
        }
        if (fd >= 0 && i == 0) {
            forget_begun(k, 0);
        }
    }
    k->begun[k->begun_count++] = (struct begun_file){root, mem_strdup(name)};
}

void watch_keep_written(struct watch_keep *k, unsigned root, const char *name)
{
    /* The queue has the files that were begun before the agent's start. */
    LIST_EACH (node, &k->queue->files) {
        const struct watched *f = LIST_OF(node, struct watched, node);
        if (f->root == root && strcmp(f->name, name) == 0) {
            return;
        }
    }
    watch_writing_reused(k->writing, watch_tree_dir(k->tree, root), name);
}

void watch_keep_close(struct watch_keep *k)
{
    while (k->begun_count > 0) {
        forget_begun(k, 0);
    }
}

/* ---- files for the ring ---- */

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
                         struct intake_duration *d)
{
    return watch_writing_period(k->writing, watch_tree_dir(k->tree, f->root),
                                f->name, &f->seen, d);
}

struct intake_duration watch_keep_duration(const struct watch_keep *k,
                                           const struct watched *f)
{
    struct intake_duration d = {.kind = DURATION_OF_WRITING};

    if (was_observed(k, f, &d)) {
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
    struct intake_duration d;
    int dir;

    if (was_observed(k, f, &d)) {
        return timebase_same_boot(times, d.observed.epoch,
                                  timebase_now(times).epoch)
                   ? d.observed.begin_ms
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

/* Returns true if the file is being recorded under a temporary name. */
static bool may_be_renamed(struct watch_keep *k, size_t index,
                           const struct intake_query *query)
{
    struct watched f = {.root = k->begun[index].root,
                        .name = k->begun[index].name};
    int fd = watch_spare_is_temporary(f.name) ? open_begun(k, index) : -1;
    bool is_written;

    if (fd < 0) {
        return false;
    }
    is_written =
        fstat(fd, &f.seen) == 0 &&
        (clock_real_ms() - file_modified_ms(&f.seen) < WATCH_PAUSE_MS ||
         file_lease_probe(fd, &f.seen) == FILE_WRITER_OPEN);
    close(fd);
    return is_written &&
           begun_ms(k, &f) > (int64_t)clock_elapsed_ms() - CLIP_MAX_MS &&
           may_bring(k, &f, query);
}

/* Returns true if the query has to wait for @f, or for a copy of it. */
static bool awaits(struct watched *f, const struct intake_query *query)
{
    enum watch_open_plan plan =
        f->state == WATCHED_WRITTEN
            ? watch_growth_plan((uint64_t)f->seen.st_size,
                                clock_mono_ms() - f->changed_ms)
            : WATCH_WAIT;

    if (query->rule >= 0) { /* It only asks whether the rule records. */
        return plan == WATCH_WAIT;
    }
    f->wants_copy |= plan == WATCH_COPY;
    return plan != WATCH_PASS_OVER;
}

bool watch_keep_may_bring(void *arg, const struct intake_query *query)
{
    struct watch_keep *k = arg;
    int64_t now_ms = (int64_t)clock_elapsed_ms();
    bool is_held_up = false, is_awaited = false;

    /* Only a scan finds a file that is still being written. */
    if (k->scanned_ms <= query->until_ms && query->until_ms < now_ms) {
        k->scanned_ms = now_ms;
        watch_tree_scan(k->tree);
    }
    LIST_EACH (node, &k->queue->files) {
        struct watched *f = LIST_OF(node, struct watched, node);
        /* A running camera must not hide one that has stopped. */
        if (f->state != WATCHED_STORED && f->stuck == NULL &&
            (!is_awaited || f->state == WATCHED_WRITTEN) &&
            may_bring(k, f, query)) {
            is_awaited |= awaits(f, query);
        }
        is_held_up |= watched_is_blocked(f);
    }
    if (is_awaited) {
        return true;
    }
    for (size_t i = k->begun_count; i-- > 0;) {
        if (may_be_renamed(k, i, query)) {
            return true;
        }
    }
    /* Nothing is known of the files that wait for an entry, so a request waits
     * for them. If they are held up, the kept ones get entries anyway. */
    return query->rule < 0 && k->queue->beyond.objects > 0 && !is_held_up;
}

/* Takes @fd. It is no failure if that is gone, or cannot be synced at all. */
static bool sync_and_close(int fd)
{
    bool is_safe;

    if (fd < 0) {
        return true;
    }
    is_safe = fsync(fd) == 0 || errno == EINVAL || errno == EROFS;
    close(fd);
    return is_safe;
}

static bool secure(const struct watch_keep *k, unsigned root, const char *name)
{
    const char *dir = watch_tree_dir(k->tree, root), *last = NULL;

    return sync_and_close(watch_file_open(dir, name)) &&
           sync_and_close(watch_file_folder(dir, name, &last));
}

bool watch_keep_secure(void *arg)
{
    const struct watch_keep *k = arg;
    bool is_safe = true;

    for (size_t i = 0; i < k->begun_count; i++) {
        if (watch_keep_covers(k, k->begun[i].root, k->begun[i].name,
                              &(struct stat){0})) {
            is_safe &= secure(k, k->begun[i].root, k->begun[i].name);
        }
    }
    LIST_EACH (node, &k->queue->files) {
        const struct watched *f = LIST_OF(node, struct watched, node);
        if (f->state != WATCHED_STORED &&
            clock_mono_ms() - f->changed_ms < FILE_WRITEBACK_MS &&
            watch_keep_covers(k, f->root, f->name, &f->seen)) {
            is_safe &= secure(k, f->root, f->name);
        }
    }
    return is_safe;
}
