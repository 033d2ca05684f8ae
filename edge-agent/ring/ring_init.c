/* ring_init.c: which objects need an initialization segment, and how long it
 * therefore stays.
 *
 * Each has a chunk of its own, so that it holds no neighbour's space. */
#include <string.h>

#include "base/array.h"
#include "base/number.h"
#include "crypto/digest.h"
#include "edge-agent/ring/ring_state.h"
#include "fleet/init_segment.h"

/* Each walk compares every object with all those of its rule. */
#define INITS_MAX 256
/* The usual one takes three blocks, and they may fill a sixteenth of a rule. */
#define SPACE_PER_INIT (16 * 3 * RING_BLOCK)
#define INIT_CHUNK_MAX (RING_HEADS_BYTES + 2 * INIT_SEGMENT_MAX)
#define UNREPLACED UINT64_MAX

static struct ring_init *init_of(const struct ring *r, uint64_t chunk)
{
    for (size_t i = 0; i < r->init_count; i++) {
        if (r->inits[i].id / RING_SLOTS == chunk) {
            return &r->inits[i];
        }
    }
    return NULL;
}

void ring_init_forget(struct ring *r, uint64_t chunk)
{
    struct ring_init *gone = init_of(r, chunk);

    if (gone == NULL) {
        return;
    }
    for (struct ring_init *earlier = r->inits; earlier < gone; earlier++) {
        if (earlier->until == gone->id) {
            earlier->until = gone->until;
        }
    }
    r->init_count--;
    memmove(gone, gone + 1,
            (size_t)(r->inits + r->init_count - gone) * sizeof *gone);
}

/* Beyond the limit, the oldest becomes an ordinary object. One that no other
 * has replaced may still be in use, so it is the last choice. */
static void keep_within_limit(struct ring *r, unsigned rule)
{
    const struct ring_init *oldest = NULL;
    uint64_t count = 0;

    for (size_t i = 0; i < r->init_count; i++) {
        const struct ring_init *each = &r->inits[i];

        if (each->rule != rule) {
            continue;
        }
        count++;
        if (oldest == NULL ||
            (oldest->until == UNREPLACED && each->until != UNREPLACED)) {
            oldest = each;
        }
    }
    if (oldest != NULL &&
        count > smaller_u64(INITS_MAX,
                            r->spaces[rule].usage.rule.size / SPACE_PER_INIT)) {
        ring_init_forget(r, oldest->id / RING_SLOTS);
    }
}

void ring_init_add(struct ring *r, const struct ring_object *o)
{
    size_t folder_len = init_segment_folder_len(o->key, o->key_len);
    const struct ring_init fresh = {
        .id = o->entry.id,
        .until = UNREPLACED,
        /* A stream goes on when the device gets another place. */
        .stream =
            init_segment_stream(o->key + o->name_at, o->key_len - o->name_at),
        .folder = crc32c(0, o->key, folder_len),
        .folder_len = (uint16_t)folder_len,
        .rule = o->entry.rule};

    for (size_t i = 0; i < r->init_count; i++) {
        if (r->inits[i].stream == fresh.stream &&
            r->inits[i].rule == fresh.rule) {
            r->inits[i].until = smaller_u64(r->inits[i].until, fresh.id);
        }
    }
    r->inits = array_grow(r->inits, r->init_count, sizeof fresh);
    r->inits[r->init_count++] = fresh;
    keep_within_limit(r, fresh.rule);
}

void ring_init_find_all(struct ring *r)
{
    struct buf text = {0};

    for (size_t i = 0; i < r->chunk_count; i++) {
        const struct ring_head *h = &r->chunks[i]->head;
        struct ring_object o = {0};

        if (h->count == 1 && h->summary.bytes <= INIT_CHUNK_MAX &&
            ring_entry(r, h->number * RING_SLOTS, &o.entry, NULL) == 0 &&
            o.entry.is_init && ring_get(r, o.entry.id, &o, &text, NULL) == 0) {
            ring_init_add(r, &o);
        }
    }
    buf_free(&text);
}

bool ring_init_is_needed(const struct ring *r, const struct ring_chunk *c)
{
    const struct ring_init *init =
        c->head.count == 1 ? init_of(r, c->head.number) : NULL;

    if (init == NULL) {
        return false;
    }
    /* A recorder that has paused goes on without writing another. */
    if (init->until == UNREPLACED && !r->spaces[init->rule].usage.ended) {
        return true;
    }
    for (size_t i = ring_chunk_position(r, c->head.number + 1);
         i < r->chunk_count &&
         r->chunks[i]->head.number < init->until / RING_SLOTS;
         i++) {
        const struct ring_head *h = &r->chunks[i]->head;

        if (h->rule == init->rule && init_of(r, h->number) == NULL) {
            return true;
        }
    }
    return false;
}

static bool is_below(struct ring *r, uint64_t id, const struct ring_init *init)
{
    struct ring_object o = {0};
    struct buf text = {0};
    bool below = ring_get(r, id, &o, &text, NULL) == 0 &&
                 o.key_len > init->folder_len &&
                 crc32c(0, o.key, init->folder_len) == init->folder;

    buf_free(&text);
    return below;
}

bool ring_next_init(struct ring *r, const struct ring_entry *e,
                    struct ring_entry *init)
{
    for (size_t i = 0; !e->is_init && i < r->init_count; i++) {
        /* Reading may find damage, which changes the list. */
        const struct ring_init each = r->inits[i];

        if (each.rule == e->rule && each.id > init->id && each.id < e->id &&
            e->id < each.until && is_below(r, e->id, &each) &&
            ring_entry(r, each.id, init, NULL) == 0) {
            return true;
        }
    }
    return false;
}
