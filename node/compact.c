#include "node/shard_store_private.h"

#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "base/monitor/deletion.h"

/* Space that may stay dead, beside a share of what lives. */
#define DEAD_MIN_IDLE ((uint64_t)64 << 10)
/* A restart leaves a short segment; so many may stand about. */
#define SHORT_SEGMENTS_MAX 16
#define COPY_BYTES ((uint64_t)4 << 20)
#define COPIES_MAX 64
/* The pause after a full disk or a failed read has stopped a compaction. While
 * a whole drive gives errors, it would only mark one segment's shards after
 * another as damaged. */
#define IN_VAIN_MS 10000
/* After a search that finds no segment to empty, the next one waits a second
 * for so many segments. */
#define SEGMENTS_PER_S 1024

/* Records on their way through the writer. */
struct copies {
    struct shard_store *s;
    struct shard_copy copy[COPIES_MAX];
    struct record_bytes bytes[COPIES_MAX];
    unsigned count;
    unsigned left; /* not done; under the store's lock */
    int status;    /* the first that failed */
    uint32_t kept; /* shards that stay, because they were not read intact */
    uint64_t total;
    uint64_t claimed; /* its part of all_claimed */
};

/* What the compactions of all drives are about to take, as they may share a
 * disk. */
static _Atomic uint64_t all_claimed;

static uint64_t dead_bytes(const struct segment *g)
{
    uint64_t used = g->tail < SEGMENT_UNIT ? 0 : g->tail - SEGMENT_UNIT;

    return used > g->live_bytes ? used - g->live_bytes : 0;
}

/* How much may be dead before it is worth the copying. Lock held. */
static uint64_t dead_allowed(const struct shard_store *s, bool asked)
{
    uint64_t live = s->volume->live_bytes;
    uint64_t part;
    uint64_t least;

    if (s->state == DRIVE_FULL) {
        part = live / 50;
        least = DEAD_MIN_IDLE;
    } else if (asked || store_idle(s)) {
        part = live / 10;
        least = DEAD_MIN_IDLE;
    } else {
        part = live / 5;
        least = s->segment_bytes / 2;
    }
    return part > least ? part : least;
}

/* True when @a is better emptied than @b: more of it is dead. */
static bool emptier(const struct segment *a, const struct segment *b)
{
    return b == NULL || (double)dead_bytes(a) * (double)b->tail >
                            (double)dead_bytes(b) * (double)a->tail;
}

/* A damaged shard keeps its segment until it is rebuilt or deleted. */
static bool may_be_emptied(const struct segment *g)
{
    return g->state == SEGMENT_SEALED && g->damaged == 0 &&
           !segment_has_unread(g);
}

static struct segment *choose(struct shard_store *s, bool asked)
{
    struct volume *v = s->volume;
    struct segment *best = NULL;
    struct segment *least = NULL;
    struct segment *flawed = NULL;
    uint64_t dead = 0;
    unsigned short_count = 0;

    for (uint32_t i = 0; i < v->segment_count; i++) {
        struct segment *g = v->segments[i];
        if (g == NULL || !may_be_emptied(g)) {
            continue;
        }
        if (g->live_bytes == 0) {
            return g;
        }
        flawed = g->flawed ? g : flawed;
        dead += dead_bytes(g);
        if (dead_bytes(g) > 0 && emptier(g, best)) {
            best = g;
        }
        if (g->file_bytes < s->segment_bytes / 4) {
            short_count++;
            if (least == NULL || g->live_bytes < least->live_bytes) {
                least = g;
            }
        }
    }
    if (dead > dead_allowed(s, asked)) {
        return best;
    }
    return short_count > SHORT_SEGMENTS_MAX ? least : flawed;
}

/* Lock held. */
static struct segment *choose_if_due(struct shard_store *s, bool asked)
{
    uint64_t now_ms = clock_mono_ms();
    struct segment *g;

    if (!asked && s->state != DRIVE_FULL && now_ms < s->choose_at_ms) {
        return NULL;
    }
    g = choose(s, asked);
    s->choose_at_ms =
        g != NULL
            ? 0
            : now_ms +
                  (uint64_t)(s->volume->segment_count / SEGMENTS_PER_S) * 1000;
    return g;
}

/* The active segment can only be emptied once it has ended. Lock held; the
 * writer must not be at work, or it would append to what has ended. */
