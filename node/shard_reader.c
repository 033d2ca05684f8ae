#include "node/shard_store_private.h"

#include <stdlib.h>
#include <string.h>
#include <sys/resource.h>

#include "base/check.h"
#include "base/mem.h"
#include "crypto/digest.h"
#include "node/drive_identity.h"

/* From this length, the first read of a range goes past the page cache. */
#define DIRECT_BYTES_MIN ((uint32_t)512 << 10)
/* Of a reader: a record's header, and two edges. */
#define READER_BYTES (SEGMENT_UNIT + 2 * SHARD_BLOCK)

/* Of one thread that reads. */
struct reader {
    struct shard_store *s;
    bool now;            /* never waits for the disk, and counts nothing */
    struct sweep *sweep; /* reads for it; or NULL */
    struct reader *next; /* of the spare ones */
    uint8_t *edges; /* two SHARD_BLOCKs: the first and last block of a range */
    uint8_t *head;  /* SEGMENT_UNIT bytes, page-aligned like @edges */
    struct record_header header;
};

/* Close the segment handle that was not used for the longest time. Lock held,
 * and kept: closing a file that was only read does no I/O. */
static void close_oldest_reader(struct shard_store *s)
{
    struct volume *v = s->volume;
    struct segment *oldest = NULL;

    for (uint32_t i = 0; i < v->segment_count; i++) {
        struct segment *g = v->segments[i];
        if (g != NULL && g->reader != NULL && g->refs == 0 &&
            (oldest == NULL || g->last_get < oldest->last_get)) {
            oldest = g;
        }
    }
    if (oldest != NULL) {
        s->ops->close(s->ops->data, oldest->reader);
        oldest->reader = NULL;
        v->open_readers--;
    }
}

int reader_find(struct shard_store *s, const struct shard_key *key,
                struct found *out, struct err *err)
{
    const struct index_entry *x;

    if (s->state == DRIVE_FAILED) {
        return store_failed(s, err);
    }
    x = shard_index_find(s->volume->index, key);
    if (x == NULL || x->state == INDEX_TOMBSTONE) {
        return err_set(err, ERR_NOT_FOUND, "drive %u: no such shard",
                       (unsigned)s->drive);
    }
    out->g = s->volume->segments[x->segment];
    out->e = (struct segment_entry){
        .key = *key,
        .type = RECORD_SHARD,
        .group = x->group,
        .length = x->length,
        .unit = x->unit,
    };
    out->g->refs++;
    out->turn = out->g->last_get = s->volume->get_turn++;
    return 0;
}

void reader_unref(struct shard_store *s, const struct found *f)
{
    struct segment *g = f->g;
    bool awaited = f->turn < g->awaited_before;

    CHECK(g->refs > 0);
    g->refs--;
    g->awaited -= awaited;
    if (g->refs == 0 || awaited) {
        pthread_cond_broadcast(&s->quiet_cond);
    }
}

void reader_wait_for_gets(struct shard_store *s, struct segment *g)
{
    g->awaited = g->refs;
    g->awaited_before = s->volume->get_turn;
    while (g->awaited > 0) {
        pthread_cond_wait(&s->quiet_cond, &s->mutex);
    }
}

/* Connections may take three quarters of the limit on open files. With this
 * share for each drive, 16 drives take half of the rest. */
static unsigned open_readers_max(void)
{
    struct rlimit files;

    return getrlimit(RLIMIT_NOFILE, &files) == 0 &&
                   files.rlim_cur / 128 < OPEN_READERS_MAX
               ? (unsigned)(files.rlim_cur / 128)
               : OPEN_READERS_MAX;
}

/* Have a handle for buffered reads. No lock held. */
static int open_reader(struct shard_store *s, struct segment *g,
                       struct drive_file **out, struct err *err)
{
    struct drive_file *file;
    int status;

