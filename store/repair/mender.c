/* The job "mender" checks that this server's drives have all their shards, and
 * queues the repairs.
 *
 * It walks all live runs when object/repair/object_mend.h or cluster/survey.h
 * finds a reason. A walk lasts until nearly all that it finds is rebuilt, which
 * takes hours for a large drive. If a new reason comes up meanwhile, a quick
 * walk for the most endangered chunks comes in between. While too many drives
 * are away, that walk also counts the chunks that cannot be read.
 */

#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "cluster/survey.h"
#include "object/drives.h"
#include "object/repair/object_mend.h"
#include "object/repair/object_outage.h"
#include "store/jobs/jobs.h"
#include "store/jobs/needed_runs.h"
#include "store/repair/unsolved.h"
#include "store/store.h"

#define LOOK_MS 500
/* Reasons come in bursts, such as a server's stop and its start. For this long,
 * a new reason therefore restarts the first walk instead of waiting for it. */
#define RESTART_MS 60000

struct mender {
    struct store *store;
    struct job *job;
    struct unsolved_file unsolved;
    uint64_t looked_ms;
    uint64_t restart_until_ms;
    uint64_t manifests;  /* that an urgent walk has seen */
    uint64_t outage;     /* the mark of the outage that the walk is for */
    uint64_t unreadable; /* chunks that an urgent walk has seen */
    bool restart;        /* the urgent walk */
    bool left_out;       /* by urgent walks since the last full one began */
    bool failed;         /* a walk of this mending */
};

static bool goes_on(void *arg)
{
    struct mender *m = arg;

    return job_goes_on(m->job);
}

/* If the result is true, a walk must begin. */
static bool is_wanted(struct mender *m)
{
    struct store *store = m->store;
    uint64_t outage = object_outage_now(store->objects).mark;
    bool wanted;

    if (outage == 0) {
        atomic_store(&store->outage_chunks, 0);
    } else if (outage != m->outage) {
        object_mend_request(store->objects);
    }
    m->outage = outage;
    if (cluster_check_is_outdated(store->cluster)) {
        object_mend_request(store->objects);
    }
    wanted = object_mend_wanted(store->objects);
    if (wanted) {
        cluster_check_begin(store->cluster);
    }
    unsolved_save(&m->unsolved, store);
    m->looked_ms = clock_mono_ms();
    return wanted;
}

static bool is_wanted_again(struct mender *m)
{
    return clock_mono_ms() - m->looked_ms >= LOOK_MS && is_wanted(m);
}

static void walk(struct mender *m, meta_scan_fn fn)
{
    struct err err = {{0}};
    bool has_work =
        drives_count(m->store->drives) > 0 || m->unsolved.saved.len > 0;
    int rc = has_work ? needed_runs_scan_live(m->store, fn, m, &err) : 0;

    if (rc != 0 && rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "mend", "%s", err.text);
    }
    m->failed = m->failed || (rc != 0 && !m->restart);
}

/* A walk may take minutes, so a higher count is published at once. */
static void count_unreadable(struct mender *m, const void *manifest, size_t len)
{
    m->unreadable += object_outage_chunks(m->store->objects, manifest, len);
    if (m->unreadable > atomic_load(&m->store->outage_chunks)) {
        atomic_store(&m->store->outage_chunks, m->unreadable);
    }
}

static bool mend_urgent(void *arg, const void *manifest, size_t len)
{
    struct mender *m = arg;

    m->manifests++;
    if (m->outage != 0) {
        count_unreadable(m, manifest, len);
    }
    if (object_mend_urgent(m->store->objects, manifest, len, goes_on, m)) {
        m->left_out = true;
    }
    m->restart = m->looked_ms < m->restart_until_ms && is_wanted_again(m);
    return !m->restart && goes_on(m);
}

static void walk_urgent(struct mender *m)
{
    do {
        m->manifests = 0;
        m->unreadable = 0;
        m->restart = false;
        walk(m, mend_urgent);
    } while (m->restart);
    if (!m->failed) {
        atomic_store(&m->store->outage_chunks, m->unreadable);
    }
}

/* The full walk is never restarted, because where things happen often it would
 * never reach its end. */
static bool looks_and_goes_on(void *arg)
{
    struct mender *m = arg;

    if (is_wanted_again(m)) {
        walk_urgent(m);
    }
    return goes_on(m);
}

static bool mend_any(void *arg, const void *manifest, size_t len)
{
    struct mender *m = arg;

    object_mend(m->store->objects, manifest, len, looks_and_goes_on, m);
    job_did(m->job, 1);
    return looks_and_goes_on(m);
}

/* First what misses most; then all, as often as something was left out. */
static void mend(struct mender *m)
{
    bool whole;

    m->failed = false;
    m->left_out = false;
    m->restart_until_ms = clock_mono_ms() + RESTART_MS;
    job_begin(m->job, 0, "looking for lost shards");
    walk_urgent(m);
    while (m->left_out && !m->failed && goes_on(m)) {
        m->left_out = false;
        job_begin(m->job, m->manifests, "rebuilding lost shards");
        walk(m, mend_any);
    }
    whole = !m->failed && !m->left_out;
    if (whole) {
        cluster_check_end(m->store->cluster);
    }
    object_mend_ended(m->store->objects, whole);
}

static uint64_t mender_round(void *state)
{
    struct mender *m = state;

    if (is_wanted(m)) {
        mend(m);
    }
    return LOOK_MS;
}

static void wake(void *job)
{
    job_wake(job);
}

static void mender_begin(void *state)
{
    struct mender *m = state;

    object_mend_attach(m->store->objects);
    unsolved_open(&m->unsolved, m->store);
    cluster_check_on_demand(m->store->cluster, wake, m->job);
}

static void mender_close(void *state)
{
    struct mender *m = state;

    cluster_check_on_demand(m->store->cluster, NULL, NULL);
    unsolved_close(&m->unsolved, m->store);
}

const struct job_kind mender_job = {
    JOB_NAME("mender"),
    .purpose = "looks for shards that this server's drives lost",
    .place = JOB_EVERY_SERVER,
    JOB_STATE(struct mender),
    .begin = mender_begin,
    .round = mender_round,
    .close = mender_close,
};
