#include "gateway/live/arrival_newest.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"

static bool is_newer(const struct arrival *a, const struct arrival *b)
{
    return a->taken_ms != b->taken_ms ? a->taken_ms > b->taken_ms
                                      : a->order > b->order;
}

static void shorten(struct arrival_newest *n, size_t count)
{
    while (n->count > count) {
        free(n->items[--n->count].key);
    }
}

bool arrival_newest_add(struct arrival_newest *n, struct arrival a)
{
    size_t at = 0, wholes = 0;

    CHECK(n->depth > 0);
    for (; at < n->count && !is_newer(&a, &n->items[at]); at++) {
        wholes += !n->items[at].is_part;
    }
    if (at == ARRIVAL_NEWEST_MAX || wholes == n->depth) {
        return false;
    }
    shorten(n, ARRIVAL_NEWEST_MAX - 1);
    memmove(n->items + at + 1, n->items + at, (n->count++ - at) * sizeof a);
    n->items[at] = a;
    n->items[at].key = mem_strdup(a.key);
    for (; at < n->count && wholes < n->depth; at++) {
        wholes += !n->items[at].is_part;
    }
    shorten(n, at);
    return true;
}

void arrival_newest_clear(struct arrival_newest *n)
{
    shorten(n, 0);
}
