#include "store/erase/purge_step.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/clock.h"
#include "base/err.h"
#include "base/mem.h"
#include "cluster/cluster.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/erasures/command_purge.h"
#include "meta/tables/erasures/meta_purge.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/drives.h"
#include "object/object_copy.h"
#include "object/object_get.h"
#include "object/object_put.h"
#include "store/garbage/unknown_shards.h"
#include "store/jobs/job.h"
#include "store/jobs/timekeeper.h"
#include "store/store.h"

/* A wait lasts a quarter of the step's age, within these bounds. An attempt
 * that failed may have been expensive, so it is repeated less often. */
#define LOOK_MIN_MS 10
#define LOOK_MAX_MS 1000
#define AGAIN_MIN_MS 500
#define AGAIN_MAX_MS 60000
#define QUIET_MS 500 /* a shorter wait is not worth telling */
/* Unknown shards that are watched at a time. With more, the drive is searched
 * again once these are gone. */
#define UNKNOWN_MAX 65536

/* ---- telling and waiting ---- */

static int tell(struct purge_step *p, const char *waiting, struct err *err)
{
    const struct store *store = p->store;

    return PROPOSE(
        store->meta, err, PURGE_TELL,
        .server = store->cluster != NULL ? cluster_server(store->cluster) : 1,
        .step = p->id, .waiting = bytes_of(waiting));
}

void purge_step_tell(struct purge_step *p, const char *waiting)
{
    if (strcmp(p->told, waiting) != 0 && waiting[0] != '\0' &&
        tell(p, waiting, NULL) == 0) {
        snprintf(p->told, sizeof p->told, "%s", waiting);
    }
}

static uint64_t age_ms(const struct purge_step *p)
{
    return clock_mono_ms() - p->began_ms;
}

static bool rest(struct purge_step *p, uint64_t min_ms, uint64_t max_ms)
{
    uint64_t ms = age_ms(p) / 4;
    struct meta_purge now;
    bool other;

    if (!job_rest(p->job, ms < min_ms ? min_ms : ms > max_ms ? max_ms : ms)) {
        return false;
    }
    other =
        meta_purge_get(p->store->meta, &now, NULL) == 0 && now.step != p->id;
    meta_purge_free(&now);
    /* A server that has become the leader begins a purge of its own. */
    return !other && store_leads(p->store) == p->leads;
}

bool purge_step_wait(struct purge_step *p, const char *waiting)
{
    if (waiting != NULL && age_ms(p) >= QUIET_MS) {
        purge_step_tell(p, waiting);
    }
    return rest(p, LOOK_MIN_MS, LOOK_MAX_MS);
}

bool purge_step_persist(struct purge_step *p,
                        int (*attempt)(struct purge_step *p, void *arg,
                                       struct err *err),
                        void *arg)
{
    for (;;) {
        struct err err = {{0}};
        int rc = attempt(p, arg, &err);
        if (rc == 0 || rc == ERR_CLOSED) {
            return rc == 0;
        }
        purge_step_tell(p, err.text);
        if (!rest(p, AGAIN_MIN_MS, AGAIN_MAX_MS)) {
            return false;
        }
    }
}

/* Are all drives up, and may bytes be deleted? */
static bool may_go_on(struct store *store, struct err *why)
{
    for (size_t i = 0; i < drives_count(store->drives); i++) {
        struct shard_store_stats now;
        drives_stats(store->drives, i, &now);
        if (drives_check(store->drives, i, &now, why) != 0) {
            return false;
        }
    }
    return store_may_delete(store, why);
}

static int await_drives(struct purge_step *p)
{
    struct err why = {{0}};

    while (!may_go_on(p->store, &why)) {
        if (!purge_step_wait(p, why.text)) {
            return ERR_CLOSED;
        }
    }
    return 0;
}

/* ---- earlier reads and writes ---- */

struct runs {
    struct meta_run *items; /* sorted */
    size_t count;
};

static void add_run(void *arg, uint64_t hi, uint64_t lo)
{
    buf_append(arg, &(struct meta_run){.hi = hi, .lo = lo},
               sizeof(struct meta_run));
}

/* Returns the runs that are being written, or else read. */
static struct runs open_runs(struct purge_step *p, bool writes)
{
    struct buf all = {0};
    struct runs r;

