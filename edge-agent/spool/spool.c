#include "edge-agent/spool/spool.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "base/wire.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/spool/spool_refused.h"
#include "edge-agent/spool/spool_rewrite.h"
#include "edge-agent/spool/spool_state.h"

#define ENTRIES_MAX (SPOOL_SEGMENT / SPOOL_RECORD)
#define OPEN_SIZE UINT64_MAX /* an open upload counts as too large to move */

_Static_assert(SPOOL_PAYLOAD_MAX + SPOOL_KEY_MAX + SPOOL_META_MAX +
                       SPOOL_RECORD + SPOOL_BLOCK <
                   SPOOL_ROUND / 2,
               "a round holds a head and any record");

/* ---- letting go ---- */

void spool_count(struct spool *s, enum spool_fate fate, uint64_t bytes)
{
    if (fate == SPOOL_SHED) {
        s->cursor.shed_objects++;
        s->cursor.shed_bytes += bytes;
    } else if (fate == SPOOL_DAMAGED) {
        s->cursor.damaged_objects++;
    } else if (fate == SPOOL_DELIVERED) {
        s->cursor.delivered_objects++;
    }
    s->cursor_moved = true;
}

void spool_drop(struct spool *s, uint64_t id, enum spool_fate fate)
{
    const struct index_entry *e = spool_index_get(s->index, id);
    struct spool_reference *reference = spool_reference_find(s, id);
    bool had_parts;

    if (e == NULL) {
        return;
    }
    had_parts = e->parts;
    if (reference == NULL) {
        spool_release_object(s, e, s->slots);
    } else if (!s->references->drop(s->references->arg, reference, fate)) {
        spool_refuse(s, id, "the device's disk has failed");
        return;
    }
    spool_note_leaving(s, e, fate == SPOOL_SHED || fate == SPOOL_DAMAGED);
    if (fate != SPOOL_REPLACED) { /* the lanes in the cursor tell of those */
        s->newest_left[e->class_id] =
            larger_u64(s->newest_left[e->class_id], id);
    }
    spool_count(s, fate, e->stored_size);
    s->refused[e->class_id].count -= e->refusal != 0;
    s->unsure_count -= e->unsure;
    s->misread_count -= e->misreads != 0;
    if (id == s->cursor.misread_id) {
        s->cursor.misread_id = s->cursor.misreads = 0;
    }
    spool_lane_count(s, e, -1);
    s->gave_up |= fate == SPOOL_SHED;
    s->lost_some |= fate == SPOOL_DAMAGED;
    s->slots_agree = false;
    spool_index_remove(s->index, id);
    s->hopeless = 0;
    if (had_parts) {
        spool_recount(s);
    }
}

size_t spool_record_count(const struct spool *s)
{
    return spool_index_count(s->index) -
           spool_index_class_count(s->index, SPOOL_REFERENCE_CLASS);
}

/* ---- the round ---- */

/* The round reached the disk, or never will. */
static void settle(struct spool *s, int code, const char *why)
{
    for (size_t i = 0; i < s->pending_count; i++) {
        struct index_entry *e = &s->pending[i];
        if (code != 0) {
            /* The disk may have it all the same, so it counts as given up. */
            spool_note_leaving(s, e, true);
            s->newest_left[e->class_id] = e->id;
            s->slots_agree = false;
            s->overcounted |= e->parts;
            spool_release(&s->slots[e->slot], spool_weight(e));
            spool_lane_count(s, e, -1);
            continue;
        }
        e->withheld = s->lanes[e->lane % SPOOL_LANES].open;
        spool_index_add(s->index, e);
        spool_note_coming(s, e->hash);
        if (!e->withheld) {
            s->cursor.accepted_objects++;
            s->cursor.accepted_bytes += e->stored_size;
        }
    }
    s->pending_count = 0;
    s->hopeless = 0;
    if (code != 0) {
        spool_recount(s);
    }
    if (s->options.committed != NULL) {
        s->options.committed(s->options.arg, code, why);
    }
}

void spool_leave_segment(struct spool *s)
{
    if (s->active != SPOOL_NONE) {
        s->disk.close(s->disk.data, s->file);
        spool_read_forget(s, s->active);
    }
    s->active = SPOOL_NONE;
    s->file = -1;
    s->round_len = s->tail_len = 0;
    s->hopeless = 0;
}

