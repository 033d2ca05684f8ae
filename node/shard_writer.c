#include "node/shard_store_private.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/mem.h"
#include "node/writer_pace.h"

/* Bounds of one batch: what is in flight when a crash comes, and how long the
 * first waits for the last. */
#define BATCH_ITEMS_MAX 512
#define BATCH_IOV_MAX (DRIVE_IOV_MAX - 8)
#define BATCH_BYTES_MAX ((uint64_t)32 << 20)
_Static_assert(BATCH_BYTES_MAX + SHARD_BYTES_MAX + 2 * SEGMENT_UNIT <=
                   RECOVERY_UNSYNCED_MAX,
               "recovery writes again what one sync would have written");
#define STAGE_BYTES ((size_t)4 << 20)
/* Background puts are written a piece at a time into a batch that stays open,
 * so they share a sync, and yet another request waits for one piece only.
 * After PATIENCE_MS without a piece, so much of them goes first. */
#define TURN_BYTES ((uint64_t)8 << 20)

enum item_kind { ITEM_PUT, ITEM_DELETE, ITEM_COPY };

struct item {
    enum item_kind kind;
    union {
        struct shard_put *put;
        struct shard_delete *del;
        struct shard_copy *copy;
    };
    struct segment_entry entry; /* unit 0: has no record */
};

/* Owned by the writer thread. */
struct batch {
    struct shard_store *s;
    /* Taken, not yet in items. */
    struct list_node puts, background, deletes, copies;
    uint64_t background_ms; /* they wait behind the others since then */
    size_t piece_bytes;
    struct segment *g;
    uint64_t start;   /* offset in the file of the first record */
    uint64_t bytes;   /* of all records */
    uint64_t written; /* of them; the iovs have the rest */
    uint32_t entries;
    unsigned
        client_chunks; /* that its puts belong to, but for background work */
    bool sync;
    struct item items[BATCH_ITEMS_MAX];
    unsigned count;
    struct iovec iov[DRIVE_IOV_MAX];
    int iov_count;
    uint8_t *stage; /* headers, small records, ends of large ones */
    size_t stage_bytes;
    size_t stage_used;
    uint8_t *tombs; /* the open record of tombstones, in stage; or NULL */
    uint32_t tomb_unit;
    uint32_t tomb_count;
    struct record_header header; /* scratch */
    struct writer_pace pace;
};

static void put_done(struct shard_store *s, struct shard_put *p, int status,
                     const struct err *err)
{
    pthread_mutex_lock(&s->mutex);
    s->waiting--;
    s->background_waiting -= p->background;
    s->count_puts += status == 0;
    pthread_mutex_unlock(&s->mutex);
    p->done(p, status, err);
}

static void delete_done(struct shard_store *s, struct shard_delete *d,
                        int status, const struct err *err)
{
    pthread_mutex_lock(&s->mutex);
    s->waiting--;
    s->count_deletes += status == 0;
    pthread_mutex_unlock(&s->mutex);
    d->done(d, status, err);
}

static void item_done(struct shard_store *s, const struct item *i, int status,
                      const struct err *err)
{
    switch (i->kind) {
        case ITEM_PUT:
            put_done(s, i->put, status, err);
            break;
        case ITEM_DELETE:
            delete_done(s, i->del, status, err);
            break;
        default:
            i->copy->done(i->copy, status);
    }
}

static void fail_taken(struct batch *b, int status, const struct err *err)
{
    struct list_node *node;

    while ((node = list_pop(&b->copies)) != NULL) {
        struct shard_copy *c = LIST_OF(node, struct shard_copy, node);
        c->done(c, status);
    }
    list_move(&b->puts, &b->background);
    while ((node = list_pop(&b->puts)) != NULL) {
        put_done(b->s, LIST_OF(node, struct shard_put, node), status, err);
    }
    while ((node = list_pop(&b->deletes)) != NULL) {
        delete_done(b->s, LIST_OF(node, struct shard_delete, node), status,
                    err);
    }
}

/* Finds the segment for @span more bytes and one more entry. Returns 0,
 * BATCH_FLUSH or an error. */
static int room(struct batch *b, uint32_t span, bool inner, struct err *err)
{
    struct room_need need = {
        .batch_end = b->count > 0 ? b->start + b->bytes : 0,
        .span = span,
        .entries = b->entries + 1,
        .inner = inner,
    };

    return writer_room(b->s, &need, &b->g, err);
}

