/* ring_load.c: reads a chunk, whatever a power cut or damage has left of it. */
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/clock.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/wire.h"
#include "edge-agent/link/state_file.h"
#include "edge-agent/ring/ring_state.h"

#define IDLE_TABLES_MAX 6 /* of 57 KiB each; a few walks go on at a time */

/* Its size is the number of runs of the agent that have set the index aside. */
#define FAILURES_FILE RING_SLOTS

/* What the files of a chunk have shown. */
struct scan {
    struct ring_head head;
    bool has_head;
    unsigned count;   /* one more than the highest slot with a record */
    unsigned durable; /* the slots below this were acknowledged */
    unsigned unread;  /* blocks and files that could not be read */
    bool has_index;   /* that file is there, and is long enough for its heads */
    bool gone[RING_SLOTS]; /* the object's own file is not there */
    unsigned asked;        /* objects that are asked for, and have a record */
    uint64_t lost;         /* objects without a record */
    bool doubtful;         /* another reading may find more */
};

void ring_count_damage(struct ring *r, uint64_t chunk, uint64_t objects)
{
    r->counters.damaged_objects += objects;
    r->found_damaged += objects;
    r->manifest_dirty = true;
    log_line(LOG_ERROR, "kept objects are damaged", "chunk", DECIMAL(chunk),
             "count", DECIMAL(objects), NULL);
}

void ring_forget_failure(struct ring *r, uint64_t id)
{
    for (size_t i = 0; i < RING_FAILURES_MAX; i++) {
        if (r->failures[i].id == id) {
            r->failures[i].id = 0;
        }
    }
}

bool ring_keeps_failing(struct ring *r, uint64_t id)
{
    uint64_t now_ms = clock_elapsed_ms(), patience_ms = r->options.patience_ms;
    struct ring_failure *place = NULL;

    for (size_t i = 0; i < RING_FAILURES_MAX; i++) {
        struct ring_failure *f = &r->failures[i];
        if (f->id == id) {
            f->id = now_ms - f->since_ms < patience_ms ? id : 0;
            return f->id == 0;
        }
        /* What nobody has read again may have been evicted. */
        if (f->id == 0 || now_ms - f->since_ms > 2 * patience_ms) {
            place = f;
        }
    }
    if (place != NULL) {
        *place = (struct ring_failure){id, now_ms};
    }
    return patience_ms == 0;
}

/* ---- tables ---- */

static bool is_idle(const struct ring_table *t)
{
    const struct ring_head *h = &t->chunk->head;

    return !t->dirty && h->closed && h->summary.pieces == 0 &&
           h->summary.objects > 0;
}

void ring_table_free(struct ring_chunk *c)
{
    if (c->table != NULL) {
        list_remove(&c->table->node);
        buf_free(&c->table->round);
        free(c->table);
        c->table = NULL;
    }
}

void ring_table_new(struct ring *r, struct ring_chunk *c)
{
    size_t idle = 0;

    CHECK(c->table == NULL);
    LIST_EACH (node, &r->tables) {
        idle += is_idle(LIST_OF(node, struct ring_table, node));
    }
    LIST_EACH_SAFE (node, &r->tables) {
        struct ring_table *t = LIST_OF(node, struct ring_table, node);
        if (idle >= IDLE_TABLES_MAX && is_idle(t)) {
            ring_table_free(t->chunk);
            idle--;
        }
    }
    c->table = mem_alloc(sizeof *c->table);
    c->table->chunk = c;
    c->table->index_bytes = RING_HEADS_BYTES;
    list_push(&r->tables, &c->table->node);
}