static void retire_active(struct shard_store *s, bool asked)
{
    struct segment *g = s->volume->active;

    if (g == NULL || s->writer_busy || g->tail == 0 ||
        !(asked || store_idle(s)) || dead_bytes(g) <= dead_allowed(s, asked)) {
        return;
    }
    writer_retire(s);
}

static void copy_done(struct shard_copy *copy, int status)
{
    struct copies *c = copy->arg;

    pthread_mutex_lock(&c->s->mutex);
    if (status != 0 && c->status == 0) {
        c->status = status;
    }
    c->left--;
    pthread_cond_broadcast(&c->s->quiet_cond);
    pthread_mutex_unlock(&c->s->mutex);
}

static void copies_drop(struct copies *c)
{
    for (unsigned i = 0; i < c->count; i++) {
        record_bytes_free(&c->bytes[i]);
    }
    c->count = 0;
}

/* Send what was gathered through the writer and wait. */
static int copies_flush(struct copies *c, bool paced)
{
    struct shard_store *s = c->s;
    uint64_t total = c->total;
    int status;

    pthread_mutex_lock(&s->mutex);
    c->left = c->count;
    c->status = 0;
    for (unsigned i = 0; i < c->count; i++) {
        list_push(&s->copies, &c->copy[i].node);
    }
    pthread_cond_signal(&s->writer_cond);
    while (c->left > 0) {
        pthread_cond_wait(&s->quiet_cond, &s->mutex);
    }
    status = c->status;
    if (status == 0) {
        s->count_compacted += total;
    }
    paced = paced && s->state == DRIVE_UP && !s->compact_asked;
    pthread_mutex_unlock(&s->mutex);
    copies_drop(c);
    c->total = 0;
    if (status == 0 && paced &&
        !keeper_pause(s, total * 1000 / s->compact_bytes_per_s)) {
        status = ERR_CLOSED;
    }
    return status;
}

static bool is_current(struct shard_store *s, struct segment *g,
                       const struct segment_entry *e)
{
    bool current;

    pthread_mutex_lock(&s->mutex);
    current = volume_is_current(s->volume, g, e);
    pthread_mutex_unlock(&s->mutex);
    return current;
}

static struct shard_copy *copies_add(struct copies *c, struct segment *g,
                                     const struct segment_entry *e)
{
    struct shard_copy *copy = &c->copy[c->count];

    memset(copy, 0, sizeof *copy);
    copy->from = g;
    copy->entry = *e;
    copy->done = copy_done;
    copy->arg = c;
    c->count++;
    return copy;
}

/* Gathers one live shard, if it is read intact. Any other result may be a fault
 * of the moment, so the record stays where it is. */
static int gather_shard(struct copies *c, struct segment *g,
                        const struct segment_entry *e)
{
    struct record_bytes *r = &c->bytes[c->count];
    struct shard_copy *copy;
    int status = record_read(c->s, g, e, r, NULL);

    if (status == ERR_CORRUPT || status == ERR_IO) {
        c->kept++;
        return keeper_pause(c->s, 0) ? 0 : ERR_CLOSED;
    }
    if (status != 0) {
        return status;
    }
    copy = copies_add(c, g, e);
    copy->header = &r->header;
    copy->data = r->pages + record_data_offset(e->length);
    c->total += r->span;
    return 0;
}

static int move_shards(struct copies *c, struct segment *g,
                       const struct segment_contents *all)
{
    int status = 0;

    for (uint32_t i = 0; i < all->count && status == 0; i++) {
        const struct segment_entry *e = &all->entries[i];
        if (e->type != RECORD_SHARD || !is_current(c->s, g, e)) {
            continue;
        }
        status = gather_shard(c, g, e);
        if (status == 0 && (c->count == COPIES_MAX || c->total >= COPY_BYTES)) {
            status = copies_flush(c, true);
        }
    }
    if (status == 0 && c->count > 0) {
        status = copies_flush(c, true);
    }
    copies_drop(c);
    return status;
}