/* Room in stage for @bytes: 0, BATCH_FLUSH or ERR_NOMEM. */
static int stage_room(struct batch *b, size_t bytes, struct err *err)
{
    uint8_t *pages;

    /* A header block, and one for the first record of tombstones. */
    bytes += 2 * SEGMENT_UNIT;
    if (b->stage_used + bytes <= b->stage_bytes) {
        return 0;
    }
    if (b->count > 0) {
        return BATCH_FLUSH;
    }
    pages = mem_pages(bytes);
    if (pages == NULL) {
        return err_set(err, ERR_NOMEM, "%s", err_text(ERR_NOMEM));
    }
    mem_pages_free(b->stage, b->stage_bytes);
    b->stage = pages;
    b->stage_bytes = bytes;
    return 0;
}

static void add_iov(struct batch *b, const void *p, size_t len)
{
    struct iovec *last = b->iov_count > 0 ? &b->iov[b->iov_count - 1] : NULL;

    b->bytes += len;
    if (last != NULL && (uint8_t *)last->iov_base + last->iov_len == p) {
        last->iov_len += len;
        return;
    }
    CHECK(b->iov_count < DRIVE_IOV_MAX);
    b->iov[b->iov_count++] = (struct iovec){(void *)p, len};
}

/* The next @len bytes of stage, zeroed from @from on, added to the run. */
static uint8_t *add_stage(struct batch *b, size_t len, size_t from)
{
    uint8_t *p = b->stage + b->stage_used;

    CHECK(b->stage_used + len <= b->stage_bytes);
    memset(p + from, 0, len - from);
    b->stage_used += len;
    add_iov(b, p, len);
    return p;
}

/* Before the first record of a batch. */
static void begin(struct batch *b)
{
    b->start = b->g->tail;
    if (b->g->tail == 0) {
        segment_header_encode(&b->g->header,
                              add_stage(b, SEGMENT_UNIT, SEGMENT_UNIT));
    }
}

static uint32_t next_unit(const struct batch *b)
{
    return (uint32_t)((b->start + b->bytes) / SEGMENT_UNIT);
}

/* Write the header of the open record of tombstones. */
static void close_tombstones(struct batch *b)
{
    struct record_header *h = &b->header;
    uint32_t length = b->tomb_count * TOMBSTONE_BYTES;
    uint8_t *list;

    if (b->tombs == NULL) {
        return;
    }
    list = b->tombs + record_header_bytes(length);
    memset(h, 0, sizeof *h);
    h->type = RECORD_TOMBSTONES;
    h->length = length;
    h->sequence = b->g->header.sequence;
    h->salt = b->g->header.salt;
    record_checksum(h, list);
    record_header_encode(h, b->tombs);
    for (unsigned i = b->count;
         i-- > 0 && b->items[i].entry.unit >= b->tomb_unit;) {
        b->items[i].entry.length = length;
    }
    b->tombs = NULL;
}

/* Bytes of stage that a shard's record needs. Large ones are written from
 * where they stand if that is at a page boundary. */
static size_t stage_need(uint32_t length, const void *data)
{
    if (length < SEGMENT_APART || (uintptr_t)data % MEM_PAGE != 0) {
        return record_span(length);
    }
    return SEGMENT_UNIT + (length % SEGMENT_UNIT != 0 ? SEGMENT_UNIT : 0);
}

/* Add a shard's record; b->header has all but the segment's. */
static void add_shard(struct batch *b, const uint8_t *data)
{
    struct record_header *h = &b->header;
    uint32_t offset = record_data_offset(h->length);
    uint32_t span = record_span(h->length);
    uint32_t whole = h->length / SEGMENT_UNIT * SEGMENT_UNIT;
    uint8_t *p;

    h->sequence = b->g->header.sequence;
    h->salt = b->g->header.salt;
    if (stage_need(h->length, data) == span) {
        p = add_stage(b, span, 0);
        record_header_encode(h, p);
        memcpy(p + offset, data, h->length);
        return;
    }
    record_header_encode(h, add_stage(b, SEGMENT_UNIT, 0));
    add_iov(b, data, whole);
    if (whole < h->length) {
        p = add_stage(b, SEGMENT_UNIT, 0);
        memcpy(p, data + whole, h->length - whole);
    }
}

