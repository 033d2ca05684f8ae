#include "erasure/map_state.h"

#include <stdlib.h>
#include <string.h>

#include "base/check.h"
#include "base/mem.h"
#include "base/number.h"
#include "erasure/hash.h"
#include "erasure/lrc.h"

#define HASH_BITS 20

static void tree_init(struct state_tree *t, uint32_t count)
{
    t->leaves = 1;
    while (t->leaves < count) {
        t->leaves *= 2;
    }
    t->keys = mem_calloc(t->leaves, sizeof t->keys[0]);
    t->winners = mem_calloc(2 * (size_t)t->leaves, sizeof t->winners[0]);
    for (uint32_t i = 0; i < t->leaves; i++) {
        t->keys[i] = STATE_NO_KEY;
        t->winners[t->leaves + i] = i;
    }
    for (uint32_t i = t->leaves; i-- > 1;) {
        t->winners[i] = t->winners[2 * i];
    }
}

static uint32_t tree_better(const struct state_tree *t, uint32_t a, uint32_t b)
{
    if (t->keys[a] != t->keys[b]) {
        return t->keys[a] > t->keys[b] ? a : b;
    }
    return a < b ? a : b;
}

static void tree_set(struct state_tree *t, uint32_t leaf, int64_t key)
{
    t->keys[leaf] = key;
    for (uint32_t i = (t->leaves + leaf) / 2; i >= 1; i /= 2) {
        t->winners[i] =
            tree_better(t, t->winners[2 * i], t->winners[2 * i + 1]);
    }
}

/* The winner of @first..@end-1, or MAP_NO_NUMBER when no key there is set. */
static uint32_t tree_best(const struct state_tree *t, uint32_t first,
                          uint32_t end)
{
    uint32_t low = first + t->leaves, high = end + t->leaves;
    uint32_t best = first;

    if (first >= end) {
        return MAP_NO_NUMBER;
    }
    for (; low < high; low /= 2, high /= 2) {
        if (low & 1) {
            best = tree_better(t, best, t->winners[low++]);
        }
        if (high & 1) {
            best = tree_better(t, best, t->winners[--high]);
        }
    }
    return t->keys[best] == STATE_NO_KEY ? MAP_NO_NUMBER : best;
}

static void tree_free(struct state_tree *t)
{
    free(t->keys);
    free(t->winners);
}

struct map_state *state_new(struct map_shares *shares, unsigned slots,
                            uint32_t groups)
{
    struct map_state *st = mem_alloc(sizeof *st);
    size_t refs = (size_t)slots * groups;

    st->slots = slots;
    st->groups = groups;
    st->shares = *shares;
    *shares = (struct map_shares){0};
    st->at = mem_calloc(refs, sizeof st->at[0]);
    st->index = mem_calloc(refs, sizeof st->index[0]);
    memset(st->at, 0xff, refs * sizeof st->at[0]);
    st->held = mem_calloc(st->shares.count, sizeof st->held[0]);
    st->low = mem_calloc(st->shares.count, sizeof st->low[0]);
    st->high = mem_calloc(st->shares.count, sizeof st->high[0]);
    tree_init(&st->need, st->shares.count);
    tree_init(&st->give, st->shares.count);
    for (uint32_t d = 0; d < st->shares.count; d++) {
        st->shares.drives[d].load = 0;
    }
    return st;
}

void state_free(struct map_state *st)
{
    for (uint32_t d = 0; d < st->shares.count; d++) {
        free(st->held[d].refs);
    }
    map_shares_free(&st->shares);
    tree_free(&st->need);
    tree_free(&st->give);
    free(st->at);
    free(st->index);
    free(st->held);
    free(st->low);
    free(st->high);
    free(st);
}

int64_t state_need(const struct map_state *st, uint32_t drive)
{
    int64_t load = st->shares.drives[drive].load;

    if (load < st->low[drive]) {
        return st->low[drive] - load;
    }
    return load < st->high[drive] ? 0 : st->high[drive] - load - 1;
}

int64_t state_surplus(const struct map_state *st, uint32_t drive)
{
    int64_t load = st->shares.drives[drive].load;

    if (load > st->high[drive]) {
        return load - st->high[drive];
    }
    return load > st->low[drive] ? 0 : load - st->low[drive] - 1;
}

