#include "node/shard_store_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/clock.h"
#include "base/decimal.h"
#include "base/files/fs.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/rng.h"
#include "base/threads/latch.h"
#include "node/drive_identity.h"

#define TINY_DISK ((uint64_t)2 << 30)
#define SMALL_DISK ((uint64_t)4 << 40)
#define SEGMENT_BYTES_TINY ((uint64_t)16 << 20)
#define SEGMENT_BYTES_SMALL ((uint64_t)64 << 20)
#define SEGMENT_BYTES_LARGE ((uint64_t)256 << 20)

/* A drive grows by a part of a segment, and compaction needs space for a whole
 * one. Both should fit in what moves leave free (erasure/map_space.h). */
static uint64_t segment_bytes_for(uint64_t disk_bytes)
{
    if (disk_bytes > SMALL_DISK) {
        return SEGMENT_BYTES_LARGE;
    }
    return disk_bytes > 0 && disk_bytes <= TINY_DISK ? SEGMENT_BYTES_TINY
                                                     : SEGMENT_BYTES_SMALL;
}
#define RELEASED "the drive was removed, and its disk can be unmounted"
#define TICK_MS_MIN 10
#define TICK_MS_MAX 1000
/* Each probe looks at this many segment files, which takes about 0.5 ms if the
 * system has them in memory. A rotating drive gets time for about one. */
#define WATCH_FILES_MAX 128
#define WATCH_MS_MAX 20
/* On a drive with more segments, a file is seldom in the system's memory, and
 * the probes would keep an idle server busy. So they look at only a few. */
#define WATCH_LARGE_SEGMENTS 1024
#define WATCH_LARGE_FILES 4

/* Lock held. */
static void take_down(struct shard_store *s, const char *reason)
{
    store_become(s, DRIVE_FAILED, reason);
    pthread_cond_broadcast(&s->writer_cond);
    pthread_cond_broadcast(&s->supplied_cond);
    pthread_cond_broadcast(&s->keeper_cond);
    pthread_cond_broadcast(&s->quiet_cond);
}

void store_fail_locked(struct shard_store *s, const struct err *why)
{
    if (s->state == DRIVE_FAILED) {
        return;
    }
    take_down(s, why->text);
    log_line(LOG_ERROR,
             "drive failed; the server keeps checking whether it works again",
             "drive", DECIMAL(s->drive), "path", s->path, "err", s->reason,
             NULL);
}

void shard_store_release(struct shard_store *s)
{
    pthread_mutex_lock(&s->mutex);
    if (s->state != DRIVE_FAILED) {
        s->released = true;
        take_down(s, RELEASED);
        log_line(LOG_INFO, RELEASED, "drive", DECIMAL(s->drive), "path",
                 s->path, NULL);
    }
    pthread_mutex_unlock(&s->mutex);
}

void store_fail(struct shard_store *s, const struct err *why)
{
    pthread_mutex_lock(&s->mutex);
    store_fail_locked(s, why);
    pthread_mutex_unlock(&s->mutex);
}

void store_become(struct shard_store *s, enum drive_state state,
                  const char *reason)
{
    if (s->state != DRIVE_FAILED) {
        s->state = state;
        memcpy(s->reason, reason, strlen(reason) + 1);
    }
}

int store_check_writable(struct shard_store *s, struct err *err)
{
    if (s->ops->check_writable == NULL) {
        return 0;
    }
    return s->ops->check_writable(s->ops->data, s->path, DRIVE_IDENTITY_NAME,
                                  err);
}

bool store_is_fatal(int status)
{
    return status != 0 && status != ERR_FULL && status != ERR_BUSY &&
           status != ERR_NOMEM;
}

int store_failed(struct shard_store *s, struct err *err)
{
    return err_set(err, ERR_IO, "drive %u: %.280s", (unsigned)s->drive,
                   s->reason);
}

bool store_idle(const struct shard_store *s)
{
    return clock_mono_ms() - s->write_ms >= IDLE_MS;
}

/* 0 when there is a drive, or there may be a new one. */
static int check_making(struct shard_store *s, struct err *err)
{
    uint16_t drive = s->drive;
    int status;

    if (s->may_make == NULL ||
        drive_identity_check(s->ops, s->path, s->drive, s->cluster, NULL) !=
            ERR_NOT_FOUND) {
        return 0;
    }
    status = s->may_make(s->may_make_arg, s->path, &drive, err);
    if (status == 0) {
        s->drive = drive;
    }
    return status;
}

