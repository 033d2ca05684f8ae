/* spool_segment.c: finds a file for the next segment, and begins it there. */
#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "base/mem.h"
#include "base/number.h"
#include "base/rng.h"
#include "edge-agent/spool/spool_state.h"

#define ZEROING (64U * 1024) /* bytes of one write */

int spool_zero(struct spool *s, int file, uint64_t from, uint64_t to,
               struct err *err)
{
    uint8_t *zeros = mem_calloc(1, ZEROING);
    int code = 0;

    for (uint64_t at = from; at < to && code == 0;) {
        size_t len = to - at < ZEROING ? (size_t)(to - at) : ZEROING;
        code = s->disk.write(s->disk.data, file, at, zeros, len, err);
        at += len;
        s->cursor.flash_bytes += len;
    }
    free(zeros);
    if (code == 0) {
        code = s->disk.sync(s->disk.data, file, err);
    }
    if (code == 0) {
        code = s->disk.sync_dir(s->disk.data, err);
    }
    return code;
}

void spool_distrust(struct spool *s, uint32_t slot)
{
    if (s->slots[slot].failures < UINT8_MAX) {
        s->slots[slot].failures++;
    }
}

/* A stream may still read an object that has left. Its segments are reused
 * last, but they do count as room: a slow reader must not cost an object. */
static unsigned reluctance(const struct spool_slot *slot)
{
    return 2u * slot->failures + (slot->awaited > 0);
}

/* If the oldest segment is reused first, the ids on the disk have no gap. A
 * start without a cursor can then repeat them all (spool_start.c). */
static bool suits_better(const struct spool *s, const struct spool_slot *a,
                         const struct spool_slot *b)
{
    if (reluctance(a) != reluctance(b)) {
        return reluctance(a) < reluctance(b);
    }
    return spool_fears_repeats(s) && a->sequence < b->sequence;
}

/* Returns the first of the free slots that suit best. */
static uint32_t free_slot(const struct spool *s)
{
    uint32_t best = SPOOL_NONE;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (s->slots[i].live == 0 && i != s->active &&
            (best == SPOOL_NONE ||
             suits_better(s, &s->slots[i], &s->slots[best]))) {
            best = i;
        }
    }
    return best;
}

/* Open the file of @slot, whole. */
static int prepare_slot(struct spool *s, uint32_t slot, int *out,
                        struct err *err)
{
    uint64_t size;
    int file;
    int code = s->disk.open(s->disk.data, slot, true, &file, err);

    if (code != 0) {
        return code;
    }
    code = s->disk.size(s->disk.data, file, &size, err);
    if (code == 0 && (size < s->segment || s->name_unsynced)) {
        code = spool_zero(s, file, size, s->segment, err);
        s->name_unsynced = code != 0;
    }
    if (code != 0) {
        s->disk.close(s->disk.data, file);
        return err_wrap(err, code, "segment %u", slot);
    }
    *out = file;
    return 0;
}

/* Makes one more segment file, which is free. */
static int grow(struct spool *s, struct err *err)
{
    int file;
    int code;

    if (spool_slots_on_disk(s) == 0) {
        return err_set(err, ERR_FULL, "the disk is full");
    }
    code = prepare_slot(s, s->slot_count, &file, err);
    if (code == 0) {
        s->disk.close(s->disk.data, file);
        s->slots =
            mem_realloc(s->slots, (s->slot_count + 1) * sizeof s->slots[0]);
        s->slots[s->slot_count++] = (struct spool_slot){0};
    }
    return code;
}

/* A spool that filled up under other rules has no segment to move objects into.
 * Returns a free slot beyond the bound, or SPOOL_NONE. The spool grows by at
 * most one file for this, however often it is started. */
static uint32_t borrow_slot(struct spool *s)
{
    s->hopeless = 0;
    if (s->slot_count == s->slot_max) {
        (void)grow(s, NULL);
    }
    return free_slot(s);
}

/* Finds a slot to write to: one that holds nothing, a new one, or by shedding.
 * Lowers *@slots_max if the disk is fuller than the bound. */
static int find_slot(struct spool *s, uint8_t class_id, uint32_t *slots_max,
                     uint32_t *slot, struct err *err)
{
    /* Nothing is shed for a record that cannot be written anyway. */
    int code = s->unwritable ? spool_save(s, err) : 0;
    bool may_borrow = !s->planned;

    while (code == 0) {
        enum spool_shed shed;
        /* Above a bound that was lowered, only shedding gives room. So the
         * spool shrinks by deliveries, and not by its losses. */
        bool over = s->slot_count > s->slot_max && s->shed_slots == 0 &&
                    spool_slots_used(s) >= s->slot_max;
        *slot = over ? SPOOL_NONE : free_slot(s);
        if (*slot != SPOOL_NONE && reluctance(&s->slots[*slot]) > 0 &&
            s->slot_count < *slots_max && grow(s, NULL) == 0) {
            *slot = s->slot_count - 1;
        }
        if (*slot != SPOOL_NONE) {
            return 0;
        }
        if (s->slot_count < *slots_max) {
            code = grow(s, err);
            if (code == ERR_FULL) {
                *slots_max = s->slot_count;
                code = 0;
            }
            continue;
        }
        shed = spool_shed_segment(s, class_id, may_borrow);
        if (shed == SHED_NONE) {
            return err_set(err, ERR_FULL, "the spool is full");
        }
        if (shed == SHED_MOVE_FIRST && (*slot = borrow_slot(s)) != SPOOL_NONE) {
            return 0;
        }
        may_borrow &= shed == SHED_SOME;
    }
    return code;
}