/* So that a start need not read the records. It comes after the sync of all
 * that it tells of and is not waited for: a start without it reads them. */
static void write_footer(struct spool *s)
{
    size_t room = spool_footer_room(s->entry_count);
    uint8_t *block = mem_calloc(1, room);

    memcpy(block + room - SPOOL_TRAILER - s->entry_count * SPOOL_ENTRY,
           s->entries, s->entry_count * SPOOL_ENTRY);
    spool_footer_seal(block + room, s->slots[s->active].sequence,
                      s->entry_first, s->entry_count);
    memset(s->slots[s->active].tails, 0, sizeof s->slots[0].tails);
    (void)s->disk.write(s->disk.data, s->file, s->segment - room, block, room,
                        NULL);
    s->cursor.flash_bytes += room;
    free(block);
}

size_t spool_end_room(const struct spool *s, size_t count)
{
    size_t room = spool_footer_room(count);

    return (s->features & SPOOL_FEATURE_TAILS) != 0 &&
                   room < SPOOL_TAILS * SPOOL_BLOCK
               ? SPOOL_TAILS * SPOOL_BLOCK
               : room;
}

/* Returns how many bytes of the round go into a tail. The first block is never
 * one, because a start finds the segment by it. */
static uint32_t choose_tail(const struct spool *s)
{
    uint32_t rest = s->round_len % SPOOL_BLOCK;

    return (s->features & SPOOL_FEATURE_TAILS) != 0 &&
                   s->at + s->round_len > SPOOL_BLOCK && rest <= SPOOL_TAIL_MAX
               ? rest
               : 0;
}

/* Overwrites the older tail, whose bytes the last round wrote once more. */
static int write_tail(struct spool *s, uint8_t *block, struct spool_tail tail,
                      struct err *err)
{
    struct spool_slot *slot = &s->slots[s->active];

    slot->tails[s->next_tail].len = 0;
    spool_tail_seal(block, tail, slot->salt);
    s->cursor.flash_bytes += SPOOL_BLOCK;
    return s->disk.write(s->disk.data, s->file,
                         spool_tail_place(s, s->next_tail), block, SPOOL_BLOCK,
                         err);
}

/* Writes the round and syncs it. Its last @tail_len bytes go into a tail, and
 * stay as the beginning of the next round. */
static int write_round(struct spool *s, uint32_t tail_len, struct err *err)
{
    uint32_t all = (uint32_t)mem_round_up(s->round_len, SPOOL_BLOCK);
    uint32_t len = tail_len > 0 ? all - SPOOL_BLOCK : all;
    struct spool_tail tail = {s->at + len, tail_len};
    struct err why = {{0}};
    int code = 0;

    CHECK(s->at + all + spool_end_room(s, s->entry_count) <= s->segment);
    memset(s->round + s->round_len, 0, all - s->round_len);
    if (len > 0) {
        code = s->disk.write(s->disk.data, s->file, s->at, s->round, len, &why);
        s->cursor.flash_bytes += len;
    }
    if (code == 0 && tail_len > 0) {
        code = write_tail(s, s->round + len, tail, &why);
    }
    if (code == 0) {
        code = s->disk.sync(s->disk.data, s->file, &why);
        s->syncs++;
    }
    if (code == 0 && s->at == 0) {
        /* Only the cursor can tell a start that the newest segment is gone. The
         * round is durable even if this fails, and the next save tries again.
         */
        s->cursor.sequence = s->sequence;
        s->cursor_moved = true;
        (void)spool_save(s, NULL);
    }
    if (code == 0 && tail_len > 0) {
        s->slots[s->active].tails[s->next_tail] = tail;
        s->next_tail ^= 1;
        memmove(s->round, s->round + len, tail_len);
    }
    s->at += len;
    s->round_len = s->tail_len = tail_len;
    if (code != 0) {
        /* What the disk holds of it is unknown: never write there again. */
        s->failures++;
        spool_distrust(s, s->active);
        s->unwritable = true;
        s->cursor_moved = true; /* a start is not to miss the round's ids */
        spool_leave_segment(s);
    }
    settle(s, code, why.text);
    return code == 0 ? 0 : err_set(err, code, "%s", why.text);
}

int spool_commit(struct spool *s, struct err *err)
{
    return spool_dirty(s) ? write_round(s, choose_tail(s), err) : 0;
}

