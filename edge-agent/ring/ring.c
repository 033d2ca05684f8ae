#include "edge-agent/ring/ring.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/wire.h"
#include "edge-agent/ring/ring_state.h"

/* Beyond this they are saved, so that memory is bounded. */
#define DIRTY_TABLES_MAX 8

/* ---- life ---- */

static int load_chunks(struct ring *r, struct err *err)
{
    struct buf numbers = {0};
    int code = r->disk.list(r->data, "", &numbers, err);
    uint64_t next = RING_ID_MIN / RING_SLOTS;

    if (numbers.len > 0) {
        qsort(numbers.data, numbers.len / sizeof next, sizeof next, order_u64);
    }
    for (size_t at = 0; code == 0 && at < numbers.len; at += sizeof next) {
        uint64_t number = load_u64(numbers.data + at);
        if (number >= next && number < RING_CHUNK_END) {
            code = ring_load_head(r, number, err);
            next = number + 1;
        }
    }
    r->next_chunk = larger_u64(r->next_chunk, next);
    buf_free(&numbers);
    return code;
}

static void note_period(void *arg, unsigned rule, const struct stamp *span,
                        uint64_t objects, uint64_t bytes)
{
    struct ring *r = arg;
    struct ring_space *space = &r->spaces[rule];

    timebase_note_used(r->timebase, span);
    r->largest_bytes =
        larger_u64(r->largest_bytes, bytes / larger_u64(objects, 1));
    if (space->prefix == NULL) { /* The manifest was lost. */
        space->usage.ended = true;
        space->usage.rule.size =
            2 * smaller_u64(space->usage.bytes, RING_SIZE_MAX);
    }
}

static void ring_free(struct ring *r)
{
    for (size_t i = 0; i < r->chunk_count; i++) {
        ring_table_free(r->chunks[i]);
        free(r->chunks[i]);
    }
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        free(r->spaces[i].prefix);
    }
    timebase_free(r->timebase);
    buf_free(&r->arrived);
    free(r->inits);
    free(r->chunks);
    free(r);
}

int ring_open(const struct ring_disk *disk, const struct ring_options *options,
              struct ring **out, struct err *err)
{
    struct ring *r = mem_alloc(sizeof *r);
    int code;

    r->disk = *disk;
    r->data = disk->files.data;
    r->options = *options;
    r->timebase = timebase_new(options->boot);
    r->next_upload = rng_u64() >> 8;
    list_init(&r->tables);
    code = ring_manifest_load(r, err);
    if (code == 0) {
        code = load_chunks(r, err);
    }
    if (code != 0) {
        ring_free(r);
        return code;
    }
    ring_recover_pieces(r);
    ring_periods(r, note_period, r);
    ring_init_find_all(r);
    (void)timebase_now(r->timebase);
    if (!options->look_only) {
        (void)ring_file_clear(r, RING_INCOMING, NULL);
        /* The tick tries again, and logs a failure. */
        (void)ring_sync(r, NULL);
    }
    *out = r;
    return 0;
}

void ring_close(struct ring *r)
{
    if (r == NULL) {
        return;
    }
    r->options.settled = NULL;
    for (size_t i = 0; i < RING_RULES_MAX; i++) {
        ring_close_chunks(r, &r->spaces[i]);
    }
    r->manifest_dirty |= r->counters.flash_bytes != r->saved_flash_bytes;
    (void)ring_sync(r, NULL); /* or the next start recovers */
    ring_free(r);
}

int ring_inspect(const char *data,
                 int (*visit)(struct ring *r, void *arg, struct err *err),
                 void *arg, struct err *err)
{
    const struct ring_options options = {.boot = timebase_boot(),
                                         .look_only = true};
    char *path = mem_printf("%s/ring", data);
    const struct ring_disk disk = ring_disk_at(path);
    struct ring *r = NULL;
    int code = ring_open(&disk, &options, &r, err);

    if (code == 0) {
        code = visit(r, arg, err);
    }
    ring_close(r);
    free(path);
    return code;
}

