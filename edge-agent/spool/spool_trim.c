#include "edge-agent/spool/spool_trim.h"

#include "base/check.h"
#include "base/number.h"
#include "edge-agent/spool/spool_state.h"

/* While an object is held, a start may look for the parts of younger ones that
 * were delivered, and would call them damaged if their segments were gone. */
static bool is_empty(const struct spool *s)
{
    if (spool_index_count(s->index) > 0 || s->promised > 0) {
        return false;
    }
    for (uint32_t i = 0; i < s->slot_count; i++) {
        if (s->slots[i].live > 0 || s->slots[i].awaited > 0) {
            return false;
        }
    }
    return true;
}

/* Afterwards neither slot of the cursor makes a start miss a segment. */
static int release_segments(struct spool *s, struct err *err)
{
    int code = spool_end_segment(s, err);

    if (code != 0) {
        return code;
    }
    code = spool_witness_save(s, err);
    for (int i = 0; i < 2 && code == 0; i++) {
        s->cursor.sequence = 0;
        s->cursor_moved = true;
        code = spool_save(s, err);
    }
    return code;
}

static int shrink_to(struct spool *s, uint32_t count, struct err *err)
{
    int code = release_segments(s, err);

    while (code == 0 && s->slot_count > count) {
        uint32_t last = s->slot_count - 1;

        CHECK(s->slots[last].live == 0 && !s->cursor_moved);
        spool_read_forget(s, last);
        code = s->disk.remove(s->disk.data, last, err);
        if (code == 0) {
            s->slot_count = last;
        }
    }
    if (code != 0) {
        return code;
    }
    return s->disk.sync_dir(s->disk.data, err);
}

int spool_trim(struct spool *s, uint64_t now_ms, struct err *err)
{
    /* The margin spares the flash where the backlog varies from day to day. */
    uint32_t kept = (uint32_t)larger_u64(2 * (uint64_t)s->peak_slots,
                                         SPOOL_BYTES_MIN / s->segment);
    bool first = s->trim_due_ms == 0;

    if (!first && (now_ms < s->trim_due_ms || !is_empty(s))) {
        return 0;
    }
    s->trim_due_ms = now_ms + SPOOL_TRIM_MS;
    s->peak_slots = spool_slots_used(s);
    kept = kept < s->slot_max ? kept : s->slot_max; /* it may be lower now */
    if (first || s->slot_count <= kept) {
        return 0;
    }
    return shrink_to(s, kept, err);
}
