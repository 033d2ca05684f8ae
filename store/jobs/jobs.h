/* jobs.h: all background jobs of a server.
 *
 * To add a job, define its struct job_kind (job.h) as NAME_job in a file of its
 * own, and add a line to JOBS below and to JOB_WALKS (walker.h).
 *
 * Threads: one thread starts and stops the jobs; any thread may call the other
 * functions.
 */
#ifndef GODWIT_STORE_JOBS_H
#define GODWIT_STORE_JOBS_H

#include <stdbool.h>

#include "store/jobs/job.h"

struct store;
struct jobs;

/* All jobs, in the order in which they are displayed and closed. The audit log
 * comes before the access logs, which can take long to write. */
#define JOBS(X)     \
    X(janitor)      \
    X(orphans)      \
    X(witness)      \
    X(mirror)       \
    X(strays)       \
    X(scrubber)     \
    X(mender)       \
    X(mend_deleted) \
    X(prover)       \
    X(recode)       \
    X(bundles)      \
    X(backups)      \
    X(follow)       \
    X(rehearse)     \
    X(lifecycle)    \
    X(transition)   \
    X(away)         \
    X(eraser)       \
    X(purge)        \
    X(events)       \
    X(sites)        \
    X(links)        \
    X(link_checks)  \
    X(link_alarms)  \
    X(inventory)    \
    X(tasks)        \
    X(lateness)     \
    X(usage)        \
    X(move_names)   \
    X(move_bytes)   \
    X(move_proof)   \
    X(rates)        \
    X(traffic)      \
    X(devices)      \
    X(audit)        \
    X(access_log)   \
    X(root_key)     \
    X(secrets)      \
    X(timekeeper)

#define X(name) extern const struct job_kind name##_job;
JOBS(X)
#undef X

/* The callback may_run for jobs that replace stored bytes. While deletion is
 * paused, they would only fill the drives. */
bool jobs_may_delete(void *store);
/* The same for jobs that are of no use unless the store is live. */
bool jobs_may_send(void *store);

/* Sets @store->jobs, and then starts all jobs. Call it once the catalogue is
 * readable. */
void jobs_start(struct store *store);
/* Stops the jobs that write out buffered data, such as the log entries of
 * requests. @jobs may be NULL. */
void jobs_deliver(struct jobs *jobs);
/* After jobs_deliver, stops the other jobs in parallel. Then frees @jobs, which
 * may be NULL. */
void jobs_stop(struct jobs *jobs);

/* Returns job number @i, counted from 0, or NULL past the last. */
struct job *jobs_at(const struct jobs *jobs, size_t i);
/* Returns the job called @name, or NULL. */
struct job *jobs_find(const struct jobs *jobs, const char *name);
/* Like job_pause, for @job and the jobs that pause with it. */
void jobs_pause(const struct jobs *jobs, const struct job *job, bool paused);

#endif