/* Like check_making, but it creates a missing folder. It asks first, so that
 * nothing is created below a mount point whose disk is away. */
static int make_folder(struct shard_store *s, struct err *err)
{
    int asked = check_making(s, err), status;

    if (asked != 0 && asked != ERR_NOT_FOUND) {
        s->owes_folder = fs_lacks(s->path);
        return asked;
    }
    s->owes_folder = false;
    status = s->ops->make_dir(s->ops->data, s->path, err);
    return status != 0 || asked == 0 ? status : check_making(s, err);
}

/* The cache of footers may be why a drive that was open has failed. */
static int recover(struct shard_store *s, struct volume **out, bool *made,
                   struct err *err)
{
    const struct recovery_options o = {
        .ops = s->ops,
        .dir = s->path,
        .drive = s->drive,
        .cluster = s->cluster,
        .tolerate = store_tolerates(s),
        .anew = s->noted.attachment != 0,
        .cache_from_segments = s->cache_from_segments,
        .confirm_ms = s->confirm_ms,
        .reserve_bytes = s->reserve_bytes,
        .steps = &s->steps,
    };

    return recovery_open(&o, out, made, err);
}

/* Reads the small files beside the segments. The note comes last, because it
 * counts the opening as done. */
static int load_files(struct shard_store *s, struct volume *v, bool is_new,
                      struct err *err)
{
    int status = damage_load(s, v, err);

    status = status == 0 ? damage_load_count(s, is_new, err) : status;
    status = status == 0 ? scrub_load(s, v, err) : status;
    return status == 0 ? note_attach(s, v, err) : status;
}

/* Opens the drive's folder, and puts its volume in place. */
static int store_attach(struct shard_store *s, bool first, struct err *err)
{
    uint64_t free_bytes = 0;
    uint64_t size_bytes = 0;
    struct err why = {{0}};
    struct disk disk = {0};
    struct volume *v;
    bool made = false;
    int status =
        first || s->owes_folder ? make_folder(s, err) : check_making(s, err);
    int space;

    if (status == 0) {
        status = recover(s, &v, &made, err);
    }
    if (status == 0 && (status = load_files(s, v, made, err)) != 0) {
        volume_free(v);
    }
    if (status != 0) {
        s->failed_opens++;
        return err_wrap(err, status, "%s", s->path);
    }
    space =
        s->ops->space(s->ops->data, s->path, &free_bytes, &size_bytes, &why);
    if (space == 0) {
        space = store_check_writable(s, &why);
    }
    if (s->ops->measure != NULL) {
        s->ops->measure(s->path, &disk, NULL);
    }
    if (made && !first) {
        log_line(LOG_WARN, "drive came back empty and was initialized again",
                 "path", s->path, NULL);
    }
    pthread_mutex_lock(&s->mutex);
    s->failed_opens = 0;
    s->volume = v;
    s->free_bytes = free_bytes;
    s->size_bytes = size_bytes;
    s->segment_bytes = s->segment_bytes_option;
    if (s->segment_bytes == 0) {
        s->segment_bytes = segment_bytes_for(size_bytes);
    }
    s->disk = disk;
    s->unwritable = space == ERR_FULL;
    s->state = space == ERR_FULL ? DRIVE_FULL : DRIVE_UP;
    memcpy(s->reason, why.text, sizeof s->reason);
    s->probe_ms = clock_mono_ms();
    s->watched = (uint32_t)rng_u64(); /* frequent restarts skip none */
    s->demand = SUPPLY_NONE;
    pthread_mutex_unlock(&s->mutex);
    return 0;
}

/* A copy of the folder has the same identity, but in another file. */
static bool is_replaced(struct shard_store *s)
{
    return s->ops->is_replaced != NULL &&
           s->ops->is_replaced(s->ops->data, s->volume->lock, s->path,
                               DRIVE_IDENTITY_NAME);
}

int store_check_folder(struct shard_store *s, struct err *err)
{
    int status =
        drive_identity_check(s->ops, s->path, s->drive, s->cluster, err);

    if (status == ERR_NOT_FOUND) {
        return err_wrap(err, status, "the drive's folder is gone");
    }
    if (status == 0 && is_replaced(s)) {
        return err_set(err, ERR_IO, "the drive's folder was replaced");
    }
    return status;
}

int store_open_segment(struct shard_store *s, const struct segment *g,
                       struct drive_file **out, struct err *err)
{
    struct drive_file *file;
    int status = s->ops->open(s->ops->data, s->path, g->name,
                              DRIVE_WRITE | DRIVE_DIRECT, &file, err);

