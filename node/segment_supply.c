#include "node/shard_store_private.h"

#include <string.h>
#include <sys/param.h>

#include "base/mem.h"
#include "base/text.h"
#include "base/threads/latch.h"
#include "node/drive_identity.h"

#define STEP_MIN ((uint64_t)256 << 10)
#define STEP_MAX ((uint64_t)16 << 20)
#define BORROWED_STEP_MAX ((uint64_t)1 << 20)
#define ZERO_BYTES ((size_t)1 << 20)

uint64_t supply_step(const struct shard_store *s)
{
    uint64_t step = s->segment_bytes / 8;

    step = step < STEP_MIN ? STEP_MIN : step;
    return step > STEP_MAX ? STEP_MAX : step;
}

uint64_t supply_borrowed_step(const struct shard_store *s)
{
    return MIN(supply_step(s), BORROWED_STEP_MAX);
}

/* Returns by how much a file grows, once the free space has been measured. What
 * is taken from the reserve and not used would go to puts. Lock held. */
static uint64_t step_now(const struct shard_store *s, bool inner)
{
    bool borrows = inner && s->free_bytes < s->reserve_bytes + supply_step(s);

    return borrows ? supply_borrowed_step(s) : supply_step(s);
}

/* Returns the length of @g after it has grown by @step, and up to @end. */
static uint64_t grown_length(const struct segment *g, uint64_t step,
                             uint64_t end)
{
    return MIN(MAX(g->file_bytes + step, mem_round_up(end, SEGMENT_UNIT)),
               g->header.segment_bytes);
}

/* Write zeros over [from, to) and make them durable. */
static int zero(struct shard_store *s, struct drive_file *file, uint64_t from,
                uint64_t to, struct err *err)
{
    void *pages = mem_pages(ZERO_BYTES);
    int status = 0;

    if (pages == NULL) {
        return err_set(err, ERR_FULL, "%s", err_text(ERR_NOMEM));
    }
    memset(pages, 0, ZERO_BYTES);
    while (from < to && status == 0) {
        struct iovec iov = {pages, ZERO_BYTES};
        if (to - from < ZERO_BYTES) {
            iov.iov_len = to - from;
        }
        status = s->ops->write(s->ops->data, file, &iov, 1, from, err);
        from += iov.iov_len;
    }
    if (status == 0) {
        status = s->ops->sync(s->ops->data, file, err);
    }
    mem_pages_free(pages, ZERO_BYTES);
    return status;
}

/* Space for [from, to), which @file did not have. Written zeros spare small
 * batches a turn of the file system's journal; large ones hide it, and zeros
 * would take half the drive from them. */
static int extend(struct shard_store *s, struct drive_file *file, uint64_t from,
                  uint64_t to, bool in_bulk, struct err *err)
{
    if (in_bulk && from < to) {
        return s->ops->allocate(s->ops->data, file, from, to - from, err);
    }
    return zero(s, file, from, to, err);
}

/* An enlarged volume may lie on other disks. Lock held, let go for the call. */
static void follow_growth(struct shard_store *s)
{
    struct disk disk = s->disk;
    bool is_own;

    if (s->ops->measure == NULL ||
        !drive_is_larger(s->size_bytes, disk.size_bytes)) {
        return;
    }
    pthread_mutex_unlock(&s->mutex);
    s->ops->measure(s->path, &disk, NULL);
    /* If the disk was just unmounted, this was the one below its mount point.
     */
    is_own =
        drive_identity_check(s->ops, s->path, s->drive, s->cluster, NULL) == 0;
    pthread_mutex_lock(&s->mutex);
    if (is_own) {
        s->disk = disk;
    }
}

/* Measures the free space, and returns ERR_FULL if the drive is unwritable.
 * Lock held, let go for the calls. */
static int refresh_space(struct shard_store *s, struct err *err)
{
    uint64_t free_bytes = 0;
    uint64_t size_bytes = 0;
    bool refuses_puts = s->state == DRIVE_FULL;
    int status;

    pthread_mutex_unlock(&s->mutex);
    status =
        s->ops->space(s->ops->data, s->path, &free_bytes, &size_bytes, err);
    if (status == 0 && refuses_puts) {
        status = store_check_writable(s, err);
    }
    pthread_mutex_lock(&s->mutex);
    s->unwritable = status == ERR_FULL;
    if (status == 0) {
        s->free_bytes = free_bytes;
        s->size_bytes = size_bytes;
        follow_growth(s);
    }
    return status;
}

static void say_full(struct shard_store *s, struct err *err)
{
    char a[TEXT_SIZE_MAX];
    char b[TEXT_SIZE_MAX];

    err_set(err, ERR_FULL,
            "drive %u: only %s is free, which leaves no room above the reserve "
            "of %s: make room at %s",
            (unsigned)s->drive, text_size_human(s->free_bytes, a),
            text_size_human(s->reserve_bytes, b), s->path);
}

