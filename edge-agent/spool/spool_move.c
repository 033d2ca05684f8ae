/* spool_move.c: copies the objects that are to stay out of a segment, so that
 * the segment can be reused.
 *
 * The copies keep their ids and their sealed bytes, and go to the beginning of
 * a new segment. The index points to them only once they are durable. Until the
 * old segment is reused both exist, and a start chooses one (spool_start.c).
 */
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "edge-agent/spool/spool_state.h"

/* For the head, and the padding of seven rounds, the next record and the
 * footer. */
#define OVERHEAD (10 * SPOOL_BLOCK)
/* The same where rounds share blocks, but without the footer. */
#define OVERHEAD_TIGHT (SPOOL_HEAD + SPOOL_HEADER_MAX + 8 * SPOOL_TRAILER)
/* A move that leaves less room for new records is not worth its writes. */
#define ROOM_MIN (6 * SPOOL_BLOCK)
/* A footer has 32 bits for the distance between its ids. */
#define ID_DISTANCE_MAX ((uint64_t)1 << 31)

/* A small object opens only with the seal header of the segment in which it was
 * sealed, its origin. One copy of the header serves consecutive objects. */
struct origin {
    uint64_t sequence; /* 0: none yet */
    uint32_t at;       /* of its record in the new segment */
};

/* Adds the bytes that a copy of @e takes to *@bytes. */
static int measure(struct spool *s, const struct index_entry *e,
                   struct origin *last, size_t *bytes)
{
    struct buf header = {0};
    struct spool_record r;
    uint64_t sequence;
    int code = spool_peek(s, e->slot, e->at, &r, NULL);

    if (code == 0 && e->parts) {
        struct spool_part *parts = NULL;
        size_t count = 0;
        code = spool_parts(s, e->slot, e->at, &parts, &count, NULL);
        *bytes += e->stored_size + count * (SPOOL_RECORD + 8);
        free(parts);
    } else if (code == 0) {
        code = spool_segment_of(s, e->id, &sequence, &header, NULL);
        if (code == 0 && sequence != last->sequence) {
            last->sequence = sequence;
            *bytes += spool_record_size(0, 0, header.len);
        }
        buf_free(&header);
    }
    if (code == 0) {
        *bytes += spool_record_size(r.key_len, r.meta_len, r.payload_len) +
                  SPOOL_ENTRY;
    }
    return code;
}

/* Returns the bytes that the copies and their entries may take. */
static size_t room_for(const struct spool *s, const struct spool_move *m)
{
    if (m->tight) {
        return s->segment - OVERHEAD_TIGHT - m->room -
               spool_end_room(s, m->count + 1) + m->count * SPOOL_ENTRY;
    }
    return s->segment - OVERHEAD - (m->room > ROOM_MIN ? m->room : ROOM_MIN);
}

bool spool_move_fits(struct spool *s, const struct spool_move *m)
{
    size_t max = room_for(s, m);
    struct origin last = {0};
    size_t bytes = 0;

    for (size_t i = 0; i < m->count && bytes <= max; i++) {
        const struct index_entry *e = spool_index_get(s->index, m->ids[i]);
        if (!spool_can_move(e->stored_size) ||
            s->next_id - e->id > ID_DISTANCE_MAX ||
            measure(s, e, &last, &bytes) != 0) {
            return false;
        }
    }
    for (size_t i = 0; i < m->count && bytes <= max; i++) {
        if (!spool_is_sound(s, spool_index_get(s->index, m->ids[i]))) {
            return false;
        }
    }
    return bytes <= max;
}

/* Appends a record whose key, metadata and payload are in @body. */
static int append(struct spool *s, struct spool_record *r, const uint8_t *body,
                  uint32_t *at, struct err *err)
{
    size_t need = spool_record_size(r->key_len, r->meta_len, r->payload_len);
    size_t len = (size_t)r->key_len + r->meta_len + r->payload_len;
    int code = spool_round_room(s, need, err);

    if (code != 0) {
        return code;
    }
    if (len > 0) {
        memcpy(s->round + s->round_len + SPOOL_RECORD, body, len);
    }
    *at = spool_round_add(s, r);
    return 0;
}

