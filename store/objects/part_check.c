#include "store/objects/part_check.h"

#include "base/clock.h"
#include "cluster/survey.h"
#include "meta/meta.h"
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

    if (created_ms <= object_doubted_ms(store->objects)) {
        c.is_needed = repairs_are_outstanding(store);
        c.repair_until_ms = clock_mono_ms() + RECHECK_REPAIR_MS;
    }
    return c;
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
    rc = object_recheck(c->store->objects, &m, c->repair_until_ms, err);
    manifest_free(&m);
    return rc;
}
