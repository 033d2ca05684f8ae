#include "erasure/map_group.h"

#include <stdlib.h>
#include <string.h>

#include "base/number.h"
#include "erasure/lrc.h"

/* The slots in each zone, node and drive as masks, at the first slot in it. */
struct spread {
    uint32_t zone[GEOMETRY_SLOTS_MAX];
    uint32_t node[GEOMETRY_SLOTS_MAX];
    uint32_t drive[GEOMETRY_SLOTS_MAX];
};

static bool is_lost(const struct map_drive *d)
{
    return d == NULL || d->state == MAP_DRIVE_GONE;
}

/* Gives the mask of slots that are there. */
static uint32_t spread_of(const struct placement_group *g, unsigned n,
                          const struct map_drive *const *by_id,
                          struct spread *out)
{
    uint32_t here = 0;

    memset(out, 0, sizeof *out);
    for (unsigned s = 0; s < n; s++) {
        const struct map_drive *d = by_id[g->slots[s]];
        unsigned zone = s, node = s, drive = s;
        if (is_lost(d)) {
            continue;
        }
        here |= 1u << s;
        for (unsigned t = s; t-- > 0;) {
            const struct map_drive *o = by_id[g->slots[t]];
            if (is_lost(o) || o->zone != d->zone) {
                continue;
            }
            zone = t;
            node = o->node == d->node ? t : node;
            drive = o->id == d->id ? t : drive;
        }
        out->zone[zone] |= 1u << s;
        out->node[node] |= 1u << s;
        out->drive[drive] |= 1u << s;
    }
    return here;
}

static bool decodes(struct ec_policy p, uint32_t have)
{
    return p.l > 0 ? lrc_decodes(p.k, p.l, (unsigned)p.m - p.l, have)
                   : count_bits(have) >= p.k;
}

/* Whether @here without any @more of the domains from @from on decodes. */
static bool survives_any(struct ec_policy p, uint32_t here,
                         const uint32_t *domains, unsigned n, unsigned from,
                         unsigned more)
{
    if (more == 0) {
        return decodes(p, here);
    }
    for (unsigned i = from; i + more <= n; i++) {
        if (!survives_any(p, here & ~domains[i], domains, n, i + 1, more - 1)) {
            return false;
        }
    }
    return true;
}

static int fuller_first(const void *a, const void *b)
{
    unsigned x = count_bits(*(const uint32_t *)a),
             y = count_bits(*(const uint32_t *)b);

    return x > y ? -1 : x < y;
}

/* How many domains may go, whichever they are, before @here decodes no more. */
static unsigned domains_to_spare(struct ec_policy p, uint32_t here,
                                 uint32_t *domains, unsigned n)
{
    unsigned tolerated = ec_policy_tolerates(p);
    unsigned lost = (unsigned)p.k + p.m - count_bits(here);
    unsigned count = 0;

    qsort(domains, n, sizeof domains[0], fuller_first);
    while (n > 0 && domains[n - 1] == 0) {
        n--;
    }
    /* What any losses of so many shards leave, the fullest domains leave. */
    while (count < n && lost + count_bits(domains[count]) <= tolerated) {
        lost += count_bits(domains[count++]);
    }
    /* With local groups it may be more, depending on which shards they hold. */
    while (p.l > 0 && count < n &&
           survives_any(p, here, domains, n, 0, count + 1)) {
        count++;
    }
    return count;
}

struct map_survival map_group_survives(struct ec_policy policy,
                                       const struct placement_group *group,
                                       const struct map_drive *const *by_id)
{
    unsigned n = (unsigned)policy.k + policy.m;
    struct spread s;
    uint32_t here = spread_of(group, n, by_id, &s);

    if (!decodes(policy, here)) {
        return (struct map_survival){.groups_lost = 1};
    }
    return (struct map_survival){
        .zones = domains_to_spare(policy, here, s.zone, n),
        .nodes = domains_to_spare(policy, here, s.node, n),
        .drives = domains_to_spare(policy, here, s.drive, n),
        .groups_degraded = count_bits(here) < n};
}
