/* The job "orphans" searches this server's drives for shards that the catalogue
 * does not know (object/object_gc.h). The witness decides whether they are
 * deleted. A search of a large store takes minutes, so it has its own thread.
 *
 * A search that finds orphans to delete only notes them. All manifests are then
 * read once, for all drives (unnamed_runs.h), and a second search deletes the
 * orphans that none of them names. If a manifest does name one, the catalogue
 * contradicts itself. All orphans then stay, and so does the garbage.
 *
 * An orphan usually stays for --orphan-age, because its manifest may still be
 * on its way to the catalogue. A purge cannot wait that long. So the job
 * remembers the runs that were unknown, and that no server was writing. It lets
 * their proposals arrive, and commits one of its own behind them. Those that
 * are still unknown then are abandoned.
 *
 * A drain cannot wait either. So once a drive has only shards that cannot be
 * moved (leftovers.h), their unknown runs are abandoned in the same way.
 */
#include "store/garbage/orphans.h"

#include <stdlib.h>
#include <string.h>

#include "base/buf.h"
#include "base/check.h"
#include "base/clock.h"
#include "base/log.h"
#include "base/monitor/alarm.h"
#include "base/monitor/deletion.h"
#include "base/monitor/metrics.h"
#include "cluster/cluster.h"
#include "meta/meta.h"
#include "meta/propose.h"
#include "meta/tables/history/meta_timeline.h"
#include "meta/tables/objects/meta_runs.h"
#include "object/drives.h"
#include "object/object_gc.h"
#include "store/garbage/leftovers.h"
#include "store/garbage/pin_poll.h"
#include "store/garbage/unknown_shards.h"
#include "store/garbage/unnamed_runs.h"
#include "store/jobs/jobs.h"
#include "store/jobs/search_pace.h"
#include "store/store.h"
#include "store/witness/witness.h"

#define ROUND_EVERY_MS 500
#define ALONE_MS 1000    /* between urgent searches on a single server */
#define REFUSED_MS 60000 /* the same anywhere, if the witness keeps orphans */
/* Runs that are remembered, in 24 MiB. The next search notes the rest. */
#define RUNS_MAX ((size_t)1 << 20)
#define LEFTOVERS_EVERY_MS 2000
#define LEFTOVERS_REST_TIMES 100 /* so the looks use at most 1% of a core */
/* Orphans that keep coming must not keep the job reading the manifests. */
#define PROOF_REST_TIMES 100
/* The subject of the alarm about the manifests. Drives have lower ones. */
#define OF_MANIFESTS ((uint64_t)1 << 16)

struct orphans {
    struct store *store;
    struct job *job;
    struct metric *collected;
    uint64_t search_at_ms;
    /* Of the last search: */
    uint64_t searched_ms, worked_us; /* 0: there was none */
    uint64_t forgotten;              /* when it began */
    bool refused;           /* the witness kept the orphans of a drive */
    bool was_paused;        /* deletion was, as after a restore */
    size_t searched_drives; /* to their end, and with the witness's consent */
    struct buf unknown;     /* struct meta_run */
    struct buf abandoned;   /* the same, sorted; only during a search */
    struct unnamed_runs unnamed; /* only during a search */
    uint64_t proof_rest_ms;

    struct buf leftovers; /* struct meta_run */
    uint64_t leftovers_due_ms;
    struct pin_poll poll;
};

static bool orphans_may_run(void *arg)
{
    struct store *store = arg;
    struct alarms alarms = {0};
    bool paused = false;

    cluster_alarms(store->cluster, &alarms);
    for (size_t i = 0; i < alarms.count && !paused; i++) {
        paused = strcmp(alarms.items[i].name, ORPHANS_PAUSING_ALARM) == 0;
    }
    alarms_free(&alarms);
    return !paused;
}

static int find_run(struct store *store, struct meta_run *run)
{
    /* Nearly all runs are in the local copy, which needs no leader. */
    int rc = meta_runs_find_locally(store->meta, run, 1, NULL);

    if (rc != 0 || run->known || store->cluster == NULL) {
        return rc;
    }
    /* In this order: a put that had ended when its server was asked is in the
     * catalogue by then. */
    rc = unknown_shards_ask_writers(store, run, &run->known);
    return rc != 0 || run->known ? rc
                                 : meta_runs_find(store->meta, run, 1, NULL);
}

static enum object_run ask_catalogue(void *arg, uint64_t hi, uint64_t lo)
{
    struct orphans *o = arg;
    struct meta_run run = {.hi = hi, .lo = lo};