void ring_table_note(struct ring_table *t, const struct ring_record *record,
                     size_t at, size_t len)
{
    const struct ring_entry *e = &record->object.entry;

    t->slots[e->id % RING_SLOTS] =
        (struct ring_slot){.begin_ms = e->stamp.begin_ms,
                           .end_ms = e->stamp.end_ms,
                           .recorded_begin_ms = ring_recorded(e).begin_ms,
                           .recorded_end_ms = ring_recorded(e).end_ms,
                           .stored_size = e->stored_size,
                           .plain_size = e->plain_size,
                           .group = record->group,
                           .at = (uint32_t)at,
                           .len = (uint32_t)len,
                           .class_id = e->class_id,
                           .flags = record->flags,
                           .is_exact = e->is_exact,
                           .is_init = e->is_init,
                           .needs_init = e->needs_init,
                           .found = true};
}

/* ---- scanning ---- */

/* Takes the newer valid copy of the head, and sets *@other to the other one. */
static int scan_heads(const struct buf *index, struct scan *scan,
                      uint8_t states[RING_SLOTS], unsigned *other,
                      struct err *err)
{
    for (unsigned i = 0; i < 2 && (i + 1) * RING_BLOCK <= index->len; i++) {
        uint8_t its_states[RING_SLOTS];
        struct ring_head h = {0};
        int code = ring_head_read(index->data + i * RING_BLOCK, &h, its_states);
        if (code == ERR_VERSION) {
            return err_set(err, code, "a newer agent has written the ring");
        }
        if (code == 0 && h.number == scan->head.number &&
            h.generation > scan->head.generation) {
            memcpy(states, its_states, RING_SLOTS);
            scan->head = h;
            scan->has_head = true;
            *other = 1 - i;
        }
    }
    return 0;
}

static void scan_record(struct scan *scan, const struct ring_record *record)
{
    const struct ring_entry *e = &record->object.entry;
    unsigned slot = (unsigned)(e->id % RING_SLOTS);

    if (!scan->has_head) {
        scan->head.epoch = e->stamp.epoch;
        scan->head.rule = e->rule;
    }
    if (slot >= scan->count) {
        scan->count = slot + 1;
    }
    if (record->durable_count > scan->durable) {
        scan->durable = record->durable_count;
    }
}

static int scan_index(struct ring *r, struct ring_table *t, struct scan *scan,
                      struct err *err)
{
    struct buf index = {0};
    int code = ring_file_salvage(r, ring_index_name(scan->head.number).text,
                                 RING_INDEX_MAX, &index, &scan->unread, err);

    if (code == 0) {
        code = scan_heads(&index, scan, t->states, &t->next_copy, err);
    }
    /* No head tells of an open chunk's last records, so a misread one would
     * pass for an unfinished write, and be overwritten. */
    if (!scan->head.closed) {
        ring_index_correct(&index);
    }
    for (size_t at = RING_HEADS_BYTES; code == 0 && at < index.len;) {
        struct ring_record record;
        size_t len = ring_record_at(&index, &at, scan->head.number, &record);
        if (len > 0) {
            ring_table_note(t, &record, at, len);
            scan_record(scan, &record);
        }
        at += len;
    }
    scan->has_index = index.len >= RING_HEADS_BYTES;
    if (index.len > t->index_bytes) {
        t->index_bytes = (uint32_t)index.len;
    }
    buf_free(&index);
    return code;
}

/* Finds the large objects that the index lacks. */
static int scan_files(struct ring *r, struct ring_table *t, struct scan *scan,
                      struct err *err)
{
    struct buf slots = {0}, text = {0};
    uint64_t number = scan->head.number;
    int code =
        r->disk.list(r->data, ring_folder_name(number).text, &slots, err);
    bool has_file[RING_SLOTS] = {false};