    pthread_mutex_lock(&s->mutex);
    *out = g->reader;
    pthread_mutex_unlock(&s->mutex);
    if (*out != NULL) {
        return 0;
    }
    status = s->ops->open(s->ops->data, s->path, g->name, 0, &file, err);
    if (status != 0) {
        return status;
    }
    pthread_mutex_lock(&s->mutex);
    if (g->reader == NULL) {
        g->reader = file;
        file = NULL;
        s->volume->open_readers++;
        if (s->volume->open_readers > open_readers_max()) {
            close_oldest_reader(s);
        }
    }
    *out = g->reader;
    pthread_mutex_unlock(&s->mutex);
    s->ops->close(s->ops->data, file);
    return 0;
}

bool reader_header_is_of(const struct record_header *h, const struct found *f)
{
    return h->type == RECORD_SHARD && h->length == f->e.length &&
           h->sequence == f->g->header.sequence &&
           h->salt == f->g->header.salt &&
           shard_key_compare(&h->key, &f->e.key) == 0;
}

static int corrupt(struct reader *r, const struct found *f, const char *what,
                   struct err *err)
{
    struct shard_store *s = r->s;

    if (r->now) {
        return ERR_CORRUPT;
    }
    pthread_mutex_lock(&s->mutex);
    s->count_corrupt++;
    pthread_mutex_unlock(&s->mutex);
    return err_set(err, ERR_CORRUPT,
                   "drive %u: segment %08x at unit %u: wrong checksum of %s",
                   (unsigned)s->drive, (unsigned)f->g->number,
                   (unsigned)f->e.unit, what);
}

size_t bytes_of_iov(const struct iovec *iov, int count)
{
    size_t bytes = 0;

    for (int i = 0; i < count; i++) {
        bytes += iov[i].iov_len;
    }
    return bytes;
}

int reader_read_all(struct shard_store *s, struct drive_file *file,
                    const struct iovec *iov, int count, uint64_t offset,
                    struct err *err)
{
    size_t got = 0;
    int status =
        s->ops->read(s->ops->data, file, iov, count, offset, &got, err);

    if (status == 0 && got < bytes_of_iov(iov, count)) {
        status = err_set(err, ERR_CORRUPT, "the file has become shorter");
    }
    return status;
}

/* As the reader reads. */
static int read_for(struct reader *r, struct drive_file *file,
                    const struct iovec *iov, int count, uint64_t offset,
                    struct err *err)
{
    const struct drive_ops *ops = r->s->ops;
    size_t got, want = bytes_of_iov(iov, count);

    if (r->sweep != NULL) {
        return sweep_read(r->sweep, file, iov, count, offset, err);
    }
    if (!r->now) {
        return reader_read_all(r->s, file, iov, count, offset, err);
    }
    return ops->read_now(ops->data, file, iov, count, offset, &got) == 0 &&
                   got == want
               ? 0
               : ERR_BUSY;
}

/* A range of a shard as whole blocks: [edge] [middle, straight to out] [edge].
 */
struct cut {
    uint32_t begin, end; /* of the blocks that the range touches */
    uint32_t first_len;  /* bytes in edge 0; 0: none */
    uint32_t last_len;   /* bytes in edge 1; 0: none */
    uint8_t *middle;
    uint32_t middle_len;
    struct iovec iov[4];
    int count;
};

static void cut_range(struct cut *c, struct reader *r,
                      const struct shard_get *get, uint32_t shard_bytes)
{
    uint32_t end = get->offset + get->length;
    uint32_t middle = get->offset; /* where the middle begins in the shard */

    memset(c, 0, sizeof *c);
    c->begin = get->offset / SHARD_BLOCK * SHARD_BLOCK;
    c->end = record_blocks(end) * SHARD_BLOCK;
    c->end = c->end > shard_bytes ? shard_bytes : c->end;
    if (c->begin < get->offset ||
        (c->end - c->begin <= SHARD_BLOCK && end < c->end)) {
        c->first_len =
            c->end - c->begin < SHARD_BLOCK ? c->end - c->begin : SHARD_BLOCK;
        middle = c->begin + c->first_len;
        c->iov[c->count++] = (struct iovec){r->edges, c->first_len};
    }
    if (end < c->end && middle < c->end) {
        c->last_len = (c->end - 1) % SHARD_BLOCK + 1;
    }
    if (middle < c->end - c->last_len) {
        c->middle = (uint8_t *)get->out + (middle - get->offset);
        c->middle_len = c->end - c->last_len - middle;
        c->iov[c->count++] = (struct iovec){c->middle, c->middle_len};
    }
    if (c->last_len > 0) {
        c->iov[c->count++] =
            (struct iovec){r->edges + SHARD_BLOCK, c->last_len};
    }
}