struct timebase *ring_timebase(struct ring *r)
{
    return r->timebase;
}

struct ring_counters ring_counters(const struct ring *r)
{
    return r->counters;
}

/* ---- finding ---- */

static struct ring_entry entry_of(const struct ring_chunk *c, unsigned slot)
{
    const struct ring_slot *s = &c->table->slots[slot];

    return (struct ring_entry){
        .id = c->head.number * RING_SLOTS + slot,
        .stamp = {c->head.epoch, s->begin_ms, s->end_ms},
        .stored_size = s->stored_size,
        .plain_size = s->plain_size,
        .state = (enum ring_state)slot_state(c->table, slot),
        .urgent = (c->table->states[slot] & SLOT_URGENT) != 0,
        .is_exact = s->is_exact,
        .is_init = s->is_init,
        .needs_init = s->needs_init,
        .is_declared = s->recorded_begin_ms != s->begin_ms ||
                       s->recorded_end_ms != s->end_ms,
        .declared_begin_ms = s->recorded_begin_ms,
        .declared_end_ms = s->recorded_end_ms,
        .rule = c->head.rule,
        .class_id = s->class_id};
}

static struct stamp span_of(const struct ring_head *h, size_t number)
{
    const struct ring_span *s = &h->summary.spans[number];

    return (struct stamp){h->epoch, s->begin_ms, s->end_ms};
}

static bool wants_chunk(const struct ring_walk *w, const struct ring_head *h)
{
    if (w->after + 1 >= h->number * RING_SLOTS + h->count ||
        (w->only_rule != 0 && w->only_rule != h->rule + 1u) ||
        (w->only_asked && h->summary.asked == 0) ||
        (w->only_urgent && h->summary.urgent == 0)) {
        return false;
    }
    for (size_t i = 0; i < h->summary.span_count; i++) {
        const struct stamp span = span_of(h, i);
        if (w->wants == NULL || w->wants(w->arg, &span)) {
            return true;
        }
    }
    return false;
}

static bool next_in_chunk(const struct ring_chunk *c, struct ring_walk *w,
                          struct ring_entry *out)
{
    uint64_t first = c->head.number * RING_SLOTS;

    for (uint64_t id = larger_u64(first, w->after + 1);
         id < first + c->head.count; id++) {
        struct ring_entry e = entry_of(c, (unsigned)(id - first));
        const struct stamp span = {
            e.stamp.epoch, slot_earliest_ms(&c->table->slots[id - first]),
            e.stamp.end_ms};

        w->after = id;
        if (state_is_visible(e.state) &&
            (!w->only_asked || state_is_asked(e.state)) &&
            (!w->only_urgent || e.urgent) &&
            (w->wants == NULL || w->wants(w->arg, &span))) {
            *out = e;
            return true;
        }
    }
    return false;
}

enum ring_step ring_next(struct ring *r, struct ring_walk *walk,
                         struct ring_entry *out)
{
    for (size_t i = ring_chunk_position(r, (walk->after + 1) / RING_SLOTS);
         i < r->chunk_count; i++) {
        struct ring_chunk *c = r->chunks[i];
        uint64_t first = c->head.number * RING_SLOTS;
        if (c->unknown ? walk->after + 1 >= first + RING_SLOTS
                       : !wants_chunk(walk, &c->head)) {
            continue;
        }
        /* It pauses before the read, and only once. So a walk advances even if
         * others push its table out between its steps. */
        if (c->table == NULL && walk->after + 1 < first) {
            walk->after = first - 1;
            return RING_PAUSE;
        }
        if (ring_load(r, c, NULL) != 0) {
            walk->after = first + c->head.count - 1;
            return RING_FAILED;
        }
        if (next_in_chunk(c, walk, out)) {
            return RING_FOUND;
        }
    }
    return RING_END;
}