/* Fills @h but for the segment's fields. Returns false if the bytes are not
 * those that were sent. */
static bool describe_put(const struct shard_put *p, struct record_header *h)
{
    *h = (struct record_header){.type = RECORD_SHARD,
                                .key = p->key,
                                .group = p->group,
                                .length = p->length};
    record_checksum(h, p->data);
    return !p->checksum.is_known || record_data_crc(h) == p->checksum.crc32c;
}

/* Common to puts and copies: room, then the record. */
static int add_record(struct batch *b, struct item *item, const uint8_t *data,
                      bool inner, struct err *err)
{
    struct segment_entry *e = &item->entry;
    uint32_t span = record_span(e->length);
    int status = room(b, span, inner, err);

    if (status == 0) {
        status = stage_room(b, stage_need(e->length, data), err);
    }
    if (status != 0) {
        return status;
    }
    close_tombstones(b);
    if (item->kind == ITEM_COPY) {
        b->header = *item->copy->header;
    } else if (!describe_put(item->put, &b->header)) {
        return err_set(err, ERR_IO,
                       "drive %u: a shard has changed in memory on its way to "
                       "the drive (wrong checksum)",
                       (unsigned)b->s->drive);
    }
    if (b->count == 0) {
        begin(b);
    }
    e->unit = next_unit(b);
    add_shard(b, data);
    b->entries++;
    b->sync = true;
    b->items[b->count++] = *item;
    return 0;
}

static int add_tombstone(struct batch *b, struct item *item, struct err *err)
{
    struct segment_entry *e = &item->entry;
    int status;

    e->type = RECORD_TOMBSTONES;
    if (b->tombs != NULL && b->tomb_count < TOMBSTONES_MAX) {
        status = room(b, 0, true, err);
        if (status != 0) {
            return status;
        }
    } else {
        status = room(b, SEGMENT_UNIT, true, err);
        if (status == 0) {
            status = stage_room(b, SEGMENT_UNIT, err);
        }
        if (status != 0) {
            return status;
        }
        if (b->count == 0) {
            begin(b);
        }
        close_tombstones(b);
        b->tomb_unit = next_unit(b);
        b->tombs = add_stage(b, SEGMENT_UNIT, 0);
        b->tomb_count = 0;
    }
    e->unit = b->tomb_unit;
    tombstone_encode(&e->key, b->tombs + record_header_bytes(1) +
                                  b->tomb_count * TOMBSTONE_BYTES);
    b->tomb_count++;
    b->entries++;
    b->items[b->count++] = *item;
    return 0;
}

/* With few drives, one takes several shards of a chunk, one after another. */
static bool continues_chunk(const struct batch *b, const struct shard_key *key)
{
    const struct shard_key *last;

    if (b->count == 0) {
        return false;
    }
    last = &b->items[b->count - 1].entry.key;
    return last->hi == key->hi && last->lo == key->lo;
}

static int add_put(struct batch *b, struct shard_put *p, struct err *err)
{
    struct item item = {.kind = ITEM_PUT, .put = p};
    bool is_client_chunk = !p->background && !continues_chunk(b, &p->key);
    uint64_t most;
    int status;

    if (p->length == 0 || p->length > SHARD_BYTES_MAX) {
        return err_set(err, ERR_LIMIT,
                       "drive %u: invalid shard size of %u bytes",
                       (unsigned)b->s->drive, (unsigned)p->length);
    }
    most = b->s->segment_bytes - SEGMENT_UNIT - segment_footer_bytes(1);
    if (record_span(p->length) > most) {
        return err_set(err, ERR_LIMIT,
                       "drive %u: a shard of %u bytes does not fit in a "
                       "segment of %llu",
                       (unsigned)b->s->drive, (unsigned)p->length,
                       (unsigned long long)b->s->segment_bytes);
    }
    item.entry = (struct segment_entry){
        .key = p->key,
        .type = RECORD_SHARD,
        .group = p->group,
        .length = p->length,
    };
    status = add_record(b, &item, p->data, p->frees, err);
    b->client_chunks += status == 0 && is_client_chunk;
    return status;
}