/* Tombstones that still hide an older record. */
static void move_tombstones(struct copies *c, struct segment *g,
                            const struct segment_contents *all)
{
    struct shard_store *s = c->s;

    for (uint32_t i = 0; i < all->count; i++) {
        const struct segment_entry *e = &all->entries[i];
        if (e->type == RECORD_TOMBSTONES && is_current(s, g, e)) {
            copies_add(c, g, e);
        }
        if (c->count == COPIES_MAX || (i + 1 == all->count && c->count > 0)) {
            copies_flush(c, false);
        }
    }
    /* What found no room is kept in memory: a delete may be lost in a crash. */
    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < all->count && s->state != DRIVE_FAILED; i++) {
        const struct segment_entry *e = &all->entries[i];
        if (e->type == RECORD_TOMBSTONES &&
            volume_is_current(s->volume, g, e)) {
            volume_unplace_tombstone(s->volume, &e->key);
        }
    }
    pthread_mutex_unlock(&s->mutex);
}

static void unstale_all(struct shard_store *s,
                        const struct segment_contents *all)
{
    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < all->count; i++) {
        if (all->entries[i].type == RECORD_SHARD) {
            volume_unstale(s->volume, &all->entries[i].key);
        }
    }
    pthread_mutex_unlock(&s->mutex);
}

/* What a failed read hides from this list is still in the index, where
 * find_leftovers finds it. */
static int load(struct shard_store *s, struct segment *g,
                struct segment_contents *out, struct err *err)
{
    struct drive_file *file;
    int status;

    status =
        s->ops->open(s->ops->data, s->path, g->name, DRIVE_DIRECT, &file, err);
    if (status != 0) {
        return err_wrap(err, status, "%s", g->name);
    }
    status =
        recovery_read_footer(s->ops, file, &g->header, g->file_bytes, out, err);
    if (status != 0) {
        status =
            recovery_scan(s->ops, file, &g->header, g->file_bytes, out, err);
    }
    s->ops->close(s->ops->data, file);
    return status;
}

struct leftovers {
    uint32_t number;
    struct segment_contents *out;
};

static bool add_leftover(void *arg, struct index_entry *x)
{
    struct leftovers *l = arg;
    struct segment_contents *c = l->out;

    if (x->segment != l->number) {
        return true;
    }
    c->entries = array_grow(c->entries, c->count, sizeof *c->entries);
    c->entries[c->count++] = (struct segment_entry){
        .key = index_entry_key(x),
        .type = x->state == INDEX_LIVE ? RECORD_SHARD : RECORD_TOMBSTONES,
        .group = x->group,
        .length = x->length,
        .unit = x->unit,
    };
    return true;
}

/* Gives what the index has in @g beside the tombstones of @all, once the shards
 * of @all have left. That is nothing, unless @all lacks records whose headers
 * have gone bad or could not be read. */
static void find_leftovers(struct shard_store *s, struct segment *g,
                           const struct segment_contents *all,
                           struct segment_contents *out)
{
    struct leftovers l = {.number = g->number, .out = out};
    uint64_t known_bytes = 0;

    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < all->count; i++) {
        const struct segment_entry *e = &all->entries[i];
        if (e->type == RECORD_TOMBSTONES &&
            volume_is_current(s->volume, g, e)) {
            known_bytes += VOLUME_TOMBSTONE_BYTES;
        }
    }
    if (g->live_bytes != known_bytes) {
        shard_index_walk(s->volume->index, NULL, add_leftover, &l);
    }
    pthread_mutex_unlock(&s->mutex);
}

/* The dead records are counted off only when all shards have left, because a
 * segment that stays is emptied again later. */
static int move_all(struct copies *c, struct segment *g,
                    const struct segment_contents *all)
{
    struct segment_contents rest = {0};
    int status = move_shards(c, g, all);

    if (status == 0 && c->kept == 0) {
        find_leftovers(c->s, g, all, &rest);
        status = move_shards(c, g, &rest);
    }
    if (status == 0 && c->kept > 0) {
        status = ERR_CORRUPT;
    }
    if (status == 0) {
        unstale_all(c->s, all);
        unstale_all(c->s, &rest);
        move_tombstones(c, g, all);
        move_tombstones(c, g, &rest);
    }
    free(rest.entries);
    return status;
}

/* All that lived in @g is durable elsewhere: say so on the disk, then it is
 * free. */
