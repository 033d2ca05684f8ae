/* A hash table with linear probing, which is at most half full. Nothing is
 * removed singly: an item that has not failed again long after its pause has
 * succeeded or is gone, and is left out when the table is rebuilt. */
#include "store/jobs/set_aside.h"

#include <stdlib.h>

#include "base/backoff.h"
#include "base/check.h"
#include "base/mem.h"

#define SIZE_MIN 64
#define MIX 0x9e3779b97f4a7c15u

struct aside_item {
    uint64_t id;
    uint64_t until_ms;
    uint64_t pause_ms; /* 0: the slot is free */
};

/* Returns the slot of @id, or the free one that it would get. */
static struct aside_item *find(const struct set_aside *s, uint64_t id)
{
    size_t at = (size_t)(id * MIX >> 32) % s->size;

    CHECK(s->count < s->size);
    while (s->items[at].pause_ms != 0 && s->items[at].id != id) {
        at = (at + 1) % s->size;
    }
    return &s->items[at];
}

static bool is_kept(const struct set_aside *s, const struct aside_item *item,
                    uint64_t now_ms)
{
    return item->pause_ms != 0 && now_ms < item->until_ms + s->most_ms;
}

static void rebuild(struct set_aside *s, uint64_t now_ms)
{
    const struct set_aside old = *s;
    size_t kept = 0;

    for (size_t i = 0; i < old.size; i++) {
        kept += is_kept(s, &old.items[i], now_ms);
    }
    for (s->size = SIZE_MIN; s->size < 3 * kept;) {
        s->size *= 2;
    }
    s->items = mem_calloc(s->size, sizeof *s->items);
    s->count = 0;
    s->rebuilt_ms = now_ms;
    for (size_t i = 0; i < old.size; i++) {
        if (is_kept(s, &old.items[i], now_ms)) {
            *find(s, old.items[i].id) = old.items[i];
            s->count++;
        }
    }
    free(old.items);
}

void set_aside_add(struct set_aside *s, uint64_t id, uint64_t now_ms)
{
    struct aside_item *item;

    CHECK(s->first_ms > 0);
    if (2 * s->count >= s->size || now_ms >= s->rebuilt_ms + s->most_ms) {
        rebuild(s, now_ms);
    }
    item = find(s, id);
    if (item->pause_ms == 0 && s->count >= SET_ASIDE_MAX) {
        return;
    }
    s->count += item->pause_ms == 0;
    item->id = id;
    item->pause_ms = backoff_next_ms(item->pause_ms, s->first_ms, s->most_ms);
    item->until_ms = now_ms + item->pause_ms;
}

bool set_aside_rests(const struct set_aside *s, uint64_t id, uint64_t now_ms)
{
    return s->count > 0 && now_ms < find(s, id)->until_ms;
}

void set_aside_free(struct set_aside *s)
{
    free(s->items);
    *s = (struct set_aside){.first_ms = s->first_ms, .most_ms = s->most_ms};
}
