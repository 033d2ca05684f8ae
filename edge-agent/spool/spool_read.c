#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "edge-agent/spool/spool_doubt.h"
#include "edge-agent/spool/spool_reference.h"
#include "edge-agent/spool/spool_state.h"

#define WINDOW SPOOL_READ_WINDOW

/* ---- files ---- */

int spool_slot_file(struct spool *s, uint32_t slot, int *file, struct err *err)
{
    int code;

    if (slot == s->active) {
        *file = s->file;
        return 0;
    }
    if (slot != s->read_slot) {
        spool_read_forget(s, s->read_slot);
        code = s->disk.open(s->disk.data, slot, false, &s->read_file, err);
        if (code != 0) { /* a file that is gone is damage, like one emptied */
            return code == ERR_NOT_FOUND ? ERR_CORRUPT : code;
        }
        s->read_slot = slot;
    }
    *file = s->read_file;
    return 0;
}

void spool_read_forget(struct spool *s, uint32_t slot)
{
    if (slot == s->window_slot) {
        s->window_len = 0;
    }
    if (slot != SPOOL_NONE && slot == s->read_slot) {
        s->disk.close(s->disk.data, s->read_file);
        s->read_slot = SPOOL_NONE;
        s->read_file = -1;
    }
}

int spool_read_afresh(struct spool *s, uint32_t slot)
{
    int file = -1;
    int code = slot != SPOOL_NONE ? spool_slot_file(s, slot, &file, NULL) : 0;

    s->window_len = 0;
    if (code == 0 && file >= 0 && s->disk.uncache != NULL) {
        s->disk.uncache(s->disk.data, file);
    }
    return code;
}

static bool in_window(const struct spool *s, uint32_t slot, uint32_t at,
                      size_t len)
{
    return slot == s->window_slot && at >= s->window_at &&
           at - s->window_at + len <= s->window_len;
}

uint32_t spool_tail_place(const struct spool *s, unsigned number)
{
    return s->segment - (SPOOL_TAILS - number) * SPOOL_BLOCK;
}

/* Reads from a segment's file, and from its tails where they belong. */
static int read_disk(struct spool *s, uint32_t slot, int file, uint32_t at,
                     uint8_t *p, size_t len, struct err *err)
{
    int code = s->disk.read(s->disk.data, file, at, p, len, err);

    for (unsigned i = 0; code == 0 && i < SPOOL_TAILS; i++) {
        const struct spool_tail *t = &s->slots[slot].tails[i];
        size_t from = at > t->at ? at : t->at;
        size_t to = at + len < t->at + t->len ? at + len : t->at + t->len;
        if (from < to) {
            code = s->disk.read(s->disk.data, file,
                                spool_tail_place(s, i) + (from - t->at),
                                p + (from - at), to - from, err);
        }
    }
    return code;
}

static int read_at(struct spool *s, uint32_t slot, uint32_t at, void *p,
                   size_t len, struct err *err)
{
    /* What is written stays until the segment is begun anew. */
    uint32_t end = slot == s->active ? s->at : s->segment;
    int file, code;

    if (!in_window(s, slot, at, len)) {
        code = spool_slot_file(s, slot, &file, err);
        if (code != 0) {
            return code;
        }
        if (len > WINDOW / 2 || at + len > end) {
            return read_disk(s, slot, file, at, p, len, err);
        }
        s->window_len = 0;
        end = end - at < WINDOW ? end - at : WINDOW;
        if (read_disk(s, slot, file, at, s->window, end, NULL) != 0) {
            /* The bad block may be another object's. */
            return read_disk(s, slot, file, at, p, len, err);
        }
        s->window_slot = slot;
        s->window_at = at;
        s->window_len = end;
    }
    memcpy(p, s->window + (at - s->window_at), len);
    return 0;
}

/* ---- records ---- */

int spool_peek(struct spool *s, uint32_t slot, uint32_t at,
               struct spool_record *out, struct err *err)
{
    uint8_t fixed[SPOOL_RECORD];
    int code;

    if (slot >= s->slot_count || at > s->segment - SPOOL_RECORD) {
        return err_set(err, ERR_CORRUPT,
                       "a record's position is outside the spool");
    }
    code = read_at(s, slot, at, fixed, sizeof fixed, err);
    return code == 0 ? spool_record_peek(fixed, s->segment - at,
                                         s->slots[slot].sequence, out, err)
                     : code;
}

int spool_read_record(struct spool *s, uint32_t slot, uint32_t at,
                      struct buf *out, struct spool_record *r, struct err *err)
{
    int code = spool_peek(s, slot, at, r, err);
    size_t len;