static int64_t key_of(const struct map_state *st, uint32_t drive, int64_t level)
{
    const struct map_usable *d = &st->shares.drives[drive];
    int64_t noise = (int64_t)(hash_pair(d->id, d->load) >> (64 - HASH_BITS));

    return level * (1 << HASH_BITS) + noise;
}

static void refresh(struct map_state *st, uint32_t drive)
{
    if (!st->shares.drives[drive].full) {
        tree_set(&st->need, drive, key_of(st, drive, state_need(st, drive)));
    }
    if (st->give.keys[drive] != STATE_NO_KEY) {
        state_show(st, drive);
    }
}

void state_set_bands(struct map_state *st, uint32_t part, uint32_t whole)
{
    int64_t one = (int64_t)MAP_SHARE_ONE * whole;

    for (uint32_t d = 0; d < st->shares.count; d++) {
        int64_t share = st->shares.drives[d].share * part;
        st->low[d] = share / one;
        st->high[d] = (share + one - 1) / one;
        refresh(st, d);
        state_show(st, d);
    }
}

void state_put(struct map_state *st, uint32_t ref, uint32_t drive)
{
    struct state_held *h = &st->held[drive];

    CHECK(st->at[ref] == MAP_NO_NUMBER);
    if (h->count == h->room) {
        h->room = h->room == 0 ? 16 : h->room * 2;
        h->refs = mem_realloc(h->refs, h->room * sizeof h->refs[0]);
    }
    st->at[ref] = drive;
    st->index[ref] = h->count;
    h->refs[h->count++] = ref;
    st->shares.drives[drive].load = h->count;
    refresh(st, drive);
}

void state_take(struct map_state *st, uint32_t ref)
{
    uint32_t drive = st->at[ref];
    struct state_held *h;

    CHECK(drive != MAP_NO_NUMBER);
    h = &st->held[drive];
    h->count--;
    h->refs[st->index[ref]] = h->refs[h->count];
    st->index[h->refs[h->count]] = st->index[ref];
    st->at[ref] = MAP_NO_NUMBER;
    st->shares.drives[drive].load = h->count;
    refresh(st, drive);
}

static bool cap_needs_care(struct ec_policy policy, unsigned cap)
{
    return cap > ec_policy_tolerates(policy) && cap <= policy.m;
}

void state_mind_local_groups(struct map_state *st, struct ec_policy policy,
                             const uint32_t *was)
{
    if (cap_needs_care(policy, st->shares.caps.zone) ||
        cap_needs_care(policy, st->shares.caps.node)) {
        st->policy = policy;
        st->was = was;
    }
}

/* The slots of a group that share a drive, a node or a zone, as masks. */
struct neighbours {
    uint32_t drive, node, zone;
};

/* Returns them as they would be with @ref on @drive, so they include @ref. */
static struct neighbours neighbours_of(const struct map_state *st, uint32_t ref,
                                       uint32_t drive)
{
    const struct map_usable *d = &st->shares.drives[drive];
    uint32_t first = ref - ref % st->slots;
    struct neighbours n = {0};

    for (unsigned s = 0; s < st->slots; s++) {
        uint32_t o = first + s == ref ? drive : st->at[first + s];
        n.drive |= (uint32_t)(o == drive) << s;
        n.node |= (uint32_t)(o >= d->node_first && o < d->node_end) << s;
        n.zone |= (uint32_t)(o >= d->zone_first && o < d->zone_end) << s;
    }
    return n;
}

/* Returns true if a domain with this @cap should not hold the mask @slots. */
static bool is_vital(const struct map_state *st, unsigned cap, uint32_t slots)
{
    struct ec_policy p = st->policy;

    return st->was != NULL && cap_needs_care(p, cap) &&
           !lrc_decodes(p.k, p.l, (unsigned)p.m - p.l, ~slots);
}

static bool was_taken(const struct map_state *st, uint32_t ref, uint32_t drive)
{
    uint32_t first = ref - ref % st->slots;

    if (st->was == NULL || st->was[ref] == drive) {
        return false;
    }
    for (uint32_t r = first; r < first + st->slots; r++) {
        if (st->was[r] == drive) {
            return true;
        }
    }
    return false;
}

struct span {
    uint32_t first, end;
};

