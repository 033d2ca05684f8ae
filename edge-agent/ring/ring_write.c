#include "edge-agent/ring/ring_write.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "crypto/digest.h"
#include "edge-agent/ring/ring_state.h"

#define ROUND_MAX (256U * 1024) /* bytes that wait for one write */
#define SYNC_BYTES (8U << 20)   /* of an upload, so that no sync takes long */
/* Small objects give way a chunk at a time, so a chunk takes at most this part
 * of its rule's space. */
#define CHUNK_PARTS 32
#define INDEX_USUAL (1U << 20)
/* Below this size of a chunk, its heads would add too much to a clip. */
#define CHUNK_FILES_MIN (64U << 20)

struct ring_upload {
    struct ring *ring;
    unsigned rule;
    struct ring_name name;
    int file; /* -1: closed */
    uint64_t size;
    bool stored; /* its file belongs to an object now */
};

/* ---- uploads ---- */

int ring_upload_open(struct ring *r, unsigned rule, struct ring_upload **out,
                     struct err *err)
{
    struct ring_upload u = {.ring = r, .rule = rule};
    int code = ring_make_space(r, rule, RING_RUN, err);

    if (code != 0) {
        return code;
    }
    snprintf(u.name.text, sizeof u.name.text, RING_INCOMING "/%llu",
             (unsigned long long)r->next_upload++);
    code = r->disk.open(r->data, u.name.text, RING_CREATE, &u.file, err);
    if (code == ERR_NOT_FOUND &&
        (code = r->disk.make_dir(r->data, RING_INCOMING, err)) == 0) {
        code = r->disk.open(r->data, u.name.text, RING_CREATE, &u.file, err);
    }
    if (code == 0) {
        *out = mem_dup(&u, sizeof u);
    }
    return code;
}

int ring_upload_write(struct ring_upload *u, const void *run, size_t len,
                      struct err *err)
{
    struct ring *r = u->ring;
    uint64_t at = ring_runs_bytes(u->size);
    uint8_t crc[RING_CRC_BYTES];
    int code;

    CHECK(u->size % RING_RUN == 0 && len > 0 && len <= RING_RUN);
    code = ring_make_space(r, u->rule, len + RING_BLOCK, err);
    if (code != 0) {
        return code;
    }
    store_u32(crc, crc32c((uint32_t)(u->size / RING_RUN), run, len));
    u->size += len;
    r->spaces[u->rule].incoming_bytes += len;
    code = ring_file_write(r, u->file, at, run, len, err);
    if (code == 0) {
        code = ring_file_write(r, u->file, at + len, crc, sizeof crc, err);
    }
    if (code == 0 && u->size % SYNC_BYTES == 0) {
        code = ring_file_sync(r, u->file, err);
    }
    return code;
}

void ring_upload_park(struct ring_upload *u)
{
    if (u->file >= 0) {
        u->ring->disk.files.close(u->ring->data, u->file);
        u->file = -1;
    }
}

int ring_upload_read(struct ring_upload *u, uint32_t number, struct buf *out,
                     struct err *err)
{
    uint64_t at = (uint64_t)number * RING_RUN;

    CHECK(at < u->size && !u->stored);
    return ring_file_run(u->ring, u->name.text, u->size, at, out, err);
}

void ring_upload_free(struct ring_upload *u)
{
    if (u == NULL) {
        return;
    }
    ring_upload_park(u);
    if (!u->stored) {
        u->ring->spaces[u->rule].incoming_bytes -= u->size;
        (void)u->ring->disk.remove(u->ring->data, u->name.text, NULL);
    }
    free(u);
}