enum ring_step ring_previous(struct ring *r, unsigned rule, uint64_t *before,
                             struct ring_entry *out)
{
    for (size_t i = ring_chunk_position(r, (*before - 1) / RING_SLOTS + 1);
         i-- > 0;) {
        struct ring_chunk *c = r->chunks[i];
        uint64_t first = c->head.number * RING_SLOTS;
        if (c->head.rule != rule || c->head.summary.objects == 0) {
            continue;
        }
        if (ring_load(r, c, NULL) != 0) {
            *before = first;
            return RING_FAILED;
        }
        *before = smaller_u64(*before, first + c->head.count);
        while (*before > first) {
            *out = entry_of(c, (unsigned)(--*before - first));
            if (state_is_visible(out->state)) {
                return RING_FOUND;
            }
        }
    }
    return RING_END;
}

void ring_periods(const struct ring *r,
                  void (*fn)(void *arg, unsigned rule, const struct stamp *span,
                             uint64_t objects, uint64_t bytes),
                  void *arg)
{
    for (size_t i = 0; i < r->chunk_count; i++) {
        const struct ring_head *h = &r->chunks[i]->head;
        for (size_t j = 0; j < h->summary.span_count; j++) {
            const struct stamp span = span_of(h, j);
            fn(arg, h->rule, &span, h->summary.spans[j].objects,
               h->summary.spans[j].bytes);
        }
    }
}

void ring_observe(struct ring *r,
                  void (*fn)(void *arg, const struct ring_entry *entry),
                  void *arg)
{
    r->observer = fn;
    r->observer_arg = arg;
}

static struct ring_chunk *chunk_of(const struct ring *r, uint64_t id)
{
    size_t at = ring_chunk_position(r, id / RING_SLOTS);

    if (at == r->chunk_count || r->chunks[at]->head.number != id / RING_SLOTS) {
        return NULL;
    }
    return r->chunks[at];
}

/* Gives the loaded chunk of a visible object. */
static int find(struct ring *r, uint64_t id, struct ring_chunk **out,
                struct err *err)
{
    struct ring_chunk *c = chunk_of(r, id);
    int code = c != NULL ? ring_load(r, c, err) : 0;

    if (code != 0) {
        return code;
    }
    if (c == NULL || !state_is_visible(slot_state(c->table, id % RING_SLOTS))) {
        (void)err_set(err, ERR_NOT_FOUND, "the object is no longer kept");
        return ERR_NOT_FOUND;
    }
    *out = c;
    return 0;
}

/* A chunk is durable before its ids are given out, so a missing one has been
 * evicted. */
bool ring_was_stored(struct ring *r, uint64_t id)
{
    struct ring_chunk *c = chunk_of(r, id);
    unsigned state;

    if (c == NULL || ring_load(r, c, NULL) != 0) {
        return c == NULL;
    }
    state = slot_state(c->table, id % RING_SLOTS);
    return state != SLOT_VOID && state != SLOT_FAILED;
}

/* ---- changing ---- */

static int change(struct ring *r, uint64_t id, unsigned state, struct err *err)
{
    struct ring_chunk *c = NULL;
    size_t dirty = 0;
    int code = find(r, id, &c, err);

    if (code != 0) {
        return code;
    }
    c->table->states[id % RING_SLOTS] = (uint8_t)state;
    c->table->dirty = true;
    ring_chunk_count(r, c);
    LIST_EACH (node, &r->tables) {
        dirty += LIST_OF(node, struct ring_table, node)->dirty;
    }
    return dirty > DIRTY_TABLES_MAX ? ring_sync(r, err) : 0;
}

bool ring_may_ask(struct ring *r, uint64_t id, enum ring_state state)
{
    const struct ring_usage *usage;
    struct ring_chunk *c = NULL;
    uint64_t percent, asked, triggered;
    unsigned before;

    CHECK(state_is_asked(state));
    if (find(r, id, &c, NULL) != 0) {
        return false;
    }
    before = slot_state(c->table, id % RING_SLOTS);
    usage = &r->spaces[c->head.rule].usage;
    percent = ring_capacity(r, c->head.rule) / 100;
    asked = triggered = ring_slot_bytes(&c->table->slots[id % RING_SLOTS]);
    if (c->head.summary.asked_bytes == 0) {
        asked += c->table->index_bytes;
    }
    if (c->head.summary.triggered_bytes == 0) {
        triggered += c->table->index_bytes;
    }
    if (state == RING_TRIGGERED && before != RING_TRIGGERED &&
        usage->triggered_bytes + triggered > percent * RING_TRIGGERED_PERCENT) {
        return false;
    }
    if (state == RING_REQUESTED && !state_is_asked(before) &&
        usage->asked_bytes - usage->triggered_bytes + asked >
            percent * RING_REQUESTED_PERCENT) {
        return false;
    }
    return state_is_asked(before) ||
           usage->asked_bytes + asked <= percent * RING_ASKED_PERCENT;
}