/* Check the blocks that were read; the number of the first wrong one in
 * @bad. */
static bool check_blocks(const struct cut *c, const uint32_t *crc)
{
    uint32_t block = c->begin / SHARD_BLOCK;

    for (int i = 0; i < c->count; i++) {
        const uint8_t *p = c->iov[i].iov_base;
        for (size_t left = c->iov[i].iov_len; left > 0; block++) {
            size_t n = left < SHARD_BLOCK ? left : SHARD_BLOCK;
            if (crc32c(0, p, n) != crc[block]) {
                return false;
            }
            p += n;
            left -= n;
        }
    }
    return true;
}

/* Copy what the range has of the edges. */
static void copy_edges(const struct cut *c, const struct reader *r,
                       const struct shard_get *get)
{
    uint32_t skip = get->offset - c->begin;

    if (c->first_len > 0) {
        uint32_t n = c->first_len - skip;
        n = n > get->length ? get->length : n;
        memcpy(get->out, r->edges + skip, n);
    }
    if (c->last_len > 0) {
        uint32_t at = c->end - c->last_len - get->offset;
        memcpy((uint8_t *)get->out + at, r->edges + SHARD_BLOCK,
               get->length - at);
    }
}

/* Where the shard's byte @offset is in its segment. */
static uint64_t place_of(const struct found *f, uint32_t offset)
{
    return (uint64_t)f->e.unit * SEGMENT_UNIT +
           record_data_offset(f->e.length) + offset;
}

/* The bytes as they lie. */
static int read_unchecked(struct reader *r, const struct found *f,
                          struct drive_file *file, const struct shard_get *get)
{
    struct iovec iov = {get->out, get->length};

    return read_for(r, file, &iov, 1, place_of(f, get->offset), NULL);
}

static int read_range(struct reader *r, const struct found *f,
                      struct drive_file *file, const struct shard_get *get,
                      struct err *err)
{
    uint64_t record = (uint64_t)f->e.unit * SEGMENT_UNIT;
    uint32_t data = record_data_offset(f->e.length);
    struct iovec all[5] = {{r->head, data}};
    struct cut c;
    int status;

    cut_range(&c, r, get, f->e.length);
    if (c.begin == 0) { /* header and data in one read */
        memcpy(all + 1, c.iov, (size_t)c.count * sizeof all[0]);
        status = read_for(r, file, all, c.count + 1, record, err);
    } else {
        status = read_for(r, file, all, 1, record, err);
        if (status == 0) {
            status =
                read_for(r, file, c.iov, c.count, place_of(f, c.begin), err);
        }
    }
    if (status != 0) {
        return status;
    }
    if (record_header_decode(r->head, data, &r->header, NULL) != 0 ||
        !reader_header_is_of(&r->header, f)) {
        return corrupt(r, f, "a record header", err);
    }
    if (!check_blocks(&c, r->header.block_crc)) {
        return corrupt(r, f, "a block", err);
    }
    copy_edges(&c, r, get);
    return 0;
}

/* ---- past the page cache ----
 *
 * Filling the page cache costs a third of a large GET's processor time, and is
 * in vain for what is read once, such as a backup. So the first read of a large
 * range goes past the cache, and puts only the range's last page there. If that
 * page is still cached at the next read, the range is worth caching whole. The
 * system's own eviction thus decides how soon the second read has to come. */

static uint64_t last_page_of(const struct found *f, const struct shard_get *get)
{
    return place_of(f, get->offset + get->length - 1);
}

/* Returns true if all that read_range would read is aligned for DRIVE_DIRECT.
 */