static int set_free(struct shard_store *s, struct segment *g, struct err *err)
{
    const struct drive_ops *ops = s->ops;
    struct iovec iov = {.iov_len = SEGMENT_UNIT};
    struct drive_file *file;
    int status = footer_cache_forget(s->volume->cache, g->number, err);

    if (status != 0) {
        return status;
    }
    status = store_open_segment(s, g, &file, err);
    if (status != 0) {
        return err_wrap(err, status, "%s", g->name);
    }
    iov.iov_base = mem_pages(iov.iov_len);
    CHECK(iov.iov_base != NULL);
    g->header.in_use = false;
    segment_header_encode(&g->header, iov.iov_base);
    status = ops->write(ops->data, file, &iov, 1, 0, err);
    if (status == 0) {
        status = ops->sync(ops->data, file, err);
    }
    mem_pages_free(iov.iov_base, iov.iov_len);
    ops->close(ops->data, file);
    return status == 0 ? 0 : err_wrap(err, status, "%s", g->name);
}

/* Wait for the gets that read there, then put it on the free list. */
static int release(struct shard_store *s, struct segment *g)
{
    struct err err = {{0}};
    struct drive_file *reader;
    int status;

    pthread_mutex_lock(&s->mutex);
    while (g->refs > 0) {
        pthread_cond_wait(&s->quiet_cond, &s->mutex);
    }
    reader = g->reader;
    /* Whoever writes over this segment next may destroy what it holds. */
    CHECK(g->state == SEGMENT_LEAVING && g->live_bytes == 0);
    g->reader = NULL;
    s->volume->open_readers -= reader != NULL;
    pthread_mutex_unlock(&s->mutex);
    s->ops->close(s->ops->data, reader);
    status = set_free(s, g, &err);
    pthread_mutex_lock(&s->mutex);
    if (status != 0) {
        if (store_is_fatal(status)) {
            store_fail_locked(s, &err);
        }
        g->state = SEGMENT_SEALED;
        pthread_mutex_unlock(&s->mutex);
        return status;
    }
    CHECK(g->live_bytes == 0 && g->refs == 0);
    s->volume->used_bytes -= g->file_bytes;
    g->state = SEGMENT_FREE;
    g->emptied = g->flawed = false;
    g->tail = 0;
    volume_push_free(s->volume, g);
    pthread_cond_signal(&s->supply_cond);
    pthread_mutex_unlock(&s->mutex);
    return 0;
}

/* Every shard that @g has must be deleted, or have a newer record. Both the
 * index and the segment's count of live bytes must say so. */
static int check_empty(struct shard_store *s, struct segment *g,
                       const struct segment_contents *all)
{
    uint32_t live = 0;
    bool failed, is_empty;

    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < all->count; i++) {
        live += all->entries[i].type == RECORD_SHARD &&
                volume_is_current(s->volume, g, &all->entries[i]);
    }
    is_empty = live == 0 && g->live_bytes == 0;
    failed = s->state == DRIVE_FAILED;
    pthread_mutex_unlock(&s->mutex);
    if (!is_empty && !failed) {
        deletion_refuse(
            DELETER_COMPACTION, shard_store_drive(s),
            "%s: segment %u was emptied, but still counts as in use", s->path,
            g->number);
    }
    return is_empty ? 0 : ERR_IO;
}

/* A copy that stops halfway frees nothing, and has used up the reserve that
 * every other copy needs. So it begins only if all of it fits. ERR_BUSY: not
 * beside those of other drives. The claim replaces the earlier one of @c. */
static int claim_room(struct copies *c, struct segment *g,
                      const struct segment_contents *all)
{
    struct shard_store *s = c->s;
    const struct segment *active;
    uint64_t need = 0, largest = 0, own = 0, waste, others, free_bytes,
             size_bytes;

    atomic_fetch_sub(&all_claimed, c->claimed);
    pthread_mutex_lock(&s->mutex);
    for (uint32_t i = 0; i < all->count; i++) {
        const struct segment_entry *e = &all->entries[i];
        if (e->type == RECORD_SHARD && volume_is_current(s->volume, g, e)) {
            need += record_span(e->length);
            largest = MAX(largest, record_span(e->length));
        }
    }
    LIST_EACH (node, &s->volume->free_segments) {
        own += LIST_OF(node, struct segment, node)->file_bytes;
    }
    active = s->volume->active;
    if (active != NULL && active->file_bytes > active->tail) {
        own += active->file_bytes - active->tail;
    }
    /* A segment may end too early for a record, and then needs a footer. The
     * next one grows ahead of its records. */
    waste =
        largest + segment_footer_bytes(all->count) + supply_borrowed_step(s);
    c->claimed = need > own ? need - own + waste : 0;
    pthread_mutex_unlock(&s->mutex);
    others = atomic_fetch_add(&all_claimed, c->claimed);
    if (c->claimed == 0 ||
        s->ops->space(s->ops->data, s->path, &free_bytes, &size_bytes, NULL) !=
            0 ||
        free_bytes >= c->claimed + others) {
        return 0;
    }
    return free_bytes >= c->claimed ? ERR_BUSY : ERR_FULL;
}

