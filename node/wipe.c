/* Removes the bytes of dead records from the drive's files (shard_store_wipe).
 *
 * The keeper visits every segment once. It unlinks a free segment. In a segment
 * with a footer, it overwrites everything except the current records, the
 * headers of dead records, and the footer. A segment that is still being
 * written is ended first. A segment that cannot be accounted for is compacted
 * instead, and the wipe fails if that leaves the segment.
 * docs/internals/DISK.md explains why this is safe in a crash.
 */
#include "node/shard_store_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/mem.h"

#define WINDOW_BYTES ((size_t)1 << 20)
#define IN_TRANSIT_MS 10 /* before a segment that changes state is retried */

/* The segment cannot be overwritten in place. */
#define MUST_COMPACT (-1)

/* The work on one sealed segment. */
struct wiping {
    struct shard_store *s;
    struct segment *g;
    struct drive_file *file;
    uint8_t *window;
    uint64_t parts; /* of the segment that may hold dead bytes */
    struct segment_contents current;
    uint64_t footer_at;
    bool written;
};

/* ---- a sealed segment ---- */

/* Returns how many bytes at the start of a dead @unit must stay. A scan needs
 * the headers of dead records to find the records behind them. */
static uint32_t bytes_to_keep(const struct segment *g, const uint8_t *unit)
{
    struct record_header h;

    if (record_header_decode(unit, SEGMENT_UNIT, &h, NULL) != 0 ||
        h.sequence != g->header.sequence || h.salt != g->header.salt) {
        return 0;
    }
    return h.type == RECORD_SHARD ? record_header_bytes(h.length)
                                  : SEGMENT_UNIT;
}

/* Writes even if it reads zeros, because those may be from a write whose sync
 * failed. */
static int wipe_window(struct wiping *w, uint64_t at, size_t len,
                       struct err *err)
{
    const struct drive_ops *ops = w->s->ops;
    struct iovec iov = {w->window, len};
    size_t got = 0;
    int status;

    if (ops->read(ops->data, w->file, &iov, 1, at, &got, err) != 0 ||
        got < len) {
        return MUST_COMPACT;
    }
    for (uint8_t *p = w->window; p < w->window + len; p += SEGMENT_UNIT) {
        uint32_t keep = bytes_to_keep(w->g, p);
        memset(p + keep, 0, SEGMENT_UNIT - keep);
    }
    status = ops->write(ops->data, w->file, &iov, 1, at, err);
    if (status != 0) {
        return status;
    }
    w->written = true;
    pthread_mutex_lock(&w->s->mutex);
    w->s->count_wiped += len;
    pthread_mutex_unlock(&w->s->mutex);
    return keeper_pause(w->s, len * 1000 / w->s->compact_bytes_per_s)
               ? 0
               : err_set(err, ERR_CLOSED, "the drive was closed");
}

static bool is_due(const struct wiping *w, uint64_t at)
{
    return (segment_parts(w->g, at, SEGMENT_UNIT) & w->parts) != 0;
}

/* No current record lies in [@at, @end). */
static int wipe_gap(struct wiping *w, uint64_t at, uint64_t end,
                    struct err *err)
{
    int status = 0;

    while (at < end && status == 0) {
        size_t len = 0;
        while (len < WINDOW_BYTES && at + len < end && is_due(w, at + len)) {
            len += SEGMENT_UNIT;
        }
        status = len > 0 ? wipe_window(w, at, len, err) : 0;
        at += len > 0 ? len : SEGMENT_UNIT;
    }
    return status;
}

static uint64_t start_of(const struct segment_entry *e)
{
    return (uint64_t)e->unit * SEGMENT_UNIT;
}

static int wipe_gaps(struct wiping *w, struct err *err)
{
    uint64_t at = SEGMENT_UNIT;
    int status = 0;

    for (uint32_t i = 0; i < w->current.count && status == 0; i++) {
        const struct segment_entry *e = &w->current.entries[i];
        status = wipe_gap(w, at, start_of(e), err);
        at = start_of(e) +
             (e->type == RECORD_SHARD ? record_span(e->length) : SEGMENT_UNIT);
    }
    return status == 0 ? wipe_gap(w, at, w->footer_at, err) : status;
}