    (writes ? object_puts_each : object_gets_each)(p->store->objects, add_run,
                                                   &all);
    r = (struct runs){(void *)all.data, all.len / sizeof *r.items};
    if (r.count > 0) {
        qsort(r.items, r.count, sizeof *r.items, unknown_shards_order);
    }
    return r;
}

/* Is a run of @earlier still open? Those that are marked as named do not count.
 */
static bool any_open(struct purge_step *p, bool writes,
                     const struct runs *earlier)
{
    struct runs now = open_runs(p, writes);
    bool any = false;

    for (size_t i = 0; i < earlier->count && now.count > 0 && !any; i++) {
        any = !earlier->items[i].named &&
              bsearch(&earlier->items[i], now.items, now.count,
                      sizeof *now.items, unknown_shards_order) != NULL;
    }
    free(now.items);
    return any;
}

/* Keeps those of @runs that became garbage less than --gc-delay ago. */
static int keep_recent_garbage(struct store *store, struct runs *runs,
                               struct err *err)
{
    uint64_t now_ms = timekeeper_now_ms(store);
    size_t kept = 0;

    for (size_t i = 0; i < runs->count; i++) {
        struct meta_run_garbage g;
        int rc = meta_run_garbage(store->meta, &runs->items[i], &g, err);
        if (rc != 0) {
            return rc;
        }
        if (g.since_ms != 0 &&
            now_ms < g.since_ms + store->options->gc_delay_ms) {
            runs->items[kept++] = runs->items[i];
        }
    }
    runs->count = kept;
    return 0;
}

/* Reads of garbage get as long as --gc-delay gives them anyway. Their pins give
 * them no more. */
static int await_reads(struct purge_step *p, struct err *err)
{
    struct runs earlier = open_runs(p, false);
    int rc = meta_runs_find(p->store->meta, earlier.items, earlier.count, err);

    while (rc == 0 && age_ms(p) < p->store->options->gc_delay_ms) {
        rc = keep_recent_garbage(p->store, &earlier, err);
        if (rc != 0 || !any_open(p, false, &earlier)) {
            break;
        }
        if (!purge_step_wait(p, "deleted data is still being read")) {
            rc = ERR_CLOSED;
        }
    }
    free(earlier.items);
    return rc;
}

/* What was read may be written elsewhere, so the writes come second. */
static int settle(struct purge_step *p, void *arg, struct err *err)
{
    int rc = await_reads(p, err);
    struct runs earlier = open_runs(p, true);

    (void)arg;
    while (rc == 0 && any_open(p, true, &earlier)) {
        rc = purge_step_wait(p,
                             "uploads or copies that began earlier are "
                             "still running")
                 ? 0
                 : ERR_CLOSED;
    }
    free(earlier.items);
    return rc == 0 ? await_drives(p) : rc;
}

/* ---- unknown shards ---- */

/* The orphans that a step waits for. */
struct unknown {
    struct purge_step *step;
    size_t searched;       /* the number of the drive that is being searched */
    struct meta_run asked; /* the last run whose writers were asked */
    bool is_written;
    size_t count;
    size_t drives[UNKNOWN_MAX];
    struct shard_key keys[UNKNOWN_MAX];
    struct meta_run runs[UNKNOWN_MAX];
};

/* A run that is being written has begun since all servers settled, so it has no
 * bytes that this purge must remove. */
static bool is_written(struct unknown *u, const struct meta_run *run)
{
    if (unknown_shards_order(run, &u->asked) != 0) {
        bool written;
        u->asked = *run;
        u->is_written =
            unknown_shards_ask_writers(u->step->store, run, &written) == 0 &&
            written;
    }
    return u->is_written;
}

static int add_unknown(void *arg, uint16_t drive,
                       const struct shard_info *shard, struct err *err)
{
    const struct meta_run run = unknown_shards_run(&shard->key);
    struct unknown *u = arg;

    (void)drive;
    (void)err;
    if (u->count == UNKNOWN_MAX) {
        return ERR_LIMIT;
    }
    if (!is_written(u, &run)) {
        u->drives[u->count] = u->searched;
        u->keys[u->count] = shard->key;
        u->runs[u->count++] = run;
    }
    return 0;
}