/* Ends the file with its record, syncs it, and moves it into its chunk. */
static int finish_upload(struct ring_upload *u,
                         const struct ring_record *record, struct err *err)
{
    struct ring *r = u->ring;
    uint64_t at = ring_runs_bytes(u->size);
    struct buf tail = {0};
    int code;

    CHECK(u->size > 0 && !u->stored);
    ring_record_write(record, &tail);
    put_u32(&tail, (uint32_t)tail.len);
    code = ring_file_write(r, u->file, at, tail.data, tail.len, err);
    r->counters.flash_bytes += -(at + tail.len) % RING_BLOCK;
    buf_free(&tail);
    if (code != 0) {
        return code;
    }
    code = ring_file_sync(r, u->file, err);
    if (code != 0) {
        return code;
    }
    code = r->disk.rename(r->data, u->name.text,
                          ring_object_name(record->object.entry.id).text, err);
    u->stored = code == 0;
    r->largest_bytes = larger_u64(r->largest_bytes, u->size);
    return code;
}

/* ---- pieces ---- */

/* Gives the pieces of a group, or with 0 those of all, another state. Chunks
 * with pieces are always loaded. */
static void end_pieces(struct ring *r, uint64_t group, uint8_t state)
{
    LIST_EACH (node, &r->tables) {
        struct ring_table *t = LIST_OF(node, struct ring_table, node);
        const struct ring_head *h = &t->chunk->head;
        bool any = false;
        for (unsigned i = 0; h->summary.pieces > 0 && i < h->count; i++) {
            if (t->states[i] != SLOT_PIECE ||
                (group != 0 && t->slots[i].group != group)) {
                continue;
            }
            t->states[i] = state;
            any = true;
            if (state == RING_KEPT) {
                put_u64(&r->arrived, h->number * RING_SLOTS + i);
            }
        }
        if (any) {
            /* The chunk stays now, so its replaced pieces must be wiped. */
            t->torn |= state == RING_KEPT;
            (void)ring_chunk_save(r, t->chunk, NULL); /* or by the next sync */
        }
    }
}

static void replace_pieces(struct ring *r, const struct ring_chunk *c,
                           unsigned from)
{
    for (unsigned i = from; i < c->head.count; i++) {
        const struct ring_slot *s = &c->table->slots[i];
        if (s->group != 0 && (s->flags & RING_FLAG_PIECE) == 0 &&
            state_is_visible(slot_state(c->table, i))) {
            end_pieces(r, s->group, SLOT_EVICTED);
        }
    }
}

/* A whole's chunk is closed only after its pieces have gone, so the start has
 * loaded every whole that still has some. */
void ring_recover_pieces(struct ring *r)
{
    LIST_EACH (node, &r->tables) {
        replace_pieces(r, LIST_OF(node, struct ring_table, node)->chunk, 0);
    }
    end_pieces(r, 0, RING_KEPT);
}

/* ---- rounds ---- */

/* The records of large objects are only copies, so they wait until a block is
 * nearly full, unless @all are to be written. */
static int write_round(struct ring *r, struct ring_chunk *c, bool all,
                       struct err *err)
{
    struct ring_table *t = c->table;
    uint64_t number = c->head.number;
    unsigned files = 0;
    int code = 0;

    for (unsigned i = 0; i < t->pending; i++) {
        files += ring_slot_bytes(&t->slots[c->head.count + i]) > 0;
    }
    if (files > 0) {
        code = r->disk.sync_dir(r->data, ring_folder_name(number).text, err);
    }
    if (code != 0 || t->round.len == 0 ||
        (!all && files == t->pending && t->round.len < RING_BLOCK * 7 / 8)) {
        return code;
    }
    ring_pad(&t->round);
    code = ring_file_store(r, ring_index_name(number).text, t->index_bytes,
                           &t->round, err);
    t->index_bytes += (uint32_t)t->round.len;
    buf_free(&t->round);
    return code;
}

