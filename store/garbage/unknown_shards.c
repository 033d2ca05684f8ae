#include "store/garbage/unknown_shards.h"

#include <stdlib.h>

#include "base/err.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/objects/command_object.h"
#include "object/drives.h"
#include "object/manifest.h"
#include "object/object_gc.h"
#include "store/jobs/job.h"
#include "store/store.h"

#define PAGE 4096 /* shards for each read of the catalogue */

struct page {
    struct shard_info shards[PAGE];
    struct meta_run runs[PAGE];
};

int unknown_shards_flush_proposals(struct meta *meta, struct err *err)
{
    int rc = 0;

    for (unsigned i = 0; i < meta_partitions(meta) && rc == 0; i++) {
        rc = PROPOSE(meta_partition(meta, i), err, GARBAGE_DONE, 0);
    }
    return rc;
}

struct meta_run unknown_shards_run(const struct shard_key *key)
{
    return (struct meta_run){.hi = key->hi,
                             .lo = key->lo & ~MANIFEST_CHUNK_LO_MASK};
}

int unknown_shards_order(const void *a, const void *b)
{
    const struct meta_run *x = a, *y = b;

    return x->hi != y->hi ? (x->hi > y->hi) - (x->hi < y->hi)
                          : (x->lo > y->lo) - (x->lo < y->lo);
}

int unknown_shards_ask_writers(struct store *store, const struct meta_run *run,
                               bool *written)
{
    *written = object_put_in_flight(store->objects, run->hi, run->lo);
    return *written || store->cluster == NULL
               ? 0
               : cluster_put_in_flight(store->cluster, run->hi, run->lo,
                                       written);
}

static int see_page(const struct unknown_shards *u, uint16_t drive,
                    struct page *p, size_t listed, struct err *err)
{
    size_t count = 0;
    int rc;

    for (size_t i = 0; i < listed; i++) {
        const struct shard_key key = p->shards[i].key;
        if (u->selects == NULL || u->selects(&key)) {
            p->shards[count] = p->shards[i];
            p->runs[count++] = unknown_shards_run(&key);
        }
    }
    rc = meta_runs_find(u->store->meta, p->runs, count, err);
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = p->runs[i].known ? 0 : u->found(u->arg, drive, &p->shards[i], err);
    }
    return rc;
}

int unknown_shards_find(const struct unknown_shards *u, size_t i,
                        struct err *err)
{
    struct drives *drives = u->store->drives;
    struct page *p = mem_alloc(sizeof *p);
    struct shard_store_stats before;
    const struct shard_key *from = NULL;
    struct shard_key last;
    size_t listed = PAGE;
    int rc = 0;

    drives_stats(drives, i, &before);
    while (rc == 0 && listed == PAGE) {
        listed = drives_list(drives, i, from, p->shards, PAGE);
        last = p->shards[PAGE - 1].key;
        from = &last;
        rc = job_goes_on(u->job) ? see_page(u, before.drive, p, listed, err)
                                 : ERR_CLOSED;
    }
    free(p);
    return rc == 0 ? drives_check(drives, i, &before, err) : rc;
}
