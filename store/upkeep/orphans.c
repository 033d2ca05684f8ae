#include "store/upkeep/orphans.h"

#include "cluster/cluster.h"
#include "meta/meta.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/object_gc.h"
#include "store/jobs/job.h"
#include "store/store.h"
#include "store/upkeep/witness.h"

struct orphans {
    struct store *store;
    struct job *job;
    uint64_t forgotten; /* when the search began */
    bool unsure;        /* of a shard of the present drive */
};

static int find_run(struct store *store, struct meta_run *run)
{
    /* Nearly all runs are in the local copy, which needs no leader. */
    int rc = meta_runs_find_locally(store->meta, run, 1, NULL);

    if (rc != 0 || run->known || store->cluster == NULL) {
        return rc;
    }
    /* In this order: a put that had ended when its server was asked is in the
     * catalogue by then. */
    rc = cluster_put_in_flight(store->cluster, run->hi, run->lo, &run->known);
    return rc != 0 || run->known ? rc
                                 : meta_runs_find(store->meta, run, 1, NULL);
}

static enum object_run ask_catalogue(void *arg, uint64_t hi, uint64_t lo)
{
    struct orphans *o = arg;
    struct meta_run run = {.hi = hi, .lo = lo};

    /* One question without an answer ends the search, because each further one
     * could take as long. */
    o->unsure =
        o->unsure || !job_goes_on(o->job) || find_run(o->store, &run) != 0;
    if (o->unsure) {
        return OBJECT_RUN_UNSURE;
    }
    return run.known ? OBJECT_RUN_KNOWN : OBJECT_RUN_UNKNOWN;
}

static bool may_delete(void *arg, const struct object_orphans *found)
{
    struct orphans *o = arg;
    const struct witness_sweep sweep = {found, o->forgotten};
    bool sure = !o->unsure;

    o->unsure = false;
    return sure && witness_permits_orphans(o->store->witness, &sweep);
}

uint64_t orphans_collect(struct store *store, struct job *job)
{
    struct orphans o = {.store = store, .job = job};

    return meta_runs_forgotten(store->meta, &o.forgotten, NULL) == 0
               ? object_collect_orphans(store->objects, ask_catalogue,
                                        may_delete, &o)
               : 0;
}