static bool is_aligned(const struct found *f, const struct shard_get *get)
{
    return (uintptr_t)get->out % MEM_PAGE == 0 &&
           place_of(f, get->offset) % MEM_PAGE == 0 &&
           get->offset % SHARD_BLOCK == 0 && get->length % SHARD_BLOCK == 0;
}

static bool is_first_read(const struct reader *r, const struct found *f,
                          struct drive_file *file, const struct shard_get *get)
{
    const struct drive_ops *ops = r->s->ops;

    if (ops->is_uncached == NULL || r->sweep != NULL) {
        return false;
    }
    return get->length >= DIRECT_BYTES_MIN && is_aligned(f, get) &&
           ops->is_uncached(ops->data, file, last_page_of(f, get));
}

/* As read_range. @file is the segment's handle for buffered reads. */
static int read_past_cache(struct reader *r, const struct found *f,
                           struct drive_file *file, const struct shard_get *get,
                           struct err *err)
{
    const struct drive_ops *ops = r->s->ops;
    struct drive_file *direct;
    int status;

    CHECK(!r->now);
    /* Without a descriptor to spare, the open handle still serves. */
    if (ops->open(ops->data, r->s->path, f->g->name, DRIVE_DIRECT, &direct,
                  NULL) != 0) {
        return read_range(r, f, file, get, err);
    }
    status = read_range(r, f, direct, get, err);
    ops->close(ops->data, direct);
    ops->cache_page(ops->data, file, last_page_of(f, get));
    return status;
}

/* ---- serving ---- */

int reader_check_drive(struct shard_store *s)
{
    struct err err;
    int status =
        drive_identity_check(s->ops, s->path, s->drive, s->cluster, &err);

    if (store_is_fatal(status)) {
        err_wrap(&err, ERR_IO, "identity");
        store_fail(s, &err);
    }
    return status;
}

static bool is_within(const struct shard_get *get, const struct found *f)
{
    return get->length > 0 && get->offset <= f->e.length &&
           get->length <= f->e.length - get->offset;
}

/* Call it after read_range has succeeded. */
static struct shard_checksum checksum_of(const struct reader *r,
                                         const struct found *f,
                                         const struct shard_get *get)
{
    if (get->length < f->e.length) {
        return (struct shard_checksum){.is_known = false};
    }
    return (struct shard_checksum){true, record_data_crc(&r->header)};
}

/* Lock held, let go for I/O. */
static int serve(struct reader *r, struct shard_get *get, struct err *err)
{
    struct shard_store *s = r->s;
    struct drive_file *file;
    struct found f;
    int status = reader_find(s, &get->key, &f, err);

    if (status != 0) {
        return status;
    }
    if (!is_within(get, &f)) {
        reader_unref(s, &f);
        return err_set(err, ERR_RANGE,
                       "drive %u: the range at offset %u with length %u is "
                       "outside a shard of %u bytes",
                       (unsigned)s->drive, (unsigned)get->offset,
                       (unsigned)get->length, (unsigned)f.e.length);
    }
    pthread_mutex_unlock(&s->mutex);
    status = open_reader(s, f.g, &file, err);
    if (status == 0 && is_first_read(r, &f, file, get)) {
        status = read_past_cache(r, &f, file, get, err);
    } else if (status == 0) {
        status = read_range(r, &f, file, get, err);
    }
    if (status == 0) {
        get->checksum = checksum_of(r, &f, get);
    }
    if (store_is_fatal(status) &&
        (status == ERR_CORRUPT || reader_check_drive(s) == 0)) {
        store_report_bad(s, f.g, &f.e);
    }
    if (status != 0 && status != ERR_CORRUPT) {
        status = err_wrap(err, ERR_IO, "drive %u: segment %08x",
                          (unsigned)s->drive, (unsigned)f.g->number);
    }
    pthread_mutex_lock(&s->mutex);
    reader_unref(s, &f);
    return status;
}

struct reader *reader_new(struct shard_store *s, struct sweep *sweep)
{
    struct reader *r = mem_alloc(sizeof *r);