/* Returns the widest domain of @drive that is barred to @ref, or no drives. */
static struct span bar_at(const struct map_state *st, uint32_t ref,
                          uint32_t drive)
{
    const struct map_usable *d = &st->shares.drives[drive];
    const struct map_caps *caps = &st->shares.caps;
    const struct neighbours n = neighbours_of(st, ref, drive);
    bool enters_zone =
        st->at[ref] < d->zone_first || st->at[ref] >= d->zone_end;
    bool enters_node =
        st->at[ref] < d->node_first || st->at[ref] >= d->node_end;

    if (count_bits(n.zone) > caps->zone ||
        (enters_zone && is_vital(st, caps->zone, n.zone))) {
        return (struct span){d->zone_first, d->zone_end};
    }
    if (count_bits(n.node) > caps->node ||
        (enters_node && is_vital(st, caps->node, n.node))) {
        return (struct span){d->node_first, d->node_end};
    }
    if (count_bits(n.drive) > caps->drive || was_taken(st, ref, drive)) {
        return (struct span){drive, drive + 1};
    }
    return (struct span){drive, drive};
}

bool state_fits(const struct map_state *st, uint32_t ref, uint32_t drive)
{
    const struct span bar = bar_at(st, ref, drive);

    return bar.first == bar.end;
}

bool state_is_exposed(const struct map_state *st, uint32_t ref)
{
    const struct map_caps *caps = &st->shares.caps;
    struct neighbours n;

    if (st->was == NULL || st->at[ref] == MAP_NO_NUMBER) {
        return false;
    }
    n = neighbours_of(st, ref, st->at[ref]);
    return is_vital(st, caps->zone, n.zone) || is_vital(st, caps->node, n.node);
}

static int by_first(const void *a, const void *b)
{
    const struct span *x = a, *y = b;

    return x->first < y->first ? -1 : x->first > y->first;
}

/* The drives that the other slots of the group bar to @ref, as ranges in order
 * (they lie within each other or apart, and some are empty). */
static unsigned barred(const struct map_state *st, uint32_t ref,
                       struct span *out)
{
    uint32_t first = ref - ref % st->slots;
    unsigned count = 0;

    for (uint32_t r = first; r < first + st->slots; r++) {
        if (r != ref && st->at[r] != MAP_NO_NUMBER) {
            out[count++] = bar_at(st, ref, st->at[r]);
        }
        if (st->was != NULL && st->was[r] != MAP_NO_NUMBER) {
            out[count++] = bar_at(st, ref, st->was[r]);
        }
    }
    if (st->at[ref] != MAP_NO_NUMBER) {
        out[count++] = (struct span){st->at[ref], st->at[ref] + 1};
    }
    qsort(out, count, sizeof out[0], by_first);
    return count;
}

uint32_t state_neediest(const struct map_state *st, uint32_t ref)
{
    uint32_t best = tree_best(&st->need, 0, st->shares.count);
    struct span bars[2 * GEOMETRY_SLOTS_MAX];
    unsigned count;
    uint32_t from = 0;

    if (best == MAP_NO_NUMBER ||
        (best != st->at[ref] && state_fits(st, ref, best))) {
        return best; /* the common case, and the same answer */
    }
    best = MAP_NO_NUMBER;
    count = barred(st, ref, bars);
    for (unsigned i = 0; i <= count; i++) {
        uint32_t end = i < count ? bars[i].first : st->shares.count;
        uint32_t d = tree_best(&st->need, from, end);
        if (d != MAP_NO_NUMBER) {
            best = best == MAP_NO_NUMBER ? d : tree_better(&st->need, best, d);
        }
        if (i < count && bars[i].end > from) {
            from = bars[i].end;
        }
    }
    return best;
}

uint32_t state_neediest_by_caps(const struct map_state *st, uint32_t ref)
{
    struct map_state plain = *st;

    plain.was = NULL;
    return state_neediest(&plain, ref);
}

uint32_t state_richest(const struct map_state *st, uint32_t first, uint32_t end)
{
    return tree_best(&st->give, first, end);
}

void state_hide(struct map_state *st, uint32_t drive)
{
    tree_set(&st->give, drive, STATE_NO_KEY);
}

void state_show(struct map_state *st, uint32_t drive)
{
    tree_set(&st->give, drive, key_of(st, drive, state_surplus(st, drive)));
}
