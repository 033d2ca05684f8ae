#include "store/objects/part_check.h"

#include <stdlib.h>

#include "base/clock.h"
#include "base/err.h"
#include "cluster/survey.h"
#include "meta/meta.h"
#include "object/lost.h"
#include "object/manifest.h"
#include "object/repair/object_recheck.h"
#include "store/store.h"

/* The job "mender" repairs parts as it does objects. So they need no check of
 * their own once it has finished. Shards on silent servers count as present. */
static bool repairs_are_outstanding(struct store *store)
{
    struct survey shards;

    cluster_survey(store->cluster, store->objects, &shards);
    return shards.unchecked.count > 0 || shards.chunks_queued > 0 ||
           shards.chunks_lost > 0;
}

struct part_check part_check_begin(struct store *store, uint64_t created_ms)
{
    struct part_check c = {.store = store};

    c.doubts_all = created_ms <= object_doubted_ms(store->objects) &&
                   repairs_are_outstanding(store);
    c.lost = cluster_losses(store->cluster, store->objects, &c.lost_count);
    c.is_needed = c.doubts_all || c.lost_count > 0;
    c.repair_until_ms = clock_mono_ms() + RECHECK_REPAIR_MS;
    return c;
}

/* The drives show whether a lost chunk has returned, unless it is unsolved. */
static int check_run(const struct part_check *c, const struct manifest *m,
                     struct err *err)
{
    bool is_doubted = c->doubts_all;

    for (size_t i = 0; i < c->lost_count; i++) {
        const struct lost_chunk *lost = &c->lost[i];
        if (lost->hi != m->id_hi || lost->lo - m->id_lo >= m->count) {
            continue;
        }
        if (lost->is_unsolved) {
            return err_set(err, ERR_UNAVAILABLE,
                           "its shards no longer match its checksum");
        }
        is_doubted = true;
    }
    return is_doubted
               ? object_recheck(c->store->objects, m, c->repair_until_ms, err)
               : 0;
}

int part_check_take(const struct part_check *c, const struct meta_part *part,
                    struct err *err)
{
    struct manifest m;
    int rc;

    if (!c->is_needed || part->manifest_len == 0) {
        return 0;
    }
    rc = manifest_decode(part->manifest, part->manifest_len, &m, err);
    if (rc != 0) {
        return rc;
    }
    rc = check_run(c, &m, err);
    manifest_free(&m);
    return rc;
}

void part_check_end(struct part_check *c)
{
    free(c->lost);
}