/* Drops the dead entries of the footer. Returns true if the rest are in order,
 * and are all that the index has in the segment. Lock held. */
static bool keep_current(struct wiping *w)
{
    struct segment_contents *c = &w->current;
    uint64_t live_bytes = 0;
    uint32_t kept = 0;
    bool ordered = true;

    for (uint32_t i = 0; i < c->count; i++) {
        const struct segment_entry e = c->entries[i];
        if (volume_is_current(w->s->volume, w->g, &e)) {
            ordered =
                ordered && (kept == 0 || c->entries[kept - 1].unit <= e.unit);
            live_bytes += e.type == RECORD_SHARD ? record_span(e.length)
                                                 : VOLUME_TOMBSTONE_BYTES;
            c->entries[kept++] = e;
        }
    }
    c->count = kept;
    return ordered && live_bytes == w->g->live_bytes;
}

/* Decides what is dead, and waits for the gets that may still read it. */
static int plan(struct wiping *w, struct err *err)
{
    struct shard_store *s = w->s;
    struct segment *g = w->g;
    bool known;

    if (recovery_read_footer(s->ops, w->file, &g->header, g->file_bytes,
                             &w->current, err) != 0) {
        return MUST_COMPACT;
    }
    w->footer_at = g->file_bytes - segment_footer_bytes(w->current.count);
    pthread_mutex_lock(&s->mutex);
    known = keep_current(w);
    w->parts = ~g->wiped;
    g->wiped = SEGMENT_ALL_PARTS;
    reader_wait_for_gets(s, g);
    pthread_mutex_unlock(&s->mutex);
    return known ? 0 : MUST_COMPACT;
}

static int wipe_sealed(struct shard_store *s, struct segment *g,
                       struct err *err)
{
    const struct drive_ops *ops = s->ops;
    struct wiping w = {.s = s, .g = g, .window = mem_pages(WINDOW_BYTES)};
    int status;

    if (w.window == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    status = store_open_segment(s, g, &w.file, err);
    status = status == 0 ? plan(&w, err) : status;
    status = status == 0 ? wipe_gaps(&w, err) : status;
    if (status == 0 && w.written) {
        status = ops->sync(ops->data, w.file, err);
    }
    ops->close(ops->data, w.file);
    free(w.current.entries);
    mem_pages_free(w.window, WINDOW_BYTES);
    if (status != 0) {
        pthread_mutex_lock(&s->mutex);
        g->wiped = 0;
        pthread_mutex_unlock(&s->mutex);
    }
    if (status == MUST_COMPACT) {
        return compact_segment(s, g, err);
    }
    if (status != ERR_CLOSED && store_is_fatal(status)) {
        store_fail(s, err);
    }
    return status;
}

/* ---- all segments; the lock is held, and let go for I/O ---- */

/* Ends the active segment, and writes the footers that are due. Their sync also
 * makes the deletes so far durable. */
static void seal_active(struct shard_store *s)
{
    const struct segment *g = s->volume->active;

    while (g != NULL && s->volume->active == g && s->state != DRIVE_FAILED) {
        if (s->writer_busy) {
            s->retire_asked = true;
            pthread_cond_wait(&s->quiet_cond, &s->mutex);
        } else {
            writer_retire(s);
        }
    }
    s->retire_asked = false;
    pthread_mutex_unlock(&s->mutex);
    keeper_seal_retired(s);
    pthread_mutex_lock(&s->mutex);
}

/* Takes @g one step closer to having no dead bytes. Sets *@clean if it has
 * none that were dead when the step began. */
static int wipe_step(struct shard_store *s, struct segment *g, bool *clean,
                     struct err *err)
{
    int status = 0;