    if (!job_goes_on(o->job) || find_run(o->store, &run) != 0) {
        return OBJECT_RUN_UNSURE;
    }
    if (run.known) {
        return OBJECT_RUN_KNOWN;
    }
    if (o->unknown.len < RUNS_MAX * sizeof run) {
        buf_append(&o->unknown, &run, sizeof run);
    }
    return o->abandoned.len > 0 &&
                   bsearch(&run, o->abandoned.data,
                           o->abandoned.len / sizeof run, sizeof run,
                           unknown_shards_order) != NULL
               ? OBJECT_RUN_ABANDONED
               : OBJECT_RUN_UNKNOWN;
}

static void keep_only_unnamed(const struct unnamed_runs *unnamed,
                              struct buf *doomed)
{
    struct shard_key *keys = (struct shard_key *)(void *)doomed->data;
    size_t kept = 0;

    for (size_t i = 0; i < doomed->len / sizeof *keys; i++) {
        if (unnamed_runs_has(unnamed, &keys[i])) {
            keys[kept++] = keys[i];
        }
    }
    doomed->len = kept * sizeof *keys;
}

static void note_for_proof(struct unnamed_runs *unnamed,
                           const struct buf *doomed)
{
    const struct shard_key *keys = (const void *)doomed->data;

    for (size_t i = 0; i < doomed->len / sizeof *keys; i++) {
        unnamed_runs_add(unnamed, &keys[i]);
    }
}

static bool may_delete(void *arg, const struct object_orphans *found)
{
    struct orphans *o = arg;
    const struct witness_sweep sweep = {found, o->forgotten};
    bool permitted = orphans_may_run(o->store) &&
                     witness_permits_orphans(o->store->witness, &sweep);

    o->refused = o->refused || !permitted;
    o->searched_drives += permitted;
    if (permitted && !o->unnamed.proved) {
        note_for_proof(&o->unnamed, found->doomed);
    }
    keep_only_unnamed(&o->unnamed, found->doomed);
    return permitted;
}

static void abandon(struct orphans *o, struct buf *runs)
{
    if (runs->len > 0 &&
        unknown_shards_flush_proposals(o->store->meta, NULL) == 0) {
        o->abandoned = *runs;
        *runs = (struct buf){0};
        qsort(o->abandoned.data, o->abandoned.len / sizeof(struct meta_run),
              sizeof(struct meta_run), unknown_shards_order);
    }
}

/* Returns the number of deleted shards. */
static uint64_t search_drives(struct orphans *o)
{
    struct err err = {{0}};
    int rc;

    job_begin(o->job, 0, "searching the drives for orphans");
    o->refused = false;
    o->searched_drives = 0;
    o->was_paused = !store_may_delete(o->store, NULL);
    buf_free(&o->unknown);
    rc = meta_runs_forgotten(o->store->meta, &o->forgotten, &err);
    if (job_fails(o->job, "read the catalogue", rc, &err)) {
        return 0;
    }
    return object_collect_orphans(o->store->objects, ask_catalogue, may_delete,
                                  o);
}

static bool has_searched_all(const struct orphans *o)
{
    struct drives *drives = o->store->drives;
    size_t working = 0;

    for (size_t i = 0; i < drives_count(drives); i++) {
        struct shard_store_stats stats;
        drives_stats(drives, i, &stats);
        working += stats.state == DRIVE_UP;
    }
    return o->searched_drives > 0 && o->searched_drives >= working;
}

static void end_contradiction(struct orphans *o)
{
    atomic_store(&o->store->runs_miscounted, false);
    deletion_succeed(DELETER_ORPHANS, OF_MANIFESTS);
}

/* Returns true if no manifest names the orphans that were noted. */
static bool prove(struct orphans *o)
{
    uint64_t began_us = clock_worked_us();
    struct err err = {{0}};
    int rc;

    job_begin(o->job, 0, "checking that no manifest names the orphans");
    rc = unnamed_runs_prove(&o->unnamed, o->store->meta, o->job, &err);
    o->proof_rest_ms = (clock_worked_us() - began_us) * PROOF_REST_TIMES / 1000;
    if (rc == 0) {
        end_contradiction(o);
        return true;
    }
    o->refused = true;
    if (rc == ERR_CORRUPT) {
        atomic_store(&o->store->runs_miscounted, true);
        deletion_refuse(DELETER_ORPHANS, OF_MANIFESTS,
                        "%s, so orphans and garbage are kept", err.text);
    } else if (rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "orphans: could not read the manifests", "%s",
                 err.text);
    }
    return false;
}