static int copy_origin(struct spool *s, uint64_t id, struct origin *last,
                       struct err *err)
{
    struct spool_record r = {.kind = SPOOL_ORIGIN, .prev_slot = SPOOL_NONE};
    struct buf header = {0};
    int code = spool_segment_of(s, id, &r.id, &header, err);

    if (code == 0 && r.id != last->sequence) {
        last->sequence = r.id;
        r.payload_len = (uint32_t)header.len;
        code = append(s, &r, header.data, &last->at, err);
    }
    buf_free(&header);
    return code;
}

/* *@at receives the place of the last part. */
static int copy_parts(struct spool *s, const struct index_entry *e,
                      struct buf *record, uint32_t *at, struct err *err)
{
    struct spool_part *parts = NULL;
    size_t count = 0;
    int code = spool_parts(s, e->slot, e->at, &parts, &count, err);

    for (size_t i = 0; code == 0 && i < count; i++) {
        struct spool_record r;
        buf_clear(record);
        code =
            spool_read_record(s, parts[i].slot, parts[i].at, record, &r, err);
        if (code == 0) {
            r.prev_slot = i > 0 ? s->active : SPOOL_NONE;
            r.prev_at = i > 0 ? *at : 0;
            code = append(s, &r, record->data + SPOOL_RECORD, at, err);
        }
        if (code == 0) {
            spool_hold(s, s->active,
                       spool_part_weight(&parts[i], e->stored_size));
        }
    }
    free(parts);
    return code;
}

/* *@at receives the place of the copy. */
static int copy_object(struct spool *s, const struct index_entry *e,
                       struct origin *last, uint32_t *at, struct err *err)
{
    struct index_entry copy = *e;
    struct buf record = {0};
    struct spool_record r;
    uint32_t before = 0;
    int code = e->parts ? copy_parts(s, e, &record, &before, err)
                        : copy_origin(s, e->id, last, err);

    if (code == 0) {
        buf_clear(&record);
        code = spool_read_record(s, e->slot, e->at, &record, &r, err);
    }
    if (code == 0) {
        r.flags |= SPOOL_FLAG_MOVED;
        r.prev_slot = s->active;
        r.prev_at = e->parts ? before : last->at;
        code = append(s, &r, record.data + SPOOL_RECORD, &copy.at, err);
    }
    if (code == 0) {
        *at = copy.at;
        spool_hold(s, s->active, spool_weight(e));
        spool_footer_add(s, &copy);
    }
    buf_free(&record);
    return code;
}

int spool_move(struct spool *s, const struct spool_move *m, struct err *err)
{
    uint32_t *places = mem_calloc(m->count, sizeof places[0]);
    uint32_t slot = s->active;
    struct origin last = {0};
    int code = 0;

    CHECK(s->slots[slot].live == 0 && s->pending_count == 0);
    for (size_t i = 0; code == 0 && i < m->count; i++) {
        code = copy_object(s, spool_index_get(s->index, m->ids[i]), &last,
                           &places[i], err);
    }
    if (code == 0) {
        code = spool_commit(s, err);
    }
    for (size_t i = 0; code == 0 && i < m->count; i++) {
        struct index_entry *e = spool_index_get(s->index, m->ids[i]);
        spool_release_object(s, e, s->slots);
        e->slot = (uint16_t)slot;
        e->at = places[i];
    }
    if (code != 0) { /* the originals stay, and the new segment is free */
        s->slots[slot].live = 0;
        s->slots[slot].weight = 0;
        spool_leave_segment(s);
    }
    s->hopeless = 0;
    free(places);
    return code;
}