static void settle_slot(struct ring *r, struct ring_chunk *c, int code,
                        const char *why)
{
    unsigned i = c->head.count++;
    const struct ring_slot *s = &c->table->slots[i];
    uint64_t id = c->head.number * RING_SLOTS + i;

    r->spaces[c->head.rule].incoming_bytes -= s->stored_size;
    if (code != 0) {
        c->table->states[i] = SLOT_FAILED;
    } else if ((s->flags & RING_FLAG_PIECE) != 0) {
        c->table->states[i] = SLOT_PIECE;
    } else {
        c->table->states[i] = RING_KEPT;
        ring_chunk_cover(c, i);
        put_u64(&r->arrived, id);
    }
    if (r->options.settled != NULL) {
        r->options.settled(r->options.arg, id, code, why);
    }
}

/* A failure closes the chunk, because what the disk holds of it is unknown. */
static void commit_chunk(struct ring *r, struct ring_chunk **open, bool close)
{
    struct ring_chunk *c = *open;
    struct err why = {{0}};
    unsigned first;
    int code;

    if (c == NULL || (c->table->pending == 0 && !close)) {
        return;
    }
    first = c->head.count;
    code = write_round(r, c, close, &why);
    for (; c->table->pending > 0; c->table->pending--) {
        settle_slot(r, c, code, why.text);
    }
    ring_chunk_count(r, c);
    replace_pieces(r, c, first);
    if (close || code != 0) {
        *open = NULL;
        c->head.closed = true;
        (void)ring_chunk_save(r, c, NULL); /* or by the next sync */
    }
}

/* Pieces come first, so that a whole finds all of its own. */
static void commit_space(struct ring *r, struct ring_space *space)
{
    commit_chunk(r, &space->pieces, false);
    commit_chunk(r, &space->objects, false);
}

void ring_close_chunks(struct ring *r, struct ring_space *space)
{
    commit_chunk(r, &space->pieces, true);
    commit_chunk(r, &space->objects, true);
}

void ring_commit(struct ring *r)
{
    struct buf ids;

    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        commit_space(r, &r->spaces[i]);
    }
    if (r->arrived.len == 0) {
        return;
    }
    ids = r->arrived;
    r->arrived = (struct buf){0};
    for (size_t at = 0; r->observer != NULL && at < ids.len;
         at += sizeof(uint64_t)) {
        struct ring_entry e;
        if (ring_entry(r, load_u64(ids.data + at), &e, NULL) == 0) {
            r->observer(r->observer_arg, &e);
        }
    }
    buf_free(&ids);
    (void)ring_sync(r, NULL); /* The tick tries again, and logs a failure. */
}

bool ring_awaits(const struct ring *r, int64_t until_ms)
{
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        const struct ring_chunk *c = r->spaces[i].objects;
        for (unsigned j = 0; c != NULL && j < c->table->pending; j++) {
            if (c->table->slots[c->head.count + j].begin_ms <= until_ms) {
                return true;
            }
        }
    }
    return r->arrived.len > 0;
}

void ring_release_pieces(struct ring *r, uint64_t group)
{
    CHECK(group != 0);
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        commit_space(r, &r->spaces[i]);
    }
    end_pieces(r, group, RING_KEPT);
}

/* ---- putting ---- */

static int create_files(struct ring *r, struct ring_chunk *c, struct err *err)
{
    const struct ring_name folder = ring_folder_name(c->head.number);
    int code = r->disk.make_dir(r->data, folder.text, err);

    if (code != 0) {
        return code;
    }
    code = ring_chunk_save(r, c, err);
    if (code != 0) {
        return code;
    }
    code = r->disk.sync_dir(r->data, folder.text, err);
    if (code != 0) {
        return code;
    }
    return r->disk.sync_dir(r->data, "", err);
}

static int open_chunk(struct ring *r, const struct ring_entry *first,
                      struct ring_chunk **out, struct err *err)
{
    struct ring_chunk *c;
    int code;

