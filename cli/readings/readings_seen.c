#include "cli/readings/readings_seen.h"

#include <search.h>
#include <stdlib.h>
#include <string.h>

#include "base/array.h"
#include "base/check.h"
#include "base/number.h"
#include "base/units.h"
#include "base/wire.h"
#include "fleet/live.h"

/* The rest is for a piece on its way, and for servers' clocks that differ. */
constexpr uint64_t SETTLED_MS = LIVE_JOIN_MS + 5 * MINUTE_MS;
/* The object of a live piece may never come, as when its device is destroyed.
 */
constexpr uint64_t ABANDONED_MS = 400 * (uint64_t)DAY_MS;

/* They are in order, and none touches another. */
struct ranges {
    struct readings_range *items;
    size_t count;
};

struct stream {
    uint64_t id;
    uint64_t received_ms; /* of its latest lines */
    struct ranges given, listed;
};

static void ranges_add(struct ranges *all, struct readings_range r)
{
    size_t first = 0, end;

    while (first < all->count && all->items[first].to < r.from) {
        first++;
    }
    for (end = first; end < all->count && all->items[end].from <= r.to; end++) {
        r.from = smaller_u32(r.from, all->items[end].from);
        r.to = (uint32_t)larger_u64(r.to, all->items[end].to);
    }
    if (end == first) {
        all->items = mem_realloc(all->items, (all->count + 1) * sizeof r);
    }
    memmove(all->items + first + 1, all->items + end,
            (all->count - end) * sizeof r);
    all->items[first] = r;
    all->count = all->count + 1 - (end - first);
}

static bool ranges_have(const struct ranges *all, struct readings_range r)
{
    for (size_t i = 0; i < all->count; i++) {
        if (all->items[i].from <= r.from && r.to <= all->items[i].to) {
            return true;
        }
    }
    return false;
}

static int by_id(const void *a, const void *b)
{
    const struct stream *x = a, *y = b;

    return (x->id > y->id) - (x->id < y->id);
}

static struct stream *find(const struct readings_seen *s, uint64_t id)
{
    struct stream **found = tfind(&(struct stream){.id = id}, &s->tree, by_id);

    return found != nullptr ? *found : nullptr;
}

static void stream_free(void *item)
{
    struct stream *stream = item;

    free(stream->given.items);
    free(stream->listed.items);
    free(stream);
}

bool readings_seen_has(const struct readings_seen *s, uint64_t stream,
                       struct readings_range r)
{
    const struct stream *found = find(s, stream);

    return found != nullptr && ranges_have(&found->given, r);
}

void readings_seen_add(struct readings_seen *s, uint64_t stream,
                       struct readings_range r, bool is_listed,
                       uint64_t received_ms)
{
    struct stream *found = find(s, stream);

    CHECK(r.from < r.to);
    if (found == nullptr) {
        void *node;

        found = mem_alloc(sizeof *found);
        found->id = stream;
        node = tsearch(found, &s->tree, by_id);
        CHECK(node != nullptr);
        s->count++;
    }
    found->received_ms = larger_u64(found->received_ms, received_ms);
    ranges_add(&found->given, r);
    if (is_listed) {
        ranges_add(&found->listed, r);
    }
}

/* ---- all streams ---- */

struct streams {
    struct stream **items;
    size_t count;
};

static void collect(const void *node, VISIT which, void *arg)
{
    struct streams *all = arg;

    if (which == postorder || which == leaf) {
        all->items = array_grow(all->items, all->count, sizeof *all->items);
        all->items[all->count++] = *(struct stream *const *)node;
    }
}

/* The caller frees the array. */
static struct streams streams_of(const struct readings_seen *s)
{
    struct streams all = {};

    twalk_r(s->tree, collect, &all);
    CHECK(all.count == s->count);
    return all;
}

static bool is_all_listed(const struct stream *stream)
{
    for (size_t i = 0; i < stream->given.count; i++) {
        if (!ranges_have(&stream->listed, stream->given.items[i])) {
            return false;
        }
    }
    return true;
}

void readings_seen_prune(struct readings_seen *s, uint64_t now_ms,
                         bool is_complete)
{
    struct streams all = streams_of(s);

    for (size_t i = 0; i < all.count; i++) {
        struct stream *stream = all.items[i];
        bool is_done =
            is_all_listed(stream) ||
            (is_complete && ranges_have(&stream->given, READINGS_WHOLE));
        uint64_t lasts_ms = is_done ? SETTLED_MS : ABANDONED_MS;

        if (now_ms > lasts_ms && stream->received_ms < now_ms - lasts_ms) {
            tdelete(stream, &s->tree, by_id);
            stream_free(stream);
            s->count--;
        }
    }
    free(all.items);
}

static void put_ranges(struct buf *out, const struct ranges *all)
{
    put_u32(out, (uint32_t)all->count);
    for (size_t i = 0; i < all->count; i++) {
        put_u32(out, all->items[i].from);
        put_u32(out, all->items[i].to);
    }
}

void readings_seen_write(const struct readings_seen *s, struct buf *out)
{
    struct streams all = streams_of(s);

    put_u64(out, all.count);
    for (size_t i = 0; i < all.count; i++) {
        put_u64(out, all.items[i]->id);
        put_u64(out, all.items[i]->received_ms);
        put_ranges(out, &all.items[i]->given);
        put_ranges(out, &all.items[i]->listed);
    }
    free(all.items);
}

static void get_ranges(struct readings_seen *s, struct wire_reader *in,
                       const struct stream *stream, bool is_listed)
{
    for (uint32_t left = get_u32(in); left > 0 && wire_ok(in); left--) {
        struct readings_range r;

        r.from = get_u32(in);
        r.to = get_u32(in);
        if (r.from >= r.to) {
            wire_fail(in);
            return;
        }
        readings_seen_add(s, stream->id, r, is_listed, stream->received_ms);
    }
}

void readings_seen_read(struct readings_seen *s, struct wire_reader *in)
{
    for (uint64_t left = get_u64(in); left > 0 && wire_ok(in); left--) {
        struct stream stream = {};

        stream.id = get_u64(in);
        stream.received_ms = get_u64(in);
        get_ranges(s, in, &stream, false);
        get_ranges(s, in, &stream, true);
    }
}

void readings_seen_free(struct readings_seen *s)
{
    tdestroy(s->tree, stream_free);
    *s = (struct readings_seen){};
}
