#include "store/garbage/leftovers.h"

#include "base/check.h"
#include "cluster/cluster.h"
#include "object/drives.h"
#include "object/object_copy.h"
#include "object/object_move.h"
#include "store/garbage/garbage.h"
#include "store/garbage/unknown_shards.h"
#include "store/jobs/job.h"
#include "store/objects/run_end.h"
#include "store/store.h"

#define PAGE 256 /* shards for each question to the other servers */

struct page {
    size_t count;
    struct shard_info shards[PAGE];
    struct meta_run runs[PAGE];
};

static bool is_erased_stray(struct store *store, uint16_t drive,
                            const struct shard_info *shard)
{
    enum run_need need;

    return object_is_stray(store->objects, drive, shard) &&
           object_run_need(store->objects, shard->key.hi, shard->key.lo, &need,
                           NULL) == 0 &&
           need == RUN_ERASED;
}

static bool is_leftover(struct store *store, uint16_t drive,
                        const struct shard_info *shard)
{
    return shard->damaged || is_erased_stray(store, drive, shard);
}

bool leftovers_fill_drive(struct store *store, size_t i)
{
    uint16_t drive = drives_id(store->drives, i);
    struct shard_info shard;
    struct shard_key after;
    const struct shard_key *from = NULL;

    while (drives_list(store->drives, i, from, &shard, 1) > 0) {
        if (!is_leftover(store, drive, &shard)) {
            return false;
        }
        after = shard.key;
        from = &after;
    }
    return from != NULL;
}

/* Keeps the strays in @p that are leftovers of garbage. */
static int select_garbage(struct store *store, uint16_t drive, struct page *p)
{
    size_t count = 0;
    int rc;

    for (size_t i = 0; i < p->count; i++) {
        p->runs[i] = unknown_shards_run(&p->shards[i].key);
    }
    rc = meta_runs_find(store->meta, p->runs, p->count, NULL);
    for (size_t i = 0; i < p->count && rc == 0; i++) {
        if (p->runs[i].known && !p->runs[i].named &&
            object_is_stray(store->objects, drive, &p->shards[i]) &&
            is_leftover(store, drive, &p->shards[i])) {
            p->shards[count] = p->shards[i];
            p->runs[count++] = p->runs[i];
        }
    }
    p->count = count;
    return rc;
}

/* A download may still use the good blocks of a damaged shard. */
static void delete_unpinned(struct store *store, uint16_t drive, struct page *p,
                            struct pin_poll *poll)
{
    struct pin_run runs[PAGE];
    bool pinned[PAGE];

    CHECK(p->count > 0);
    for (size_t i = 0; i < p->count; i++) {
        runs[i] = (struct pin_run){p->runs[i].hi, p->runs[i].lo};
    }
    if (!pin_poll_ask(poll, store, runs, p->count, pinned) ||
        !garbage_may_go(store, NULL) ||
        run_end_check(store, DELETER_GARBAGE, p->runs, p->count, NULL) != 0) {
        return;
    }
    for (size_t i = 0; i < p->count; i++) {
        if (!pinned[i]) {
            object_delete_stray(store->objects, drive, &p->shards[i]);
        }
    }
}

void leftovers_delete_garbage(struct store *store, struct job *job, size_t i,
                              struct pin_poll *poll)
{
    uint16_t drive = drives_id(store->drives, i);
    const struct shard_key *from = NULL;
    struct shard_key after;
    struct page p;

    /* Only the newest layout says which shards are strays. */
    if (store->cluster != NULL &&
        cluster_follow_now(store->cluster, NULL) != 0) {
        return;
    }
    while (job_goes_on(job) && (p.count = drives_list(store->drives, i, from,
                                                      p.shards, PAGE)) > 0) {
        after = p.shards[p.count - 1].key;
        from = &after;
        if (select_garbage(store, drive, &p) != 0) {
            return;
        }
        if (p.count > 0) {
            delete_unpinned(store, drive, &p, poll);
        }
    }
}