/* Objects can be saved from shedding only while a segment is free, so a disk
 * that fills up must be noticed one segment early. */
static bool must_look_ahead(const struct spool *s)
{
    unsigned classes = 0;

    for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
        classes += spool_index_class_count(s->index, c) > 0;
    }
    return classes > 1 && s->rules.when_full != SPOOL_REFUSE &&
           spool_slots_used(s) + 1 == s->slot_count;
}

/* A start finds the last sequence by the heads, so a damaged head can make one
 * come again. The old footer in @file must not pass for the new segment's. */
static void skip_used_sequence(struct spool *s, int file)
{
    uint8_t trailer[SPOOL_TRAILER];
    uint32_t count;

    if (s->disk.read(s->disk.data, file, s->segment - SPOOL_TRAILER, trailer,
                     sizeof trailer, NULL) == 0 &&
        spool_trailer_peek(trailer, s->sequence + 1, &count)) {
        s->sequence++;
    }
}

static int take_slot(struct spool *s, uint8_t class_id, uint32_t *slots_max,
                     uint32_t *slot, int *file, struct err *err)
{
    int code = find_slot(s, class_id, slots_max, slot, err);

    if (code != 0) {
        return code;
    }
    if (s->slot_count < *slots_max && must_look_ahead(s) &&
        grow(s, NULL) == ERR_FULL) {
        *slots_max = s->slot_count;
    }
    code = prepare_slot(s, *slot, file, err);
    if (code != 0) {
        if (code == ERR_IO) {
            spool_distrust(s, *slot);
        }
        return code;
    }
    skip_used_sequence(s, *file);
    if (s->cursor.sequence != 0 &&
        s->cursor.sequence == s->slots[*slot].sequence) {
        s->cursor.sequence = 0; /* a start must not miss it */
        s->cursor_moved = true;
    }
    s->cursor.sequence_max = s->sequence + 1;
    s->cursor_moved |= s->options.stores_repeats;
    s->slots_agree = false;
    /* Invariant 3: what stood there must be known to be done. */
    code = spool_save(s, err);
    if (code != 0) {
        s->disk.close(s->disk.data, *file);
        return code;
    }
    CHECK(s->slots[*slot].live == 0 && !s->cursor_moved);
    return 0;
}

/* Sharing blocks costs one more write for each block that fills up, so it waits
 * until room is getting scarce. With half segments it is scarce from the start.
 */
static uint8_t choose_features(const struct spool *s, uint32_t slots_max)
{
    unsigned features = s->uses_lanes ? SPOOL_FEATURE_LANES : 0;

    if (s->segment < SPOOL_SEGMENT) {
        features |= SPOOL_FEATURE_HALF | SPOOL_FEATURE_TAILS;
    } else if (2 * spool_slots_used(s) >= slots_max) {
        features |= SPOOL_FEATURE_TAILS;
    }
    return (uint8_t)features;
}

int spool_open_segment(struct spool *s, size_t need, uint8_t class_id,
                       struct err *err)
{
    uint8_t header[SPOOL_HEADER_MAX];
    size_t header_len = 0;
    struct spool_head head;
    struct spool_move move;
    uint32_t slot = SPOOL_NONE, slots_max = s->slot_max, used;
    bool above;
    int file;
    int code = take_slot(s, class_id, &slots_max, &slot, &file, err);

    if (code != 0) {
        return code;
    }
    if (s->options.new_segment != NULL) {
        code = s->options.new_segment(s->options.arg, s->sequence + 1, header,
                                      &header_len, err);
        if (code != 0) {
            s->disk.close(s->disk.data, file);
            return code;
        }
    }
    CHECK(header_len <= sizeof header);
    s->features = choose_features(s, slots_max);
    spool_plan_move(s, slots_max, need, &move);
    s->planned = true;
    spool_read_forget(s, slot);
    head.moved = move.count > 0;
    head.features = s->features;
    head.sequence = ++s->sequence;
    rng_bytes(&head.salt, sizeof head.salt);
    head.header = header;
    head.header_len = (uint16_t)header_len;
    spool_head_write(&head, s->round);
    s->round_len = (uint32_t)spool_head_size(header_len);
    s->slots[slot] = (struct spool_slot){.sequence = head.sequence,
                                         .salt = head.salt,
                                         .awaited = s->slots[slot].awaited,
                                         .moved = head.moved,
                                         .failures = s->slots[slot].failures};
    s->active = slot;
    used = spool_slots_used(s);
    above = s->shed_slots > 0 && used > s->slot_max;
    s->shed_slots -= s->shed_slots > 0;
    s->peak_slots = (uint32_t)larger_u64(s->peak_slots, used);
    s->file = file;
    s->at = 0;
    s->entry_count = 0;
    code = head.moved ? spool_move(s, &move, err) : 0;
    /* Shedding has paid for what the move frees, so find_slot may use it. */
    s->shed_slots += above ? used - spool_slots_used(s) : 0;
    free(move.ids);
    return code;
}