bool spool_dirty(const struct spool *s)
{
    return s->active != SPOOL_NONE && s->round_len > s->tail_len;
}

size_t spool_round_bytes(const struct spool *s)
{
    return s->round_len - s->tail_len;
}

int spool_end_segment(struct spool *s, struct err *err)
{
    int code = s->active != SPOOL_NONE ? write_round(s, 0, err) : 0;

    if (code == 0 && s->active != SPOOL_NONE) {
        if (s->entry_count > 0) {
            write_footer(s);
        }
        spool_leave_segment(s);
    }
    return code;
}

int spool_round_room(struct spool *s, size_t need, struct err *err)
{
    return s->active != SPOOL_NONE &&
                   s->round_len + need > SPOOL_ROUND - SPOOL_BLOCK
               ? write_round(s, choose_tail(s), err)
               : 0;
}

/* Room for a record of @need bytes at the round's end. */
static int make_room(struct spool *s, size_t need, uint8_t class_id,
                     struct err *err)
{
    /* The round first: written, it ends at a block, and that may move the
     * record's end by one. */
    int code = spool_round_room(s, need, err);

    if (code == 0 && s->active != SPOOL_NONE &&
        s->at + mem_round_up(s->round_len + need, SPOOL_BLOCK) +
                spool_end_room(s, s->entry_count + 1) >
            s->segment) {
        code = spool_end_segment(s, err);
    }
    if (code == 0 && s->active == SPOOL_NONE) {
        code = spool_open_segment(s, need, class_id, err);
    }
    return code;
}

int spool_begin(struct spool *s, size_t key_len, size_t meta_len,
                size_t payload_len, uint8_t class_id, uint8_t **payload,
                struct err *err)
{
    size_t need, count = spool_record_count(s) + s->pending_count;
    int code;

    CHECK(s->begun_len == 0 && class_id < SPOOL_CLASSES);
    if (key_len > SPOOL_KEY_MAX || meta_len > SPOOL_META_MAX ||
        payload_len > SPOOL_PAYLOAD_MAX) {
        return err_set(err, ERR_LIMIT,
                       "the key, the metadata or the content is too long");
    }
    /* Above a limit that was lowered, an object displaces only one other. Its
     * parts, which have no key, displace none. */
    if (count >= s->rules.max_objects &&
        (key_len > 0 || count == s->rules.max_objects) &&
        !spool_shed_one(s, class_id)) {
        return err_set(err, ERR_FULL,
                       "the spool has reached its limit of %llu objects",
                       (unsigned long long)s->rules.max_objects);
    }
    need = spool_record_size(key_len, meta_len, payload_len);
    while (!spool_may_take(s, class_id, need)) {
        if (spool_shed_segment(s, class_id, true) != SHED_SOME) {
            return err_set(err, ERR_FULL,
                           "the spool is full for priority class %u; its "
                           "remaining space is reserved for other classes",
                           class_id);
        }
    }
    code = make_room(s, need, class_id, err);
    if (code != 0) {
        return code;
    }
    s->begun_len = (uint32_t)payload_len;
    *payload = s->round + s->round_len + SPOOL_RECORD + key_len + meta_len;
    s->begun_len++; /* so that an empty one is told from none */
    return 0;
}

uint32_t spool_round_add(struct spool *s, struct spool_record *r)
{
    uint32_t at = s->at + s->round_len;

    r->sequence = s->slots[s->active].sequence;
    spool_record_write(r, s->slots[s->active].salt, s->round + s->round_len);
    s->round_len +=
        (uint32_t)spool_record_size(r->key_len, r->meta_len, r->payload_len);
    return at;
}

/* Write the record that spool_begin made room for; gives its place. */
static uint32_t put_record(struct spool *s, struct spool_record *r,
                           const void *key, const void *meta)
{
    uint8_t *p = s->round + s->round_len;

    CHECK(s->begun_len > 0);
    r->payload_len = s->begun_len - 1;
    s->begun_len = 0;
    if (r->key_len > 0) {
        memcpy(p + SPOOL_RECORD, key, r->key_len);
    }
    if (r->meta_len > 0) {
        memcpy(p + SPOOL_RECORD + r->key_len, meta, r->meta_len);
    }
    return spool_round_add(s, r);
}

