#include "cluster/pending.h"

#include "erasure/map_list.h"
#include "meta/tables/buckets/meta_residency.h"

struct search {
    const struct map_list *maps;
    uint32_t found;
};

static void add_realm(void *arg, uint32_t realm)
{
    struct search *s = arg;

    for (unsigned i = 0; i < s->maps->count; i++) {
        s->found |= (uint32_t)(s->maps->maps[i].zones.realm == realm) << i;
    }
}

uint32_t pending_maps(struct meta *m, bool local, const struct map_list *maps)
{
    struct search s = {.maps = maps};
    uint32_t zoned = 0;

    for (unsigned i = 0; i < maps->count; i++) {
        zoned |= (uint32_t)(maps->maps[i].zones.count > 0) << i;
    }
    if (zoned != 0 &&
        meta_residency_pending(m, local, add_realm, &s, NULL) != 0) {
        return zoned;
    }
    return s.found & zoned;
}