    if (status != 0) {
        return status;
    }
    status = store_check_folder(s, err);
    if (status != 0) {
        s->ops->close(s->ops->data, file);
        return status;
    }
    *out = file;
    return 0;
}

int store_check_length(struct shard_store *s, struct drive_file *file,
                       uint64_t bytes, struct err *err)
{
    uint64_t found = 0;
    int status = s->ops->size(s->ops->data, file, &found, err);

    return status == 0 && found < bytes
               ? err_set(err, ERR_IO, "the file has become shorter")
               : status;
}

/* Where the footer goes and how long the file is then: a file that is nearly
 * full keeps its size, so that it need not be zeroed again. */
static uint64_t footer_place(const struct segment *g, uint64_t *file_bytes)
{
    uint64_t footer = segment_footer_bytes(g->count);
    uint64_t end = g->tail + footer;

    *file_bytes = end;
    if (end <= g->file_bytes && end > g->file_bytes - g->file_bytes / 4) {
        *file_bytes = g->file_bytes;
    }
    return *file_bytes - footer;
}

static int write_footer(struct shard_store *s, struct segment *g,
                        uint64_t *file_bytes, struct err *err)
{
    const struct drive_ops *ops = s->ops;
    uint64_t place = footer_place(g, file_bytes);
    struct iovec iov = {.iov_len = segment_footer_bytes(g->count)};
    int status = 0;

    if (g->writer == NULL) {
        status = store_open_segment(s, g, &g->writer, err);
        if (status != 0) {
            return err_wrap(err, status, "%s", g->name);
        }
    }
    iov.iov_base = mem_pages(iov.iov_len);
    if (iov.iov_base == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    segment_footer_encode(&g->header, g->tail, g->entries, g->count,
                          iov.iov_base);
    status = store_check_length(s, g->writer, g->file_bytes, err);
    if (status == 0) {
        status = ops->write(ops->data, g->writer, &iov, 1, place, err);
    }
    if (status == 0 && *file_bytes < g->file_bytes) {
        status = ops->truncate(ops->data, g->writer, *file_bytes, err);
    }
    if (status == 0) {
        status = ops->sync(ops->data, g->writer, err);
    }
    mem_pages_free(iov.iov_base, iov.iov_len);
    return status == 0 ? 0 : err_wrap(err, status, "footer of %s", g->name);
}

void keeper_seal_retired(struct shard_store *s)
{
    struct err err = {{0}};

    damage_save(s); /* first, because a footer lists bad records as good */
    pthread_mutex_lock(&s->mutex);
    while (s->state != DRIVE_FAILED && !list_empty(&s->volume->retired)) {
        struct volume *v = s->volume;
        struct segment *g = LIST_OF(v->retired.next, struct segment, node);
        struct drive_file *writer;
        uint64_t file_bytes = g->file_bytes;
        bool cached = v->segment_count >= s->cache_from_segments;
        int status;
        while (s->growing == g) {
            pthread_cond_wait(&s->quiet_cond, &s->mutex);
        }
        pthread_mutex_unlock(&s->mutex);
        status = write_footer(s, g, &file_bytes, &err);
        pthread_mutex_lock(&s->mutex);
        if (store_is_fatal(status)) {
            store_fail_locked(s, &err);
        }
        if (status != 0 && status != ERR_FULL) {
            break; /* tried again later */
        }
        if (status == 0) { /* without a footer it is scanned when needed */
            v->used_bytes += file_bytes - g->file_bytes;
            g->file_bytes = file_bytes;
        }
        list_remove(&g->node);
        g->state = SEGMENT_SEALED;
        writer = g->writer;
        g->writer = NULL;
        pthread_mutex_unlock(&s->mutex);
        s->ops->close(s->ops->data, writer);
        if (status == 0 && cached) {
            footer_cache_add(v->cache, g, g->entries, g->count);
        }
        free(g->entries);
        g->entries = NULL;
        g->count = 0;
        pthread_mutex_lock(&s->mutex);
    }
    pthread_mutex_unlock(&s->mutex);
}

int keeper_confirm(struct shard_store *s, struct segment *g, struct err *err)
{
    int status = recovery_confirm(s->volume, g, err);

    if (store_is_fatal(status)) {
        store_fail(s, err);
    }
    return status;
}

static int watch_segment(struct shard_store *s, const struct segment *g,
                         uint64_t bytes, struct err *err)
{
    struct drive_file *file;
    int status;

    status = s->ops->open(s->ops->data, s->path, g->name, 0, &file, err);
    if (status == 0) {
        status = store_check_length(s, file, bytes, err);
        s->ops->close(s->ops->data, file);
    }
    return status == 0 ? 0 : err_wrap(err, status, "%s", g->name);
}

/* Checks that the next few segment files still hold their records. If one does
 * not, the drive fails, and is opened again with what is really there. This
 * also reads the headers and footers that the start has taken from the cache.
 */
static int watch_segments(struct shard_store *s, struct err *err)
{
    const struct volume *v = s->volume;
    uint64_t end_ms = clock_mono_ms() + WATCH_MS_MAX;
    uint32_t left;
    int status = 0;

    pthread_mutex_lock(&s->mutex);
    left = v->segment_count > WATCH_LARGE_SEGMENTS ? WATCH_LARGE_FILES
                                                   : WATCH_FILES_MAX;
    for (uint32_t i = 0;
         i < WATCH_FILES_MAX && i < v->segment_count && left > 0 &&
         status == 0 && (i == 0 || clock_mono_ms() < end_ms);
         i++) {
        struct segment *g = v->segments[s->watched++ % v->segment_count];
        if (g != NULL && g->live_bytes > 0) {
            uint64_t bytes = g->file_bytes;
            left -= !g->unconfirmed;
            pthread_mutex_unlock(&s->mutex);
            status = g->unconfirmed ? recovery_confirm(v, g, err)
                                    : watch_segment(s, g, bytes, err);
            pthread_mutex_lock(&s->mutex);
        }
    }
    pthread_mutex_unlock(&s->mutex);
    return status;
}

/* A folder that was removed or replaced takes writes as before through the
 * open files; its identity tells. */
static void probe(struct shard_store *s)
{
    struct err err = {{0}};
    int status;

    if (clock_mono_ms() - s->probe_ms < PROBE_MS) {
        return;
    }
    status = store_check_folder(s, &err);
    if (status == 0) {
        status = watch_segments(s, &err);
    }
    if (status == 0 && store_can_read_more(s)) {
        status = err_set(&err, ERR_IO,
                         "a segment that could not be read when the drive was "
                         "opened can be read now, so it is opened again");
    }
    if (store_is_fatal(status)) {
        store_fail(s, &err);
    }
    s->probe_ms = clock_mono_ms();
}

/* Look at the folder if a second passed since; footers that wait. */
static void keeper_housekeeping(struct shard_store *s)
{
    probe(s);
    keeper_seal_retired(s);
}

static bool running(const struct shard_store *s)
{
    return !s->keeper_stop && s->state != DRIVE_FAILED;
}

bool keeper_pause(struct shard_store *s, uint64_t ms)
{
    uint64_t end = clock_mono_ms() + ms;
    bool go_on;

    pthread_mutex_lock(&s->mutex);
    while (running(s) && clock_mono_ms() < end) {
        uint64_t left = end - clock_mono_ms();
        latch_cond_wait(&s->keeper_cond, &s->mutex,
                        left > PROBE_MS ? PROBE_MS : left);
        pthread_mutex_unlock(&s->mutex);
        keeper_housekeeping(s);
        pthread_mutex_lock(&s->mutex);
    }
    go_on = running(s);
    pthread_mutex_unlock(&s->mutex);
    return go_on;
}

/* Lock held: all but the keeper have let go of the volume; false when the
 * keeper must end first. */
static bool wait_quiet(struct shard_store *s)
{
    while (!s->keeper_stop &&
           (s->writer_busy || s->supply_busy || s->gets_busy > 0)) {
        pthread_cond_wait(&s->quiet_cond, &s->mutex);
    }
    return !s->keeper_stop;
}

static void log_up(const struct shard_store *s)
{
    log_line(LOG_INFO, "drive is up again", "drive", DECIMAL(s->drive), "path",
             s->path, NULL);
}

/* If shard_store_open has stopped waiting for this, the drive has failed. */
static void open_first(struct shard_store *s)
{
    struct err err = {{0}};
    int status = store_attach(s, true, &err);

    /* A server that was stopped while this disk hung keeps its lock until the
     * disk answers. Removing a file that does not exist waits for that too. */
    if (status == ERR_LOCKED) {
        s->ops->unlink(s->ops->data, s->path, "no such file", NULL);
    }
    pthread_mutex_lock(&s->mutex);
    if (s->late && status == 0) {
        log_up(s);
    } else if (!s->late && (status == ERR_MISMATCH || status == ERR_VERSION ||
                            status == ERR_LOCKED)) {
        s->refusal = status;
        s->keeper_stop = true;
        memcpy(s->reason, err.text, sizeof s->reason);
    } else if (status != 0) {
        store_fail_locked(s, &err);
    }
    s->opening = false;
    pthread_cond_broadcast(&s->quiet_cond);
    pthread_mutex_unlock(&s->mutex);
}

/* A copy of the drive on another disk may have come between two looks. */
static bool is_still_there(struct shard_store *s)
{
    struct disk disk = s->disk;

    if (drive_identity_check(s->ops, s->path, s->drive, s->cluster, NULL) ==
        ERR_NOT_FOUND) {
        return false;
    }
    if (s->ops->measure != NULL) {
        s->ops->measure(s->path, &disk, NULL);
    }
    return disk.file_system == s->disk.file_system &&
           !drive_is_larger(disk.size_bytes, s->disk.size_bytes);
}

/* While the drive has failed, only the keeper uses @released. */
static int reattach(struct shard_store *s, struct err *err)
{
    if (s->released && is_still_there(s)) {
        return err_set(err, ERR_CLOSED, RELEASED);
    }
    s->released = false;
    return store_attach(s, false, err);
}

/* Lock held, let go for I/O: a failed drive is taken down and probed. */
static void revive(struct shard_store *s)
{
    struct volume *v;
    struct err err = {{0}};
    int status;

    if (!wait_quiet(s)) {
        return;
    }
    v = s->volume;
    s->volume = NULL;
    pthread_mutex_unlock(&s->mutex);
    volume_free(v);
    status = reattach(s, &err);
    if (status == 0) {
        log_up(s);
    }
    pthread_mutex_lock(&s->mutex);
    if (status != 0) {
        memcpy(s->reason, err.text, sizeof s->reason);
        if (!s->keeper_stop) {
            latch_cond_wait(&s->keeper_cond, &s->mutex, PROBE_MS);
        }
    }
}

static uint64_t tick_ms(const struct shard_store *s)
{
    uint64_t ms = s->scrub_interval_ms / 16;

    if (ms == 0 || ms > TICK_MS_MAX) {
        return TICK_MS_MAX;
    }
    return ms < TICK_MS_MIN ? TICK_MS_MIN : ms;
}

/* Returns true if the cache of footers may have more to do. */
static bool cache_round(struct shard_store *s)
{
    uint64_t moved;

    if (!keeper_pause(s, 0)) {
        return false;
    }
    moved = footer_cache_tend(s->volume->cache);
    return moved > 0 && keeper_pause(s, moved * 1000 / s->compact_bytes_per_s);
}

/* Does all that is due, once. Returns true if the scrub has more to read. No
 * lock held. */
static bool work(struct shard_store *s, bool asked)
{
    bool idle, more, scrub_is_behind;

    do {
        keeper_housekeeping(s);
        more = compact_round(s, asked);
        more = cache_round(s) || more;
        /* Steady uploads may never let this loop end. */
        scrub_is_behind = scrub_round(s, asked);
    } while (wipe_round(s) || more);
    pthread_mutex_lock(&s->mutex);
    idle = store_idle(s) || asked;
    pthread_mutex_unlock(&s->mutex);
    /* Who writes again gets a new one made ahead of him, step by step. */
    supply_trim(s, idle ? 0 : FREE_SEGMENTS_KEPT);
    damage_save(s);
    return scrub_is_behind;
}

void *keeper_main(void *arg)
{
    struct shard_store *s = arg;

    open_first(s);
    pthread_mutex_lock(&s->mutex);
    while (!s->keeper_stop) {
        bool asked = s->compact_asked, more;
        if (s->state == DRIVE_FAILED) {
            revive(s);
            continue;
        }
        pthread_mutex_unlock(&s->mutex);
        more = work(s, asked);
        pthread_mutex_lock(&s->mutex);
        if (asked) {
            s->compact_asked = false;
            pthread_cond_broadcast(&s->quiet_cond);
        }
        if (running(s) && !more && !s->compact_asked && !wipe_is_wanted(s)) {
            latch_cond_wait(&s->keeper_cond, &s->mutex, tick_ms(s));
        }
    }
    s->compact_asked = false;
    pthread_cond_broadcast(&s->quiet_cond);
    pthread_mutex_unlock(&s->mutex);
    return NULL;
}