/* ---- a segment whose living records do not fit in the free space ----
 *
 * Its last records are moved, and the file is cut off before them, which gives
 * back at least the space that they have taken. That is repeated until the rest
 * fits. A file that was cut has no footer, like one that a crash has ended. */

static uint64_t start_of(const struct segment_entry *e)
{
    return (uint64_t)e->unit * SEGMENT_UNIT;
}

/* Returns the last records of @all. Their living shards are a single one, or
 * take at most half a step of the drive's growth. */
static struct segment_contents last_records(struct shard_store *s,
                                            struct segment *g,
                                            const struct segment_contents *all)
{
    uint32_t first = all->count;
    uint64_t live_bytes = 0;

    pthread_mutex_lock(&s->mutex);
    for (; first > 0; first--) {
        const struct segment_entry *e = &all->entries[first - 1];
        if (e->type != RECORD_SHARD || !volume_is_current(s->volume, g, e)) {
            continue;
        }
        if (live_bytes > 0 &&
            live_bytes + record_span(e->length) > supply_step(s) / 2) {
            break;
        }
        live_bytes += record_span(e->length);
    }
    pthread_mutex_unlock(&s->mutex);
    return (struct segment_contents){.entries = all->entries + first,
                                     .count = all->count - first};
}

/* Returns true if all that lives in @g is among the records of @all that end
 * at or before the offset @end. Lock held. */
static bool lives_before(struct shard_store *s, struct segment *g,
                         const struct segment_contents *all, uint64_t end)
{
    uint64_t live_bytes = 0;

    for (uint32_t i = 0; i < all->count; i++) {
        const struct segment_entry *e = &all->entries[i];
        bool is_shard = e->type == RECORD_SHARD;
        uint32_t span = is_shard ? record_span(e->length) : SEGMENT_UNIT;
        if (start_of(e) + span <= end && volume_is_current(s->volume, g, e)) {
            live_bytes += is_shard ? span : VOLUME_TOMBSTONE_BYTES;
        }
    }
    return live_bytes == g->live_bytes;
}

static int truncate_segment(struct shard_store *s, struct segment *g,
                            uint64_t end, struct err *err)
{
    const struct drive_ops *ops = s->ops;
    struct drive_file *file;
    int status = footer_cache_forget(s->volume->cache, g->number, err);

    CHECK(g->state == SEGMENT_LEAVING);
    CHECK(end >= SEGMENT_UNIT);
    if (status == 0) {
        status = store_open_segment(s, g, &file, err);
    }
    if (status != 0) {
        return status;
    }
    status = store_check_length(s, file, g->file_bytes, err);
    if (status == 0) {
        status = ops->truncate(ops->data, file, end, err);
    }
    if (status == 0) {
        pthread_mutex_lock(&s->mutex);
        s->volume->used_bytes -= g->file_bytes - end;
        g->file_bytes = g->tail = end;
        g->flawed = true;
        pthread_mutex_unlock(&s->mutex);
        status = ops->sync(ops->data, file, err);
    }
    ops->close(ops->data, file);
    return status;
}

/* Cuts the last records off @g and off @all. Returns ERR_FULL if not even they
 * fit, or if @all lacks a living record, which might be among them. */
static int cut_off_end(struct copies *c, struct segment *g,
                       struct segment_contents *all, struct err *err)
{
    struct shard_store *s = c->s;
    const struct segment_contents last = last_records(s, g, all);
    int status = claim_room(c, g, &last);
    uint64_t end;
    bool may_cut;