/* Keeps the shards that are still on their drives, and still unknown. */
static int sift(struct unknown *u, struct err *err)
{
    struct store *store = u->step->store;
    int rc = meta_runs_find(store->meta, u->runs, u->count, err);
    size_t kept = 0;

    for (size_t n = 0; n < u->count && rc == 0; n++) {
        if (!u->runs[n].known &&
            drives_holds(store->drives, u->drives[n], &u->keys[n])) {
            u->drives[kept] = u->drives[n];
            u->keys[kept] = u->keys[n];
            u->runs[kept++] = u->runs[n];
        }
    }
    u->count = rc == 0 ? kept : u->count;
    return rc;
}

/* Waits until each shard of @u has become known, or was deleted. Only the job
 * "orphans" may delete it. */
static int await_orphans(struct unknown *u, struct err *err)
{
    struct purge_step *p = u->step;
    int rc = sift(u, err);

    while (rc == 0 && u->count > 0) {
        atomic_store(&p->store->purge_awaits_orphans, true);
        rc = purge_step_wait(p,
                             "the job orphans has not yet deleted the shards "
                             "that the catalogue does not know")
                 ? sift(u, err)
                 : ERR_CLOSED;
    }
    atomic_store(&p->store->purge_awaits_orphans, false);
    return rc;
}

/* All drives are searched first, so that they share one wait. */
static int await_unknown(struct purge_step *p, struct err *err)
{
    struct unknown *u = mem_alloc(sizeof *u);
    const struct unknown_shards search = {
        .store = p->store, .job = p->job, .found = add_unknown, .arg = u};
    int rc = 0;

    u->step = p;
    while (rc == 0 && u->searched < drives_count(p->store->drives)) {
        rc = unknown_shards_find(&search, u->searched, err);
        if (rc == ERR_LIMIT) {
            rc = await_orphans(u, err);
        } else {
            u->searched++;
        }
    }
    rc = rc == 0 ? await_orphans(u, err) : rc;
    free(u);
    return rc;
}

/* ---- the drives ---- */

static int wipe_drives(struct purge_step *p, struct err *err)
{
    struct drives *drives = p->store->drives;
    int rc = 0;

    drives_wipe(drives);
    for (size_t i = 0; i < drives_count(drives) && rc == 0;) {
        if (drives_wipe_ended(drives, i, &rc, err)) {
            i++;
        } else if (!purge_step_wait(p, "deleted data is being overwritten")) {
            rc = ERR_CLOSED;
        }
    }
    return rc;
}

/* After the barrier, this server's copy of the catalogue has forgotten the runs
 * that the purge has deleted, so it refuses every new copy of their shards
 * (object/object_copy.h). */
static int await_copies(struct purge_step *p, struct err *err)
{
    struct object_store *objects = p->store->objects;
    int rc = meta_barrier(p->store->meta, err);
    uint64_t mark = object_copies_mark(objects);

    while (rc == 0 && !object_copies_have_ended(objects, mark)) {
        if (!purge_step_wait(p, "shards are still being rebuilt or moved")) {
            rc = ERR_CLOSED;
        }
    }
    return rc;
}

/* *@arg says whether to wipe, too. A drive that was opened again meanwhile may
 * have got deleted shards back, so that is an error. */
static int clear_drives(struct purge_step *p, void *arg, struct err *err)
{
    struct drives *drives = p->store->drives;
    size_t count = drives_count(drives);
    struct shard_store_stats *before = mem_calloc(count + 1, sizeof *before);
    int rc = await_copies(p, err);

    rc = rc == 0 ? await_drives(p) : rc;
    for (size_t i = 0; i < count && rc == 0; i++) {
        drives_stats(drives, i, &before[i]);
    }
    rc = rc == 0 ? await_unknown(p, err) : rc;
    if (rc == 0 && *(const bool *)arg) {
        rc = wipe_drives(p, err);
    }
    for (size_t i = 0; i < count && rc == 0; i++) {
        rc = drives_check(drives, i, &before[i], err);
    }
    free(before);
    return rc;
}

static int tell_done(struct purge_step *p, void *arg, struct err *err)
{
    (void)arg;
    p->told[0] = '\0';
    return tell(p, "", err);
}

bool purge_step_do(struct purge_step *p, enum meta_purge_task task)
{
    bool wipes = task == META_PURGE_WIPE;

    job_begin(p->job, 0, "removing erased data from the drives");
    return purge_step_persist(
               p, task == META_PURGE_SETTLE ? settle : clear_drives, &wipes) &&
           purge_step_persist(p, tell_done, NULL);
}