static int add_delete(struct batch *b, struct shard_delete *d, struct err *err)
{
    struct shard_store *s = b->s;
    struct item item = {.kind = ITEM_DELETE, .del = d};
    const struct index_entry *x;
    bool known;
    int status;

    item.entry.key = d->key;
    pthread_mutex_lock(&s->mutex);
    x = shard_index_find(s->volume->index, &d->key);
    known = x != NULL && x->state != INDEX_TOMBSTONE;
    pthread_mutex_unlock(&s->mutex);
    /* It may be in this very batch: then a tombstone is right as well. */
    if (!known && b->count == 0) {
        delete_done(s, d, 0, NULL);
        return 0;
    }
    status = add_tombstone(b, &item, err);
    if (status == ERR_FULL) {
        /* It may come back after a crash, which a delete may. */
        pthread_mutex_lock(&s->mutex);
        volume_forget(s->volume, &d->key);
        pthread_mutex_unlock(&s->mutex);
        delete_done(s, d, 0, NULL);
        status = 0;
    }
    return status;
}

/* Copies stand before all puts and deletes of a batch, so what the index says
 * now is what it says at their place in the log. */
static int add_copy(struct batch *b, struct shard_copy *c, struct err *err)
{
    struct shard_store *s = b->s;
    struct item item = {.kind = ITEM_COPY, .copy = c, .entry = c->entry};
    bool current;

    pthread_mutex_lock(&s->mutex);
    current = volume_is_current(s->volume, c->from, &c->entry);
    pthread_mutex_unlock(&s->mutex);
    if (!current) {
        c->done(c, 0);
        return 0;
    }
    b->sync = true;
    return c->entry.type == RECORD_SHARD
               ? add_record(b, &item, c->data, true, err)
               : add_tombstone(b, &item, err);
}

static struct shard_put *put_of(struct list_node *node)
{
    return LIST_OF(node, struct shard_put, node);
}

/* Gives a background put the place among the others that its turn says. */
static void promote(struct batch *b, struct shard_put *put)
{
    struct list_node *before = b->puts.next;

    while (before != &b->puts && put_of(before)->turn < put->turn) {
        before = before->next;
    }
    list_remove(&put->node);
    list_push(before, &put->node);
}

/* A delete that overtook a put of its shard would be undone by it. */
static void promote_before(struct batch *b, const struct shard_delete *del)
{
    LIST_EACH_SAFE (node, &b->background) {
        if (shard_key_compare(&put_of(node)->key, &del->key) == 0) {
            promote(b, put_of(node));
        }
    }
}

/* Promotes the oldest background puts, until they have @bytes. */
static void promote_oldest(struct batch *b, uint64_t bytes)
{
    for (uint64_t sum = 0; sum < bytes && !list_empty(&b->background);) {
        sum += put_of(b->background.next)->length;
        promote(b, put_of(b->background.next));
    }
    b->background_ms = clock_mono_ms();
}

/* Add the oldest that waits: 0, or BATCH_FLUSH, when it stays first. */
static int add_next(struct batch *b)
{
    struct list_node *c = b->copies.next;
    struct list_node *p = b->puts.next;
    struct list_node *d = b->deletes.next;
    struct shard_put *put = LIST_OF(p, struct shard_put, node);
    struct shard_delete *del = LIST_OF(d, struct shard_delete, node);
    struct err err = {{0}};
    int status;

    if (c != &b->copies) {
        struct shard_copy *copy = LIST_OF(c, struct shard_copy, node);
        list_remove(c);
        status = add_copy(b, copy, &err);
        if (status == BATCH_FLUSH) {
            list_push(b->copies.next, c);
        } else if (status != 0) {
            copy->done(copy, status);
        }
    } else if (p != &b->puts && (d == &b->deletes || put->turn < del->turn)) {
        list_remove(p);
        status = add_put(b, put, &err);
        if (status == BATCH_FLUSH) {
            list_push(b->puts.next, p);
        } else if (status != 0) {
            put_done(b->s, put, status, &err);
        }
    } else {
        list_remove(d);
        status = add_delete(b, del, &err);
        if (status == BATCH_FLUSH) {
            list_push(b->deletes.next, d);
        } else if (status != 0) {
            delete_done(b->s, del, status, &err);
        }
    }
    return status == BATCH_FLUSH ? BATCH_FLUSH : 0;
}