    for (size_t at = 0; code == 0 && at < slots.len; at += sizeof(uint64_t)) {
        uint64_t slot = load_u64(slots.data + at);
        struct ring_record record = {0};
        if (slot >= RING_SLOTS) {
            continue;
        }
        has_file[slot] = true;
        if (t->slots[slot].found) {
            continue;
        }
        code = ring_file_record(r, number * RING_SLOTS + slot, &record, &text,
                                err);
        if (code == 0) {
            ring_table_note(t, &record, 0, 0);
            scan_record(scan, &record);
        } else if (code == ERR_CORRUPT || code == ERR_IO) {
            scan->unread += code == ERR_IO;
            (void)ring_file_uncache(
                r, ring_object_name(number * RING_SLOTS + slot).text);
            /* A file gets its name only when it is whole, so this is damage. */
            scan->count = (unsigned)larger_u64(scan->count, slot + 1);
            scan->durable = (unsigned)larger_u64(scan->durable, slot + 1);
            code = 0;
        }
    }
    for (unsigned i = 0; i < RING_SLOTS; i++) {
        if ((t->slots[i].flags & RING_FLAG_FILE) != 0 && !has_file[i]) {
            t->slots[i] = (struct ring_slot){0};
            scan->gone[i] = true;
        }
    }
    buf_free(&slots);
    buf_free(&text);
    return code;
}

static bool lacks_records(const struct ring_table *t, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        if (state_is_held(slot_state(t, i)) && !t->slots[i].found) {
            return true;
        }
    }
    return false;
}

/* Gives a state to the slots that were filled after the head was written. */
static void adopt_slots(struct ring_table *t, struct scan *scan)
{
    for (; scan->head.count < scan->count; scan->head.count++) {
        unsigned i = scan->head.count;
        if ((t->slots[i].flags & RING_FLAG_PIECE) != 0) {
            t->states[i] = SLOT_PIECE;
        } else if (t->slots[i].found || (scan->has_head && i < scan->durable)) {
            t->states[i] = RING_KEPT;
        } else {
            t->states[i] = SLOT_FAILED;
        }
    }
    scan->head.closed = true;
    t->dirty = t->torn = true;
}

/* Erases the objects without a record from @t. A file that is gone is evidence
 * at once, but a record or a head that is missing may have been misread. */
static void drop_missing(struct ring_table *t, struct scan *scan)
{
    for (unsigned i = 0; i < scan->head.count; i++) {
        if (state_is_held(slot_state(t, i)) && !t->slots[i].found) {
            t->states[i] = SLOT_ERASED;
            scan->lost++;
            scan->doubtful |= scan->has_index && !scan->gone[i];
        }
        scan->asked += state_is_asked(slot_state(t, i));
    }
}

/* Makes a table for @c, in which the lost objects are erased. On failure it has
 * none. */
static int read_table(struct ring *r, struct ring_chunk *c, struct scan *scan,
                      struct err *err)
{
    int code;

    *scan =
        (struct scan){.head = {.number = c->head.number, .rule = c->head.rule}};
    ring_table_new(r, c);
    code = scan_index(r, c->table, scan, err);
    if (code == 0 &&
        (!scan->head.closed || lacks_records(c->table, scan->head.count))) {
        code = scan_files(r, c->table, scan, err);
    }
    if (code != 0) {
        ring_table_free(c);
        return code;
    }
    /* A closed head tells what the chunk must have. Otherwise nothing does. */
    scan->doubtful =
        scan->unread > 0 &&
        (!scan->head.closed || lacks_records(c->table, scan->head.count));
    if (!scan->head.closed) {
        adopt_slots(c->table, scan);
    }
    drop_missing(c->table, scan);
    if (!scan->has_head && scan->count + c->head.count > 0) {
        scan->lost++; /* Nothing tells how much went with a head. */
        scan->doubtful |= scan->has_index;
    }
    return 0;
}

/* ---- setting aside ---- */

static struct ring_name failures_name(const struct ring_chunk *c)
{
    struct ring_name name;

    snprintf(name.text, sizeof name.text, "%llu/%u",
             (unsigned long long)c->head.number, FAILURES_FILE);
    return name;
}

/* Counts this run among those that have failed. Returns false if they are
 * enough. So the patience also ends on a device that never runs for long. */
