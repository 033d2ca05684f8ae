#include "node/recovery.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/param.h>

#include "base/array.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/mem.h"
#include "node/drive_identity.h"

#define WINDOW_BYTES ((size_t)1 << 20)
#define LOG_EVERY_MS 10000 /* of progress */
#define NUMBER_MAX ((uint32_t)1 << 24)
/* A status beside the error codes: a segment contradicts the cache. */
#define CACHE_IS_STALE (-1)

/* A file read through a window of aligned bytes. */
struct window {
    const struct drive_ops *ops;
    struct drive_file *file;
    uint8_t *bytes;
    size_t room; /* so much is read at a time */
    uint64_t begin;
    size_t len;
    struct segment_range *failed; /* the reads, in their order */
    unsigned errors;              /* their number */
};

struct recovery {
    const struct drive_ops *ops;
    struct volume *v;
    bool tolerate;
    bool has_cache_file;
    uint64_t confirm_ms;
    uint64_t cache_room_bytes; /* by which the cache may grow */
    uint64_t logged_ms;
    atomic_uint *steps;
};

static void step(const struct recovery *r)
{
    if (r->steps != NULL) {
        atomic_fetch_add(r->steps, 1);
    }
}

/* Reads up to @len bytes, and returns false unless it has got @need. */
static bool window_fill(struct window *w, uint64_t begin, size_t len,
                        size_t need)
{
    struct iovec iov = {w->bytes, len};
    size_t got;

    if (w->ops->read(w->ops->data, w->file, &iov, 1, begin, &got, NULL) != 0 ||
        got < need) {
        return false;
    }
    w->begin = begin;
    w->len = got;
    return true;
}

/* The range lies within the size that the file had, so a short read is an error
 * too. */
static const uint8_t *window_read(void *arg, uint64_t offset, size_t len)
{
    struct window *w = arg;
    uint64_t begin = offset & ~(uint64_t)(SEGMENT_UNIT - 1);
    size_t need = mem_round_up(offset - begin + len, SEGMENT_UNIT);

    CHECK(len <= SHARD_BLOCK && need <= w->room);
    if (offset < w->begin || offset + len > w->begin + w->len) {
        w->len = 0;
        if (!window_fill(w, begin, w->room, need) &&
            !window_fill(w, begin, need, need)) {
            w->failed = array_grow(w->failed, w->errors, sizeof *w->failed);
            w->failed[w->errors++] =
                (struct segment_range){begin, (uint32_t)need};
            return NULL;
        }
    }
    return w->bytes + (offset - w->begin);
}

static int window_open(struct window *w, const struct drive_ops *ops,
                       struct drive_file *file, size_t room, struct err *err)
{
    *w = (struct window){.ops = ops, .file = file, .room = room};
    w->bytes = mem_pages(room);
    return w->bytes == NULL ? err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM))
                            : 0;
}

static void window_close(struct window *w)
{
    mem_pages_free(w->bytes, w->room);
    free(w->failed);
}

int recovery_read_footer(const struct drive_ops *ops, struct drive_file *file,
                         const struct segment_header *header,
                         uint64_t file_bytes, struct segment_contents *out,
                         struct err *err)
{
    struct segment_trailer t;
    struct segment_entry *entries;
    struct iovec iov = {.iov_len = SEGMENT_UNIT};
    size_t room = SEGMENT_UNIT;
    size_t got = 0;
    int status;