static bool batch_has_room(const struct batch *b)
{
    return b->count < BATCH_ITEMS_MAX && b->iov_count < BATCH_IOV_MAX &&
           b->bytes < BATCH_BYTES_MAX;
}

static bool has_next(const struct batch *b)
{
    return !list_empty(&b->copies) || !list_empty(&b->puts) ||
           !list_empty(&b->deletes);
}

/* Does more wait than background puts? A full batch leaves promoted ones. */
static bool has_urgent(const struct batch *b)
{
    LIST_EACH (node, &b->puts) {
        if (!put_of(node)->background) {
            return true;
        }
    }
    return !list_empty(&b->copies) || !list_empty(&b->deletes);
}

static bool taken_empty(const struct batch *b)
{
    return !has_next(b) && list_empty(&b->background);
}

/* The records are on disk: let them be seen. */
static void apply(struct batch *b)
{
    struct shard_store *s = b->s;
    struct segment *g = b->g;
    uint64_t now = clock_mono_ms();

    for (unsigned i = 0; i < b->count; i++) {
        struct item *item = &b->items[i];
        segment_add_entry(g, &item->entry);
        if (item->kind == ITEM_COPY) {
            volume_move(s->volume, item->copy->from, item->copy->entry.unit, g,
                        &item->entry);
        } else {
            volume_apply(s->volume, g, &item->entry);
            s->write_ms = now;
        }
    }
    g->tail = b->start + b->bytes;
    s->batch_bytes = s->batch_bytes / 8 * 7 + b->bytes / 8;
    s->count_syncs += b->sync;
    s->written_ms = now;
}

/* Zero further before the writer comes there, and have the next segment ready
 * before this one ends. */
static void ask_ahead(struct shard_store *s)
{
    struct segment *g = s->volume->active;
    uint64_t near = g->tail + supply_step(s) / 2;

    if (near > g->file_bytes || near > g->header.segment_bytes) {
        pthread_cond_signal(&s->supply_cond);
    }
}

/* A gap before the batch would end the log for the next start; an overlap would
 * destroy what was acknowledged. */
static void check_place(const struct batch *b)
{
    pthread_mutex_lock(&b->s->mutex);
    CHECK(b->start == b->g->tail);
    CHECK(b->start + b->bytes <= b->g->file_bytes);
    pthread_mutex_unlock(&b->s->mutex);
}

/* Writes what was added since the last call. */
static int write_added(struct batch *b, struct err *err)
{
    struct shard_store *s = b->s;
    int status;

    if (b->iov_count == 0) {
        return 0;
    }
    close_tombstones(b);
    check_place(b);
    status = s->ops->write(s->ops->data, b->g->writer, b->iov, b->iov_count,
                           b->start + b->written, err);
    b->written = b->bytes;
    b->iov_count = 0;
    return status;
}

/* @status and @err tell how the batch was written. */
static void commit(struct batch *b, int status, struct err *err)
{
    struct shard_store *s = b->s;
    bool written = false;

    if (status == 0 && b->sync) {
        written = true;
        status = s->ops->sync(s->ops->data, b->g->writer, err);
    }
    pthread_mutex_lock(&s->mutex);
    if (status == 0) {
        apply(b);
        ask_ahead(s);
    } else if (status == ERR_FULL && !written) {
        /* Parts of the batch may be there: nothing may follow them here. */
        writer_retire(s);
    } else {
        err_wrap(err, ERR_IO, "%s", b->g->name);
        store_fail_locked(s, err);
        status = store_failed(s, err);
    }
    pthread_mutex_unlock(&s->mutex);
    for (unsigned i = 0; i < b->count; i++) {
        item_done(s, &b->items[i], status, err);
    }
}

/* Lock held. */
static void take_requests(struct batch *b)
{
    struct shard_store *s = b->s;

    if (list_empty(&b->background)) {
        b->background_ms = clock_mono_ms();
    }
    b->piece_bytes = store_piece_bytes(s);
    list_move(&b->puts, &s->puts);
    list_move(&b->background, &s->background_puts);
    LIST_EACH (node, &s->deletes) {
        promote_before(b, LIST_OF(node, struct shard_delete, node));
    }
    list_move(&b->deletes, &s->deletes);
}

/* Takes what has come while the batch is open, and returns false if the batch
 * must end. Copies come first in a batch, and the note before later puts. */