int ring_set_state(struct ring *r, uint64_t id, enum ring_state state,
                   bool urgent, struct err *err)
{
    unsigned flag = urgent && state_is_asked(state) ? SLOT_URGENT : 0;

    CHECK(state_is_visible(state));
    return change(r, id, state | flag, err);
}

int ring_remove(struct ring *r, uint64_t id, struct err *err)
{
    int code = change(r, id, SLOT_ERASED, err);

    return code == ERR_NOT_FOUND ? 0 : code;
}

static int sync_chunk(struct ring *r, struct ring_chunk *c, struct err *err)
{
    const struct ring_summary *s = &c->head.summary;
    int code = c->table->dirty ? ring_chunk_save(r, c, err) : 0;
    /* A chunk goes even if its folder is missing, or its head finds no space.
     */
    bool may_go = code == 0 || code == ERR_NOT_FOUND || code == ERR_FULL;

    if (may_go && r->running &&
        s->objects + s->pieces + c->table->pending == 0) {
        return ring_chunk_destroy(r, c, err);
    }
    if (code == ERR_NOT_FOUND && c->head.closed) {
        /* Somebody deleted the folder. Loading it again counts the loss. */
        ring_table_free(c);
        r->manifest_dirty = true;
        return 0;
    }
    return code;
}

int ring_sync(struct ring *r, struct err *err)
{
    int first = 0;

    /* States need no manifest, so a full disk must not fail them. */
    (void)ring_manifest_save(r, NULL);
    LIST_EACH_SAFE (node, &r->tables) {
        int code = sync_chunk(r, LIST_OF(node, struct ring_table, node)->chunk,
                              first == 0 ? err : NULL);
        first = first != 0 ? first : code;
    }
    return first;
}

/* ---- reading ---- */

int ring_give_up(struct ring *r, uint64_t id, struct err *err)
{
    struct ring_chunk *c = NULL;

    if (find(r, id, &c, NULL) == 0) {
        ring_count_damage(r, id / RING_SLOTS, 1);
    }
    return ring_remove(r, id, err);
}

/* An error is no sign of damage if the whole disk has failed, or if the agent
 * may not open the file. */
static bool is_bad_block(struct ring *r, const char *name)
{
    int file = -1;

    if (r->options.look_only ||
        r->disk.open(r->data, name, RING_READ, &file, NULL) != 0) {
        return false;
    }
    r->disk.files.close(r->data, file);
    r->manifest_dirty = true;
    return ring_manifest_save(r, NULL) == 0;
}

/* Takes the outcome of reading @id, and returns it. The object is given up:
 *
 *     ERR_CORRUPT  at once if its file is gone, or else after the patience
 *     ERR_IO       after the patience, if a bad block is the cause
 */
static int checked(struct ring *r, const struct ring_chunk *c, uint64_t id,
                   int code)
{
    bool is_file =
        (c->table->slots[id % RING_SLOTS].flags & RING_FLAG_FILE) != 0;
    const struct ring_name name =
        is_file ? ring_object_name(id) : ring_index_name(c->head.number);

    if (code == 0) {
        ring_forget_failure(r, id);
    }
    if ((code == ERR_CORRUPT || code == ERR_IO) &&
        (!ring_file_uncache(r, name.text) || ring_keeps_failing(r, id)) &&
        (code == ERR_CORRUPT || is_bad_block(r, name.text))) {
        (void)ring_give_up(r, id, NULL);
    }
    return code;
}

