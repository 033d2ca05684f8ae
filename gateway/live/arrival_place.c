#include "gateway/live/arrival_place.h"

#include <inttypes.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"

constexpr size_t DIGITS_MAX = 16;

void arrival_place_write(const struct arrival_place *p, struct buf *out)
{
    CHECK(p->partitions > 0 && p->partitions <= META_PARTITIONS_MAX);
    buf_printf(out, "%" PRIx64 "-%" PRIx64 "-%" PRIx64, p->store, p->era,
               p->time_ms);
    for (unsigned i = 0; i < p->partitions; i++) {
        buf_printf(out, "-%" PRIx64, p->positions[i]);
    }
}

bool arrival_place_read(const char *text, struct arrival_place *out)
{
    uint64_t *const heads[] = {&out->store, &out->era, &out->time_ms};
    constexpr unsigned HEADS = sizeof heads / sizeof heads[0];

    for (unsigned i = 0; i < HEADS + META_PARTITIONS_MAX; i++) {
        size_t len = strspn(text, "0123456789abcdef");
        uint64_t *number = i < HEADS ? heads[i] : &out->positions[i - HEADS];

        if (len == 0 || len > DIGITS_MAX) {
            return false;
        }
        *number = strtoull(text, nullptr, 16);
        if (text[len] != '-') {
            out->partitions = i + 1 - HEADS;
            return text[len] == '\0' && i >= HEADS;
        }
        text += len + 1;
    }
    return false;
}

struct arrival_window arrival_window_of(const struct arrival_place *since,
                                        const struct arrival_place *until,
                                        unsigned partition)
{
    struct arrival_window w = {.since_ms = UINT64_MAX};

    CHECK(partition < until->partitions);
    w.until = until->positions[partition];
    if (since == nullptr) {
        return w;
    }
    w.since = since->partitions == until->partitions
                  ? since->positions[partition]
                  : UINT64_MAX;
    if (since->era != until->era || w.since > w.until) {
        w.since_ms = since->time_ms;
    }
    return w;
}

bool arrival_window_has(const struct arrival_window *w, uint64_t order,
                        uint64_t modified_ms)
{
    return order < w->until &&
           (order >= w->since || modified_ms >= w->since_ms);
}

bool arrival_window_is_empty(const struct arrival_window *w)
{
    return w->since == w->until && w->since_ms == UINT64_MAX;
}