void spool_footer_add(struct spool *s, const struct index_entry *e)
{
    const struct spool_entry entry = {.at = e->at,
                                      .kind = e->kind,
                                      .class_id = e->class_id,
                                      .lane = e->lane,
                                      .parts = e->parts,
                                      .hash = e->hash,
                                      .stored_size = e->stored_size,
                                      .id = e->id};

    if (s->entry_count == 0) {
        s->entry_first = e->id;
    }
    CHECK(s->entry_count < ENTRIES_MAX);
    spool_entry_write(&entry, s->entry_first,
                      s->entries + (size_t)s->entry_count++ * SPOOL_ENTRY);
}

/* The object's entry waits for the round, and in the footer to come. */
static void put_entry(struct spool *s, const struct index_entry *e)
{
    if (s->pending_count == s->pending_cap) {
        s->pending_cap = s->pending_cap * 2 + 16;
        s->pending =
            mem_realloc(s->pending, s->pending_cap * sizeof s->pending[0]);
    }
    s->pending[s->pending_count++] = *e;
    spool_hold(s, s->active, spool_weight(e));
    spool_lane_count(s, e, 1);
    spool_footer_add(s, e);
}

static uint64_t end_object(struct spool *s, const struct spool_object *o,
                           const struct spool_upload *u)
{
    struct spool_record r = {
        .key_len = o->key_len,
        .meta_len = o->meta_len,
        .id = s->next_id++,
        .time_ms = o->time_ms,
        .plain_size = o->plain_size,
        .kind = (uint8_t)o->kind,
        .class_id = o->class_id,
        .flags = (uint8_t)(o->flags & ~SPOOL_FLAG_PARTS),
        .seal_flags = o->seal_flags,
        .lane = o->lane,
        .link = o->link,
        .prev_slot = SPOOL_NONE,
        .stored_size = s->begun_len - 1,
    };
    struct index_entry e = {
        .slot = (uint16_t)s->active,
        .kind = r.kind & 3u,
        .class_id = r.class_id,
        .lane = r.lane,
        .parts = u != NULL,
        .hash = spool_hash(o->key, o->key_len),
        .id = r.id,
    };

    if (u != NULL) {
        r.flags |= SPOOL_FLAG_PARTS;
        r.link = u->tag;
        r.prev_slot = u->parts[u->count - 1].slot;
        r.prev_at = u->parts[u->count - 1].at;
        r.stored_size = u->stored_size;
    }
    if (r.lane == 0 && spool_is_first(s, e.hash)) {
        r.flags |= SPOOL_FLAG_FIRST;
    }
    memcpy(r.etag, o->etag, sizeof r.etag);
    e.stored_size =
        r.stored_size < UINT32_MAX ? (uint32_t)r.stored_size : UINT32_MAX;
    e.at = put_record(s, &r, o->key, o->meta);
    put_entry(s, &e);
    return r.id;
}

void spool_end(struct spool *s, const struct spool_object *object, uint64_t *id)
{
    CHECK(object->kind == SPOOL_OBJECT || object->kind == SPOOL_DELETE);
    *id = end_object(s, object, NULL);
}

uint64_t spool_flash_bytes(const struct spool *s)
{
    return s->cursor.flash_bytes;
}

uint64_t spool_coming_id(const struct spool *s)
{
    return s->next_id;
}

/* ---- parts ---- */

/* As spool_begin, for a record of the upload. */
static int begin_of(struct spool *s, const struct spool_upload *u,
                    size_t key_len, size_t meta_len, size_t len,
                    uint8_t class_id, uint8_t **payload, struct err *err)
{
    int code;

    s->unsized = u->unsized;
    code = spool_begin(s, key_len, meta_len, len, class_id, payload, err);
    s->unsized = false;
    return code == ERR_FULL && u->unsized
               ? err_wrap(
                     err, code,
                     "the agent does not drop objects to free space for an "
                     "upload of unknown length")
               : code;
}

int spool_part_begin(struct spool *s, struct spool_upload *u, size_t len,
                     uint8_t class_id, uint8_t **payload, struct err *err)
{
    if (u->tag == 0) {
        while (u->tag == 0) {
            rng_bytes(&u->tag, sizeof u->tag);
        }
        u->failures = s->failures;
    }
    if (u->failures != s->failures) {
        return err_set(err, ERR_IO,
                       "an earlier part of the object could not be written");
    }
    /* Another program may have taken the space that the upload counted on. */
    if (u->grows && spool_slots_on_disk(s) == 0) {
        int code = spool_reserve(s, u, u->promised, class_id, err);
        if (code != 0) {
            return code;
        }
    }
    return begin_of(s, u, 0, 0, len, class_id, payload, err);
}

