#include "store/garbage/unnamed_runs.h"

#include <stdlib.h>

#include "base/check.h"
#include "base/err.h"
#include "meta/tables/objects/meta_manifests.h"
#include "object/manifest.h"
#include "store/garbage/unknown_shards.h"
#include "store/jobs/job.h"

#define RUNS_MAX ((size_t)1 << 20)

struct proof {
    struct unnamed_runs *set;
    struct meta *meta;
    struct job *job;
    int status; /* why the scan was stopped */
    struct err why;
};

static size_t count_runs(const struct unnamed_runs *u)
{
    return u->runs.len / sizeof(struct meta_run);
}

static struct meta_run *find(const struct unnamed_runs *u, struct meta_run run)
{
    return bsearch(&run, u->runs.data, count_runs(u), sizeof run,
                   unknown_shards_order);
}

/* Several drives have shards of one run, and a search must find its only item.
 */
static void sort_uniquely(struct unnamed_runs *u)
{
    struct meta_run *runs = (struct meta_run *)(void *)u->runs.data;
    size_t count = count_runs(u), kept = 1;

    qsort(runs, count, sizeof *runs, unknown_shards_order);
    for (size_t i = 1; i < count; i++) {
        if (unknown_shards_order(&runs[i], &runs[kept - 1]) != 0) {
            runs[kept++] = runs[i];
        }
    }
    u->runs.len = kept * sizeof *runs;
}

/* A manifest and its run's row are committed together. So if the row exists
 * now, the manifest has only arrived late. */
static int see_named(struct proof *p, struct meta_run *run)
{
    int rc = meta_runs_find(p->meta, run, 1, &p->why);

    if (rc != 0 || run->known) {
        return rc;
    }
    return err_set(&p->why, ERR_CORRUPT,
                   "a manifest names the run %016llx%016llx, but the "
                   "catalogue's table of runs lacks it",
                   (unsigned long long)run->hi, (unsigned long long)run->lo);
}

static int see_manifest(struct proof *p, const void *manifest, size_t len)
{
    struct meta_run *run = NULL;
    struct manifest m;

    if (p->job != NULL && !job_goes_on(p->job)) {
        return err_set(&p->why, ERR_CLOSED, "the job was stopped");
    }
    if (manifest_decode(manifest, len, &m, &p->why) != 0) {
        return err_wrap(&p->why, ERR_CORRUPT,
                        "an invalid manifest may name any run");
    }
    if (m.count > 0) {
        run = find(p->set, (struct meta_run){.hi = m.id_hi, .lo = m.id_lo});
    }
    manifest_free(&m);
    return run != NULL && !run->known ? see_named(p, run) : 0;
}

static bool on_manifest(void *arg, const void *manifest, size_t len)
{
    struct proof *p = arg;

    p->status = see_manifest(p, manifest, len);
    return p->status == 0;
}

void unnamed_runs_add(struct unnamed_runs *u, const struct shard_key *key)
{
    const struct meta_run run = unknown_shards_run(key);
    size_t count = count_runs(u);
    bool repeats =
        count > 0 && unknown_shards_order(
                         &run, u->runs.data + u->runs.len - sizeof run) == 0;

    CHECK(!u->proved);
    if (!repeats && count < RUNS_MAX) {
        buf_append(&u->runs, &run, sizeof run);
    }
}

int unnamed_runs_prove(struct unnamed_runs *u, struct meta *meta,
                       struct job *job, struct err *err)
{
    struct proof p = {.set = u, .meta = meta, .job = job};
    int rc;

    CHECK(!u->proved);
    CHECK(count_runs(u) > 0);
    sort_uniquely(u);
    /* In this order, because a manifest can move into the garbage. */
    rc = meta_scan_manifests(meta, on_manifest, &p, err);
    if (rc == 0) {
        rc = meta_scan_garbage(meta, on_manifest, &p, err);
    }
    if (p.status != 0) {
        return err_set(err, p.status, "%s", p.why.text);
    }
    u->proved = rc == 0;
    return rc;
}

bool unnamed_runs_has(const struct unnamed_runs *u, const struct shard_key *key)
{
    const struct meta_run *run =
        u->proved ? find(u, unknown_shards_run(key)) : NULL;

    return run != NULL && !run->known;
}

void unnamed_runs_free(struct unnamed_runs *u)
{
    buf_free(&u->runs);
    u->proved = false;
}