    if (code != 0) {
        return code;
    }
    len = SPOOL_RECORD + (size_t)r->key_len + r->meta_len + r->payload_len;
    buf_reserve(out, len);
    code = read_at(s, slot, at, out->data + out->len, len, err);
    if (code ==
        0) { /* the fixed part was read again, and only that is checked */
        code = spool_record_peek(out->data + out->len, s->segment - at,
                                 s->slots[slot].sequence, r, err);
    }
    if (code == 0 &&
        SPOOL_RECORD + (size_t)r->key_len + r->meta_len + r->payload_len !=
            len) {
        code = err_set(err, ERR_CORRUPT, "two readings of a record differ");
    }
    if (code == 0) {
        code = spool_record_check(out->data + out->len, r, s->slots[slot].salt,
                                  err);
    }
    if (code == 0) {
        out->len += len;
    }
    return code;
}

int spool_parts(struct spool *s, uint32_t slot, uint32_t at,
                struct spool_part **parts, size_t *count, struct err *err)
{
    struct spool_record r;
    struct spool_part *list;
    uint64_t n, tag;
    int code = spool_peek(s, slot, at, &r, err);

    if (code != 0) {
        return code;
    }
    tag = r.link;
    slot = r.prev_slot;
    at = r.prev_at;
    code = spool_peek(s, slot, at, &r, err);
    if (code != 0) {
        return code;
    }
    n = r.plain_size + 1; /* the last part's number */
    if (n == 0 ||
        n > (uint64_t)s->slot_count * (SPOOL_SEGMENT / SPOOL_RECORD)) {
        return err_set(err, ERR_CORRUPT,
                       "the parts of an object are inconsistent");
    }
    list = mem_calloc((size_t)n, sizeof list[0]);
    for (uint64_t i = n; i-- > 0;) {
        code = spool_peek(s, slot, at, &r, err);
        if (code == 0 &&
            (r.kind != SPOOL_PART || r.id != tag || r.plain_size != i)) {
            code = err_set(err, ERR_CORRUPT,
                           "the parts of an object are inconsistent");
        }
        if (code != 0) {
            free(list);
            return code;
        }
        list[i] = (struct spool_part){slot, at, r.payload_len};
        slot = r.prev_slot;
        at = r.prev_at;
    }
    *parts = list;
    *count = (size_t)n;
    return 0;
}

int spool_part_read(struct spool *s, const struct spool_upload *u,
                    uint32_t number, struct buf *out, struct err *err)
{
    const struct spool_part *part = &u->parts[number];
    struct buf record = {0};
    struct spool_record r;
    int code =
        part->slot == s->active && part->at >= s->at ? spool_commit(s, err) : 0;

    if (code == 0) {
        code = spool_read_record(s, part->slot, part->at, &record, &r, err);
    }
    if (code == 0) {
        buf_append(out, record.data + SPOOL_RECORD, r.payload_len);
    }
    buf_free(&record);
    return code;
}

bool spool_is_sound(struct spool *s, const struct index_entry *e)
{
    struct spool_part *parts = NULL;
    struct buf record = {0};
    struct spool_record r;
    size_t count = 0;
    bool sound = spool_read_record(s, e->slot, e->at, &record, &r, NULL) == 0 &&
                 r.id == e->id &&
                 (!e->parts ||
                  spool_parts(s, e->slot, e->at, &parts, &count, NULL) == 0);

    for (size_t i = 0; sound && i < count; i++) {
        buf_clear(&record);
        sound = spool_read_record(s, parts[i].slot, parts[i].at, &record, &r,
                                  NULL) == 0;
    }
    free(parts);
    buf_free(&record);
    return sound;
}

/* ---- objects ---- */

static int held(struct spool *s, uint64_t id, const struct index_entry **out,
                struct err *err)
{
    *out = spool_index_get(s->index, id);
    return *out != NULL ? 0
                        : err_set(err, ERR_NOT_FOUND,
                                  "object %llu is no longer in the spool",
                                  (unsigned long long)id);
}

/* Key and metadata. The checksum covers the payload, too, so it is compared
 * only if there is none, or if the caller wants them @checked. */
static int read_text(struct spool *s, const struct index_entry *e, bool checked,
                     struct spool_record *r, struct buf *text, struct err *err)
{
    size_t len = (size_t)r->key_len + r->meta_len;
    int code;

