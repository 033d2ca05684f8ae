#include "node/shard_index.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"

#define LEAF_MAX 256
/* So many neighbouring leaves share their entries. When they are full, they
 * become one more, each with 80% of LEAF_MAX. */
#define NEIGHBOURS 5
/* Sharing fills a leaf to this count at most, so it is not soon needed again.
 */
#define LEAF_FILL 248

struct leaf {
    uint64_t first_hi; /* of entries[0], to spare a search the cache miss */
    unsigned count; /* 1..LEAF_MAX, but 0 in the only leaf of an empty index */
    struct index_entry *entries;
};
#define LEAF_BYTES (LEAF_MAX * sizeof(struct index_entry))

struct shard_index {
    struct leaf *leaves; /* in key order; at least one */
    size_t leaf_count;
    size_t leaf_cap;
};

struct place {
    size_t leaf;
    unsigned at;
};

struct shard_key index_entry_key(const struct index_entry *e)
{
    return (struct shard_key){.hi = e->hi, .lo = e->lo, .slot = e->slot};
}

static int compare(uint64_t hi, uint64_t lo, uint8_t slot, const void *key)
{
    const struct shard_key *k = key;

    if (hi != k->hi) {
        return hi < k->hi ? -1 : 1;
    }
    if (lo != k->lo) {
        return lo < k->lo ? -1 : 1;
    }
    return (int)slot - (int)k->slot;
}

int shard_key_compare(const struct shard_key *a, const struct shard_key *b)
{
    return compare(a->hi, a->lo, a->slot, b);
}

static int compare_entry(const struct index_entry *e,
                         const struct shard_key *key)
{
    return compare(e->hi, e->lo, e->slot, key);
}

struct shard_index *shard_index_new(void)
{
    struct shard_index *x = mem_alloc(sizeof *x);

    x->leaf_cap = 16;
    x->leaves = mem_calloc(x->leaf_cap, sizeof *x->leaves);
    x->leaves[0].entries = mem_alloc(LEAF_BYTES);
    x->leaf_count = 1;
    return x;
}

void shard_index_free(struct shard_index *x)
{
    if (x == NULL) {
        return;
    }
    for (size_t i = 0; i < x->leaf_count; i++) {
        free(x->leaves[i].entries);
    }
    free(x->leaves);
    free(x);
}

size_t shard_index_bytes(const struct shard_index *x)
{
    return x->leaf_cap * sizeof *x->leaves + x->leaf_count * LEAF_BYTES;
}

/* Where @key stands or would stand; true when it is there. */
static bool seek(const struct shard_index *x, const struct shard_key *key,
                 struct place *out)
{
    size_t low = 0;
    size_t high = x->leaf_count;
    const struct leaf *l;
    unsigned a = 0;
    unsigned b;

    while (high - low > 1) { /* the last leaf whose first is not above key */
        size_t middle = (low + high) / 2;
        l = &x->leaves[middle];
        if (l->first_hi != key->hi ? l->first_hi < key->hi
                                   : compare_entry(l->entries, key) <= 0) {
            low = middle;
        } else {
            high = middle;
        }
    }
    l = &x->leaves[low];
    b = l->count;
    while (a < b) { /* the first entry not below key */
        unsigned middle = (a + b) / 2;
        if (compare_entry(&l->entries[middle], key) < 0) {
            a = middle + 1;
        } else {
            b = middle;
        }
    }
    out->leaf = low;
    out->at = a;
    return a < l->count && compare_entry(&l->entries[a], key) == 0;
}

struct index_entry *shard_index_find(struct shard_index *x,
                                     const struct shard_key *key)
{
    struct place p;

    return seek(x, key, &p) ? &x->leaves[p.leaf].entries[p.at] : NULL;
}

/* A run of leaves. */
struct run {
    size_t first;
    size_t leaves;
    size_t entries;
};

static struct run run_around(const struct shard_index *x, size_t leaf)
{
    struct run r = {.first = leaf < NEIGHBOURS / 2 ? 0 : leaf - NEIGHBOURS / 2,
                    .leaves = NEIGHBOURS};

    r.leaves = r.leaves < x->leaf_count ? r.leaves : x->leaf_count;
    if (r.first + r.leaves > x->leaf_count) {
        r.first = x->leaf_count - r.leaves;
    }
    for (size_t i = 0; i < r.leaves; i++) {
        r.entries += x->leaves[r.first + i].count;
    }
    return r;
}

