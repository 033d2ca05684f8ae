#include "object/repair/object_deleted.h"

#include "base/check.h"
#include "base/clock.h"
#include "base/number.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "object/object_copy.h"
#include "object/object_handoff.h"
#include "object/object_internal.h"

#define YIELD_MS 50 /* between two looks at the repair queue */

/* The slots of one chunk. */
struct census {
    uint32_t found;   /* on their own drives, or as strays */
    uint32_t missing; /* from drives that can take them now */
};

/* A drive that has failed is looked at by the walk that follows its return. */
static uint32_t lacking_slots(struct object_store *s,
                              const struct chunk_ref *chunk)
{
    uint32_t slots = 0;

    EACH_BIT (slot, shape_slots(&chunk->shape)) {
        struct shard_store *store =
            peers_store(s->options.peers, object_drive(s, chunk, slot));
        struct shard_key key = chunk_key(chunk, slot);
        struct shard_info info;
        if (store != NULL && shard_store_state(store) != DRIVE_FAILED &&
            (!shard_store_stat(store, &key, &info) || info.damaged)) {
            slots |= 1u << slot;
        }
    }
    return slots;
}

/* A read that misses a shard queues its repair, as for live data. So the
 * drives' indexes are asked first, and a hopeless chunk is never read. */
static struct census take_census(struct object_store *s,
                                 const struct chunk_ref *chunk)
{
    const struct chunk_shape *shape = &chunk->shape;
    struct census c = {0};

    EACH_BIT (slot, shape_slots(shape)) {
        uint16_t drive = object_drive(s, chunk, slot);
        struct shard_key key = chunk_key(chunk, slot);
        if (object_has_good_shard(s, drive, &key)) {
            c.found |= 1u << slot;
        } else if (object_drive_is_well(s, drive)) {
            c.missing |= 1u << slot;
        }
    }
    EACH_BIT (slot, shape_slots(shape) & ~c.found) {
        struct shard_key key = chunk_key(chunk, slot);
        uint16_t own = object_drive(s, chunk, slot);
        if (!spread_decodes(shape, c.found) &&
            object_has_good_shard(s, object_find_stray(s, &key, own), &key)) {
            c.found |= 1u << slot;
        }
    }
    return c;
}

/* Returns those of @slots whose drives have room for background work. */
static uint32_t slots_with_space(struct object_store *s,
                                 const struct chunk_ref *chunk, uint32_t slots)
{
    uint32_t with_space = 0;

    EACH_BIT (slot, slots) {
        if (object_space_takes(s, object_drive(s, chunk, slot),
                               chunk->shape.piece_bytes)) {
            with_space |= 1u << slot;
        }
    }
    return with_space;
}

static void rebuild_chunk(struct object_store *s, const struct chunk_ref *chunk,
                          struct deleted_chunks *counts)
{
    const struct census c = take_census(s, chunk);
    const uint32_t now = slots_with_space(s, chunk, c.missing);

    if (!spread_decodes(&chunk->shape, c.found)) {
        counts->unreadable++;
        return;
    }
    if (now != 0) {
        object_repair_shards(s, chunk, now, c.missing & ~now, NULL);
    }
    if (lacking_slots(s, chunk) != 0) {
        counts->waiting++;
    } else {
        counts->rebuilt++;
    }
}

/* Returns false if the rest of the run needs no look. */
static bool visit_chunk(struct object_store *s, const struct chunk_ref *chunk,
                        struct deleted_chunks *counts)
{
    struct object_copy copy = {0};
    enum run_need need = RUN_UNDECIDED; /* also if there is no answer */

    object_copy_begin(s, &copy);
    object_run_need(s, chunk->id_hi, chunk->id_lo, &need, NULL);
    if (need == RUN_DELETED) {
        rebuild_chunk(s, chunk, counts);
    }
    object_copy_end(s, &copy);
    counts->undecided += need == RUN_UNDECIDED;
    return need == RUN_DELETED || need == RUN_UNDECIDED;
}

/* Live data goes first. Returns false if the work must stop. */
static bool await_turn(struct object_store *s,
                       bool (*go_on)(void *arg, uint64_t bytes), void *arg)
{
    while (go_on(arg, 0) && !atomic_load(&s->leaving)) {
        if (!object_mend_is_walking(s) && object_repair_has_room(s, 1)) {
            return true;
        }
        clock_sleep_ms(YIELD_MS);
    }
    return false;
}

void object_deleted_rebuild(struct object_store *s, const void *manifest,
                            size_t len, struct deleted_chunks *counts,
                            bool (*go_on)(void *arg, uint64_t bytes), void *arg)
{
    struct manifest m;
    bool goes_on = true;

    CHECK(go_on != NULL);
    if (manifest_decode(manifest, len, &m, NULL) != 0) {
        return; /* garbage collection reports it */
    }
    for (uint32_t i = 0; i < m.count && goes_on; i++) {
        const struct chunk_ref chunk = object_chunk_ref(&m, i);
        uint64_t before = counts->rebuilt;
        uint64_t bytes = (uint64_t)count_bits(lacking_slots(s, &chunk)) *
                         chunk.shape.piece_bytes;
        if (bytes == 0) {
            continue;
        }
        goes_on = await_turn(s, go_on, arg) && visit_chunk(s, &chunk, counts);
        if (goes_on && counts->rebuilt > before) {
            goes_on = object_pace(s, bytes, go_on, arg);
        }
    }
    manifest_free(&m);
}