    r->s = s;
    r->sweep = sweep;
    r->head = mem_pages(READER_BYTES);
    CHECK(r->head != NULL);
    r->edges = r->head + SEGMENT_UNIT;
    return r;
}

void reader_free(struct reader *r)
{
    mem_pages_free(r->head, READER_BYTES);
    free(r);
}

void reader_answer(struct reader *r, struct shard_get *get)
{
    struct shard_store *s = r->s;
    struct err err = {{0}};
    int status;

    s->gets_busy++;
    status = get->examine != NULL
                 ? record_examine(s, r->sweep, get->examine, &err)
                 : serve(r, get, &err);
    s->gets_busy--;
    s->gets_waiting--;
    s->background_gets -= r->sweep != NULL;
    s->count_gets += status == 0 && get->examine == NULL;
    pthread_cond_broadcast(&s->quiet_cond);
    pthread_mutex_unlock(&s->mutex);
    get->done(get, status, &err);
    pthread_mutex_lock(&s->mutex);
}

void *reader_main(void *arg)
{
    struct shard_store *s = arg;
    struct reader *r = reader_new(s, NULL);

    pthread_mutex_lock(&s->mutex);
    while (!list_empty(&s->gets) || !s->readers_stop) {
        struct list_node *node = list_pop(&s->gets);
        if (node != NULL) {
            reader_answer(r, LIST_OF(node, struct shard_get, node));
        } else {
            pthread_cond_wait(&s->reader_cond, &s->mutex);
        }
    }
    pthread_mutex_unlock(&s->mutex);
    reader_free(r);
    return NULL;
}

/* ---- by threads of others ---- */

/* Lock held, let go to make one. */
static struct reader *take_spare(struct shard_store *s)
{
    struct reader *r = s->spares;

    if (r != NULL) {
        s->spares = r->next;
        s->spare_count--;
        return r;
    }
    pthread_mutex_unlock(&s->mutex);
    r = reader_new(s, NULL);
    r->now = true;
    pthread_mutex_lock(&s->mutex);
    return r;
}

/* Lock held. */
static void give_spare(struct shard_store *s, struct reader *r)
{
    if (s->spare_count == READER_SPARES_MAX) {
        reader_free(r);
        return;
    }
    r->next = s->spares;
    s->spares = r;
    s->spare_count++;
}

void reader_free_spares(struct shard_store *s)
{
    while (s->spares != NULL) {
        struct reader *r = s->spares;
        s->spares = r->next;
        reader_free(r);
    }
}

static bool read_now(struct reader *r, const struct found *f,
                     struct drive_file *file, const struct shard_get *get)
{
    /* On newer kernels, even an attempt would begin to fill the cache. */
    if (is_first_read(r, f, file, get)) {
        return false;
    }
    if (get->unchecked) {
        return read_unchecked(r, f, file, get) == 0;
    }
    return read_range(r, f, file, get, NULL) == 0;
}

bool shard_store_get_now(struct shard_store *s, struct shard_get *get)
{
    struct found f;
    bool good = false;

    if (s->ops->read_now == NULL) {
        return false;
    }
    pthread_mutex_lock(&s->mutex);
    if (reader_find(s, &get->key, &f, NULL) != 0) {
        pthread_mutex_unlock(&s->mutex);
        return false;
    }
    /* The first get of a segment opens its file, which may wait. */
    if (f.g->reader != NULL && is_within(get, &f)) {
        struct drive_file *file = f.g->reader;
        struct reader *r;
        s->gets_busy++;
        r = take_spare(s);
        pthread_mutex_unlock(&s->mutex);
        good = read_now(r, &f, file, get);
        if (good && !get->unchecked) {
            get->checksum = checksum_of(r, &f, get);
        }
        pthread_mutex_lock(&s->mutex);
        give_spare(s, r);
        s->gets_busy--;
        s->count_gets += good;
        pthread_cond_broadcast(&s->quiet_cond);
    }
    reader_unref(s, &f);
    pthread_mutex_unlock(&s->mutex);
    return good;
}
