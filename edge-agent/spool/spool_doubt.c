#include "edge-agent/spool/spool_doubt.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/decimal.h"
#include "base/err.h"
#include "base/log.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/spool/spool_state.h"

/* A bound on memory: four times what a cluster lets a device be ahead. */
#define IDS_MAX ((uint64_t)1 << 22)
/* A start skips fewer ids than this. */
#define IDS_SKIPPED_MAX (6 * (SPOOL_SEGMENT / SPOOL_RECORD))

/* ---- hidden ids ---- */

void spool_doubt_mark(struct spool *s, uint64_t id, bool seen)
{
    struct spool_doubt *d = &s->doubt;

    if (id >= d->first && id < d->end) {
        uint8_t *byte = &d->seen[(id - d->first) / 8];
        unsigned bit = 1u << (id - d->first) % 8;

        *byte = (uint8_t)(seen ? *byte | bit : *byte & ~bit);
    }
}

bool spool_is_hidden(const struct spool *s, uint64_t id)
{
    const struct spool_doubt *d = &s->doubt;

    return id >= d->first && id < d->end &&
           (d->seen[(id - d->first) / 8] >> (id - d->first) % 8 & 1) == 0;
}

uint64_t spool_hidden_after(const struct spool *s, uint64_t id)
{
    for (id = larger_u64(id + 1, s->doubt.first); id < s->doubt.end; id++) {
        if (spool_is_hidden(s, id)) {
            return id;
        }
    }
    return UINT64_MAX;
}

uint64_t spool_hidden_end(const struct spool *s)
{
    const struct spool_doubt *d = &s->doubt;
    uint64_t end = smaller_u64(d->end, s->next_id);

    while (end > d->first && !spool_is_hidden(s, end - 1)) {
        end--;
    }
    /* Nothing is known of the ids that are too old for the bits. */
    return end > s->cursor.done + 1 ? end : 0;
}

void spool_doubt_prepare(struct spool *s)
{
    struct spool_doubt *d = &s->doubt;
    const struct index_entry *e;
    uint32_t step = 0;

    CHECK(d->seen == NULL);
    d->first =
        s->next_id - smaller_u64(s->next_id - s->cursor.done - 1, IDS_MAX);
    d->end = s->next_id + IDS_SKIPPED_MAX;
    d->seen = mem_calloc((size_t)(d->end - d->first) / 8 + 1, 1);
    while ((e = spool_index_walk(s->index, &step)) != NULL) {
        spool_doubt_mark(s, e->id, true);
    }
}

/* ---- flawed segments ---- */

uint64_t spool_missing_count(const struct spool *s)
{
    return larger_u64(s->doubt.missing, s->cursor.hides_newest);
}

uint64_t spool_unreadable_count(const struct spool *s)
{
    return spool_missing_count(s) + s->misread_count;
}

/* Returns a number that tells one set of flaws from another; 0 for none. */
static uint16_t mark_of_flaws(const struct spool *s)
{
    uint32_t mark = 0;

    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (s->slots[i].flawed) {
            mark =
                (uint32_t)((mark * 31 + i + s->doubt.missing) % UINT16_MAX) + 1;
        }
    }
    return (uint16_t)mark;
}

static void end_doubt(struct spool *s)
{
    uint64_t lost = spool_missing_count(s);

    /* The hidden objects leave, whatever their classes. A later start may be
     * able to read them, so the cursor or its list must tell of that. */
    if (mark_of_flaws(s) != 0 && spool_hidden_after(s, 0) != UINT64_MAX) {
        for (uint8_t c = 0; c < SPOOL_CLASSES; c++) {
            s->newest_left[c] = larger_u64(s->newest_left[c], s->doubt.end - 1);
            s->newest_given_up[c] = s->newest_left[c];
        }
        s->lost_some = true;
        s->slots_agree = false;
        s->unsaved.given_up = s->doubt.first;
        memset(s->unsaved.hashes, 0xff, sizeof s->unsaved.hashes);
    }
    for (uint32_t i = 0; i < s->slot_count; i++) {
        struct spool_slot *slot = &s->slots[i];

        if (slot->pinned) {
            spool_release(slot, SPOOL_SEGMENT);
        }
        slot->flawed = slot->pinned = false;
    }
    if (lost > 0) {
        s->cursor.damaged_objects += lost;
        s->found_damaged += lost;
        log_line(LOG_ERROR,
                 "objects are missing: a segment was lost or damaged", "count",
                 DECIMAL(lost), NULL);
    }
    if (s->cursor.hides_newest) {
        s->cursor.sequence = 0; /* or the next start would miss it again */
    }
    free(s->doubt.seen);
    s->doubt = (struct spool_doubt){0};
    s->cursor.flaw_readings = s->cursor.hides_newest = false;
    s->cursor_moved = true;
    s->hopeless = 0;
}