static bool take_more(struct batch *b)
{
    struct shard_store *s = b->s;
    bool somebody_waits;

    pthread_mutex_lock(&s->mutex);
    if (list_empty(&s->copies) && !s->note_changed) {
        take_requests(b);
    }
    somebody_waits = !list_empty(&s->copies) || !list_empty(&s->puts) ||
                     !list_empty(&s->deletes);
    pthread_mutex_unlock(&s->mutex);
    return !somebody_waits && !taken_empty(b);
}

/* Adds the requests that somebody waits for, or else a piece of the background
 * puts. Returns true if the batch may stay open. */
static bool fill(struct batch *b)
{
    bool urgent = has_urgent(b);

    if (!urgent || clock_mono_ms() >= b->background_ms + PATIENCE_MS) {
        promote_oldest(b, urgent ? TURN_BYTES : b->piece_bytes);
    }
    while (has_next(b) && batch_has_room(b)) {
        if (add_next(b) == BATCH_FLUSH) {
            return false;
        }
    }
    return !urgent && batch_has_room(b);
}

static void run_batch(struct batch *b)
{
    struct err err = {{0}};
    bool open;
    int status;

    b->g = NULL;
    b->bytes = 0;
    b->written = 0;
    b->entries = 0;
    b->client_chunks = 0;
    b->sync = false;
    b->count = 0;
    b->stage_used = 0;
    do {
        open = fill(b);
        status = write_added(b, &err);
    } while (open && status == 0 && take_more(b));
    if (b->count > 0) {
        commit(b, status, &err);
    }
}

/* Lock held, let go for the batch. */
static void write_taken(struct batch *b)
{
    struct shard_store *s = b->s;

    s->writer_busy = true;
    pthread_mutex_unlock(&s->mutex);
    run_batch(b);
    pthread_mutex_lock(&s->mutex);
    s->writer_busy = false;
    if (s->retire_asked && s->state != DRIVE_FAILED &&
        s->volume->active != NULL) {
        writer_retire(s);
    }
    s->retire_asked = false;
    pthread_cond_broadcast(&s->quiet_cond);
}

/* Lock held, let go for the wait. There is no wait for requests that the last
 * batch had no room for. */
static void let_batch_grow(struct batch *b)
{
    struct shard_store *s = b->s;
    struct writer_facts facts = {.chunks = b->client_chunks};
    uint64_t wait_ms;

    writer_pace_end(&b->pace, &facts);
    LIST_EACH (node, &s->puts) {
        facts.waiting_bytes += put_of(node)->length;
    }
    wait_ms = has_next(b) ? 0 : writer_pace_wait_ms(&facts);
    if (wait_ms > 0) {
        pthread_mutex_unlock(&s->mutex);
        clock_sleep_ms(wait_ms);
        pthread_mutex_lock(&s->mutex);
    }
}

static struct batch *batch_new(struct shard_store *s)
{
    struct batch *b = mem_alloc(sizeof *b);

    b->s = s;
    list_init(&b->puts);
    list_init(&b->background);
    list_init(&b->deletes);
    list_init(&b->copies);
    b->stage_bytes = STAGE_BYTES;
    b->stage = mem_pages(b->stage_bytes);
    CHECK(b->stage != NULL);
    return b;
}

void *writer_main(void *arg)
{
    struct shard_store *s = arg;
    struct batch *b = batch_new(s);
    struct err err;

    pthread_mutex_lock(&s->mutex);
    for (;;) {
        list_move(&b->copies, &s->copies);
        take_requests(b);
        if (note_flush(s) && taken_empty(b)) {
            continue; /* more may have come while the lock was let go */
        }
        if (taken_empty(b)) {
            if (s->writer_stop) {
                break;
            }
            pthread_cond_wait(&s->writer_cond, &s->mutex);
            continue;
        }
        if (s->state == DRIVE_FAILED) {
            int status = store_failed(s, &err);
            pthread_mutex_unlock(&s->mutex);
            fail_taken(b, status, &err);
            pthread_mutex_lock(&s->mutex);
            continue;
        }
        writer_pace_begin(&b->pace, s->disk.file_system);
        write_taken(b);
        let_batch_grow(b);
    }
    pthread_mutex_unlock(&s->mutex);
    mem_pages_free(b->stage, b->stage_bytes);
    free(b);
    return NULL;
}
