/* spool_hold.c: counts the records that keep each segment in use.
 *
 * Only the disk knows where the parts of an object stand. If an object leaves
 * while its chain of parts cannot be read, its segments are overcounted. They
 * are then counted anew, from the objects that remain.
 */
#include <stdlib.h>

#include "base/check.h"
#include "base/mem.h"
#include "edge-agent/spool/spool_state.h"

static void hold(struct spool_slot *slot, uint64_t weight)
{
    slot->live++;
    slot->weight += weight;
}

void spool_hold(struct spool *s, uint32_t slot, uint64_t weight)
{
    hold(&s->slots[slot], weight);
    s->hopeless = 0;
}

void spool_release(struct spool_slot *slot, uint64_t weight)
{
    CHECK(slot->live > 0);
    slot->live--;
    /* The length of a part is read from the disk, which may have damaged it. */
    slot->weight -=
        slot->live > 0 && weight < slot->weight ? weight : slot->weight;
}

/* Calls @visit for each record of an object. Returns false if that left out the
 * parts, because their chain cannot be read. */
static bool visit_records(struct spool *s, const struct index_entry *e,
                          struct spool_slot *slots,
                          void (*visit)(struct spool_slot *, uint64_t weight))
{
    struct spool_part *parts = NULL;
    size_t count = 0;
    bool complete =
        !e->parts || spool_parts(s, e->slot, e->at, &parts, &count, NULL) == 0;

    for (size_t i = 0; i < count; i++) {
        visit(&slots[parts[i].slot],
              spool_part_weight(&parts[i], e->stored_size));
    }
    free(parts);
    visit(&slots[e->slot], spool_weight(e));
    return complete;
}

void spool_release_object(struct spool *s, const struct index_entry *e,
                          struct spool_slot *slots)
{
    if (!visit_records(s, e, slots, spool_release) && slots == s->slots) {
        s->overcounted = true;
    }
}

/* Returns false if the parts of an object cannot be found. */
static bool hold_objects(struct spool *s, struct spool_slot *slots)
{
    const struct index_entry *e;
    uint32_t step = 0;

    for (size_t i = 0; i < s->pending_count; i++) {
        if (s->pending[i].parts) { /* its last record is not on the disk yet */
            return false;
        }
        hold(&slots[s->pending[i].slot], spool_weight(&s->pending[i]));
    }
    while ((e = spool_index_walk(s->index, &step)) != NULL) {
        if (e->class_id != SPOOL_REFERENCE_CLASS &&
            !visit_records(s, e, slots, hold)) {
            return false;
        }
    }
    return true;
}

void spool_recount(struct spool *s)
{
    struct spool_slot *slots;

    if (!s->overcounted) {
        return;
    }
    slots = mem_calloc(s->slot_count + 1, sizeof slots[0]);
    s->overcounted = !hold_objects(s, slots);
    for (uint32_t i = 0; !s->overcounted && i < s->slot_count; i++) {
        struct spool_slot *slot = &s->slots[i];
        uint32_t immovable = slot->open_parts + slot->pinned;

        slot->live = slots[i].live + immovable;
        slot->weight = slots[i].weight + (uint64_t)immovable * SPOOL_SEGMENT;
    }
    s->hopeless = 0;
    free(slots);
}