    if (file_bytes < 2 * SEGMENT_UNIT) {
        return err_set(err, ERR_CORRUPT, "segment footer: none");
    }
    iov.iov_base = mem_pages(room);
    if (iov.iov_base == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    status = ops->read(ops->data, file, &iov, 1, file_bytes - SEGMENT_UNIT,
                       &got, err);
    if (status == 0 && got < SEGMENT_UNIT) {
        status = err_set(err, ERR_IO, "the file has become shorter");
    }
    if (status == 0) {
        status = segment_trailer_decode(iov.iov_base, &t, err);
    }
    mem_pages_free(iov.iov_base, room);
    if (status != 0) {
        return status;
    }
    if (t.sequence != header->sequence || t.salt != header->salt ||
        t.tail + t.entries_bytes + SEGMENT_UNIT > file_bytes) {
        return err_set(
            err, ERR_CORRUPT,
            "segment footer: stale, from an earlier use of the file");
    }
    *out = (struct segment_contents){.tail = t.tail};
    if (t.count == 0) {
        return 0;
    }
    room = t.entries_bytes;
    iov.iov_base = mem_pages(room);
    iov.iov_len = room;
    entries = calloc(t.count, sizeof *entries);
    if (iov.iov_base == NULL || entries == NULL) {
        status = err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
        goto done;
    }
    status = ops->read(ops->data, file, &iov, 1,
                       file_bytes - SEGMENT_UNIT - room, &got, err);
    if (status == 0 && got < room) {
        status = err_set(err, ERR_IO, "the file has become shorter");
    }
    if (status == 0) {
        status = segment_entries_decode(&t, iov.iov_base, entries, err);
    }
    if (status == 0) {
        out->entries = entries;
        out->count = t.count;
        entries = NULL;
    }
done:
    free(entries);
    if (iov.iov_base != NULL) {
        mem_pages_free(iov.iov_base, room);
    }
    return status;
}

static void gather(void *arg, const struct segment_entry *e)
{
    struct segment_contents *c = arg;

    c->entries = array_grow(c->entries, c->count, sizeof *e);
    c->entries[c->count++] = *e;
}

static void scan(struct window *w, const struct segment_header *header,
                 uint64_t file_bytes, struct segment_contents *out)
{
    const struct segment_source source = {
        .read = window_read, .arg = w, .size_bytes = file_bytes};

    *out = (struct segment_contents){0};
    out->tail =
        segment_scan(&source, header->sequence, header->salt, gather, out);
}

int recovery_scan(const struct drive_ops *ops, struct drive_file *file,
                  const struct segment_header *header, uint64_t file_bytes,
                  struct segment_contents *out, struct err *err)
{
    struct window w;
    int status = window_open(&w, ops, file, WINDOW_BYTES, err);

    if (status == 0) {
        scan(&w, header, file_bytes, out);
        window_close(&w);
    }
    return status;
}

static bool is_same_use(const struct segment_header *a,
                        const struct segment_header *b)
{
    return a->sequence == b->sequence && a->salt == b->salt &&
           a->in_use == b->in_use && a->drive == b->drive &&
           memcmp(a->cluster, b->cluster, sizeof a->cluster) == 0;
}

static int confirm_file(struct window *w, struct segment *g, struct err *err)
{
    const uint8_t *p = window_read(w, 0, SEGMENT_UNIT);
    struct segment_contents c = {0};
    struct segment_header h;
    int header = p == NULL ? ERR_IO : segment_header_decode(p, &h, NULL);
    int footer;

    if (header == ERR_VERSION ||
        (header == 0 && !is_same_use(&h, &g->header))) {
        return err_set(err, ERR_IO,
                       "the file was changed behind the cache of footers");
    }
    footer = recovery_read_footer(w->ops, w->file, &g->header, g->file_bytes,
                                  &c, err);
    free(c.entries);
    if (footer == ERR_NOMEM) {
        return footer;
    }
    if (header != 0 && footer != 0) {
        return err_set(err, ERR_IO,
                       "the file has lost its header and its footer");
    }
    g->unconfirmed = false;
    g->flawed = header != 0 || footer != 0;
    return 0;
}

int recovery_confirm(const struct volume *v, struct segment *g, struct err *err)
{
    const struct drive_ops *ops = v->ops;
    struct drive_file *file;
    struct window w;
    uint64_t bytes = 0;
    int status;

    if (!g->unconfirmed) {
        return 0;
    }
    status = ops->open(ops->data, v->dir, g->name, DRIVE_DIRECT, &file, err);
    if (status != 0) {
        return err_wrap(err, status, "%s", g->name);
    }
    status = ops->size(ops->data, file, &bytes, err);
    if (status == 0 && bytes / SEGMENT_UNIT != g->file_bytes / SEGMENT_UNIT) {
        status =
            err_set(err, ERR_IO, "the file has another length than it had");
    }
    status =
        status == 0 ? window_open(&w, ops, file, SEGMENT_UNIT, err) : status;
    if (status == 0) {
        status = confirm_file(&w, g, err);
        window_close(&w);
    }
    ops->close(ops->data, file);
    if (g->flawed) {
        log_line(LOG_WARN,
                 "a segment's header or footer is damaged, so its shards will "
                 "be moved",
                 "path", v->dir, "file", g->name, NULL);
    }
    return status == 0 ? 0 : err_wrap(err, status, "%s", g->name);
}

/* The header is damaged: its sequence and salt stand also in the footer and in
 * the first record. Either may be left from an earlier use of the file, so the
 * later one counts. */
static bool guess_header(struct window *w, uint64_t file_bytes,
                         struct segment_header *h)
{
    struct segment_trailer t;
    struct record_header r;
    const uint8_t *p;
    bool found = false;