static int read_record(struct ring *r, const struct ring_chunk *c, uint64_t id,
                       struct ring_record *out, struct buf *text,
                       struct err *err)
{
    const struct ring_slot *s = &c->table->slots[id % RING_SLOTS];
    const struct ring_name name = ring_index_name(c->head.number);
    int code;

    if ((s->flags & RING_FLAG_FILE) != 0) {
        return ring_file_record(r, id, out, text, err);
    }
    buf_clear(text);
    code = ring_file_read(r, name.text, s->at, s->len, text, err);
    if (code == 0 && (ring_record_read(text->data, text->len, out) == 0 ||
                      out->object.entry.id != id || out->flags != s->flags ||
                      out->object.entry.stored_size != s->stored_size)) {
        return err_set(err, ERR_CORRUPT, "ring/%s is damaged", name.text);
    }
    return code;
}

int ring_entry(struct ring *r, uint64_t id, struct ring_entry *out,
               struct err *err)
{
    struct ring_chunk *c = NULL;
    int code = find(r, id, &c, err);

    if (code == 0) {
        *out = entry_of(c, id % RING_SLOTS);
    }
    return code;
}

int ring_get(struct ring *r, uint64_t id, struct ring_object *out,
             struct buf *text, struct err *err)
{
    struct ring_record record = {0};
    struct ring_chunk *c = NULL;
    int code = find(r, id, &c, err);

    if (code != 0) {
        return code;
    }
    code = read_record(r, c, id, &record, text, err);
    if (code == 0) {
        *out = record.object;
        out->entry = entry_of(c, id % RING_SLOTS);
    }
    return checked(r, c, id, code);
}

int ring_read(struct ring *r, uint64_t id, uint64_t *at, struct buf *out,
              bool *more, struct err *err)
{
    struct ring_chunk *c = NULL;
    const struct ring_slot *s;
    size_t start = out->len;
    int code = find(r, id, &c, err);

    if (code != 0) {
        return code;
    }
    s = &c->table->slots[id % RING_SLOTS];
    if (*at >= s->stored_size) {
        *more = false;
        return 0;
    }
    CHECK(*at % RING_RUN == 0);
    if ((s->flags & RING_FLAG_FILE) != 0) {
        code = ring_file_run(r, ring_object_name(id).text, s->stored_size, *at,
                             out, err);
    } else {
        struct ring_record record = {0};
        struct buf text = {0};
        code = read_record(r, c, id, &record, &text, err);
        if (code == 0) {
            buf_append(out, record.payload + *at,
                       (size_t)(s->stored_size - *at));
        }
        buf_free(&text);
    }
    if (code == 0) {
        *at += out->len - start;
        *more = *at < s->stored_size;
    }
    return checked(r, c, id, code);
}

static int verify_object(struct ring *r, uint64_t id, struct err *err)
{
    struct ring_object o;
    struct buf bytes = {0};
    uint64_t at = 0;
    int code = ring_get(r, id, &o, &bytes, err);

    for (bool more = true; code == 0 && more;) {
        buf_clear(&bytes);
        code = ring_read(r, id, &at, &bytes, &more, err);
    }
    buf_free(&bytes);
    return code == ERR_CORRUPT ? 0 : code;
}

int ring_verify(struct ring *r, uint64_t *objects, uint64_t *damaged,
                struct err *err)
{
    struct ring_walk walk = {0};
    struct ring_entry e = {0};
    uint64_t count = 0;

    for (enum ring_step step; (step = ring_next(r, &walk, &e)) != RING_END;) {
        int code = step == RING_FOUND ? verify_object(r, e.id, err) : 0;
        if (step == RING_FAILED) {
            code = err_set(err, ERR_IO, "ring/%s cannot be read",
                           ring_folder_name(walk.after / RING_SLOTS).text);
        }
        if (code != 0) {
            return code;
        }
        count += step == RING_FOUND;
    }
    *objects = count;
    *damaged = r->found_damaged;
    return 0;
}
