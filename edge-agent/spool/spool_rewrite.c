#include "edge-agent/spool/spool_rewrite.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "edge-agent/spool/spool_state.h"

static void release(struct spool_slot *slot, const struct spool_part *part)
{
    CHECK(slot->open_parts > 0);
    slot->open_parts--;
    spool_release(slot, spool_part_weight(part, UINT64_MAX));
}

void spool_rewrite_release(struct spool *s, struct spool_upload *u,
                           uint32_t end)
{
    CHECK(end <= u->count);
    for (; u->released < end; u->released++) {
        const struct spool_part *part = &u->parts[u->released];

        release(&s->slots[part->slot], part);
        s->hopeless = 0;
    }
}

uint64_t spool_rewrite_lead(const struct spool *s,
                            const struct spool_upload *const *uploads,
                            size_t count)
{
    struct spool_slot *slots =
        mem_dup(s->slots, s->slot_count * sizeof slots[0]);
    uint64_t payload = spool_object_max(s) / s->slot_max;
    uint64_t written = 0, freed = 0, lead = 0, spare = 0;

    for (size_t i = 0; i < count; i++) {
        for (uint32_t n = uploads[i]->released; n < uploads[i]->count; n++) {
            const struct spool_part *part = &uploads[i]->parts[n];
            struct spool_slot *slot = &slots[part->slot];

            written += part->len;
            lead = larger_u64(lead, written - smaller_u64(written, freed));
            release(slot, part);
            if (part->slot == s->active || slot->open_parts > 0 ||
                slot->weight > s->segment / 2) {
                continue;
            }
            /* Other objects must move out first, into a spare segment. */
            spare = slot->live > 0 ? payload : spare;
            freed += payload - slot->weight;
        }
    }
    free(slots);
    return lead + spare;
}

uint64_t spool_rewrite_age(const struct spool *s, const struct spool_upload *u)
{
    return u->released < u->count
               ? s->slots[u->parts[u->released].slot].sequence
               : UINT64_MAX;
}

/* The extra block is for the padding of a round that is written first. */
static bool fits_segment(const struct spool *s, size_t len)
{
    return s->at + s->round_len + spool_record_size(0, 0, len) + SPOOL_BLOCK +
               spool_end_room(s, s->entry_count + 1) <=
           s->segment;
}

int spool_rewrite_copy(struct spool *s, struct spool_upload *from,
                       struct spool_upload *to, uint8_t class_id,
                       struct err *err)
{
    struct buf part = {0};
    uint8_t *payload;
    int code;

    CHECK(from->released < from->count && to->count == from->released);
    do {
        buf_clear(&part);
        code = spool_part_read(s, from, from->released, &part, err);
        if (code == 0) {
            code = spool_part_begin(s, to, part.len, class_id, &payload, err);
        }
        if (code != 0) {
            break;
        }
        memcpy(payload, part.data, part.len);
        spool_part_end(s, to);
        spool_rewrite_release(s, from, to->count);
    } while (to->count < from->count &&
             fits_segment(s, from->parts[to->count].len));
    buf_free(&part);
    return code;
}