    h->in_use = true;
    h->segment_bytes = file_bytes;
    if (file_bytes < 2 * SEGMENT_UNIT) {
        return false;
    }
    p = window_read(w, file_bytes - SEGMENT_UNIT, SEGMENT_UNIT);
    if (p != NULL && segment_trailer_decode(p, &t, NULL) == 0) {
        h->sequence = t.sequence;
        h->salt = t.salt;
        found = true;
    }
    p = window_read(w, SEGMENT_UNIT, SEGMENT_UNIT);
    if (p != NULL && record_header_decode(p, SEGMENT_UNIT, &r, NULL) == 0 &&
        (!found || r.sequence > h->sequence)) {
        h->sequence = r.sequence;
        h->salt = r.salt;
        found = true;
    }
    return found;
}

static void note_unread(struct recovery *r, struct segment *g,
                        struct segment_range range)
{
    CHECK(r->tolerate && range.bytes > 0);
    g->unread = range;
    r->v->has_unread = true;
    log_line(LOG_WARN,
             "a part of a segment cannot be read, so the file is kept; shards "
             "that are missing will be rebuilt",
             "path", r->v->dir, "file", g->name, NULL);
}

/* Decides what a segment without a valid header is. Zeros mean an unused one
 * only if no record or footer follows. */
static int guess_state(struct recovery *r, struct segment *g, struct window *w,
                       bool has_zeros, struct err *err)
{
    struct segment_header guess = {.drive = r->v->drive};
    unsigned before = w->errors;
    bool used = guess_header(w, g->file_bytes, &guess);
    bool is_sure = w->errors == before;

    if (!is_sure && !r->tolerate) {
        return err_set(err, ERR_IO, "cannot read the segment");
    }
    if (!is_sure) {
        note_unread(r, g, w->failed[before]);
    } else if (!used && before > 0) {
        note_unread(r, g, w->failed[0]);
    }
    if (used) {
        memcpy(guess.cluster, r->v->cluster, sizeof guess.cluster);
        g->header = guess;
        g->state = SEGMENT_SEALED;
    } else {
        g->state = has_zeros && is_sure ? SEGMENT_FREE : SEGMENT_BAD;
    }
    return 0;
}

static int read_header(struct recovery *r, struct segment *g,
                       struct drive_file *file, struct err *err)
{
    struct window w;
    const uint8_t *p;
    int status = window_open(&w, r->ops, file, SEGMENT_UNIT, err);