static bool count_failed_run(struct ring *r, const struct ring_chunk *c)
{
    const struct ring_name name = failures_name(c);
    struct buf runs = {0};
    bool few;

    (void)ring_file_read(r, name.text, 0, STATE_READINGS, &runs, NULL);
    buf_char(&runs, 'x');
    few = runs.len < STATE_READINGS;
    (void)ring_file_store(r, name.text, 0, &runs, NULL);
    buf_free(&runs);
    return few;
}

bool ring_is_set_aside(const struct ring_chunk *c)
{
    return clock_elapsed_ms() < c->aside_until_ms;
}

static int load(struct ring *r, struct ring_chunk *c, bool gives_way,
                struct err *err)
{
    const struct ring_name name = ring_index_name(c->head.number);
    bool is_patient = r->options.patience_ms > 0 && !r->options.look_only;
    struct scan scan;
    int code;

    if (c->table != NULL) {
        list_remove(&c->table->node);
        list_push(&r->tables, &c->table->node);
        return 0;
    }
    code = read_table(r, c, &scan, err);
    if (code != 0) {
        return code;
    }
    if (scan.doubtful && is_patient && c->aside_until_ms == 0 &&
        count_failed_run(r, c)) {
        c->aside_until_ms = clock_elapsed_ms() + r->options.patience_ms;
    }
    if (scan.doubtful && ring_is_set_aside(c) &&
        (!gives_way || scan.asked < c->head.summary.asked)) {
        c->passed_over |= gives_way;
        ring_table_free(c);
        (void)ring_file_uncache(r, name.text);
        return err_set(err, ERR_IO, "a part of ring/%s cannot be read",
                       name.text);
    }
    if (is_patient) {
        (void)r->disk.remove(r->data, failures_name(c).text, NULL);
    }
    c->aside_until_ms = 0;
    c->unknown = c->passed_over = false;
    if (scan.lost > 0) {
        ring_count_damage(r, c->head.number, scan.lost);
    }
    ring_chunk_account(r, c, -1);
    c->head = scan.head;
    ring_chunk_account(r, c, 1);
    ring_chunk_summarize(r, c);
    c->table->dirty |= c->head.summary.leaving > 0;
    return 0;
}

int ring_load(struct ring *r, struct ring_chunk *c, struct err *err)
{
    return load(r, c, false, err);
}

int ring_load_to_evict(struct ring *r, struct ring_chunk *c, struct err *err)
{
    return load(r, c, false, NULL) == 0 ? 0 : load(r, c, true, err);
}

int ring_load_head(struct ring *r, uint64_t number, struct err *err)
{
    struct scan scan = {.head.number = number};
    const struct ring_summary *s = &scan.head.summary;
    uint8_t states[RING_SLOTS];
    struct buf heads = {0};
    struct ring_chunk *c;
    unsigned other = 0;
    int code = ring_file_salvage(r, ring_index_name(number).text,
                                 RING_HEADS_BYTES, &heads, &scan.unread, err);

    if (code == 0) {
        code = scan_heads(&heads, &scan, states, &other, err);
    }
    buf_free(&heads);
    if (code != 0 && code != ERR_IO) {
        return code;
    }
    c = ring_chunk_add(r, &scan.head);
    if (scan.head.closed && s->objects > 0 && s->pieces + s->leaving == 0) {
        return 0;
    }
    code = ring_load(r, c, err);
    if (code == ERR_IO) { /* Every walk tries again, and fails until then. */
        log_line(LOG_ERROR, "kept objects cannot be read; trying again later",
                 "chunk", DECIMAL(number), NULL);
        c->unknown = true;
        c->head.count = RING_SLOTS;
        return 0;
    }
    if (code == 0 && !r->options.look_only) {
        /* What a killed agent wrote last may be in memory alone. */
        (void)ring_file_store(r, ring_index_name(number).text, 0, &heads, NULL);
        (void)r->disk.sync_dir(r->data, ring_folder_name(number).text, NULL);
    }
    return code;
}