    buf_clear(text);
    buf_reserve(text, SPOOL_RECORD + len + 1);
    if (checked || r->payload_len == 0) {
        code = spool_read_record(s, e->slot, e->at, text, r, err);
        len = code == 0 ? (size_t)r->key_len + r->meta_len : 0;
        memmove(text->data, text->data + SPOOL_RECORD, len);
    } else {
        code = read_at(s, e->slot, e->at + SPOOL_RECORD, text->data, len, err);
    }
    text->len = code == 0 ? len : 0;
    return code;
}

static int get(struct spool *s, uint64_t id, bool checked,
               struct spool_object *out, struct buf *text, struct err *err)
{
    const struct index_entry *e;
    struct spool_record r;
    const struct spool_reference *reference = spool_reference_find(s, id);
    int code = held(s, id, &e, err);

    if (reference != NULL) {
        return s->references->get(s->references->arg, reference, out, text,
                                  err);
    }
    if (code == 0) {
        code = spool_peek(s, e->slot, e->at, &r, err);
    }
    if (code == 0 && (r.id != id || r.kind != e->kind)) {
        code = err_set(err, ERR_CORRUPT,
                       "the spool is inconsistent: another record is stored "
                       "where the object should be");
    }
    if (code != 0) {
        return code;
    }
    code = read_text(s, e, checked, &r, text, err);
    if (code != 0) {
        return code;
    }
    *out = (struct spool_object){
        .id = r.id,
        .time_ms = r.time_ms,
        .plain_size = r.plain_size,
        .stored_size = r.stored_size,
        .kind = (enum spool_kind)r.kind,
        .class_id = r.class_id,
        .flags = (uint8_t)(r.flags & ~(SPOOL_FLAG_MOVED | SPOOL_FLAG_FIRST)),
        .seal_flags = r.seal_flags,
        .link = r.link,
        .key = (const char *)text->data,
        .key_len = r.key_len,
        .meta = text->data + r.key_len,
        .meta_len = r.meta_len,
    };
    memcpy(out->etag, r.etag, sizeof r.etag);
    return 0;
}

int spool_get(struct spool *s, uint64_t id, struct spool_object *out,
              struct buf *text, struct err *err)
{
    return get(s, id, false, out, text, err);
}

int spool_get_checked(struct spool *s, uint64_t id, struct spool_object *out,
                      struct buf *text, struct err *err)
{
    return get(s, id, true, out, text, err);
}

int spool_find(struct spool *s, const char *key, size_t len, uint64_t *id,
               struct err *err)
{
    uint32_t hash = spool_hash(key, len);
    uint64_t below = UINT64_MAX;
    struct buf text = {0};
    int code = 0;

    for (const struct index_entry *e;
         (e = spool_index_find(s->index, hash, below)) != NULL;) {
        struct spool_object o;
        below = e->id;
        code = spool_get(s, below, &o, &text, err);
        if (code == ERR_CORRUPT) {
            continue; /* another's damage does not hide this key */
        }
        if (code != 0) {
            break;
        }
        if (o.key_len == len && memcmp(o.key, key, len) == 0) {
            buf_free(&text);
            *id = below;
            return o.kind != SPOOL_DELETE
                       ? 0
                       : err_set(err, ERR_NO_KEY, "the key was deleted");
        }
    }
    buf_free(&text);
    *id = 0;
    return code != 0 && code != ERR_CORRUPT
               ? code
               : err_set(err, ERR_NO_KEY, "no such key in the spool");
}

bool spool_is_newest(struct spool *s, uint64_t id)
{
    const struct index_entry *e = spool_index_get(s->index, id);
    const struct index_entry *newer =
        e != NULL ? spool_index_find(s->index, e->hash, UINT64_MAX) : NULL;
    struct spool_object o;
    struct buf text = {0};
    uint64_t found;
    bool is;

    if (e == NULL || newer == e) {
        return e != NULL;
    }
    is = spool_get(s, id, &o, &text, NULL) == 0 &&
         spool_find(s, o.key, o.key_len, &found, NULL) == 0 && found == id;
    buf_free(&text);
    return is;
}

uint64_t spool_next(struct spool *s, uint64_t id)
{
    const struct index_entry *e = spool_index_after(s->index, id);

    while (e != NULL && e->class_id == SPOOL_REFERENCE_CLASS) {
        e = spool_index_after(s->index, e->id);
    }
    return e != NULL ? e->id : 0;
}

struct spool_index *spool_held(struct spool *s)
{
    return s->index;
}

uint64_t spool_floor(const struct spool *s)
{
    return s->cursor.done + 1;
}

