#include "edge-agent/spool/spool_lane.h"

#include "base/check.h"
#include "edge-agent/spool/spool_state.h"

void spool_lane_count(struct spool *s, const struct index_entry *e, int change)
{
    if (e->lane != 0 && e->lane < SPOOL_LANES) {
        s->lanes[e->lane].pieces += (uint32_t)change;
    }
}

int spool_lanes_begin(struct spool *s, struct err *err)
{
    s->uses_lanes = true;
    return s->features == 0 ? spool_end_segment(s, err) : 0;
}

uint8_t spool_lane_open(struct spool *s)
{
    for (uint8_t n = 1; n < SPOOL_LANES; n++) {
        /* A whole would replace the hidden pieces of its lane, too. Those are
         * in the lanes that are usually taken first. */
        uint8_t i = s->doubt.seen != NULL ? (uint8_t)(SPOOL_LANES - n) : n;
        struct spool_lane *l = &s->lanes[i];
        if (!l->open && l->pieces == 0 && l->void_id <= s->cursor.done) {
            *l = (struct spool_lane){
                .open = true, .first_id = s->next_id, .failures = s->failures};
            return i;
        }
    }
    return 0;
}

bool spool_lane_intact(const struct spool *s, uint8_t lane)
{
    return s->lanes[lane].failures == s->failures;
}

/* The whole may be on the disk, but must never count. Its pieces are delivered
 * only after a cursor that says so. */
static void make_void(struct spool *s, uint8_t lane, uint64_t whole_id)
{
    s->lanes[lane].void_id = whole_id;
    s->cursor_moved = s->gave_up = true;
}

/* Returns true if the whole has replaced the pieces on the disk. */
static bool commit_whole(struct spool *s, uint8_t lane, uint64_t whole_id)
{
    uint64_t before = s->cursor.lane_done[lane];
    int code = spool_commit(s, NULL);

    if (code == 0) {
        s->cursor.lane_done[lane] = whole_id;
        s->cursor_moved = true;
        s->replaced = s->lanes[lane].pieces;
        code = spool_save(s, NULL);
        s->replaced = 0;
    }
    if (code != 0) {
        s->cursor.lane_done[lane] = before;
        make_void(s, lane, whole_id);
    }
    return code == 0;
}

void spool_lane_close(struct spool *s, uint8_t lane, uint64_t whole_id)
{
    struct spool_lane *l = &s->lanes[lane];
    uint64_t id = l->first_id - 1;
    bool replaced;

    CHECK(l->open && (whole_id == 0 || (whole_id + 1 == s->next_id &&
                                        spool_lane_intact(s, lane))));
    replaced = whole_id != 0 && commit_whole(s, lane, whole_id);
    l->open = false;
    for (struct index_entry *e;
         (e = spool_index_after(s->index, id)) != NULL;) {
        id = e->id;
        if (e->lane % SPOOL_LANES != lane) {
            continue;
        }
        if ((id == whole_id) != replaced) {
            spool_drop(s, id, SPOOL_REPLACED);
            continue;
        }
        e->withheld = false;
        s->cursor.accepted_objects++;
        s->cursor.accepted_bytes += e->stored_size;
    }
    s->released = true;
}

bool spool_lane_released(struct spool *s)
{
    bool released = s->released;

    s->released = false;
    return released;
}

void spool_lanes_recover(struct spool *s)
{
    const struct index_entry *e;
    uint32_t step = 0;

    while ((e = spool_index_walk(s->index, &step)) != NULL) {
        if (e->lane >= SPOOL_WHOLE && e->id >= s->cursor.next_id &&
            spool_is_sound(s, e)) {
            s->cursor.lane_done[e->lane - SPOOL_WHOLE] = e->id;
            s->gave_up = true;
        }
    }
}

bool spool_lane_adopt(struct spool *s, const struct index_entry *e)
{
    uint8_t lane = e->lane % SPOOL_LANES;
    bool later = e->id > s->cursor.lane_done[lane];

    if (e->lane >= SPOOL_WHOLE) {
        if (later) {
            make_void(s, lane, e->id);
        }
        return !later;
    }
    spool_lane_count(s, e, later ? 1 : 0);
    return later;
}