static void search(struct orphans *o)
{
    uint64_t began_us = clock_worked_us(), count = search_drives(o);

    CHECK(count == 0); /* nothing is proved yet */
    o->proof_rest_ms = 0;
    if (o->unnamed.runs.len > 0) {
        count = prove(o) ? search_drives(o) : 0;
    } else if (has_searched_all(o)) {
        end_contradiction(o);
    }
    unnamed_runs_free(&o->unnamed);
    buf_free(&o->abandoned);
    metric_add(o->collected, count);
    if (count > 0) {
        log_errf(LOG_INFO, "orphans", "%llu shards collected",
                 (unsigned long long)count);
    }
    o->searched_ms = clock_mono_ms();
    /* Only the next search shows that the deletions have succeeded. */
    o->worked_us = count > 0 ? 0 : clock_worked_us() - began_us;
    o->search_at_ms =
        job_clock_ms() + o->proof_rest_ms +
        search_pace_ms(o->store->options->orphan_age_ms, o->worked_us);
}

static uint64_t shortest_rest_ms(const struct orphans *o)
{
    /* A resume has answered the witness's refusal. */
    bool resumed = o->was_paused && store_may_delete(o->store, NULL);

    if (o->refused && !resumed) {
        return REFUSED_MS;
    }
    return o->store->cluster != NULL ? META_ARRIVAL_MS : ALONE_MS;
}

static int note_leftover(void *arg, uint16_t drive,
                         const struct shard_info *shard, struct err *err)
{
    struct orphans *o = arg;
    struct meta_run run = unknown_shards_run(&shard->key);
    int rc;

    (void)drive;
    (void)err;
    if (o->leftovers.len >= RUNS_MAX * sizeof run ||
        object_put_in_flight(o->store->objects, run.hi, run.lo)) {
        return 0;
    }
    rc = find_run(o->store, &run);
    if (rc == 0 && !run.known) {
        buf_append(&o->leftovers, &run, sizeof run);
    }
    return rc;
}

static void find_leftovers(struct orphans *o)
{
    const struct unknown_shards unknown = {
        .store = o->store, .job = o->job, .found = note_leftover, .arg = o};
    struct drives *drives = o->store->drives;

    for (size_t i = 0; i < drives_count(drives); i++) {
        struct shard_store_stats stats;
        if (!leftovers_fill_drive(o->store, i)) {
            continue;
        }
        drives_stats(drives, i, &stats);
        if (stats.state == DRIVE_UP && store_may_delete(o->store, NULL)) {
            /* After an error, the next look finds the rest. */
            unknown_shards_find(&unknown, i, NULL);
            leftovers_delete_garbage(o->store, o->job, i, &o->poll);
        }
    }
}

/* Deletes the leftovers that the last call found, and looks for more. */
static void collect_leftovers(struct orphans *o)
{
    uint64_t began_us, rest_ms;

    if (o->leftovers.len > 0) {
        abandon(o, &o->leftovers);
        search(o);
        buf_free(&o->leftovers);
    }
    began_us = clock_worked_us();
    find_leftovers(o);
    rest_ms = o->leftovers.len > 0 ? shortest_rest_ms(o) : LEFTOVERS_EVERY_MS;
    rest_ms += (clock_worked_us() - began_us) * LEFTOVERS_REST_TIMES / 1000;
    o->leftovers_due_ms = clock_mono_ms() + rest_ms;
}

static uint64_t orphans_round(void *state)
{
    struct orphans *o = state;
    const struct server_options *options = o->store->options;
    uint64_t rested_ms = clock_mono_ms() - o->searched_ms;

    if (atomic_load(&o->store->purge_awaits_orphans) &&
        rested_ms >= shortest_rest_ms(o)) {
        abandon(o, &o->unknown);
        search(o);
    } else if (job_is_due(o->job, o->search_at_ms)) {
        search(o);
    }
    if (clock_mono_ms() >= o->leftovers_due_ms) {
        collect_leftovers(o);
    }
    return options->gc_interval_ms < ROUND_EVERY_MS ? options->gc_interval_ms
                                                    : ROUND_EVERY_MS;
}

static void orphans_begin(void *state)
{
    struct orphans *o = state;

    o->collected = metric_counter("godwit_orphan_shards_total", NULL,
                                  "Unreferenced shards that were collected.");
}

static void orphans_close(void *state)
{
    struct orphans *o = state;

    buf_free(&o->unknown);
    buf_free(&o->leftovers);
    pin_poll_close(&o->poll);
}

const struct job_kind orphans_job = {
    JOB_NAME("orphans"),
    .purpose = "deletes shards that crashes have left behind",
    .place = JOB_EVERY_SERVER,
    .pauses_with = &janitor_job,
    .may_run = orphans_may_run,
    JOB_STATE(struct orphans),
    .begin = orphans_begin,
    .round = orphans_round,
    .close = orphans_close,
};