uint64_t spool_floor_max(const struct spool *s)
{
    return s->cursor.floor_max > spool_floor(s) ? s->cursor.floor_max
                                                : spool_floor(s);
}

static int read_head(struct spool *s, uint32_t slot, uint64_t *sequence,
                     struct buf *header, struct err *err)
{
    uint8_t *block = mem_alloc(SPOOL_BLOCK);
    struct spool_head head;
    int code = read_at(s, slot, 0, block, SPOOL_BLOCK, err);

    if (code == 0) {
        code = spool_head_read(block, &head, err);
    }
    if (code == 0) {
        *sequence = head.sequence;
        buf_append(header, head.header, head.header_len);
    }
    free(block);
    return code == ERR_NOT_FOUND ? ERR_CORRUPT : code;
}

static int read_origin(struct spool *s, uint32_t slot, uint32_t at,
                       uint64_t *sequence, struct buf *header, struct err *err)
{
    struct buf record = {0};
    struct spool_record r;
    int code = spool_read_record(s, slot, at, &record, &r, err);

    if (code == 0 && (r.kind != SPOOL_ORIGIN || r.key_len + r.meta_len > 0 ||
                      r.payload_len > SPOOL_HEADER_MAX)) {
        code = err_set(err, ERR_CORRUPT,
                       "the spool is inconsistent: another record is stored "
                       "where the object should be");
    }
    if (code == 0) {
        *sequence = r.id;
        buf_append(header, record.data + SPOOL_RECORD, r.payload_len);
    }
    buf_free(&record);
    return code;
}

int spool_segment_of(struct spool *s, uint64_t id, uint64_t *sequence,
                     struct buf *header, struct err *err)
{
    const struct index_entry *e;
    struct spool_record r;
    int code = held(s, id, &e, err);

    if (code == 0) {
        code = spool_peek(s, e->slot, e->at, &r, err);
    }
    if (code != 0) {
        return code;
    }
    return (r.flags & SPOOL_FLAG_MOVED) != 0 && !e->parts
               ? read_origin(s, e->slot, r.prev_at, sequence, header, err)
               : read_head(s, e->slot, sequence, header, err);
}

/* ---- payloads ---- */

struct spool_stream {
    struct spool *spool;
    uint64_t id;
    uint64_t sequence; /* of the object's segment when @parts were found */
    struct spool_part *parts; /* or the one record */
    size_t count, next;
    bool whole; /* the record of the object itself */
    struct buf record;
    bool of_reference;
    uint64_t at; /* in the payload of a reference */
};

/* Adds @change to the slots of the records from the next to before @end. */
static void await(struct spool_stream *r, size_t end, int change)
{
    for (size_t i = r->next; i < end; i++) {
        struct spool_slot *slot = &r->spool->slots[r->parts[i].slot];

        CHECK(change > 0 || slot->awaited > 0);
        slot->awaited += (uint32_t)change;
    }
}

static int locate(struct spool_stream *r, const struct index_entry *e,
                  struct err *err)
{
    struct spool_part *parts = NULL;
    size_t count = 1;
    int code = 0;

    if (e->parts) {
        code = spool_parts(r->spool, e->slot, e->at, &parts, &count, err);
    } else {
        parts = mem_alloc(sizeof parts[0]);
        *parts = (struct spool_part){e->slot, e->at, e->stored_size};
    }
    if (code == 0) {
        await(r, r->count, -1);
        free(r->parts);
        r->parts = parts;
        r->count = count;
        await(r, r->count, 1);
        r->whole = !e->parts;
        r->sequence = r->spool->slots[e->slot].sequence;
    }
    return code;
}

int spool_stream_open(struct spool *s, uint64_t id, struct spool_stream **out,
                      struct err *err)
{
    struct spool_stream r = {.spool = s, .id = id};
    const struct index_entry *e;
    int code = held(s, id, &e, err);

    r.of_reference = spool_reference_find(s, id) != NULL;
    if (code == 0 && !r.of_reference) {
        code = locate(&r, e, err);
    }
    if (code == 0) {
        *out = mem_dup(&r, sizeof r);
    }
    return code;
}

/* The object may have been moved, or dropped and overwritten, since the stream
 * last read from it. */
static int follow(struct spool_stream *r, struct err *err)
{
    const struct spool *s = r->spool;
    const struct index_entry *e = spool_index_get(s->index, r->id);

    if (e != NULL && s->slots[e->slot].sequence != r->sequence) {
        return locate(r, e, err);
    }
    return s->slots[r->parts[r->next].slot].sequence > r->sequence
               ? err_set(err, ERR_NOT_FOUND,
                         "the object is no longer in the spool")
               : 0;
}