void spool_part_end(struct spool *s, struct spool_upload *u)
{
    struct spool_record r = {
        .id = u->tag,
        .plain_size = u->count,
        .kind = SPOOL_PART,
        .prev_slot = u->count > 0 ? u->parts[u->count - 1].slot : SPOOL_NONE,
        .prev_at = u->count > 0 ? u->parts[u->count - 1].at : 0,
        .stored_size = s->begun_len - 1,
    };
    uint64_t used = smaller_u64(u->promised, r.stored_size);
    uint32_t at;

    u->promised -= used;
    s->promised -= used;
    if (u->count == u->cap) {
        u->cap = u->cap * 2 + 16;
        u->parts = mem_realloc(u->parts, u->cap * sizeof u->parts[0]);
    }
    u->stored_size += r.stored_size;
    at = put_record(s, &r, NULL, NULL);
    u->parts[u->count] = (struct spool_part){s->active, at, r.payload_len};
    s->slots[s->active].open_parts++;
    spool_hold(s, s->active,
               spool_part_weight(&u->parts[u->count++], OPEN_SIZE));
}

int spool_finish(struct spool *s, struct spool_upload *u,
                 const struct spool_object *object, uint64_t *id,
                 struct err *err)
{
    uint8_t *none;
    int code;

    CHECK(u->count > 0 && u->released == 0);
    code = begin_of(s, u, object->key_len, object->meta_len, 0,
                    object->class_id, &none, err);
    if (code != 0) {
        return code;
    }
    if (u->failures != s->failures) {
        s->begun_len = 0;
        return err_set(err, ERR_IO,
                       "an earlier part of the object could not be written");
    }
    *id = end_object(s, object, u);
    for (uint32_t i = 0; i < u->count; i++) {
        spool_hold(s, u->parts[i].slot,
                   spool_part_weight(&u->parts[i], u->stored_size));
    }
    spool_abort(s, u); /* the object holds the parts now */
    return 0;
}

void spool_abort(struct spool *s, struct spool_upload *u)
{
    spool_rewrite_release(s, u, u->count);
    CHECK(s->promised >= u->promised);
    s->promised -= u->promised;
    free(u->parts);
    *u = (struct spool_upload){0};
}

/* ---- life ---- */

int spool_open(const struct spool_disk *disk,
               const struct spool_options *options, struct spool **out,
               struct err *err)
{
    struct spool *s;
    int code;

    CHECK(options->max_bytes >= SPOOL_BYTES_MIN &&
          options->max_bytes <= SPOOL_BYTES_MAX && options->max_objects > 0);
    s = mem_alloc(sizeof *s);
    s->disk = *disk;
    s->options = *options;
    s->rules = (struct spool_rules){.max_bytes = options->max_bytes,
                                    .max_objects = options->max_objects,
                                    .when_full = options->when_full};
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        s->rules.priority[c] = c;
    }
    s->index = spool_index_new();
    s->active = SPOOL_NONE;
    s->file = -1;
    s->read_slot = s->window_slot = SPOOL_NONE;
    s->read_file = -1;
    s->cursor_file = -1;
    s->next_id = 1;
    s->round = mem_pages(SPOOL_ROUND);
    s->window = mem_alloc(SPOOL_READ_WINDOW);
    s->entries = mem_calloc(ENTRIES_MAX, SPOOL_ENTRY);
    CHECK(s->round != NULL);
    code = spool_start(s, err);
    if (code != 0) {
        spool_close(s);
        return err_wrap(err, code, "spool");
    }
    *out = s;
    return 0;
}

void spool_close(struct spool *s)
{
    if (s == NULL) {
        return;
    }
    spool_leave_segment(s);
    spool_read_forget(s, s->read_slot);
    if (s->cursor_file >= 0) {
        s->disk.close(s->disk.data, s->cursor_file);
    }
    spool_index_free(s->index);
    mem_pages_free(s->round, SPOOL_ROUND);
    free(s->window);
    free(s->entries);
    free(s->pending);
    free(s->slots);
    free(s->doubt.seen);
    buf_free(&s->notes.pair);
    free(s);
}
