#include "store/mirror/prospect.h"

#include <limits.h>

#include "base/buf.h"
#include "base/mem.h"
#include "base/number.h"
#include "meta/backup/meta_export.h"
#include "meta/raft/raft_terms.h"
#include "store/mirror/chain.h"
#include "store/mirror/data_files.h"

/* Counts the drives of the chain's streams, and of the files. Returns the last
 * era that began with a recovery, according to the journals. */
static uint64_t count_drives(const struct chain *c, struct prospect *out)
{
    const struct listing *all = &c->folders->listing;
    uint64_t recovered = 0;

    for (size_t i = 0; i < all->count; i++) {
        const struct listed *s = &all->items[i];
        unsigned has =
            (unsigned)__builtin_popcountll(s->finished | s->unfinished);
        struct stream_head head = s == c->base ? c->head : out->server;
        if (s->finished != 0 && chain_has_journal(c, s, &head)) {
            recovered = head.index;
        }
        if (stream_name_order(&s->name, &head.name) == 0 &&
            (out->needed == 0 || has + out->needed < out->drives + head.k)) {
            out->drives = has;
            out->needed = head.k;
        }
    }
    return recovered;
}

static bool is_newer(const struct chain *c, const struct prospect_rival *own,
                     bool several)
{
    if (own->running != NULL) {
        return c->change.index != 0 &&
               meta_export_find(own->running, c->change) == META_LOG_LACKS;
    }
    if (!several && own->terms != NULL) { /* as meta_export_find will judge */
        uint64_t term = raft_terms_at(own->terms, c->change.index);
        if (term != 0 && term != c->change.term) {
            return true;
        }
    }
    /* Other servers may have acknowledged even the last frame. */
    return (several ? c->terms.last : c->change).index > own->last ||
           (own->lacking != 0 && c->terms.last.index >= own->lacking);
}

/* An entry that only the mirror has may never have been acknowledged, so a
 * mirror that reaches further is not always newer. */
static enum copy_order order_of(const struct chain *c,
                                const struct prospect_rival *own, bool several,
                                uint64_t recovered)
{
    const struct copy_reach reach = chain_reach(c);
    const struct copy_reach rival = {.era = own->era, .index = own->last};

    /* Another era is newer only if nobody chose to go back with it. */
    if (reach.era == rival.era ? is_newer(c, own, several)
                               : recovered > rival.era) {
        return COPY_IS_NEWER;
    }
    return copy_order_of(&reach, &rival, 1) == COPY_IS_OLDER ? COPY_IS_OLDER
                                                             : COPY_IS_SAME;
}

static void add_order(const struct chain *c, const struct prospect_rival *own,
                      enum copy_order order, struct prospect *out)
{
    if (order == COPY_IS_NEWER && !out->newer) {
        out->newer = true;
        out->lead.partition = c->head.name.partition;
        out->lead.entry = c->terms.last.index;
        out->lead.rival_entry = own->last;
        out->lead.as_of_ms = c->last_ms;
    }
    out->order = copy_order_join(out->order, order);
}

void prospect_find(struct mirror_reader *r, struct root_keys *keys,
                   const struct prospect_rival *rivals, struct prospect *out)
{
    struct root_keys shared = {.count = 0};
    struct buf files = {0};

    out->server = *mirror_reader_server(r);
    mirror_reader_add_keys(r, &shared);
    out->yields_key = root_keys_find(&shared, out->server.name.mark) != NULL;
    mirror_reader_add_keys(r, keys);
    out->status = mirror_reader_unlock(r, keys, &files, &out->why);
    data_files_keys(&files, keys);
    for (unsigned i = 0; i < out->server.partitions && out->status == 0; i++) {
        unsigned mirrors;
        const struct chain *c =
            mirror_reader_choose(r, i, rivals != NULL, &mirrors, &out->why);
        uint64_t recovered = mirrors > 0 ? count_drives(c, out) : 0;
        out->status = mirrors > 0 ? 0 : ERR_UNAVAILABLE;
        out->mirrors = smaller_u32(mirrors, i == 0 ? UINT_MAX : out->mirrors);
        out->current = smaller_u32(mirror_reader_current(r),
                                   i == 0 ? mirrors : out->current);
        if (i == 0) {
            out->era = c->head.era;
            out->entry = c->terms.last.index;
            out->as_of_ms = c->last_ms;
        } else if (mirrors > 0) {
            out->others[i - 1] = chain_reach(c);
        }
        if (rivals != NULL && mirrors > 0) {
            bool several = mirrors > 1 || c->head.server != out->server.server;
            add_order(c, &rivals[i],
                      order_of(c, &rivals[i], several, recovered), out);
        }
    }
    buf_wipe(&files);
    mem_wipe(&shared, sizeof shared);
}