static size_t leaves_needed(const struct run *r)
{
    return r->entries == 0 ? 1 : (r->entries + LEAF_FILL - 1) / LEAF_FILL;
}

/* Adds or drops leaves at the end of @r, so that it has @count. */
static void resize(struct shard_index *x, const struct run *r, size_t count)
{
    struct leaf *l;

    if (x->leaf_count - r->leaves + count > x->leaf_cap) {
        x->leaf_cap *= 2;
        x->leaves = mem_realloc(x->leaves, x->leaf_cap * sizeof *x->leaves);
    }
    l = &x->leaves[r->first];
    for (size_t i = count; i < r->leaves; i++) {
        free(l[i].entries);
    }
    memmove(l + count, l + r->leaves,
            (x->leaf_count - r->first - r->leaves) * sizeof *l);
    for (size_t i = r->leaves; i < count; i++) {
        l[i].entries = mem_alloc(LEAF_BYTES);
    }
    x->leaf_count = x->leaf_count - r->leaves + count;
}

/* Shares the entries of @r evenly among as many leaves as they need. */
static void share(struct shard_index *x, const struct run *r)
{
    MEM_UNZEROED struct index_entry all[NEIGHBOURS * LEAF_MAX];
    size_t count = leaves_needed(r), at = 0;

    for (size_t i = 0; i < r->leaves; i++) {
        const struct leaf *l = &x->leaves[r->first + i];
        memcpy(all + at, l->entries, l->count * sizeof *all);
        at += l->count;
    }
    if (count != r->leaves) {
        resize(x, r, count);
    }
    for (size_t i = count; i-- > 0;) {
        struct leaf *l = &x->leaves[r->first + i];
        l->count = (unsigned)(at / (i + 1));
        at -= l->count;
        memcpy(l->entries, all + at, l->count * sizeof *all);
        l->first_hi = l->entries[0].hi;
    }
}

struct index_entry *shard_index_insert(struct shard_index *x,
                                       const struct shard_key *key)
{
    struct place p;
    struct leaf *l;
    struct index_entry *e;

    if (seek(x, key, &p)) {
        return &x->leaves[p.leaf].entries[p.at];
    }
    if (x->leaves[p.leaf].count == LEAF_MAX) {
        struct run r = run_around(x, p.leaf);
        share(x, &r);
        seek(x, key, &p);
    }
    l = &x->leaves[p.leaf];
    CHECK(l->count < LEAF_MAX);
    e = &l->entries[p.at];
    memmove(e + 1, e, (l->count - p.at) * sizeof *e);
    *e = (struct index_entry){.hi = key->hi,
                              .lo = key->lo,
                              .slot = key->slot,
                              .segment = INDEX_NOWHERE};
    l->first_hi = l->entries[0].hi;
    l->count++;
    return e;
}

void shard_index_remove(struct shard_index *x, const struct shard_key *key)
{
    struct place p;
    struct leaf *l;
    struct run r;

    if (!seek(x, key, &p)) {
        return;
    }
    l = &x->leaves[p.leaf];
    memmove(l->entries + p.at, l->entries + p.at + 1,
            (l->count - p.at - 1) * sizeof *l->entries);
    l->first_hi = l->entries[0].hi;
    l->count--;
    r = run_around(x, p.leaf);
    if (l->count == 0 || leaves_needed(&r) < r.leaves) {
        share(x, &r);
    }
}

/* The place of the first entry after @after, perhaps past its leaf's end. */
static struct place place_after(const struct shard_index *x,
                                const struct shard_key *after)
{
    struct place p = {0};

    if (after != NULL && seek(x, after, &p)) {
        p.at++;
    }
    return p;
}

void shard_index_walk(struct shard_index *x, const struct shard_key *after,
                      bool (*fn)(void *arg, struct index_entry *e), void *arg)
{
    struct place p = place_after(x, after);

    for (; p.leaf < x->leaf_count; p.leaf++, p.at = 0) {
        struct leaf *l = &x->leaves[p.leaf];
        for (; p.at < l->count; p.at++) {
            if (!fn(arg, &l->entries[p.at])) {
                return;
            }
        }
    }
}

struct index_entry *shard_index_last(struct shard_index *x)
{
    struct leaf *l = &x->leaves[x->leaf_count - 1];

    CHECK(l->count > 0 || x->leaf_count == 1);
    return l->count > 0 ? &l->entries[l->count - 1] : NULL;
}