    CHECK(last.count > 0);
    status = status == 0 ? move_shards(c, g, &last) : status;
    if (status != 0) {
        return status;
    }
    if (c->kept > 0) {
        return ERR_CORRUPT;
    }
    move_tombstones(c, g, &last);
    end = start_of(&last.entries[0]);
    pthread_mutex_lock(&s->mutex);
    may_cut = s->state != DRIVE_FAILED && end >= SEGMENT_UNIT &&
              end < g->file_bytes && lives_before(s, g, all, end);
    reader_wait_for_gets(s, g);
    pthread_mutex_unlock(&s->mutex);
    status = may_cut ? truncate_segment(s, g, end, err) : ERR_FULL;
    if (store_is_fatal(status)) {
        err_wrap(err, status, "%s", g->name);
        store_fail(s, err);
    }
    if (status == 0) {
        unstale_all(s, &last);
        all->count -= last.count;
    }
    return status;
}

/* Claims the space for all that lives in @g, after cutting off as much as that
 * takes. */
static int make_room(struct copies *c, struct segment *g,
                     struct segment_contents *all, struct err *err)
{
    int status;

    while ((status = claim_room(c, g, all)) == ERR_FULL) {
        status = cut_off_end(c, g, all, err);
        if (status != 0) {
            break;
        }
    }
    return status;
}

/* ---- a whole segment ---- */

static int empty(struct copies *c, struct segment *g, struct err *err)
{
    struct shard_store *s = c->s;
    struct segment_contents all = {0};
    int status = load(s, g, &all, err);

    if (status != 0) {
        if (store_is_fatal(status)) {
            store_fail(s, err);
        }
        return status;
    }
    status = make_room(c, g, &all, err);
    status = status == 0 ? move_all(c, g, &all) : status;
    if (status == 0) {
        status = check_empty(s, g, &all);
    }
    atomic_fetch_sub(&all_claimed, c->claimed);
    free(all.entries);
    return status;
}

int compact_segment(struct shard_store *s, struct segment *g, struct err *err)
{
    struct copies *c;
    bool borrowed; /* from the reserve, which puts must not get this way */
    int status = keeper_confirm(s, g, err);

    CHECK(!segment_has_unread(g));
    if (status != 0) {
        return status;
    }
    c = mem_alloc(sizeof *c);
    pthread_mutex_lock(&s->mutex);
    g->state = SEGMENT_LEAVING;
    pthread_mutex_unlock(&s->mutex);
    c->s = s;
    status = g->emptied ? 0 : empty(c, g, err);
    free(c);
    pthread_mutex_lock(&s->mutex);
    s->copied_in_vain_ms =
        status == ERR_FULL || status == ERR_CORRUPT ? clock_mono_ms() : 0;
    if (status == 0 && (s->state == DRIVE_FAILED || g->live_bytes > 0)) {
        status = ERR_IO;
    }
    g->emptied = status == 0;
    borrowed = s->free_bytes < s->reserve_bytes + supply_step(s);
    if (status != 0) {
        g->state = SEGMENT_SEALED;
    }
    pthread_mutex_unlock(&s->mutex);
    if (status == 0) {
        status = release(s, g);
    }
    if (status == ERR_CORRUPT) {
        return err_set(err, status,
                       "cannot be compacted until its damaged shards are "
                       "rebuilt or deleted");
    }
    if (status != 0) {
        return err_set(err, status, "cannot be compacted: %s",
                       err_text(status));
    }
    supply_trim(s, borrowed ? 0 : FREE_SEGMENTS_KEPT);
    return 0;
}

bool compact_round(struct shard_store *s, bool asked)
{
    struct segment *g = NULL;
    struct err err = {{0}};
    bool more;

    pthread_mutex_lock(&s->mutex);
    if (s->state != DRIVE_FAILED && !s->keeper_stop) {
        retire_active(s, asked);
        if (list_empty(&s->volume->retired)) {
            g = choose_if_due(s, asked);
        }
        if (g != NULL && g->live_bytes > 0 && !asked &&
            s->copied_in_vain_ms != 0 &&
            clock_mono_ms() - s->copied_in_vain_ms < IN_VAIN_MS) {
            g = NULL;
        }
    }
    more = s->state != DRIVE_FAILED && !s->keeper_stop &&
           !list_empty(&s->volume->retired);
    pthread_mutex_unlock(&s->mutex);
    return g != NULL ? compact_segment(s, g, &err) == 0 : more;
}
