#include "object/object_handoff.h"

#include <limits.h>
#include <stdlib.h>

#include "base/mem.h"
#include "erasure/hash.h"
#include "node/peers.h"
#include "object/drive_pulse.h"
#include "object/object_internal.h"

/* On one drive counts for more than on any number of its server's. */
#define SAME_DRIVE 1000u

static uint32_t server_of(const struct peer_info *all, size_t count,
                          uint16_t drive)
{
    for (size_t i = 0; i < count; i++) {
        if (all[i].drive == drive) {
            return all[i].server;
        }
    }
    return UINT32_MAX;
}

bool object_realm_has(const struct object_store *s, uint32_t realm,
                      uint16_t drive)
{
    const struct group_table *t = s->table;
    bool unused = true;

    for (uint32_t i = 0; i < t->count; i++) {
        const struct placement_group *g = &t->groups[i];
        for (unsigned n = 0; n < (unsigned)g->policy.k + g->policy.m; n++) {
            if (__atomic_load_n(&g->slots[n], __ATOMIC_RELAXED) != drive) {
                continue;
            }
            if (g->realm == realm) {
                return true;
            }
            unused = false;
        }
    }
    return realm == 0 && unused;
}

/* Returns how unsuited the drive @d is, or UINT_MAX if it is ruled out. */
static unsigned burden_of(const struct substitute_wish *wish,
                          const struct peer_info *d,
                          const struct peer_info *all, size_t count)
{
    unsigned on_drive = 0, on_server = 0;

    for (unsigned i = 0; i < wish->failing_count; i++) {
        if (wish->failing[i] == d->drive) {
            return UINT_MAX;
        }
        /* The rest of its server may be about to fail too. */
        on_server += 2 * (server_of(all, count, wish->failing[i]) == d->server);
    }
    for (unsigned i = 0; i < wish->held->count; i++) {
        uint16_t holder = wish->held->copies[i].drive;
        on_drive += holder == d->drive;
        on_server += server_of(all, count, holder) == d->server;
    }
    if (d->drive == wish->avoided || on_drive >= wish->shards_max) {
        return UINT_MAX;
    }
    return on_drive * SAME_DRIVE + on_server;
}

struct candidate {
    uint64_t rank;
    struct peer_info info;
};

static int by_rank(const void *a, const void *b)
{
    const struct candidate *x = a, *y = b;

    return (x->rank > y->rank) - (x->rank < y->rank);
}

/* Returns all drives in the order of the run of @chunk. The caller frees them.
 */
static struct peer_info *drives_in_order(struct object_store *s,
                                         const struct chunk_ref *chunk,
                                         size_t *count)
{
    uint64_t run =
        hash_pair(chunk->id_hi, chunk->id_lo & ~MANIFEST_CHUNK_LO_MASK);
    struct peer_info *all = object_all_drives(s, count);
    struct candidate *ranked = mem_calloc(*count + 1, sizeof *ranked);

    for (size_t i = 0; i < *count; i++) {
        ranked[i] = (struct candidate){hash_pair(run, all[i].drive), all[i]};
    }
    qsort(ranked, *count, sizeof *ranked, by_rank);
    for (size_t i = 0; i < *count; i++) {
        all[i] = ranked[i].info;
    }
    free(ranked);
    return all;
}

static bool may_serve(struct object_store *s,
                      const struct substitute_wish *wish, uint16_t drive)
{
    if (!wish->takes_retiring && peers_is_retiring(s->options.peers, drive)) {
        return false;
    }
    if (wish->background &&
        !object_space_takes(s, drive, wish->chunk->shape.piece_bytes)) {
        return false;
    }
    return object_drive_is_well(s, drive) &&
           object_realm_has(s, object_store_realm(s, wish->chunk->group),
                            drive);
}

uint16_t object_substitute(struct object_store *s,
                           const struct substitute_wish *wish)
{
    size_t count;
    struct peer_info *all = drives_in_order(s, wish->chunk, &count);
    uint16_t best = PLACEMENT_NO_DRIVE;
    unsigned least = UINT_MAX;

    for (size_t i = 0; i < count && least > 0; i++) {
        unsigned burden;
        if (!may_serve(s, wish, all[i].drive)) {
            continue;
        }
        burden = burden_of(wish, &all[i], all, count);
        if (burden < least) {
            least = burden;
            best = all[i].drive;
        }
    }
    free(all);
    return best;
}

size_t object_possible_substitutes(struct object_store *s,
                                   const struct chunk_ref *chunk,
                                   uint16_t out[SUBSTITUTES_MAX])
{
    uint32_t realm = object_store_realm(s, chunk->group);
    size_t count, found = 0;
    struct peer_info *all = drives_in_order(s, chunk, &count);

    for (size_t i = 0; i < count && found < SUBSTITUTES_MAX; i++) {
        if (object_drive_answers(s, all[i].drive, PULSE_WRITE) &&
            object_realm_has(s, realm, all[i].drive)) {
            out[found++] = all[i].drive;
        }
    }
    free(all);
    return found;
}

uint16_t object_find_stray(struct object_store *s, const struct shard_key *key,
                           uint16_t own)
{
    size_t count;
    struct peer_info *all = object_all_drives(s, &count);
    uint16_t found = PLACEMENT_NO_DRIVE;
    struct shard_info info;

    for (size_t i = 0; i < count && found == PLACEMENT_NO_DRIVE; i++) {
        if (all[i].drive != own &&
            object_drive_answers(s, all[i].drive, PULSE_READ) &&
            peers_stat(s->options.peers, all[i].drive, key, &info, NULL) == 0) {
            found = all[i].drive;
        }
    }
    free(all);
    return found;
}
