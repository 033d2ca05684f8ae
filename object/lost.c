#include "object/lost.h"

/* Returns the count if the chunk is not there. */
static unsigned find(const struct lost *l, uint64_t hi, uint64_t lo)
{
    unsigned i = 0;

    while (i < l->count && (l->chunks[i].hi != hi || l->chunks[i].lo != lo)) {
        i++;
    }
    return i;
}

void lost_set(struct lost *l, uint64_t hi, uint64_t lo, bool is)
{
    unsigned i = find(l, hi, lo);

    if (is && i == l->count && i < LOST_MAX) {
        l->chunks[l->count++] = (struct lost_chunk){.hi = hi, .lo = lo};
    } else if (!is && i < l->count) {
        l->chunks[i] = l->chunks[--l->count];
    }
}

void lost_set_unsolved(struct lost *l, uint64_t hi, uint64_t lo)
{
    unsigned i = find(l, hi, lo);

    if (i < LOST_MAX) {
        l->chunks[i] = (struct lost_chunk){hi, lo, .is_unsolved = true};
        l->count += i == l->count;
    }
}

bool lost_is_unsolved(const struct lost *l, uint64_t hi, uint64_t lo)
{
    unsigned i = find(l, hi, lo);

    return i < l->count && l->chunks[i].is_unsolved;
}

void lost_keep_unsolved(struct lost *l)
{
    unsigned kept = 0;

    for (unsigned i = 0; i < l->count; i++) {
        if (l->chunks[i].is_unsolved) {
            l->chunks[kept++] = l->chunks[i];
        }
    }
    l->count = kept;
}

int lost_chunk_order(const void *a, const void *b)
{
    const struct lost_chunk *x = a, *y = b;

    if (x->hi != y->hi) {
        return x->hi < y->hi ? -1 : 1;
    }
    return (x->lo > y->lo) - (x->lo < y->lo);
}

bool lost_next(struct lost *l, struct lost_chunk *out)
{
    if (l->count == 0) {
        return false;
    }
    l->next = (l->next + 1) % l->count;
    *out = l->chunks[l->next];
    return true;
}