/* May @bytes more be taken from the disk? Lock held. */
static int check_space(struct shard_store *s, uint64_t bytes, bool inner,
                       struct err *err)
{
    int status = refresh_space(s, err);

    if (status != 0 || inner) {
        return status;
    }
    if (s->free_bytes < s->reserve_bytes + bytes) {
        s->refused_bytes = bytes;
        say_full(s, err);
        return ERR_FULL;
    }
    return 0;
}

/* Extend the active segment up to @end at least. Lock held, let go for I/O. */
static int grow(struct shard_store *s, uint64_t end, bool inner,
                struct err *err)
{
    struct segment *g = s->volume->active;
    uint64_t from = g->file_bytes;
    uint64_t to = grown_length(g, supply_step(s), end);
    bool in_bulk = s->batch_bytes >= s->bulk_bytes;
    int status;

    g->refs++;
    s->growing = g;
    status = check_space(s, to - from, inner, err);
    if (status == 0) {
        to = grown_length(g, step_now(s, inner), end);
        pthread_mutex_unlock(&s->mutex);
        status = store_check_length(s, g->writer, from, err);
        if (status == 0) {
            status = extend(s, g->writer, from, to, in_bulk, err);
        }
        if (status == ERR_FULL) {
            s->ops->truncate(s->ops->data, g->writer, from, NULL);
        }
        if (status != 0) {
            err_wrap(err, status, "drive %u: %s", (unsigned)s->drive, g->name);
        }
        pthread_mutex_lock(&s->mutex);
    }
    g->refs--;
    s->growing = NULL;
    pthread_cond_broadcast(&s->quiet_cond);
    if (status == 0) {
        g->file_bytes = to;
        s->volume->used_bytes += to - from;
    }
    return status;
}

/* Another disk may have been mounted in the folder's place. Its segments must
 * not be overwritten, and if it is empty, it must stay so to become a drive. */
static int create(struct shard_store *s, const char *name,
                  struct drive_file **file, struct err *err)
{
    const struct drive_ops *ops = s->ops;
    int status = store_check_folder(s, err);

    if (status == 0) {
        status = ops->open(ops->data, s->path, name,
                           DRIVE_CREATE | DRIVE_DIRECT, file, err);
    }
    if (status != 0) {
        return status;
    }
    status = store_check_folder(s, err);
    if (status != 0) {
        ops->close(ops->data, *file);
    }
    if (status == ERR_NOT_FOUND) {
        ops->unlink(ops->data, s->path, name, NULL);
    }
    return status;
}

static int make_file(struct shard_store *s, const char *name, uint64_t bytes,
                     bool in_bulk, struct err *err)
{
    const struct drive_ops *ops = s->ops;
    struct drive_file *file;
    int status = create(s, name, &file, err);

    if (status != 0) {
        return status;
    }
    status = extend(s, file, 0, bytes, in_bulk, err);
    ops->close(ops->data, file);
    if (status == 0) {
        status = ops->sync_dir(ops->data, s->path, err);
    }
    if (status == ERR_FULL) {
        ops->unlink(ops->data, s->path, name, NULL);
    }
    return status;
}

/* Make one more free segment. Lock held, let go for I/O. */
static int make_segment(struct shard_store *s, bool inner, struct err *err)
{
    struct volume *v = s->volume;
    uint64_t bytes = supply_step(s);
    bool in_bulk = s->batch_bytes >= s->bulk_bytes;
    struct segment *g;
    int status = check_space(s, bytes, inner, err);

    if (status != 0) {
        return status;
    }
    bytes = step_now(s, inner);
    g = volume_add_segment(v, volume_unused_number(v));
    pthread_mutex_unlock(&s->mutex);
    status = make_file(s, g->name, bytes, in_bulk, err);
    if (status != 0) {
        err_wrap(err, status, "drive %u: %s", (unsigned)s->drive, g->name);
    }
    pthread_mutex_lock(&s->mutex);
    if (status != 0) {
        volume_drop_segment(v, g);
        return status;
    }
    g->file_bytes = bytes;
    volume_push_free(v, g);
    return 0;
}

/* What the writer will need soon, though it has not asked yet. */
static enum supply_demand foresee(const struct shard_store *s)
{
    const struct segment *g = s->volume->active;
    uint64_t near;

    if (g == NULL) {
        return SUPPLY_NONE;
    }
    near = g->tail + supply_step(s) / 2;
    if (g->file_bytes < g->header.segment_bytes) {
        return near > g->file_bytes ? SUPPLY_GROW : SUPPLY_NONE;
    }
    return near > g->header.segment_bytes && s->volume->free_count == 0
               ? SUPPLY_SEGMENT
               : SUPPLY_NONE;
}

