/* ring_chunk.c: sums a chunk up, saves its states, and frees what has left. */
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/err.h"
#include "base/number.h"
#include "edge-agent/ring/ring_state.h"

/* ---- summaries ---- */

struct ring_chunk *ring_chunk_add(struct ring *r, const struct ring_head *head)
{
    struct ring_chunk *c = mem_alloc(sizeof *c);

    CHECK(ring_chunk_position(r, head->number) == r->chunk_count);
    c->head = *head;
    r->chunks =
        array_grow(r->chunks, r->chunk_count, sizeof(struct ring_chunk *));
    r->chunks[r->chunk_count++] = c;
    ring_chunk_account(r, c, 1);
    return c;
}

size_t ring_chunk_position(const struct ring *r, uint64_t number)
{
    size_t low = 0, high = r->chunk_count;

    while (low < high) {
        size_t middle = (low + high) / 2;
        if (r->chunks[middle]->head.number < number) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low;
}

uint64_t ring_slot_bytes(const struct ring_slot *s)
{
    if ((s->flags & RING_FLAG_FILE) == 0) {
        return 0;
    }
    return (ring_runs_bytes(s->stored_size) / RING_BLOCK + 1) * RING_BLOCK;
}

void ring_chunk_account(struct ring *r, const struct ring_chunk *c, int sign)
{
    struct ring_space *space = &r->spaces[c->head.rule];
    const struct ring_summary *s = &c->head.summary;
    uint64_t factor = (uint64_t)(int64_t)sign;

    space->chunks += factor;
    space->usage.objects += factor * s->objects;
    space->usage.asked_objects += factor * s->asked;
    space->usage.bytes += factor * s->bytes;
    space->usage.asked_bytes += factor * s->asked_bytes;
    space->usage.triggered_bytes += factor * s->triggered_bytes;
    space->usage.piece_bytes += s->pieces > 0 ? factor * s->bytes : 0;
}

void ring_chunk_count(struct ring *r, struct ring_chunk *c)
{
    const struct ring_table *t = c->table;
    struct ring_summary *s = &c->head.summary;
    bool triggered = false;

    ring_chunk_account(r, c, -1);
    memset(s, 0, offsetof(struct ring_summary, span_count));
    s->oldest_ms = TIMEBASE_MS_MAX;
    for (unsigned i = 0; i < c->head.count; i++) {
        unsigned state = slot_state(t, i);
        uint64_t bytes = ring_slot_bytes(&t->slots[i]);
        s->objects += state_is_visible(state);
        if (state == SLOT_PIECE) {
            s->pieces++;
        }
        s->leaving += state_is_leaving(state);
        s->bytes += state_is_held(state) ? bytes : 0;
        if (state_is_asked(state)) {
            s->asked++;
            if ((t->states[i] & SLOT_URGENT) != 0) {
                s->urgent++;
            }
            s->asked_bytes += bytes;
            s->triggered_bytes += state == RING_TRIGGERED ? bytes : 0;
            triggered |= state == RING_TRIGGERED;
        } else if (state_is_visible(state) &&
                   t->slots[i].end_ms < s->oldest_ms) {
            s->oldest_ms = t->slots[i].end_ms;
        }
    }
    s->bytes += t->index_bytes;
    s->asked_bytes += s->asked > 0 ? t->index_bytes : 0;
    s->triggered_bytes += triggered ? t->index_bytes : 0;
    ring_chunk_account(r, c, 1);
}

/* Walks must find an object by both of its periods. But only the recorded one
 * counts the object, because the device holds no recording of the other. */
void ring_chunk_cover(struct ring_chunk *c, unsigned slot)
{
    const struct ring_slot *s = &c->table->slots[slot];
    struct ring_summary *summary = &c->head.summary;

    if (!state_is_visible(slot_state(c->table, slot))) {
        return;
    }
    ring_summary_cover(
        summary, (struct ring_span){s->recorded_begin_ms, s->recorded_end_ms,
                                    s->stored_size, !s->is_init});
    if (s->begin_ms < s->recorded_begin_ms || s->end_ms > s->recorded_end_ms) {
        ring_summary_cover(summary,
                           (struct ring_span){s->begin_ms, s->end_ms, 0, 0});
    }
}

void ring_chunk_summarize(struct ring *r, struct ring_chunk *c)
{
    ring_chunk_count(r, c);
    c->head.summary.span_count = 0;
    for (unsigned i = 0; i < c->head.count; i++) {
        ring_chunk_cover(c, i);
    }
}

/* ---- freeing ---- */

/* Overwrites what is not zero yet between two places of the index. */
static int zero_range(struct ring *r, int file, uint8_t *index, size_t from,
                      size_t to, struct err *err)
{
    while (from < to && index[from] == 0) {
        from++;
    }
    while (from < to && index[to - 1] == 0) {
        to--;
    }
    memset(index + from, 0, to - from);
    return ring_file_write(r, file, from, index + from, to - from, err);
}

/* Moves *@at and *@len to the first held record from @from up to *@at, if there
 * is one. The table knows its place, even if this reading has garbled it. */
static bool find_held(const struct ring_table *t, size_t from, size_t *at,
                      size_t *len)
{
    bool found = false;

    for (unsigned i = 0; i < RING_SLOTS; i++) {
        const struct ring_slot *s = &t->slots[i];
        if (state_is_held(slot_state(t, i)) && s->at >= from && s->at <= *at) {
            *at = s->at;
            *len = s->len;
            found = true;
        }
    }
    return found;
}

/* Leaves only the records of held objects in the index, and those of large
 * objects, which name nothing. */
static int scrub_index(struct ring *r, const struct ring_chunk *c, int file,
                       struct err *err)
{
    struct buf index = {0};
    size_t from = RING_HEADS_BYTES;
    int code = ring_file_read(r, ring_index_name(c->head.number).text, 0,
                              RING_INDEX_MAX, &index, err);

    for (size_t at = from; code == 0 && from < index.len;) {
        struct ring_record record = {0};
        size_t len = ring_record_at(&index, &at, c->head.number, &record);
        if (find_held(c->table, from, &at, &len) || len == 0 ||
            (record.flags & RING_FLAG_FILE) != 0) {
            code = zero_range(r, file, index.data, from, at, err);
            from = at + len;
        }
        at += len;
    }
    buf_free(&index);
    if (code != 0) {
        return code;
    }
    return ring_file_sync(r, file, err);
}

/* An index without visible objects is about to be deleted, so evicted records
 * are not worth a write there. */
static bool needs_scrub(const struct ring_chunk *c)
{
    for (unsigned i = 0; i < c->head.count; i++) {
        unsigned state = slot_state(c->table, i);
        if (state_is_leaving(state) &&
            (c->table->slots[i].flags & RING_FLAG_FILE) == 0 &&
            (state != SLOT_EVICTED || c->head.summary.objects > 0)) {
            return true;
        }
    }
    return false;
}

static int remove_files(struct ring *r, const struct ring_chunk *c,
                        struct err *err)
{
    bool any = false;

    for (unsigned i = 0; i < c->head.count; i++) {
        const struct ring_slot *s = &c->table->slots[i];
        uint64_t id = c->head.number * RING_SLOTS + i;
        unsigned state = slot_state(c->table, i);
        int code = 0;
        if (!state_is_leaving(state) ||
            (s->found && (s->flags & RING_FLAG_FILE) == 0)) {
            continue;
        }
        if (state != SLOT_EVICTED) {
            code = ring_file_wipe(r, id, err);
        }
        /* A disk that copies on write can be too full to overwrite. */
        if (code == 0 || code == ERR_FULL) {
            code = r->disk.remove(r->data, ring_object_name(id).text, err);
        }
        if (code != 0) {
            return code;
        }
        any = true;
    }
    if (!any) {
        return 0;
    }
    return r->disk.sync_dir(r->data, ring_folder_name(c->head.number).text,
                            err);
}

static int free_leaving(struct ring *r, struct ring_chunk *c, int file,
                        struct err *err)
{
    struct ring_table *t = c->table;
    int code = remove_files(r, c, err);

    if (code == 0 && needs_scrub(c)) {
        code = scrub_index(r, c, file, err);
    }
    if (code != 0) {
        return code;
    }
    for (unsigned i = 0; i < c->head.count; i++) {
        if (state_is_leaving(slot_state(t, i))) {
            t->states[i] = t->states[i] == SLOT_FAILED ? SLOT_VOID : SLOT_GONE;
        }
    }
    ring_chunk_count(r, c);
    return 0;
}

/* ---- saving ---- */

static int write_head(struct ring *r, struct ring_chunk *c, int file,
                      struct err *err)
{
    struct buf block = {0};
    int code;

    CHECK(c->table->other_synced);
    c->head.generation++;
    ring_head_write(&c->head, c->table->states, &block);
    code = ring_file_write(r, file, c->table->next_copy * RING_BLOCK,
                           block.data, block.len, err);
    buf_free(&block);
    return code;
}

/* Both copies get the new states, so that damage to one revives no older state.
 * The second needs no sync, because the next save begins with that one. */
static int save_to(struct ring *r, struct ring_chunk *c, int file,
                   struct err *err)
{
    struct ring_table *t = c->table;
    int code = 0;

    if (t->torn) {
        code = scrub_index(r, c, file, err);
    } else if (!t->other_synced) {
        code = ring_file_sync(r, file, err);
    }
    if (code != 0) {
        return code;
    }
    t->torn = false;
    t->other_synced = true;
    code = write_head(r, c, file, err);
    if (code == 0) {
        code = ring_file_sync(r, file, err);
    }
    if (code != 0) {
        return code;
    }
    t->next_copy ^= 1;
    code = free_leaving(r, c, file, err);
    if (code != 0) {
        return code;
    }
    return write_head(r, c, file, err);
}

int ring_chunk_save(struct ring *r, struct ring_chunk *c, struct err *err)
{
    int file = -1;
    int code;

    ring_chunk_summarize(r, c);
    c->table->dirty = true;
    if (r->options.look_only) {
        return 0;
    }
    code = r->disk.open(r->data, ring_index_name(c->head.number).text,
                        RING_CREATE, &file, err);
    if (code == 0) {
        code = save_to(r, c, file, err);
        r->disk.files.close(r->data, file);
    }
    if (code == ERR_FULL) {
        /* Where even overwriting takes space, only this lets a retry pass. */
        (void)remove_files(r, c, NULL);
    }
    c->table->dirty = code != 0;
    return code;
}

int ring_chunk_destroy(struct ring *r, struct ring_chunk *c, struct err *err)
{
    struct ring_space *space = &r->spaces[c->head.rule];
    const struct ring_name folder = ring_folder_name(c->head.number);
    size_t at = ring_chunk_position(r, c->head.number);
    int code;

    CHECK(c->head.summary.asked == 0);
    code = ring_file_clear(r, folder.text, err);
    if (code == 0) {
        code =
            r->disk.remove(r->data, ring_index_name(c->head.number).text, err);
    }
    if (code == 0) {
        code = r->disk.remove(r->data, folder.text, err);
    }
    if (code != 0 && c->head.summary.objects > 0) {
        return code;
    }
    if (space->objects == c) {
        space->objects = NULL;
    }
    if (space->pieces == c) {
        space->pieces = NULL;
    }
    ring_init_forget(r, c->head.number);
    ring_chunk_account(r, c, -1);
    ring_table_free(c);
    memmove(r->chunks + at, r->chunks + at + 1,
            (--r->chunk_count - at) * sizeof(struct ring_chunk *));
    free(c);
    return code;
}