    /* The chunk's number, rule and epoch must be durable before it is. */
    r->manifest_dirty |= r->next_chunk >= r->chunk_limit;
    code = ring_manifest_save(r, err);
    if (code != 0) {
        return code;
    }
    c = ring_chunk_add(r, &(struct ring_head){.number = r->next_chunk++,
                                              .epoch = first->stamp.epoch,
                                              .rule = first->rule});
    ring_table_new(r, c);
    c->table->other_synced = true;
    code = create_files(r, c, err);
    if (code != 0) {
        (void)ring_chunk_destroy(r, c, NULL);
        return code;
    }
    c->table->bytes_max = ring_capacity(r, first->rule) / CHUNK_PARTS;
    *out = c;
    return 0;
}

static bool is_full(const struct ring_chunk *c)
{
    const struct ring_table *t = c->table;
    /* A large rule needs larger indexes, to stay below the limit of chunks. */
    uint64_t index_max =
        larger_u64(smaller_u64(t->bytes_max, INDEX_USUAL),
                   t->bytes_max * CHUNK_PARTS * 2 / RING_CHUNKS_MAX);

    return c->head.count + t->pending == RING_OBJECTS_MAX ||
           t->slots[0].is_init ||
           t->index_bytes + t->round.len >=
               smaller_u64(index_max, RING_INDEX_MAX - 2 * RING_RECORD_MAX) ||
           c->head.summary.bytes >= larger_u64(t->bytes_max, CHUNK_FILES_MIN);
}

static int find_chunk(struct ring *r, const struct ring_put *put,
                      struct ring_chunk **out, struct err *err)
{
    const struct ring_entry *e = &put->object.entry;
    struct ring_space *space = &r->spaces[e->rule];
    struct ring_chunk **open = put->piece ? &space->pieces : &space->objects;
    int code = ring_make_space(r, e->rule, put->payload_len + RING_BLOCK, err);

    if (code != 0) {
        return code;
    }
    if (*open != NULL && (is_full(*open) || e->is_init ||
                          (*open)->head.epoch != e->stamp.epoch)) {
        commit_space(r, space);
        commit_chunk(r, open, true);
    } else if (*open != NULL && (*open)->table->round.len >= ROUND_MAX) {
        commit_space(r, space);
    }
    if (*open == NULL) {
        code = open_chunk(r, e, open, err);
    }
    *out = *open;
    return code;
}

int ring_put(struct ring *r, const struct ring_put *put, uint64_t *id,
             struct err *err)
{
    struct ring_record record = {.object = put->object,
                                 .group = put->group,
                                 .flags = put->piece ? RING_FLAG_PIECE : 0,
                                 .payload = put->payload};
    struct ring_entry *e = &record.object.entry;
    struct ring_chunk *c = NULL;
    struct ring_table *t;
    size_t at;
    int code;

    CHECK(e->rule < RING_RULES_MAX && put->payload_len <= RING_INLINE_MAX);
    CHECK(e->stamp.begin_ms <= e->stamp.end_ms);
    CHECK(!e->is_init || (put->upload == NULL && !put->piece));
    timebase_note_used(r->timebase, &e->stamp);
    code = find_chunk(r, put, &c, err);
    if (code != 0) {
        return code;
    }
    t = c->table;
    e->id = c->head.number * RING_SLOTS + c->head.count + t->pending;
    e->stored_size = put->payload_len;
    record.durable_count = c->head.count;
    if (put->upload != NULL) {
        CHECK(put->upload->rule == e->rule && put->payload_len == 0);
        record.flags |= RING_FLAG_FILE;
        e->stored_size = put->upload->size;
        code = finish_upload(put->upload, &record, err);
        if (code == ERR_NOT_FOUND) { /* Somebody has deleted the folder. */
            ring_close_chunks(r, &r->spaces[e->rule]);
        }
        if (code != 0) {
            return code;
        }
        record.object = (struct ring_object){.entry = *e};
    }
    at = t->round.len;
    ring_record_write(&record, &t->round);
    ring_table_note(t, &record, t->index_bytes + at, t->round.len - at);
    t->pending++;
    if (e->is_init) {
        ring_init_add(r, &record.object);
    }
    r->spaces[e->rule].incoming_bytes += put->payload_len;
    *id = e->id;
    return 0;
}