/* Lock held. */
static void supply(struct shard_store *s, enum supply_demand what, bool asked)
{
    struct err err = {{0}};
    bool inner = asked && s->demand_inner;
    int status;

    s->supply_busy = true;
    status = what == SUPPLY_GROW
                 ? grow(s, asked ? s->demand_end : 0, inner, &err)
                 : make_segment(s, inner, &err);
    s->supply_busy = false;
    pthread_cond_broadcast(&s->quiet_cond);
    if (status == ERR_FULL) {
        store_become(s, DRIVE_FULL, err.text);
    } else if (store_is_fatal(status)) {
        store_fail_locked(s, &err);
    } else if (status == 0 && s->state == DRIVE_FULL && !inner) {
        store_become(s, DRIVE_UP, "");
    }
    if (asked) {
        s->denied = status;
        s->denied_err = err;
        s->demand = SUPPLY_NONE;
        pthread_cond_signal(&s->supplied_cond);
    }
}

/* Puts never use the reserve, and compaction borrows little of it. So this is
 * known before a client's put fails. Lock held. */
static bool is_filled_by_others(const struct shard_store *s)
{
    return s->state == DRIVE_UP && s->free_bytes < s->reserve_bytes / 2;
}

/* No segment is being written after a start, so this too is known before a put
 * fails. Lock held. */
static bool cannot_begin_segment(const struct shard_store *s)
{
    return s->state == DRIVE_UP && s->volume->active == NULL &&
           s->volume->free_count == 0 &&
           s->free_bytes < s->reserve_bytes + supply_step(s);
}

/* Once a second: the free space, and whether a full drive is full still. That
 * there is space does not say that it can be had: a file system that an error
 * has made read-only may not say so. */
static void watch(struct shard_store *s)
{
    struct err err;
    bool has_room;
    int status;

    s->supply_busy = true;
    status = refresh_space(s, &err);
    if (status == 0 && (is_filled_by_others(s) || cannot_begin_segment(s))) {
        say_full(s, &err);
        status = ERR_FULL;
    }
    has_room = status == 0 && s->state == DRIVE_FULL &&
               s->free_bytes >=
                   s->reserve_bytes + MAX(supply_step(s), s->refused_bytes);
    if (has_room) {
        pthread_mutex_unlock(&s->mutex);
        status = drive_write_test(s->ops, s->path, &err);
        pthread_mutex_lock(&s->mutex);
    }
    if (status == ERR_FULL) {
        store_become(s, DRIVE_FULL, err.text);
    } else if (status == 0 && has_room) {
        store_become(s, DRIVE_UP, "");
    }
    s->supply_busy = false;
    pthread_cond_broadcast(&s->quiet_cond);
}

void *supply_main(void *arg)
{
    struct shard_store *s = arg;

    pthread_mutex_lock(&s->mutex);
    while (!s->supply_stop) {
        enum supply_demand next = SUPPLY_NONE;
        bool up = s->volume != NULL && s->state != DRIVE_FAILED;
        if (up && s->demand != SUPPLY_NONE) {
            supply(s, s->demand, true);
            continue;
        }
        if (up && s->state == DRIVE_UP) {
            next = foresee(s);
        }
        if (next != SUPPLY_NONE) {
            supply(s, next, false);
            continue;
        }
        if (!latch_cond_wait(&s->supply_cond, &s->mutex, RESERVE_CHECK_MS) &&
            s->volume != NULL && s->state != DRIVE_FAILED) {
            watch(s);
        }
    }
    pthread_mutex_unlock(&s->mutex);
    return NULL;
}

int supply_remove(struct shard_store *s, struct segment *g, struct err *err)
{
    int status;

    list_remove(&g->node);
    s->volume->free_count--;
    pthread_mutex_unlock(&s->mutex);
    status = store_check_folder(s, err);
    if (status == 0) {
        status = s->ops->unlink(s->ops->data, s->path, g->name, err);
    }
    pthread_mutex_lock(&s->mutex);
    if (status == 0) {
        volume_drop_segment(s->volume, g);
        return 0;
    }
    volume_push_free(s->volume, g);
    if (store_is_fatal(status)) {
        store_fail_locked(s, err);
    }
    return status;
}

void supply_trim(struct shard_store *s, unsigned keep)
{
    struct err err;
    int status = 0;

    pthread_mutex_lock(&s->mutex);
    while (status == 0 && s->volume->free_count > keep &&
           s->state != DRIVE_FAILED) {
        status = supply_remove(
            s, LIST_OF(s->volume->free_segments.next, struct segment, node),
            &err);
    }
    pthread_mutex_unlock(&s->mutex);
}
