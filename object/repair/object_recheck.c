#include "object/repair/object_recheck.h"

#include <stdlib.h>
#include <sys/param.h>

#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "node/shard_wire.h"
#include "object/object_handoff.h"
#include "object/object_internal.h"

/* No drive is replaced during a put that is as brief as this. */
#define BRIEF_MS 1000

/* What the homes of a run's shards have said. The masks are of slots. */
struct inventory {
    uint32_t away;   /* their drives have not answered */
    uint32_t *found; /* for each chunk */
};

uint64_t object_doubted_ms(const struct object_store *s)
{
    return object_mend_is_absent(s) ? UINT64_MAX : atomic_load(&s->doubted_ms);
}

bool object_is_unwatched(const struct object_store *s, const struct manifest *m)
{
    return object_mend_is_absent(s) &&
           clock_real_ms() > (m->id_hi >> 16) + BRIEF_MS;
}

/* Notes the shards of the run that @drive has in @slots. Their keys are
 * consecutive, so a listing saves a round trip for each. */
static int list_run(struct object_store *s, const struct manifest *m,
                    uint16_t drive, uint32_t slots, uint32_t *found)
{
    uint16_t max = (uint16_t)MIN(m->count * GEOMETRY_SLOTS_MAX, SHARD_LIST_MAX);
    struct shard_info *shards = mem_calloc(max, sizeof *shards);
    struct shard_key after = {m->id_hi - (m->id_lo == 0), m->id_lo - 1,
                              UINT8_MAX};
    struct shard_page page = {.end = false};
    int rc = 0;

    while (rc == 0 && !page.end) {
        rc = peers_list(s->options.peers, drive, SHARD_ANY_GROUP, &after,
                        shards, max, &page, NULL);
        for (size_t i = 0; rc == 0 && i < page.count; i++) {
            const struct shard_key *key = &shards[i].key;
            uint64_t chunk = key->lo - m->id_lo;
            if (key->hi != m->id_hi || chunk >= m->count) {
                page.end = true;
            } else if (key->slot < GEOMETRY_SLOTS_MAX && !shards[i].damaged) {
                found[chunk] |= 1u << key->slot & slots;
            }
        }
        after = page.last;
    }
    free(shards);
    return rc;
}

static struct inventory take_inventory(struct object_store *s,
                                       const struct manifest *m)
{
    struct inventory all = {.found = mem_calloc(m->count, sizeof *all.found)};
    uint32_t unasked = (1u << (m->policy.k + m->policy.m)) - 1;

    while (unasked != 0) {
        unsigned first = (unsigned)__builtin_ctz(unasked);
        uint16_t drive = object_group_drive(s, m->group, first);
        uint32_t slots = 1u << first;
        for (unsigned slot = first + 1; slot < GEOMETRY_SLOTS_MAX; slot++) {
            slots |= (uint32_t)(object_group_drive(s, m->group, slot) == drive)
                     << slot;
        }
        unasked &= ~slots;
        if (peers_state(s->options.peers, drive) == PEER_UNKNOWN) {
            continue; /* it was removed, and its shards with it */
        }
        if (!object_drive_answers(s, drive, PULSE_READ) ||
            list_run(s, m, drive, slots, all.found) != 0) {
            all.away |= slots;
        }
    }
    return all;
}

/* Returns true if the shards in @present, with any strays, yield the chunk. */
static bool can_rebuild(struct object_store *s, const struct chunk_ref *chunk,
                        uint32_t present)
{
    uint32_t missing = shape_slots(&chunk->shape) & ~present;

    for (; missing != 0 && !spread_decodes(&chunk->shape, present);
         missing &= missing - 1) {
        unsigned slot = (unsigned)__builtin_ctz(missing);
        struct shard_key key = chunk_key(chunk, slot);
        uint16_t home = object_drive(s, chunk, slot);
        /* A stray may have gone home since the listing. */
        if (object_has_good_shard(s, object_find_stray(s, &key, home), &key) ||
            object_has_good_shard(s, home, &key)) {
            present |= 1u << slot;
        }
    }
    return spread_decodes(&chunk->shape, present);
}

static void repair(struct object_store *s, const struct chunk_ref *chunk,
                   uint32_t missing, uint64_t until_ms)
{
    for (; missing != 0; missing &= missing - 1) {
        unsigned slot = (unsigned)__builtin_ctz(missing);
        if (clock_mono_ms() >= until_ms ||
            !object_drive_is_well(s, object_drive(s, chunk, slot)) ||
            object_repair_shard(s, chunk, slot, NULL) != 0) {
            object_repair_queue(s, chunk, 1u << slot);
        }
    }
}

int object_recheck(struct object_store *s, const struct manifest *m,
                   uint64_t repair_until_ms, struct err *err)
{
    struct inventory all = take_inventory(s, m);
    int rc = 0;

    for (uint32_t i = 0; i < m->count && rc == 0; i++) {
        struct chunk_ref chunk = object_chunk_ref(m, i);
        uint32_t slots = shape_slots(&chunk.shape);
        uint32_t present = (all.found[i] | all.away) & slots;
        if (object_repair_is_unsolved(s, &chunk)) {
            rc = err_set(err, ERR_UNAVAILABLE,
                         "its shards no longer match its checksum");
        } else if (can_rebuild(s, &chunk, present)) {
            repair(s, &chunk, slots & ~present, repair_until_ms);
        } else {
            rc =
                err_set(err, ERR_UNAVAILABLE,
                        "too many of its shards are damaged, or were on drives "
                        "that have been replaced or removed during the upload");
        }
    }
    free(all.found);
    return rc;
}