    if (g->state == SEGMENT_ACTIVE || g->state == SEGMENT_RETIRED) {
        seal_active(s);
    }
    if (segment_has_unread(g)) {
        return err_set(err, ERR_IO,
                       "a part of the file cannot be read; if that lasts, stop "
                       "the server and remove the file");
    }
    if (g->state == SEGMENT_BAD) {
        return err_set(err, ERR_CORRUPT,
                       "the file is damaged or belongs to another drive; stop "
                       "the server and remove it");
    }
    if (g->state == SEGMENT_RETIRED || s->state == DRIVE_FAILED) {
        return err_set(err, ERR_IO, "its footer cannot be written");
    }
    if (g->state == SEGMENT_FREE && !list_empty(&g->node)) {
        *clean = true;
        return supply_remove(s, g, err);
    }
    if (g->state == SEGMENT_FREE) { /* it is being made, or begun */
        pthread_mutex_unlock(&s->mutex);
        keeper_pause(s, IN_TRANSIT_MS);
        pthread_mutex_lock(&s->mutex);
    } else if (g->wiped == SEGMENT_ALL_PARTS) {
        *clean = true;
    } else {
        uint32_t number = g->number;
        uint64_t sequence = g->header.sequence;
        pthread_mutex_unlock(&s->mutex);
        status = keeper_confirm(s, g, err);
        status = status == 0 ? wipe_sealed(s, g, err) : status;
        pthread_mutex_lock(&s->mutex);
        g = s->volume->segments[number]; /* it may have been compacted */
        *clean = g != NULL && g->state == SEGMENT_SEALED &&
                 g->header.sequence == sequence;
    }
    return status;
}

static int wipe_next(struct shard_store *s, struct err *err)
{
    struct wipe *w = &s->volume->wipe;
    struct segment *g = s->volume->segments[w->next];
    char name[SEGMENT_NAME_MAX];
    bool clean = g == NULL;
    int status = clean ? 0 : wipe_step(s, g, &clean, err);

    segment_name(w->next, name);
    w->next += clean;
    return status == 0 ? 0 : err_wrap(err, status, "%s/%s", s->path, name);
}

static int sync_folder(struct shard_store *s, struct err *err)
{
    int status;

    pthread_mutex_unlock(&s->mutex);
    status = s->ops->sync_dir(s->ops->data, s->path, err);
    pthread_mutex_lock(&s->mutex);
    if (store_is_fatal(status)) {
        store_fail_locked(s, err);
    }
    return status;
}

bool wipe_is_wanted(const struct shard_store *s)
{
    return s->state != DRIVE_FAILED && !s->keeper_stop &&
           (s->volume->wipe.state == WIPE_ASKED ||
            s->volume->wipe.state == WIPE_RUNNING);
}

static void wipe_on(struct shard_store *s)
{
    struct wipe *w = &s->volume->wipe;
    struct err err = {{0}};
    bool last = w->next == w->end;
    int status;

    if (w->state == WIPE_ASKED) {
        *w = (struct wipe){.state = WIPE_RUNNING,
                           .end = s->volume->segment_count};
        seal_active(s);
        return;
    }
    status = last ? sync_folder(s, &err) : wipe_next(s, &err);
    /* A new request during this step starts over. */
    if ((last || status != 0) && w->state == WIPE_RUNNING) {
        *w = (struct wipe){.state = WIPE_ENDED, .status = status, .err = err};
    }
}

bool wipe_round(struct shard_store *s)
{
    bool wanted;

    pthread_mutex_lock(&s->mutex);
    wanted = wipe_is_wanted(s);
    if (wanted) {
        wipe_on(s);
    }
    pthread_mutex_unlock(&s->mutex);
    return wanted;
}

/* ---- the requests ---- */

void shard_store_wipe(struct shard_store *s)
{
    pthread_mutex_lock(&s->mutex);
    if (s->state != DRIVE_FAILED) {
        s->volume->wipe.state = WIPE_ASKED;
        pthread_cond_broadcast(&s->keeper_cond);
    }
    pthread_mutex_unlock(&s->mutex);
}

bool shard_store_wipe_ended(struct shard_store *s, int *status, struct err *err)
{
    bool ended = true;

    pthread_mutex_lock(&s->mutex);
    if (s->state == DRIVE_FAILED) {
        *status = store_failed(s, err);
    } else if (s->volume->wipe.state == WIPE_NONE) {
        *status = err_set(err, ERR_IO, "drive %u: it failed during the wipe",
                          (unsigned)s->drive);
    } else if (s->volume->wipe.state != WIPE_ENDED) {
        ended = false;
    } else if ((*status = s->volume->wipe.status) != 0) {
        err_set(err, *status, "drive %u: %.280s", (unsigned)s->drive,
                s->volume->wipe.err.text);
    }
    pthread_mutex_unlock(&s->mutex);
    return ended;
}