/* Ends the doubt if no segment can give anything more, or has failed too often.
 */
static void judge_doubt(struct spool *s)
{
    if (mark_of_flaws(s) == 0 || spool_hidden_after(s, 0) == UINT64_MAX ||
        s->cursor.flaw_readings >= SPOOL_READINGS || s->options.look_only) {
        end_doubt(s);
    }
}

void spool_doubt_begin(struct spool *s)
{
    struct spool_cursor *c = &s->cursor;
    uint16_t mark = mark_of_flaws(s);

    s->doubt.end = smaller_u64(s->doubt.end, s->next_id);
    c->flaw_readings =
        mark == c->flaw_mark ? (uint8_t)(c->flaw_readings + 1) : 1;
    c->flaw_mark = mark;
    judge_doubt(s);
    c->hidden_end = larger_u64(c->hidden_end, spool_hidden_end(s));
    s->misread_before = c->misread_id;
    s->misreads_before = c->misreads;
    if (c->misread_id <= c->done) {
        c->misread_id = c->misreads = 0;
    }
    if (spool_missing_count(s) == 0) {
        return;
    }
    for (uint32_t i = 0; i < s->slot_count; i++) {
        s->slots[i].pinned = s->slots[i].flawed;
        if (s->slots[i].pinned) {
            spool_hold(s, i, SPOOL_SEGMENT);
        }
    }
    log_line(LOG_ERROR,
             "objects in the spool cannot be read; trying again later", "count",
             DECIMAL(spool_missing_count(s)), NULL);
}

bool spool_read_again(struct spool *s)
{
    bool any = s->doubt.seen != nullptr || s->notes.unread;

    if (s->notes.unread) {
        spool_drop_overtaken(s, true);
    }
    if (s->doubt.seen != nullptr) {
        spool_scan_again(s);
        judge_doubt(s);
    }
    return any;
}

/* Returns true if the disk takes the cursor. If it does not, the whole card may
 * be away for a while, and a failed read tells nothing about one block. */
static bool disk_works(struct spool *s)
{
    s->cursor_moved = true;
    return spool_save(s, NULL) == 0;
}

bool spool_doubt_tick(struct spool *s, uint64_t now_ms)
{
    bool first = s->again_ms == 0;
    struct index_entry *e;
    uint32_t step = 0;

    if (!first && now_ms < s->again_ms) {
        return false;
    }
    s->again_ms = now_ms + SPOOL_AGAIN_MS;
    if (first) {
        return false;
    }
    s->cursor_failures[0] = s->cursor_failures[1] = 0;
    spool_recount(s);
    while (s->misread_count > 0 &&
           (e = spool_index_walk(s->index, &step)) != NULL) {
        e->resting = e->resting && (e->misreads == 0 || e->stranded);
        e->counted = false;
    }
    if (s->doubt.seen != NULL && disk_works(s)) {
        s->cursor.flaw_readings++;
    }
    return spool_read_again(s) || s->misread_count > 0;
}

/* ---- misread objects ---- */

/* Drops the files that were read last from the cache. Returns true if that of
 * @e does not exist. */
static bool is_gone(struct spool *s, const struct index_entry *e)
{
    spool_read_afresh(s, s->read_slot);
    spool_read_afresh(s, s->active);
    return spool_read_afresh(s, e->slot) == ERR_CORRUPT;
}

bool spool_misread(struct spool *s, uint64_t id)
{
    struct index_entry *e = spool_index_get(s->index, id);
    struct spool_cursor *c = &s->cursor;

    CHECK(e != NULL);
    if (e->class_id != SPOOL_REFERENCE_CLASS && is_gone(s, e)) {
        return true;
    }
    if (e->counted) {
        return false;
    }
    e->counted = true;
    /* The cursor has room for one count. Older objects share it, because the
     * sound ones among them were delivered when that one failed. */
    if (e->misreads == 0) {
        s->misread_count++;
        e->misreads = id <= s->misread_before ? s->misreads_before : 0;
        e->misreads++;
    } else if (disk_works(s)) {
        e->misreads++;
    }
    if (e->misreads >= SPOOL_READINGS) {
        return true;
    }
    if (e->misreads > c->misreads ||
        (e->misreads == c->misreads && id > c->misread_id)) {
        c->misreads = e->misreads;
        c->misread_id = id;
        s->cursor_moved = true;
    }
    return false;
}
