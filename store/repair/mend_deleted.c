/* The job "mend-deleted" rebuilds the shards of deleted data on this server's
 * drives, so that a recovery within --gc-delay finds its objects whole.
 *
 * Whatever can cost a drive its shards makes the mender walk the live data. So
 * each of the mender's walks is followed by one of this job, which is repeated
 * for as long as it leaves anything behind. It has a thread of its own, because
 * it waits for each rebuild, and the mender must stay free for live data.
 */
#include "base/clock.h"
#include "base/err.h"
#include "base/log.h"
#include "base/monitor/alarm.h"
#include "object/drives.h"
#include "object/repair/object_deleted.h"
#include "object/repair/object_mend.h"
#include "store/jobs/jobs.h"
#include "store/jobs/needed_runs.h"
#include "store/store.h"

#define LOOK_MS 500
#define QUIET_MS 2000 /* a shorter rebuild is not worth telling */
#define AGAIN_MS 5000
#define AGAIN_TIMES 100 /* so repeated walks use at most 1% of a core */

static const struct alarm_kind degraded_alarm ALARM_IS_ADVICE = {
    "deleted-data-degraded",
    "Deleted data that a recovery could still bring back lacks shards.",
    "No stored object is affected. If you plan a recovery to an earlier time, "
    "replace no further drive until this advice has ended. It ends when the "
    "shards are rebuilt, or when --gc-delay has passed."};

struct mend_deleted {
    struct store *store;
    struct job *job;
    uint64_t followed_walks; /* of the mender */
    uint64_t again_at_ms;    /* UINT64_MAX: nothing was left behind */
    /* Of the walk under way: */
    struct deleted_chunks chunks;
    uint64_t tell_at_ms; /* 0: no chunk has lacked a shard yet */
    bool is_told;        /* the alarm is raised */
};

/* It is called only for chunks that lack shards. */
static bool on_lack(void *arg, uint64_t bytes)
{
    struct mend_deleted *m = arg;
    uint64_t now_ms = clock_mono_ms();

    (void)bytes;
    if (m->tell_at_ms == 0) {
        m->tell_at_ms = now_ms + QUIET_MS;
    }
    if (!m->is_told && m->chunks.rebuilt > 0 && now_ms >= m->tell_at_ms) {
        alarm_raise(&degraded_alarm, 0, "its shards are being rebuilt");
        m->is_told = true;
    }
    return job_goes_on(m->job);
}

static bool on_manifest(void *arg, const void *manifest, size_t len)
{
    struct mend_deleted *m = arg;

    object_deleted_rebuild(m->store->objects, manifest, len, &m->chunks,
                           on_lack, m);
    job_did(m->job, 1);
    return job_goes_on(m->job);
}

static void tell_result(struct mend_deleted *m)
{
    const struct deleted_chunks *c = &m->chunks;

    if (c->rebuilt > 0) {
        log_errf(LOG_INFO, "mend", "%llu chunks of deleted data were rebuilt",
                 (unsigned long long)c->rebuilt);
    }
    m->is_told = c->waiting > 0 || c->unreadable > 0;
    if (!m->is_told) {
        alarm_clear(&degraded_alarm, 0);
        return;
    }
    alarm_raise(&degraded_alarm, 0,
                "%llu chunks cannot be read, and the rebuild of %llu others "
                "has to wait",
                (unsigned long long)c->unreadable,
                (unsigned long long)c->waiting);
}

/* Returns true if nothing is left to do. */
static bool walk(struct mend_deleted *m)
{
    struct err err = {{0}};
    int rc;

    m->chunks = (struct deleted_chunks){0};
    m->tell_at_ms = 0;
    job_begin(m->job, 0, "checking the shards of deleted data");
    rc = needed_runs_scan_deleted(m->store, on_manifest, m, &err);
    if (rc == 0) {
        tell_result(m);
    } else if (rc != ERR_CLOSED) {
        log_errf(LOG_WARN, "mend", "deleted data: %s", err.text);
    }
    return rc == 0 && !m->is_told && m->chunks.undecided == 0;
}

static uint64_t mend_deleted_round(void *state)
{
    struct mend_deleted *m = state;
    uint64_t walks = object_mend_walks(m->store->objects);
    uint64_t began_us = clock_worked_us();

    if (walks == 0 || drives_count(m->store->drives) == 0 ||
        (walks == m->followed_walks && !job_is_due(m->job, m->again_at_ms))) {
        return LOOK_MS;
    }
    m->followed_walks = walks;
    m->again_at_ms = UINT64_MAX;
    if (!walk(m)) {
        m->again_at_ms = job_clock_ms() + AGAIN_MS +
                         (clock_worked_us() - began_us) * AGAIN_TIMES / 1000;
    }
    return LOOK_MS;
}

const struct job_kind mend_deleted_job = {
    JOB_NAME("mend-deleted"),
    .purpose = "rebuilds lost shards of deleted data that is still recoverable",
    .place = JOB_EVERY_SERVER,
    .pauses_with = &mender_job,
    JOB_STATE(struct mend_deleted),
    .round = mend_deleted_round,
};