    if (status != 0) {
        return status;
    }
    p = g->file_bytes < SEGMENT_UNIT ? NULL : window_read(&w, 0, SEGMENT_UNIT);
    if (w.errors > 0 && !r->tolerate) {
        status = err_set(err, ERR_IO, "cannot read the header");
        goto done;
    }
    status = p == NULL
                 ? (g->file_bytes < SEGMENT_UNIT ? ERR_NOT_FOUND : ERR_CORRUPT)
                 : segment_header_decode(p, &g->header, err);
    if (status == 0 && (memcmp(g->header.cluster, r->v->cluster, 16) != 0 ||
                        g->header.drive != r->v->drive)) {
        g->state = SEGMENT_BAD; /* was put here by hand; leave it alone */
    } else if (status == 0) {
        g->state = g->header.in_use ? SEGMENT_SEALED : SEGMENT_FREE;
    } else if (status == ERR_NOT_FOUND || status == ERR_CORRUPT) {
        status = guess_state(r, g, &w, status == ERR_NOT_FOUND, err);
    }
done:
    window_close(&w);
    return status;
}

/* Find what the segment is: file size and header. */
static int probe_segment(struct recovery *r, struct segment *g, struct err *err)
{
    const struct drive_ops *ops = r->ops;
    struct drive_file *file;
    int status;

    status = ops->open(ops->data, r->v->dir, g->name,
                       DRIVE_DIRECT | DRIVE_FRESH, &file, err);
    if (status != 0) {
        return status;
    }
    status = ops->size(ops->data, file, &g->file_bytes, err);
    if (status == 0) {
        g->file_bytes &= ~(uint64_t)(SEGMENT_UNIT - 1);
        status = read_header(r, g, file, err);
    }
    ops->close(ops->data, file);
    if (g->state == SEGMENT_BAD && !segment_has_unread(g)) {
        log_line(LOG_WARN,
                 "segment ignored: its header is damaged or belongs to another "
                 "drive",
                 "path", r->v->dir, "file", g->name, NULL);
    }
    return status == 0 ? 0 : err_wrap(err, status, "%s", g->name);
}

/* Writes the file from @at up to @end again, in its place. */
static int rewrite(const struct recovery *r, struct drive_file *file,
                   uint64_t at, uint64_t end, struct err *err)
{
    const struct drive_ops *ops = r->ops;
    uint8_t *pages = mem_pages(WINDOW_BYTES);
    int status = 0;

    if (pages == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    while (at < end && status == 0) {
        struct iovec iov = {pages, WINDOW_BYTES};
        size_t got = 0;
        iov.iov_len = end - at < iov.iov_len ? end - at : iov.iov_len;
        if (ops->read(ops->data, file, &iov, 1, at, &got, NULL) != 0 ||
            got < iov.iov_len) {
            iov.iov_len = SEGMENT_UNIT; /* around what cannot be read */
            if (ops->read(ops->data, file, &iov, 1, at, &got, NULL) != 0) {
                got = 0;
            }
        }
        if (got == iov.iov_len) {
            status = ops->write(ops->data, file, &iov, 1, at, err);
        } else if (!r->tolerate) {
            status = err_set(err, ERR_IO, "cannot read the last records");
        }
        at += iov.iov_len;
    }
    mem_pages_free(pages, WINDOW_BYTES);
    return status;
}

/* What has no footer may not be on stable media yet; and where a sync of it
 * failed, no later one writes it, though it can be read. It is about to count,
 * and what it replaces to be given up: so it is written again. */
static int make_safe(struct recovery *r, const char *name, uint64_t tail,
                     struct err *err)
{
    const struct drive_ops *ops = r->ops;
    struct drive_file *file;
    int status = ops->open(ops->data, r->v->dir, name,
                           DRIVE_WRITE | DRIVE_DIRECT, &file, err);

    if (status == ERR_FULL) { /* read-only: nothing is ever synced there */
        return 0;
    }
    if (status != 0) {
        return status;
    }
    status =
        rewrite(r, file,
                tail > RECOVERY_UNSYNCED_MAX ? tail - RECOVERY_UNSYNCED_MAX : 0,
                tail, err);
    if (status == ERR_FULL) {
        status = 0; /* a file system that copies on write: it can be read */
    }
    if (status == 0) {
        status = ops->sync(ops->data, file, err);
    }
    ops->close(ops->data, file);
    return status;
}

static void apply_all(struct volume *v, struct segment *g,
                      struct segment_contents *c)
{
    for (uint32_t i = 0; i < c->count; i++) {
        volume_apply(v, g, &c->entries[i]);
    }
}

/* A scanned segment gets a footer later, without the bad records that stand
 * in for nothing. */
static void retire_scanned(struct volume *v, struct segment *g,
                           const struct segment_contents *c)
{
    g->state = SEGMENT_RETIRED;
    for (uint32_t i = 0; i < c->count; i++) {
        if (!c->entries[i].bad || volume_is_current(v, g, &c->entries[i])) {
            segment_add_entry(g, &c->entries[i]);
        }
    }
    list_push(&v->retired, &g->node);
}

/* Notes the first failed read of a scan that may hide a record. One behind the
 * end of the records does not. Nor does one within a shard that the index has
 * taken, because that shard is marked as damaged. */
static void find_unread(struct recovery *r, struct segment *g,
                        const struct segment_contents *c,
                        const struct window *w)
{
    uint32_t next = 0;

    for (unsigned i = 0; i < w->errors && w->failed[i].offset <= c->tail; i++) {
        uint64_t unit = w->failed[i].offset / SEGMENT_UNIT;
        const struct segment_entry *e;
        while (next < c->count && c->entries[next].unit <= unit) {
            next++;
        }
        e = next > 0 ? &c->entries[next - 1] : NULL;
        if (e == NULL || !e->bad || !volume_is_current(r->v, g, e) ||
            unit >= e->unit + record_span(e->length) / SEGMENT_UNIT) {
            note_unread(r, g, w->failed[i]);
            return;
        }
    }
}

static int take_scanned(struct recovery *r, struct segment *g,
                        struct segment_contents *c, const struct window *w,
                        struct err *err)
{
    int status;

    if (w->errors > 0 && !r->tolerate) {
        return err_set(err, ERR_IO, "%u parts of the segment cannot be read",
                       w->errors);
    }
    status = make_safe(r, g->name, c->tail, err);
    if (status != 0) {
        return status;
    }
    g->tail = c->tail;
    apply_all(r->v, g, c);
    find_unread(r, g, c, w);
    if (!segment_has_unread(g)) { /* a footer would cut off what is hidden */
        retire_scanned(r->v, g, c);
    }
    return 0;
}

static int scan_segment(struct recovery *r, struct segment *g, struct err *err)
{
    const struct drive_ops *ops = r->ops;
    struct segment_contents c = {0};
    struct drive_file *file;
    struct window w;
    int status = ops->open(ops->data, r->v->dir, g->name,
                           DRIVE_DIRECT | DRIVE_FRESH, &file, err);

    if (status != 0) {
        return status;
    }
    status = window_open(&w, ops, file, WINDOW_BYTES, err);
    if (status == 0) {
        scan(&w, &g->header, g->file_bytes, &c);
        status = take_scanned(r, g, &c, &w, err);
        window_close(&w);
    }
    ops->close(ops->data, file);
    free(c.entries);
    return status;
}

static void add_to_cache(struct recovery *r, const struct segment *g,
                         const struct segment_contents *c)
{
    uint64_t bytes = (uint64_t)c->count * SEGMENT_ENTRY_BYTES;

    if (bytes < r->cache_room_bytes && !segment_has_unread(g)) {
        r->cache_room_bytes -= bytes;
        footer_cache_add(r->v->cache, g, c->entries, c->count);
    }
}

static int read_segment(struct recovery *r, struct segment *g, struct err *err)
{
    const struct drive_ops *ops = r->ops;
    struct segment_contents c = {0};
    struct drive_file *file;
    int status;

    status = ops->open(ops->data, r->v->dir, g->name, DRIVE_DIRECT, &file, err);
    if (status == 0) {
        status =
            recovery_read_footer(ops, file, &g->header, g->file_bytes, &c, err);
        ops->close(ops->data, file);
    }
    if (status == 0) {
        g->tail = c.tail;
        apply_all(r->v, g, &c);
        add_to_cache(r, g, &c);
        free(c.entries);
    } else if (status == ERR_CORRUPT || (status == ERR_IO && r->tolerate)) {
        status = scan_segment(r, g, err);
    }
    return status == 0 ? 0 : err_wrap(err, status, "%s", g->name);
}

static int confirm(struct recovery *r, struct segment *g, struct err *err)
{
    int status = recovery_confirm(r->v, g, err);

    step(r);
    return status == 0 || status == ERR_BUSY || status == ERR_NOMEM
               ? status
               : CACHE_IS_STALE;
}

static int load_segment(struct recovery *r, struct segment *g, struct err *err)
{
    struct segment_contents c = {0};
    int status;

    r->v->used_bytes += g->file_bytes;
    if (footer_cache_read(r->v->cache, g, &c.entries, &c.count)) {
        apply_all(r->v, g, &c);
        free(c.entries);
        return 0;
    }
    status = confirm(r, g, err);
    return status == 0 ? read_segment(r, g, err) : status;
}

static int by_sequence(const void *a, const void *b)
{
    const struct segment *const *x = a;
    const struct segment *const *y = b;
    uint64_t p = (*x)->header.sequence;
    uint64_t q = (*y)->header.sequence;

    return p < q ? -1 : p > q;
}

static void log_progress(struct recovery *r, const char *what, uint32_t done,
                         uint32_t count)
{
    step(r);
    if (clock_mono_ms() - r->logged_ms >= LOG_EVERY_MS) {
        r->logged_ms = clock_mono_ms();
        log_errf(LOG_INFO, "opening a drive",
                 "%s: read the %s of %u of %u segments", r->v->dir, what, done,
                 count);
    }
}

static int load_all(struct recovery *r, struct err *err)
{
    struct volume *v = r->v;
    struct segment **order = mem_calloc(v->segment_count + 1, sizeof *order);
    uint32_t count = 0;
    uint64_t end_ms;
    int status = 0;

    for (uint32_t i = 0; i < v->segment_count && status == 0; i++) {
        struct segment *g = v->segments[i];
        if (g == NULL) {
            continue;
        }
        log_progress(r, "headers", i, v->segment_count);
        if (footer_cache_describe(v->cache, g)) {
            g->state = SEGMENT_SEALED;
            g->unconfirmed = true;
        } else {
            status = probe_segment(r, g, err);
        }
        if (g->header.sequence >= v->next_sequence && g->state != SEGMENT_BAD) {
            v->next_sequence = g->header.sequence + 1;
        }
        if (g->state == SEGMENT_SEALED) {
            order[count++] = g;
        } else if (g->state == SEGMENT_FREE) {
            volume_push_free(v, g);
        }
    }
    if (v->has_unread) {
        /* An unread file may have a higher sequence; see open_cache. */
        v->next_sequence = MAX(v->next_sequence, clock_real_ms());
    }
    qsort(order, count, sizeof *order, by_sequence);
    /* All while there is time, and then a sample. The newest come first,
     * because copies of a drive differ there. */
    end_ms = clock_mono_ms() + r->confirm_ms;
    for (uint32_t back = 1; back <= count && status == 0;
         back += clock_mono_ms() < end_ms ? 1 : back) {
        status = confirm(r, order[count - back], err);
    }
    for (uint32_t i = 0; i < count && status == 0; i++) {
        log_progress(r, "footers", i, count);
        status = load_segment(r, order[i], err);
    }
    free(order);
    return status;
}

static void add_file(void *arg, const char *name)
{
    struct recovery *r = arg;
    char again[SEGMENT_NAME_MAX];
    unsigned number;
    int end = 0;

    step(r);
    r->has_cache_file |= strcmp(name, FOOTER_CACHE_TABLE_NAME) == 0 ||
                         strcmp(name, FOOTER_CACHE_ENTRIES_NAME) == 0;
    if (sscanf(name, "%8x.seg%n", &number, &end) != 1 || end == 0 ||
        number >= NUMBER_MAX) {
        return;
    }
    segment_name(number, again);
    if (strcmp(name, again) == 0 &&
        (number >= r->v->segment_count || r->v->segments[number] == NULL)) {
        volume_add_segment(r->v, number);
    }
}

static void open_cache(struct recovery *r, const struct recovery_options *o)
{
    struct volume *v = r->v;
    bool wanted = v->segment_count >= o->cache_from_segments;
    uint64_t free_bytes = 0, size_bytes;

    v->cache = footer_cache_new(v, r->has_cache_file);
    if (!wanted || o->anew || !footer_cache_load(v->cache)) {
        footer_cache_discard(v->cache);
    } else {
        /* A wrong row may hide a segment with a higher sequence. No drive
         * begins a segment each millisecond, so the clock is above that. */
        v->next_sequence += clock_real_ms();
    }
    if (wanted &&
        r->ops->space(r->ops->data, v->dir, &free_bytes, &size_bytes, NULL) ==
            0 &&
        free_bytes > o->reserve_bytes) {
        r->cache_room_bytes = free_bytes - o->reserve_bytes;
    }
}

static int open_volume(const struct recovery_options *o, struct volume **out,
                       bool *made, struct err *err)
{
    const struct drive_ops *ops = o->ops;
    struct recovery r = {.ops = ops,
                         .tolerate = o->tolerate,
                         .confirm_ms = o->confirm_ms,
                         .steps = o->steps,
                         .logged_ms = clock_mono_ms()};
    struct drive_file *lock;
    int status = drive_identity_open(ops, o->dir, o->drive, o->cluster, &lock,
                                     made, err);

    if (status != 0) {
        return status;
    }
    r.v = volume_new(ops, o->dir, o->drive, o->cluster);
    r.v->lock = lock;
    status = drive_write_test(ops, o->dir, err);
    if (status == 0 || status == ERR_FULL) {
        status = ops->list(ops->data, o->dir, add_file, &r, err);
    }
    if (status == 0) {
        /* A segment whose making was cut short may be a name in the system's
         * cache only. */
        status = ops->sync_dir(ops->data, o->dir, err);
    }
    if (status == 0 || status == ERR_FULL) { /* read-only: it can be read */
        open_cache(&r, o);
        status = load_all(&r, err);
    }
    if (status != 0) {
        volume_free(r.v);
        return status;
    }
    footer_cache_save(r.v->cache);
    *out = r.v;
    return 0;
}

int recovery_open(const struct recovery_options *o, struct volume **out,
                  bool *made, struct err *err)
{
    struct recovery_options again = *o;
    struct err why = {{0}};
    int status = open_volume(o, out, made, &why);

    if (status != CACHE_IS_STALE) {
        return status == 0 ? 0 : err_set(err, status, "%s", why.text);
    }
    log_line(LOG_WARN,
             "a drive's cache of footers is out of date, so all its segments "
             "are read",
             "path", o->dir, "err", why.text, NULL);
    again.anew = true;
    return open_volume(&again, out, made, err);
}
