#include "object/repair/object_outage.h"

#include <stdlib.h>

#include "crypto/digest.h"
#include "erasure/spread.h"
#include "node/peers.h"
#include "object/object_internal.h"

static bool is_readable(const struct chunk_shape *shape, uint32_t away_slots)
{
    return spread_decodes(shape, shape_slots(shape) & ~away_slots);
}

static bool any_drive_is_away(struct object_store *s)
{
    size_t count;
    struct peer_info *all = object_all_drives(s, &count);
    bool away = false;

    for (size_t i = 0; i < count && !away; i++) {
        away = peers_state(s->options.peers, all[i].drive) > PEER_FULL;
    }
    free(all);
    return away;
}

struct object_outage object_outage_now(struct object_store *s)
{
    const struct group_table *t = s->table;
    struct object_outage outage = {0};

    /* An idle server asks twice a second, and has far fewer drives than slots.
     */
    if (!any_drive_is_away(s)) {
        return outage;
    }
    for (uint32_t group = 0; group < t->count; group++) {
        const struct chunk_ref widest = {
            .shape =
                geometry_shape(t->groups[group].policy, GEOMETRY_CHUNK_MAX),
            .group = group};
        uint32_t away = object_away_slots(s, &widest);
        if (!is_readable(&widest.shape, away)) {
            const uint32_t lacks[] = {group, away};
            outage.groups++;
            outage.mark = crc64nvme(outage.mark, lacks, sizeof lacks) | 1;
        }
    }
    return outage;
}

uint32_t object_outage_chunks(struct object_store *s, const void *manifest,
                              size_t len)
{
    uint32_t unreadable = 0;
    struct manifest m;

    if (manifest_decode(manifest, len, &m, NULL) != 0) {
        return 0; /* object_verify reports a damaged manifest */
    }
    for (uint32_t i = 0; i < m.count; i++) {
        struct chunk_ref chunk = object_chunk_ref(&m, i);
        unreadable += !is_readable(&chunk.shape, object_away_slots(s, &chunk));
    }
    manifest_free(&m);
    return unreadable;
}