static int read_reference(struct spool_stream *r, struct buf *out, bool *more,
                          struct err *err)
{
    const struct spool_references *list = r->spool->references;
    const struct spool_reference *reference =
        spool_reference_find(r->spool, r->id);

    if (reference == NULL) {
        return err_set(err, ERR_NOT_FOUND, "the object was withdrawn");
    }
    return list->read(list->arg, reference, &r->at, out, more, err);
}

int spool_stream_next(struct spool_stream *r, struct buf *out, bool *more,
                      struct err *err)
{
    struct spool_record rec;
    size_t skip;
    int code;

    if (r->of_reference) {
        return read_reference(r, out, more, err);
    }
    if (r->next == r->count) {
        *more = false;
        return 0;
    }
    code = follow(r, err);
    if (code != 0) {
        return code;
    }
    buf_clear(&r->record);
    code = spool_read_record(r->spool, r->parts[r->next].slot,
                             r->parts[r->next].at, &r->record, &rec, err);
    if (code == 0 && (rec.kind == SPOOL_PART) == r->whole) {
        code = err_set(err, ERR_CORRUPT,
                       "the spool is inconsistent: another record is stored "
                       "where the object should be");
    }
    if (code != 0) {
        return code;
    }
    skip = SPOOL_RECORD + (size_t)rec.key_len + rec.meta_len;
    buf_append(out, r->record.data + skip, rec.payload_len);
    await(r, r->next + 1, -1);
    *more = ++r->next < r->count;
    return 0;
}

void spool_stream_close(struct spool_stream *r)
{
    if (r != NULL) {
        await(r, r->count, -1);
        buf_free(&r->record);
        free(r->parts);
        free(r);
    }
}

int spool_verify(struct spool *s, uint64_t *objects, uint64_t *damaged,
                 struct err *err)
{
    struct buf text = {0}, payload = {0};
    struct err why = {{0}};
    int code = 0;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        (void)spool_read_afresh(s, i); /* what the disk has is asked */
    }
    *objects = 0;
    *damaged = s->found_damaged + spool_missing_count(s);
    for (uint64_t id = 0; code == 0 && (id = spool_next(s, id)) != 0;) {
        struct spool_object o;
        struct spool_stream *r = NULL;
        uint64_t bytes = 0, sequence;
        bool more = true;
        code = spool_get(s, id, &o, &text, &why);
        if (code == 0) { /* without its seal header, it cannot be opened */
            code = spool_segment_of(s, id, &sequence, &payload, &why);
        }
        if (code == 0) {
            code = spool_stream_open(s, id, &r, &why);
        }
        while (code == 0 && more) {
            buf_clear(&payload);
            code = spool_stream_next(r, &payload, &more, &why);
            bytes += payload.len;
        }
        spool_stream_close(r);
        *objects += 1;
        if (code == 0 && bytes != o.stored_size) {
            code = err_set(
                &why, ERR_CORRUPT, "found %llu of the object's %llu bytes",
                (unsigned long long)bytes, (unsigned long long)o.stored_size);
        }
        if (code == ERR_CORRUPT || code == ERR_IO) {
            *damaged += 1;
            log_line(LOG_ERROR, "a damaged object", "id", DECIMAL(id), "err",
                     why.text, NULL);
            code = 0;
        }
    }
    buf_free(&text);
    buf_free(&payload);
    return code == 0 ? 0 : err_set(err, code, "%s", why.text);
}

void spool_status(struct spool *s, struct spool_status *out)
{
    struct spool_status st = {
        .objects = spool_index_count(s->index),
        .bytes = spool_index_bytes(s->index),
        .newest_id = s->next_id - 1,
        .segments = s->slot_count,
        .segments_max = s->slot_max,
        .syncs = s->syncs,
        .expired = s->expired,
        .counters = s->cursor,
    };
    const struct index_entry *oldest = spool_index_after(s->index, 0);
    struct spool_record r;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        st.segments_free += s->slots[i].live == 0 && i != s->active;
    }
    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        st.class_objects[c] = spool_index_class_count(s->index, c);
    }
    if (oldest != NULL) {
        st.oldest_id = oldest->id;
    }
    /* A kept object may be days old although it was only just asked for. */
    oldest = spool_index_get(s->index, spool_next(s, 0));
    if (oldest != NULL) {
        if (spool_peek(s, oldest->slot, oldest->at, &r, NULL) == 0) {
            st.oldest_time_ms = r.time_ms;
        }
    }
    *out = st;
}
